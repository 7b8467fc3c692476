/* hint: a file in the data folder that only saves work. The loop's pool replaces it whole from time to time, and
 * nothing depends on whether that succeeds. Whoever reads it checks the bytes. */
#ifndef CLOG_CLUSTER_DATA_HINT_H
#define CLOG_CLUSTER_DATA_HINT_H

#include <stddef.h>
#include <stdint.h>

struct hint;
struct log_disk;
struct uv_loop_s;

struct hint_options {
	struct log_disk *disk; /* borrowed until the loop has ended */
	const char *data, *name; /* the data folder and the file; copied */
	size_t size_max;         /* a larger file is not read */
	uint32_t look_ms;
	/* Takes the file's bytes, which are borrowed for the call. Their size is 0 if it cannot be read. */
	void (*load)(void *arg, const void *data, size_t size);
	/* Gives new bytes, which the hint frees, or NULL if the file can stay. */
	void *(*save)(void *arg, size_t *size);
	void *arg;
};

/* Calls load, and from then on save, every look_ms. Blocks. -ENOMEM, -ENAMETOOLONG. */
int hint_create(struct hint **hint, struct uv_loop_s *loop, const struct hint_options *options);
/* Looks no more. The memory is freed once the loop has run its callbacks. NULL is allowed. */
void hint_destroy(struct hint *hint);

#endif
