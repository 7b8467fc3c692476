/* escape: makes any bytes safe to show on a terminal.
 *
 * A control or direction character becomes \uXXXX, so JSON stays JSON with the same meaning. A byte that is not UTF-8
 * becomes \xXX. Tabs, newlines and a carriage return before a newline stay. */
#ifndef CLOG_CMD_TOOL_ESCAPE_H
#define CLOG_CMD_TOOL_ESCAPE_H

#include <stddef.h>

#define ESCAPE_GROWTH_MAX 6u /* the most bytes of output for one byte of input */

/* Escapes `text` into `to`, which must have space for ESCAPE_GROWTH_MAX times its size, and returns the bytes written.
 * Sets *used to the bytes consumed: all of them if `last` is true, otherwise all but up to three at the end whose
 * meaning depends on the bytes that follow. */
size_t escape_text(const char *text, size_t size, bool last, char *to, size_t *used);

#endif
