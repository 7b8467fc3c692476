/* leave: a leader transfers its leadership before it stops, so that the others need not wait for a timeout. */
#ifndef CLOG_CMD_DAEMON_LEAVE_H
#define CLOG_CMD_DAEMON_LEAVE_H

#include <uv.h>

struct cluster;

/* A transfer of leadership. The caller provides the memory, which must not move until `done` is called. */
struct leave {
	uv_timer_t timer;
	struct cluster *cluster;
	void (*done)(void *arg);
	void *arg;
};

/* Starts to transfer leadership. Returns false if there is nothing to wait for. Otherwise calls done(arg) within about
 * a second, once another member leads or the transfer has failed. */
bool leave_start(struct leave *leave, uv_loop_t *loop, struct cluster *cluster, void (*done)(void *arg), void *arg);

#endif
