#include "cluster/queue/notes.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define HEAD_SIZE sizeof(struct notes_head)
#define ERRNO_MAX 4095u

/* The worker's name follows it. */
struct row {
	uint8_t kind, name_size;
	uint16_t error;
	uint32_t id, reader, attempt;
	uint64_t token, offset, grant, since_ns;
	uint32_t pid;
} __attribute__((packed));

static_assert(sizeof(struct row) == 52 && HEAD_SIZE == 24, "no gaps");

static struct notes_head swap_head(struct notes_head head)
{
	return (struct notes_head){htole64(head.number), htole64(head.stamp_ms), htole64(head.flags)};
}

/* Gives room for more bytes behind the head and the notes so far, or NULL. */
static unsigned char *grow(struct notes *notes, size_t more)
{
	const size_t size = (notes->size > 0 ? notes->size : HEAD_SIZE) + more;
	if (size > notes->capacity) {
		unsigned char *data = realloc(notes->data, 2 * size);
		notes->failed = notes->failed || data == NULL;
		if (data == NULL)
			return NULL;
		notes->data = data;
		notes->capacity = 2 * size;
	}
	notes->size = size;
	return notes->data + size - more;
}

void notes_add(struct notes *notes, const struct note *note)
{
	const size_t name_size = strnlen(note->worker.name, sizeof note->worker.name - 1);
	const struct row row = {(uint8_t)note->kind,     (uint8_t)name_size,       htole16((uint16_t)-note->status),
	                        htole32(note->id),       htole32(note->reader),    htole32(note->attempt),
	                        htole64(note->token),    htole64(note->offset),    htole64(note->grant),
	                        htole64(note->since_ns), htole32(note->worker.pid)};
	unsigned char *at = grow(notes, sizeof row + name_size);
	if (at != NULL)
		memcpy(mempcpy(at, &row, sizeof row), note->worker.name, name_size);
}

size_t notes_close(struct notes *notes, const struct notes_head *head)
{
	const struct notes_head bytes = swap_head(*head);
	const size_t size = grow(notes, 0) != NULL && !notes->failed ? notes->size : 0;
	if (size > 0)
		memcpy(notes->data, &bytes, sizeof bytes);
	notes->size = 0;
	notes->failed = false;
	return size;
}

void notes_finish(struct notes *notes)
{
	free(notes->data);
	*notes = (struct notes){0};
}

int notes_open(const void *data, size_t size, struct notes_head *head)
{
	struct row row;
	if (size < HEAD_SIZE)
		return -EBADMSG;
	memcpy(head, data, HEAD_SIZE);
	*head = swap_head(*head);
	for (size_t at = HEAD_SIZE; at < size; at += sizeof row + row.name_size) {
		if (size - at < sizeof row)
			return -EBADMSG;
		memcpy(&row, (const char *)data + at, sizeof row);
		if (row.kind < NOTE_WANTS || row.kind > NOTE_HOLDER || le16toh(row.error) > ERRNO_MAX ||
		    row.name_size >= SERVICE_NAME_SIZE || row.name_size > size - at - sizeof row)
			return -EBADMSG;
	}
	return 0;
}

bool notes_next(const void *data, size_t size, size_t *position, struct note *note)
{
	struct row row;
	if (HEAD_SIZE + *position >= size)
		return false;
	const char *at = (const char *)data + HEAD_SIZE + *position;
	memcpy(&row, at, sizeof row);
	*note = (struct note){.kind = (enum note_kind)row.kind,
	                      .id = le32toh(row.id),
	                      .reader = le32toh(row.reader),
	                      .attempt = le32toh(row.attempt),
	                      .token = le64toh(row.token),
	                      .offset = le64toh(row.offset),
	                      .grant = le64toh(row.grant),
	                      .since_ns = le64toh(row.since_ns),
	                      .status = -(int)le16toh(row.error),
	                      .worker.pid = le32toh(row.pid)};
	memcpy(note->worker.name, at + sizeof row, row.name_size);
	*position += sizeof row + row.name_size;
	return true;
}
