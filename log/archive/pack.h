/* The bytes of a pack (docs/internals/formats.md): a head, a directory, blocks of records, then the directory and the
 * head once more, so that damage in one place costs one block at most. */
#ifndef CLOG_LOG_ARCHIVE_PACK_H
#define CLOG_LOG_ARCHIVE_PACK_H

#include "log/blocks.h"

#define PACK_HEAD_SIZE 40u
#define PACK_ROW_SIZE 36u           /* bytes of a directory row; rows are longer in a pack with compressed blocks */
#define PACK_BLOCK_SIZE (64u << 10) /* the most bytes in a block, unless it has only one record */
#define PACK_COMPRESSED_BLOCK_SIZE (256U << 10) /* the limit for a block that is compressed, in plain bytes */

struct pack_directory {
	struct log_block *blocks; /* the caller frees this array */
	uint32_t count;
	uint32_t size;       /* bytes of the pack file */
	uint32_t plain_size; /* the size that the file would have without compression */
	uint32_t row_size;
	uint64_t base; /* the base entry of the install that the pack was fetched for, or 0 (log_archive_begin) */
};

/* Reads a pack's directory from either intact copy. -EBADMSG, -EPROTONOSUPPORT, -ENOMEM, or the disk's error. */
int pack_load(struct pack_directory *directory, struct log_disk *disk, const char *path);
/* Checks a pack in memory as log_pack_check does, and gives its directory. */
int pack_parse(struct pack_directory *directory, const unsigned char *bytes, size_t size);
/* Changes the base entry in both heads of an encoded pack, which pack_parse has accepted. */
void pack_set_base(unsigned char *bytes, size_t size, uint64_t base);
/* Rewrites both heads and both directories of an encoded pack. Returns whether that changed them: they were damaged. */
bool pack_restore_edges(const struct pack_directory *directory, unsigned char *bytes);

/* Checks a block's stored bytes. If the block is compressed, also decompresses it into `plain`, which has room for
 * plain_size bytes. -EBADMSG if either checksum is wrong or decompression fails; -ENOMEM. */
int pack_block_check(const struct log_block *block, const unsigned char *stored, unsigned char *plain);
/* Allocates a buffer for any one of the pack's blocks, decompressed. The caller frees it. NULL if out of memory. */
unsigned char *pack_block_room(const struct pack_directory *directory);

/* Puts a cursor before the first record in a block's uncompressed bytes, which pack_block_check has accepted. */
void pack_cursor_begin(struct log_cursor *cursor, const struct log_block *block, const unsigned char *bytes);

#endif
