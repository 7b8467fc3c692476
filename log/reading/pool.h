/* The pool of indexes: what is kept of sealed segments for reading, within log_options.pool_size and
 * LOG_STORES_OPEN_MAX. The least recently read segment first loses its index and its open files, and later its outline.
 * Then only a summary (segment/summary.h) knows of its logs, and a read has to search for it (evicted.h). */
#ifndef CLOG_LOG_READING_POOL_H
#define CLOG_LOG_READING_POOL_H

#include "log/state.h"

/* The pool while log_open goes through the segments. All zeros at first. */
struct pool_start {
	size_t size;   /* bytes of the outlines so far */
	size_t oldest; /* the index of the next segment to evict */
};

/* Counts the segment that log_open has just opened, and evicts the oldest outlines to make room for it. -ENOMEM. */
int pool_admit(struct log *log, struct pool_start *start, const struct log_segment *segment);
/* Evicts what was read least recently, until the pool is within its limits or all that is left is pinned. */
void pool_shrink(struct log *log);

#endif
