#include "cluster/machine/rosters.h"

#include "service/readers/readers.h"

#include <assert.h>
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define VERSION 1u

struct head {
	uint32_t version, name_size;
	uint64_t previous, oldest, life;
};
static_assert(sizeof(struct head) == ROSTERS_NOTE_SIZE, "no gaps");

size_t rosters_encode(const struct rosters_note *note, void *bytes)
{
	const struct head head = {htole32(VERSION), htole32((uint32_t)note->name_size), htole64(note->previous),
	                          htole64(note->oldest), htole64(note->life)};
	char *at = mempcpy(bytes, &head, sizeof head);
	if (note->name_size > 0)
		memcpy(at, note->name, note->name_size);
	if (note->size > 0)
		memcpy(at + note->name_size, note->data, note->size);
	return sizeof head + note->name_size + note->size;
}

bool rosters_decode(const struct log_frame *frame, struct rosters_note *note)
{
	const struct log_header *header = log_frame_header(frame);
	const void *item;
	uint32_t size;
	struct head head;
	if (header->type != LOG_BARRIER || header->count != 1)
		return false;
	log_frame_item(frame, 0, &item, &size);
	if (size < sizeof head)
		return false;
	memcpy(&head, item, sizeof head);
	const char *name = (const char *)item + sizeof head;
	const size_t name_size = le32toh(head.name_size), rest = size - sizeof head;
	if (le32toh(head.version) != VERSION || name_size > rest ||
	    (rest > 0 && service_reader_name_flaw(name, name_size) != NULL))
		return false;
	*note = (struct rosters_note){le64toh(head.previous), le64toh(head.oldest), le64toh(head.life), name, name_size,
	                              name + name_size,       rest - name_size};
	return note->previous < header->entry && note->oldest <= header->entry;
}

static size_t size_of(const struct rosters_row *row)
{
	return row == NULL ? 0 : strlen(row->roster.name) + row->roster.size;
}

/* The index of a group's roster, or rosters->count if it has none. */
static uint32_t index_of(const struct rosters *rosters, const char *name, size_t name_size)
{
	uint32_t i = 0;
	while (i < rosters->count &&
	       (strncmp(rosters->rows[i]->bytes, name, name_size) != 0 || rosters->rows[i]->bytes[name_size] != '\0'))
		i++;
	return i;
}

const struct rosters_row *rosters_find(const struct rosters *rosters, const char *name, size_t name_size)
{
	const uint32_t i = index_of(rosters, name, name_size);
	return i < rosters->count ? rosters->rows[i] : NULL;
}

bool rosters_fit(const struct rosters *rosters, const char *name, size_t name_size, size_t size)
{
	const struct rosters_row *old = rosters_find(rosters, name, name_size);
	return size <= SERVICE_ROSTER_SIZE_MAX && (old != NULL || rosters->count < SERVICE_ROSTERS_MAX) &&
	       rosters->size - size_of(old) + name_size + size <= SERVICE_ROSTERS_SIZE_MAX;
}

static void remove_row(struct rosters *rosters, uint32_t i)
{
	rosters->size -= size_of(rosters->rows[i]);
	free(rosters->rows[i]);
	memmove(rosters->rows + i, rosters->rows + i + 1, (--rosters->count - i) * sizeof(struct rosters_row *));
}

static bool add_row(struct rosters *rosters, const struct rosters_note *note, uint64_t entry)
{
	if (rosters->rows == NULL)
		rosters->rows = calloc(SERVICE_ROSTERS_MAX, sizeof(struct rosters_row *));
	if (rosters->rows == NULL || !rosters_fit(rosters, note->name, note->name_size, note->size))
		return false;
	struct rosters_row *row = malloc(sizeof *row + note->name_size + 1 + note->size);
	if (row == NULL)
		return false;
	char *data = mempcpy(row->bytes, note->name, note->name_size);
	*data++ = '\0';
	row->entry = entry;
	row->roster = (struct service_roster){row->bytes, memcpy(data, note->data, note->size), (uint32_t)note->size};
	rosters->rows[rosters->count++] = row;
	rosters->size += size_of(row);
	return true;
}

bool rosters_take(struct rosters *rosters, const struct log_frame *frame)
{
	const struct log_header *header = log_frame_header(frame);
	struct rosters_note note;
	if (!rosters_decode(frame, &note)) {
		const bool ends = rosters->entry != 0 && header->term != rosters->term;
		if (ends)
			rosters_finish(rosters);
		return ends;
	}
	while (rosters->count > 0 && rosters->rows[0]->entry < note.oldest)
		remove_row(rosters, 0);
	const uint32_t i = note.name_size > 0 ? index_of(rosters, note.name, note.name_size) : rosters->count;
	if (i < rosters->count)
		remove_row(rosters, i);
	if (note.size > 0 && !add_row(rosters, &note, header->entry))
		rosters_clear(rosters);
	rosters->entry = header->entry;
	rosters->term = header->term;
	rosters->life = note.life;
	return true;
}

void rosters_clear(struct rosters *rosters)
{
	while (rosters->count > 0)
		remove_row(rosters, rosters->count - 1);
}

void rosters_finish(struct rosters *rosters)
{
	rosters_clear(rosters);
	free(rosters->rows);
	*rosters = (struct rosters){0};
}
