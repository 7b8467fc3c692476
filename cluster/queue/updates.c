#include "cluster/queue/updates.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

#define HEAD_SIZE sizeof(struct updates_head)
#define ERRNO_MAX 4095u
#define DETAILED 0x80u /* in a row's kind */

/* The worker's name follows it, and then the details if it has any. */
struct row {
	uint8_t kind, name_size;
	uint16_t error;
	uint32_t id, reader, attempt;
	uint64_t token, offset, grant, since_ns;
	uint32_t pid;
} __attribute__((packed));

/* The reason follows it. */
struct details {
	uint64_t pause_ns;
	uint8_t presumed, reason_size;
} __attribute__((packed));

static_assert(sizeof(struct row) == 52 && sizeof(struct details) == 10 && HEAD_SIZE == 24, "no gaps");

static struct updates_head swap_head(struct updates_head head)
{
	return (struct updates_head){htole64(head.number), htole64(head.stamp_ms), htole64(head.flags)};
}

/* Appends bytes; the first ones of a message come after room for its head. */
static void add(struct updates *updates, const void *data, size_t size)
{
	if ((updates->bytes.size == 0 && buffer_add(&updates->bytes, &(struct updates_head){0}, HEAD_SIZE) != 0) ||
	    buffer_add(&updates->bytes, data, size) != 0)
		updates->failed = true;
}

void updates_add(struct updates *updates, const struct update *update)
{
	const size_t name_size = strnlen(update->worker.name, sizeof update->worker.name - 1);
	const uint8_t kind = (uint8_t)(update->kind | (update->reason != NULL ? DETAILED : 0));
	const struct row row = {kind,
	                        (uint8_t)name_size,
	                        htole16((uint16_t)-update->status),
	                        htole32(update->id),
	                        htole32(update->reader),
	                        htole32(update->attempt),
	                        htole64(update->token),
	                        htole64(update->offset),
	                        htole64(update->grant),
	                        htole64(update->since_ns),
	                        htole32(update->worker.pid)};
	add(updates, &row, sizeof row);
	add(updates, update->worker.name, name_size);
	if (update->reason == NULL)
		return;
	add(updates, &(struct details){htole64(update->pause_ns), update->presumed, (uint8_t)update->reason_size},
	    sizeof(struct details));
	add(updates, update->reason, update->reason_size);
}

size_t updates_close(struct updates *updates, const struct updates_head *head)
{
	const struct updates_head bytes = swap_head(*head);
	add(updates, NULL, 0);
	const size_t size = updates->failed ? 0 : updates->bytes.size;
	if (size > 0)
		memcpy(updates->bytes.data, &bytes, sizeof bytes);
	updates->bytes.size = 0;
	updates->failed = false;
	return size;
}

void updates_finish(struct updates *updates)
{
	buffer_finish(&updates->bytes);
	*updates = (struct updates){0};
}

/* Decodes the update at the beginning of the bytes. Returns its size; 0 if it is invalid. */
static size_t decode(const char *at, size_t size, struct update *update)
{
	struct row row;
	struct details details;
	if (size < sizeof row)
		return 0;
	memcpy(&row, at, sizeof row);
	const unsigned kind = row.kind & ~DETAILED;
	size_t used = sizeof row + row.name_size;
	if (kind < UPDATE_WANTS || kind > UPDATE_FAILING || le16toh(row.error) > ERRNO_MAX ||
	    row.name_size >= SERVICE_NAME_SIZE || used > size)
		return 0;
	*update = (struct update){.kind = (enum update_kind)kind,
	                          .id = le32toh(row.id),
	                          .reader = le32toh(row.reader),
	                          .attempt = le32toh(row.attempt),
	                          .token = le64toh(row.token),
	                          .offset = le64toh(row.offset),
	                          .grant = le64toh(row.grant),
	                          .since_ns = le64toh(row.since_ns),
	                          .status = -(int)le16toh(row.error),
	                          .worker.pid = le32toh(row.pid)};
	memcpy(update->worker.name, at + sizeof row, row.name_size);
	if (!(row.kind & DETAILED))
		return used;
	if (size - used < sizeof details)
		return 0;
	memcpy(&details, at + used, sizeof details);
	used += sizeof details;
	update->reason = at + used;
	update->reason_size = details.reason_size;
	update->pause_ns = le64toh(details.pause_ns);
	update->presumed = details.presumed != 0;
	return details.presumed <= 1 && details.reason_size < SERVICE_FAILURE_SIZE && details.reason_size <= size - used
	               ? used + details.reason_size
	               : 0;
}

int updates_open(const void *data, size_t size, struct updates_head *head)
{
	struct update update;
	size_t position = 0;
	if (size < HEAD_SIZE)
		return -EBADMSG;
	memcpy(head, data, HEAD_SIZE);
	*head = swap_head(*head);
	while (updates_next(data, size, &position, &update))
		continue;
	return HEAD_SIZE + position == size ? 0 : -EBADMSG;
}

bool updates_next(const void *data, size_t size, size_t *position, struct update *update)
{
	const size_t at = HEAD_SIZE + *position;
	const size_t used = at < size ? decode((const char *)data + at, size - at, update) : 0;
	*position += used;
	return used > 0;
}
