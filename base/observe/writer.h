/* writer: lines on their way to stderr. */
#ifndef CLOG_BASE_OBSERVE_WRITER_H
#define CLOG_BASE_OBSERVE_WRITER_H

#include <stddef.h>
#include <stdint.h>

/* Sends a line of at most EVENT_LINE_SIZE_MAX bytes, its newline included. Once observe_start was called it never waits
 * for the reader. Any thread may call it. */
void writer_put(const char *line, size_t size);
/* How many lines were lost since the process began. */
uint64_t writer_lost(void);

#endif
