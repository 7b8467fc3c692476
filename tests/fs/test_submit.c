#include "base/auth/auth.h"
#include "tests/fs/mounted.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static bool room_is_awaited(const struct fake *fake)
{
	return fake->ready_asked;
}

/* Tells those that wait that there is room. */
static void let_on(struct mounted *m)
{
	mounted_command(m, 'g');
	mounted_expect(m, 'g');
}

static bool three_held(const struct fake *fake)
{
	return fake->held_count == 3;
}

static void a_write_waits_for_room_in_the_queue(void **state)
{
	struct mounted *m = *state;
	struct writer writer;
	m->fake->full = 1;
	writer_start(&writer, m, "log/append", O_WRONLY, "waited");
	assert_true(fake_await(m->fake, room_is_awaited));
	assert_int_equal(m->fake->count, 0);
	assert_int_equal(waitpid(writer.pid, NULL, WNOHANG), 0);
	let_on(m);
	assert_int_equal(writer_join(&writer), 0);
	assert_int_equal(m->fake->count, 1);
	assert_true(fake_has(m->fake, 0, "waited", 6));
}

static void others_that_come_meanwhile_are_appended_after_it(void **state)
{
	struct mounted *m = *state;
	struct writer first, others[2];
	m->fake->full = 1;
	writer_start(&first, m, "log/append", O_WRONLY, "first");
	assert_true(fake_await(m->fake, room_is_awaited));
	m->fake->answers = FAKE_HELD;
	for (int i = 0; i < 2; i++)
		writer_start(&others[i], m, "log/append", O_WRONLY, "other");
	let_on(m);
	assert_true(fake_await(m->fake, three_held));
	mounted_command(m, 'r');
	assert_int_equal(writer_join(&first), 0);
	for (int i = 0; i < 2; i++)
		assert_int_equal(writer_join(&others[i]), 0);
	assert_int_equal(m->fake->count, 3);
	assert_true(fake_has(m->fake, 0, "first", 5));
	assert_true(fake_has(m->fake, 1, "other", 5));
	assert_true(fake_has(m->fake, 2, "other", 5));
}

static bool errors_have(struct mounted *m, const char *line)
{
	char text[4096] = "";
	const int fd = open_at(m, "status/errors", O_RDONLY);
	assert_true(read(fd, text, sizeof text - 1) >= 0);
	close(fd);
	return strstr(text, line) != NULL;
}

static void another_user_does_not_wait_behind_it(void **state)
{
	static const struct auth_policy everybody = {.mode = 0666};
	struct mounted *m = *state;
	struct writer first;
	int status;
	assert_int_equal(chmod(m->base, 0755), 0);
	assert_int_equal(mounted_start(m, &(struct fs_options){.auth = &everybody, .allow_other = true}), 0);
	m->fake->full = 1;
	writer_start(&first, m, "log/append", O_WRONLY, "first");
	assert_true(fake_await(m->fake, room_is_awaited));
	const int fd = open_at(m, "log/append", O_WRONLY | O_NONBLOCK);
	assert_int_equal(ERRNO(write(fd, "x", 1)), EAGAIN);
	close(fd);
	assert_true(errors_have(m, "/append: too many appends in progress: this user's earlier writes are waiting\n"));
	const pid_t pid = fork();
	if (pid == 0)
		_exit(setuid(1) != 0 || write(open(at(m, "log/append"), O_WRONLY | O_NONBLOCK), "other", 5) != 5);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	let_on(m);
	assert_int_equal(writer_join(&first), 0);
	assert_int_equal(status, 0);
	assert_true(fake_has(m->fake, 0, "other", 5) && fake_has(m->fake, 1, "first", 5));
}

static void it_waits_again_when_the_room_was_not_enough(void **state)
{
	struct mounted *m = *state;
	struct writer writer;
	m->fake->full = 4;
	writer_start(&writer, m, "log/append", O_WRONLY, "patient");
	for (int i = 0; i < 4; i++) {
		assert_true(fake_await(m->fake, room_is_awaited));
		let_on(m);
	}
	assert_int_equal(writer_join(&writer), 0);
	assert_true(fake_has(m->fake, 0, "patient", 7));
	assert_int_equal(m->fake->count, 1);
}

