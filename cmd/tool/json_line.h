/* json_line: the output of --json, one object per line. */
#ifndef CLOG_CMD_TOOL_JSON_LINE_H
#define CLOG_CMD_TOOL_JSON_LINE_H

#include "base/json_out/json_out.h"

#include <stddef.h>

struct clog_error;

/* Finishes a document, and writes it as a line with output_write. Returns CLOG_OK, or CLOG_FAILED with a message. */
int json_line_finish(struct json_out *json, struct clog_error *err);
/* Adds readable text, such as a path, as a string. If it is not valid UTF-8, bytes above 127 become '?'. */
void json_line_text(struct json_out *json, const char *key, const char *text, size_t size);
/* As json_line_text, but NULL and "-", which means "no value" in the text output, become null. */
void json_line_optional(struct json_out *json, const char *key, const char *text);
/* Adds an array with each line of the text. */
void json_line_lines(struct json_out *json, const char *key, const char *text);

#endif
