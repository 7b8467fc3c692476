/* json_line: the output of --json, one object per line. */
#ifndef CLOG_CMD_TOOL_JSON_LINE_H
#define CLOG_CMD_TOOL_JSON_LINE_H

#include "base/json_out/json_out.h"

#include <jansson.h>
#include <stddef.h>

struct clog_error;

/* Writes a value and a newline with output_write, and frees the value. A NULL value is reported as out of memory.
 * Returns CLOG_OK, or CLOG_FAILED with a message. */
int json_line_write(json_t *value, struct clog_error *err);
/* Finishes a document, and writes it as json_line_write does. */
int json_line_finish(struct json_out *json, struct clog_error *err);
/* Makes a JSON string from readable text, such as a path. If that is not valid UTF-8, bytes above 127 become '?'. */
json_t *json_line_text(const char *text, size_t size);
/* As json_line_text, but "-", which means "no value" in the text output, becomes null. */
json_t *json_line_optional(const char *text);
/* Sets an object's field to null, and adds its key to the object's array "withheld". Returns the object, which may be
 * NULL. If out of memory, frees it and returns NULL. */
json_t *json_line_withhold(json_t *object, const char *key);

#endif
