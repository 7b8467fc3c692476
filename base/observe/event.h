/* event: an event as a line of logfmt. */
#ifndef CLOG_BASE_OBSERVE_EVENT_H
#define CLOG_BASE_OBSERVE_EVENT_H

#include "base/observe/observe.h"

/* Bytes of the longest line, its newline included: what a pipe takes in one piece (PIPE_BUF). */
#define EVENT_LINE_SIZE_MAX 4096

/* Writes the line with its newline, without a NUL, and returns its size. time_ns counts from 1970 and is shown in UTC,
 * in milliseconds. A value that does not fit is cut, and the line then ends with cut=1 in place of what follows. */
size_t event_format(char line[static EVENT_LINE_SIZE_MAX], uint64_t time_ns, enum observe_level level,
                    const char *event, const struct observe_field *fields, size_t count);
/* The syslog priority of such a line. Any other line is an error's sentence. */
int event_priority(const char *line, size_t size);
/* recent.c: keeps a copy of a line, with its newline, for observe_recent. */
void recent_put(const char *line, size_t size);

#endif
