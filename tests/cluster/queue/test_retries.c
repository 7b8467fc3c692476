/* The words of workers, the pauses after failed attempts, delays, skips and paused readers. */
#include "tests/cluster/queue/jobs.h"

#include "cluster/state.h"

#define MS_NS UINT64_C(1000000)
#define SECOND_NS (1000 * MS_NS)
#define HOUR_NS (3600 * SECOND_NS)
#define WAITS(take) assert_int_equal((take)->state, SERVICE_TAKE_WAITING)
#define COMMAND(at, KIND, ...) MANY(at, KIND, .log = jobs_log, .reader = jobs_reader, __VA_ARGS__)
#define SLACK_MS JOBS_SLACK_MS

static struct service_failing failing[SERVICE_FAILING_MAX];

static uint32_t level(size_t at)
{
	return several_cluster(&several, at)->logs.served.level;
}

static void the_pause_doubles_up_to_the_most(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.retry_ns = 2 * SECOND_NS, .retry_most_ns = 7 * SECOND_NS);
	struct service_take *take = jobs_take(0, 0, 1);
	static const uint64_t pauses_ms[] = {2000, 4000, 7000, 7000};
	for (uint32_t i = 0; i < 4; i++) {
		jobs_end(0, take, SERVICE_TAKE_FAILED);
		take = jobs_ask(0);
		several_pass(&several, pauses_ms[i] - 1);
		WAITS(take);
		several_pass(&several, pauses_ms[i] / 10 + SLACK_MS);
		assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
		jobs_expect(take, 0, i + 2);
	}
}

static void a_shorter_retry_setting_shortens_the_pauses_under_way(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry later"), 0);
	JOBS_DELIVER(.retry_ns = SECOND_NS, .retry_most_ns = SECOND_NS);
	jobs_expect_after(jobs_ask(0), 1000, 0, 2);
}

static void a_record_that_gets_more_attempts_before_it_is_set_aside_keeps_its_pause(void **state)
{
	struct sent sent;
	jobs_found(1, 0);
	many_send_text(0, &sent, jobs_log, "rotten");
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	struct service_take *take = jobs_take(0, 0, 1);
	many_rot(0, ".store", "rotten", 0); /* so that its copy has to wait */
	assert_int_equal(jobs_say(0, take, "retry 20s"), 0);
	JOBS_DELIVER(.attempts = 2, .dead_letter = jobs_failed);
	many_rot(0, ".store", "sotten", 0);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 0);
	jobs_expect_after(jobs_ask(0), 20000, 0, 2);
}

static void fewer_attempts_end_the_pause_of_a_record_that_has_none_left(void **state)
{
	jobs_found(1, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 1h"), 0);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	several_pass(&several, SLACK_MS);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 1);
}

static void release_counts_no_attempt_and_needs_no_new_level(void **state)
{
	jobs_found(3, 1);
	struct service_take *take = jobs_take(1, 0, 1), *next = jobs_ask(2);
	assert_int_equal(jobs_say(1, take, "release"), 0);
	assert_int_equal(jobs_say(1, take, "ok"), -EALREADY);
	jobs_expect(next, 0, 1);
	assert_int_equal(jobs_say(2, next, "retry later no answer"), 0);
	assert_int_equal(level(0), SERVICE_QUEUE_LEVEL);
}

static void a_workers_pause_outlasts_its_leader(void **state)
{
	jobs_found(3, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 20s busy"), 0);
	several_kill(&several, 0);
	struct service_take *take = jobs_ask(1);
	several_pass(&several, 20000);
	WAITS(take);
	assert_int_equal(COMMAND(2, FIND_FAILING, .failing = failing), 1);
	assert_int_equal(failing[0].attempts, 1);
	jobs_expect(take, 0, 2);
}

static void a_word_that_is_under_way_reaches_the_next_leader(void **state)
{
	struct service_word word = {SERVICE_WORD_RETRY, HOUR_NS, "busy"};
	jobs_found(3, 1);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_JOBS_LEVEL), SERVICE_JOBS_LEVEL);
	struct service_take *take = jobs_take(1, 0, 1);
	several_lose(&several, 0, MESSAGE_APPEND, 100);
	assert_int_equal(service_take_say(many_service(1), take, &word), 0);
	several_settle(&several);
	assert_int_equal(take->state, SERVICE_TAKE_CONFIRMING);
	several_kill(&several, 0);
	assert_int_equal(jobs_outcome(take), 0);
	assert_int_equal(COMMAND(2, FIND_FAILING, .failing = failing), 1);
	assert_string_equal(failing[0].reason, "busy");
}

