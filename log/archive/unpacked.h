/* A cache of the most recently read compressed blocks, decompressed and checked.
 *
 * A block's bytes never change, so a read may use them on any thread. Everything else belongs to the log's thread. */
#ifndef CLOG_LOG_ARCHIVE_UNPACKED_H
#define CLOG_LOG_ARCHIVE_UNPACKED_H

#include <stddef.h>
#include <stdint.h>

#define UNPACKED_COUNT_MAX 32U
#define UNPACKED_SIZE_MAX (8U << 20) /* total bytes of the cached blocks */

struct unpacked {
	uint64_t pack;  /* the pack's number, which is never reused */
	uint32_t place; /* the block's position in the pack file */
	uint32_t size;
	unsigned references;
	bool shared; /* the block has been put into the cache */
	unsigned char bytes[];
};

/* A zeroed struct is an empty cache. */
struct unpacked_cache {
	struct unpacked *blocks[UNPACKED_COUNT_MAX]; /* the most recently used first */
	size_t count;
	size_t size;
};

/* Makes a block with one reference, for the caller to fill. Any thread. NULL if out of memory. */
struct unpacked *unpacked_create(uint64_t pack, uint32_t place, uint32_t size);
/* Drops a reference; the last one frees the block. NULL is allowed. */
void unpacked_unref(struct unpacked *block);

/* Returns a new reference to the cached block, or NULL if it is not cached. */
struct unpacked *unpacked_find(struct unpacked_cache *cache, uint64_t pack, uint32_t place);
/* Adds a block, unless the cache has an equal one. The caller keeps its reference. */
void unpacked_keep(struct unpacked_cache *cache, struct unpacked *block);
void unpacked_finish(struct unpacked_cache *cache);

#endif
