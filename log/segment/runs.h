/* The part of a segment's index that says which records belong to which log. An index lacks this part until the segment
 * gets records in a frame of version 2. Until then all records belong to log 0, at the offsets of log.h. */
#ifndef CLOG_LOG_SEGMENT_RUNS_H
#define CLOG_LOG_SEGMENT_RUNS_H

#include "log/frame/frame.h"

struct log_index;

#define RUNS_RUN_SIZE 20u /* bytes of a run in the index file */

/* Records that are consecutive both in the segment and in one log. Unlike a struct log_run, it can span frames. */
struct index_run {
	uint32_t record, count;    /* the first record's number in the segment's index, and how many there are */
	uint32_t offset, position; /* of the first record in its log, relative to the start of the view's span */
};

/* One log's records in a segment. Damage may leave holes between its runs. */
struct view {
	struct log_span span;
	struct index_run *runs; /* NULL if the runs are not loaded (an outline, see struct runs) */
	uint32_t count;
	uint32_t attributes; /* total bytes of the records' attributes; an estimate after truncation or damage */
	union {
		uint32_t capacity;
		uint32_t first; /* if the runs are not loaded: the row number of its first run in the index file */
	};
};

/* The views of all logs in a segment. An *outline* is this struct without the views' runs: it stays in memory longer
 * than the rest of the index (reading/pool.h). */
struct runs {
	struct view *views;
	uint32_t view_count;
	uint32_t *slots; /* a hash table by log id, at most half full: 1 + the index in `views`, or 0 if empty */
	uint32_t slot_count;
	size_t run_memory; /* bytes allocated for the views' runs */
	bool attributed;   /* some view has had attributes */
};

#define RUNS_SAMPLED 16U

/* Stands in for an outline in estimates of how many bytes of attributes are trimmed. */
struct runs_sample {
	uint64_t attributes; /* bytes in all views */
	/* Records at equal distances within those bytes; not set if there are no bytes. */
	uint64_t offsets[RUNS_SAMPLED];
	uint32_t logs[RUNS_SAMPLED];
};

/* Bytes of one view's row in the index file. */
static inline size_t runs_view_size(bool attributed)
{
	return attributed ? 44 : 40;
}

/* Estimates the bytes of attributes in `count` of a view's records, assuming that all records have equally many. */
uint32_t runs_attributes_of(const struct view *view, uint64_t count);
/* Takes a sample. Different seeds choose different records. */
void runs_sample(const struct runs *runs, uint64_t seed, struct runs_sample *sample);

/* Bytes that the views and their runs take in memory. NULL is allowed. */
size_t runs_memory(const struct runs *runs);
/* Frees the views and their runs. NULL is allowed. */
void runs_destroy(struct runs *runs);
/* Frees the views' runs, but keeps the views. NULL is allowed. */
void runs_outline(struct runs *runs);
/* Finds a log's view. NULL if the segment has no record of that log. */
const struct view *runs_view(const struct runs *runs, uint32_t log);

/* Adds a frame's runs to the index, just after its records were added. If the runs are damaged, the records belong to
 * no log. After -ENOMEM some runs may have been added; runs_cut removes them. */
int runs_add_frame(struct log_index *index, const struct frame_header *header, const unsigned char *bytes,
                   bool damaged);
/* Copies the runs of `record` and all later records from another index of the same segment. Fails with -ENOMEM. */
int runs_add_from(struct log_index *index, const struct log_index *from, uint32_t record, const struct log_tail *base);
/* Shortens the runs to match the index, after records were removed from its end. */
void runs_cut(struct log_index *index);

/* The total number of runs in all views. */
uint32_t runs_count(const struct runs *runs);
/* Decode and check a run's row in the index file. The row's checksum also covers the start of the view, and the run's
 * stream position according to the index. */
struct index_run runs_decode_row(const unsigned char *row);
bool runs_row_valid(const struct log_index *index, const struct view *view, const unsigned char *row);
void runs_encode(const struct log_index *index, unsigned char *views_to, unsigned char *runs_to);
/* Decodes the views without their runs. The caller destroys *runs, even after an error. -EBADMSG, -ENOMEM. */
int runs_decode_outline(struct runs **runs, const unsigned char *bytes, uint32_t view_count, bool attributed);
/* Decodes the runs into index->runs, which already has the views. -EBADMSG, -ENOMEM. */
int runs_decode(struct log_index *index, const unsigned char *bytes, uint32_t run_count);

#endif
