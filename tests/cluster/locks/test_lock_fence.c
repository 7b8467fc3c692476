/* Fencing tokens. */
#include "tests/cluster/locks/locked.h"

#define YEAR_NS (UINT64_C(365) * 24 * 3600 * 1000000000)

static struct service_lock first, second;

/* Takes the lock at a member, checks that its token is above *last, and unlocks. */
static void expect_higher(size_t at, int64_t *last)
{
	locked_take(at, &first);
	const int64_t fence = locked_fence(at, &first);
	assert_in_range(fence, *last + 1, INT64_MAX);
	*last = fence;
	locked_end(at, &first);
}

static void tokens_rise_from_holder_to_holder_without_entries_or_records(void **state)
{
	int64_t last = 0;
	locked_found(3);
	expect_higher(1, &last);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	for (size_t i = 0; i < 9; i++)
		expect_higher(i % 3, &last);
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry);
	assert_int_equal(many_log(0, keyed_log).next_offset, 0);
}

static void tokens_rise_under_leaders_whose_clocks_are_behind(void **state)
{
	int64_t last = 0;
	locked_found(3);
	expect_higher(0, &last);
	for (size_t i = 1; i < 4; i++) {
		several_member(&several, i % 3)->host.time_ns -= i * YEAR_NS;
		several_elect(&several, i % 3);
		expect_higher(1, &last);
	}
}

static void tokens_rise_after_a_crash_and_beyond_the_end_of_a_range(void **state)
{
	int64_t last = 0;
	locked_found(1);
	several_member(&several, 0)->host.time_ns = UINT64_MAX - YEAR_NS;
	expect_higher(0, &last);
	several_kill(&several, 0);
	several_open(&several, 0);
	several_member(&several, 0)->host.time_ns = 1;
	expect_higher(0, &last);
	struct lock_fences *fences = &several_cluster(&several, 0)->locks.fences;
	fences->next = fences->end - 1;
	expect_higher(0, &last);
	expect_higher(0, &last);
	assert_true(MANY(0, NEW_PRODUCER, .log = SERVICE_DEFAULT_LOG) > last);
}

static void only_a_held_lock_gets_a_token(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	assert_int_equal(locked_fence(2, &second), -ENOLCK);
	assert_int_equal(MANY(1, FENCE, .log = SERVICE_DEFAULT_LOG, .lock_token = first.token), -ENOLCK);
	locked_end(1, &first);
	assert_int_equal(locked_fence(1, &first), -ENOLCK);
	assert_true(locked_fence(0, &second) > 0);
}

static void a_token_waits_for_its_lock_to_be_resumed(void **state)
{
	locked_found(1);
	locked_take(0, &first);
	several_close(&several, 0);
	several_open(&several, 0);
	struct told early = {.command = {.kind = SERVICE_FENCE, .log = keyed_log, .lock_token = first.token}};
	several_tell(&several, 0, &early);
	several_pass(&several, CLUSTER_ELECTION_MS);
	assert_int_equal(early.answers, 0);
	assert_int_equal(locked_resume(0, &first, first), 0);
	several_pass(&several, 4 * (uint64_t)CLUSTER_ELECTION_MS);
	assert_true(early.answers == 1 && early.command.status == 0 && early.command.fence > 0);
}

static void a_leader_that_is_cut_off_gives_no_token(void **state)
{
	locked_found(3);
	locked_take(0, &first);
	assert_true(locked_fence(0, &first) > 0);
	several_isolate(&several, 0, true);
	struct told late = {.command = {.kind = SERVICE_FENCE, .log = keyed_log, .lock_token = first.token}};
	several_tell(&several, 0, &late);
	several_pass(&several, 2 * (uint64_t)CLUSTER_DEADLINE_MS);
	assert_int_equal(late.command.status, -EHOSTUNREACH);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(tokens_rise_from_holder_to_holder_without_entries_or_records),
		several_test(tokens_rise_under_leaders_whose_clocks_are_behind),
		several_test(tokens_rise_after_a_crash_and_beyond_the_end_of_a_range),
		several_test(only_a_held_lock_gets_a_token),
		several_test(a_token_waits_for_its_lock_to_be_resumed),
		several_test(a_leader_that_is_cut_off_gives_no_token),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
