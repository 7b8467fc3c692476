#include "log/pack.h"

#include "log/bytes.h"
#include "log/crc.h"
#include "log/notes.h"
#include "log/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define PACK_MAGIC 0x4b434150474f4c43u /* "CLOGPACK" */
#define PACK_VERSION 1u
#define HEAD_CHECKSUM (PACK_HEAD_SIZE - 4)
/* A record begins with its size, in which these bits say what comes before its bytes. */
#define STAMPED (1u << 31)    /* entry, term and time; else they are those of the record before */
#define ATTRIBUTED (1u << 30) /* a note with its attributes (notes.h) */
#define STAMP_SIZE 24u

struct log_pack {
	unsigned char *data; /* the blocks */
	size_t size, capacity;
	struct log_block *blocks;
	size_t block_count, block_capacity;
	struct log_record last;
};

/* ---- Filling ---- */

int log_pack_create(struct log_pack **pack)
{
	*pack = calloc(1, sizeof **pack);
	return *pack == NULL ? -ENOMEM : 0;
}

void log_pack_destroy(struct log_pack *pack)
{
	if (pack == NULL)
		return;
	free(pack->data);
	free(pack->blocks);
	free(pack);
}

/* Bytes before the blocks, and as many after them. */
static size_t margin(size_t block_count)
{
	return PACK_HEAD_SIZE + block_count * PACK_ROW_SIZE;
}

size_t log_pack_size(const struct log_pack *pack)
{
	return pack->block_count == 0 ? 0 : 2 * margin(pack->block_count) + pack->size;
}

static int reserve(struct log_pack *pack, size_t more)
{
	if (2 * margin(pack->block_count + 1) + pack->size + more > LOG_PACK_SIZE_MAX)
		return -ENOBUFS;
	if (pack->size + more > pack->capacity) {
		unsigned char *data = realloc(pack->data, 2 * (pack->size + more));
		if (data == NULL)
			return -ENOMEM;
		pack->data = data;
		pack->capacity = 2 * (pack->size + more);
	}
	return log_reserve((void **)&pack->blocks, &pack->block_capacity, pack->block_count, sizeof *pack->blocks);
}

int log_pack_add(struct log_pack *pack, uint32_t log, uint64_t position, const struct log_record *record,
                 const void *data, struct log_bytes attributes)
{
	if (record->size > LOG_RECORD_SIZE_MAX || attributes.size > LOG_ATTRIBUTES_SIZE_MAX)
		return -EMSGSIZE;
	const size_t most = 8 + STAMP_SIZE + (size_t)record->size + attributes.size;
	const int rc = reserve(pack, most);
	if (rc != 0)
		return rc;
	struct log_block *block = &pack->blocks[pack->block_count > 0 ? pack->block_count - 1 : 0];
	if (pack->block_count == 0 || block->log != log || block->offset + block->count != record->offset ||
	    block->size + most > PACK_BLOCK_SIZE) {
		block = &pack->blocks[pack->block_count++];
		*block = (struct log_block){
			.log = log, .offset = record->offset, .position = position, .place = (uint32_t)pack->size};
	}
	const bool stamped = block->count == 0 || record->entry != pack->last.entry ||
	                     record->term != pack->last.term || record->time_ns != pack->last.time_ns;
	unsigned char *at = pack->data + pack->size;
	put_u32(at, record->size | (stamped ? STAMPED : 0) | (attributes.size > 0 ? ATTRIBUTED : 0));
	at += 4;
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
	pack->size = (size_t)(at - pack->data);
	pack->last = *record;
	block->size = (uint32_t)pack->size - block->place;
	block->stream_size += record->size;
	block->count++;
	return 0;
}

void pack_set_base(unsigned char *bytes, size_t size, uint64_t base)
{
	put_u64(bytes + 24, base);
	put_u32(bytes + HEAD_CHECKSUM, crc32c(bytes, HEAD_CHECKSUM));
	memcpy(bytes + size - PACK_HEAD_SIZE, bytes, PACK_HEAD_SIZE);
}

