/* Blocks: a part of views.h, for programs that copy many records.
 *
 * A block has consecutive records of one log under one checksum, plain or compressed (docs/internals/formats.md). Packs
 * are made of blocks, and LOG_READ_BLOCK answers with one. Outside a pack, a block is its *head* of LOG_BLOCK_HEAD_SIZE
 * bytes, followed by its stored bytes. Any thread may use these calls. */
#ifndef CLOG_LOG_BLOCKS_H
#define CLOG_LOG_BLOCKS_H

#include "log/views.h"

struct buffer;

#define LOG_BLOCK_HEAD_SIZE 44U /* bytes: a row of a pack of version 2 */

/* How a block's bytes are stored. */
enum pack_codec { PACK_PLAIN, PACK_ZSTD };

/* What a block's head, or its row in a pack's directory, says. */
struct log_block {
	uint64_t offset, position; /* of the first record */
	uint32_t log, count;
	uint32_t stream_size; /* bytes of the records alone */
	uint32_t place, size; /* in the file */
	uint32_t checksum;    /* of the bytes there */
	/* Of the bytes once they are decompressed. A plain block has the same values twice. */
	uint32_t plain_checksum;
	unsigned plain_size : 24;
	unsigned codec : 8; /* an enum pack_codec */
};

/* A pass over the records of a block. */
struct log_cursor {
	const unsigned char *at, *end;
	struct log_record record; /* crc32c is not set */
	uint64_t position;
	const void *data;
	struct log_bytes attributes;
};

/* Decodes the head of a block of `size` bytes in all. -EBADMSG if it is invalid, or belongs to another size. */
int log_block_decode(struct log_block *block, const void *data, size_t size);
/* Encodes a head. */
void log_block_encode(const struct log_block *block, void *head);
/* Checks a block's stored bytes, and puts a cursor before its first record. The cursor borrows those bytes, or `room`
 * if the block is compressed. -EBADMSG, -ENOMEM. */
int log_block_open(struct log_cursor *cursor, const struct log_block *block, const void *stored, struct buffer *room);
/* Goes to the next record. False at the end, and where the bytes are no record. */
bool log_cursor_next(struct log_cursor *cursor);
/* Goes on by at most so many records, while they have no attributes and share the entry, term and time of the current
 * one. Returns the bytes that it has passed: for each record its size (4), then its bytes. */
struct log_bytes log_cursor_pass(struct log_cursor *cursor, uint64_t most);
/* Whether a cursor has passed exactly the records that the block's head announces. */
bool log_cursor_ended(const struct log_cursor *cursor, const struct log_block *block);

/* Adds a copy of a block to a pack, as it is stored. -ENOBUFS, -ENOMEM: nothing is added. */
int log_pack_add_block(struct log_pack *pack, const struct log_block *block, const void *stored);

#endif
