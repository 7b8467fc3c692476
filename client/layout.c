#include "client/layout.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

static unsigned char *put_fixed(unsigned char *at, uint64_t value)
{
	for (unsigned i = 0; i < 8; i++)
		*at++ = (unsigned char)(value >> (8 * i));
	return at;
}

/* The tags of ProduceRequest's fields (proto/log.proto): the wire type of varints is 0, of fixed64 1, of bytes 2,
 * and of fixed32 5. */
enum {
	TAG_EXPECTED = 16 << 3 | 0,
	TAG_SESSION = 17 << 3 | 1,
	TAG_SESSION_KEY = 18 << 3 | 1,
	TAG_SEQUENCE = 19 << 3 | 0,
	TAG_VALUES = 20 << 3 | 2,
	TAG_LOG = 21 << 3 | 2,
	TAG_LOG_ID = 22 << 3 | 0,
	TAG_ATTRIBUTES = 24 << 3 | 2,
	TAG_LOCKS = 25 << 3 | 1,
	TAG_BY_KEY = 26 << 3 | 0,
	TAG_ID = 27 << 3 | 2,
	TAG_ID_SCOPE = 28 << 3 | 2,
	TAG_ID_CALLER = 29 << 3 | 5,
};

bool layout_is_fenced(const uint64_t locks[SERVICE_APPEND_LOCKS])
{
	return locks[0] != 0 || locks[1] != 0;
}

/* Writes the numbers and the head. */
void layout_prepare(struct task *task)
{
	struct batch *batch = (struct batch *)task;
	unsigned char *at = batch->body + batch->size;
	if (!batch->has_id) {
		at = put_fixed(framing_put_varint(at, TAG_SESSION), batch->session);
		at = put_fixed(framing_put_varint(at, TAG_SESSION_KEY), batch->session_key);
		at = framing_put_varint(framing_put_varint(at, TAG_SEQUENCE), batch->sequence);
	}
	uint64_t expected = batch->expected;
	batch->was_chained = batch->before != NULL;
	if (batch->was_chained)
		expected = expected == SERVICE_ANYWHERE ? SERVICE_AFTER_PREVIOUS : SERVICE_NEXT_TO_PREVIOUS;
	if (expected != SERVICE_ANYWHERE)
		at = framing_put_varint(framing_put_varint(at, TAG_EXPECTED), expected);
	for (size_t i = 0; i < SERVICE_APPEND_LOCKS; i++)
		if (batch->locks[i] != 0)
			at = put_fixed(framing_put_varint(at, TAG_LOCKS), batch->locks[i]);
	if ((layout_is_fenced(batch->locks) || batch->content == CONTENT_DUE) && batch->by_key)
		at = framing_put_varint(framing_put_varint(at, TAG_BY_KEY), 1);
	task->body = batch->body;
	task->body_size = (size_t)(at - batch->body);
	framing_head((uint32_t)(task->body_size - FRAMING_HEAD_SIZE), batch->body);
}

int layout_reserve(struct batch *batch, size_t size)
{
	const size_t needed = batch->size + size + LAYOUT_NUMBERS_SIZE;
	if (needed <= batch->capacity)
		return 0;
	const size_t capacity = needed + batch->size;
	unsigned char *grown = realloc(batch->body, capacity);
	if (grown == NULL)
		return -ENOMEM;
	batch->body = grown;
	batch->capacity = capacity;
	return 0;
}

void layout_add_log(struct batch *batch, const struct service_log *log)
{
	const size_t size = strlen(log->name);
	unsigned char *at = framing_put_varint(framing_put_varint(batch->body + batch->size, TAG_LOG), size);
	at = framing_put_varint(framing_put_varint(mempcpy(at, log->name, size), TAG_LOG_ID), log->id);
	batch->size = (size_t)(at - batch->body);
	batch->log = log->id;
}

static void add_fields(struct batch *batch, unsigned tag, const unsigned char *data, const uint32_t *sizes,
                       uint32_t count)
{
	unsigned char *at = batch->body + batch->size;
	for (uint32_t i = 0; i < count; i++) {
		at = framing_put_varint(framing_put_varint(at, tag), sizes[i]);
		if (sizes[i] > 0)
			memcpy(at, data, sizes[i]);
		at += sizes[i];
		data += sizes[i];
	}
	batch->size = (size_t)(at - batch->body);
}

void layout_add_id(struct batch *batch, const struct service_id *id)
{
	uint32_t caller;
	if (getrandom(&caller, sizeof caller, 0) != sizeof caller)
		caller = 0;
	const uint32_t scope_size = (uint32_t)strlen(id->principal);
	add_fields(batch, TAG_ID, id->text.data, &id->text.size, 1);
	add_fields(batch, TAG_ID_SCOPE, (const unsigned char *)id->principal, &scope_size, 1);
	const unsigned char *end = mempcpy(framing_put_varint(batch->body + batch->size, TAG_ID_CALLER), &caller, 4);
	batch->size = (size_t)(end - batch->body);
}

void layout_add_records(struct batch *batch, const struct service_batch *records)
{
	const unsigned char *attributes = records->attributes;
	add_fields(batch, TAG_VALUES, records->data, records->sizes, records->count);
	if (batch->content != CONTENT_PLAIN)
		add_fields(batch, TAG_ATTRIBUTES, attributes, records->attribute_sizes, records->count);
	for (uint32_t i = 0; i < records->count; i++) {
		batch->stream_size += records->sizes[i];
		if (batch->content == CONTENT_PLAIN || records->attribute_sizes[i] == 0)
			continue;
		batch->stream_size += service_attributes_newline(
			(struct service_bytes){attributes, records->attribute_sizes[i]});
		attributes += records->attribute_sizes[i];
	}
	batch->count += records->count;
}
