/* pool: recycles the small blocks that calls and nghttp2 allocate. A round of answers frees hundreds of each size at
 * once, and glibc's fast path keeps only seven. */
#ifndef CLOG_NET_RPC_POOL_H
#define CLOG_NET_RPC_POOL_H

#include <stddef.h>

#define POOL_STEP 32u            /* bytes between two sizes */
#define POOL_SIZES 96u           /* larger blocks are not kept */
#define POOL_SIZE_MAX (4u << 20) /* bytes of all free blocks */

/* All zero at first. */
struct pool {
	struct pool_block *unused[POOL_SIZES];
	size_t size;
};

/* As libc's, with the pool as the last argument, which is how nghttp2 calls them. */
void *pool_malloc(size_t size, void *arg);
void *pool_calloc(size_t count, size_t size, void *arg);
void *pool_realloc(void *data, size_t size, void *arg);
void pool_free(void *data, void *arg);
/* Gives the free blocks back to libc. The pool stays usable. */
void pool_empty(struct pool *pool);

#endif
