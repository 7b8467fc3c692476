#include "log/archive/block.h"

#include "base/buffer/buffer.h"
#include "log/archive/pack.h"
#include "log/bytes.h"
#include "log/crc.h"
#include "log/frame/join.h"
#include "log/frame/notes.h"
#include "log/reading/read.h"

#include <errno.h>
#include <sys/param.h>
#include <zstd.h>
#include <zstd_errors.h>

/* A record begins with its size. These high bits of the size say which fields come before the record's data. */
#define STAMPED (1U << 31)    /* entry, term and time; if absent, they equal the previous record's */
#define ATTRIBUTED (1U << 30) /* the record's attributes, encoded as in notes.h */
#define STAMP_SIZE 24U
#define PLAIN_SIZE_MAX (8 + STAMP_SIZE + LOG_RECORD_SIZE_MAX + LOG_ATTRIBUTES_SIZE_MAX) /* of a decompressed block */

/* ---- Rows ---- */

void block_encode_row(unsigned char *at, const struct log_block *block, size_t row_size)
{
	put_u32(at, block->log);
	put_u32(at + 4, block->count);
	put_u64(at + 8, block->offset);
	put_u64(at + 16, block->position);
	put_u32(at + 24, block->stream_size);
	put_u32(at + 28, block->size);
	put_u32(at + 32, block->checksum);
	if (row_size == PACK_ROW_SIZE)
		return;
	put_u32(at + 36, block->plain_size | (uint32_t)block->codec << 24);
	put_u32(at + 40, block->plain_checksum);
}

bool block_decode_row(struct log_block *block, const unsigned char *at, size_t row_size)
{
	const bool longer = row_size > PACK_ROW_SIZE;
	const uint32_t word = take_u32(at + (longer ? 36 : 28));
	*block = (struct log_block){.log = take_u32(at),
	                            .count = take_u32(at + 4),
	                            .offset = take_u64(at + 8),
	                            .position = take_u64(at + 16),
	                            .stream_size = take_u32(at + 24),
	                            .size = take_u32(at + 28),
	                            .checksum = take_u32(at + 32),
	                            .plain_checksum = take_u32(at + (longer ? 40 : 32)),
	                            .plain_size = word & 0xffffff,
	                            .codec = longer ? word >> 24 : PACK_PLAIN};
	const bool coded = block->codec == PACK_PLAIN
	                           ? block->size == block->plain_size && block->checksum == block->plain_checksum
	                           : block->codec == PACK_ZSTD && block->size < block->plain_size &&
	                                     block->plain_size <= PLAIN_SIZE_MAX;
	return coded && block->count > 0 && block->offset < LOG_RUN_VOID && block->position < LOG_RUN_VOID &&
	       4 * (uint64_t)block->count + block->stream_size <= block->plain_size;
}

void log_block_encode(const struct log_block *block, void *head)
{
	block_encode_row(head, block, LOG_BLOCK_HEAD_SIZE);
}

int log_block_decode(struct log_block *block, const void *data, size_t size)
{
	const bool right = size > LOG_BLOCK_HEAD_SIZE && block_decode_row(block, data, LOG_BLOCK_HEAD_SIZE);
	return right && block->size == size - LOG_BLOCK_HEAD_SIZE ? 0 : -EBADMSG;
}

/* ---- Writing records ---- */

size_t block_record_size(const struct log_record *record, struct log_bytes attributes)
{
	return 8 + STAMP_SIZE + (size_t)record->size + attributes.size;
}

unsigned char *block_put_record(unsigned char *at, const struct log_record *record, const struct log_record *before,
                                const void *data, struct log_bytes attributes)
{
	const bool stamped = before == NULL || record->entry != before->entry || record->term != before->term ||
	                     record->time_ns != before->time_ns;
	put_u32(at, record->size | (stamped ? STAMPED : 0) | (attributes.size > 0 ? ATTRIBUTED : 0));
	at += BLOCK_SIZE_SIZE;
	if (stamped) {
		put_u64(at, record->entry);
		put_u64(at + 8, record->term);
		put_u64(at + 16, record->time_ns);
		at += STAMP_SIZE;
	}
	if (attributes.size > 0)
		at = note_put(at, attributes);
	if (record->size > 0)
		at = mempcpy(at, data, record->size);
	return at;
}

/* ---- Reading records ---- */

int pack_block_check(const struct log_block *block, const unsigned char *stored, unsigned char *plain)
{
	if (crc32c(stored, block->size) != block->checksum)
		return -EBADMSG;
	if (block->codec == PACK_PLAIN)
		return 0;
	const size_t size = ZSTD_decompress(plain, block->plain_size, stored, block->size);
	if (ZSTD_getErrorCode(size) == ZSTD_error_memory_allocation)
		return -ENOMEM;
	return size == block->plain_size && crc32c(plain, size) == block->plain_checksum ? 0 : -EBADMSG;
}

void pack_cursor_begin(struct log_cursor *cursor, const struct log_block *block, const unsigned char *bytes)
{
	*cursor = (struct log_cursor){.at = bytes,
	                               .end = bytes + block->plain_size,
	                               .record.offset = block->offset - 1,
	                               .position = block->position};
}

/* Consumes `size` bytes and returns their start, or NULL if fewer are left. */
static const unsigned char *take(struct log_cursor *cursor, size_t size)
{
	if ((size_t)(cursor->end - cursor->at) < size)
		return NULL;
	cursor->at += size;
	return cursor->at - size;
}

