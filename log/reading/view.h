/* Reads of one log among many, from a segment: the index says where its records lie, and only those bytes are read. */
#ifndef CLOG_LOG_READING_VIEW_H
#define CLOG_LOG_READING_VIEW_H

#include "log/state.h"

/* Items of the log that lie side by side in a store. */
struct log_extent {
	uint32_t position, size;
	uint32_t record, count;         /* in the index */
	uint32_t frame, frame_position; /* a stream needs no headers, and has them for its first extent only */
};

/* Whether the answer is many records, each with what its frame's header says. */
static inline bool view_has_many(const struct log_read *read)
{
	return read->kind == LOG_READ_RANGE || read->kind == LOG_READ_BLOCK;
}

/* Whether a read asks by position in the stream, not by offset. */
static inline bool view_by_position(const struct log_read *read)
{
	return read->kind == LOG_READ_STREAM || read->kind == LOG_READ_LOCATE;
}

/* Negative, 0 or positive as what a read asks for lies before a span, in it or after it. */
int view_compare(const struct log_read *read, const struct log_span *span);
/* The segment that has what the read asks for, or NULL. */
struct log_segment *view_segment(const struct log *log, const struct log_read *read);
/* Notes in the read where its records lie. -EBADMSG when the first one is lost, -ENOENT when it is not durable,
 * -ENOMEM. */
int view_plan(struct log_read *read, const struct log_index *index);
/* The first record of a plan, in the index. */
uint32_t view_first_record(const struct log_read *read);
/* Reads and checks them. Any thread. */
int view_run(struct log_read *read, bool wait);
/* Adds a checked record to the answer of a RECORD or a RANGE. -ENODATA when the answer is full, -ENOMEM. */
int view_take(struct log_read *read, const struct log_record *record, const void *data, struct log_bytes attributes);

#endif
