#include "log/archive/pack.h"

#include "base/buffer/buffer.h"
#include "log/archive/block.h"
#include "log/bytes.h"
#include "log/crc.h"
#include "log/state.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <zstd.h>

#define PACK_MAGIC 0x4b434150474f4c43u /* "CLOGPACK" */
#define PACK_VERSION 1u
#define COMPRESSED_VERSION 2U /* the format version of a pack with a compressed block */
#define COMPRESSED_ROW_SIZE LOG_BLOCK_HEAD_SIZE
#define ZSTD_LEVEL 1
#define HEAD_CHECKSUM (PACK_HEAD_SIZE - 4)

struct log_pack {
	struct buffer bytes; /* the stored bytes of all blocks */
	struct log_block *blocks;
	size_t block_count, block_capacity;
	struct log_record last;
	bool open;         /* more records may be added to the last block */
	size_t saved_size; /* bytes saved by compression */
	bool compresses;
	ZSTD_CCtx *context; /* created on first use */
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
	buffer_finish(&pack->bytes);
	ZSTD_freeCCtx(pack->context);
	free(pack->blocks);
	free(pack);
}

/* The size of a pack's head and directory, which stand both before and after the blocks. */
static size_t margin(size_t block_count, size_t row_size)
{
	return PACK_HEAD_SIZE + block_count * row_size;
}

static uint32_t row_size_of(const struct log_pack *pack)
{
	return pack->saved_size > 0 ? COMPRESSED_ROW_SIZE : PACK_ROW_SIZE;
}

size_t log_pack_size(const struct log_pack *pack)
{
	return pack->block_count == 0 ? 0 : 2 * margin(pack->block_count, row_size_of(pack)) + pack->bytes.size;
}

size_t log_pack_plain_size(const struct log_pack *pack)
{
	return log_pack_size(pack) + pack->saved_size;
}

void log_pack_compress(struct log_pack *pack)
{
	pack->compresses = true;
}

/* Compresses the last block, using the buffer's space behind it. The block stays plain unless compression saves more
 * than the longer directory rows cost. */
void log_pack_end_block(struct log_pack *pack)
{
	const size_t cost = 2 * (COMPRESSED_ROW_SIZE - PACK_ROW_SIZE);
	const bool due = pack->open && pack->compresses;
	pack->open = false;
	if (!due)
		return;
	struct log_block *const block = &pack->blocks[pack->block_count - 1];
	if (pack->context == NULL)
		pack->context = ZSTD_createCCtx();
	if (pack->context == NULL || buffer_reserve(&pack->bytes, block->size) != 0)
		return;
	unsigned char *const plain = (unsigned char *)pack->bytes.data + block->place;
	const size_t size = ZSTD_compressCCtx(pack->context, plain + block->size, block->size - cost - 1, plain,
	                                      block->size, ZSTD_LEVEL);
	if (ZSTD_isError(size))
		return;
	block->codec = PACK_ZSTD;
	block->plain_checksum = crc32c(plain, block->size);
	memcpy(plain, plain + block->size, size);
	pack->saved_size += block->size - size;
	pack->bytes.size = block->place + size;
	block->size = (uint32_t)size;
}

static int reserve(struct log_pack *pack, size_t more)
{
	const size_t edge = margin(pack->block_count + 1, pack->compresses ? COMPRESSED_ROW_SIZE : PACK_ROW_SIZE);
	if (2 * edge + pack->bytes.size + pack->saved_size + more > LOG_PACK_SIZE_MAX)
		return -ENOBUFS;
	if (buffer_reserve(&pack->bytes, more) != 0)
		return -ENOMEM;
	return log_reserve((void **)&pack->blocks, &pack->block_capacity, pack->block_count, sizeof *pack->blocks);
}

