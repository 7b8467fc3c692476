/* A lazy index stands in for the index of a sealed segment during one read, and fetches only the rows that the read
 * looks at.
 *
 * One checksum covers all rows of records and frames, so a single row is only a hint: the frame's header and the item
 * confirm where the read begins, and later items are checked against their serials as always. Each run has its own
 * checksum. After any error, the read falls back on the whole index. */
#ifndef CLOG_LOG_READING_LAZY_H
#define CLOG_LOG_READING_LAZY_H

#include "log/segment/runs.h"

struct lazy;

/* How many system calls lazy reads of a segment may make before loading its index is cheaper; 0 for a small one. */
uint32_t lazy_credit(const struct log_segment *segment);
/* Subtracts the cost of a finished read from its segment's lazy_credit. Call it on the log's thread. */
void lazy_charge(const struct log_read *read);
/* Does the work of read_place or view_plan without loading the index. The store must be open. False on failure. */
bool lazy_place(struct log_read *read, bool wait);

/* Give the unchecked index row of a record or a frame, valid until the next call. All zeros after an error. */
const unsigned char *lazy_record(struct lazy *lazy, uint32_t record);
const unsigned char *lazy_frame(struct lazy *lazy, uint32_t frame);
/* Reads run k of a view from the index file. With `checked`, a damaged run comes back empty. */
struct index_run lazy_run(struct lazy *lazy, const struct view *view, uint32_t k, bool checked);

#endif
