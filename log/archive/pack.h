/* The bytes of a pack (docs/internals/formats.md): a head, a directory, blocks of records, then the directory and the
 * head once more, so that damage in one place costs one block at most. */
#ifndef CLOG_LOG_ARCHIVE_PACK_H
#define CLOG_LOG_ARCHIVE_PACK_H

#include "log/blocks.h"

#define PACK_HEAD_SIZE 40u
#define PACK_ROW_SIZE 36u           /* of the directory; longer in a pack with compressed blocks */
#define PACK_BLOCK_SIZE (64u << 10) /* bytes at most, but for a block of one record */
#define PACK_COMPRESSED_BLOCK_SIZE (256U << 10) /* the same, before compression */

struct pack_directory {
	struct log_block *blocks; /* the caller frees them */
	uint32_t count;
	uint32_t size; /* of the file */
	uint32_t plain_size; /* that it would have without compression */
	uint32_t row_size;
	uint64_t base; /* see log_archive_begin */
};

/* Reads a file's directory, from whichever copy is whole. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM, or the disk's error. */
int pack_load(struct pack_directory *directory, struct log_disk *disk, const char *path);
/* Gives the directory of a pack in memory, as log_pack_check. */
int pack_parse(struct pack_directory *directory, const unsigned char *bytes, size_t size);
/* Writes another base into a pack that was parsed. */
void pack_set_base(unsigned char *bytes, size_t size, uint64_t base);
/* Writes both heads and directories into the bytes of a pack. Returns whether they were damaged. */
bool pack_restore_edges(const struct pack_directory *directory, unsigned char *bytes);

/* Checks a block's stored bytes, and decompresses them into `plain`, which has room for plain_size bytes. A plain block
 * leaves that alone. -EBADMSG if a checksum fails, before or after, or the codec refuses them; -ENOMEM. */
int pack_block_check(const struct log_block *block, const unsigned char *stored, unsigned char *plain);
/* Room for the plain bytes of any block of a directory, for the caller to free. NULL without memory. */
unsigned char *pack_block_room(const struct pack_directory *directory);

/* Begins a pass over plain bytes that pack_block_check has passed. */
void pack_cursor_begin(struct log_cursor *cursor, const struct log_block *block, const unsigned char *bytes);

#endif