static void without_every_member_the_words_work_from_memory(void **state)
{
	jobs_found(3, 2);
	JOBS_DELIVER(.in_flight = 2, .attempts = 9, .dead_letter = jobs_failed);
	several_kill(&several, 2);
	several_pass(&several, SEVERAL_LONG_MS);
	struct service_take *first = jobs_take(1, 0, 1), *second = jobs_take(1, 1, 1);
	assert_int_equal(jobs_say(1, second, "fail"), 0);
	assert_int_equal(jobs_say(1, first, "retry 5s"), 0);
	jobs_expect_after(jobs_ask(1), 5000, 0, 2);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 1);
	assert_int_equal(level(0), SERVICE_QUEUE_LEVEL);
}

static void fail_sets_aside_at_once_or_is_a_failed_attempt(void **state)
{
	jobs_found(3, 2);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "fail malformed"), 0);
	struct service_take *take = jobs_take(1, 0, 2);
	assert_int_equal(level(0), SERVICE_QUEUE_LEVEL);
	JOBS_DELIVER(.attempts = 9, .dead_letter = jobs_failed, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	assert_int_equal(jobs_say(1, take, "fail malformed"), 0);
	jobs_take(2, 1, 1);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 1);
	assert_int_equal(jobs_seen(2).failing, 0);
}

static void a_late_ok_succeeds_until_another_worker_has_had_the_record(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 3, .timeout_ns = SECOND_NS);
	struct service_take *first = jobs_take(1, 0, 1), *second = jobs_take(1, 1, 1), *third = jobs_take(1, 2, 1);
	several_pass(&several, 2000);
	assert_int_equal(jobs_say(1, third, "working"), -ECANCELED);
	assert_int_equal(jobs_say(1, third, "fail"), -ECANCELED);
	assert_int_equal(jobs_say(1, third, "ok"), 0);
	struct service_take *other = jobs_take(2, 0, 2);
	assert_int_equal(jobs_say(2, jobs_take(2, 1, 2), "release"), 0);
	assert_int_equal(jobs_say(1, first, "ok"), -ECANCELED);
	assert_int_equal(jobs_say(1, second, "ok"), -ECANCELED);
	assert_int_equal(jobs_ok(2, other), 0);
	assert_int_equal(jobs_seen(0).offset, 1);
	assert_int_equal(jobs_seen(0).handled, 1);
}

static void a_receipt_that_has_handed_its_record_back_cannot_acknowledge(void **state)
{
	static const char *const words[] = {"retry 1h", "release"};
	jobs_found(3, 2);
	JOBS_DELIVER(.in_flight = 2);
	for (uint64_t offset = 0; offset < 2; offset++) {
		struct service_take *take = jobs_take(1, offset, 1);
		assert_int_equal(jobs_say(1, take, words[offset]), 0);
		take = jobs_start(2, (struct service_take){.token = take->token, .offset = offset, .attempt = 1});
		assert_int_equal(jobs_outcome(take), -ECANCELED);
		assert_int_equal(jobs_say(2, take, "ok"), -ECANCELED);
	}
}

