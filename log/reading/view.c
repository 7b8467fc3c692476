#include "log/reading/view.h"

#include "log/archive/block.h"
#include "log/frame/join.h"
#include "log/frame/notes.h"
#include "log/reading/evicted.h"
#include "log/reading/read.h"
#include "log/scrub.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/uio.h>

#define NEAR 4096u                 /* bytes: reading through a gap this small costs less than another system call */
#define REACH_SIZE_MAX (1u << 18)  /* the most bytes of further extents that one system call fetches */
#define USUAL_ATTRIBUTES_SIZE 48U  /* bytes of attributes that a range reserves for each record */
#define GATHER_MIN 8u              /* the fewest extents that are worth gathering from a memory map */
#define GATHER_MAX 128u            /* the most extents gathered in one system call */
#define GATHER_GAP_MAX (1u << 19)  /* the largest mean gap between extents: gathering checks every page in between */

/* ---- Finding the segment ---- */

int view_compare(const struct log_read *read, const struct log_span *span)
{
	if (view_by_position(read))
		return read->position < span->position ? -1 : read->position >= span->next_position;
	return read->offset < span->offset ? -1 : read->offset >= span->next_offset;
}

static bool span_of(const struct log_segment *segment, uint32_t log, struct log_span *span)
{
	const struct runs *runs = segment_runs(segment);
	if (segment_is_evicted(segment))
		return false;
	if (runs == NULL) {
		*span = (struct log_span){0, segment->base.next_offset, segment->end.next_offset,
		                          segment->base.stream_size, segment->end.stream_size};
		return log == 0 && span->offset < span->next_offset;
	}
	const struct view *view = runs_view(runs, log);
	if (view != NULL)
		*span = view->span;
	return view != NULL;
}

/* Whether segment i has no runs although a neighbour has. The cause may be damage that the log has not found yet. */
static bool is_doubtful(const struct log *log, size_t i)
{
	return !segment_has_runs(log->segments[i]) &&
	       ((i > 0 && segment_has_runs(log->segments[i - 1])) ||
	        (i + 1 < log->segment_count && segment_has_runs(log->segments[i + 1])));
}

static struct log_segment *search(const struct log *log, const struct log_read *read)
{
	size_t low = 0, high = log->segment_count;
	evicted_narrow(log, read, &low, &high);
	while (low < high) {
		struct log_span span;
		size_t middle = low + (high - low) / 2, i = middle;
		while (i < high && !span_of(log->segments[i], read->log, &span))
			i++;
		const int order = i < high ? view_compare(read, &span) : -1;
		if (order == 0)
			return is_doubtful(log, i) ? NULL : log->segments[i];
		if (order < 0)
			high = middle;
		else
			low = i + 1;
	}
	return NULL;
}

struct log_segment *view_segment(const struct log *log, const struct log_read *read)
{
	/* With damage, search newest first: a segment that has lost all its frames seems to hold records of log 0, at
	 * offsets that really belong to later segments. */
	struct log_segment *found = log->damage_count == 0 ? search(log, read) : NULL;
	for (size_t i = log->segment_count; found == NULL && i > 0; i--) {
		struct log_span span;
		if (span_of(log->segments[i - 1], read->log, &span) && view_compare(read, &span) == 0)
			found = log->segments[i - 1];
	}
	return found;
}

/* ---- Skipping damage ---- */

/* The lowest offset at or above `from` in the segment's span that the index does not mark as lost; UINT64_MAX if all
 * are lost. */
static uint64_t first_kept(const struct log_segment *segment, const struct log_span *span, uint64_t from)
{
	const struct log_index *index = segment->index;
	from = from > span->offset ? from : span->offset;
	if (index == NULL)
		return from;
	const struct index_run all = {.count = index->record_count};
	const struct view *view = index->runs == NULL ? NULL : runs_view(index->runs, span->log);
	const struct index_run *run = view == NULL ? &all : view->runs;
	for (uint32_t left = view == NULL ? 1 : view->count; left > 0; left--, run++) {
		const uint64_t first = span->offset + run->offset;
		for (uint64_t i = from > first ? from - first : 0; i < run->count; i++)
			if (!index_is_lost(index, run->record + (uint32_t)i))
				return first + i;
	}
	return UINT64_MAX;
}

