/* record_json: a record from a line of JSON, as record_text prints one. */
#ifndef CLOG_CMD_TOOL_RECORD_JSON_H
#define CLOG_CMD_TOOL_RECORD_JSON_H

#include <stddef.h>
#include <stdint.h>

struct clog_error;

/* Puts the bytes that the line has as "value", in base64, into data, and their count into *record_size. Ignores
 * other fields. -ENOBUFS for more than capacity bytes; -EINVAL with a sentence for a malformed line; -ENOMEM. */
int record_json_read(const char *line, size_t size, void *data, size_t capacity, uint32_t *record_size,
                     struct clog_error *err);

#endif
