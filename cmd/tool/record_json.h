/* record_json: a record from a line of JSON, as record_text prints one. */
#ifndef CLOG_CMD_TOOL_RECORD_JSON_H
#define CLOG_CMD_TOOL_RECORD_JSON_H

#include <stddef.h>

struct clog_error;
struct service_builder;

/* Adds the line's record to a batch: "value", in base64 or null, or else the "text" of a line that clog read --json --text has
 * printed; and its attributes. Ignores other fields. -EMSGSIZE for a value that is too large; -EINVAL with a sentence for a
 * malformed line; -ENOMEM. With 0, err gets a warning if the line looks like the user's own JSON. */
int record_json_read(const char *line, size_t size, struct service_builder *batch, struct clog_error *err);

#endif
