/* signals: delivers SIGTERM, SIGINT, SIGHUP and SIGUSR2 as events of the loop.
 *
 * They stay blocked for the rest of the process's life and are read from a signalfd. An unread signal stays pending,
 * even across exec, so the next program gets it. With handlers, a signal during the exec would kill the process. */
#ifndef CLOG_CMD_LIFECYCLE_SIGNALS_H
#define CLOG_CMD_LIFECYCLE_SIGNALS_H

#include <uv.h>

struct clog_error;

struct signals {
	uv_poll_t poll;
	int fd;
	void (*take)(void *arg, int number); /* called for each signal; NULL: not open */
	void *arg;
};

/* Blocks SIGUSR2, and with `stops` also SIGTERM and SIGINT, so that they stay pending until signals_open. */
void signals_hold(bool stops);
/* Whether SIGTERM or SIGINT is pending. */
bool signals_stop_pending(void);
/* Calls take(arg, number) on the loop for each signal. An ignored SIGHUP (nohup) stays ignored. Call this before
 * starting any thread that does not block signals itself. */
int signals_open(struct signals *signals, uv_loop_t *loop, void (*take)(void *arg, int number), void *arg,
                 struct clog_error *err);
/* Stops reading signals; later ones stay pending. Does nothing if zeroed or closed. *signals must outlive the loop. */
void signals_close(struct signals *signals);

#endif
