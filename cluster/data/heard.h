/* When this member last heard a leader, kept for `clog recover`: the file "heard" in its data folder, seconds since
 * 1970 in decimal. It is written by the loop's pool, at most once a minute and never synced: it is a hint for a person
 * who has to choose a member, and nothing else reads it. */
#ifndef CLOG_CLUSTER_DATA_HEARD_H
#define CLOG_CLUSTER_DATA_HEARD_H

#include <stdbool.h>
#include <stdint.h>

#define HEARD_LOOK_MS 1000u /* between two looks whether there is a leader */
#define HEARD_AGAIN_S 60u   /* between two times that it is written */

struct heard;
struct log_disk;
struct uv_loop_s;

struct heard_options {
	struct log_disk *disk; /* borrowed until heard_destroy */
	const char *data;      /* the data folder; copied */
	uint32_t look_ms;      /* 0 means HEARD_LOOK_MS */
	bool (*hears)(void *arg);
	void *arg;
};
/* Looks from time to time, on the loop, whether hears(arg), and then writes the time. -ENOMEM. */
int heard_create(struct heard **heard, struct uv_loop_s *loop, const struct heard_options *options);
/* Looks no more. The memory is freed once the loop has run its callbacks. NULL is allowed. */
void heard_destroy(struct heard *heard);

/* The time in a data folder, in seconds since 1970; 0 where it is not known. Blocks. */
uint64_t heard_load(struct log_disk *disk, const char *data);

#endif
