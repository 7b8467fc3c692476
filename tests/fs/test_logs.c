/* Logs that a member does not know yet, or not any more. tests/system/mount/many_logs.py has the rest. */
#include "tests/fs/mounted.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static int with_orders(void **state)
{
	if (mounted_setup(state) != 0)
		return -1;
	struct mounted *m = *state;
	m->fake->log = FAKE_LOG;
	snprintf(m->fake->log_name, sizeof m->fake->log_name, "orders");
	fake_add(m->fake, "old", 3);
	return 0;
}

static void an_unknown_name_is_asked_of_the_leader_if_there_is_one(void **state)
{
	mounted_default_only();
	struct mounted *m = *state;
	m->fake->log_unknown = true;
	m->fake->leader = 0;
	assert_int_equal(ERRNO(access(at(m, "orders"), F_OK)), ENOENT);
	m->fake->leader = 7;
	assert_text(m, "orders/records/0", "old");
}

static void a_lookup_gives_up_on_a_silent_leader(void **state)
{
	struct mounted *m = *state;
	m->fake->answers = FAKE_HELD;
	m->fake->commands_held = true;
	assert_int_equal(ERRNO(access(at(m, "other"), F_OK)), ENOENT);
	assert_int_equal(m->fake->held_count, 1);
}

static void a_new_log_of_the_same_name_shows_nothing_cached(void **state)
{
	struct mounted *m = *state;
	assert_text(m, "orders/records/0", "old");
	m->fake->log -= SERVICE_LOG_SLOTS;
	m->fake->count = m->fake->bytes_size = 0;
	fake_add(m->fake, "new", 3);
	assert_text(m, "orders/records/0", "new");
}

static void a_refused_mkdir_is_explained(void **state)
{
	struct mounted *m = *state;
	assert_int_equal(ERRNO(mkdir(at(m, "two words"), 0755)), EINVAL);
	assert_true(mounted_told(m, "name must be 1 to 255 characters"));
	m->fake->command_failure = -EPROTONOSUPPORT;
	m->fake->end = 7;
	assert_int_equal(ERRNO(mkdir(at(m, "other"), 0755)), EPROTONOSUPPORT);
	assert_true(mounted_told(m, "member 'one' runs an old version"));
}

static bool has_missed(const struct fake *fake)
{
	return fake->log_missed;
}

static void after_a_restart_a_write_waits_until_its_log_is_known(void **state)
{
	struct mounted *m = *state;
	const int fd = open_at(m, "orders/append", O_WRONLY);
	m->fake->unsettled = m->fake->log_unknown = true;
	struct writer writer = {.pid = fork()};
	if (writer.pid == 0)
		_exit(ERRNO(write(fd, "late", 4)));
	assert_true(fake_await(m->fake, has_missed));
	assert_text(m, "status/term", "3\n"); /* the server is past the write */
	m->fake->log_unknown = false;
	m->fake->unsettled = false;
	assert_int_equal(writer_join(&writer), 0);
	assert_true(fake_has(m->fake, 1, "late", 4));
	m->fake->log_unknown = true;
	assert_int_equal(ERRNO(write(fd, "gone", 4)), EIDRM);
	assert_int_equal(m->fake->count, 2);
	close(fd);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, with_orders, mounted_teardown)
	const struct CMUnitTest tests[] = {
		TEST(an_unknown_name_is_asked_of_the_leader_if_there_is_one),
		TEST(a_lookup_gives_up_on_a_silent_leader),
		TEST(a_new_log_of_the_same_name_shows_nothing_cached),
		TEST(a_refused_mkdir_is_explained),
		TEST(after_a_restart_a_write_waits_until_its_log_is_known),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
