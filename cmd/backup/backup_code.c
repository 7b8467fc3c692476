/* Encodes and decodes a backup's chunks, and the records in them. */
#include "cmd/backup/backup_code.h"

#include "base/error/error.h"
#include "log/crc.h"
#include "service/topics/configs.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define MAGIC "CLOGBACK"
#define STAMPED (1u << 31) /* flag in a record's size: a struct stamp follows; else it continues the previous record */
#define ATTRIBUTED (1u << 30) /* flag in a record's size: the attributes, preceded by their size, follow its bytes */
#define COPY (1u << 29)       /* flag in a record's size: the attributes end with the origin of a kept record */

struct stamp {
	uint64_t log, offset, position, entry, term, time_ns;
};
static_assert(sizeof(struct backup_head) == 32, "no gaps");

uint32_t backup_checksum(const void *data, size_t size)
{
	return crc32c(data, size);
}

int backup_fail(const char *path, int rc, struct clog_error *err)
{
	if (clog_error_of_path(rc) != REFUSAL_NONE)
		return clog_error_path(err, rc, "%s", path);
	return clog_error_set(err, rc, "%s: %s", path,
	                      rc == -EBADMSG ? "corrupt, truncated, or not a backup"
	                      : rc == -EOVERFLOW
	                              ? "cannot load the work queues: too many jobs are scheduled or awaiting a retry"
	                      : rc == -EPROTONOSUPPORT ? "written by a newer version of clog"
	                                               : strerror(-rc));
}

/* ---- Chunks ---- */

/* The chunk version for a state with work queues. Older programs then report it as newer, instead of as damaged. */
#define QUEUES_VERSION 3u
/* The chunk version for records with attributes, and for the state of such a backup. Older programs would lose them. */
#define ATTRIBUTES_VERSION 4u
/* The chunk versions for a state that needs SERVICE_JOBS_LEVEL, without and with attributes. */
#define JOBS_VERSION 5u
#define JOBS_ATTRIBUTES_VERSION 6u
/* The chunk version for compressed records or slips: the checksum of the plain bytes, then a zstd frame. */
#define COMPRESSED_VERSION 7U
/* The chunk versions for a state that needs SERVICE_CONFIGS_LEVEL, without and with attributes. */
#define CONFIGS_VERSION 8U
#define CONFIGS_ATTRIBUTES_VERSION 9U
#define SLIPS_VERSION 10U /* the chunk version for uncompressed slips */
/* The chunk versions for a state that ends with a count of slips, without and with attributes. */
#define AGENDAS_VERSION 11U
#define AGENDAS_ATTRIBUTES_VERSION 12U
#define BLOCK_VERSION 13U /* the chunk version for records stored as one block of log/blocks.h */
#define ZSTD_LEVEL 1

/* The format version that introduced this kind of chunk. */
static uint16_t version_of(enum backup_kind kind)
{
	return kind == BACKUP_SLIPS ? SLIPS_VERSION : kind == BACKUP_ORIGINS ? 2 : 1;
}

static uint16_t lowest_version(const struct backup_chunk *chunk)
{
	if (chunk->is_block)
		return BLOCK_VERSION;
	if (chunk->compressed)
		return COMPRESSED_VERSION;
	if (chunk->slip_count > 0)
		return chunk->attributes ? AGENDAS_ATTRIBUTES_VERSION : AGENDAS_VERSION;
	if (chunk->level >= SERVICE_CONFIGS_LEVEL)
		return chunk->attributes ? CONFIGS_ATTRIBUTES_VERSION : CONFIGS_VERSION;
	if (chunk->level >= SERVICE_JOBS_LEVEL)
		return chunk->attributes ? JOBS_ATTRIBUTES_VERSION : JOBS_VERSION;
	if (chunk->attributes)
		return ATTRIBUTES_VERSION;
	return chunk->level >= SERVICE_QUEUE_LEVEL ? QUEUES_VERSION : version_of(chunk->kind);
}

struct backup_head backup_head_of(const struct backup_chunk *chunk)
{
	struct backup_head head = {.version = htole16(lowest_version(chunk)),
	                           .kind = htole16((uint16_t)chunk->kind),
	                           .size = htole32((uint32_t)chunk->size),
	                           .term = htole64(chunk->kind == BACKUP_SLIPS ? chunk->reader : chunk->term),
	                           .checksum = htole32(backup_checksum(chunk->data, chunk->size))};
	memcpy(head.magic, MAGIC, sizeof head.magic);
	head.head_checksum = htole32(backup_checksum(&head, offsetof(struct backup_head, head_checksum)));
	return head;
}

void backup_chunk_compress(struct backup_chunk *chunk)
{
	const uint32_t checksum = htole32(backup_checksum(chunk->data, chunk->size));
	unsigned char *const to = chunk->data + chunk->size;
	if (chunk->size <= sizeof checksum)
		return;
	const size_t size = ZSTD_compress(to + sizeof checksum, chunk->size - sizeof checksum - 1, chunk->data,
	                                  chunk->size, ZSTD_LEVEL);
	if (ZSTD_isError(size))
		return;
	chunk->data = memcpy(to, &checksum, sizeof checksum);
	chunk->size = sizeof checksum + size;
	chunk->compressed = true;
}

