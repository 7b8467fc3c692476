/* The compressed blocks that were read last, as plain bytes that have passed their checks.
 *
 * A block's bytes never change, so a read may use them on any thread. Everything else belongs to the log's thread. */
#ifndef CLOG_LOG_ARCHIVE_UNPACKED_H
#define CLOG_LOG_ARCHIVE_UNPACKED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define UNPACKED_COUNT_MAX 32U
#define UNPACKED_SIZE_MAX (8U << 20) /* bytes of all in the cache */

struct unpacked {
	uint64_t pack;  /* its number, which no other pack gets */
	uint32_t place; /* of the block in that file */
	uint32_t size;
	unsigned references;
	bool shared; /* it has been in the cache */
	unsigned char bytes[];
};

/* All zeros at first. */
struct unpacked_cache {
	struct unpacked *blocks[UNPACKED_COUNT_MAX]; /* the most recently used first */
	size_t count;
	size_t size;
};

/* Makes a block with one reference, for the caller to fill. Any thread. NULL without memory. */
struct unpacked *unpacked_create(uint64_t pack, uint32_t place, uint32_t size);
/* NULL is allowed. */
void unpacked_unref(struct unpacked *block);

/* Gives a new reference to a block, or NULL. */
struct unpacked *unpacked_find(struct unpacked_cache *cache, uint64_t pack, uint32_t place);
/* Adds a block, unless the cache has an equal one. The caller keeps its reference. */
void unpacked_keep(struct unpacked_cache *cache, struct unpacked *block);
void unpacked_finish(struct unpacked_cache *cache);

#endif
