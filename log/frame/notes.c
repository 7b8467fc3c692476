#include "log/frame/notes.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/state.h"

#include <errno.h>

#define AHEAD_SIZE_MAX (1u << 18) /* the most bytes to read ahead for later groups */
#define SMALL_SIZE 4096u          /* a frame's attributes up to this size are read at once */
#define SAMPLED_VIEWS_MAX 32768u  /* about how many views log_attributes_stat samples */

unsigned char *note_put(unsigned char *to, struct log_bytes attributes)
{
	uint32_t size = attributes.size;
	for (; size >= 0x80; size >>= 7)
		*to++ = (unsigned char)(size | 0x80);
	*to++ = (unsigned char)size;
	return attributes.size > 0 ? mempcpy(to, attributes.data, attributes.size) : to;
}

bool note_take(const unsigned char **at, const unsigned char *end, struct log_bytes *attributes)
{
	const unsigned char *const begin = *at, *next = begin;
	uint32_t size = 0;
	do {
		if (next == end || next - begin == NOTE_DIGITS_MAX)
			return false;
		size |= (uint32_t)(*next & 0x7f) << 7 * (next - begin);
	} while (*next++ & 0x80);
	if (size > LOG_ATTRIBUTES_SIZE_MAX || size > end - next || note_size(size) != next + size - begin)
		return false;
	*attributes = (struct log_bytes){size > 0 ? next : NULL, size};
	*at = next + size;
	return true;
}

struct log_bytes log_notes_next(struct log_bytes *notes)
{
	const unsigned char *const begin = notes->data, *at = begin;
	struct log_bytes attributes = {0};
	const bool found = notes->size > 0 && note_take(&at, begin + notes->size, &attributes);
	*notes = (struct log_bytes){at, found ? notes->size - (uint32_t)(at - begin) : 0};
	return attributes;
}

uint32_t notes_checksum(const struct frame_header *header, uint32_t group, const unsigned char *bytes, size_t size)
{
	return crc32c_more((uint32_t)header->shown.first_offset + group * NOTES_GROUP, bytes, size);
}

/* ---- Whole frames ---- */

uint32_t notes_pass(const unsigned char *bytes, const struct frame_header *header, const unsigned char **at,
                    uint32_t count)
{
	const unsigned char *const table = bytes + frame_notes(header);
	struct log_bytes attributes;
	uint32_t size = 0;
	if (*at == NULL)
		*at = table + notes_table_size(header->shown.count);
	for (; count > 0 && note_take(at, table + header->attributes_size, &attributes); count--)
		size += attributes.size;
	return size;
}

/* Computes the table's row (end and checksum) for the group at *at, and advances *at. False if the group is invalid. */
static bool make_row(const unsigned char *table, const struct frame_header *header, uint32_t group,
                     const unsigned char **at, unsigned char *row)
{
	const unsigned char *const begin = *at;
	struct log_bytes attributes;
	for (uint32_t i = group * NOTES_GROUP; i < (group + 1) * NOTES_GROUP && i < header->shown.count; i++)
		if (!note_take(at, table + header->attributes_size, &attributes))
			return false;
	put_u32(row, (uint32_t)(*at - table));
	put_u32(row + 4, notes_checksum(header, group, begin, (size_t)(*at - begin)));
	return true;
}

void notes_seal(unsigned char *bytes, const struct frame_header *header)
{
	unsigned char *const table = bytes + frame_notes(header);
	const unsigned char *at = table + notes_table_size(header->shown.count);
	for (uint32_t group = 0; group * NOTES_GROUP < header->shown.count; group++)
		make_row(table, header, group, &at, table + (size_t)group * NOTES_ROW_SIZE);
}

int notes_check(const unsigned char *bytes, const struct frame_header *header)
{
	if (header->attributes_size == 0)
		return 0;
	const unsigned char *const table = bytes + frame_notes(header);
	const unsigned char *at = table + notes_table_size(header->shown.count);
	unsigned char row[NOTES_ROW_SIZE];
	for (uint32_t group = 0; group * NOTES_GROUP < header->shown.count; group++)
		if (!make_row(table, header, group, &at, row) ||
		    memcmp(row, table + (size_t)group * NOTES_ROW_SIZE, sizeof row) != 0)
			return -EBADMSG;
	return at == table + header->attributes_size ? 0 : -EBADMSG;
}

/* ---- Reading ---- */

void notes_enter(struct notes_reader *reader, const struct frame_header *header, uint64_t frame_position)
{
	reader->header = header;
	reader->table = frame_position + frame_notes(header);
	reader->first_row = reader->row_count = reader->next = 0;
	reader->at = reader->end = NULL;
}

/* Gives `size` bytes at `place` in the frame's attributes. If they are not buffered, reads `piece` bytes at once. */
static int fetch(struct notes_reader *reader, uint32_t place, uint32_t size, uint32_t piece,
                 const unsigned char **bytes)
{
	const uint32_t all = reader->header->attributes_size;
	reader->window.piece = all <= SMALL_SIZE ? all - place : piece;
	return window_borrow(&reader->window, reader->items, reader->table + place, size, bytes);
}

