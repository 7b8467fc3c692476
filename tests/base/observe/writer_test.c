#include "base/observe/observe.h"

#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define DEADLINE_S 30 /* after which a test that waits for ever is killed */

static int real_stderr;

/* From here on stderr is what fd is, which is closed. */
static void put_in_place(int fd)
{
	assert_int_equal(dup2(fd, STDERR_FILENO), STDERR_FILENO);
	close(fd);
}

/* Makes stderr a pipe, and gives its other end. */
static int pipe_in_place(int flags)
{
	int ends[2];
	assert_int_equal(pipe2(ends, O_CLOEXEC | flags), 0);
	put_in_place(ends[1]);
	assert_int_equal(fcntl(ends[0], F_SETFL, 0), 0);
	return ends[0];
}

static void send_numbers(uint64_t count)
{
	for (uint64_t i = 0; i < count; i++)
		observe_event(OBSERVE_INFO, "sent", OBSERVE_NUMBER("number", i));
}

/* The number after a key in a line; fails when there is none. */
static uint64_t number_of(const char *line, const char *key)
{
	const char *const found = strstr(line, key);
	assert_non_null(found);
	return strtoull(found + strlen(key), NULL, 10);
}

/* Reads numbers until count are there or told of as lost, in their places. Gives how many were lost. */
static uint64_t read_numbers(FILE *stream, uint64_t count)
{
	char line[4097];
	uint64_t lost = 0;
	for (uint64_t next = 0; next < count;) {
		assert_non_null(fgets(line, sizeof line, stream));
		if (strstr(line, "event=events_lost ") != NULL) {
			lost += number_of(line, " count=");
			next += number_of(line, " count=");
			continue;
		}
		assert_int_equal(number_of(line, "event=sent number="), next);
		next++;
	}
	return lost;
}

static void read_line(FILE *stream, const char *word)
{
	char line[4097];
	assert_non_null(fgets(line, sizeof line, stream));
	assert_non_null(strstr(line, word));
}

static uint64_t lost_events(void)
{
	static const char sample[] = "\nclog_lost_events_total ";
	char *text;
	size_t size;
	assert_int_equal(observe_render(NULL, 0, &text, &size), 0);
	const char *const found = strstr(text, sample);
	assert_non_null(found);
	const uint64_t lost = strtoull(found + strlen(sample), NULL, 10);
	free(text);
	return lost;
}

static int set_up(void **state)
{
	(void)state;
	alarm(DEADLINE_S);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	return dup2(real_stderr, STDERR_FILENO) == STDERR_FILENO ? 0 : -1;
}

static void a_reader_that_has_stopped_stops_nobody(void **state)
{
	(void)state;
	const uint64_t count = 20000, lost_before = lost_events();
	FILE *const reader = fdopen(pipe_in_place(0), "r");
	send_numbers(count);
	const uint64_t lost = lost_events() - lost_before;
	assert_in_range(lost, 1, count - 1);
	/* It reads on. */
	assert_int_equal(read_numbers(reader, count), lost);
	observe_event(OBSERVE_INFO, "last", OBSERVE_NUMBER("number", 1));
	read_line(reader, "event=last ");
	fclose(reader);
}

static void what_cannot_be_written_is_told_of_when_it_can(void **state)
{
	(void)state;
	const uint64_t lost_before = lost_events();
	put_in_place(open("/dev/full", O_WRONLY | O_CLOEXEC));
	send_numbers(3);
	observe_finish();
	assert_int_equal(lost_events() - lost_before, 3);
	FILE *const reader = fdopen(pipe_in_place(0), "r");
	observe_event(OBSERVE_INFO, "next", OBSERVE_NUMBER("number", 1));
	read_line(reader, "event=next ");
	read_line(reader, "event=events_lost count=3\n");
	fclose(reader);
}

static void all_of_it_comes_where_others_made_stderr_non_blocking(void **state)
{
	(void)state;
	const uint64_t count = 1500; /* more than a pipe holds */
	FILE *const reader = fdopen(pipe_in_place(O_NONBLOCK), "r");
	send_numbers(count);
	assert_int_equal(read_numbers(reader, count), 0);
	fclose(reader);
}

static void the_journal_gets_the_priority_of_each_line(void **state)
{
	(void)state;
	char name[48], text[512] = "";
	struct stat stream;
	const int reader = pipe_in_place(0);
	assert_int_equal(fstat(STDERR_FILENO, &stream), 0);
	snprintf(name, sizeof name, "%ju:%ju", (uintmax_t)stream.st_dev, (uintmax_t)stream.st_ino);
	setenv("JOURNAL_STREAM", "1:1", 1); /* a parent's */
	observe_say("clogd", "plain");
	setenv("JOURNAL_STREAM", name, 1);
	observe_say("clogd", "failed");
	observe_event(OBSERVE_WARNING, "one", OBSERVE_TEXT("level", "error"));
	observe_event(OBSERVE_INFO, "two", OBSERVE_NUMBER("number", 2));
	unsetenv("JOURNAL_STREAM");
	assert_true(read(reader, text, sizeof text - 1) > 0);
	assert_ptr_equal(strstr(text, "clogd: plain\n<3>clogd: failed\n<4>time="), text);
	assert_non_null(strstr(text, "event=one level=error\n<6>time="));
	close(reader);
}

/* Sends events and a sentence, and exits. */
static void fail_in_a_child(int reader, uint64_t count)
{
	close(reader);
	observe_start();
	send_numbers(count);
	observe_say("clogd", "it has\nfailed");
	observe_finish();
	_exit(3);
}

static void what_is_said_before_an_exit_comes_out(void **state)
{
	(void)state;
	const uint64_t count = 1500;
	int status;
	const int end = pipe_in_place(0);
	const pid_t child = fork();
	if (child == 0)
		fail_in_a_child(end, count);
	FILE *const reader = fdopen(end, "r");
	assert_int_equal(read_numbers(reader, count), 0);
	read_line(reader, "clogd: it has?failed\n");
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(WEXITSTATUS(status), 3);
	fclose(reader);
}

static void an_exit_does_not_wait_for_ever(void **state)
{
	(void)state;
	int status;
	const int end = pipe_in_place(0);
	const pid_t child = fork();
	if (child == 0)
		fail_in_a_child(end, 20000);
	assert_int_equal(waitpid(child, &status, 0), child); /* before anybody reads */
	assert_int_equal(WEXITSTATUS(status), 3);
	close(end);
}

int main(void)
{
	real_stderr = fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 10);
	const struct CMUnitTest in_children[] = {
		cmocka_unit_test_setup_teardown(what_is_said_before_an_exit_comes_out, set_up, tear_down),
		cmocka_unit_test_setup_teardown(the_journal_gets_the_priority_of_each_line, set_up, tear_down),
		cmocka_unit_test_setup_teardown(an_exit_does_not_wait_for_ever, set_up, tear_down),
	};
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_reader_that_has_stopped_stops_nobody, set_up, tear_down),
		cmocka_unit_test_setup_teardown(what_cannot_be_written_is_told_of_when_it_can, set_up, tear_down),
		cmocka_unit_test_setup_teardown(all_of_it_comes_where_others_made_stderr_non_blocking, set_up,
	                                        tear_down),
	};
	const int failed = cmocka_run_group_tests(in_children, NULL, NULL);
	observe_start();
	return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
