#include "log/reading/read.h"
#include "base/search/search.h"
#include "log/reading/evicted.h"
#include "log/reading/pool.h"
#include "log/reading/view.h"
#include "log/scrub.h"
#include "log/segment/recover.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define MAP_BYTES_AN_EXTENT (32u << 10) /* faulting in so much of a map costs about as much as reading one extent */

/* The last segment that begins at or below what is asked, by the number that `of` takes from a segment's base. */
static struct log_segment *find_segment(const struct log *log, uint64_t asked,
                                        uint64_t (*of)(const struct log_tail *base))
{
	return log->segments[SEARCH_FIRST(i, 1, log->segment_count, of(&log->segments[i]->base) > asked) - 1];
}

static uint64_t offset_of(const struct log_tail *base)
{
	return base->next_offset;
}

static uint64_t stream_of(const struct log_tail *base)
{
	return base->stream_size;
}

/* A hidden place may hold a frame that was cut (segment/expect.h), so a read that walks through frames ends there. */
static void stop_before_hidden(struct log_read *read, const struct log_index *index)
{
	if (read->was_cut && read->frame_position <= index->hidden && index->hidden < read->limit)
		read->limit = index->hidden;
}

void read_place(struct log_read *read, const struct log_index *index)
{
	const struct log_tail *base = &read->segment->base;
	uint32_t record;
	if (read->kind == LOG_READ_FRAMES) {
		read->frame_position = index->frames[read->entry - base->entry - 1];
		stop_before_hidden(read, index);
		return;
	}
	if (read->kind == LOG_READ_STREAM) {
		uint32_t stream = (uint32_t)(read->position - base->stream_size);
		record = index_record_at(index, stream);
		read->skip = stream - index_record(index, record).stream;
	} else {
		record = (uint32_t)(read->offset - base->next_offset);
	}
	uint32_t frame = index_frame_at(index, index_record(index, record).position);
	read->record_position = index_record(index, record).position;
	read->frame_position = index_frame(index, frame);
	stop_before_hidden(read, index);
	read->record = (struct log_record){.offset = base->next_offset + record,
	                                   .entry = base->entry + 1 + frame,
	                                   .size = index_record_size(index, record)};
}

static int check_range(const struct log *log, const struct log_read *read)
{
	struct log_tail base;
	uint64_t first_offset, stream_begin;
	log_base(log, &base);
	log_begin(log, &first_offset, &stream_begin);
	if (read->kind == LOG_READ_FRAMES)
		return read->entry <= base.entry ? -ESTALE : read->entry > log->durable.entry ? -ENOENT : 0;
	if (read->kind == LOG_READ_STREAM)
		return read->position < stream_begin                ? -ESTALE
		       : read->position >= log->durable.stream_size ? -ENOENT
		                                                    : 0;
	return read->offset < first_offset ? -ESTALE : read->offset >= log->durable.next_offset ? -ENOENT : 0;
}

uint64_t log_durable_position(const struct log *log, const struct log_segment *segment)
{
	if (segment->end.entry <= log->durable.entry)
		return segment->position;
	for (size_t i = log->pending_first; i < log->pending_end; i++)
		if (log->pending[i].segment == segment)
			return log->pending[i].position;
	return segment->position;
}

/* Takes what the frame's header tells from those that were read lately, unless a cut frame may be back by now. */
static void take_header(const struct log *log, struct log_read *read)
{
	const struct kept_header *header = &log->headers[read->record.entry % LOG_HEADERS_KEPT];
	read->header_known = header->entry == read->record.entry && !read->was_cut;
	if (!read->header_known)
		return;
	read->record.term = header->term;
	read->record.time_ns = header->time_ns;
}

static void keep_header(struct log *log, const struct log_read *read)
{
	bool single = read->kind == LOG_READ_STAT || read->kind == LOG_READ_RECORD;
	if (!single || read->header_known || read->status != 0 || read->cuts != log->cuts)
		return;
	const struct log_record *record = &read->record;
	log->headers[record->entry % LOG_HEADERS_KEPT] = (struct kept_header){
		.entry = record->entry, .term = record->term, .time_ns = record->time_ns};
}

