/* Members that are lost and come back: who says so, and what is said of how far they are. */
#include "tests/cluster/several_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define NOTICED_MS 1200 /* by then a loss is noticed: twice CLUSTER_ELECTION_MS, and a look; */
#define STARTED_MS 3200 /* by a member that has just started */

static struct service_member told_of(size_t seen_by, size_t i)
{
	struct service_member members[SERVICE_MEMBERS_MAX] = {0};
	const size_t count = service_members(several_member(&several, seen_by)->service, members, SERVICE_MEMBERS_MAX);
	for (size_t k = 0; k < count; k++)
		if (members[k].id == several.nodes[i].id)
			return members[k];
	fail_msg("node %zu does not know node %zu", seen_by, i);
	return members[0];
}

static void expect_health(size_t i, const char *name)
{
	struct service_state state;
	struct service_health health;
	service_state(several_member(&several, i)->service, &state);
	service_health(&state, &health);
	assert_string_equal(health.name, name);
	assert_true(health.ready);
	/* It has told so, too. */
	const char *told = several_cluster(&several, i)->members.presence.health;
	assert_string_equal(told == NULL ? "ok" : told, name);
}

static void a_voter_that_is_lost_is_missed_by_each_other_until_it_is_back(void **state)
{
	several_found(&several, 3);
	several_pass(&several, STARTED_MS);
	for (size_t i = 0; i < 3; i++)
		expect_health(i, "ok");
	several_isolate(&several, 2, true);
	several_pass(&several, NOTICED_MS);
	expect_health(0, "voter_unreachable");
	expect_health(1, "voter_unreachable");
	several_isolate(&several, 2, false);
	several_pass(&several, NOTICED_MS);
	for (size_t i = 0; i < 3; i++)
		expect_health(i, "ok");
}

static void one_that_is_away_is_not_told_to_have_all(void **state)
{
	several_found(&several, 3);
	several_append(&several, 0, "x");
	several_agree(&several);
	several_pass(&several, STARTED_MS);
	assert_int_equal(told_of(0, 2).lag, 0);
	several_isolate(&several, 2, true);
	several_pass(&several, NOTICED_MS);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(told_of(i, 2).state, SERVICE_UNREACHABLE);
		assert_int_equal(told_of(i, 2).lag, 1);
	}
}

static void a_member_that_was_down_does_not_say_that_it_has_all_before_it_has(void **state)
{
	several_found(&several, 3);
	several_kill(&several, 2);
	several_fill(&several, 0, 5, 100);
	several_isolate(&several, 2, true);
	several_open_at(&several, 2, 0);
	several_pass(&several, 300);
	assert_true(told_of(2, 2).lag > 0);
	several_isolate(&several, 2, false);
	several_agree(&several);
	several_pass(&several, NOTICED_MS);
	assert_int_equal(told_of(2, 2).lag, 0);
}

static void a_member_that_has_just_started_misses_nobody_yet(void **state)
{
	several_found(&several, 3);
	several_kill(&several, 2);
	several_open_at(&several, 2, 0);
	several_pass(&several, 1);
	assert_int_equal(told_of(2, 0).state, SERVICE_FOLLOWER);
	assert_int_equal(told_of(2, 1).state, SERVICE_FOLLOWER);
	several_isolate(&several, 2, true);
	several_pass(&several, STARTED_MS);
	assert_int_equal(told_of(2, 1).state, SERVICE_UNREACHABLE);
}

static void a_pause_of_this_member_does_not_bring_back_one_that_is_lost(void **state)
{
	several_found(&several, 3);
	several_kill(&several, 2);
	several_pass(&several, STARTED_MS + NOTICED_MS);
	several_cluster(&several, 1)->members.presence.looked_ms -= CLUSTER_ELECTION_MS;
	several_pass(&several, 2 * CHECK_MS);
	assert_int_equal(told_of(1, 2).state, SERVICE_UNREACHABLE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_voter_that_is_lost_is_missed_by_each_other_until_it_is_back),
		several_test(one_that_is_away_is_not_told_to_have_all),
		several_test(a_member_that_was_down_does_not_say_that_it_has_all_before_it_has),
		several_test(a_member_that_has_just_started_misses_nobody_yet),
		several_test(a_pause_of_this_member_does_not_bring_back_one_that_is_lost),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
