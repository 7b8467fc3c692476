/* A lazy index stands in for the index of a sealed segment during one read, and fetches only the rows that the read
 * looks at.
 *
 * One checksum covers all rows of records and frames, so these are hints: the frame's header and the item prove where
 * the read begins, and later items are checked against their serials as always. Each run has its own checksum. Whatever
 * goes wrong, the read falls back on the whole index. */
#ifndef CLOG_LOG_READING_LAZY_H
#define CLOG_LOG_READING_LAZY_H

#include "log/segment/runs.h"

struct lazy;

/* How much log_read.lazy_cost a segment may run up before loading its index is cheaper. 0 for a small one. */
uint32_t lazy_credit(const struct log_segment *segment);
/* Takes the cost of a read that has run off its segment's credit. On the owner's thread. */
void lazy_charge(const struct log_read *read);
/* Does the work of read_place or view_plan without loading the index. The store is open. False when that failed. */
bool lazy_place(struct log_read *read, bool wait);

/* Unchecked bytes of the file: a row, valid until the next call. Zeros after an error. */
const unsigned char *lazy_record(struct lazy *lazy, uint32_t record);
const unsigned char *lazy_frame(struct lazy *lazy, uint32_t frame);
/* Run k of a view. If it is to be checked and is damaged, it has no records. */
struct index_run lazy_run(struct lazy *lazy, const struct view *view, uint32_t k, bool checked);

#endif
