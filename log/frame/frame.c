/* A frame in memory: filled with items and rows of sessions, then closed.
 *
 * Items are where they will be from the start: there is room in front of them for the header and some rows. Rows are
 * gathered at the start of that room, and moved up to the items when the frame is closed; it is made larger when there
 * are many. */
#include "log/frame/frame.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/frame/notes.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#define FIRST_CAPACITY 4096u
#define FIRST_ROWS 16u /* that there is room for in front of the items */

struct log_frame {
	unsigned references;
	bool closed;
	uint32_t count;     /* items */
	uint32_t data_size; /* bytes of them alone */
	uint32_t sessions;  /* rows */
	size_t items, end;  /* where the items are in the buffer, their headers included */
	size_t capacity;
	unsigned char *buffer;
	/* Runs and attributes go behind the items when the frame is closed: the buffer always has room for them. */
	struct log_run *runs;
	uint32_t run_count;
	uint32_t attributed;  /* bytes of the notes, less one for each */
	uint32_t noted;       /* records in `notes`: all up to the last that has attributes */
	unsigned char *notes; /* until it is closed */
	size_t notes_capacity;
	struct frame_header header; /* once closed */
};

static size_t padded(size_t size)
{
	return (size + FRAME_ALIGN - 1) & ~(size_t)(FRAME_ALIGN - 1);
}

static size_t attributes_size(size_t count, size_t attributed)
{
	return attributed == 0 ? 0 : notes_table_size(count) + count + attributed;
}

/* Bytes from the first item to the padding, with `count` more items, and more bytes of them and of notes. */
static size_t body_size(const struct log_frame *frame, size_t size, size_t count, size_t attributed)
{
	return frame->end - frame->items + size + count * ITEM_HEADER_SIZE + (size_t)frame->run_count * LOG_RUN_SIZE +
	       attributes_size(frame->count + count, frame->attributed + attributed);
}

/* Bytes before the first item. */
static size_t head_size(const struct log_frame *frame)
{
	return FRAME_HEADER_SIZE + (size_t)frame->sessions * SESSION_ROW_SIZE;
}

/* Where the frame begins in the buffer, once it is closed. */
static size_t begin_of(const struct log_frame *frame)
{
	return frame->items - head_size(frame);
}

static struct log_frame *create(size_t capacity, size_t items)
{
	struct log_frame *frame = calloc(1, sizeof *frame);
	if (frame == NULL)
		return NULL;
	frame->buffer = malloc(capacity);
	if (frame->buffer == NULL) {
		free(frame);
		return NULL;
	}
	frame->references = 1;
	frame->items = frame->end = items;
	frame->capacity = capacity;
	return frame;
}

int log_frame_create(struct log_frame **frame)
{
	*frame = create(FIRST_CAPACITY, FRAME_HEADER_SIZE + FIRST_ROWS * SESSION_ROW_SIZE);
	return *frame == NULL ? -ENOMEM : 0;
}

struct log_frame *log_frame_ref(struct log_frame *frame)
{
	frame->references++;
	return frame;
}

void log_frame_unref(struct log_frame *frame)
{
	if (frame == NULL || --frame->references > 0)
		return;
	free(frame->buffer);
	free(frame->runs);
	free(frame->notes);
	free(frame);
}

static bool fits(const struct log_frame *frame, size_t size, size_t count, size_t attributed)
{
	if (size > LOG_FRAME_SIZE_MAX || count > LOG_FRAME_SIZE_MAX / ITEM_HEADER_SIZE ||
	    attributed > LOG_FRAME_SIZE_MAX)
		return false;
	return padded(head_size(frame) + body_size(frame, size, count, attributed)) <= LOG_FRAME_SIZE_MAX;
}

/* The most that attributes add to `attributed`: large ones need more digits. */
static size_t attributed_most(size_t attributes_size)
{
	return attributes_size + attributes_size / 128;
}

bool log_frame_fits(const struct log_frame *frame, size_t size, size_t count)
{
	return fits(frame, size, count, 0);
}

bool log_frame_fits_attributes(const struct log_frame *frame, size_t size, size_t count, size_t attributes_size)
{
	return fits(frame, size, count, attributed_most(attributes_size));
}

static int grow(unsigned char **buffer, size_t *capacity, size_t need)
{
	if (need <= *capacity)
		return 0;
	size_t larger = *capacity > 0 ? *capacity : FIRST_CAPACITY;
	while (larger < need)
		larger *= 2;
	unsigned char *grown = realloc(*buffer, larger);
	if (grown == NULL)
		return -ENOMEM;
	*buffer = grown;
	*capacity = larger;
	return 0;
}