static void failing_has_a_row_for_each_record_until_it_is_done(void **state)
{
	jobs_found(3, 4);
	JOBS_DELIVER(.in_flight = 4, .timeout_ns = 2 * SECOND_NS, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	struct service_take *takes[4];
	for (uint64_t i = 0; i < 4; i++)
		takes[i] = jobs_take(1, i, 1);
	jobs_end(1, takes[0], SERVICE_TAKE_FAILED);
	assert_int_equal(jobs_ok(1, takes[1]), 0);
	assert_int_equal(jobs_say(1, takes[2], "retry 0 503 from\tthe shop\n"), 0);
	assert_int_equal(jobs_outcome(takes[3]), -ECANCELED);
	struct service_take *again = jobs_take(2, 2, 2);
	for (size_t at = 0; at < 3; at++) {
		struct cluster_host *host = several_cluster(&several, at)->host;
		assert_int_equal(jobs_seen(at).failing, 3);
		assert_int_equal(COMMAND(at, FIND_FAILING, .failing = failing), 3);
		assert_string_equal(failing[0].reason, "the handler ended without acknowledging the job");
		assert_in_range(failing[0].next_ns - host->time_ns(host), HOUR_NS - 5 * SECOND_NS, HOUR_NS / 10 * 11);
		assert_string_equal(failing[1].reason, "503 from the shop");
		assert_int_equal(failing[1].offset, 2);
		assert_int_equal(failing[1].next_ns, 0);
		assert_string_equal(failing[2].reason, "the handler timed out");
	}
	assert_int_equal(jobs_ok(2, again), 0);
	assert_int_equal(COMMAND(1, FIND_FAILING, .failing = failing), 2);
	assert_int_equal(jobs_seen(1).failing, 2);
}

static void a_failure_that_does_not_count_yet_does_not_replace_the_reason(void **state)
{
	jobs_found(3, 1);
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_AGENDA_LEVEL), SERVICE_AGENDA_LEVEL);
	JOBS_DELIVER(.timeout_ns = SECOND_NS);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "retry 1ms first"), 0);
	const struct service_take *take = jobs_take(1, 0, 2);
	/* The worker goes on at another member. That take may be the stale one, so its timeout is no failure yet. */
	struct service_take *again = jobs_start(2, (struct service_take){.token = take->token, .attempt = 2});
	several_pass(&several, 1200);
	assert_int_equal(again->status, -ECANCELED);
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = failing), 1);
	assert_int_equal(failing[0].attempts, 1);
	assert_string_equal(failing[0].reason, "first");
}

static void a_receipt_for_a_later_attempt_is_adopted_during_the_restored_pause(void **state)
{
	jobs_found(1, 2);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry"), 0);
	const struct service_take before = *jobs_take(0, 0, 2);
	JOBS_DELIVER(.in_flight = 2, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	several_kill(&several, 0);
	several_open(&several, 0);
	several_lead(&several);
	jobs_take(0, 1, 1);
	struct service_take *after = jobs_start(0, (struct service_take){.token = before.token, .attempt = 2});
	jobs_expect(after, 0, 2);
	assert_int_equal(jobs_ok(0, after), 0);
}

static void an_outage_costs_few_records_and_ends_with_the_first_success(void **state)
{
	const uint64_t reach = SERVICE_BRAKE_FAILURES;
	jobs_found(1, 0);
	jobs_fill(2 * SERVICE_BRAKE_FAILURES);
	JOBS_DELIVER(.in_flight = 4, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	for (uint64_t offset = 0; offset < reach; offset++)
		jobs_end(0, jobs_take(0, offset, 1), SERVICE_TAKE_FAILED);
	struct service_take *probe = jobs_ask(0), *second = jobs_ask(0), *third = jobs_ask(0), *fourth = jobs_ask(0);
	jobs_expect_after(probe, SERVICE_PROBE_MS, 2 * reach - 1, 1);
	jobs_end(0, probe, SERVICE_TAKE_FAILED);
	jobs_expect_after(second, SERVICE_PROBE_MS - SLACK_MS, 2 * reach - 2, 1);
	WAITS(third);
	assert_int_equal(jobs_ok(0, second), 0);
	assert_int_equal(third->state, SERVICE_TAKE_IN_HAND);
	assert_int_equal(fourth->state, SERVICE_TAKE_IN_HAND);
	assert_true(third->offset == reach && fourth->offset == reach + 1);
	assert_int_equal(COMMAND(0, FIND_FAILING, .failing = failing), reach + 1);
}

static void waiting_records_hold_others_up_only_by_default_or_in_order(void **state)
{
	jobs_found(1, 6);
	JOBS_DELIVER(.in_flight = 2);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "retry 1h"), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "retry"), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 2, 1), "retry"), 0);
	struct service_take *take = jobs_ask(0);
	WAITS(take);
	jobs_expect(take, 1, 2);
	JOBS_DELIVER(.retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	assert_int_equal(jobs_ok(0, take), 0);
	take = jobs_ask(0);
	several_pass(&several, 2 * (uint64_t)SERVICE_PROBE_MS);
	WAITS(take);
}