int log_pack_add(struct log_pack *pack, uint32_t log, uint64_t position, const struct log_record *record,
                 const void *data, struct log_bytes attributes)
{
	if (record->size > LOG_RECORD_SIZE_MAX || attributes.size > LOG_ATTRIBUTES_SIZE_MAX)
		return -EMSGSIZE;
	const size_t most = block_record_size(record, attributes);
	const int rc = reserve(pack, most);
	if (rc != 0)
		return rc;
	struct log_block *block = &pack->blocks[pack->block_count > 0 ? pack->block_count - 1 : 0];
	if (!pack->open || block->log != log || block->offset + block->count != record->offset ||
	    block->size + most > (pack->compresses ? PACK_COMPRESSED_BLOCK_SIZE : PACK_BLOCK_SIZE)) {
		log_pack_end_block(pack);
		pack->open = true;
		block = &pack->blocks[pack->block_count++];
		*block = (struct log_block){
			.log = log, .offset = record->offset, .position = position,
			.place = (uint32_t)pack->bytes.size};
	}
	const unsigned char *at = block_put_record(buffer_end(&pack->bytes), record,
	                                           block->count == 0 ? NULL : &pack->last, data, attributes);
	pack->bytes.size = (size_t)(at - (unsigned char *)pack->bytes.data);
	pack->last = *record;
	block->size = (uint32_t)pack->bytes.size - block->place;
	block->plain_size = block->size;
	block->stream_size += record->size;
	block->count++;
	return 0;
}

int log_pack_add_block(struct log_pack *pack, const struct log_block *block, const void *stored)
{
	log_pack_end_block(pack);
	pack->compresses = pack->compresses || block->codec != PACK_PLAIN;
	const int rc = reserve(pack, block->plain_size);
	if (rc != 0)
		return rc;
	pack->blocks[pack->block_count] = *block;
	pack->blocks[pack->block_count++].place = (uint32_t)pack->bytes.size;
	pack->saved_size += block->plain_size - block->size;
	return buffer_add(&pack->bytes, stored, block->size);
}

void pack_set_base(unsigned char *bytes, size_t size, uint64_t base)
{
	put_u64(bytes + 24, base);
	put_u32(bytes + HEAD_CHECKSUM, crc32c(bytes, HEAD_CHECKSUM));
	memcpy(bytes + size - PACK_HEAD_SIZE, bytes, PACK_HEAD_SIZE);
}

/* Given a pack whose first directory is written, writes the second directory and both heads. */
static void finish_edges(unsigned char *head, const struct pack_directory *directory)
{
	const size_t rows_size = (size_t)directory->count * directory->row_size;
	memcpy(head + directory->size - PACK_HEAD_SIZE - rows_size, head + PACK_HEAD_SIZE, rows_size);
	memset(head, 0, PACK_HEAD_SIZE);
	put_u64(head, PACK_MAGIC);
	put_u32(head + 8, directory->row_size == PACK_ROW_SIZE ? PACK_VERSION : COMPRESSED_VERSION);
	put_u32(head + 12, directory->count);
	put_u32(head + 16, directory->size);
	put_u32(head + 20, crc32c(head + PACK_HEAD_SIZE, rows_size));
	pack_set_base(head, directory->size, directory->base);
}

void log_pack_encode(const struct log_pack *pack, void *data)
{
	const struct pack_directory directory = {.count = (uint32_t)pack->block_count,
	                                         .size = (uint32_t)log_pack_size(pack),
	                                         .row_size = row_size_of(pack)};
	if (pack->block_count == 0)
		return;
	unsigned char *at = (unsigned char *)data + PACK_HEAD_SIZE;
	for (size_t i = 0; i < pack->block_count; i++, at += directory.row_size) {
		struct log_block block = pack->blocks[i];
		block.checksum = crc32c((const char *)pack->bytes.data + block.place, block.size);
		block.plain_checksum = block.codec == PACK_PLAIN ? block.checksum : block.plain_checksum;
		block_encode_row(at, &block, directory.row_size);
	}
	memcpy(at, pack->bytes.data, pack->bytes.size);
	finish_edges(data, &directory);
}

static uint64_t edges_sum(const struct pack_directory *directory, const unsigned char *bytes)
{
	const size_t edge = margin(directory->count, directory->row_size);
	return (uint64_t)crc32c(bytes, edge) << 32 | crc32c(bytes + directory->size - edge, edge);
}

bool pack_restore_edges(const struct pack_directory *directory, unsigned char *bytes)
{
	const uint64_t before = edges_sum(directory, bytes);
	for (size_t i = 0; i < directory->count; i++)
		block_encode_row(bytes + margin(i, directory->row_size), &directory->blocks[i], directory->row_size);
	finish_edges(bytes, directory);
	return edges_sum(directory, bytes) != before;
}

/* ---- Blocks ---- */

unsigned char *pack_block_room(const struct pack_directory *directory)
{
	size_t size = 1;
	for (const struct log_block *block = directory->blocks; block < directory->blocks + directory->count; block++)
		size = block->codec != PACK_PLAIN && block->plain_size > size ? block->plain_size : size;
	return malloc(size);
}

