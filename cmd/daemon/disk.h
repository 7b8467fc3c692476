/* disk: measures the size and free space of the data folder's disk, for the metrics and the member. */
#ifndef CLOG_CMD_DAEMON_DISK_H
#define CLOG_CMD_DAEMON_DISK_H

#include <uv.h>

struct service;

/* The caller provides the memory, which must not move until the loop has ended. */
struct disk {
	/* Private. */
	uv_timer_t timer;
	uv_work_t work;
	const char *folder;
	struct service *service;
	bool working;
	int64_t free, size; /* in bytes, or OBSERVE_UNKNOWN */
};

#define DISK_LOOK_MS 1000u

/* Measures the disk now and every DISK_LOOK_MS, in the loop's thread pool, because a disk may be slow to answer.
 * Borrows `folder` and `service`. The timer does not keep the loop alive. */
void disk_watch(struct disk *disk, uv_loop_t *loop, const char *folder, struct service *service);
/* Stops measuring. Safe to call even if disk_watch was never called. */
void disk_unwatch(struct disk *disk);

#endif
