/* recycler: reuses the small blocks that calls and nghttp2 allocate. A round of answers frees hundreds of each size at
 * once, and glibc's fast path keeps only seven. */
#ifndef CLOG_NET_RPC_RECYCLER_H
#define CLOG_NET_RPC_RECYCLER_H

#include <stddef.h>

#define RECYCLER_STEP 32u            /* bytes between two size classes */
#define RECYCLER_SIZES 96u           /* the number of size classes; larger blocks are not recycled */
#define RECYCLER_SIZE_MAX (4u << 20) /* the most bytes in all free blocks together */

/* Free lists by size class. Initialize it with zeros. */
struct recycler {
	struct recycler_block *unused[RECYCLER_SIZES];
	size_t size;
};

/* Like libc's functions, with the recycler as the last argument, which is how nghttp2 calls them. */
void *recycler_malloc(size_t size, void *arg);
void *recycler_calloc(size_t count, size_t size, void *arg);
void *recycler_realloc(void *data, size_t size, void *arg);
void recycler_free(void *data, void *arg);
/* Gives the free blocks back to libc. The recycler stays usable. */
void recycler_empty(struct recycler *recycler);

#endif
