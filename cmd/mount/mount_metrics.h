/* mount_metrics: answers GET /metrics for `clog mount --metrics`, in plain HTTP and to anybody who can connect.
 *
 * So it gives only this process's own counters and gauges. They name no log, and say nothing about the cluster. */
#ifndef CLOG_CMD_MOUNT_MOUNT_METRICS_H
#define CLOG_CMD_MOUNT_MOUNT_METRICS_H

#include <sys/queue.h>
#include <uv.h>

#define MOUNT_METRICS_CLIENTS_MAX 16U    /* connections. A further one closes the oldest, so idle ones block nobody */
#define MOUNT_METRICS_REQUEST_SIZE 8192U /* bytes of a request's head */

struct clog_error;

/* Zero it first. All fields are private. */
struct mount_metrics {
	uv_tcp_t listener;
	bool is_open;
	TAILQ_HEAD(, scrape) scrapes; /* the oldest first */
	unsigned count;
};

/* Listens at HOST:PORT, unless that is NULL. Blocks. Errors have a sentence. Call mount_metrics_close in any case. */
int mount_metrics_open(struct mount_metrics *metrics, uv_loop_t *loop, const char *address, struct clog_error *err);
/* The loop must run once more. */
void mount_metrics_close(struct mount_metrics *metrics);

#endif
