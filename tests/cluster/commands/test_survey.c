/* The activity of readers, as each member tells it. */
#include "cluster/queue/crews.h"
#include "service/readers/letters.h"
#include "tests/cluster/queue/jobs.h"

#include <limits.h>

#define SECOND_NS UINT64_C(1000000000)
#define UNKNOWN SERVICE_NOT_KNOWN

static struct service_activity known(size_t at, uint32_t id)
{
	struct service_reader reader;
	assert_int_equal(service_reader(many_service(at), id, &reader), 0);
	return service_activity(many_service(at), &reader);
}

static struct service_activity survey(size_t at)
{
	assert_true(MANY(at, FIND_READERS, .log = jobs_log, .survey = true) >= 0);
	return known(at, jobs_reader);
}

static void expect_crew(size_t at, int64_t workers, int64_t in_flight)
{
	const struct service_activity activity = survey(at);
	assert_int_equal(activity.workers, workers);
	assert_int_equal(activity.in_flight, in_flight);
}

/* In whole seconds, by the member's clock. */
static void expect_age(size_t at, int64_t age_s)
{
	assert_int_equal(survey(at).age_ms / 1000, age_s);
}

/* A figure of the only reader; UNKNOWN if it has no sample. */
static int64_t metric(size_t at, const char *name)
{
	static struct service_figure figures[SERVICE_FIGURES_MAX];
	const size_t count = service_figures(many_service(at), figures);
	for (size_t i = 0; i < count; i++)
		if (strcmp(figures[i].name, name) == 0)
			return (int64_t)figures[i].value;
	return UNKNOWN;
}

static void every_member_counts_workers_and_their_records(void **state)
{
	jobs_found(3, 2);
	expect_crew(1, 0, 0);
	JOBS_DELIVER(.in_flight = 4);
	struct service_take *first = jobs_take(1, 0, 1), *second = jobs_take(2, 1, 1), *idle = jobs_ask(0);
	for (size_t at = 0; at < 3; at++)
		expect_crew(at, 3, 2);
	assert_int_equal(metric(0, "reader_in_flight_records"), 2);
	assert_int_equal(metric(1, "reader_in_flight_records"), UNKNOWN); /* its survey may be old */
	jobs_end(0, idle, SERVICE_TAKE_UNSEEN);
	assert_int_equal(jobs_ok(1, first), 0);
	jobs_end(2, second, SERVICE_TAKE_FAILED);
	for (size_t at = 0; at < 3; at++) {
		expect_crew(at, 0, 0);
		assert_int_equal(survey(at).failing, 1);
	}
}

static void expect_outcomes(uint32_t done, uint32_t failed)
{
	for (size_t at = 0; at < 3; at++) {
		const struct service_outcomes outcomes = survey(at).outcomes;
		assert_true(outcomes.known);
		assert_int_equal(outcomes.done, done);
		assert_int_equal(outcomes.failed, failed);
	}
}

static void outcomes_are_counted_until_the_term_ends(void **state)
{
	jobs_found(3, 3);
	assert_false(survey(1).outcomes.known);
	assert_int_equal(jobs_ok(1, jobs_take(1, 0, 1)), 0);
	several_pass(&several, 60000); /* the leader frees the idle queue */
	expect_outcomes(1, 0);
	JOBS_DELIVER(.in_flight = 4);
	assert_int_equal(jobs_say(1, jobs_take(1, 1, 1), "retry 1h"), 0);
	assert_int_equal(jobs_say(1, jobs_take(1, 2, 1), "release 1h"), 0);
	assert_int_equal(MANY(0, SKIP, .log = jobs_log, .reader = jobs_reader, .offset = 1), 0);
	expect_outcomes(1, 1);
	several_elect(&several, 1);
	several_pass(&several, 5000);
	expect_outcomes(0, 0);
}

static void ignore(struct service_hold *hold, void *arg)
{
}

static void a_holder_is_a_worker_until_its_member_is_gone(void **state)
{
	jobs_found(3, 0);
	struct service_hold hold = {.reader = jobs_reader, .token = 7};
	assert_int_equal(service_hold(many_service(2), &hold, ignore, NULL), 0);
	several_pass(&several, 5000);
	assert_true(hold.held);
	expect_crew(1, 1, 0);
	several_isolate(&several, 2, true);
	several_pass(&several, 5000);
	expect_crew(1, 0, 0);
	service_release(many_service(2), &hold, false);
}

static void a_new_leader_does_not_count_before_it_has_heard_of_the_takes(void **state)
{
	jobs_found(3, 1);
	jobs_take(2, 0, 1);
	several_lose(&several, 2, MESSAGE_TAKES, UINT_MAX);
	several_elect(&several, 1);
	expect_crew(0, UNKNOWN, UNKNOWN);
	expect_crew(1, UNKNOWN, UNKNOWN);
	several.filter = NULL;
	several_pass(&several, 4000);
	expect_crew(0, 1, 1);
}

