/* The part of a segment's index that says which records belong to which log. An index has none until the segment gets
 * records in a frame of version 2: all belong to log 0 then, at their serials. */
#ifndef CLOG_LOG_SEGMENT_RUNS_H
#define CLOG_LOG_SEGMENT_RUNS_H

#include "log/frame/frame.h"

struct log_index;

#define RUNS_RUN_SIZE 20u /* bytes in the file, of a run */

/* Unlike a frame's run it goes on over frames. */
struct index_run {
	uint32_t record, count;    /* in the index */
	uint32_t offset, position; /* counted from the view's */
};

/* What a segment has of one log. Damage may leave holes between its runs. */
struct view {
	struct log_span span;
	struct index_run *runs; /* NULL in an outline */
	uint32_t count;
	uint32_t attributes; /* bytes; an estimate after truncation or damage */
	union {
		uint32_t capacity;
		uint32_t first; /* in an outline: runs of other views before its own in the file */
	};
};

/* An *outline* has the views without their runs: it stays in memory when the index does not. */
struct runs {
	struct view *views;
	uint32_t view_count;
	uint32_t *slots; /* a hash table by log: 1 + the place in views, or 0; at most half full */
	uint32_t slot_count;
	size_t run_memory; /* bytes */
	bool attributed;   /* some view has had attributes */
};

/* Bytes of a view in the file. */
static inline size_t runs_view_size(bool attributed)
{
	return attributed ? 44 : 40;
}

/* The bytes of attributes that so many of a view's records have, if all have the same. */
uint32_t runs_attributes_of(const struct view *view, uint64_t count);

/* NULL is allowed. */
void runs_destroy(struct runs *runs);
/* Makes it an outline. NULL is allowed. */
void runs_outline(struct runs *runs);
/* NULL when the segment has no record of the log. */
const struct view *runs_view(const struct runs *runs, uint32_t log);

/* Notes the runs of the frame whose records are the last ones in the index. Where they are damaged, the records belong
 * to no log. -ENOMEM: some may be noted, until runs_cut. */
int runs_add_frame(struct log_index *index, const struct frame_header *header, const unsigned char *bytes,
                   bool damaged);
/* Notes the runs that another index of the same segment has from a record on. -ENOMEM. */
int runs_add_from(struct log_index *index, const struct log_index *from, uint32_t record, const struct log_tail *base);
/* Forgets the records that the index has lost at its end. */
void runs_cut(struct log_index *index);

/* How many runs the views have. */
uint32_t runs_count(const struct runs *runs);
/* A run's row in the file. Its checksum also covers the view's beginning, and where the index has the run in the
 * stream. */
struct index_run runs_decode_row(const unsigned char *row);
bool runs_row_valid(const struct log_index *index, const struct view *view, const unsigned char *row);
void runs_encode(const struct log_index *index, unsigned char *views_to, unsigned char *runs_to);
/* Decodes an outline, which the caller destroys, also after an error. -EBADMSG, -ENOMEM. */
int runs_decode_outline(struct runs **runs, const unsigned char *bytes, uint32_t view_count, bool attributed);
/* Adds the runs to the outline in index->runs. -EBADMSG, -ENOMEM. */
int runs_decode(struct log_index *index, const unsigned char *bytes, uint32_t run_count);

#endif