static int decompress(struct backup_chunk *chunk)
{
	uint32_t checksum;
	if (chunk->size <= sizeof checksum)
		return -EBADMSG;
	unsigned char *const stored = malloc(chunk->size);
	if (stored == NULL)
		return -ENOMEM;
	memcpy(stored, chunk->data, chunk->size);
	memcpy(&checksum, stored, sizeof checksum);
	const size_t size = ZSTD_decompress(chunk->data, BACKUP_CHUNK_SIZE_MAX, stored + sizeof checksum,
	                                    chunk->size - sizeof checksum);
	free(stored);
	if (ZSTD_isError(size) || backup_checksum(chunk->data, size) != le32toh(checksum))
		return -EBADMSG;
	chunk->size = size;
	return 0;
}

void backup_chunk_carry(struct backup_chunk *chunk, const struct log_block *block, const void *stored)
{
	log_block_encode(block, chunk->data);
	memcpy(chunk->data + LOG_BLOCK_HEAD_SIZE, stored, block->size);
	chunk->size = LOG_BLOCK_HEAD_SIZE + block->size;
	chunk->is_block = true;
}

/* Replaces a chunk's compressed block by the encoded records, which need at most twice the block's plain size. */
static int unblock(struct backup_chunk *chunk)
{
	struct buffer room = {0};
	struct log_block block;
	struct log_cursor cursor;
	struct fill_record before = {0};
	if (log_block_decode(&block, chunk->data, chunk->size) != 0 || block.codec == PACK_PLAIN)
		return -EBADMSG;
	int rc = log_block_open(&cursor, &block, chunk->data + LOG_BLOCK_HEAD_SIZE, &room);
	for (chunk->size = 0; rc == 0 && log_cursor_next(&cursor);) {
		const struct fill_record item = {block.log, cursor.position, cursor.record, cursor.data,
		                                 cursor.attributes};
		chunk->size += backup_record_encode(&item, chunk->size > 0 ? &before : NULL, chunk->data + chunk->size);
		before = item;
	}
	if (rc == 0 && !log_cursor_ended(&cursor, &block))
		rc = -EBADMSG;
	buffer_finish(&room);
	return rc;
}

static int read_all(FILE *file, void *data, size_t size)
{
	return fread(data, 1, size, file) == size ? 0 : ferror(file) ? -errno : -EBADMSG;
}

void backup_chunk_count_slips(struct backup_chunk *chunk, uint64_t count)
{
	memcpy(chunk->data + chunk->size, &(uint64_t){htole64(count)}, sizeof count);
	chunk->size += count > 0 ? sizeof count : 0;
	chunk->slip_count = count;
}

static int take_slip_count(struct backup_chunk *chunk)
{
	uint64_t count;
	if (chunk->size < sizeof count)
		return -EBADMSG;
	chunk->size -= sizeof count;
	memcpy(&count, chunk->data + chunk->size, sizeof count);
	chunk->slip_count = le64toh(count);
	return 0;
}

/* Sets chunk->attributes from the format version. Returns false if this kind of chunk has no such version. */
static bool take_version(struct backup_chunk *chunk, uint16_t version)
{
	const bool is_state = chunk->kind == BACKUP_PLAN || chunk->kind == BACKUP_END;
	switch (version) {
	case QUEUES_VERSION:
	case JOBS_VERSION:
	case CONFIGS_VERSION:
	case AGENDAS_VERSION:
		chunk->attributes = false;
		return is_state;
	case JOBS_ATTRIBUTES_VERSION:
	case CONFIGS_ATTRIBUTES_VERSION:
	case AGENDAS_ATTRIBUTES_VERSION:
		chunk->attributes = true;
		return is_state;
	case ATTRIBUTES_VERSION:
		chunk->attributes = true;
		return is_state || chunk->kind == BACKUP_RECORDS;
	case COMPRESSED_VERSION:
		chunk->attributes = true;
		return chunk->kind == BACKUP_RECORDS || chunk->kind == BACKUP_SLIPS;
	case BLOCK_VERSION:
		chunk->attributes = true;
		return chunk->kind == BACKUP_RECORDS;
	default:
		chunk->attributes = false;
		return version == version_of(chunk->kind);
	}
}

static int read_head(struct backup_head *head, bool searches, FILE *file)
{
	int rc = read_all(file, head, sizeof *head);
	while (rc == 0 &&
	       (memcmp(head->magic, MAGIC, sizeof head->magic) != 0 ||
	        le32toh(head->head_checksum) != backup_checksum(head, offsetof(struct backup_head, head_checksum)))) {
		memmove(head, (char *)head + 1, sizeof *head - 1);
		rc = searches ? read_all(file, (char *)head + sizeof *head - 1, 1) : -EBADMSG;
	}
	return rc;
}

