/* writer: writes lines to stderr without blocking their sender. */
#ifndef CLOG_BASE_OBSERVE_WRITER_H
#define CLOG_BASE_OBSERVE_WRITER_H

#include <stddef.h>
#include <stdint.h>

/* Queues a line for stderr, of at most EVENT_LINE_SIZE_MAX bytes with its newline. After observe_start it never waits
 * for the reader of stderr. Any thread may call it. */
void writer_put(const char *line, size_t size);
/* How many lines were lost since the process began. */
uint64_t writer_lost(void);

#endif