uint64_t log_readable_after(const struct log *log, uint32_t id, uint64_t offset)
{
	struct log_span span = {.log = id, .offset = offset + 1, .next_offset = UINT64_MAX};
	if (!log_archive_lacks(log, &span) || span.offset > offset + 1)
		return offset + 1;
	const uint64_t evicted = evicted_first(log, id, offset + 1);
	uint64_t lowest = evicted < span.next_offset ? evicted : span.next_offset;
	for (size_t i = 0; i < log->segment_count; i++) {
		if (!span_of(log->segments[i], id, &span) || span.next_offset <= offset + 1 || span.offset >= lowest)
			continue;
		const uint64_t kept = first_kept(log->segments[i], &span, offset + 1);
		lowest = kept < lowest ? kept : lowest;
	}
	return lowest;
}

/* ---- Reading ---- */

int view_take(struct log_read *read, const struct log_record *record, const void *data, struct log_bytes attributes)
{
	if (read->data_size == 0)
		read->record = *record;
	if (read->kind == LOG_READ_BLOCK)
		return block_answer_add(read, record, data, attributes);
	if (read->kind != LOG_READ_RANGE) {
		read->data = data;
		read->data_size = record->size;
		read->record_attributes = attributes;
		return 0;
	}
	const size_t end = read->data_size + read_range_size(record->size + read_attributes_size(attributes));
	if (read->data_size > 0 && end > read->size)
		return -ENODATA;
	if (read_grow_out(read, end) != 0)
		return -ENOMEM;
	struct log_record head = *record;
	head.size |= attributes.size > 0 ? READ_HAS_ATTRIBUTES : 0;
	unsigned char *to = mempcpy(mempcpy(read->out + read->data_size, &head, sizeof head), data, record->size);
	if (attributes.size > 0)
		memcpy(mempcpy(to, &attributes.size, sizeof attributes.size), attributes.data, attributes.size);
	read->data = read->out;
	read->data_size = (uint32_t)end;
	read->record_count++;
	return 0;
}

/* Gives `size` bytes at `position`, in or before extent i. If it has to read them, it also reads the nearby extents. */
static int fetch(const struct log_read *read, struct window *window, size_t i, uint32_t position, uint32_t size,
                 const unsigned char **bytes)
{
	if (window_available(window, position, bytes) >= size)
		return 0;
	uint32_t end = position + size;
	for (; i < read->extent_count && end - position < REACH_SIZE_MAX; i++) {
		const struct log_extent *extent = &read->extents[i];
		if (extent->position > end + NEAR || extent->position < position)
			break;
		end = extent->position + extent->size;
	}
	window->piece = end - position;
	return window_at(window, position, size, bytes);
}

static uint64_t entry_of(const struct log_read *read, const struct log_extent *extent)
{
	return read->segment->base.entry + 1 + extent->frame;
}

/* Gives the checked header of the extent's frame. If it has to read it, it also reads the nearby extents from i on. */
static int fetch_header(const struct log_read *read, struct window *window, const struct log_extent *extent, size_t i,
                        struct frame_header *header)
{
	const unsigned char *bytes;
	const int rc = fetch(read, window, i, extent->frame_position, FRAME_HEADER_SIZE, &bytes);
	return rc == 0 ? read_decode_header(read, bytes, entry_of(read, extent), header) : rc;
}

/* Whether to copy the extents from the store's memory map: they are scattered enough, and the map covers them. If only
 * the map is lacking, sets read->scattered. */
