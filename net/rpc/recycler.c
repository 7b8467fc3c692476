#include "net/rpc/recycler.h"

#include <stdckdint.h>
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
struct recycler_block {
	alignas(max_align_t) struct recycler_block *next;
	size_t steps;
};

static size_t steps_of(size_t size)
{
	return size / RECYCLER_STEP + 1;
}

static void *resize(struct recycler_block *block, size_t size)
{
	if (size > SIZE_MAX / 2)
		return NULL;
	struct recycler_block *moved = realloc(block,
	                                       sizeof *block + (RECYCLES ? steps_of(size) * RECYCLER_STEP : size));
	if (moved == NULL)
		return NULL;
	moved->steps = steps_of(size);
	return moved + 1;
}

void *recycler_malloc(size_t size, void *arg)
{
	struct recycler *recycler = arg;
	const size_t steps = steps_of(size);
	struct recycler_block *block = steps < RECYCLER_SIZES ? recycler->unused[steps] : NULL;
	if (block == NULL)
		return resize(NULL, size);
	recycler->unused[steps] = block->next;
	recycler->size -= steps * RECYCLER_STEP;
	return block + 1;
}

void *recycler_calloc(size_t count, size_t size, void *arg)
{
	size_t total;
	void *data = ckd_mul(&total, count, size) ? NULL : recycler_malloc(total, arg);
	return data == NULL ? NULL : memset(data, 0, total);
}

void *recycler_realloc(void *data, size_t size, void *arg)
{
	return data == NULL ? recycler_malloc(size, arg) : resize((struct recycler_block *)data - 1, size);
}

void recycler_free(void *data, void *arg)
{
	struct recycler *recycler = arg;
	if (data == NULL)
		return;
	struct recycler_block *block = (struct recycler_block *)data - 1;
	if (!RECYCLES || block->steps >= RECYCLER_SIZES ||
	    recycler->size + block->steps * RECYCLER_STEP > RECYCLER_SIZE_MAX) {
		free(block);
		return;
	}
	block->next = recycler->unused[block->steps];
	recycler->unused[block->steps] = block;
	recycler->size += block->steps * RECYCLER_STEP;
}

void recycler_empty(struct recycler *recycler)
{
	for (size_t steps = 0; steps < RECYCLER_SIZES; steps++) {
		for (struct recycler_block *block = recycler->unused[steps], *next; block != NULL; block = next) {
			next = block->next;
			free(block);
		}
	}
	*recycler = (struct recycler){0};
}
