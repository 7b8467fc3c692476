/* Jobs run at their times: with wrong clocks, changed settings, dead letters and the brake. */
#include "tests/cluster/queue/jobs.h"

#include "cluster/queue/ticket.h"

#define MS_NS INT64_C(1000000)
#define SECOND_NS (1000 * MS_NS)
#define HOUR_NS (3600 * SECOND_NS)
#define COMMAND(at, KIND, ...) MANY(at, KIND, .log = jobs_log, .reader = jobs_reader, __VA_ARGS__)

static struct service_failing rows[SERVICE_FAILING_MAX];

static uint64_t *clock_of(size_t at)
{
	return &several_member(&several, at)->host.time_ns;
}

static void step(size_t at, int64_t ns)
{
	*clock_of(at) += (uint64_t)ns;
}

static void append_date(uint64_t time_ns, unsigned count)
{
	char text[SERVICE_DUE_SIZE];
	jobs_append_due(0, service_due_text(&(struct service_due){true, time_ns}, text), count);
}

static uint64_t now_ms(void)
{
	return several_member(&several, 0)->host.now_ms;
}

/* A worker gets the job at that time of the monotonic clock and not before, and acknowledges it. */
static void expect_at(uint64_t at_ms, uint64_t offset, uint32_t attempt)
{
	struct service_take *take = jobs_ask(0);
	jobs_expect_after(take, at_ms - now_ms(), offset, attempt);
	assert_int_equal(jobs_ok(0, take), 0);
}

/* Makes one job of each kind that waits for a duration: for 20, 30, 40 and 50 s. Returns when their waits began. */
static uint64_t put_off_four(void)
{
	jobs_found(1, 3);
	JOBS_DELIVER(.in_flight = 4, .retry_ns = 20 * SECOND_NS, .retry_most_ns = 20 * SECOND_NS);
	jobs_append_due(0, "50s", 1);
	const uint64_t began_ms = now_ms();
	static const char *const words[] = {"retry later", "retry 30s", "release 40s"};
	for (uint64_t offset = 0; offset < 3; offset++)
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 1), words[offset]), 0);
	several_pass(&several, 1000);
	return began_ms;
}

static void expect_four(uint64_t began_ms)
{
	struct service_take *take = jobs_ask(0);
	several_pass(&several, began_ms + 20000 - JOBS_SLACK_MS - now_ms());
	assert_int_equal(take->state, SERVICE_TAKE_WAITING);
	several_pass(&several, 2000 + 2 * JOBS_SLACK_MS); /* with its jitter */
	assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
	assert_int_equal(jobs_ok(0, take), 0);
	expect_at(began_ms + 30000, 1, 2);
	expect_at(began_ms + 40000, 2, 1);
	expect_at(began_ms + 50000, 3, 1);
}

/* ---- Dates ---- */

static void a_date_follows_a_step_and_a_duration_does_not(void **state)
{
	jobs_found(1, 0);
	jobs_append_due(0, "30s", 1);
	append_date(*clock_of(0) + HOUR_NS, 1);
	const uint64_t began_ms = now_ms();
	step(0, HOUR_NS - 10 * SECOND_NS);
	expect_at(began_ms + 10000, 1, 1);
	expect_at(began_ms + 30000, 0, 1);
}

static void a_date_ignores_timestamps_that_are_ahead(void **state)
{
	jobs_found(1, 1);
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	step(0, -HOUR_NS / 2);
	append_date(*clock_of(0) + 20 * SECOND_NS, 1);
	jobs_append_due(0, "10s", 1);
	const uint64_t began_ms = now_ms();
	expect_at(began_ms + 10000, 2, 1);
	expect_at(began_ms + 20000, 1, 1);
}

static void a_date_that_a_fast_clock_has_passed_waits_after_the_correction(void **state)
{
	jobs_found(1, 0);
	const uint64_t date_ns = *clock_of(0) + 20 * SECOND_NS, began_ms = now_ms();
	step(0, HOUR_NS);
	append_date(date_ns, 1);
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 0);
	step(0, -HOUR_NS);
	expect_at(began_ms + 20000, 0, 1);
}

