/* What becomes of the lines of `buffered` at each answer of the service. */
#include "tests/fs/files/lines_fixture.h"

#include "fs/buffered/private.h"

#include <errno.h>
#include <fcntl.h>

static bool holds_one(const struct fake *fake)
{
	return fake->held_count == 1;
}

static bool has_two_records(const struct fake *fake)
{
	return fake->count == 2;
}

/* The fake decides a batch's outcome when it takes it. So this leaves "first" with that status, and "second" queued. */
static int hold_first(struct mounted *m, int status)
{
	const int fd = open_at(m, "log/buffered", O_WRONLY);
	m->fake->answers = FAKE_HELD;
	m->fake->append_failure = status;
	put(fd, "first\n");
	assert_true(fake_await(m->fake, holds_one));
	put(fd, "second\n");
	m->fake->append_failure = 0;
	mounted_command(m, 'r');
	return fd;
}

static void a_batch_of_unknown_outcome_is_not_sent_again_and_spoils_the_file(void **state)
{
	struct mounted *m = *state;
	const int fd = hold_first(m, -ETIMEDOUT);
	assert_int_equal(ERRNO(fsync(fd)), EIO);
	put(fd, "third\n");
	assert_true(fake_await(m->fake, has_two_records));
	assert_int_equal(ERRNO(fsync(fd)), EIO);
	assert_int_equal(ERRNO(close(fd)), EIO);
	assert_record(m, 0, "second\n");
	assert_record(m, 1, "third\n");
	assert_int_equal(m->fake->count, 2);
	assert_true(mounted_told(m, "event=buffered_lost"));
}

static void a_refused_batch_is_sent_again_before_later_lines(void **state)
{
	struct mounted *m = *state;
	const int fd = hold_first(m, -ENOSPC);
	assert_true(fake_await(m->fake, has_two_records));
	assert_int_equal(close(fd), 0);
	assert_record(m, 0, "first\n");
	assert_record(m, 1, "second\n");
}

static void a_full_queue_of_the_service_only_delays_a_batch(void **state)
{
	struct mounted *m = *state;
	const int fd = open_at(m, "log/buffered", O_WRONLY | O_NONBLOCK);
	m->fake->full = 3;
	put(fd, "first\n");
	assert_int_equal(close(fd), 0);
	assert_int_equal(m->fake->full, 0);
	assert_record(m, 0, "first\n");
}

static void after_a_final_refusal_writes_get_the_error_until_one_succeeds(void **state)
{
	struct mounted *m = *state;
	const int fd = open_at(m, "log/buffered", O_WRONLY);
	m->fake->append_failure = -EACCES;
	put(fd, "lost\n");
	assert_int_equal(ERRNO(fsync(fd)), EIO);
	assert_int_equal(ERRNO(write(fd, "refused\n", 8)), EACCES);
	m->fake->append_failure = 0;
	put(fd, "waits\n");
	assert_record(m, 0, "waits\n");
	m->fake->answers = FAKE_HELD;
	put(fd, "returns\n");
	mounted_command(m, 'r');
	assert_true(fake_await(m->fake, has_two_records));
	assert_int_equal(ERRNO(close(fd)), EIO);
}

static void with_too_many_writers_every_close_waits(void **state)
{
	struct closers closers = {0};
	bool gave_up;
	(void)state;
	for (uint64_t owner = 1; owner <= CLOSERS_MAX; owner++)
		closers_wrote(&closers, owner, owner);
	assert_int_equal(closers_end(&closers, 7, 0, &gave_up), 7);
	assert_int_equal(closers_end(&closers, UINT64_MAX, 0, &gave_up), 0);
	closers_wrote(&closers, CLOSERS_MAX + 1, 5000);
	assert_int_equal(closers_end(&closers, CLOSERS_MAX + 1, 0, &gave_up), 5000);
	assert_int_equal(closers_end(&closers, UINT64_MAX, 0, &gave_up), 5000);
	closers_trim(&closers, 5000);
	assert_null(closers.list.data);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_batch_of_unknown_outcome_is_not_sent_again_and_spoils_the_file,
	                                        mounted_setup, mounted_teardown),
		cmocka_unit_test_setup_teardown(a_refused_batch_is_sent_again_before_later_lines, mounted_setup,
	                                        mounted_teardown),
		cmocka_unit_test_setup_teardown(a_full_queue_of_the_service_only_delays_a_batch, mounted_setup,
	                                        mounted_teardown),
		cmocka_unit_test_setup_teardown(after_a_final_refusal_writes_get_the_error_until_one_succeeds,
	                                        mounted_setup, mounted_teardown),
		cmocka_unit_test(with_too_many_writers_every_close_waits),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
