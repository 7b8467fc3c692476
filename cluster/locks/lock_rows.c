#include "cluster/locks/lock_rows.h"

#include <assert.h>
#include <endian.h>

/* The fixed part of a row on the wire. The key and the holder's name follow it. */
struct code {
	uint8_t kind, mode, key_size, name_size;
	uint32_t log, pid;
	uint64_t id, token, grant, since_ns;
} __attribute__((packed));

static_assert(sizeof(struct code) == 44, "no gaps");
static_assert(SERVICE_LOCK_KEY_MAX == UINT8_MAX, "every size of a key is valid, and fits");

static void add_one(struct session_rows *rows, const struct lock_row *row)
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
	session_rows_add(rows, &code, sizeof code);
	session_rows_add(rows, row->key.data, row->key.size);
	session_rows_add(rows, row->holder.name, name_size);
}

void lock_rows_add(struct session_rows *rows, const struct lock_row *row)
{
	add_one(rows, row);
	if (row->machine[0] != '\0')
		add_one(rows,
		        &(struct lock_row){.kind = LOCK_HOLDER, .key = {row->machine, (uint32_t)strlen(row->machine)}});
}

static size_t decode_one(const char *at, size_t size, struct lock_row *row)
{
	struct code code;
	if (size < sizeof code)
		return 0;
	memcpy(&code, at, sizeof code);
	const size_t used = sizeof code + code.key_size + code.name_size;
	if (code.kind < LOCK_WANTS || code.kind > LOCK_BROKEN || code.mode > SERVICE_LOCK_CREATION ||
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

/* Decodes a row, together with the extra row for its machine if one follows. */
static size_t decode(const char *at, size_t size, void *out)
{
	struct lock_row *row = out, extra;
	const size_t used = decode_one(at, size, row);
	const size_t more = used > 0 ? decode_one(at + used, size - used, &extra) : 0;
	if (more == 0 || extra.kind != LOCK_HOLDER || extra.id != 0)
		return used;
	service_machine_copy(row->machine, extra.key.data, extra.key.size);
	return used + more;
}

int lock_rows_open(const void *data, size_t size, struct session_head *head)
{
	struct lock_row row;
	return session_rows_open(data, size, decode, &row, head);
}

bool lock_rows_next(const void *data, size_t size, size_t *position, struct lock_row *row)
{
	return session_rows_next(data, size, decode, row, position);
}