/* Makes room for more, as body_size counts it, and for the padding. -ENOBUFS, -ENOMEM. */
static int reserve(struct log_frame *frame, size_t size, size_t count, size_t attributed)
{
	assert(!frame->closed);
	if (!fits(frame, size, count, attributed))
		return -ENOBUFS;
	if (attributed > 0 &&
	    grow(&frame->notes, &frame->notes_capacity, frame->count + count + frame->attributed + attributed) != 0)
		return -ENOMEM;
	return grow(&frame->buffer, &frame->capacity,
	            frame->items + body_size(frame, size, count, attributed) + FRAME_ALIGN);
}

int log_frame_reserve(struct log_frame *frame, size_t size, size_t count, size_t attributes_size)
{
	return reserve(frame, size, count, attributed_most(attributes_size));
}

/* Completes the item whose bytes are in place. */
static void end_item(struct log_frame *frame, uint32_t size, uint32_t crc)
{
	put_u32(frame->buffer + frame->end, size);
	put_u32(frame->buffer + frame->end + 4, crc);
	frame->end += ITEM_HEADER_SIZE + size;
	frame->data_size += size;
	frame->count++;
}

static void put_item(struct log_frame *frame, const void *data, uint32_t size)
{
	if (size > 0)
		memcpy(frame->buffer + frame->end + ITEM_HEADER_SIZE, data, size);
	end_item(frame, size, crc32c(data, size));
}

int log_frame_add_line(struct log_frame *frame, const void *data, size_t size)
{
	const int rc = size < LOG_RECORD_SIZE_MAX ? reserve(frame, size + 1, 1, 0) : -EMSGSIZE;
	if (rc != 0)
		return rc;
	unsigned char *at = frame->buffer + frame->end + ITEM_HEADER_SIZE;
	if (size > 0)
		memcpy(at, data, size);
	at[size] = '\n';
	end_item(frame, (uint32_t)size + 1, crc32c(at, size + 1));
	return 0;
}

int log_frame_add(struct log_frame *frame, const void *data, size_t size)
{
	if (size > LOG_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	uint32_t item_size = (uint32_t)size;
	return log_frame_add_many(frame, data, &item_size, 1);
}

int log_frame_add_many(struct log_frame *frame, const void *data, const uint32_t *sizes, uint32_t count)
{
	size_t total = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (sizes[i] > LOG_RECORD_SIZE_MAX)
			return -EMSGSIZE;
		total += sizes[i];
	}
	int rc = reserve(frame, total, count, 0);
	if (rc != 0)
		return rc;
	const unsigned char *at = data;
	for (uint32_t i = 0; i < count; i++) {
		put_item(frame, at, sizes[i]);
		at = sizes[i] > 0 ? at + sizes[i] : at; /* at may be NULL where all are empty */
	}
	return 0;
}

int log_frame_add_runs(struct log_frame *frame, const struct log_run *runs, uint32_t count)
{
	assert(count > 0);
	const int rc = count > LOG_RUNS_MAX - frame->run_count ? -ENOBUFS
	                                                       : reserve(frame, (size_t)count * LOG_RUN_SIZE, 0, 0);
	if (rc != 0)
		return rc;
	struct log_run *all = realloc(frame->runs, (frame->run_count + count) * sizeof *all);
	if (all == NULL)
		return -ENOMEM;
	memcpy(all + frame->run_count, runs, count * sizeof *all);
	frame->runs = all;
	frame->run_count += count;
	return 0;
}

uint32_t log_frame_runs(const struct log_frame *frame, const struct log_run **runs)
{
	*runs = frame->runs;
	return frame->run_count;
}

/* Gives empty notes to the records before this one that lack them. Returns the place for its note. */
static unsigned char *note_up_to(struct log_frame *frame, uint32_t record)
{
	memset(frame->notes + frame->noted + frame->attributed, 0, record - frame->noted);
	return frame->notes + record + frame->attributed;
}

int log_frame_add_attributes(struct log_frame *frame, struct log_bytes attributes)
{
	assert(frame->noted < frame->count);
	if (attributes.size == 0 || attributes.size > LOG_ATTRIBUTES_SIZE_MAX)
		return attributes.size == 0 ? 0 : -EMSGSIZE;
	const int rc = reserve(frame, 0, 0, note_size(attributes.size) - 1);
	if (rc != 0)
		return rc;
	note_put(note_up_to(frame, frame->count - 1), attributes);
	frame->attributed += note_size(attributes.size) - 1;
	frame->noted = frame->count;
	return 0;
}