/* Buffers the table's rows for `group`, the group before it, and as many later ones as fit. */
static int hold_rows(struct notes_reader *reader, uint32_t group)
{
	const uint32_t first = group > 0 ? group - 1 : 0;
	if (first >= reader->first_row && group < reader->first_row + reader->row_count)
		return 0;
	const uint32_t left = (uint32_t)notes_table_size(reader->header->shown.count) - first * NOTES_ROW_SIZE;
	const uint32_t size = left < sizeof reader->rows ? left : sizeof reader->rows;
	const unsigned char *bytes;
	const int rc = fetch(reader, first * NOTES_ROW_SIZE, size, size, &bytes);
	if (rc != 0)
		return rc;
	memcpy(reader->rows, bytes, size);
	reader->first_row = first;
	reader->row_count = size / NOTES_ROW_SIZE;
	return 0;
}

static const unsigned char *row_of(const struct notes_reader *reader, uint32_t group)
{
	return reader->rows + (size_t)(group - reader->first_row) * NOTES_ROW_SIZE;
}

static int load_group(struct notes_reader *reader, uint32_t group, uint32_t last_group)
{
	const struct frame_header *header = reader->header;
	const unsigned char *bytes;
	reader->at = reader->end = NULL;
	int rc = hold_rows(reader, group);
	if (rc != 0)
		return rc;
	const uint32_t held = reader->first_row + reader->row_count - 1;
	const uint32_t begin = group > 0 ? take_u32(row_of(reader, group - 1))
	                                 : (uint32_t)notes_table_size(header->shown.count);
	const uint32_t end = take_u32(row_of(reader, group));
	const uint32_t ahead = take_u32(row_of(reader, last_group < held ? last_group : held)) - begin;
	if (begin >= end || end > header->attributes_size)
		return -EBADMSG;
	rc = fetch(reader, begin, end - begin, ahead < AHEAD_SIZE_MAX ? ahead : AHEAD_SIZE_MAX, &bytes);
	if (rc != 0)
		return rc;
	if (notes_checksum(header, group, bytes, end - begin) != take_u32(row_of(reader, group) + 4))
		return -EBADMSG;
	reader->at = bytes;
	reader->end = bytes + (end - begin);
	reader->next = group * NOTES_GROUP;
	return 0;
}

int notes_read(struct notes_reader *reader, uint32_t i, uint32_t last, struct log_bytes *attributes)
{
	if (i >= reader->header->shown.count)
		return -EBADMSG;
	if (reader->at == reader->end || i < reader->next || i / NOTES_GROUP != reader->next / NOTES_GROUP) {
		const int rc = load_group(reader, i / NOTES_GROUP, last / NOTES_GROUP);
		if (rc != 0)
			return rc;
	}
	for (; reader->next <= i; reader->next++)
		if (!note_take(&reader->at, reader->end, attributes))
			return -EBADMSG;
	return 0;
}

/* ---- Space ---- */

static uint32_t attributed_views(const struct log_segment *segment)
{
	const struct runs *runs = segment_runs(segment);
	if (segment_is_evicted(segment))
		return segment->sample.attributes > 0 ? RUNS_SAMPLED : 0;
	return runs != NULL && runs->attributed ? runs->view_count : 0;
}

/* View k of a segment. In an evicted one, each sampled record counts as a view with its share of the bytes. */
static struct view attributed_view(const struct log_segment *segment, size_t k)
{
	const struct runs_sample *sample = &segment->sample;
	if (!segment_is_evicted(segment))
		return segment_runs(segment)->views[k];
	return (struct view){.span = {sample->logs[k], sample->offsets[k], sample->offsets[k] + 1},
	                     .attributes = (uint32_t)((sample->attributes + k) / RUNS_SAMPLED)};
}

void log_attributes_stat(const struct log *log, uint64_t entry, uint64_t (*floor_cb)(const void *arg, uint32_t id),
                         const void *arg, struct log_attributes_stat *stat)
{
	size_t count = 0, views = 0;
	for (; count < log->segment_count && log->segments[count]->base.entry < entry; count++)
		views += attributed_views(log->segments[count]);
	/* With very many views, sample them: the start rotates, so each log is counted in every few segments. */
	const size_t step = 1 + views / SAMPLED_VIEWS_MAX;
	*stat = (struct log_attributes_stat){0};
	for (size_t i = 0; i < count; i++) {
		for (size_t k = i % step; k < attributed_views(log->segments[i]); k += step) {
			const struct view view = attributed_view(log->segments[i], k);
			const uint64_t floor = floor_cb(arg, view.span.log), end = view.span.next_offset;
			stat->bytes += step * view.attributes;
			stat->alive_bytes += floor < end ? step * runs_attributes_of(&view, end - floor) : 0;
		}
	}
}