/* Sets a read up for a segment. */
static void enter(struct log *log, struct log_read *read, struct log_segment *segment)
{
	segment->pins++;
	segment->used = ++log->reads;
	read->segment = segment;
	read->read_only = log->read_only;
	read->limit = log_durable_position(log, segment);
	read->cuts = log->cuts;
	read->handle = segment->handle;
	read->index = NULL;
	read->outline = segment->outline;
	read->has_runs = segment_has_runs(segment);
	read->frame_position = 0;
	read->header_known = false;
	read->was_cut = store_was_cut(&segment->history);
	/* Only a whole index tells a walk through the frames where to stop. */
	read->lazy = segment->lazy_credit > 0 && read->kind != LOG_READ_FRAMES && (read->viewed || !read->was_cut);
	read->index_handle = segment->index_handle;
	read->lazy_cost = 0;
	read->map = segment->map;
	read->map_size = segment->map != NULL ? segment->map_size : 0;
	read->scattered = 0;
}

/* Copies the terms from the read's first entry, as far as that is known, to the end of its segment. Lack of memory is
 * for the run to tell, which then finds no terms. */
static void expect_from(const struct log *log, struct log_read *read, uint64_t entry)
{
	if (expect_load(&read->expected, log, entry, read->segment->end.entry) != 0)
		expect_finish(&read->expected);
}

/* Where both have a record, the archive's copy may be there because the segment's is damaged. */
static int begin_viewed(struct log *log, struct log_read *read)
{
	const struct archive_piece *piece = archive_find(&log->archive, read);
	struct log_segment *segment = piece == NULL || piece->damaged ? view_segment(log, read) : NULL;
	/* A segment without runs may only seem to have the record (view_segment), so evicted ones go first. */
	if ((piece == NULL || piece->damaged) && (segment == NULL || !segment_has_runs(segment))) {
		const int rc = evicted_begin(log, read);
		if (rc == 0) {
			enter(log, read, read->segment);
			read->record = (struct log_record){0};
		}
		if (rc != -ENOENT)
			return rc;
	}
	if (segment == NULL)
		return piece == NULL ? -ENOENT : archive_read_begin(log, read, piece);
	enter(log, read, segment);
	read->record = (struct log_record){.entry = segment->base.entry + 1};
	read->frame_position = segment->index != NULL ? STORE_FRAMES : 0;
	const int rc = segment->index != NULL ? view_plan(read, segment->index) : 0;
	expect_from(log, read, read->record.entry);
	/* Damage is for the run to tell, which finds an empty plan. */
	if (rc == 0 || rc == -EBADMSG)
		return 0;
	segment->pins--;
	return rc;
}

int log_read_begin(struct log *log, struct log_read *read)
{
	assert(read->kind != (read->viewed ? LOG_READ_FRAMES : LOG_READ_LOCATE));
	assert(read->kind != LOG_READ_BLOCK || (read->viewed && read->offset < read->end_offset));
	read->disk = log->disk;
	read->folder = log->path;
	read->status = 0;
	read->unreadable = false;
	read->data = NULL;
	read->data_size = read->record_count = 0;
	read->compressed_end = 0;
	read->as_stored = false;
	if (read->kind == LOG_READ_STATE)
		return read_state_begin(log, read);
	if (read->viewed)
		return begin_viewed(log, read);
	int rc = check_range(log, read);
	if (rc != 0)
		return rc;
	struct log_segment *segment;
	if (read->kind == LOG_READ_FRAMES)
		segment = log_segment_of(log, read->entry);
	else if (read->kind == LOG_READ_STREAM)
		segment = find_segment(log, read->position, stream_of);
	else
		segment = find_segment(log, read->offset, offset_of);
	enter(log, read, segment);
	if (segment->index == NULL) {
		expect_from(log, read, segment->base.entry + 1);
		return 0;
	}
	read_place(read, segment->index);
	take_header(log, read);
	expect_from(log, read, read->kind == LOG_READ_FRAMES ? read->entry : read->record.entry);
	return 0;
}

int read_open_store(struct log_read *read, bool wait)
{
	if (read->handle >= 0)
		return 0;
	if (!wait)
		return -EAGAIN;
	char path[PATH_MAX];
	segment_path(path, read->folder, read->segment->base.entry + 1, LOG_SUFFIX_STORE);
	read->handle = read->disk->open(read->disk, path, read->read_only ? O_RDONLY : O_RDWR);
	return read->handle < 0 ? read->handle : 0;
}

