#include "base/descriptor/descriptor.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

static void each_message_arrives_with_its_own_descriptor_or_none(void **state)
{
	struct descriptor_message message;
	int sockets[2], ends[2], fd = 0;
	char text[8] = "";
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, sockets), 0);
	assert_int_equal(pipe(ends), 0);
	assert_int_equal(sendmsg(sockets[0], descriptor_message(&message, "no", 2, -1), 0), 2);
	assert_int_equal(sendmsg(sockets[0], descriptor_message(&message, "pipe", 4, ends[1]), 0), 4);
	close(ends[1]);

	assert_int_equal(descriptor_receive(sockets[1], text, sizeof text, 0, &fd), 2);
	assert_int_equal(fd, -1);
	assert_int_equal(descriptor_receive(sockets[1], text, sizeof text, MSG_CMSG_CLOEXEC, &fd), 4);
	assert_string_equal(text, "pipe");
	assert_int_equal(fcntl(fd, F_GETFD), FD_CLOEXEC);
	assert_int_equal(write(fd, "x", 1), 1);
	assert_int_equal(read(ends[0], text, sizeof text), 1);
	close(fd);

	assert_true(descriptor_receive(sockets[1], text, sizeof text, MSG_DONTWAIT, &fd) == -1 && errno == EAGAIN);
	assert_int_equal(fd, -1);
	close(sockets[0]);
	assert_int_equal(descriptor_receive(sockets[1], text, sizeof text, 0, &fd), 0);
	assert_int_equal(fd, -1);
	close(sockets[1]);
	close(ends[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_message_arrives_with_its_own_descriptor_or_none)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