static bool is_gathered(struct log_read *read)
{
	const size_t count = read->extent_count;
	const size_t gap = (read->extents[count - 1].position - read->extents[0].position) / count;
	if (count < GATHER_MIN || gap <= NEAR || gap > GATHER_GAP_MAX)
		return false;
	if (read->extents[count - 1].position + read->extents[count - 1].size > read->map_size)
		read->scattered = (uint32_t)count;
	return read->scattered == 0;
}

/* Copies extents, starting with `first`, from the memory map into read->buffer. It copies only as many as stay in the
 * CPU cache until they are joined. Returns their number, or 0 if they must be read from the file instead. */
static size_t gather(struct log_read *read, struct window *window, size_t first)
{
	struct iovec pieces[GATHER_MAX];
	size_t count = 0, size = 0, end = 0;
	for (; count < GATHER_MAX && first + count < read->extent_count && size < REACH_SIZE_MAX; count++) {
		const struct log_extent *extent = &read->extents[first + count];
		if (extent->position < end || extent->position + extent->size > read->map_size)
			return 0;
		end = extent->position + extent->size;
		pieces[count] = (struct iovec){read->map + extent->position, extent->size};
		size += extent->size;
	}
	return window_grow(window, size) == 0 && read->disk->gather(read->disk, read->buffer, size, pieces, count)
	               ? count
	               : 0;
}

static int run_stream(struct log_read *read, struct window *window)
{
	size_t room = 0, size = 0;
	for (size_t i = 0; i < read->extent_count; i++)
		room += read->extents[i].size;
	int rc = read_reserve_out(read, room);
	bool gathered = !view_reads_headers(read) && is_gathered(read);
	struct frame_header header = {0};
	for (size_t i = 0, at = 0, held = 0; rc == 0 && i < read->extent_count; i++) {
		const struct log_extent *extent = &read->extents[i];
		struct join join = {.size = extent->size,
		                    .offset = read->segment->base.next_offset + extent->record,
		                    .left = extent->count,
		                    .to = read->out + size,
		                    .room = room - size};
		if (gathered && i == held) {
			held += gather(read, window, i);
			gathered = held > i;
			at = 0;
		}
		if (view_reads_headers(read) && header.shown.entry != entry_of(read, extent))
			rc = fetch_header(read, window, extent, i, &header);
		if (gathered)
			join.bytes = read->buffer + at;
		else if (rc == 0)
			rc = fetch(read, window, i, extent->position, extent->size, &join.bytes);
		at += extent->size;
		/* Compare with the index's size, because zeroed bytes pass as an empty record at serial 0. */
		if (rc == 0 && i == 0 && take_u32(join.bytes) != read->record.size)
			rc = -EBADMSG;
		if (rc == 0 && (join_items(&join) < extent->count || join.size > 0))
			rc = -EBADMSG;
		size = room - join.room;
	}
	if (size <= read->skip)
		return rc;
	read->data = read->out + read->skip;
	read->data_size = size - read->skip < read->size ? (uint32_t)(size - read->skip) : read->size;
	return 0;
}

/* The state of a read as it walks through a store's records. */
struct walk {
	struct window *window;
	struct frame_header header; /* the current frame's header */
	struct notes_reader *notes;
	bool attributed; /* the current frame has attributes, and the read wants them */
	uint64_t offset;
};

static int enter_frame(struct log_read *read, struct walk *walk, size_t i, bool alone)
{
	const struct log_extent *extent = &read->extents[i];
	if (walk->header.shown.entry == entry_of(read, extent))
		return 0;
	const int rc = fetch_header(read, walk->window, extent, alone ? read->extent_count : i, &walk->header);
	walk->attributed = rc == 0 && read->attributes && walk->header.attributes_size > 0;
	if (walk->attributed)
		notes_enter(walk->notes, &walk->header, extent->frame_position);
	return rc;
}

/* Gives the attributes of record k of an extent in the walk's frame. */
static int take_attributes(const struct log_read *read, struct walk *walk, const struct log_extent *extent, uint32_t k,
                           struct log_bytes *attributes)
{
	const uint32_t first = (uint32_t)(read->segment->base.next_offset + extent->record -
	                                  walk->header.shown.first_offset);
	*attributes = (struct log_bytes){0};
	return walk->attributed ? notes_read(walk->notes, first + k, first + extent->count - 1, attributes) : 0;
}

