/* disk: how much room there is on the data folder's disk, for the metrics. */
#ifndef CLOG_CMD_DAEMON_DISK_H
#define CLOG_CMD_DAEMON_DISK_H

#include <stdbool.h>

#include <uv.h>

/* In the caller's memory, and in place until the loop has ended. */
struct disk {
	/* Private. */
	uv_timer_t timer;
	uv_work_t work;
	const char *folder;
	bool working;
	int64_t free, size; /* bytes; OBSERVE_UNKNOWN: not known */
};

#define DISK_LOOK_MS 1000u

/* Looks now and every DISK_LOOK_MS, in the loop's pool, since a disk may take its time to answer. The folder's name is
 * borrowed. Keeps no loop running. */
void disk_watch(struct disk *disk, uv_loop_t *loop, const char *folder);
/* Looks no more. A disk that was not watched is allowed. */
void disk_unwatch(struct disk *disk);

#endif
