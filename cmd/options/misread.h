/* misread: detects text in a YAML file that probably does not mean what its author intended. */
#ifndef CLOG_CMD_OPTIONS_MISREAD_H
#define CLOG_CMD_OPTIONS_MISREAD_H

#include <stddef.h>

struct clog_error;

/* Refuses tabs used for indentation, and unquoted values with likely typing mistakes, such as curly quotes. Returns
 * -EINVAL with a message that names the file, the line and the cause. Other syntax errors are left to the parser. */
int misread_check(const char *path, const char *text, size_t size, struct clog_error *err);
/* Returns the line, from 1, of whichever comes first: a syntax error, an alias, or the nth occurrence of the top-level
 * `key`, which may be NULL. Returns 0 if there is none of these. */
unsigned misread_line(const char *text, size_t size, const char *key, unsigned nth);

#endif
