/* The time of day is wrong, and leaps: what a member alone makes of it, for the times of records and for their age. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/core/clock.h"
#include "tests/cluster/member.h"

#define SECOND_NS UINT64_C(1000000000)
#define HOUR_NS (3600 * SECOND_NS)
#define DAY_NS (24 * HOUR_NS)
#define YEAR_NS (365 * DAY_NS)
#define SECOND_MS UINT64_C(1000)
#define HOUR_MS (3600 * SECOND_MS)

static struct member member;

static int set_up(void **state)
{
	member_hush();
	member_init(&member, 1);
	member_open(&member);
	return 0;
}

static int tear_down(void **state)
{
	member_finish(&member);
	return 0;
}

/* Lets time pass, as it is for a member that nobody disturbs. */
static void pass(uint64_t ms)
{
	uint64_t end_ms = member.host.now_ms + ms;
	host_settle(&member.host);
	while (member.host.wake_at_ms <= end_ms) {
		host_wake(&member.host);
		host_settle(&member.host);
	}
	host_pass(&member.host, end_ms - member.host.now_ms);
	host_settle(&member.host);
}

static void on_retained(struct service_command *command, void *arg)
{
	*(bool *)arg = command->status == 0;
}

static void retain(uint64_t bytes, uint64_t time_ns)
{
	struct service_command command = {.kind = SERVICE_RETAIN, .retain.bytes = bytes, .retain.time_ns = time_ns};
	bool done = false;
	assert_int_equal(service_command(member.service, &command, on_retained, &done), 0);
	host_settle(&member.host);
	assert_true(done);
}

static uint64_t first_offset(void)
{
	struct service_log state;
	service_log(member.service, SERVICE_DEFAULT_LOG, &state);
	return state.first_offset;
}

static uint64_t time_of(uint64_t offset)
{
	struct asked asked;
	assert_int_equal(member_read(&member, &asked, SERVICE_STAT, offset, 0), 0);
	uint64_t time_ns = asked.read.record.time_ns;
	member_end(&member, &asked);
	return time_ns;
}

/* The process ends; when it starts again the clock is that much ahead of where it would be, or, negative, behind. */
static void start_again(int64_t ahead_ns)
{
	member_stop(&member);
	member_close(&member);
	member.host.time_ns += (uint64_t)ahead_ns;
	member_open(&member);
	host_settle(&member.host);
}

static void fill(unsigned count)
{
	static const unsigned char data[3000];
	while (count-- > 0)
		member_append(&member, data, sizeof data);
}

/* ---- Times ---- */

static void times_follow_a_clock_that_was_ahead_once(void **state)
{
	fill(10);
	pass(5 * SECOND_MS);
	start_again((int64_t)(10 * YEAR_NS));
	uint64_t ahead = member_append_text(&member, "ahead");
	assert_int_equal(time_of(ahead), member.host.time_ns);
	pass(3 * SECOND_MS);
	start_again(-(int64_t)(10 * YEAR_NS));
	uint64_t right = member_append_text(&member, "right");
	assert_int_equal(time_of(right), member.host.time_ns);
	/* And go on from there. */
	pass(SECOND_MS);
	assert_int_equal(time_of(member_append_text(&member, "next")), time_of(right) + SECOND_NS);
}

static void times_follow_a_clock_that_leaps_ahead_and_back_under_a_running_member(void **state)
{
	fill(10);
	pass(60 * SECOND_MS);
	member.host.time_ns += 5 * HOUR_NS;
	for (unsigned i = 0; i < 10; i++) {
		fill(1);
		pass(SECOND_MS);
	}
	member.host.time_ns -= 5 * HOUR_NS;
	uint64_t right = member_append_text(&member, "right");
	assert_int_equal(time_of(right), member.host.time_ns);
}

static void a_log_that_was_founded_by_a_wrong_clock_follows_the_right_one(void **state)
{
	member_append_text(&member, "ahead");
	pass(60 * SECOND_MS);
	member_append_text(&member, "ahead, too");
	start_again(-(int64_t)(100 * DAY_NS));
	assert_int_equal(time_of(member_append_text(&member, "right")), member.host.time_ns);
}

