/* Viewed reads from segments whose outlines are evicted (pool.h).
 *
 * The read's begin lists the segments that may have the record, by the summaries. Its run searches their index files,
 * and goes on with a *stand-in*: a private copy of the segment that it has found. Its end puts the outlines that it has
 * read into the pool. A search pins nothing, so that it cannot keep the pool from shrinking. A segment that is deleted
 * meanwhile fails the read's checks, and the read ends as any other does whose segment is gone. */
#ifndef CLOG_LOG_READING_EVICTED_H
#define CLOG_LOG_READING_EVICTED_H

#include "log/state.h"

/* Narrows the indexes of the segments from *low up to *high to those that probably have the read's record. */
void evicted_narrow(const struct log *log, const struct log_read *read, size_t *low, size_t *high);
/* The lowest offset at or above `from` that an evicted segment may have in the log `id`; UINT64_MAX if none. */
uint64_t evicted_first(const struct log *log, uint32_t id, uint64_t from);

/* Sets read->segment_search, and read->segment to the stand-in. -ENOENT if no evicted segment may have the record;
 * -ENOMEM. */
int evicted_begin(const struct log *log, struct log_read *read);
/* Finds the segment. Any thread. -EBADMSG if none has the record, -EAGAIN without `wait`, or the error of a segment
 * that could not be searched. */
int evicted_run(struct log_read *read, bool wait);
/* Ends the search, and leaves a pinned read->segment: the log's own, or a stand-in that is `gone`. */
void evicted_end(struct log *log, struct log_read *read);

#endif
