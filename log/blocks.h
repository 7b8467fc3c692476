/* Blocks: a part of views.h, for programs that copy many records.
 *
 * A block holds consecutive records of one log under one checksum, plain or compressed (docs/internals/formats.md).
 * Packs are made of blocks, and a LOG_READ_BLOCK read returns one. Outside a pack, a block is its *head* of
 * LOG_BLOCK_HEAD_SIZE bytes, followed by its stored bytes. Any thread may use these calls. */
#ifndef CLOG_LOG_BLOCKS_H
#define CLOG_LOG_BLOCKS_H

#include "log/views.h"

struct buffer;

#define LOG_BLOCK_HEAD_SIZE 44U /* bytes; the same as a directory row in a pack of version 2 */

/* How a block's bytes are stored. */
enum pack_codec { PACK_PLAIN, PACK_ZSTD };

/* Describes a block: the decoded form of its head, or of its row in a pack's directory. */
struct log_block {
	uint64_t offset, position; /* the first record's offset, and its byte position in the log's stream */
	uint32_t log, count;
	uint32_t stream_size; /* total bytes of the records' data, without sizes, stamps or attributes */
	uint32_t place, size; /* where the stored bytes begin in the pack file, and their length */
	uint32_t checksum;    /* CRC-32C of the stored bytes */
	/* The checksum and size of the decompressed bytes. In a plain block they equal `checksum` and `size`. */
	uint32_t plain_checksum;
	unsigned plain_size : 24;
	unsigned codec : 8; /* an enum pack_codec */
};

/* An iterator over the records of a block. */
struct log_cursor {
	const unsigned char *at, *end;
	struct log_record record; /* the current record; its crc32c field is not set */
	uint64_t position;
	const void *data;
	struct log_bytes attributes;
};

/* Decodes a block's head. -EBADMSG if it is invalid, or if head and stored bytes do not total `size`. */
int log_block_decode(struct log_block *block, const void *data, size_t size);
/* Writes the block's head into LOG_BLOCK_HEAD_SIZE bytes at `head`. */
void log_block_encode(const struct log_block *block, void *head);
/* Checks a block's stored bytes, and puts a cursor before its first record. The cursor borrows those bytes, or `room`
 * if the block is compressed. -EBADMSG, -ENOMEM. */
int log_block_open(struct log_cursor *cursor, const struct log_block *block, const void *stored, struct buffer *room);
/* Advances to the next record. Returns false at the end of the block, or if the next bytes are not a valid record. */
bool log_cursor_next(struct log_cursor *cursor);
/* Skips up to `most` records, as long as they have no attributes and share the current record's entry, term and time.
 * Returns the skipped bytes: for each record a 4-byte size, then its data. */
struct log_bytes log_cursor_pass(struct log_cursor *cursor, uint64_t most);
/* Whether the cursor has read the whole block, and found exactly the records that the block's head announces. */
bool log_cursor_ended(const struct log_cursor *cursor, const struct log_block *block);

/* Copies a block into a pack as it is stored, without recompressing. After -ENOBUFS or -ENOMEM nothing is added. */
int log_pack_add_block(struct log_pack *pack, const struct log_block *block, const void *stored);

#endif
