/* Records when this member last heard from a leader, for `clog recover`. The file "heard" in the data folder has the
 * time as decimal seconds since 1970. libuv's pool writes it at most once a minute, and never syncs it: it is only a
 * hint for an operator who has to choose a member. */
#ifndef CLOG_CLUSTER_DATA_HEARD_H
#define CLOG_CLUSTER_DATA_HEARD_H

#include <stdint.h>

#define HEARD_LOOK_MS 1000u /* the interval between checks for a leader */
#define HEARD_AGAIN_S 60u   /* the least interval between two writes of the file */

struct heard;
struct log_disk;
struct uv_loop_s;

struct heard_options {
	struct log_disk *disk; /* borrowed until heard_destroy */
	const char *data;      /* the data folder; copied */
	uint32_t look_ms;      /* the interval between checks; 0 means HEARD_LOOK_MS */
	bool (*hears)(void *arg);
	void *arg;
};
/* Starts a timer on the loop that calls hears(arg), and writes the time to the file if it returns true. -ENOMEM. */
int heard_create(struct heard **heard, struct uv_loop_s *loop, const struct heard_options *options);
/* Stops the timer. The memory is freed once the loop has run its callbacks. NULL is allowed. */
void heard_destroy(struct heard *heard);

/* Reads when the member last heard from a leader, in seconds since 1970; 0 if that is unknown. Blocks. */
uint64_t heard_load(struct log_disk *disk, const char *data);

#endif
