#include "cluster/session/rows.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

#define HEAD_SIZE sizeof(struct session_head)

static_assert(HEAD_SIZE == 24, "no gaps");

static struct session_head swap_head(struct session_head head)
{
	return (struct session_head){htole64(head.number), htole64(head.stamp_ms), htole64(head.flags)};
}

void session_rows_add(struct session_rows *rows, const void *data, size_t size)
{
	if ((rows->bytes.size == 0 && buffer_add(&rows->bytes, &(struct session_head){0}, HEAD_SIZE) != 0) ||
	    buffer_add(&rows->bytes, data, size) != 0)
		rows->failed = true;
}

bool session_rows_pending(const struct session_rows *rows)
{
	return rows->bytes.size > 0 || rows->failed;
}

size_t session_rows_close(struct session_rows *rows, const struct session_head *head)
{
	const struct session_head bytes = swap_head(*head);
	session_rows_add(rows, NULL, 0);
	const size_t size = rows->failed ? 0 : rows->bytes.size;
	if (size > 0)
		memcpy(rows->bytes.data, &bytes, sizeof bytes);
	rows->bytes.size = 0;
	rows->failed = false;
	return size;
}

void session_rows_finish(struct session_rows *rows)
{
	buffer_finish(&rows->bytes);
	*rows = (struct session_rows){0};
}

int session_rows_open(const void *data, size_t size, session_decode_cb decode, void *row, struct session_head *head)
{
	size_t position = 0;
	if (size < HEAD_SIZE)
		return -EBADMSG;
	memcpy(head, data, HEAD_SIZE);
	*head = swap_head(*head);
	while (session_rows_next(data, size, decode, row, &position))
		continue;
	return HEAD_SIZE + position == size ? 0 : -EBADMSG;
}

bool session_rows_next(const void *data, size_t size, session_decode_cb decode, void *row, size_t *position)
{
	const size_t at = HEAD_SIZE + *position;
	const size_t used = at < size ? decode((const char *)data + at, size - at, row) : 0;
	assert(used == 0 || used <= size - at);
	*position += used;
	return used > 0;
}
