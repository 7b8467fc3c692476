/* What ends a line besides its newline: the close of its writer, and a split. */
#include "tests/fs/files/lines_fixture.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static void the_close_of_a_child_that_wrote_nothing_ends_no_line(void **state)
{
	struct mounted *m = *state;
	int status, fd = open_at(m, "log/lines", O_WRONLY);
	put(fd, "one\ntook ");
	const pid_t pid = fork();
	assert_true(pid >= 0);
	if (pid == 0)
		_exit(close(fd));
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	put(fd, "3s\n");
	assert_int_equal(close(fd), 0);
	assert_int_equal(m->fake->count, 2);
	assert_record(m, 1, "took 3s\n");
}

static void *put_unfinished(void *fd)
{
	return write(*(int *)fd, "thread", 6) == 6 ? fd : NULL;
}

static void a_close_ends_the_line_of_another_thread(void **state)
{
	struct mounted *m = *state;
	pthread_t thread;
	int fd = open_at(m, "log/lines", O_WRONLY), copy = dup(fd);
	assert_int_equal(pthread_create(&thread, NULL, put_unfinished, &fd), 0);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(close(fd), 0);
	assert_record(m, 0, "thread");
	close(copy);
}

static int open_splitting(struct mounted *m)
{
	assert_int_equal(mounted_start(m, &(struct fs_options){.guard = FS_GUARD_NO, .split_long_lines = true}), 0);
	return open_at(m, "log/lines", O_WRONLY);
}

static void a_long_line_is_split_however_it_is_written(void **state)
{
	struct mounted *m = *state;
	static const size_t steps[] = {3 * LINE_MAX_SIZE, LINE_MAX_SIZE, 70001};
	const size_t size = 2 * LINE_MAX_SIZE + 10;
	char *line = long_line(size);
	const int fd = open_splitting(m);
	for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
		for (size_t done = 0, step; done < size; done += step) {
			step = size - done < steps[i] ? size - done : steps[i];
			assert_int_equal(write(fd, line + done, step), step);
		}
		assert_int_equal(m->fake->count, 3 * i + 3);
		assert_true(fake_has(m->fake, 3 * i, line, LINE_MAX_SIZE));
		assert_true(fake_has(m->fake, 3 * i + 1, line, LINE_MAX_SIZE));
		assert_record(m, 3 * i + 2, "xxxxxxxxx\n");
	}
	close(fd);
	free(line);
}

static void a_split_cuts_no_character_and_can_be_sent_again(void **state)
{
	struct mounted *m = *state;
	char *line = long_line(LINE_MAX_SIZE);
	const int fd = open_splitting(m);
	line[LINE_MAX_SIZE - 2] = '\xe2'; /* the first two bytes of a euro sign */
	line[LINE_MAX_SIZE - 1] = '\x82';
	assert_int_equal(write(fd, line, LINE_MAX_SIZE), LINE_MAX_SIZE);
	m->fake->append_failure = -ENOSPC;
	assert_int_equal(ERRNO(write(fd, "\xac", 1)), ENOSPC);
	m->fake->append_failure = 0;
	put(fd, "\xac");
	put(fd, "!\nnext\n");
	assert_int_equal(m->fake->count, 3);
	assert_true(fake_has(m->fake, 0, line, LINE_MAX_SIZE - 2));
	assert_record(m, 1, "\xe2\x82\xac!\n");
	assert_record(m, 2, "next\n");
	close(fd);
	free(line);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, mounted_setup, mounted_teardown)
#define UNMOUNTED(name) cmocka_unit_test_setup_teardown(name, mounted_setup_unmounted, mounted_teardown)
	const struct CMUnitTest tests[] = {
		TEST(the_close_of_a_child_that_wrote_nothing_ends_no_line),
		TEST(a_close_ends_the_line_of_another_thread),
		UNMOUNTED(a_long_line_is_split_however_it_is_written),
		UNMOUNTED(a_split_cuts_no_character_and_can_be_sent_again),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
