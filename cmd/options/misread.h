/* misread: what YAML understands in another way than whoever typed it. */
#ifndef CLOG_CMD_OPTIONS_MISREAD_H
#define CLOG_CMD_OPTIONS_MISREAD_H

#include <stddef.h>

struct clog_error;

/* Refuses a value that is not in quotes and has what hardly belongs to it, such as typographic quotes, and a tab that
 * indents: -EINVAL with a sentence that names the file, the line and the cause. Whether the rest is YAML is for others
 * to say. */
int misread_check(const char *path, const char *text, size_t size, struct clog_error *err);
/* The line, from 1, of the first of these: what is not YAML, an alias, or a key at the top for the nth time. key may be
 * NULL. 0: there is none. */
unsigned misread_line(const char *text, size_t size, const char *key, unsigned nth);

#endif