static void times_stand_still_while_the_clock_is_behind_what_the_log_shows(void **state)
{
	/* Three hours of records; then the clock is set back by two of them, by thirty days, and to 1970. */
	static const uint64_t behind_ns[] = {2 * HOUR_NS, 30 * DAY_NS, 1700000000 * SECOND_NS};
	for (unsigned i = 0; i < 18; i++) {
		fill(1);
		pass(600 * SECOND_MS);
	}
	for (size_t i = 0; i < sizeof behind_ns / sizeof behind_ns[0]; i++) {
		uint64_t last_ns = time_of(member_append_text(&member, "right"));
		start_again(-(int64_t)behind_ns[i]);
		assert_int_equal(time_of(member_append_text(&member, "behind")), last_ns);
		start_again((int64_t)behind_ns[i]);
		assert_int_equal(time_of(member_append_text(&member, "right")), member.host.time_ns);
	}
}

static void a_clock_that_is_behind_the_log_is_followed_once_it_was_steady_for_long(void **state)
{
	for (unsigned i = 0; i < 18; i++) {
		fill(1);
		pass(600 * SECOND_MS);
	}
	uint64_t last_ns = time_of(member_append_text(&member, "ahead"));
	start_again(-(int64_t)(YEAR_NS / 100));
	assert_int_equal(time_of(member_append_text(&member, "who knows")), last_ns);
	pass(CLUSTER_CLOCK_STEADY_MS);
	assert_int_equal(time_of(member_append_text(&member, "steady")), member.host.time_ns);
}

static void a_clock_that_is_set_back_by_little_does_not_show(void **state)
{
	uint64_t last_ns = time_of(member_append_text(&member, "one"));
	member.host.time_ns -= CLOCK_HOLD_NS;
	assert_int_equal(time_of(member_append_text(&member, "two")), last_ns);
}

/* ---- Age ---- */

static void a_start_with_a_clock_that_is_ahead_trims_nothing(void **state)
{
	retain(0, 4 * HOUR_NS);
	fill(30);
	pass(5 * SECOND_MS);
	start_again((int64_t)(10 * YEAR_NS));
	fill(3);
	pass(CLUSTER_CLOCK_STEADY_MS / 2);
	assert_int_equal(first_offset(), 0);
	start_again(-(int64_t)(10 * YEAR_NS));
	fill(3);
	pass(2 * CLUSTER_CLOCK_STEADY_MS);
	assert_int_equal(first_offset(), 0);
	/* What bears the wrong year goes with the others. */
	pass(3 * HOUR_MS + HOUR_MS / 2);
	assert_int_equal(first_offset(), 36);
}

static void a_clock_that_leaps_trims_nothing(void **state)
{
	retain(0, 13 * HOUR_NS);
	fill(30);
	for (unsigned i = 0; i < 6; i++) {
		member.host.time_ns += i % 2 == 0 ? 3 * YEAR_NS : 0 - 3 * YEAR_NS;
		fill(1);
		pass(2 * HOUR_MS);
		assert_int_equal(first_offset(), 0);
	}
	pass(14 * HOUR_MS);
	assert_int_equal(first_offset(), 36);
}

static void every_record_of_a_quiet_log_goes_in_time(void **state)
{
	retain(0, 60 * SECOND_NS);
	member_append_text(&member, "one");
	pass(59 * SECOND_MS);
	assert_int_equal(first_offset(), 0);
	pass(17 * SECOND_MS);
	assert_int_equal(first_offset(), 1);
	assert_int_equal(member_append_text(&member, "two"), 1);
	member_expect_text(&member, 1, "two");
}

static void every_record_of_a_slow_log_goes_in_time(void **state)
{
	enum { EVERY_S = 10 };
	retain(0, 60 * SECOND_NS);
	for (unsigned i = 0; i < 60; i++) {
		member_append_text(&member, "slow");
		pass(EVERY_S * SECOND_MS);
		uint64_t age_s = EVERY_S * (i + 1 - first_offset());
		assert_true(age_s <= 60 + 15 + EVERY_S);
		assert_true(age_s >= 60 || first_offset() == 0);
	}
}