static void retries_and_new_records_take_turns(void **state)
{
	jobs_found(1, 5);
	JOBS_DELIVER(.in_flight = 2, .retry_ns = SECOND_NS, .retry_most_ns = SECOND_NS);
	for (uint64_t offset = 0; offset < 3; offset++)
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 1), "retry"), 0);
	several_pass(&several, 2000);
	for (uint64_t offset = 0; offset < 2; offset++) {
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 2), "retry"), 0);
		assert_int_equal(jobs_ok(0, jobs_take(0, 3 + offset, 1)), 0);
	}
}

static void a_delay_holds_each_record_back_also_at_a_new_leader(void **state)
{
	jobs_found(3, 0);
	JOBS_DELIVER(.in_flight = 4, .delay_ns = 30 * SECOND_NS);
	many_fill(0, jobs_log, 1, 10);
	several_pass(&several, 5000);
	many_fill(0, jobs_log, 1, 10);
	several_pass(&several, 20000);
	many_fill(0, jobs_log, 1, 10);
	assert_int_equal(jobs_outcome(jobs_start(1, (struct service_take){.at_once = true})), -ENODATA);
	jobs_expect_after(jobs_ask(1), 5000, 0, 1);
	several_kill(&several, 0);
	several_pass(&several, 10000 - SLACK_MS);
	struct service_take *second = jobs_ask(2);
	assert_int_equal(second->state, SERVICE_TAKE_IN_HAND);
	jobs_expect_after(jobs_ask(2), 15000, 2, 1);
}

static void a_paused_reader_gives_nothing_out_and_takes_answers(void **state)
{
	jobs_found(3, 3);
	JOBS_DELIVER(.in_flight = 3);
	struct service_take *first = jobs_take(1, 0, 1), *second = jobs_take(1, 1, 1);
	assert_int_equal(COMMAND(2, PAUSE_READER, .on = false), 0);
	assert_int_equal(level(0), SERVICE_QUEUE_LEVEL);
	assert_int_equal(COMMAND(2, PAUSE_READER, .on = true), 0);
	struct service_take *retried = jobs_ask(2), *fresh = jobs_ask(2);
	assert_int_equal(jobs_ok(1, first), 0);
	jobs_end(1, second, SERVICE_TAKE_FAILED);
	several_kill(&several, 0);
	several_pass(&several, SEVERAL_LONG_MS);
	WAITS(retried);
	assert_int_equal(jobs_outcome(jobs_start(1, (struct service_take){.at_once = true})), -ENODATA);
	assert_int_equal(COMMAND(1, PAUSE_READER, .on = false), 0);
	jobs_expect(retried, 1, 2);
	jobs_expect(fresh, 2, 1);
}

static void hold_changed(struct service_hold *hold, void *arg)
{
}

