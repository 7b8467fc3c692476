/* hint: a file in the data folder that the member can do without, like a cache. libuv's pool writes it periodically,
 * and nothing depends on that succeeding. Its reader must validate the contents. */
#ifndef CLOG_CLUSTER_DATA_HINT_H
#define CLOG_CLUSTER_DATA_HINT_H

#include <stddef.h>
#include <stdint.h>

struct hint;
struct log_disk;
struct uv_loop_s;

struct hint_options {
	struct log_disk *disk; /* borrowed until the loop has ended */
	const char *data, *name; /* the data folder and the file's name; copied */
	size_t size_max;         /* a larger file is not read */
	uint32_t look_ms;
	bool in_place; /* overwrite the file without a sync, instead of replacing it; its size must not change */
	/* Gets the file's contents, borrowed for the call. The size is 0 if the file cannot be read. May be NULL. */
	void (*load)(void *arg, const void *data, size_t size);
	/* Returns new contents from malloc, which the hint frees, or NULL if the file is up to date. */
	void *(*save)(void *arg, size_t *size);
	void *arg;
};

/* Calls `load` once, and then `save` every look_ms. Blocks. -ENOMEM, -ENAMETOOLONG. */
int hint_create(struct hint **hint, struct uv_loop_s *loop, const struct hint_options *options);
/* Stops the timer. The memory is freed once the loop has run its callbacks. NULL is allowed. */
void hint_destroy(struct hint *hint);

#endif