bool log_cursor_next(struct log_cursor *cursor)
{
	struct log_record *record = &cursor->record;
	const unsigned char *at = take(cursor, 4);
	if (at == NULL)
		return false;
	const uint32_t word = take_u32(at);
	cursor->data = NULL;
	if (word & STAMPED) {
		at = take(cursor, STAMP_SIZE);
		if (at == NULL)
			return false;
		record->entry = take_u64(at);
		record->term = take_u64(at + 8);
		record->time_ns = take_u64(at + 16);
	}
	cursor->attributes = (struct log_bytes){0};
	if (word & ATTRIBUTED && !note_take(&cursor->at, cursor->end, &cursor->attributes))
		return false;
	cursor->position += record->size;
	record->offset++;
	record->size = word & ~(STAMPED | ATTRIBUTED);
	cursor->data = take(cursor, record->size);
	return cursor->data != NULL && record->size <= LOG_RECORD_SIZE_MAX;
}

struct log_bytes log_cursor_pass(struct log_cursor *cursor, uint64_t most)
{
	const unsigned char *const begin = cursor->at, *at = begin, *last = NULL;
	uint64_t count = 0;
	for (; count < most && cursor->end - at >= BLOCK_SIZE_SIZE; count++) {
		const uint32_t word = take_u32(at);
		if (word > LOG_RECORD_SIZE_MAX || word > (size_t)(cursor->end - at) - BLOCK_SIZE_SIZE)
			break;
		last = at + BLOCK_SIZE_SIZE;
		at = last + word;
	}
	if (last == NULL)
		return (struct log_bytes){begin, 0};
	cursor->position += cursor->record.size + (uint64_t)(last - begin) - count * BLOCK_SIZE_SIZE;
	cursor->record.offset += count;
	cursor->record.size = (uint32_t)(at - last);
	cursor->data = last;
	cursor->attributes = (struct log_bytes){0};
	cursor->at = at;
	return (struct log_bytes){begin, (uint32_t)(at - begin)};
}

int log_block_open(struct log_cursor *cursor, const struct log_block *block, const void *stored, struct buffer *room)
{
	const bool plain = block->codec == PACK_PLAIN;
	if (!plain && buffer_reserve(room, block->plain_size) != 0)
		return -ENOMEM;
	const int rc = pack_block_check(block, stored, room->data);
	if (rc != 0)
		return rc;
	pack_cursor_begin(cursor, block, plain ? stored : room->data);
	return (take_u32(cursor->at) & STAMPED) != 0 ? 0 : -EBADMSG;
}

bool log_cursor_ended(const struct log_cursor *cursor, const struct log_block *block)
{
	return cursor->at == cursor->end && cursor->data != NULL && cursor->record.size <= LOG_RECORD_SIZE_MAX &&
	       cursor->record.offset + 1 == block->offset + block->count &&
	       cursor->position + cursor->record.size == block->position + block->stream_size;
}

/* ---- Answering LOG_READ_BLOCK ---- */

int block_answer_add(struct log_read *read, const struct log_record *record, const void *data,
                     struct log_bytes attributes)
{
	const bool first = read->data_size == 0;
	const size_t begin = first ? LOG_BLOCK_HEAD_SIZE : read->data_size;
	const size_t end = begin + block_record_size(record, attributes);
	if (!first && (end > read->size || record->offset >= read->end_offset))
		return -ENODATA;
	if (read_reserve_out(read, MAX(end, read->size)) != 0)
		return -ENOMEM;
	const unsigned char *at = block_put_record(read->out + begin, record, first ? NULL : &read->last, data,
	                                           attributes);
	read->last = *record;
	read->block_stream_size = (first ? 0 : read->block_stream_size) + record->size;
	read->data = read->out;
	read->data_size = (uint32_t)(at - read->out);
	read->record_count++;
	return 0;
}

uint32_t block_answer_join(struct log_read *read, struct join *join)
{
	join->left = (uint32_t)MIN(join->left, read->end_offset - read->record.offset - read->record_count);
	join->to = read->out + read->data_size;
	join->room = read->size > read->data_size ? read->size - read->data_size : 0;
	const uint32_t count = join_sized_items(join), size = (uint32_t)(join->to - read->out) - read->data_size;
	read->block_stream_size += size - count * BLOCK_SIZE_SIZE;
	read->data_size += size;
	read->record_count += count;
	return count;
}

int block_answer_stored(struct log_read *read, const unsigned char *stored)
{
	const struct log_block *block = read->block;
	if (crc32c(stored, block->size) != block->checksum)
		return -EBADMSG;
	if (read_reserve_out(read, LOG_BLOCK_HEAD_SIZE + block->size) != 0)
		return -ENOMEM;
	log_block_encode(block, read->out);
	memcpy(read->out + LOG_BLOCK_HEAD_SIZE, stored, block->size);
	read->data = read->out;
	read->data_size = LOG_BLOCK_HEAD_SIZE + block->size;
	read->record_count = block->count;
	return 0;
}

void block_answer_end(struct log_read *read)
{
	const uint32_t size = read->data_size - LOG_BLOCK_HEAD_SIZE;
	const uint32_t checksum = crc32c(read->out + LOG_BLOCK_HEAD_SIZE, size);
	const struct log_block block = {.offset = read->record.offset,
	                                .position = read->record_stream,
	                                .log = read->log,
	                                .count = read->record_count,
	                                .stream_size = read->block_stream_size,
	                                .size = size,
	                                .checksum = checksum,
	                                .plain_checksum = checksum,
	                                .plain_size = size};
	log_block_encode(&block, read->out);
}
