#include "cluster/queue/updates.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

#define ERRNO_MAX 4095u
#define DETAILED 0x80u /* set in a row's kind if a struct details follows the row */

/* The fixed part of an update on the wire. The worker's name follows it, and then any details. */
struct row {
	uint8_t kind, name_size;
	uint16_t error;
	uint32_t id, reader, attempt;
	uint64_t token, offset, grant, since_ns;
	uint32_t pid;
} __attribute__((packed));

/* The details of a failure or a release on the wire. The text of the reason follows them. */
struct details {
	uint64_t pause_ns;
	uint8_t presumed, reason_size;
} __attribute__((packed));

static_assert(sizeof(struct row) == 52 && sizeof(struct details) == 10, "no gaps");

void updates_add(struct session_rows *rows, const struct update *update)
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
	session_rows_add(rows, &row, sizeof row);
	session_rows_add(rows, update->worker.name, name_size);
	if (update->reason == NULL)
		return;
	session_rows_add(rows,
	                 &(struct details){htole64(update->pause_ns), update->presumed, (uint8_t)update->reason_size},
	                 sizeof(struct details));
	session_rows_add(rows, update->reason, update->reason_size);
}

static size_t decode(const char *at, size_t size, void *out)
{
	struct update *update = out;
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

int updates_open(const void *data, size_t size, struct session_head *head)
{
	struct update update;
	return session_rows_open(data, size, decode, &update, head);
}

bool updates_next(const void *data, size_t size, size_t *position, struct update *update)
{
	return session_rows_next(data, size, decode, update, position);
}