static int check_block(const struct log_block *block, const unsigned char *stored, struct buffer *room)
{
	struct log_cursor cursor;
	const int rc = log_block_open(&cursor, block, stored, room);
	if (rc != 0)
		return rc;
	while (log_cursor_next(&cursor))
		;
	return log_cursor_ended(&cursor, block) ? 0 : -EBADMSG;
}

/* ---- The directory ---- */

static int decode_head(struct pack_directory *directory, const unsigned char *head)
{
	if (take_u64(head) != PACK_MAGIC || take_u32(head + HEAD_CHECKSUM) != crc32c(head, HEAD_CHECKSUM))
		return -EBADMSG;
	const uint32_t version = take_u32(head + 8);
	if (version != PACK_VERSION && version != COMPRESSED_VERSION)
		return -EPROTONOSUPPORT;
	directory->row_size = version == PACK_VERSION ? PACK_ROW_SIZE : COMPRESSED_ROW_SIZE;
	directory->count = take_u32(head + 12);
	directory->size = take_u32(head + 16);
	directory->base = take_u64(head + 24);
	const bool fits = directory->size <= LOG_PACK_SIZE_MAX &&
	                  2 * margin(directory->count, directory->row_size) < directory->size;
	return fits && directory->count > 0 ? 0 : -EBADMSG;
}

static int decode_rows(struct pack_directory *directory, const unsigned char *head, const unsigned char *at)
{
	const size_t edge = margin(directory->count, directory->row_size);
	if (crc32c(at, edge - PACK_HEAD_SIZE) != take_u32(head + 20))
		return -EBADMSG;
	struct log_block *blocks = calloc(directory->count, sizeof *blocks);
	if (blocks == NULL)
		return -ENOMEM;
	uint64_t place = edge, plain_size = 2 * margin(directory->count, PACK_ROW_SIZE);
	bool right = true;
	for (struct log_block *block = blocks; block < blocks + directory->count; block++, at += directory->row_size) {
		right = block_decode_row(block, at, directory->row_size) && right;
		block->place = (uint32_t)place;
		place += block->size;
		plain_size += block->plain_size;
	}
	if (!right || place + edge != directory->size || plain_size > LOG_PACK_SIZE_MAX) {
		free(blocks);
		return -EBADMSG;
	}
	directory->blocks = blocks;
	directory->plain_size = (uint32_t)plain_size;
	return 0;
}

int pack_parse(struct pack_directory *directory, const unsigned char *bytes, size_t size)
{
	*directory = (struct pack_directory){0};
	int rc = size < PACK_HEAD_SIZE ? -EBADMSG : decode_head(directory, bytes);
	if (rc != 0)
		return rc;
	const size_t edge = margin(directory->count, directory->row_size);
	if (directory->size != size || memcmp(bytes, bytes + size - PACK_HEAD_SIZE, PACK_HEAD_SIZE) != 0 ||
	    memcmp(bytes + PACK_HEAD_SIZE, bytes + size - edge, edge - PACK_HEAD_SIZE) != 0)
		return -EBADMSG;
	rc = decode_rows(directory, bytes, bytes + PACK_HEAD_SIZE);
	if (rc != 0)
		return rc;
	struct buffer room = {0};
	for (uint32_t i = 0; rc == 0 && i < directory->count; i++)
		rc = check_block(&directory->blocks[i], bytes + directory->blocks[i].place, &room);
	buffer_finish(&room);
	return rc;
}

int log_pack_check(const void *data, size_t size)
{
	struct pack_directory directory;
	const int rc = pack_parse(&directory, data, size);
	free(directory.blocks);
	return rc;
}

/* Reads one of the directory's two copies: the one whose head is at `position`. */
static int load_copy(struct pack_directory *directory, struct log_disk *disk, int handle, uint64_t position)
{
	unsigned char head[PACK_HEAD_SIZE];
	int rc = log_file_read(disk, handle, head, sizeof head, position);
	if (rc == 0)
		rc = decode_head(directory, head);
	if (rc != 0)
		return rc;
	const size_t size = (size_t)directory->count * directory->row_size;
	unsigned char *rows = malloc(size + 1);
	if (rows == NULL)
		return -ENOMEM;
	rc = log_file_read(disk, handle, rows, size,
	                   position == 0 ? PACK_HEAD_SIZE : directory->size - PACK_HEAD_SIZE - size);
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