static void lines_and_their_carry_wait_too(void **state)
{
	struct mounted *m = *state;
	struct writer writer;
	int fd = open_at(m, "log/lines", O_WRONLY);
	assert_int_equal(write(fd, "begin", 5), 5);
	m->fake->full = 1;
	pid_t pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		close(m->commands);
		_exit(write(fd, " end\nmore", 9) == 9 ? 0 : 1);
	}
	assert_true(fake_await(m->fake, room_is_awaited));
	let_on(m);
	int status;
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_true(fake_has(m->fake, 0, "begin end\n", 10));
	assert_int_equal(close(fd), 0);
	assert_true(fake_has(m->fake, 1, "more", 4));

	m->fake->full = 1;
	writer_start(&writer, m, "log/lines", O_WRONLY | O_NONBLOCK, "carried"); /* its close waits all the same */
	assert_true(fake_await(m->fake, room_is_awaited));
	let_on(m);
	assert_int_equal(writer_join(&writer), 0);
	assert_true(fake_has(m->fake, 2, "carried", 7));
}

static void who_does_not_want_to_wait_is_refused(void **state)
{
	struct mounted *m = *state;
	int fd = open_at(m, "log/append", O_WRONLY | O_NONBLOCK);
	m->fake->full = 1;
	assert_int_equal(ERRNO(write(fd, "x", 1)), EAGAIN);
	assert_false(m->fake->ready_asked);
	assert_true(errors_have(m, "/append: too many requests in progress; try again\n"));
	assert_int_equal(write(fd, "x", 1), 1);
	/* What counts is the flag at the time of the write. */
	assert_int_equal(fcntl(fd, F_SETFL, 0), 0);
	m->fake->append_refusal = -ENOSPC;
	assert_int_equal(ERRNO(write(fd, "x", 1)), ENOSPC);
	close(fd);
	assert_int_equal(m->fake->count, 1);
}

static void who_does_not_want_to_wait_for_a_leader_is_refused(void **state)
{
	struct mounted *m = *state;
	int at_once = open_at(m, "log/append", O_WRONLY | O_NONBLOCK), patient = open_at(m, "log/append", O_WRONLY);
	int lines = open_at(m, "log/lines", O_WRONLY | O_NONBLOCK);
	uint64_t leader = m->fake->leader;
	m->fake->leader = 0;
	assert_int_equal(ERRNO(write(at_once, "x", 1)), EAGAIN);
	assert_int_equal(ERRNO(write(lines, "x\n", 2)), EAGAIN);
	assert_int_equal(write(patient, "a", 1), 1); /* the service waits for one */
	m->fake->leader = leader;
	assert_int_equal(write(at_once, "b", 1), 1);
	assert_int_equal(write(lines, "c", 1), 1);
	m->fake->leader = 0;
	assert_int_equal(close(lines), 0); /* its end waits all the same */
	close(at_once);
	close(patient);
	assert_int_equal(m->fake->count, 3);
	assert_true(fake_has(m->fake, 2, "c", 1));
}

static void a_refused_writer_is_woken_once_there_is_a_leader(void **state)
{
	static const char *const paths[] = {"log/records/0", "log/append", "log/lines"};
	struct mounted *m = *state;
	const uint64_t leader = m->fake->leader;
	for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
		struct epoll_event event = {.events = EPOLLOUT | EPOLLET};
		const int fd = open_at(m, paths[i], O_WRONLY | O_NONBLOCK | (i == 0 ? O_CREAT | O_EXCL : 0));
		const int epoll = epoll_create1(EPOLL_CLOEXEC);
		assert_int_equal(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event), 0);
		assert_int_equal(epoll_wait(epoll, &event, 1, 0), 1);
		m->fake->leader = 0;
		assert_int_equal(ERRNO(write(fd, "x\n", 2)), EAGAIN);
		m->fake->leader = leader;
		assert_int_equal(epoll_wait(epoll, &event, 1, 20000), 1);
		assert_int_equal(write(fd, "x\n", 2), 2);
		close(epoll);
		close(fd);
	}
}

static void what_waited_learns_of_a_failure(void **state)
{
	struct mounted *m = *state;
	struct writer writer;
	m->fake->full = 1;
	writer_start(&writer, m, "log/append", O_WRONLY, "unlucky");
	assert_true(fake_await(m->fake, room_is_awaited));
	m->fake->append_refusal = -EIO;
	let_on(m);
	assert_int_equal(writer_join(&writer), EIO);
	m->fake->append_refusal = 0;
	assert_text(m, "log/next", "0\n");
}

