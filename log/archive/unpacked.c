#include "log/archive/unpacked.h"

#include <stdlib.h>

struct unpacked *unpacked_create(uint64_t pack, uint32_t place, uint32_t size)
{
	struct unpacked *const block = malloc(sizeof *block + size);
	if (block != NULL)
		*block = (struct unpacked){.pack = pack, .place = place, .size = size, .references = 1};
	return block;
}

void unpacked_unref(struct unpacked *block)
{
	if (block != NULL && --block->references == 0)
		free(block);
}

/* Moves a block to the front, overwriting the slot at `index`, and adds a reference to it. */
static void put_first(struct unpacked_cache *cache, struct unpacked *block, size_t index)
{
	for (; index > 0; index--)
		cache->blocks[index] = cache->blocks[index - 1];
	cache->blocks[0] = block;
	block->references++;
}

static size_t index_of(const struct unpacked_cache *cache, uint64_t pack, uint32_t place)
{
	size_t i = 0;
	while (i < cache->count && (cache->blocks[i]->pack != pack || cache->blocks[i]->place != place))
		i++;
	return i;
}

struct unpacked *unpacked_find(struct unpacked_cache *cache, uint64_t pack, uint32_t place)
{
	const size_t i = index_of(cache, pack, place);
	if (i == cache->count)
		return NULL;
	put_first(cache, cache->blocks[i], i);
	return cache->blocks[0];
}

static void drop_oldest(struct unpacked_cache *cache)
{
	struct unpacked *const block = cache->blocks[--cache->count];
	cache->size -= block->size;
	unpacked_unref(block);
}

void unpacked_keep(struct unpacked_cache *cache, struct unpacked *block)
{
	if (index_of(cache, block->pack, block->place) < cache->count)
		return;
	while (cache->count == UNPACKED_COUNT_MAX ||
	       (cache->count > 0 && cache->size + block->size > UNPACKED_SIZE_MAX))
		drop_oldest(cache);
	put_first(cache, block, cache->count++);
	cache->size += block->size;
	block->shared = true;
}

void unpacked_finish(struct unpacked_cache *cache)
{
	while (cache->count > 0)
		drop_oldest(cache);
}
