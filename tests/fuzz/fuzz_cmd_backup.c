/* Any bytes as a chunk of a backup, and as the contents of one: records, a block, a state, origins, or slips.
 *
 * The input: the bytes. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cmd/backup/backup_code.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_records(const struct backup_chunk *chunk)
{
	struct fill_record item = {0};
	for (size_t at = 0; at < chunk->size && backup_record_decode(&item, chunk, &at) == 0;) {
		assert(at <= chunk->size && item.record.size <= LOG_RECORD_SIZE_MAX);
		const size_t more = item.attributes.data != NULL ? sizeof(uint32_t) + item.attributes.size : 0;
		assert((const unsigned char *)item.data + item.record.size + more == chunk->data + at);
		struct service_bytes own = {item.attributes.data, item.attributes.size};
		struct service_attributes decoded;
		assert(!item.is_copy || cluster_copy_decode(&own));
		assert(service_attributes_decode(&decoded, own) == 0);
	}
}

/* The input is the plain bytes, since no fuzzer finds their checksums. */
static void try_block(const uint8_t *data, size_t size, unsigned char *room)
{
	const uint32_t checksum = backup_checksum(data, size);
	struct log_block block = {.count = 1U + data[0], .checksum = checksum, .plain_checksum = checksum};
	struct log_cursor cursor;
	struct buffer none = {0};
	if (size < sizeof(uint32_t) || size > LOG_RECORD_SIZE_MAX)
		return;
	block.size = (uint32_t)size;
	block.plain_size = (uint32_t)size & 0xffffff;
	for (int rc = log_block_open(&cursor, &block, data, &none); rc == 0 && log_cursor_next(&cursor);) {
		const struct log_bytes passed = log_cursor_pass(&cursor, data[size - 1]);
		memcpy(room, passed.data, passed.size);
		assert((const uint8_t *)cursor.data + cursor.record.size == cursor.at && cursor.at <= data + size);
	}
	assert(log_block_decode(&block, data, size) != 0 || block.size + LOG_BLOCK_HEAD_SIZE == size);
}

static int count_slip(void *arg, uint32_t reader, const struct service_slip *slip)
{
	assert(reader == 1 && slip->reason_size < SERVICE_FAILURE_SIZE);
	++*(uint64_t *)arg;
	return 0;
}

static void try_slips(const struct backup_chunk *chunk)
{
	struct backup_slips slips = {0};
	uint64_t count = 0;
	int rc = backup_slips_take(&slips, chunk);
	assert(rc == 0 || rc == -EBADMSG);
	rc = backup_slips_each(&slips, count_slip, &count);
	assert(rc == 0 && count == slips.count);
	backup_slips_finish(&slips);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct backup_state state;
	if (size == 0 || size > BACKUP_CHUNK_SIZE_MAX || (state.data == NULL && backup_state_init(&state) != 0))
		return 0;
	/* Copied, so that a byte past its end is found. */
	unsigned char *copy = malloc(size);
	assert(copy != NULL);
	try_records(&(struct backup_chunk){BACKUP_RECORDS, 0, memcpy(copy, data, size), size});
	try_records(&(struct backup_chunk){BACKUP_RECORDS, 0, copy, size, .attributes = true});
	try_block(copy, size, state.data);
	struct backup_chunk chunk = {BACKUP_END, 1, memcpy(state.data, data, size), size};
	int rc = backup_state_decode(&state, &chunk);
	assert(rc == 0 || rc == -EBADMSG || rc == -EPROTONOSUPPORT);
	rc = backup_origins_decode(&state, &(struct backup_chunk){BACKUP_ORIGINS, 0, copy, size});
	assert(rc == 0 || rc == -EBADMSG);
	try_slips(&(struct backup_chunk){BACKUP_SLIPS, 0, memcpy(state.data, data, size), size, .reader = 1});
	FILE *file = fmemopen(copy, size, "r");
	assert(file != NULL);
	rc = backup_chunk_read(&chunk, file);
	assert(rc == 0 ? chunk.size <= BACKUP_CHUNK_SIZE_MAX : rc == -EBADMSG || rc == -EPROTONOSUPPORT);
	fclose(file);
	free(copy);
	return 0;
}
