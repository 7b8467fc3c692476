/* Reads one log's records from a shared segment. The index locates them, and only those bytes are read. */
#ifndef CLOG_LOG_READING_VIEW_H
#define CLOG_LOG_READING_VIEW_H

#include "log/state.h"

/* Records of one log that are adjacent in a store. */
struct log_extent {
	uint32_t position, size;
	uint32_t record, count;         /* the first record's number in the segment's index, and how many there are */
	uint32_t frame, frame_position; /* the frame's number and position; past extent 0 only if view_reads_headers */
};

/* Whether the read returns several records, each with its entry, term and time. */
static inline bool view_has_many(const struct log_read *read)
{
	return read->kind == LOG_READ_RANGE || read->kind == LOG_READ_BLOCK;
}

/* Whether the read checks the header of each frame that it takes records from (segment/expect.h). */
static inline bool view_reads_headers(const struct log_read *read)
{
	return read->kind != LOG_READ_STREAM || read->was_cut;
}

/* Whether a read asks by position in the stream, not by offset. */
static inline bool view_by_position(const struct log_read *read)
{
	return read->kind == LOG_READ_STREAM || read->kind == LOG_READ_LOCATE;
}

/* Negative if the read's offset or position lies before the span, 0 if within it, positive if after it. */
int view_compare(const struct log_read *read, const struct log_span *span);
/* The segment that holds the read's offset or position, or NULL. It passes over evicted ones (evicted.h). */
struct log_segment *view_segment(const struct log *log, const struct log_read *read);
/* Fills in read->extents with the parts of the store to read. -EBADMSG if the first record is lost, -ENOENT if it is
 * not durable yet, -ENOMEM. */
int view_plan(struct log_read *read, const struct log_index *index);
/* The number, in the segment's index, of the first record that view_plan has planned. */
uint32_t view_first_record(const struct log_read *read);
/* Reads and checks the records that view_plan has planned. Any thread. */
int view_run(struct log_read *read, bool wait);
/* Adds a checked record to the result of a RECORD, RANGE or BLOCK read. -ENODATA if the result is full, -ENOMEM. */
int view_take(struct log_read *read, const struct log_record *record, const void *data, struct log_bytes attributes);

#endif