uint32_t log_frame_attributes_size(const struct log_frame *frame)
{
	return (uint32_t)attributes_size(frame->count, frame->attributed);
}

struct log_bytes log_frame_notes(const struct log_frame *frame)
{
	const size_t place = frame->closed ? frame_notes(&frame->header) + notes_table_size(frame->count) : 0;
	const void *notes = frame->closed && frame->attributed > 0 ? frame_bytes(frame) + place : frame->notes;
	return (struct log_bytes){notes, frame->attributed > 0 ? (uint32_t)(frame->noted + frame->attributed) : 0};
}

/* Copies the notes of records that are about to be added. */
static void copy_notes(struct log_frame *frame, const struct log_frame *from)
{
	memcpy(note_up_to(frame, frame->count), log_frame_notes(from).data, log_frame_notes(from).size);
	frame->attributed += from->attributed;
	frame->noted = frame->count + from->noted;
}

int log_frame_add_frame(struct log_frame *frame, const struct log_frame *from)
{
	size_t size = from->end - from->items;
	int rc = reserve(frame, from->data_size, from->count, from->attributed);
	if (rc != 0)
		return rc;
	if (from->attributed > 0)
		copy_notes(frame, from);
	unsigned char *items = frame->buffer + frame->end;
	memcpy(items, from->buffer + from->items, size);
	/* Binding is its own inverse: the checksums are plain again. */
	if (from->closed)
		frame_bind_items(items, &from->header);
	frame->end += size;
	frame->data_size += from->data_size;
	frame->count += from->count;
	return 0;
}

/* Makes room for one more row in front of the items: twice what there is, so that moving them is seldom. */
static int reserve_row(struct log_frame *frame)
{
	size_t room = frame->items - FRAME_HEADER_SIZE;
	if ((frame->sessions + 1) * (size_t)SESSION_ROW_SIZE <= room)
		return 0;
	int rc = grow(&frame->buffer, &frame->capacity, frame->items + body_size(frame, room, 0, 0) + FRAME_ALIGN);
	if (rc != 0)
		return rc;
	memmove(frame->buffer + frame->items + room, frame->buffer + frame->items, frame->end - frame->items);
	frame->items += room;
	frame->end += room;
	return 0;
}

int log_frame_add_session(struct log_frame *frame, const struct log_session *row)
{
	assert(!frame->closed);
	if (frame->sessions == LOG_SESSIONS_MAX || !log_frame_fits(frame, SESSION_ROW_SIZE, 0))
		return -ENOBUFS;
	int rc = reserve_row(frame);
	if (rc != 0)
		return rc;
	frame_encode_session(frame->buffer + FRAME_HEADER_SIZE + (size_t)frame->sessions * SESSION_ROW_SIZE, row);
	frame->sessions++;
	return 0;
}

uint32_t log_frame_sessions(const struct log_frame *frame)
{
	return frame->sessions;
}

void log_frame_session(const struct log_frame *frame, uint32_t i, struct log_session *row)
{
	assert(i < frame->sessions);
	size_t begin = frame->closed ? begin_of(frame) : 0;
	frame_decode_session(frame->buffer + begin + FRAME_HEADER_SIZE + (size_t)i * SESSION_ROW_SIZE, row);
}

/* No row may stand for a record that is not there. */
static bool rows_fit(const struct log_frame *frame)
{
	uint64_t records = 0;
	for (uint32_t i = 0; i < frame->sessions; i++) {
		struct log_session row;
		log_frame_session(frame, i, &row);
		records += row.count;
	}
	return records <= frame->count;
}

/* Moves the notes to their place in the frame's bytes. */
static void close_notes(struct log_frame *frame, unsigned char *bytes)
{
	unsigned char *at = bytes + frame_notes(&frame->header) + notes_table_size(frame->count);
	memset(mempcpy(at, frame->notes, (size_t)frame->noted + frame->attributed), 0, frame->count - frame->noted);
	notes_seal(bytes, &frame->header);
	free(frame->notes);
	frame->notes = NULL;
}

