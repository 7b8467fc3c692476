/* redact: takes the users' data out of events, so that a report can be passed on. */
#ifndef CLOG_CMD_REPORT_REDACT_H
#define CLOG_CMD_REPORT_REDACT_H

#include <stdio.h>

/* Writes an event's line without its newline, and then one. Values that may have a key, or bytes of a record, of a
 * job's output or of a request, become "...". Any other line is written as it is. */
void redact_line(const char *line, FILE *stream);

#endif
