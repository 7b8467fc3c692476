/* leave: a leader that is to stop hands over first, so that the others need not find out that it is gone. */
#ifndef CLOG_CMD_DAEMON_LEAVE_H
#define CLOG_CMD_DAEMON_LEAVE_H

#include <stdbool.h>

#include <uv.h>

struct cluster;

/* In the caller's memory, and in place until done is called. */
struct leave {
	uv_timer_t timer;
	struct cluster *cluster;
	void (*done)(void *arg);
	void *arg;
};

/* Hands over. True: done(arg) is called once another member leads, or that has come to nothing; within about a second.
 * False: there is nothing to wait for. */
bool leave_start(struct leave *leave, uv_loop_t *loop, struct cluster *cluster, void (*done)(void *arg), void *arg);

#endif