static void a_leader_whose_clock_leaps_alone_runs_nothing_early(void **state)
{
	jobs_found(3, 0);
	several_pass(&several, 1000);
	append_date(*clock_of(0) + 20 * SECOND_NS, 1);
	const uint64_t began_ms = now_ms();
	struct service_take *take = jobs_ask(1);
	step(0, HOUR_NS);
	jobs_append_due(0, "30s", 1);
	jobs_expect_after(take, 20000, 0, 1);
	assert_int_not_equal(several_lead(&several), 0);
	assert_int_equal(jobs_ok(1, take), 0);
	expect_at(began_ms + 30000, 1, 1);
}

/* ---- Durations ---- */

/* A snapshot does not say when a reader was last moved back, but a later replay of older entries does. */
static void an_old_move_that_a_replay_reveals_leaves_durations_alone(void **state)
{
	const uint64_t began_ms = put_off_four();
	readers_row(&several_cluster(&several, 0)->machine.logs.readers, jobs_reader)->rewound = 2;
	several_pass(&several, 1000);
	step(0, HOUR_NS);
	expect_four(began_ms);
}

static void durations_survive_a_step_and_then_a_restart(void **state)
{
	static const int64_t steps[] = {24 * HOUR_NS, -HOUR_NS / 2, 5 * SECOND_NS};
	const uint64_t began_ms = put_off_four();
	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		step(0, steps[i]);
		several_pass(&several, 2000);
	}
	jobs_restart();
	expect_four(began_ms);
}

static void inherited_durations_end_on_time_once_a_stale_clock_is_set(void **state)
{
	const uint64_t began_ms = put_off_four();
	several_pass(&several, 5000);
	step(0, -24 * HOUR_NS);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 4);
	several_pass(&several, 2000);
	step(0, 24 * HOUR_NS);
	expect_four(began_ms);
}

static void inherited_durations_take_their_whole_length_at_most(void **state)
{
	put_off_four();
	step(0, -24 * HOUR_NS);
	jobs_restart();
	expect_four(now_ms());
}

static void a_wake_outlasts_restarts_with_a_stale_clock(void **state)
{
	put_off_four();
	step(0, -24 * HOUR_NS);
	jobs_restart();
	several_pass(&several, 60000);
	assert_int_equal(COMMAND(0, WAKE, .offset = 3), 1);
	jobs_restart();
	const uint64_t began_ms = now_ms();
	jobs_take(0, 3, 1);
	assert_in_range(now_ms() - began_ms, 0, 10000);
}

static void a_rewrite_under_a_stale_clock_keeps_the_stored_times(void **state)
{
	const uint64_t began_ms = put_off_four();
	step(0, -24 * HOUR_NS);
	jobs_restart();
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 4);
	struct queue *queue = queue_find(several_cluster(&several, 0), jobs_reader, NULL);
	queue->agenda.damaged = true; /* starts a rewrite */
	several_pass(&several, 2000);
	assert_int_equal(queue_agenda(queue)->log.first_offset, 4);
	step(0, 24 * HOUR_NS);
	jobs_restart();
	expect_four(began_ms);
}

static void durations_count_from_the_append_if_the_first_worker_comes_after_steps(void **state)
{
	jobs_found(1, 0);
	const uint64_t began_ms = now_ms();
	for (unsigned i = 0; i < CLOCK_STEPS; i++) {
		jobs_append_due(0, "30s", 1);
		step(0, HOUR_NS);
		several_pass(&several, 1000);
	}
	for (uint64_t offset = 0; offset < CLOCK_STEPS; offset++)
		expect_at(began_ms + 30000 + offset * 1000, offset, 1);
}

static void more_steps_than_a_leader_remembers_make_nothing_early(void **state)
{
	jobs_found(1, 0);
	jobs_append_due(0, "30s", 1);
	const uint64_t began_ms = now_ms();
	for (unsigned i = 0; i < 3 * CLOCK_STEPS; i++) {
		step(0, HOUR_NS);
		many_fill(0, jobs_failed, 1, 10);
	}
	expect_at(began_ms + 30000, 0, 1);
}

/* ---- Delays ---- */

static void a_delay_ignores_a_step(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.delay_ns = 20 * SECOND_NS);
	const uint64_t began_ms = now_ms();
	several_pass(&several, 5000);
	append_date(*clock_of(0) + 10 * SECOND_NS, 1);
	several_pass(&several, 1000);
	step(0, HOUR_NS);
	expect_at(began_ms + 20000, 0, 1);
	expect_at(began_ms + 25000, 1, 1);
}