void log_frame_close(struct log_frame *frame, const struct log_tail *tail, const struct log_header *header)
{
	assert(!frame->closed);
	assert(header->type == LOG_RECORDS || (frame->count <= 1 && frame->sessions == 0));
	assert(rows_fit(frame));
	size_t size = head_size(frame) + body_size(frame, 0, 0, 0), rows_size = head_size(frame) - FRAME_HEADER_SIZE;
	memset(frame->buffer + begin_of(frame) + size, 0, padded(size) - size);
	unsigned char *bytes = frame->buffer + begin_of(frame), *rows = bytes + FRAME_HEADER_SIZE;
	memmove(rows, frame->buffer + FRAME_HEADER_SIZE, rows_size);
	frame->header = (struct frame_header){.shown = *header,
	                                      .data_size = frame->data_size,
	                                      .sessions = frame->sessions,
	                                      .runs = frame->run_count,
	                                      .attributes_size = log_frame_attributes_size(frame),
	                                      .previous = tail->chain};
	struct log_header *shown = &frame->header.shown;
	shown->entry = tail->entry + 1;
	shown->first_offset = tail->next_offset;
	shown->stream_size = tail->stream_size;
	shown->size = (uint32_t)padded(size);
	shown->count = frame->count;
	shown->extended = frame->run_count > 0 || (header->extended && header->type != LOG_RECORDS);
	shown->version = frame_version(&frame->header);
	assert(shown->version <= FRAME_VERSION);
	assert(frame->run_count > 0 ? header->type == LOG_RECORDS : frame->attributed == 0);
	for (uint32_t i = 0; i < frame->run_count; i++)
		frame_encode_run(bytes, &frame->header, i, &frame->runs[i]);
	if (frame->attributed > 0)
		close_notes(frame, bytes);
	frame->header.sessions_checksum = frame_rows_checksum(bytes, &frame->header);
	assert(frame->run_count == 0 || frame_check_rows(bytes, &frame->header) == 0);
	frame_bind_items(frame->buffer + frame->items, &frame->header);
	frame_encode_header(bytes, &frame->header);
	frame->closed = true;
}

const struct log_header *log_frame_header(const struct log_frame *frame)
{
	assert(frame->closed);
	return &frame->header.shown;
}

uint32_t log_frame_count(const struct log_frame *frame)
{
	return frame->count;
}

size_t log_frame_data_size(const struct log_frame *frame)
{
	return frame->data_size;
}

uint32_t log_frame_size(const struct log_frame *frame)
{
	return (uint32_t)padded(head_size(frame) + body_size(frame, 0, 0, 0));
}

void log_frame_item(const struct log_frame *frame, uint32_t i, const void **data, uint32_t *size)
{
	assert(frame->closed && i < frame->count);
	const unsigned char *at = frame->buffer + frame->items;
	for (; i > 0; i--)
		at += ITEM_HEADER_SIZE + take_u32(at);
	*data = at + ITEM_HEADER_SIZE;
	*size = take_u32(at);
}

const void *log_frame_bytes(const struct log_frame *frame, size_t *size)
{
	*size = frame_header(frame)->shown.size;
	return frame_bytes(frame);
}

const unsigned char *frame_bytes(const struct log_frame *frame)
{
	assert(frame->closed);
	return frame->buffer + begin_of(frame);
}

const struct frame_header *frame_header(const struct log_frame *frame)
{
	assert(frame->closed);
	return &frame->header;
}

int frame_copy(struct log_frame **frame, const unsigned char *bytes, const struct frame_header *header)
{
	struct log_frame *made = create(header->shown.size, frame_items(header));
	if (made == NULL || frame_decode_runs(bytes, header, &made->runs) != 0) {
		log_frame_unref(made);
		return -ENOMEM;
	}
	made->run_count = header->runs;
	if (header->attributes_size > 0) {
		made->noted = header->shown.count;
		made->attributed = header->attributes_size - (uint32_t)notes_table_size(made->noted) - made->noted;
	}
	memcpy(made->buffer, bytes, header->shown.size);
	made->end = made->items + header->data_size + (size_t)header->shown.count * ITEM_HEADER_SIZE;
	made->count = header->shown.count;
	made->data_size = header->data_size;
	made->sessions = header->sessions;
	made->header = *header;
	made->closed = true;
	*frame = made;
	return 0;
}

int log_frame_parse(struct log_frame **frame, const void *data, size_t size, size_t *used)
{
	struct frame_header header;
	*used = 0;
	if (size < FRAME_HEADER_SIZE)
		return -EBADMSG;
	int rc = frame_decode_header(data, &header);
	if (rc == 0)
		rc = header.shown.size <= size ? frame_check_body(data, &header) : -EBADMSG;
	if (rc == 0)
		rc = frame_copy(frame, data, &header);
	if (rc == 0)
		*used = header.shown.size;
	return rc;
}

int log_frame_peek(const void *data, size_t size, struct log_header *shown)
{
	struct frame_header header;
	if (size < FRAME_HEADER_SIZE)
		return -EBADMSG;
	int rc = frame_decode_header(data, &header);
	if (rc != 0)
		return rc;
	*shown = header.shown;
	return shown->size <= size ? 0 : -EBADMSG;
}