static int take_extent(struct log_read *read, struct walk *walk, size_t i)
{
	const struct log_extent *extent = &read->extents[i];
	const struct log_header *shown = &walk->header.shown;
	const unsigned char *bytes = NULL;
	const uint32_t before = extent->position - extent->frame_position;
	if (before >= shown->size)
		return -EBADMSG;
	/* Stop at the frame's end: a lost record is indexed at its frame's start, so it can seem to follow this
	 * frame. */
	const uint32_t size = extent->size < shown->size - before ? extent->size : shown->size - before;
	int rc = fetch(read, walk->window, i, extent->position, size, &bytes);
	for (uint32_t k = 0, at = 0; rc == 0 && k < extent->count; k++) {
		const uint64_t serial = read->segment->base.next_offset + extent->record + k;
		struct log_record record = {.offset = walk->offset++,
		                            .entry = shown->entry,
		                            .term = shown->term,
		                            .time_ns = shown->time_ns};
		/* Also compare with the index's size, because zeroed bytes pass as an empty record at serial 0. */
		if (frame_check_item(bytes + at, size - at, serial, &record.size) != 0 ||
		    (i + k == 0 && record.size != read->record.size))
			return -EBADMSG;
		record.crc32c = frame_item_crc(bytes + at, serial);
		struct log_bytes attributes;
		rc = take_attributes(read, walk, extent, k, &attributes);
		if (rc == 0)
			rc = view_take(read, &record, bytes + at + ITEM_HEADER_SIZE, attributes);
		at += ITEM_HEADER_SIZE + record.size;
		if (rc != 0 || read->kind != LOG_READ_BLOCK || walk->attributed)
			continue;
		struct join join = {.bytes = bytes + at, .size = size - at, .offset = serial + 1};
		join.left = extent->count - k - 1;
		const uint32_t joined = block_answer_join(read, &join);
		walk->offset += joined;
		k += joined;
		at = size - (uint32_t)join.size;
	}
	return rc;
}

/* Allocates the whole result of a range read at once, estimated from the index, because growing it would copy it. */
static int reserve_range(struct log_read *read)
{
	size_t size = 0;
	for (const struct log_extent *extent = read->extents; extent < read->extents + read->extent_count; extent++)
		size += extent->size + extent->count * read_range_size(USUAL_ATTRIBUTES_SIZE);
	return read_reserve_out(read, size < read->size ? size : read->size);
}

int view_run(struct log_read *read, bool wait)
{
	struct window window;
	struct notes_reader notes;
	struct walk walk = {.window = &window, .notes = &notes, .offset = read->record.offset};
	int rc = 0;
	read_open_window(read, &window, 0, wait);
	if (read->kind == LOG_READ_STREAM)
		return run_stream(read, &window);
	notes.items = &window;
	notes.window = window;
	notes.window.buffer = &read->notes;
	notes.window.buffer_size = &read->notes_size;
	if (read->kind == LOG_READ_STAT || read->kind == LOG_READ_LOCATE) {
		rc = enter_frame(read, &walk, 0, true);
		read->record.term = walk.header.shown.term;
		read->record.time_ns = walk.header.shown.time_ns;
		return rc == 0 ? take_attributes(read, &walk, read->extents, 0, &read->record_attributes) : rc;
	}
	if (read->kind == LOG_READ_RANGE)
		rc = reserve_range(read);
	for (size_t i = 0; rc == 0 && i < read->extent_count; i++) {
		rc = enter_frame(read, &walk, i, false);
		if (rc == 0)
			rc = take_extent(read, &walk, i);
	}
	/* Return the records before an error. The caller gets the error when it reads on from there. */
	return read->data_size > 0 ? 0 : rc;
}
