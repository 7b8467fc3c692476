/* json_line: what --json prints: one object a line. */
#ifndef CLOG_CMD_TOOL_JSON_LINE_H
#define CLOG_CMD_TOOL_JSON_LINE_H

#include <jansson.h>
#include <stddef.h>

struct clog_error;

/* Writes a value and a newline by output_write, and frees the value. NULL stands for a lack of memory. Returns CLOG_OK,
 * or CLOG_FAILED with a sentence. */
int json_line_write(json_t *value, struct clog_error *err);
/* Makes a string of a text for people, such as a path. If it is not valid UTF-8, its bytes above 127 become '?'. */
json_t *json_line_text(const char *text, size_t size);
/* The same for a field of the text output, where "-" means that there is no value: that becomes null. */
json_t *json_line_optional(const char *text);
/* Makes an object's field null, and names it in the object's array "withheld". Returns the object, or frees it and
 * returns NULL without memory. The object may be NULL. */
json_t *json_line_withhold(json_t *object, const char *key);

#endif