/* Gives the question a type that no version knows. */
static bool as_an_older_leader(struct several *all, size_t from, size_t to, struct message *message)
{
	static const unsigned char strange[CONTROL_SIZE] = {2, 0, 0, 0, 200};
	if (message->type == MESSAGE_CONTROL && message->size == sizeof strange)
		message->data = strange;
	return false;
}

static bool cut_a_row(struct several *all, size_t from, size_t to, struct message *message)
{
	message->size -= message->type == MESSAGE_RESULT && message->size == (size_t)2 * CREWS_ROW_SIZE;
	return false;
}

static void what_the_leader_does_not_tell_is_not_known(void **state)
{
	jobs_found(3, 1);
	jobs_take(2, 0, 1);
	for (unsigned fault = 0; fault < 3; fault++) {
		several.filter = NULL;
		expect_crew(1, 1, 1);
		several.filter = fault == 0 ? as_an_older_leader : cut_a_row;
		if (fault == 2)
			several_lose(&several, 1, MESSAGE_CONTROL, 1);
		expect_crew(1, UNKNOWN, UNKNOWN);
		assert_true(known(1, jobs_reader).age_ms >= 0);
	}
}

static void expect_ages(int64_t age_s)
{
	for (size_t at = 0; at < 3; at++) {
		assert_true(survey(at).age_ms >= 0);
		expect_age(at, age_s);
	}
}

static void a_scheduled_job_has_no_age_before_it_is_due(void **state)
{
	jobs_found(3, 1);
	assert_int_equal(jobs_say(1, jobs_take(1, 0, 1), "release 60s"), 0);
	several_pass(&several, 10200);
	expect_ages(0);
	assert_int_equal(survey(2).waiting, 1);
	assert_int_equal(metric(0, "reader_age_seconds"), 0);
	assert_int_equal(metric(1, "reader_age_seconds"), UNKNOWN);

	/* It hides neither a new record, nor a worker that hangs. */
	many_fill(0, jobs_log, 1, 100);
	several_pass(&several, 10000);
	expect_ages(10);
	struct service_take *take = jobs_take(2, 1, 1);
	several_pass(&several, 20000);
	expect_ages(20);
	assert_int_equal(jobs_ok(2, take), 0);
	expect_ages(0);

	several_elect(&several, 1);
	several_pass(&several, 5000);
	expect_ages(0);
	several_pass(&several, 115000);
	assert_in_range(survey(0).age_ms, 100000, 110000); /* the election has taken some time */
}

static void the_metrics_stay_with_a_failing_job_until_it_is_done_or_put_off(void **state)
{
	jobs_found(1, 3);
	JOBS_DELIVER(.in_flight = 4);
	struct service_take *first = jobs_take(0, 0, 1), *second = jobs_take(0, 1, 1), *third = jobs_take(0, 2, 1);
	assert_int_equal(metric(0, "reader_failing_offset"), UNKNOWN);
	assert_int_equal(jobs_say(0, second, "retry 1s"), 0);
	assert_int_equal(metric(0, "reader_failing_offset"), 1);
	assert_int_equal(jobs_say(0, first, "retry 1h"), 0);
	assert_int_equal(jobs_say(0, third, "retry 2s"), 0);
	several_pass(&several, 3000);
	second = jobs_take(0, 1, 2);
	assert_int_equal(jobs_say(0, jobs_take(0, 2, 2), "retry 1s"), 0);
	assert_int_equal(metric(0, "reader_failing_offset"), 1);
	assert_int_equal(jobs_ok(0, second), 0);
	assert_int_equal(metric(0, "reader_failing_offset"), 2); /* it has the most failures */
	several_pass(&several, 2000);
	assert_int_equal(jobs_say(0, jobs_take(0, 2, 3), "release 10s"), 0);
	assert_int_equal(metric(0, "reader_failing_offset"), 2);
	several_pass(&several, 11000);
	assert_int_equal(jobs_say(0, jobs_take(0, 2, 3), "release 1h"), 0);
	assert_int_equal(metric(0, "reader_failing_offset"), 0);
	several_pass(&several, 1000);
	assert_int_equal(metric(0, "reader_scheduled_records"), 1);
}

static void a_holder_ignores_due_times_and_so_does_its_age(void **state)
{
	jobs_found(1, 1);
	assert_int_equal(jobs_say(0, jobs_take(0, 0, 1), "release 1h"), 0);
	struct service_hold hold = {.reader = jobs_reader, .token = 7};
	assert_int_equal(service_hold(many_service(0), &hold, ignore, NULL), 0);
	several_pass(&several, 10000);
	assert_true(hold.held);
	expect_age(0, 10);
	service_release(many_service(0), &hold, false);
}