int backup_chunk_read(struct backup_chunk *chunk, FILE *file)
{
	struct backup_head head = {0};
	int rc = read_head(&head, chunk->searches, file);
	if (rc != 0)
		return rc;
	chunk->kind = le16toh(head.kind);
	const uint16_t version = le16toh(head.version);
	if (!take_version(chunk, version))
		return -EPROTONOSUPPORT;
	chunk->term = chunk->reader = le64toh(head.term);
	chunk->size = le32toh(head.size);
	chunk->slip_count = 0;
	rc = chunk->size > BACKUP_CHUNK_SIZE_MAX ? -EBADMSG : read_all(file, chunk->data, chunk->size);
	if (rc != 0)
		return rc;
	if (backup_checksum(chunk->data, chunk->size) != le32toh(head.checksum))
		return -EBADMSG;
	if (version == AGENDAS_VERSION || version == AGENDAS_ATTRIBUTES_VERSION)
		return take_slip_count(chunk);
	if (version == BLOCK_VERSION)
		return unblock(chunk);
	return version == COMPRESSED_VERSION ? decompress(chunk) : 0;
}

/* ---- Records ---- */

size_t backup_record_encode(const struct fill_record *item, const struct fill_record *before, unsigned char *data)
{
	const struct log_record *const record = &item->record;
	const bool stamped = before == NULL || before->log != item->log || before->record.entry != record->entry ||
	                     before->record.offset + 1 != record->offset;
	const uint32_t word = htole32(record->size | (stamped ? STAMPED : 0) | (item->is_copy ? COPY : 0) |
	                              (item->attributes.size > 0 ? ATTRIBUTED : 0));
	unsigned char *at = mempcpy(data, &word, sizeof word);
	if (stamped) {
		const struct stamp stamp = {htole64(item->log),     htole64(record->offset), htole64(item->position),
		                            htole64(record->entry), htole64(record->term),   htole64(record->time_ns)};
		at = mempcpy(at, &stamp, sizeof stamp);
	}
	if (record->size > 0)
		at = mempcpy(at, item->data, record->size);
	if (item->attributes.size > 0) {
		at = mempcpy(at, &(uint32_t){htole32(item->attributes.size)}, sizeof(uint32_t));
		at = mempcpy(at, item->attributes.data, item->attributes.size);
	}
	return (size_t)(at - data);
}

static bool take(const struct backup_chunk *chunk, size_t *at, void *to, size_t size)
{
	if (chunk->size - *at < size)
		return false;
	memcpy(to, chunk->data + *at, size);
	*at += size;
	return true;
}

/* Decodes a record's attributes, and checks that they are valid and agree with its bytes: members rely on that. */
static int take_attributes(struct fill_record *item, const struct backup_chunk *chunk, size_t *at)
{
	struct service_attributes decoded;
	uint32_t size;
	if (!chunk->attributes || !take(chunk, at, &size, sizeof size) || le32toh(size) > chunk->size - *at)
		return -EBADMSG;
	item->attributes = (struct log_bytes){chunk->data + *at, le32toh(size)};
	*at += item->attributes.size;
	struct service_bytes own = {item->attributes.data, item->attributes.size};
	if ((item->is_copy && !cluster_copy_decode(&own)) || service_attributes_decode(&decoded, own) != 0)
		return -EBADMSG;
	if (item->record.size == 0)
		return decoded.newline ? -EBADMSG : 0;
	return decoded.null || (decoded.newline && ((const char *)item->data)[item->record.size - 1] != '\n') ? -EBADMSG
	                                                                                                      : 0;
}

int backup_record_decode(struct fill_record *item, const struct backup_chunk *chunk, size_t *at)
{
	const bool first = *at == 0;
	struct stamp stamp;
	uint32_t word;
	if (!take(chunk, at, &word, sizeof word))
		return -EBADMSG;
	const bool stamped = (le32toh(word) & STAMPED) != 0;
	if (stamped ? !take(chunk, at, &stamp, sizeof stamp) : first)
		return -EBADMSG;
	if (stamped) {
		*item = (struct fill_record){.log = (uint32_t)le64toh(stamp.log),
		                             .position = le64toh(stamp.position),
		                             .record = {.offset = le64toh(stamp.offset),
		                                        .entry = le64toh(stamp.entry),
		                                        .term = le64toh(stamp.term),
		                                        .time_ns = le64toh(stamp.time_ns)}};
	} else {
		item->position += item->record.size;
		item->record.offset++;
	}
	item->record.size = le32toh(word) & ~(STAMPED | ATTRIBUTED | COPY);
	item->is_copy = (le32toh(word) & COPY) != 0;
	item->attributes = (struct log_bytes){0};
	item->data = chunk->data + *at;
	if (item->record.size > LOG_RECORD_SIZE_MAX || item->record.size > chunk->size - *at)
		return -EBADMSG;
	*at += item->record.size;
	if ((le32toh(word) & ATTRIBUTED) == 0)
		return item->is_copy ? -EBADMSG : 0;
	return take_attributes(item, chunk, at);
}
