/* Members whose clocks are far apart: who leads, and what they say. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

#define YEAR_NS (365 * 24 * 3600 * UINT64_C(1000000000))

static void move_clock(size_t i, uint64_t ns)
{
	several_member(&several, i)->host.time_ns += ns;
}

static int64_t ahead_s(size_t i)
{
	struct service_state state;
	service_state(several_member(&several, i)->service, &state);
	return state.clock_ahead_s;
}

static void a_leader_whose_clock_is_far_from_the_others_hands_over(void **state)
{
	several_found_warm(&several, 3);
	move_clock(0, YEAR_NS);
	several_pass(&several, 6000);
	size_t leader = several_lead(&several);
	assert_int_not_equal(leader, 0);
	assert_in_range(ahead_s(0), YEAR_NS / 1000000000u - 2, YEAR_NS / 1000000000u + 2);
	assert_int_equal(ahead_s(1), 0);
	assert_int_equal(ahead_s(2), 0);
	/* And once it is right it may lead again. */
	move_clock(0, 0 - YEAR_NS);
	several_pass(&several, 2000);
	assert_int_equal(ahead_s(0), 0);
	several_elect(&several, 0);
	several_pass(&several, 6000);
	assert_int_equal(several_lead(&several), 0);
}

static void a_member_whose_clock_is_far_from_the_others_does_not_stand(void **state)
{
	for (size_t i = 0; i < 2; i++) {
		several_found_warm(&several, 5);
		size_t wrong = 1 + i;
		move_clock(wrong, i == 0 ? 3 * CLOCK_FAR_NS : 0 - YEAR_NS);
		several_pass(&several, 4000);
		assert_true(i == 0 ? ahead_s(wrong) > 0 : ahead_s(wrong) < 0);
		/* It has all of the log, and the others do not. */
		several.cut[0][3] = several.cut[0][4] = true;
		several_append(&several, 0, "more");
		uint64_t term = core_term(several_cluster(&several, wrong)->core);
		several_close(&several, 0);
		size_t leader = several_lead(&several);
		assert_int_not_equal(leader, wrong);
		assert_true(core_term(several_cluster(&several, leader)->core) > term);
		several_finish(&several);
		several_init(&several);
	}
}

static void members_whose_clocks_are_all_apart_have_a_leader(void **state)
{
	several_found_warm(&several, 3);
	for (size_t i = 0; i < 3; i++)
		move_clock(i, i * YEAR_NS);
	several_pass(&several, 6000);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(ahead_s(i), 0);
	several_close(&several, several_lead(&several));
	several_lead(&several);
}

static void members_whose_clocks_are_wrong_together_have_a_leader(void **state)
{
	several_found_warm(&several, 3);
	move_clock(1, 10 * YEAR_NS);
	move_clock(2, 10 * YEAR_NS);
	several_pass(&several, 6000);
	assert_int_not_equal(several_lead(&several), 0);
	assert_true(ahead_s(0) < 0);
	move_clock(0, 10 * YEAR_NS);
	several_pass(&several, 2000);
	assert_int_equal(ahead_s(0), 0);
	several_lead(&several);
}

static void a_clock_that_a_majority_agrees_with_is_right_although_another_is_far(void **state)
{
	several_found_warm(&several, 3);
	const uint64_t term = several_cluster(&several, 0)->term;
	move_clock(1, CLOCK_FAR_NS * 2 / 3);
	move_clock(2, CLOCK_FAR_NS * 4 / 3);
	several_pass(&several, 6000);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(ahead_s(i), 0);
	assert_int_equal(several_cluster(&several, 0)->term, term);
}

/* Only node 1 can be elected. */
static bool lose_votes(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_VOTE && from != 1;
}

static void one_with_a_wrong_clock_leads_when_the_others_come_to_no_leader(void **state)
{
	several_found_warm(&several, 5);
	move_clock(1, YEAR_NS);
	several_pass(&several, 4000);
	several.filter = lose_votes;
	several_close(&several, 0);
	several_pass(&several, 4000);
	assert_true(ahead_s(1) > 0);
	for (size_t i = 1; i < 5; i++)
		assert_int_not_equal(core_role(several_cluster(&several, i)->core), CORE_LEADER);
	assert_int_equal(several_lead(&several), 1);
	several_append(&several, 1, "more");
}

/* As members of older versions do. */
static bool lose_time(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_ALIVE)
		message->alive.time_ns = 0;
	return false;
}

static void members_that_do_not_tell_the_time_are_not_compared(void **state)
{
	several.filter = lose_time;
	several_found_warm(&several, 3);
	move_clock(0, YEAR_NS);
	several_pass(&several, 6000);
	assert_int_equal(ahead_s(0), 0);
	assert_int_equal(several_lead(&several), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_leader_whose_clock_is_far_from_the_others_hands_over),
		several_test(a_member_whose_clock_is_far_from_the_others_does_not_stand),
		several_test(members_whose_clocks_are_all_apart_have_a_leader),
		several_test(members_whose_clocks_are_wrong_together_have_a_leader),
		several_test(a_clock_that_a_majority_agrees_with_is_right_although_another_is_far),
		several_test(one_with_a_wrong_clock_leads_when_the_others_come_to_no_leader),
		several_test(members_that_do_not_tell_the_time_are_not_compared),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