int read_load_index(struct log_read *read)
{
	char path[PATH_MAX];
	const struct log_segment *segment = read->segment;
	segment_path(path, read->folder, segment->base.entry + 1, LOG_SUFFIX_INDEX);
	int rc = index_load(&read->index, read->disk, path);
	uint64_t records = segment->end.next_offset - segment->base.next_offset;
	uint64_t stream = segment->end.stream_size - segment->base.stream_size;
	if (rc == 0 && (read->index->record_count != records || read->index->stream_size != stream)) {
		index_destroy(read->index);
		read->index = NULL;
		rc = -EBADMSG;
	}
	if (rc != -EBADMSG && rc != -ENOENT)
		return rc;
	struct recovery recovery = {.disk = read->disk,
	                            .handle = read->handle,
	                            .base = segment->base,
	                            .goal = segment->end,
	                            .expected = read->expected};
	rc = recover(&recovery);
	/* Such an index would go on hiding records when the disk reads them again. */
	if (rc == 0 && recovery.unreadable) {
		index_destroy(recovery.index);
		return -EBADMSG;
	}
	read->index = recovery.index;
	return rc;
}

/* ---- The end ---- */

/* Returns whether the run has opened it. */
static bool keep_handle(struct log *log, int *kept, int handle)
{
	if (handle < 0 || handle == *kept)
		return false;
	if (*kept >= 0)
		log->disk->close(log->disk, handle);
	else
		*kept = handle;
	return true;
}

/* Keeps what the run opened and loaded, unless another read was faster. */
static void keep(struct log *log, struct log_read *read)
{
	struct log_segment *segment = read->segment;
	bool opened = keep_handle(log, &segment->handle, read->handle);
	opened |= keep_handle(log, &segment->index_handle, read->index_handle);
	bool loaded = read->index != NULL;
	if (loaded && segment->index != NULL)
		index_destroy(read->index);
	else if (loaded)
		segment->index = read->index;
	read->handle = -1;
	read->index = NULL;
	if (opened || loaded)
		pool_shrink(log);
}

/* The first pass over a map is slower than reading, for its page faults: it pays once several logs are read. A store that
 * has outgrown its map gets a new one, when no other read uses the old one. */
static void map_if_due(struct log *log, struct log_segment *segment, uint32_t scattered)
{
	if (scattered == 0 || log->disk->map == NULL)
		return;
	segment->scattered += scattered;
	if (segment->scattered < segment->position / MAP_BYTES_AN_EXTENT || (segment->map != NULL && segment->pins > 1))
		return;
	if (segment->map != NULL)
		log->disk->unmap(log->disk, segment->map, segment->map_size);
	segment->map = log->disk->map(log->disk, segment->handle, segment->position);
	segment->map_size = segment->position;
	segment->scattered = 0;
}

int log_read_end(struct log *log, struct log_read *read)
{
	if (read->kind == LOG_READ_STATE)
		return read->status;
	if (read->pack != NULL) {
		archive_read_end(log, read);
		return read->status;
	}
	if (read->segment_search != NULL)
		evicted_end(log, read);
	struct log_segment *segment = read->segment;
	segment->unreadable = segment->unreadable || read->unreadable;
	lazy_charge(read);
	keep(log, read);
	keep_header(log, read);
	map_if_due(log, segment, read->scattered);
	/* Its files were deleted before it could open them, or others have their names now. Of a trim they are so before its
	 * job has ended. */
	bool trimmed = segment->base.entry < log->segments[0]->base.entry;
	if ((segment->gone || trimmed) && (read->status == -ENOENT || read->status == -EBADMSG))
		read->status = trimmed ? -ESTALE : -ENOENT;
	segment->pins--;
	if (segment->gone)
		log_drop_segment(log, segment);
	read->segment = NULL;
	return read->status;
}

void log_read_finish(struct log_read *read)
{
	free(read->buffer);
	free(read->out);
	free(read->notes);
	free(read->extents);
	expect_finish(&read->expected);
	read->extents = NULL;
	read->extent_capacity = 0;
	read->buffer = read->out = read->notes = NULL;
	read->buffer_size = read->out_size = read->notes_size = 0;
}

/* A frame as it is in a store: only its header is checked. */
struct stored {
	struct frame_header header;
	const unsigned char *bytes;
	unsigned char *buffer; /* the caller frees it */
	size_t buffer_size;
};