static void what_was_there_before_a_start_goes_by_its_times_once_the_clock_is_steady(void **state)
{
	retain(0, DAY_NS);
	for (unsigned i = 0; i < 30; i++) {
		fill(1);
		pass(HOUR_MS / 2);
	}
	/* For 18 hours nobody is there. */
	member_stop(&member);
	member_close(&member);
	member.host.time_ns += 18 * HOUR_NS;
	member.host.now_ms += 18 * HOUR_MS;
	member_open(&member);
	fill(1);
	pass(CLUSTER_CLOCK_STEADY_MS - SECOND_MS);
	assert_int_equal(first_offset(), 0);
	/* By now the first 20 are older than a day, and they are in segments that others are in, too. */
	pass(HOUR_MS / 4);
	assert_in_range(first_offset(), 19, 21);
	pass(24 * HOUR_MS + 4 * HOUR_MS);
	assert_int_equal(first_offset(), 31);
}

static void restarts_do_not_keep_records_for_ever(void **state)
{
	/* The last start is two hours ago: what the member has seen itself is not old enough. */
	retain(0, 7 * HOUR_NS);
	for (unsigned i = 0; i < 12; i++) {
		fill(1);
		pass(2 * HOUR_MS);
		start_again(0);
	}
	pass(2 * HOUR_MS);
	assert_in_range(first_offset(), 9, 10);
}

static void a_shorter_limit_holds_at_once(void **state)
{
	retain(0, DAY_NS);
	fill(3);
	pass(60 * SECOND_MS);
	retain(0, 10 * SECOND_NS);
	pass(2 * SECOND_MS);
	assert_int_equal(first_offset(), 3);
}

static void times_that_are_too_early_do_not_take_all_fresh_records_along(void **state)
{
	retain(0, 10 * DAY_NS);
	fill(2);
	start_again((int64_t)(YEAR_NS + 20 * DAY_NS));
	fill(20);
	start_again(-(int64_t)YEAR_NS);
	pass(CLUSTER_CLOCK_STEADY_MS + SECOND_MS);
	fill(40);
	start_again((int64_t)YEAR_NS);
	pass(CLUSTER_CLOCK_STEADY_MS + 60 * SECOND_MS);
	assert_in_range(first_offset(), 2, 6);
}

static void segments_with_a_wrong_year_go_with_later_ones(void **state)
{
	retain(0, 10 * DAY_NS);
	start_again((int64_t)(10 * YEAR_NS));
	fill(20);
	start_again(-(int64_t)(10 * YEAR_NS));
	fill(20);
	start_again((int64_t)(20 * DAY_NS));
	pass(CLUSTER_CLOCK_STEADY_MS + 60 * SECOND_MS);
	/* The last one was not known to be committed at the start, so its age counts from there. */
	assert_in_range(first_offset(), 39, 40);
}

static void a_limit_in_bytes_keeps_the_last_segment(void **state)
{
	retain(1, 0);
	fill(3);
	pass(HOUR_MS);
	assert_int_equal(first_offset(), 0);
	fill(20);
	pass(SECOND_MS);
	assert_in_range(first_offset(), 15, 22);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
	const struct CMUnitTest tests[] = {
		TEST(times_follow_a_clock_that_was_ahead_once),
		TEST(times_follow_a_clock_that_leaps_ahead_and_back_under_a_running_member),
		TEST(a_log_that_was_founded_by_a_wrong_clock_follows_the_right_one),
		TEST(times_stand_still_while_the_clock_is_behind_what_the_log_shows),
		TEST(a_clock_that_is_behind_the_log_is_followed_once_it_was_steady_for_long),
		TEST(a_clock_that_is_set_back_by_little_does_not_show),
		TEST(a_start_with_a_clock_that_is_ahead_trims_nothing),
		TEST(a_clock_that_leaps_trims_nothing),
		TEST(every_record_of_a_quiet_log_goes_in_time),
		TEST(every_record_of_a_slow_log_goes_in_time),
		TEST(what_was_there_before_a_start_goes_by_its_times_once_the_clock_is_steady),
		TEST(restarts_do_not_keep_records_for_ever),
		TEST(a_shorter_limit_holds_at_once),
		TEST(times_that_are_too_early_do_not_take_all_fresh_records_along),
		TEST(segments_with_a_wrong_year_go_with_later_ones),
		TEST(a_limit_in_bytes_keeps_the_last_segment),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
