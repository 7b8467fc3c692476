#include "cmd/mount/mount_wait.h"

#include "client/client.h"
#include "cmd/lifecycle/notify.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include <systemd/sd-login.h>

#define EXTENSION_MS (3 * CLIENT_DEADLINE_MS) /* one connection attempt, with a margin for a slow boot */

bool mount_wait_is_usual(void)
{
	char *unit = NULL;
	const bool usual = getenv("NOTIFY_SOCKET") != NULL ||
	                   (sd_pid_get_unit(0, &unit) >= 0 && fnmatch("*.mount", unit, 0) == 0);
	free(unit);
	return usual;
}

void mount_wait_report(const char *reason)
{
	char lines[SERVICE_HEALTH_SIZE + 128];
	/* Send only the reason's first line: systemd would read the next as another variable. */
	snprintf(lines, sizeof lines, "EXTEND_TIMEOUT_USEC=%llu\nSTATUS=waiting for a server: %.*s",
	         EXTENSION_MS * 1000ULL, (int)strcspn(reason, "\n"), reason);
	notify_send(lines, -1, MSG_DONTWAIT);
}
