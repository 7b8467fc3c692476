/* record_json: a record from a line of JSON, as record_text prints one. */
#ifndef CLOG_CMD_TOOL_RECORD_JSON_H
#define CLOG_CMD_TOOL_RECORD_JSON_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;

/* Puts the line's record into data, and its size into *record_size: "value", in base64, or else the "text" of a line that
 * clog read --json --text has printed. Ignores other fields. -ENOBUFS for more than capacity bytes; -EINVAL with a sentence
 * for a malformed line; -ENOMEM. With 0, err gets a warning if the line looks like the user's own JSON. */
int record_json_read(const char *line, size_t size, void *data, size_t capacity, uint32_t *record_size,
                     struct clog_error *err);

#endif