static void the_age_is_that_of_the_oldest_unhandled_record_less_the_delay(void **state)
{
	jobs_found(1, 1);
	for (unsigned i = 0; i < 2; i++) {
		several_pass(&several, 10000);
		many_fill(0, jobs_log, 1, 100);
	}
	several_pass(&several, 10000);
	expect_age(0, 30);
	assert_int_equal(MANY(0, TRIM, .log = jobs_log, .offset = 1), 0);
	assert_int_equal(metric(0, "reader_age_seconds"), 20);
	assert_int_equal(MANY(0, SKIP, .log = jobs_log, .reader = jobs_reader, .offset = 1), 0);
	expect_age(0, 10);
	JOBS_DELIVER(.delay_ns = 4 * SECOND_NS);
	expect_age(0, 6);
	JOBS_DELIVER(.delay_ns = 60 * SECOND_NS);
	assert_int_equal(survey(0).age_ms, 0);
	JOBS_DELIVER(.in_flight = 1);
	several_member(&several, 0)->host.time_ns -= 30 * SECOND_NS;
	assert_int_equal(survey(0).age_ms, 0);
	several_member(&several, 0)->host.time_ns += 30 * SECOND_NS;
	assert_int_equal(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 3), 0);
	assert_int_equal(survey(0).age_ms, 0);
}

static void a_disk_that_hangs_costs_only_the_age_and_one_read(void **state)
{
	jobs_found(3, 1);
	several_pass(&several, 5000);
	struct member *member = several_member(&several, 1);
	memory_disk_set_resident(member->memory, 0, 0);
	several.stalled[1] = true;
	for (unsigned i = 0; i < 2; i++) {
		expect_crew(1, 0, 0);
		assert_int_equal(known(1, jobs_reader).age_ms, UNKNOWN);
		assert_int_equal(metric(1, "reader_age_seconds"), UNKNOWN);
		assert_int_equal(member->host.read_count, 1);
	}
	several.stalled[1] = false;
	several_settle(&several);
	several.stalled[1] = true; /* the time is kept */
	assert_true(survey(1).age_ms >= 5000);
	assert_int_equal(member->host.read_count, 0);
	several.stalled[1] = false;
}

static void more_readers_than_one_turn_reads_all_get_their_age(void **state)
{
	uint32_t ids[2 * SURVEY_READS_MAX + 1];
	const size_t count = sizeof ids / sizeof ids[0];
	jobs_found(1, 2);
	for (size_t i = 0; i < count; i++) {
		char name[16];
		snprintf(name, sizeof name, "r%zu", i);
		ids[i] = (uint32_t)MANY(0, CREATE_READER, .log = jobs_log, .name = name);
	}
	several_pass(&several, 5000);
	for (unsigned cold = 0; cold < 2; cold++) {
		for (size_t i = 0; cold && i < count; i++)
			assert_int_equal(MANY(0, MOVE_READER, .log = jobs_log, .reader = ids[i], .offset = 1), 0);
		several_pass(&several, SERVICE_SURVEY_MS + 1);
		if (cold)
			memory_disk_set_resident(several_member(&several, 0)->memory, 0, 0);
		survey(0);
		for (size_t i = 0; i < count; i++)
			assert_true(known(0, ids[i]).age_ms >= 5000);
	}
}

static void dead_letters_wait_until_they_are_redriven_or_trimmed(void **state)
{
	jobs_found(1, 1);
	many_fill(0, jobs_failed, 5, 100);
	assert_int_equal(survey(0).dead, 0);
	JOBS_DELIVER(.attempts = 1, .dead_letter = jobs_failed);
	assert_int_equal(MANY(0, TRIM, .log = jobs_failed, .offset = 1), 0);
	assert_int_equal(survey(0).dead, 4);
	assert_true(MANY(0, CREATE_READER, .log = jobs_failed, .name = SERVICE_REDRIVE_READER, .offset = 3) > 0);
	assert_int_equal(survey(0).dead, 2);
	assert_int_equal(metric(0, "reader_dead_records"), 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(every_member_counts_workers_and_their_records),
		several_test(outcomes_are_counted_until_the_term_ends),
		several_test(a_holder_is_a_worker_until_its_member_is_gone),
		several_test(a_new_leader_does_not_count_before_it_has_heard_of_the_takes),
		several_test(what_the_leader_does_not_tell_is_not_known),
		several_test(a_scheduled_job_has_no_age_before_it_is_due),
		several_test(the_metrics_stay_with_a_failing_job_until_it_is_done_or_put_off),
		several_test(a_holder_ignores_due_times_and_so_does_its_age),
		several_test(the_age_is_that_of_the_oldest_unhandled_record_less_the_delay),
		several_test(a_disk_that_hangs_costs_only_the_age_and_one_read),
		several_test(more_readers_than_one_turn_reads_all_get_their_age),
		several_test(dead_letters_wait_until_they_are_redriven_or_trimmed),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
