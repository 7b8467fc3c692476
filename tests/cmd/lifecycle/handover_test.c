#include "cmd/lifecycle/handover.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cmocka.h>

#define HANG_S 30 /* libsystemd would wait for 90 */

/* In place of libsystemd's: this process is a service's. */
int __wrap_sd_pid_get_unit(pid_t pid, char **unit);
int __wrap_sd_pid_get_unit(pid_t pid, char **unit)
{
	(void)pid;
	*unit = strdup("clogd.service");
	return *unit == NULL ? -1 : 0;
}

static void a_bus_that_does_not_answer_holds_up_no_stop(void **state)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	char folder[] = "/tmp/clog-handover-XXXXXX", variable[sizeof address.sun_path + sizeof "unix:path="];
	(void)state;
	assert_non_null(mkdtemp(folder));
	snprintf(address.sun_path, sizeof address.sun_path, "%s/bus", folder);
	snprintf(variable, sizeof variable, "unix:path=%s", address.sun_path);
	const int bus = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	assert_int_equal(bind(bus, (const struct sockaddr *)&address, sizeof address), 0);
	assert_int_equal(listen(bus, 1), 0);
	setenv("DBUS_SYSTEM_BUS_ADDRESS", variable, 1);
	setenv("NOTIFY_SOCKET", "/nowhere", 1);
	alarm(HANG_S);
	assert_false(handover_is_restart());
	alarm(0);
	const int client = accept(bus, NULL, NULL);
	assert_true(client >= 0); /* it has asked */
	close(client);
	close(bus);
	unlink(address.sun_path);
	rmdir(folder);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(a_bus_that_does_not_answer_holds_up_no_stop)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