static void so_it_does_if_the_record_was_unreadable_for_a_moment(void **state)
{
	jobs_found(1, 1);
	JOBS_DELIVER(.delay_ns = 20 * SECOND_NS);
	const uint64_t began_ms = now_ms();
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_READ, 1, -EIO, FAULTY_ONWARD);
	const struct service_take *take = jobs_start(0, (struct service_take){0});
	several_settle(&several);
	faulty_disk_fail(several_member(&several, 0)->faulty, FAULTY_ANY, 0, 0, FAULTY_ONCE);
	step(0, HOUR_NS);
	several_pass(&several, began_ms + 19000 - now_ms());
	assert_int_equal(take->state, SERVICE_TAKE_WAITING);
	several_pass(&several, 2000);
	assert_int_equal(take->state, SERVICE_TAKE_IN_HAND);
}

static void due_times_hold_when_the_delay_is_lowered(void **state)
{
	jobs_found(1, 0);
	JOBS_DELIVER(.delay_ns = HOUR_NS);
	jobs_append_due(0, "10s", 1);
	append_date(*clock_of(0) + 20 * SECOND_NS, 1);
	const uint64_t began_ms = now_ms();
	several_pass(&several, 1000);
	JOBS_DELIVER(.in_flight = 2);
	expect_at(began_ms + 10000, 0, 1);
	expect_at(began_ms + 20000, 1, 1);
}

static void a_raised_delay_holds_waiting_jobs_until_they_are_woken(void **state)
{
	jobs_found(1, 0);
	JOBS_DELIVER(.in_flight = 2);
	jobs_append_due(0, "10s", 2);
	append_date(*clock_of(0) + 10 * SECOND_NS, 1);
	const uint64_t began_ms = now_ms();
	several_pass(&several, 1000);
	JOBS_DELIVER(.in_flight = 2, .delay_ns = 30 * SECOND_NS);
	assert_int_equal(COMMAND(0, WAKE, .offset = 0), 1);
	assert_int_equal(COMMAND(0, SKIP, .offset = 1), 0);
	assert_int_equal(jobs_ok(0, jobs_take(0, 0, 1)), 0);
	jobs_restart();
	expect_at(began_ms + 30000, 2, 1);
}

static void jobs_go_out_while_the_search_has_no_room_for_more(void **state)
{
	jobs_found(1, 0);
	JOBS_DELIVER(.in_flight = 2, .delay_ns = HOUR_NS);
	jobs_append_due(0, "30m", 1);
	jobs_append_due(0, "2h", 1);
	assert_int_equal(COMMAND(0, WAKE, .offset = 1), 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "retry later"), 0);
	uint32_t *all_jobs = &several_cluster(&several, 0)->queues.dispatch.jobs;
	*all_jobs += SERVICE_WAITING_MAX; /* of other queues */
	JOBS_DELIVER(.in_flight = 2);
	struct service_take *take = jobs_ask(0);
	several_pass(&several, 1000);
	*all_jobs -= SERVICE_WAITING_MAX;
	assert_true(take->state == SERVICE_TAKE_IN_HAND && take->offset == 1);
}

/* ---- Order ---- */

static void expect_in_order(unsigned count)
{
	for (uint64_t offset = 0; offset < count; offset++)
		assert_int_equal(jobs_ok(0, jobs_take(0, offset, 1)), 0);
}

static uint64_t (*steady_time_ns)(struct cluster_host *host);

/* On a real machine, a millisecond of the wall clock does not begin with one of the monotonic clock. */
static uint64_t running_time_ns(struct cluster_host *host)
{
	static uint64_t calls;
	return steady_time_ns(host) + calls++ % 7 * MS_NS / 4;
}

static void jobs_with_one_duration_keep_their_order(void **state)
{
	jobs_found(1, 0);
	struct cluster_host *host = several_cluster(&several, 0)->host;
	steady_time_ns = host->time_ns;
	host->time_ns = running_time_ns;
	jobs_append_due(0, "2s", 100);
	expect_in_order(100);
}

static void jobs_that_are_found_after_their_time_keep_the_order(void **state)
{
	jobs_found(1, 0);
	const uint64_t date_ns = *clock_of(0) + 5 * SECOND_NS;
	append_date(date_ns, 10);
	assert_int_equal(COMMAND(0, FIND_WAITING, .failing = rows), 10);
	append_date(date_ns, 10); /* without a worker, nothing searches these */
	several_pass(&several, 10000);
	expect_in_order(20);
}