static int read_stored(struct log *log, struct log_segment *segment, uint64_t entry, struct stored *stored)
{
	segment->pins++;
	int rc = log_load_index(log, segment);
	segment->pins--;
	if (rc != 0)
		return rc;
	uint32_t position = segment->index->frames[entry - segment->base.entry - 1];
	struct window window = {.disk = log->disk,
	                        .handle = segment->handle,
	                        .wait = true,
	                        .limit = log_durable_position(log, segment),
	                        .buffer = &stored->buffer,
	                        .buffer_size = &stored->buffer_size};
	rc = window_at(&window, position, FRAME_HEADER_SIZE, &stored->bytes);
	if (rc == 0)
		rc = expect_header(stored->bytes, entry, log_term(log, entry), &stored->header);
	if (rc == 0 && store_was_cut(&segment->history) && position == segment->index->hidden)
		rc = -EBADMSG;
	if (rc == 0)
		rc = window_at(&window, position, stored->header.shown.size, &stored->bytes);
	return rc == -ENODATA ? -EBADMSG : rc;
}

int read_frame_header(struct log *log, uint64_t entry, struct frame_header *header)
{
	struct log_segment *segment = entry <= log->durable.entry ? log_segment_of(log, entry) : NULL;
	struct stored stored = {0};
	const int rc = segment == NULL ? -ENOENT : read_stored(log, segment, entry, &stored);
	free(stored.buffer);
	*header = stored.header;
	return rc;
}

int log_read_runs(struct log *log, uint64_t entry, struct log_header *header, struct log_run **runs)
{
	struct log_segment *segment = entry <= log->durable.entry ? log_segment_of(log, entry) : NULL;
	struct stored stored = {0};
	*runs = NULL;
	int rc = segment == NULL ? -ENOENT : read_stored(log, segment, entry, &stored);
	if (rc == 0)
		rc = frame_check_rows(stored.bytes, &stored.header);
	if (rc == 0)
		rc = frame_decode_runs(stored.bytes, &stored.header, runs);
	free(stored.buffer);
	*header = stored.header.shown;
	return rc == 0 ? (int)stored.header.runs : rc;
}

int log_load_index(struct log *log, struct log_segment *segment)
{
	struct log_read read = {.handle = segment->handle,
	                        .index_handle = -1,
	                        .disk = log->disk,
	                        .folder = log->path,
	                        .read_only = log->read_only,
	                        .segment = segment};
	segment->used = ++log->reads;
	int rc = segment->created ? read_open_store(&read, true) : 0;
	if (rc == 0 && segment->index == NULL)
		rc = expect_load(&read.expected, log, segment->base.entry + 1, segment->end.entry);
	if (rc == 0 && segment->index == NULL)
		rc = read_load_index(&read);
	expect_finish(&read.expected);
	keep(log, &read);
	return rc;
}

static int read_frame(struct log *log, uint64_t entry, bool whole, struct log_frame **frame, struct clog_error *err)
{
	if (entry > log->durable.entry && entry <= log->tail.entry) {
		*frame = log_frame_ref(log->pending[log->pending_first + (entry - log->durable.entry - 1)].frame);
		return 0;
	}
	struct log_segment *segment = log_segment_of(log, entry);
	if (segment == NULL)
		return clog_error_set(err, -ENOENT, "%s: entry %llu not found", log->path, (unsigned long long)entry);
	struct stored stored = {0};
	int rc = read_stored(log, segment, entry, &stored);
	whole = whole || stored.header.shown.type != LOG_RECORDS;
	if (rc == 0)
		rc = (whole ? frame_check_body : frame_check_rows)(stored.bytes, &stored.header);
	if (rc == 0)
		rc = frame_copy(frame, stored.bytes, &stored.header);
	free(stored.buffer);
	if (rc != 0)
		return clog_error_set(err, rc, "%s: cannot read entry %llu: %s", log->path, (unsigned long long)entry,
		                      rc == -EBADMSG ? "corrupt" : strerror(-rc));
	return 0;
}

int log_read_frame(struct log *log, uint64_t entry, struct log_frame **frame, struct clog_error *err)
{
	return read_frame(log, entry, true, frame, err);
}

int log_read_rows(struct log *log, uint64_t entry, struct log_frame **frame, struct clog_error *err)
{
	return read_frame(log, entry, false, frame, err);
}
