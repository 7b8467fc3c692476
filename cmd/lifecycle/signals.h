/* signals: SIGTERM, SIGINT, SIGHUP and SIGUSR2 as events of the loop.
 *
 * They stay blocked for the rest of the process's life and are read from a descriptor. One that is not read stays
 * pending, also across exec, so the next program gets it. With handlers it would kill the process between the two
 * programs. */
#ifndef CLOG_CMD_LIFECYCLE_SIGNALS_H
#define CLOG_CMD_LIFECYCLE_SIGNALS_H

#include <stdbool.h>

#include <uv.h>

struct clog_error;

struct signals {
	uv_poll_t poll;
	int fd;
	void (*take)(void *arg, int number); /* NULL: not open */
	void *arg;
};

/* Before signals_open: keeps SIGUSR2 pending until then, and with stops also SIGTERM and SIGINT. */
void signals_hold(bool stops);
/* Whether SIGTERM or SIGINT is pending. */
bool signals_stop_pending(void);
/* Calls take(arg, number) on the loop for each signal. A SIGHUP that is ignored (nohup) stays so. Call it before any
 * thread starts that does not block signals itself. */
int signals_open(struct signals *signals, uv_loop_t *loop, void (*take)(void *arg, int number), void *arg,
                 struct clog_error *err);
/* Leaves further signals pending. Does nothing if signals is zeroed or closed. Its memory must outlive the loop. */
void signals_close(struct signals *signals);

#endif
