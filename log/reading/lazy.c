#include "log/reading/lazy.h"

#include "log/reading/read.h"
#include "log/reading/view.h"

#define BLOCK_SIZE 2048u   /* bytes fetched at a time */
#define RECORDS_MIN 4096u  /* an index with fewer records loads about as fast as a lazy read */
#define RECORDS_A_CALL 32u /* loading this many records' rows costs about one system call */
#define BYTES_A_CALL 256u  /* bytes of a sequential read that count as one call: it will probably read on */

/* The most recently read part of one table in the index file. */
struct block {
	uint32_t first, count; /* which rows are in `bytes` */
	unsigned char bytes[BLOCK_SIZE];
};

struct lazy {
	struct log_index index;
	struct log_read *read;
	bool wait, failed;
	struct block records, frames, runs;
};

uint32_t lazy_credit(const struct log_segment *segment)
{
	const uint64_t records = segment->end.next_offset - segment->base.next_offset;
	return records < RECORDS_MIN ? 0 : (uint32_t)(records / RECORDS_A_CALL);
}

void lazy_charge(const struct log_read *read)
{
	uint32_t *credit = &read->segment->lazy_credit;
	const uint32_t bytes = read->scattered > 0 ? 0 : read->data_size;
	const uint32_t cost = read->lazy_cost == 0 ? 0 : read->lazy_cost + bytes / BYTES_A_CALL;
	*credit -= cost < *credit ? cost : *credit;
}

/* Returns a row of the table at file position `table`, reading it into `block` if necessary. Zeros after an error. */
static const unsigned char *fetch(struct lazy *lazy, struct block *block, uint64_t table, size_t row_size, uint32_t row)
{
	static const unsigned char zeros[RUNS_RUN_SIZE];
	struct log_disk *disk = lazy->read->disk;
	if (row - block->first >= block->count && !lazy->failed) {
		block->first = row - row % (uint32_t)(BLOCK_SIZE / row_size);
		const ssize_t size = disk->read(disk, lazy->read->index_handle, block->bytes, BLOCK_SIZE,
		                                table + block->first * row_size, lazy->wait);
		block->count = size < 0 ? 0 : (uint32_t)((size_t)size / row_size);
		lazy->failed = row - block->first >= block->count;
		lazy->read->lazy_cost++;
	}
	return lazy->failed ? zeros : block->bytes + (row - block->first) * row_size;
}

const unsigned char *lazy_record(struct lazy *lazy, uint32_t record)
{
	const unsigned char *row = fetch(lazy, &lazy->records, 0, INDEX_RECORD_SIZE, record);
	/* Record 0 must have stream position 0, because a segment without runs counts positions from it. */
	if (record == 0 && take_u32(row + 4) != 0)
		lazy->failed = true;
	return row;
}

static uint64_t frames_place(const struct lazy *lazy)
{
	return (uint64_t)lazy->index.record_count * INDEX_RECORD_SIZE;
}

const unsigned char *lazy_frame(struct lazy *lazy, uint32_t frame)
{
	return fetch(lazy, &lazy->frames, frames_place(lazy), INDEX_FRAME_SIZE, frame);
}

struct index_run lazy_run(struct lazy *lazy, const struct view *view, uint32_t k, bool checked)
{
	const uint64_t table = frames_place(lazy) + (uint64_t)lazy->index.frame_count * INDEX_FRAME_SIZE;
	const unsigned char *row = fetch(lazy, &lazy->runs, table, RUNS_RUN_SIZE, view->first + k);
	if (checked && !runs_row_valid(&lazy->index, view, row))
		lazy->failed = true;
	return lazy->failed ? (struct index_run){0} : runs_decode_row(row);
}

/* Whether the store confirms the index's unchecked rows on the record's frame, size and stream position. */
static bool prove(struct log_read *read, const struct log_index *index, uint32_t record)
{
	const struct log_tail *base = &read->segment->base;
	const struct index_record row = index_record(index, record);
	const uint32_t frame = index_frame(index, (uint32_t)(read->record.entry - base->entry - 1));
	const uint64_t serial = base->next_offset + record;
	struct window window;
	struct frame_header header;
	const unsigned char *bytes;
	read_open_window(read, &window, 0, index->lazy->wait);
	if (window_at(&window, frame, FRAME_HEADER_SIZE, &bytes) != 0 ||
	    read_decode_header(read, bytes, read->record.entry, &header) != 0)
		return false;
	const uint64_t item = serial - header.shown.first_offset;
	const uint64_t before = base->stream_size + row.stream - header.shown.stream_size;
	if (header.shown.type != LOG_RECORDS || item >= header.shown.count || before > header.data_size ||
	    row.position != frame + frame_items(&header) + item * ITEM_HEADER_SIZE + before)
		return false;
	uint32_t size = read->record.size;
	if (size > LOG_RECORD_SIZE_MAX || (view_by_position(read) && read->skip >= size))
		return false;
	return window_at(&window, row.position, ITEM_HEADER_SIZE + size, &bytes) == 0 &&
	       frame_check_item(bytes, ITEM_HEADER_SIZE + size, serial, &size) == 0 && size == read->record.size;
}

static bool place(struct log_read *read, const struct log_index *index)
{
	if (read->viewed)
		return view_plan(read, index) == 0 && prove(read, index, view_first_record(read));
	if (!read_is_indexed(read, index))
		return false;
	read_place(read, index);
	return prove(read, index, (uint32_t)(read->record.offset - read->segment->base.next_offset));
}

bool lazy_place(struct log_read *read, bool wait)
{
	const struct log_tail *base = &read->segment->base, *end = &read->segment->end;
	struct lazy lazy = {.index = {.record_count = (uint32_t)(end->next_offset - base->next_offset),
	                              .frame_count = (uint32_t)(end->entry - base->entry),
	                              .stream_size = (uint32_t)(end->stream_size - base->stream_size),
	                              .runs = read->outline,
	                              .lazy = &lazy},
	                    .read = read,
	                    .wait = wait};
	const bool opens = read->index_handle < 0 && wait;
	if (opens) {
		char path[PATH_MAX];
		segment_path(path, read->folder, base->entry + 1, LOG_SUFFIX_INDEX);
		read->index_handle = index_open(read->disk, path, end, read->has_runs);
	}
	if (read->index_handle < 0)
		return false;
	if (place(read, &lazy.index) && !lazy.failed)
		return true;
	read->frame_position = 0;
	if (opens) {
		read->disk->close(read->disk, read->index_handle);
		read->index_handle = -1;
	}
	return false;
}
