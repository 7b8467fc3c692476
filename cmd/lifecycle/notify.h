/* notify: tells systemd how a member or a clog mount is, where systemd has started it (Type=notify). Elsewhere these
 * calls do nothing. */
#ifndef CLOG_CMD_LIFECYCLE_NOTIFY_H
#define CLOG_CMD_LIFECYCLE_NOTIFY_H

#include "service/service.h"

#include <stdbool.h>

#include <uv.h>

struct notify {
	uv_timer_t timer;
	struct service *service;          /* whose health is reported; NULL: none */
	bool watched;                     /* systemd waits for signs of life */
	char status[SERVICE_HEALTH_SIZE]; /* as systemd knows it */
};

/* Makes the timer, which alone does not keep the loop running. */
void notify_init(struct notify *notify, uv_loop_t *loop);
/* The process serves. From here on systemd hears the sentence about its health when that changes, and gets signs of
 * life, at least two in the time of WatchdogSec=, for as long as the loop runs. Without a service, the caller reports
 * the health. */
void notify_ready(struct notify *notify, struct service *service);
/* Reports the sentence about a state's health, if it has changed. */
void notify_health(struct notify *notify, const struct service_state *state);
/* The process begins to stop, or, with next, to become another program. The signs of life go on. */
void notify_stopping(struct notify *notify, bool next);
/* Sends lines to systemd, as sd_notify(3) describes them, with a descriptor unless that is -1. sd_notify itself would
 * block the loop while systemd is busy, and for ever once that has crashed; this one does not with MSG_DONTWAIT in
 * flags. False: nobody waits for them. */
bool notify_send(const char *lines, int fd, int flags);
/* Closes the timer. */
void notify_close(struct notify *notify);

#endif
