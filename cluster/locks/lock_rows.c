#include "cluster/locks/lock_rows.h"

#include <assert.h>
#include <endian.h>

#define HEAD_SIZE sizeof(struct lock_head)

/* The key and the holder's name follow it. */
struct code {
	uint8_t kind, mode, key_size, name_size;
	uint32_t log, pid;
	uint64_t id, token, grant, since_ns;
} __attribute__((packed));

static_assert(sizeof(struct code) == 44 && HEAD_SIZE == 24, "no gaps");
static_assert(SERVICE_LOCK_KEY_MAX == UINT8_MAX, "every size of a key is valid, and fits");

static struct lock_head swap_head(struct lock_head head)
{
	return (struct lock_head){htole64(head.number), htole64(head.stamp_ms), htole64(head.flags)};
}

/* Appends bytes; the first ones of a message come after room for its head. */
static void add(struct lock_rows *rows, const void *data, size_t size)
{
	if ((rows->bytes.size == 0 && buffer_add(&rows->bytes, &(struct lock_head){0}, HEAD_SIZE) != 0) ||
	    buffer_add(&rows->bytes, data, size) != 0)
		rows->failed = true;
}

void lock_rows_add(struct lock_rows *rows, const struct lock_row *row)
{
	const size_t name_size = strnlen(row->holder.name, sizeof row->holder.name - 1);
	const struct code code = {.kind = (uint8_t)row->kind,
	                          .mode = (uint8_t)row->mode,
	                          .key_size = (uint8_t)row->key.size,
	                          .name_size = (uint8_t)name_size,
	                          .log = htole32(row->log),
	                          .pid = htole32(row->holder.pid),
	                          .id = htole64(row->id),
	                          .token = htole64(row->token),
	                          .grant = htole64(row->grant),
	                          .since_ns = htole64(row->since_ns)};
	add(rows, &code, sizeof code);
	add(rows, row->key.data, row->key.size);
	add(rows, row->holder.name, name_size);
}

bool lock_rows_pending(const struct lock_rows *rows)
{
	return rows->bytes.size > 0 || rows->failed;
}

size_t lock_rows_close(struct lock_rows *rows, const struct lock_head *head)
{
	const struct lock_head bytes = swap_head(*head);
	add(rows, NULL, 0);
	const size_t size = rows->failed ? 0 : rows->bytes.size;
	if (size > 0)
		memcpy(rows->bytes.data, &bytes, sizeof bytes);
	rows->bytes.size = 0;
	rows->failed = false;
	return size;
}

void lock_rows_finish(struct lock_rows *rows)
{
	buffer_finish(&rows->bytes);
	*rows = (struct lock_rows){0};
}

/* Decodes the row at the beginning of the bytes. Returns its size; 0 if it is invalid. */
static size_t decode(const char *at, size_t size, struct lock_row *row)
{
	struct code code;
	if (size < sizeof code)
		return 0;
	memcpy(&code, at, sizeof code);
	const size_t used = sizeof code + code.key_size + code.name_size;
	if (code.kind < LOCK_WANTS || code.kind > LOCK_WAITER || code.mode > SERVICE_LOCK_CREATION ||
	    code.name_size >= SERVICE_NAME_SIZE || used > size || (code.kind < LOCK_HOLDER && code.token == 0) ||
	    ((code.kind == LOCK_GRANTED || code.kind == LOCK_REGRANTED) && code.grant == 0))
		return 0;
	*row = (struct lock_row){.kind = (enum lock_kind)code.kind,
	                         .mode = (enum service_lock_mode)code.mode,
	                         .log = le32toh(code.log),
	                         .id = le64toh(code.id),
	                         .token = le64toh(code.token),
	                         .grant = le64toh(code.grant),
	                         .since_ns = le64toh(code.since_ns),
	                         .key = {at + sizeof code, code.key_size},
	                         .holder.pid = le32toh(code.pid)};
	memcpy(row->holder.name, at + sizeof code + code.key_size, code.name_size);
	return used;
}

int lock_rows_open(const void *data, size_t size, struct lock_head *head)
{
	struct lock_row row;
	size_t position = 0;
	if (size < HEAD_SIZE)
		return -EBADMSG;
	memcpy(head, data, HEAD_SIZE);
	*head = swap_head(*head);
	while (lock_rows_next(data, size, &position, &row))
		continue;
	return HEAD_SIZE + position == size ? 0 : -EBADMSG;
}

bool lock_rows_next(const void *data, size_t size, size_t *position, struct lock_row *row)
{
	const size_t at = HEAD_SIZE + *position;
	const size_t used = at < size ? decode((const char *)data + at, size - at, row) : 0;
	*position += used;
	return used > 0;
}
