/* Whose process is at the other end. */
#include "base/channel/channel.h"

#include <errno.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define OTHER_UID 4711

static struct sockaddr_in place;

static int listen_here(void)
{
	socklen_t size = sizeof place;
	const int listener = socket(AF_INET, SOCK_STREAM, 0);
	place = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	assert_int_equal(bind(listener, (struct sockaddr *)&place, sizeof place), 0);
	assert_int_equal(listen(listener, 1), 0);
	assert_int_equal(getsockname(listener, (struct sockaddr *)&place, &size), 0);
	return listener;
}

static int connect_there(void)
{
	const int made = socket(AF_INET, SOCK_STREAM, 0);
	assert_int_equal(connect(made, (struct sockaddr *)&place, sizeof place), 0);
	return made;
}

static void the_kernel_tells_the_user_of_the_other_end(void **state)
{
	(void)state;
	uid_t uid = 1;
	const int listener = listen_here(), there = connect_there(), here = accept(listener, NULL, NULL);
	assert_int_equal(channel_peer_uid(here, &uid), 0);
	assert_int_equal(uid, geteuid());
	close(there);
	close(here);
	close(listener);
}

static void it_tells_of_other_users_too(void **state)
{
	(void)state;
	char byte;
	uid_t uid = 0;
	int gate[2];
	if (geteuid() != 0)
		skip();
	const int listener = listen_here();
	assert_int_equal(pipe(gate), 0);
	const pid_t child = fork();
	if (child == 0) {
		if (setuid(OTHER_UID) != 0)
			_exit(1);
		(void)connect_there();
		close(gate[1]);
		_exit(read(gate[0], &byte, 1) == 0 ? 0 : 1);
	}
	const int here = accept(listener, NULL, NULL);
	assert_int_equal(channel_peer_uid(here, &uid), 0);
	assert_int_equal(uid, OTHER_UID);
	close(gate[0]);
	close(gate[1]);
	assert_int_equal(waitpid(child, NULL, 0), child);
	close(here);
	close(listener);
}

/* The kernel shows what is left of a closed socket as root's. */
static void who_has_gone_is_nobody(void **state)
{
	(void)state;
	uid_t uid = 1;
	const int listener = listen_here(), there = connect_there(), here = accept(listener, NULL, NULL);
	close(there);
	assert_int_equal(channel_peer_uid(here, &uid), -ENOENT);
	close(here);
	assert_int_equal(channel_peer_uid(here, &uid), -ENOENT);
	close(listener);
}

/* Where it finds no connection, the kernel shows the socket that listens at the other end's address. */
static void a_listener_at_the_callers_port_is_not_the_caller(void **state)
{
	(void)state;
	const int on = 1;
	uid_t uid = 1;
	struct sockaddr_in from;
	socklen_t size = sizeof from;
	const int listener = listen_here(), there = connect_there();
	const int here = accept(listener, (struct sockaddr *)&from, &size), other = socket(AF_INET, SOCK_STREAM, 0);
	if (setsockopt(there, IPPROTO_TCP, TCP_REPAIR, &on, sizeof on) != 0) /* so that it closes without a trace */
		skip();
	close(there);
	assert_int_equal(bind(other, (struct sockaddr *)&from, sizeof from), 0);
	assert_int_equal(listen(other, 1), 0);
	assert_int_equal(channel_peer_uid(here, &uid), -ENOENT);
	close(other);
	close(here);
	close(listener);
}

static bool module_is_missing;

/* Takes the place of libc's. The kernel has no module for the protocol that is reserved for tests. */
ssize_t send(int socket, const void *bytes, size_t size, int flags)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 request;
	} question;
	assert_int_equal(size, sizeof question);
	memcpy(&question, bytes, size);
	if (module_is_missing)
		question.request.sdiag_protocol = 253;
	return sendto(socket, &question, size, flags, NULL, 0);
}

static void a_kernel_without_the_module_differs_from_a_caller_that_has_gone(void **state)
{
	(void)state;
	uid_t uid = 1;
	const int listener = listen_here(), there = connect_there(), here = accept(listener, NULL, NULL);
	module_is_missing = true;
	const int rc = channel_peer_uid(here, &uid);
	module_is_missing = false;
	assert_int_equal(rc, -ENOTSUP);
	close(there);
	close(here);
	close(listener);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_kernel_tells_the_user_of_the_other_end),
		cmocka_unit_test(it_tells_of_other_users_too),
		cmocka_unit_test(a_kernel_without_the_module_differs_from_a_caller_that_has_gone),
		cmocka_unit_test(who_has_gone_is_nobody),
		cmocka_unit_test(a_listener_at_the_callers_port_is_not_the_caller),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
