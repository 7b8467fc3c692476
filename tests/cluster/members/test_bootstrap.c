/* Members that start together, with one list of them. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

static const char *const addresses[] = {"host0:1", "host1:1", "host2:1"};

static int set_up(void **state)
{
	int rc = several_set_up(state);
	several.options.bootstrap = true;
	several.options.seeds = addresses;
	several.options.seed_count = 3;
	several.options.level = SERVICE_LEVEL_MAX;
	for (size_t i = 0; i < 3; i++)
		several_add(&several);
	return rc;
}

static size_t member_count(size_t i)
{
	return several_cluster(&several, i)->machine.members.count;
}

static void start_all(void)
{
	for (size_t i = 3; i-- > 0;)
		several_open(&several, i);
	for (size_t i = 0; i < 3; i++)
		several_await_role(&several, 0, i, SERVICE_VOTER);
}

static void members_that_start_together_found_one_cluster(void **state)
{
	start_all();
	assert_int_equal(several_append(&several, 2, "first"), 0);
	several_agree(&several);
	several_expect_equal(&several);
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(several_cluster(&several, i)->machine.cluster, several.nodes[0].id);
		assert_int_equal(several_cluster(&several, i)->machine.logs.level, SERVICE_LEVEL_MAX);
	}
}

static void nobody_founds_while_one_has_not_come(void **state)
{
	several_open(&several, 0);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(member_count(0), 0);
	assert_int_equal(member_count(1), 0);
	several_open(&several, 2);
	several_await_role(&several, 0, 2, SERVICE_VOTER);
}

static void the_first_one_that_has_lost_its_disk_joins_the_others(void **state)
{
	start_all();
	several_append(&several, 0, "kept");
	several_agree(&several);
	uint64_t founder = several_cluster(&several, 1)->machine.cluster;
	several_wipe(&several, 0);
	several_open(&several, 0);
	several_await_role(&several, 0, 0, SERVICE_VOTER);
	member_expect_text(several_member(&several, 0), 0, "kept");
	assert_int_equal(several_cluster(&several, 0)->machine.cluster, founder);
}

static void disks_are_lost_and_nobody_founds_while_one_has_the_log(void **state)
{
	start_all();
	several_append(&several, 0, "kept");
	several_agree(&several);
	several_wipe(&several, 0);
	several_wipe(&several, 1);
	several_open(&several, 0);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	several_kill(&several, 2);
	several_pass(&several, SEVERAL_LONG_MS);
	several_open(&several, 2);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(member_count(0), 0);
	assert_int_equal(member_count(1), 0);
}

static bool has_founded(struct several *all, void *arg)
{
	return several_cluster(all, 0)->machine.members.count == 1;
}

static void the_founder_restarts_before_anybody_has_joined(void **state)
{
	for (size_t i = 0; i < 3; i++)
		several_open(&several, i);
	several_await(&several, has_founded, NULL, "m0 has founded");
	several_kill(&several, 0);
	several_open(&several, 0);
	for (size_t i = 0; i < 3; i++)
		several_await_role(&several, 0, i, SERVICE_VOTER);
	several_expect_equal(&several);
}

static void the_founder_begins_anew_after_a_crash_at_any_write(void **state)
{
	bool fired = true;
	for (unsigned nth = 1; fired; nth++) {
		several_open(&several, 0);
		several_open(&several, 1);
		several_pass(&several, 3000);
		struct faulty_disk *disk = several_member(&several, 0)->faulty;
		faulty_disk_fail(disk, FAULTY_CHANGE, nth, -EIO, FAULTY_ONWARD);
		several_open(&several, 2);
		several_pass(&several, 3000);
		fired = faulty_disk_fired(disk);
		several_kill(&several, 0);
		several_open(&several, 0);
		for (size_t i = 0; i < 3; i++)
			several_await_role(&several, 0, i, SERVICE_VOTER);
		several_tear_down(state);
		set_up(state);
		assert_true(nth < 500);
	}
}

#define bootstrap_test(test) cmocka_unit_test_setup_teardown(test, set_up, several_tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		bootstrap_test(members_that_start_together_found_one_cluster),
		bootstrap_test(nobody_founds_while_one_has_not_come),
		bootstrap_test(the_first_one_that_has_lost_its_disk_joins_the_others),
		bootstrap_test(disks_are_lost_and_nobody_founds_while_one_has_the_log),
		bootstrap_test(the_founder_restarts_before_anybody_has_joined),
		bootstrap_test(the_founder_begins_anew_after_a_crash_at_any_write),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
