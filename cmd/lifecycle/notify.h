/* notify: reports the status of a member or a clog mount to systemd (Type=notify). These calls do nothing unless
 * systemd started the process. */
#ifndef CLOG_CMD_LIFECYCLE_NOTIFY_H
#define CLOG_CMD_LIFECYCLE_NOTIFY_H

#include "service/service.h"

#include <uv.h>

struct notify {
	uv_timer_t timer;
	struct service *service;          /* the service whose health is reported; NULL: none */
	bool watched;                     /* systemd expects watchdog pings */
	char status[SERVICE_HEALTH_SIZE]; /* the last status that was sent to systemd */
};

/* Initializes the timer, which does not keep the loop alive. */
void notify_init(struct notify *notify, uv_loop_t *loop);
/* Tells systemd that the process is ready. From then on, while the loop runs, sends the health text when it changes,
 * and at least two watchdog pings in each WatchdogSec=. If `service` is NULL, the caller reports the health. */
void notify_ready(struct notify *notify, struct service *service);
/* Sends the health text for this state to systemd, if it has changed. */
void notify_health(struct notify *notify, const struct service_state *state);
/* Tells systemd that the process is stopping or, with `next`, reloading. The watchdog pings continue. */
void notify_stopping(struct notify *notify, bool next);
/* Sends lines to systemd as sd_notify(3) describes, with a descriptor unless fd is -1. With MSG_DONTWAIT in flags it
 * never blocks, whereas sd_notify blocks while systemd is busy, and forever once it has crashed. Returns false if the
 * lines were not sent, for example because systemd is not listening. */
bool notify_send(const char *lines, int fd, int flags);
/* Closes the timer. */
void notify_close(struct notify *notify);

#endif