static void a_large_write_that_waited_keeps_its_bytes(void **state)
{
	struct mounted *m = *state;
	char *data = malloc(SERVICE_RECORD_SIZE_MAX);
	assert_non_null(data);
	memset(data, 'w', SERVICE_RECORD_SIZE_MAX);
	m->fake->full = 1;
	pid_t pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		close(m->commands);
		int fd = open(at(m, "log/append"), O_WRONLY);
		_exit(write(fd, data, SERVICE_RECORD_SIZE_MAX) == SERVICE_RECORD_SIZE_MAX ? 0 : 1);
	}
	assert_true(fake_await(m->fake, room_is_awaited));
	struct writer other;
	writer_start(&other, m, "log/append", O_WRONLY, "other");
	let_on(m);
	int status;
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	assert_int_equal(writer_join(&other), 0);
	assert_true(fake_has(m->fake, 0, data, SERVICE_RECORD_SIZE_MAX));
	free(data);
}

static bool one_held(const struct fake *fake)
{
	return fake->held_count == 1;
}

/* Starts a process that opens a file, reads from it or writes the text to it, and then waits to be killed. */
static pid_t start_victim(struct mounted *m, const char *name, const char *text)
{
	char byte;
	int ready[2];
	assert_int_equal(pipe(ready), 0);
	const pid_t pid = fork();
	assert_true(pid >= 0);
	if (pid == 0) {
		close(m->commands);
		const int fd = open(at(m, name), text == NULL ? O_RDONLY : O_WRONLY);
		if (text != NULL && write(fd, text, strlen(text)) < 0)
			_exit(1);
		close(ready[1]);
		_exit(text == NULL ? (int)read(fd, &byte, 1) : pause());
	}
	close(ready[1]);
	assert_int_equal(read(ready[0], &byte, 1), 0);
	close(ready[0]);
	return pid;
}

/* The service holds what it has, so only the kill can end the process. */
static void assert_killable(pid_t pid)
{
	int status;
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFSIGNALED(status));
}

static void a_reader_of_stream_that_waits_can_be_killed(void **state)
{
	struct mounted *m = *state;
	fake_add(m->fake, "one\n", 4);
	m->fake->answers = FAKE_HELD;
	const pid_t pid = start_victim(m, "log/stream", NULL);
	assert_true(fake_await(m->fake, one_held));
	assert_killable(pid);
	mounted_command(m, 'r');
	assert_text(m, "log/stream", "one\n");
}

static bool one_appended(const struct fake *fake)
{
	return fake->count == 1;
}

static void a_killed_writer_leaves_although_its_line_waits_for_room(void **state)
{
	struct mounted *m = *state;
	const pid_t pid = start_victim(m, "log/lines", "last words");
	m->fake->full = UINT32_MAX;
	assert_killable(pid);
	m->fake->full = 0;
	let_on(m);
	assert_true(fake_await(m->fake, one_appended));
	assert_true(fake_has(m->fake, 0, "last words", 10));
}

static void a_lookup_that_waits_holds_up_no_other_in_its_folder(void **state)
{
	struct mounted *m = *state;
	pid_t pids[3];
	for (int i = 0; i < 3; i++)
		fake_add(m->fake, "x", 1);
	m->fake->answers = FAKE_HELD;
	for (int i = 0; i < 3; i++) {
		static const char *const names[] = {"log/records/0", "log/records/1", "log/records/2"};
		pids[i] = fork();
		assert_true(pids[i] >= 0);
		if (pids[i] == 0) {
			close(m->commands);
			_exit(access(at(m, names[i]), F_OK));
		}
	}
	assert_true(fake_await(m->fake, three_held));
	for (int i = 0; i < 3; i++)
		assert_killable(pids[i]);
	mounted_command(m, 'r');
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, mounted_setup, mounted_teardown)
	const struct CMUnitTest tests[] = {
		TEST(a_write_waits_for_room_in_the_queue),
		TEST(others_that_come_meanwhile_are_appended_after_it),
		cmocka_unit_test_setup_teardown(another_user_does_not_wait_behind_it, mounted_setup_unmounted,
	                                        mounted_teardown),
		TEST(it_waits_again_when_the_room_was_not_enough),
		TEST(lines_and_their_carry_wait_too),
		TEST(who_does_not_want_to_wait_is_refused),
		TEST(who_does_not_want_to_wait_for_a_leader_is_refused),
		TEST(a_refused_writer_is_woken_once_there_is_a_leader),
		TEST(what_waited_learns_of_a_failure),
		TEST(a_large_write_that_waited_keeps_its_bytes),
		TEST(a_reader_of_stream_that_waits_can_be_killed),
		TEST(a_killed_writer_leaves_although_its_line_waits_for_room),
		TEST(a_lookup_that_waits_holds_up_no_other_in_its_folder),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