static void encode_row(unsigned char *at, const struct log_block *block, uint32_t checksum)
{
	put_u32(at, block->log);
	put_u32(at + 4, block->count);
	put_u64(at + 8, block->offset);
	put_u64(at + 16, block->position);
	put_u32(at + 24, block->stream_size);
	put_u32(at + 28, block->size);
	put_u32(at + 32, checksum);
}

/* Writes the rest of both edges of a pack whose first directory is written. */
static void finish_edges(unsigned char *head, size_t block_count, size_t size, uint64_t base)
{
	const size_t rows_size = block_count * PACK_ROW_SIZE;
	memcpy(head + size - margin(block_count), head + PACK_HEAD_SIZE, rows_size);
	memset(head, 0, PACK_HEAD_SIZE);
	put_u64(head, PACK_MAGIC);
	put_u32(head + 8, PACK_VERSION);
	put_u32(head + 12, (uint32_t)block_count);
	put_u32(head + 16, (uint32_t)size);
	put_u32(head + 20, crc32c(head + PACK_HEAD_SIZE, rows_size));
	pack_set_base(head, size, base);
}

void log_pack_encode(const struct log_pack *pack, void *data)
{
	if (pack->block_count == 0)
		return;
	unsigned char *at = (unsigned char *)data + PACK_HEAD_SIZE;
	for (size_t i = 0; i < pack->block_count; i++, at += PACK_ROW_SIZE) {
		const struct log_block *block = &pack->blocks[i];
		encode_row(at, block, crc32c(pack->data + block->place, block->size));
	}
	memcpy(at, pack->data, pack->size);
	finish_edges(data, pack->block_count, log_pack_size(pack), 0);
}

static uint64_t edges_sum(const struct pack_directory *directory, const unsigned char *bytes)
{
	const size_t edge = margin(directory->count);
	return (uint64_t)crc32c(bytes, edge) << 32 | crc32c(bytes + directory->size - edge, edge);
}

bool pack_restore_edges(const struct pack_directory *directory, unsigned char *bytes)
{
	const uint64_t before = edges_sum(directory, bytes);
	for (size_t i = 0; i < directory->count; i++)
		encode_row(bytes + margin(i), &directory->blocks[i], directory->blocks[i].checksum);
	finish_edges(bytes, directory->count, directory->size, directory->base);
	return edges_sum(directory, bytes) != before;
}

/* ---- Blocks ---- */

int pack_cursor_begin(struct pack_cursor *cursor, const struct log_block *block, const unsigned char *bytes)
{
	*cursor = (struct pack_cursor){.at = bytes,
	                               .end = bytes + block->size,
	                               .record.offset = block->offset - 1,
	                               .position = block->position};
	return crc32c(bytes, block->size) == block->checksum ? 0 : -EBADMSG;
}

/* Passes over bytes. NULL when there are not so many. */
static const unsigned char *take(struct pack_cursor *cursor, size_t size)
{
	if ((size_t)(cursor->end - cursor->at) < size)
		return NULL;
	cursor->at += size;
	return cursor->at - size;
}

