/* notify: tells systemd how the member is, where systemd has started it (Type=notify). Elsewhere these calls do
 * nothing. */
#ifndef CLOG_CMD_DAEMON_NOTIFY_H
#define CLOG_CMD_DAEMON_NOTIFY_H

#include "service/service.h"

#include <stdbool.h>

#include <uv.h>

struct notify {
	uv_timer_t timer;
	struct service *service;          /* NULL: the member does not serve */
	bool watched;                     /* systemd waits for signs of life */
	char status[SERVICE_HEALTH_SIZE]; /* as systemd knows it */
};

/* Makes the timer, which alone does not keep the loop running. */
void notify_init(struct notify *notify, uv_loop_t *loop);
/* The member serves. From here on systemd hears the sentence about its health when that changes, and gets signs of life, at
 * least two in the time of WatchdogSec=, for as long as the loop runs. */
void notify_ready(struct notify *notify, struct service *service);
/* The member begins to stop, or, with next, to become another program. The signs of life go on. */
void notify_stopping(struct notify *notify, bool next);
/* Sends lines to systemd, as sd_notify(3) describes them, with a descriptor unless that is -1. sd_notify itself would block the loop
 * while systemd is busy, and for ever once that has crashed; this one does not with MSG_DONTWAIT in flags. False: nobody waits for
 * them. */
bool notify_send(const char *lines, int fd, int flags);
/* Closes the timer. */
void notify_close(struct notify *notify);

#endif
