/* escape: makes any bytes safe to show on a terminal.
 *
 * A control or direction character becomes \uXXXX, so JSON stays JSON with the same meaning. A byte that is not UTF-8
 * becomes \xXX. Tabs, newlines and a carriage return before a newline stay. */
#ifndef CLOG_CMD_TOOL_ESCAPE_H
#define CLOG_CMD_TOOL_ESCAPE_H

#include <stdbool.h>
#include <stddef.h>

#define ESCAPE_GROWTH_MAX 6u /* bytes of output for one of input */

/* Escapes bytes into `to`, which has room for ESCAPE_GROWTH_MAX times as many, and returns how many it wrote. *used is
 * the count of those that it took. That is all of them if `last` is true. Otherwise it leaves up to three whose meaning
 * depends on what follows. */
size_t escape_text(const char *text, size_t size, bool last, char *to, size_t *used);

#endif
