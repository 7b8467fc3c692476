/* The check for replaced values that readers keep readable. The table of a scan holds only four keys here. */
#include "tests/cluster/harm.h"
#include "tests/cluster/keys/keyed.h"
#include "tests/cluster/queue/jobs.h"

/* Repeats the check of the records below `end` until it has a result. */
static int64_t check_below(size_t at, uint64_t end)
{
	int64_t result;
	while ((result = MANY(at, CHECK_COMPACTION, .log = keyed_log, .offset = end)) == SERVICE_CHECK_RUNNING)
		several_pass(&several, 100);
	return result;
}

static int64_t compact_and_check(size_t at)
{
	assert_true(keyed_compact(at) >= 0);
	return check_below(at, UINT64_MAX);
}

static void move_reader(uint32_t reader, uint64_t offset)
{
	assert_int_equal(MANY(0, MOVE_READER, .log = keyed_log, .reader = reader, .offset = offset), 0);
}

static void a_reader_that_merely_lags_is_no_failure(void **state)
{
	keyed_found(3);
	keyed_put(0, "a", "old");
	keyed_put(0, "a", "new");
	keyed_put(0, "b", "old");
	keyed_add_reader("r", keyed_put(0, "b", NULL) + 1);
	/* Neither a tombstone that is replaced nor one without a value hides anything. */
	keyed_put(0, "b", NULL);
	keyed_put(0, "b", "again");
	keyed_put(0, "c", NULL);
	keyed_put_many(0, 0, 30, 1, 'v');
	for (size_t at = 0; at < 3; at++)
		assert_int_equal(compact_and_check(at), SERVICE_CHECK_PASSED);
	assert_int_equal(many_log(0, keyed_log).first_offset, 4);
}

static void a_value_is_found_on_either_side_of_the_reader_and_in_any_round(void **state)
{
	char key[16];
	for (unsigned i = 0; i < 20; i += 3) {
		keyed_found(1);
		keyed_put_many(0, 0, 20, 1, 'v');
		const uint32_t reader = keyed_add_reader("r", 10);
		snprintf(key, sizeof key, "k%u", i);
		const uint64_t last = keyed_put(0, key, i % 2 == 0 ? "new" : NULL);
		assert_int_equal(compact_and_check(0), -ETXTBSY);
		assert_int_equal(check_below(0, last), SERVICE_CHECK_PASSED); /* later writes do not count */
		move_reader(reader, last);
		assert_int_equal(check_below(0, last + 1), SERVICE_CHECK_COMPACT_AGAIN);
		assert_int_equal(compact_and_check(0), SERVICE_CHECK_PASSED);
		harm_start_again();
	}
}

static void a_follower_names_the_slowest_reader(void **state)
{
	struct told told = {.command = {.kind = SERVICE_CHECK_COMPACTION, .offset = UINT64_MAX}};
	keyed_found(3);
	keyed_put_many(0, 0, 3, 1, 'v');
	keyed_put(0, "k2", NULL);
	keyed_add_reader("a", 2);
	const uint32_t slowest = keyed_add_reader("b", 1);
	keyed_add_reader("c", 4);
	assert_int_equal(compact_and_check(1), -ETXTBSY);
	told.command.log = keyed_log;
	while (told.command.status == 0) {
		several_tell(&several, 1, &told);
		several_pass(&several, 100);
	}
	assert_int_equal(told.command.status, -ETXTBSY);
	assert_int_equal(told.command.obstacle, slowest);
}

static void a_group_is_an_obstacle_only_with_keep(void **state)
{
	struct service_reader group;
	struct service_state member;
	keyed_found(1);
	keyed_put(0, "a", "old");
	keyed_put(0, "a", "new");
	struct service_commit commit = {.log = keyed_log};
	service_state(many_service(0), &member);
	assert_true(MANY(0, COMMIT, .name = "group", .commit = {&commit, 1, member.term}) >= 0);
	assert_int_equal(check_below(0, 2), SERVICE_CHECK_COMPACT_AGAIN);
	assert_int_equal(service_reader_find(many_service(0), keyed_log, "group", &group), 0);
	assert_int_equal(MANY(0, KEEP_READER, .log = keyed_log, .reader = group.id, .on = true), 0);
	assert_int_equal(compact_and_check(0), -ETXTBSY);
	assert_int_equal(MANY(0, KEEP_READER, .log = keyed_log, .reader = group.id, .on = false), 0);
	assert_int_equal(compact_and_check(0), SERVICE_CHECK_PASSED);
}

static void a_reader_in_use_gets_time_to_catch_up(void **state)
{
	keyed_found(1);
	keyed_put(0, "a", "old");
	keyed_put(0, "a", "new");
	const uint32_t reader = keyed_add_reader("r", 0);
	struct service_take *take = jobs_start(0, (struct service_take){.reader = reader});
	jobs_expect(take, 0, 1);
	for (unsigned i = 0; i < 5; i++) {
		assert_int_equal(MANY(0, CHECK_COMPACTION, .log = keyed_log, .offset = 2), SERVICE_CHECK_RUNNING);
		several_pass(&several, 100);
	}
	assert_int_equal(check_below(0, 2), -ETXTBSY);
	assert_int_equal(jobs_ok(0, take), 0);
	assert_int_equal(check_below(0, 2), SERVICE_CHECK_COMPACT_AGAIN);
}

static void an_abandoned_scan_holds_up_others_only_briefly(void **state)
{
	keyed_found(1);
	keyed_add_reader("r", 0);
	keyed_put_many(0, 0, 3, 1, 'v');
	keyed_put(0, "k0", NULL);
	assert_int_equal(MANY(0, CHECK_COMPACTION, .log = keyed_log, .offset = 4), SERVICE_CHECK_RUNNING);
	assert_int_equal(check_below(0, 3), SERVICE_CHECK_PASSED);
}

static void a_reader_is_not_blamed_for_the_last_of_whole_parts(void **state)
{
	keyed_found(1);
	assert_int_equal(MANY(0, WHOLE_PARTS, .log = keyed_log, .on = true), 0);
	const uint32_t reader = keyed_add_reader("r", 0);
	for (unsigned i = 0; i < 20; i++) /* the second part begins at offset 16 */
		keyed_put_many(0, i < 18 ? i : 0, 1, 1000000, 'v');
	assert_int_equal(compact_and_check(0), SERVICE_CHECK_PASSED);
	for (unsigned i = 0; i < 15; i++)
		keyed_put_many(0, 100 + i, 1, 1000000, 'v');
	move_reader(reader, 20);
	assert_int_equal(compact_and_check(0), -ETXTBSY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_reader_that_merely_lags_is_no_failure),
		several_test(a_value_is_found_on_either_side_of_the_reader_and_in_any_round),
		several_test(a_follower_names_the_slowest_reader),
		several_test(a_group_is_an_obstacle_only_with_keep),
		several_test(a_reader_in_use_gets_time_to_catch_up),
		several_test(an_abandoned_scan_holds_up_others_only_briefly),
		several_test(a_reader_is_not_blamed_for_the_last_of_whole_parts),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
