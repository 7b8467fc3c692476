/* The level at which a cluster begins. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/cluster/crashes.h"
#include "tests/cluster/member.h"

#define SECTORS_MAX 4U /* that are lost one by one at each crash */

/* Opens the member with cluster_options.level, and returns the level that it then has. */
static unsigned open_at(struct member *member, uint32_t level)
{
	struct service_state state;
	member->level = level;
	member_open(member);
	member_append_text(member, "record");
	service_state(member->service, &state);
	return state.level;
}

static void a_cluster_keeps_the_level_that_it_began_with(void **state)
{
	for (uint32_t level = 1; level <= SERVICE_LEVEL_MAX; level++) {
		struct member member;
		member_init(&member, 1);
		assert_int_equal(open_at(&member, level), level);
		member_close(&member);
		assert_int_equal(open_at(&member, SERVICE_LEVEL_MAX), level);
		member_close(&member);
		assert_int_equal(open_at(&member, 1), level);
		assert_int_equal(member_next(&member), 3);
		member_finish(&member);
	}
}

static void a_cluster_that_has_run_is_not_new_even_without_a_record(void **state)
{
	struct member member;
	member_found(&member);
	member_close(&member);
	assert_int_equal(open_at(&member, SERVICE_LEVEL_MAX), 1);
	member_finish(&member);
}

static void reopen(struct memory_disk *disk, const char *how, void *arg)
{
	struct member member;
	member_init_on(&member, memory_disk_clone(disk), 2);
	if (open_at(&member, SERVICE_LEVEL_MAX) != SERVICE_LEVEL_MAX)
		fail_msg("the level stays low after: %s", how);
	member_finish(&member);
	++*(unsigned *)arg;
}

static void crash(struct memory_disk *disk, enum memory_call call, const char *path, void *arg)
{
	struct dice dice = {*(unsigned *)arg};
	crashes_each(disk, &dice, SECTORS_MAX, reopen, arg);
}

static void a_crash_in_the_first_start_does_not_leave_a_lower_level(void **state)
{
	struct member member;
	unsigned ends = 0;
	member_hush();
	member_init(&member, 1);
	memory_disk_watch(member.memory, crash, &ends);
	assert_int_equal(open_at(&member, SERVICE_LEVEL_MAX), SERVICE_LEVEL_MAX);
	memory_disk_watch(member.memory, NULL, NULL);
	member_finish(&member);
	assert_true(ends > 100);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_cluster_keeps_the_level_that_it_began_with),
		cmocka_unit_test(a_cluster_that_has_run_is_not_new_even_without_a_record),
		cmocka_unit_test(a_crash_in_the_first_start_does_not_leave_a_lower_level),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
