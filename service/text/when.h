/* when: what the parser of points in time shares with that of durations. */
#ifndef CLOG_SERVICE_TEXT_WHEN_H
#define CLOG_SERVICE_TEXT_WHEN_H

#include <stddef.h>

struct clog_error;

/* Takes a parser's result for a text, and returns it. If the parser has refused a date or a time of day in an
 * unsupported notation, such as 9am or 2027/01/02, replaces its sentence with one about that notation. */
int when_explain(int rc, const char *text, size_t size, struct clog_error *err);

#endif