/* ---- Dead letters ---- */

static void a_redriven_job_waits_for_the_rest_of_its_time(void **state)
{
	jobs_found(3, 2);
	JOBS_DELIVER(.in_flight = 4, .attempts = 9, .dead_letter = jobs_failed);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "release 40s"), 0);
	assert_int_equal(jobs_say(0, jobs_take(0, 1, 1), "release 14s"), 0);
	const uint64_t began_ms = now_ms();
	assert_int_equal(MANY(0, RETAIN, .log = jobs_log, .retain = {.time_ns = 5 * SECOND_NS}), 0);
	several_pass(&several, 15000);
	assert_int_equal(many_log(0, jobs_failed).next_offset, 2);
	assert_int_equal(MANY(0, RETAIN, .log = jobs_log), 0);
	struct service_redrive redrive = {.from = jobs_failed, .end = 2};
	assert_int_equal(COMMAND(1, REDRIVE, .redrive = &redrive), 0);
	assert_int_equal(redrive.sent, 2);
	assert_int_equal(jobs_ok(0, jobs_take(0, 3, 1)), 0);
	several_elect(&several, 1);
	expect_at(began_ms + 40000, 2, 1);
}

/* ---- The brake ---- */

/* Fails first attempts until the brake holds. */
static void fail_until_braked(uint64_t first)
{
	for (uint64_t offset = first; offset < first + SERVICE_BRAKE_FAILURES; offset++)
		assert_int_equal(jobs_say(0, jobs_take(0, offset, 1), "retry later"), 0);
}

static void the_brake_probes_the_job_that_became_due_last(void **state)
{
	jobs_found(1, 0);
	JOBS_DELIVER(.in_flight = 4, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	jobs_append_due(0, "1h", 1);
	jobs_append_due(0, "5s", 1);
	jobs_append_due(0, "2s", 600);
	jobs_append_due(0, "2s", 600);
	fail_until_braked(2);
	struct service_take *take = jobs_ask(0);
	jobs_expect_after(take, SERVICE_PROBE_MS, 1, 1);
	assert_int_equal(jobs_ok(0, take), 0);
	jobs_take(0, 2 + SERVICE_BRAKE_FAILURES, 1);
}

static void bad_records_do_not_use_up_the_probes_of_due_jobs(void **state)
{
	jobs_found(1, 0);
	JOBS_DELIVER(.in_flight = 4, .retry_ns = HOUR_NS, .retry_most_ns = HOUR_NS);
	jobs_append_due(0, "5s", 1);
	jobs_fill(SERVICE_BRAKE_FAILURES + 64);
	fail_until_braked(1);
	jobs_expect_after(jobs_ask(0), 5000, 0, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_date_follows_a_step_and_a_duration_does_not),
		several_test(a_date_ignores_timestamps_that_are_ahead),
		several_test(a_date_that_a_fast_clock_has_passed_waits_after_the_correction),
		several_test(a_leader_whose_clock_leaps_alone_runs_nothing_early),
		several_test(an_old_move_that_a_replay_reveals_leaves_durations_alone),
		several_test(durations_survive_a_step_and_then_a_restart),
		several_test(inherited_durations_end_on_time_once_a_stale_clock_is_set),
		several_test(inherited_durations_take_their_whole_length_at_most),
		several_test(a_wake_outlasts_restarts_with_a_stale_clock),
		several_test(a_rewrite_under_a_stale_clock_keeps_the_stored_times),
		several_test(durations_count_from_the_append_if_the_first_worker_comes_after_steps),
		several_test(more_steps_than_a_leader_remembers_make_nothing_early),
		several_test(a_delay_ignores_a_step),
		several_test(so_it_does_if_the_record_was_unreadable_for_a_moment),
		several_test(due_times_hold_when_the_delay_is_lowered),
		several_test(a_raised_delay_holds_waiting_jobs_until_they_are_woken),
		several_test(jobs_go_out_while_the_search_has_no_room_for_more),
		several_test(jobs_with_one_duration_keep_their_order),
		several_test(jobs_that_are_found_after_their_time_keep_the_order),
		several_test(a_redriven_job_waits_for_the_rest_of_its_time),
		several_test(the_brake_probes_the_job_that_became_due_last),
		several_test(bad_records_do_not_use_up_the_probes_of_due_jobs),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
