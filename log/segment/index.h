/* The index of a segment: where its records and frames are in the store.
 *
 * While the segment is written it is in memory only; a scan of the store makes it again. Sealing writes it to a file,
 * with a footer that tells what a start must know of the segment, so that only the last store is ever scanned. */
#ifndef CLOG_LOG_SEGMENT_INDEX_H
#define CLOG_LOG_SEGMENT_INDEX_H

#include "log/bytes.h"
#include "log/reading/lazy.h"

#define INDEX_RECORD_SIZE 8u /* bytes in the file, of a record's row */
#define INDEX_FRAME_SIZE 4u  /* and of a frame's */

struct index_record {
	uint32_t position; /* of its item's header in the store; of a record that is lost, its frame's */
	uint32_t stream;   /* bytes of the segment's records before it */
};

struct log_index {
	struct index_record *records;
	uint32_t *frames; /* positions; entry i of the segment is frames[i] */
	uint32_t record_count, record_capacity;
	uint32_t cut_count; /* the rows from record_count up to this one are of records cut from the disk */
	uint32_t frame_count, frame_capacity;
	uint32_t stream_size; /* bytes of all its records */
	uint32_t end;         /* position after the last frame */
	uint32_t hidden;      /* position from which damage hid headers, when it was made; 0: it hid none */
	struct runs *runs;    /* NULL: all records are log 0's */
	struct lazy *lazy;    /* if set, the rows are there, and runs is an outline */
};

/* What the footer of an index tells, besides the index itself. */
struct index_footer {
	struct log_tail base; /* the log's end before the segment */
	struct log_tail end;  /* and after it */
	uint32_t position;    /* in the store, after the last frame */
	struct log_term *terms;
	uint32_t term_count;
	uint64_t *configurations; /* entries */
	uint32_t configuration_count;
	void *state; /* of the log's user, at the end */
	uint32_t state_size;
	struct runs *outline; /* of the index's runs; set only when it is read */
};

struct log_index *index_create(uint32_t position);
void index_destroy(struct log_index *index);

/* Makes room for so many more frames and records. -ENOMEM. */
int index_reserve(struct log_index *index, uint32_t frames, uint32_t records);

/* Adds a frame that stands at index->end. -ENOMEM (nothing is added). */
int index_add(struct log_index *index, const struct frame_header *header, const unsigned char *bytes);

/* Whether a lost write could put a cut record into that frame, unnoticed: one of its records would get the offset and
 * the position of such a record, in another sector than the frame's header. */
bool index_meets_cut(const struct log_index *index, const struct frame_header *header, const unsigned char *bytes);

/* Adds a frame that stands at index->end and has a right header, but a body that is damaged: records that are whole have
 * their places, as far as these can be found for sure, the others are lost. -ENOMEM. */
int index_add_damaged(struct log_index *index, const struct frame_header *header, const unsigned char *bytes);
/* Adds entries and records that are lost, from index->end to a position. -ENOMEM. */
int index_add_lost(struct log_index *index, uint32_t frames, uint32_t records, uint32_t stream_size, uint32_t position);

/* Counts the records and frames whose places it does not know. */
uint32_t index_count_lost(const struct log_index *index);

/* Rows of an index that may be lazy. */
static inline struct index_record index_record(const struct log_index *index, uint32_t record)
{
	if (index->lazy == NULL)
		return index->records[record];
	const unsigned char *row = lazy_record(index->lazy, record);
	return (struct index_record){take_u32(row), take_u32(row + 4)};
}

static inline uint32_t index_frame(const struct log_index *index, uint32_t frame)
{
	return index->lazy == NULL ? index->frames[frame] : take_u32(lazy_frame(index->lazy, frame));
}

/* The frame that holds a position: the last one that begins at or below it. There must be one. */
uint32_t index_frame_at(const struct log_index *index, uint32_t position);
/* The record that holds a byte of the segment's stream. There must be one. */
uint32_t index_record_at(const struct log_index *index, uint32_t stream);
/* Bytes of the segment's records before one, which may be the one after the last. */
static inline uint32_t index_stream_at(const struct log_index *index, uint32_t record)
{
	return record < index->record_count ? index_record(index, record).stream : index->stream_size;
}
bool index_is_lost(const struct log_index *index, uint32_t record);
/* Keeps only so many frames, which have so many records. */
void index_cut(struct log_index *index, uint32_t frames, uint32_t records);
/* Bytes of a record. */
uint32_t index_record_size(const struct log_index *index, uint32_t record);
/* Bytes that the index takes in memory. */
size_t index_memory(const struct log_index *index);

/* Writes index and footer to the file at path, by way of another name, and makes both durable. */
int index_save(const struct log_index *index, const struct index_footer *footer, struct log_disk *disk,
               const char *folder, const char *path);
/* Reads the footer alone; index_footer_finish frees what it holds. -ENOENT, -EBADMSG when it is not valid,
 * -EPROTONOSUPPORT for a newer version, -ENOMEM, or the disk's error. */
int index_load_footer(struct index_footer *footer, struct log_disk *disk, const char *path);
/* The same, but leaves a large state of version 2 unread and unchecked: only its size is given. */
int index_skim_footer(struct index_footer *footer, struct log_disk *disk, const char *path);
void index_footer_finish(struct index_footer *footer);
/* Reads the index itself, checked as a whole. Errors as above. */
int index_load(struct log_index **index, struct log_disk *disk, const char *path);
/* Reads only the outline, of a segment that has runs and ends at `end`. Errors as those of index_open. */
int index_load_outline(struct runs **outline, struct log_disk *disk, const char *path, const struct log_tail *end);
/* Opens the file for a lazy index. Returns the handle. Errors as above, also -EBADMSG when it is not as described. */
int index_open(struct log_disk *disk, const char *path, const struct log_tail *end, bool has_runs);

#endif
