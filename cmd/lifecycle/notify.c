#include "cmd/lifecycle/notify.h"

#include "base/descriptor/descriptor.h"

#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define LOOK_MS 2000u /* how often the health is checked */

bool notify_send(const char *lines, int fd, int flags)
{
	const char *const path = getenv("NOTIFY_SOCKET");
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	struct descriptor_message message;
	const size_t size = path != NULL ? strlen(path) : 0;
	if (size < 2 || size > sizeof address.sun_path || (path[0] != '/' && path[0] != '@'))
		return false;
	memcpy(address.sun_path, path, size);
	if (path[0] == '@') /* an abstract address */
		address.sun_path[0] = '\0';
	descriptor_message(&message, lines, strlen(lines), fd);
	message.head.msg_name = &address;
	message.head.msg_namelen = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
	const int to = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (to < 0)
		return false;
	const ssize_t sent = sendmsg(to, &message.head, flags | MSG_NOSIGNAL);
	close(to);
	return sent >= 0;
}

/* The timeout of systemd's watchdog for this process, or 0 if there is none. */
static uint64_t watchdog_ms(void)
{
	const char *const time_us = getenv("WATCHDOG_USEC"), *const pid = getenv("WATCHDOG_PID");
	if (time_us == NULL || (pid != NULL && strtoll(pid, NULL, 10) != getpid()))
		return 0;
	return strtoull(time_us, NULL, 10) / 1000;
}

void notify_health(struct notify *notify, const struct service_state *state)
{
	struct service_health health;
	service_health(state, &health);
	/* Replace newlines, because systemd would read each further line as another command. */
	for (char *end = health.text; (end = strchr(end, '\n')) != NULL;)
		*end = ' ';
	if (strcmp(health.text, notify->status) == 0)
		return;
	char line[sizeof "STATUS=" + SERVICE_HEALTH_SIZE];
	snprintf(line, sizeof line, "STATUS=%s", health.text);
	if (notify_send(line, -1, MSG_DONTWAIT))
		memcpy(notify->status, health.text, sizeof health.text);
}

static void look(uv_timer_t *timer)
{
	struct notify *const notify = timer->data;
	struct service_state state;
	if (notify->watched)
		notify_send("WATCHDOG=1", -1, MSG_DONTWAIT);
	if (notify->service == NULL)
		return;
	service_state(notify->service, &state);
	notify_health(notify, &state);
}

void notify_init(struct notify *notify, uv_loop_t *loop)
{
	*notify = (struct notify){0};
	uv_timer_init(loop, &notify->timer);
	uv_unref((uv_handle_t *)&notify->timer);
	notify->timer.data = notify;
}

void notify_ready(struct notify *notify, struct service *service)
{
	if (!notify_send("READY=1", -1, 0))
		return;
	const uint64_t half_ms = watchdog_ms() / 2;
	notify->service = service;
	notify->watched = half_ms > 0;
	uv_timer_start(&notify->timer, look, 0, notify->watched && half_ms < LOOK_MS ? half_ms : LOOK_MS);
}

void notify_stopping(struct notify *notify, bool next)
{
	notify->service = NULL;
	notify_send(next ? "RELOADING=1\nSTATUS=restarting" : "STOPPING=1\nSTATUS=stopping", -1, MSG_DONTWAIT);
}

void notify_close(struct notify *notify)
{
	uv_close((uv_handle_t *)&notify->timer, NULL);
}
