#include "net/rpc/pool.h"

#include <stdalign.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Recycling would hide errors from AddressSanitizer. */
#if defined(__SANITIZE_ADDRESS__)
#define RECYCLES 0
#elif defined(__has_feature)
#define RECYCLES (!__has_feature(address_sanitizer))
#else
#define RECYCLES 1
#endif

/* The header that precedes the caller's bytes in each block. */
struct pool_block {
	alignas(max_align_t) struct pool_block *next;
	size_t steps;
};

static size_t steps_of(size_t size)
{
	return size / POOL_STEP + 1;
}

static void *resize(struct pool_block *block, size_t size)
{
	if (size > SIZE_MAX / 2)
		return NULL;
	struct pool_block *moved = realloc(block, sizeof *block + (RECYCLES ? steps_of(size) * POOL_STEP : size));
	if (moved == NULL)
		return NULL;
	moved->steps = steps_of(size);
	return moved + 1;
}

void *pool_malloc(size_t size, void *arg)
{
	struct pool *pool = arg;
	const size_t steps = steps_of(size);
	struct pool_block *block = steps < POOL_SIZES ? pool->unused[steps] : NULL;
	if (block == NULL)
		return resize(NULL, size);
	pool->unused[steps] = block->next;
	pool->size -= steps * POOL_STEP;
	return block + 1;
}

void *pool_calloc(size_t count, size_t size, void *arg)
{
	size_t total;
	void *data = __builtin_mul_overflow(count, size, &total) ? NULL : pool_malloc(total, arg);
	return data == NULL ? NULL : memset(data, 0, total);
}

void *pool_realloc(void *data, size_t size, void *arg)
{
	return data == NULL ? pool_malloc(size, arg) : resize((struct pool_block *)data - 1, size);
}

void pool_free(void *data, void *arg)
{
	struct pool *pool = arg;
	if (data == NULL)
		return;
	struct pool_block *block = (struct pool_block *)data - 1;
	if (!RECYCLES || block->steps >= POOL_SIZES || pool->size + block->steps * POOL_STEP > POOL_SIZE_MAX) {
		free(block);
		return;
	}
	block->next = pool->unused[block->steps];
	pool->unused[block->steps] = block;
	pool->size += block->steps * POOL_STEP;
}

void pool_empty(struct pool *pool)
{
	for (size_t steps = 0; steps < POOL_SIZES; steps++) {
		for (struct pool_block *block = pool->unused[steps], *next; block != NULL; block = next) {
			next = block->next;
			free(block);
		}
	}
	*pool = (struct pool){0};
}