static void a_pause_keeps_the_holder_and_rests_its_timeout(void **state)
{
	static struct service_hold hold; /* it stays until the members are closed */
	jobs_found(3, 5);
	JOBS_DELIVER(.timeout_ns = SECOND_NS);
	hold = (struct service_hold){.reader = jobs_reader, .token = 1};
	assert_int_equal(service_hold(many_service(1), &hold, hold_changed, NULL), 0);
	several_pass(&several, 200);
	const uint64_t grant = hold.grant;
	service_hold_busy(many_service(1), &hold, true);
	assert_int_equal(COMMAND(0, PAUSE_READER, .on = true), 0);
	several_pass(&several, 5000);
	service_acknowledge(many_service(1), &hold, 3);
	several_pass(&several, 200);
	assert_true(hold.paused && hold.held && hold.grant == grant && hold.offset == 3);
	assert_int_equal(COMMAND(0, PAUSE_READER, .on = false), 0);
	several_pass(&several, 500);
	assert_true(!hold.paused && hold.held && hold.grant == grant);
	several_pass(&several, 1500);
	assert_false(hold.held);
}

static void a_skip_ends_one_record_and_leaves_the_others(void **state)
{
	jobs_found(3, 5);
	JOBS_DELIVER(.in_flight = 3, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	jobs_end(1, jobs_take(1, 0, 1), SERVICE_TAKE_FAILED);
	struct service_take *skipped = jobs_take(1, 1, 1), *kept = jobs_take(1, 2, 1);
	assert_int_equal(COMMAND(2, SKIP, .offset = 5), -EINVAL);
	assert_int_equal(COMMAND(2, SKIP, .offset = 1), 0);
	assert_int_equal(COMMAND(2, SKIP, .offset = 1), 0);
	assert_int_equal(COMMAND(2, SKIP, .offset = 3), 0);
	assert_int_equal(jobs_outcome(skipped), -ECANCELED);
	assert_int_equal(jobs_say(1, skipped, "ok"), -ECANCELED);
	assert_int_equal(jobs_ok(1, kept), 0);
	jobs_take(1, 4, 1);
	assert_int_equal(jobs_seen(1).failing, 1);
	assert_int_equal(COMMAND(2, SKIP, .offset = 0), 0);
	assert_int_equal(jobs_seen(1).offset, 4);
	assert_int_equal(jobs_seen(1).skipped, 3);
	assert_int_equal(jobs_seen(1).failing, 0);
}

static void a_skip_after_a_trim_counts_no_record_twice(void **state)
{
	jobs_found(1, 6);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 2), 0);
	assert_int_equal(COMMAND(0, SKIP, .offset = 1), 0);
	assert_int_equal(COMMAND(0, SKIP, .offset = 3), 0);
	assert_int_equal(jobs_seen(0).skipped, 3);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 5), 0);
	assert_int_equal(jobs_seen(0).skipped, 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(the_pause_doubles_up_to_the_most),
		several_test(a_shorter_retry_setting_shortens_the_pauses_under_way),
		several_test(a_record_that_gets_more_attempts_before_it_is_set_aside_keeps_its_pause),
		several_test(fewer_attempts_end_the_pause_of_a_record_that_has_none_left),
		several_test(release_counts_no_attempt_and_needs_no_new_level),
		several_test(a_workers_pause_outlasts_its_leader),
		several_test(a_word_that_is_under_way_reaches_the_next_leader),
		several_test(without_every_member_the_words_work_from_memory),
		several_test(fail_sets_aside_at_once_or_is_a_failed_attempt),
		several_test(a_late_ok_succeeds_until_another_worker_has_had_the_record),
		several_test(a_receipt_that_has_handed_its_record_back_cannot_acknowledge),
		several_test(failing_has_a_row_for_each_record_until_it_is_done),
		several_test(a_failure_that_does_not_count_yet_does_not_replace_the_reason),
		several_test(a_receipt_for_a_later_attempt_is_adopted_during_the_restored_pause),
		several_test(an_outage_costs_few_records_and_ends_with_the_first_success),
		several_test(waiting_records_hold_others_up_only_by_default_or_in_order),
		several_test(retries_and_new_records_take_turns),
		several_test(a_delay_holds_each_record_back_also_at_a_new_leader),
		several_test(a_paused_reader_gives_nothing_out_and_takes_answers),
		several_test(a_pause_keeps_the_holder_and_rests_its_timeout),
		several_test(a_skip_ends_one_record_and_leaves_the_others),
		several_test(a_skip_after_a_trim_counts_no_record_twice),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