bool pack_cursor_next(struct pack_cursor *cursor)
{
	struct log_record *record = &cursor->record;
	const unsigned char *at = take(cursor, 4);
	if (at == NULL)
		return false;
	const uint32_t word = take_u32(at);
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

static int check_block(const struct log_block *block, const unsigned char *bytes)
{
	struct pack_cursor cursor;
	bool right = pack_cursor_begin(&cursor, block, bytes) == 0 && (take_u32(bytes) & STAMPED) != 0;
	for (uint32_t i = 0; right && i < block->count; i++)
		right = pack_cursor_next(&cursor);
	right = right && cursor.position + cursor.record.size == block->position + block->stream_size;
	return right && cursor.at == cursor.end ? 0 : -EBADMSG;
}

/* ---- The directory ---- */

static int decode_head(struct pack_directory *directory, const unsigned char *head)
{
	if (take_u64(head) != PACK_MAGIC || take_u32(head + HEAD_CHECKSUM) != crc32c(head, HEAD_CHECKSUM))
		return -EBADMSG;
	if (take_u32(head + 8) != PACK_VERSION)
		return -EPROTONOSUPPORT;
	directory->count = take_u32(head + 12);
	directory->size = take_u32(head + 16);
	directory->base = take_u64(head + 24);
	const bool fits = directory->size <= LOG_PACK_SIZE_MAX && 2 * margin(directory->count) < directory->size;
	return fits && directory->count > 0 ? 0 : -EBADMSG;
}

static int decode_rows(struct pack_directory *directory, const unsigned char *head, const unsigned char *at)
{
	if (crc32c(at, (size_t)directory->count * PACK_ROW_SIZE) != take_u32(head + 20))
		return -EBADMSG;
	struct log_block *blocks = calloc(directory->count, sizeof *blocks);
	if (blocks == NULL)
		return -ENOMEM;
	uint64_t place = margin(directory->count);
	bool right = true;
	for (struct log_block *block = blocks; block < blocks + directory->count; block++, at += PACK_ROW_SIZE) {
		*block = (struct log_block){.log = take_u32(at),
		                            .count = take_u32(at + 4),
		                            .offset = take_u64(at + 8),
		                            .position = take_u64(at + 16),
		                            .stream_size = take_u32(at + 24),
		                            .size = take_u32(at + 28),
		                            .checksum = take_u32(at + 32),
		                            .place = (uint32_t)place};
		place += block->size;
		right = right && block->count > 0 && block->offset < LOG_RUN_VOID && block->position < LOG_RUN_VOID &&
		        4 * (uint64_t)block->count + block->stream_size <= block->size;
	}
	if (!right || place + margin(directory->count) != directory->size) {
		free(blocks);
		return -EBADMSG;
	}
	directory->blocks = blocks;
	return 0;
}

int pack_parse(struct pack_directory *directory, const unsigned char *bytes, size_t size)
{
	*directory = (struct pack_directory){0};
	int rc = size < PACK_HEAD_SIZE ? -EBADMSG : decode_head(directory, bytes);
	if (rc != 0)
		return rc;
	const size_t edge = margin(directory->count);
	if (directory->size != size || memcmp(bytes, bytes + size - PACK_HEAD_SIZE, PACK_HEAD_SIZE) != 0 ||
	    memcmp(bytes + PACK_HEAD_SIZE, bytes + size - edge, edge - PACK_HEAD_SIZE) != 0)
		return -EBADMSG;
	rc = decode_rows(directory, bytes, bytes + PACK_HEAD_SIZE);
	for (uint32_t i = 0; rc == 0 && i < directory->count; i++)
		rc = check_block(&directory->blocks[i], bytes + directory->blocks[i].place);
	return rc;
}

int log_pack_check(const void *data, size_t size)
{
	struct pack_directory directory;
	const int rc = pack_parse(&directory, data, size);
	free(directory.blocks);
	return rc;
}

/* Reads the copy whose head is at a position. */
static int load_copy(struct pack_directory *directory, struct log_disk *disk, int handle, uint64_t position)
{
	unsigned char head[PACK_HEAD_SIZE];
	int rc = log_file_read(disk, handle, head, sizeof head, position);
	if (rc == 0)
		rc = decode_head(directory, head);
	if (rc != 0)
		return rc;
	const size_t size = (size_t)directory->count * PACK_ROW_SIZE;
	unsigned char *rows = malloc(size + 1);
	if (rows == NULL)
		return -ENOMEM;
	rc = log_file_read(disk, handle, rows, size,
	                   position == 0 ? PACK_HEAD_SIZE : directory->size - margin(directory->count));
	if (rc == 0)
		rc = decode_rows(directory, head, rows);
	free(rows);
	return rc;
}

int pack_load(struct pack_directory *directory, struct log_disk *disk, const char *path)
{
	uint64_t size = 0;
	*directory = (struct pack_directory){0};
	const int handle = disk->open(disk, path, O_RDONLY);
	if (handle < 0)
		return handle;
	int rc = disk->size(disk, handle, &size);
	if (rc == 0)
		rc = load_copy(directory, disk, handle, 0);
	if ((rc == -EBADMSG || rc == -EIO) && size > PACK_HEAD_SIZE)
		rc = load_copy(directory, disk, handle, size - PACK_HEAD_SIZE);
	disk->close(disk, handle);
	return rc;
}
