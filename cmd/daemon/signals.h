/* signals: SIGTERM, SIGINT, SIGHUP and SIGUSR2 as events of clogd's loop.
 *
 * They stay blocked for the rest of the process's life and are read from a descriptor. One that is not read stays pending, also
 * across exec, so the next clogd gets it. With handlers it would kill the process between the two programs. */
#ifndef CLOG_CMD_DAEMON_SIGNALS_H
#define CLOG_CMD_DAEMON_SIGNALS_H

#include <uv.h>

struct clog_error;

struct signals {
	uv_poll_t poll;
	int fd;
	void (*take)(void *arg, int number); /* NULL: not open */
	void *arg;
};

/* Calls take(arg, number) on the loop for each signal. A SIGHUP that is ignored (nohup) stays so. Call it before any thread starts
 * that does not block signals itself. */
int signals_open(struct signals *signals, uv_loop_t *loop, void (*take)(void *arg, int number), void *arg,
                 struct clog_error *err);
/* Leaves further signals pending. Does nothing if signals is zeroed or closed. Its memory must outlive the loop. */
void signals_close(struct signals *signals);

#endif
