/* pool: recycles the small blocks that calls and nghttp2 allocate. A round of answers frees hundreds of each size at
 * once, and glibc's fast path keeps only seven. */
#ifndef CLOG_NET_RPC_POOL_H
#define CLOG_NET_RPC_POOL_H

#include <stddef.h>

#define POOL_STEP 32u            /* bytes between two size classes */
#define POOL_SIZES 96u           /* the number of size classes; larger blocks are not recycled */
#define POOL_SIZE_MAX (4u << 20) /* the most bytes in all free blocks together */

/* Free lists by size class. Initialize it with zeros. */
struct pool {
	struct pool_block *unused[POOL_SIZES];
	size_t size;
};

/* Like libc's functions, with the pool as the last argument, which is how nghttp2 calls them. */
void *pool_malloc(size_t size, void *arg);
void *pool_calloc(size_t count, size_t size, void *arg);
void *pool_realloc(void *data, size_t size, void *arg);
void pool_free(void *data, void *arg);
/* Gives the free blocks back to libc. The pool stays usable. */
void pool_empty(struct pool *pool);

#endif
