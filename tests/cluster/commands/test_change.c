/* Changes of single settings: the leader merges them, reports what they lift, and keeps retention behind delays. */
#include "tests/cluster/queue/jobs.h"

#define SECOND_NS UINT64_C(1000000000)
#define RETAIN(at, ...) MANY(at, RETAIN, .log = jobs_log, __VA_ARGS__)
#define DELIVER(at, ...) MANY(at, DELIVERY, .log = jobs_log, .reader = jobs_reader, __VA_ARGS__)
#define KEEP(at, value) MANY(at, KEEP_READER, .log = jobs_log, .reader = jobs_reader, .on = (value))

static struct told change(unsigned settings, struct service_delivery delivery)
{
	return (struct told){.command = {.kind = SERVICE_DELIVERY,
	                                 .log = jobs_log,
	                                 .reader = jobs_reader,
	                                 .delivery = delivery,
	                                 .kept = SERVICE_DELIVERY_ALL & ~settings}};
}

/* Node 1 knows nothing of the first command when it is asked for the second. Returns the status of that. */
static int race(struct told *at_leader, struct told *at_follower)
{
	several_tell(&several, 0, at_leader);
	const int status = several_command(&several, 1, at_follower);
	several_agree(&several);
	assert_true(at_leader->answers == 1 && at_leader->command.status == 0);
	return status;
}

static void concurrent_changes_of_a_retention_both_hold_at_every_level(void **state)
{
	several_found(&several, 3);
	for (uint64_t level = 1; level <= SERVICE_LEVEL_MAX; level++) {
		struct told bytes = {
			.command = {SERVICE_RETAIN, .retain.bytes = level << 30, .kept = SERVICE_RETAIN_AGE}};
		struct told age = {.command = {SERVICE_RETAIN, .retain.time_ns = level, .kept = SERVICE_RETAIN_BYTES}};
		assert_int_equal(MANY(0, RAISE, .level = level), level);
		assert_int_equal(race(&bytes, &age), 0);
		assert_true(many_log(2, 0).retain_bytes == level << 30 && many_log(2, 0).retain_ns == level);
		assert_true(age.command.retain.bytes == level << 30 && age.command.lifted == 0);
	}
}

static void concurrent_changes_of_a_delivery_both_hold(void **state)
{
	jobs_found(3, 0);
	JOBS_DELIVER(.in_flight = 4, .attempts = 2, .dead_letter = jobs_failed);
	struct told delay = change(SERVICE_DELIVERY_DELAY, (struct service_delivery){.delay_ns = SECOND_NS});
	struct told attempts = change(SERVICE_DELIVERY_ATTEMPTS, (struct service_delivery){.attempts = 9});
	assert_int_equal(race(&delay, &attempts), 0);
	const struct service_delivery found = jobs_seen(2).delivery;
	assert_true(found.in_flight == 4 && found.delay_ns == SECOND_NS && found.attempts == 9);
	assert_int_equal(found.dead_letter, jobs_failed);
}

static void the_leader_reports_a_lifted_setting_that_the_member_never_saw(void **state)
{
	jobs_found(3, 0);
	JOBS_DELIVER(.in_flight = 4);
	struct told timeout = change(SERVICE_DELIVERY_TIMEOUT, (struct service_delivery){.timeout_ns = SECOND_NS});
	struct told whole = change(SERVICE_DELIVERY_ALL, (struct service_delivery){.in_flight = 8});
	assert_int_equal(race(&timeout, &whole), 0);
	assert_int_equal(whole.command.lifted, SERVICE_DELIVERY_TIMEOUT);
}

static void attempts_are_refused_if_the_dead_letter_log_was_lifted_meanwhile(void **state)
{
	jobs_found(3, 0);
	JOBS_DELIVER(.attempts = 2, .dead_letter = jobs_failed);
	several_agree(&several);
	struct told lift = change(SERVICE_DELIVERY_ASIDE, (struct service_delivery){0});
	struct told attempts = change(SERVICE_DELIVERY_ATTEMPTS, (struct service_delivery){.attempts = 9});
	assert_int_equal(race(&lift, &attempts), -EINVAL);
	assert_int_equal(lift.command.lifted, SERVICE_DELIVERY_ASIDE);
	assert_int_equal(jobs_seen(1).delivery.attempts, 0);
}

static bool as_to_an_old_leader(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_CONTROL)
		message->request.sequence = 0;
	return false;
}

static void under_an_old_leader_the_member_merges(void **state)
{
	jobs_found(3, 0);
	JOBS_DELIVER(.in_flight = 4, .timeout_ns = SECOND_NS);
	several_agree(&several);
	several.filter = as_to_an_old_leader;
	struct told lift = change(SERVICE_DELIVERY_TIMEOUT, (struct service_delivery){0});
	assert_int_equal(several_command(&several, 1, &lift), 0);
	assert_int_equal(lift.command.lifted, SERVICE_DELIVERY_TIMEOUT);
	assert_true(jobs_seen(2).delivery.in_flight == 4 && jobs_seen(2).delivery.timeout_ns == 0);
}

static void retention_cannot_overtake_a_delay_whichever_is_set_first(void **state)
{
	jobs_found(3, 0);
	assert_int_equal(RETAIN(1, .retain.time_ns = 2 * SECOND_NS), 0);
	assert_int_equal(DELIVER(1, .delivery.delay_ns = 2 * SECOND_NS), -EINVAL);
	assert_int_equal(several_cluster(&several, 0)->machine.logs.level, CATALOG_LEVEL);
	assert_int_equal(DELIVER(1, .delivery.delay_ns = 2 * SECOND_NS - 1), 0);
	assert_int_equal(RETAIN(2, .retain.time_ns = SECOND_NS), -EINVAL);
	assert_int_equal(MANY(2, RETAIN, .log = jobs_failed, .retain.time_ns = SECOND_NS), 0);
	assert_int_equal(KEEP(1, true), 0);
	assert_int_equal(RETAIN(2, .retain.time_ns = SECOND_NS), 0);
	assert_int_equal(KEEP(1, false), -EINVAL);
	assert_int_equal(RETAIN(2, .retain.bytes = 1), 0);
	assert_int_equal(KEEP(1, false), 0);

	JOBS_DELIVER(.in_flight = 1);
	struct told age = {.command = {SERVICE_RETAIN, .log = jobs_log, .retain.time_ns = SECOND_NS}};
	struct told delay = change(SERVICE_DELIVERY_DELAY, (struct service_delivery){.delay_ns = 60 * SECOND_NS});
	struct clog_error cause;
	assert_int_equal(race(&age, &delay), -EINVAL);
	assert_true(service_explain(many_service(1), &delay.command, -EINVAL, &cause));
	assert_non_null(strstr(cause.text, "records would be deleted after 1s, but the reader"));
	assert_non_null(strstr(cause.text, "' delays them by 1m;"));
}

/* Gives what turning compact off has lifted of a retention with all limits. */
static unsigned uncompact(unsigned kept)
{
	struct told off = {.command = {SERVICE_COMPACT, .log = jobs_log, .kept = kept}};
	struct told limits = {
		.command = {SERVICE_RETAIN, .log = jobs_log, .retain = {1 << 20, 3600 * SECOND_NS, 1 << 30}}};
	assert_int_equal(RETAIN(1, .retain.bytes = 0), 0);
	assert_int_equal(MANY(1, COMPACT, .log = jobs_log, .on = true), 0);
	assert_int_equal(race(&limits, &off), 0);
	const struct service_log log = many_log(2, jobs_log);
	assert_true(!log.compact && log.cap == 1 << 30);
	assert_int_equal(log.retain_bytes == 0, off.command.lifted != 0);
	assert_int_equal(log.retain_ns == 0, off.command.lifted != 0);
	assert_int_equal(service_change_warning(many_service(1), &off.command) != NULL, kept == 0);
	return off.command.lifted;
}

static void a_cap_just_above_the_retention_warns_and_stops_no_trim(void **state)
{
	const struct service_command retain = {.kind = SERVICE_RETAIN, .retain = {.bytes = 10000, .cap = 11000}};
	several_found(&several, 1);
	assert_int_equal(many_command(0, retain), 0);
	assert_non_null(strstr(service_change_warning(many_service(0), &retain),
	                       "can reach its size cap before retention deletes"));
	many_fill(0, SERVICE_DEFAULT_LOG, 11, 1000);
	several_pass(&several, 2000);
	assert_int_equal(many_log(0, SERVICE_DEFAULT_LOG).first_offset, 1);
	assert_int_equal(MANY(0, RETAIN, .retain = {.bytes = 10000, .cap = 10000 + (1 << 20)}), 0);
	assert_null(service_change_warning(many_service(0), &retain));
}

static void turning_compact_off_lifts_only_a_retention_that_has_spared_keys(void **state)
{
	jobs_found(3, 2);
	assert_int_equal(uncompact(0), SERVICE_RETAIN_ALL);
	assert_int_equal(uncompact(SERVICE_RETAIN_ALL), 0);
	several.filter = as_to_an_old_leader;
	assert_int_equal(uncompact(0), 0);
	several.filter = NULL;
	assert_int_equal(MANY(1, EXPIRE_KEYS, .log = jobs_log, .on = true), 0);
	assert_int_equal(uncompact(0), 0);
	assert_int_equal(MANY(1, TRIM, .log = jobs_log, .offset = 2), 0);
	assert_int_equal(MANY(1, EXPIRE_KEYS, .log = jobs_log, .on = false), 0);
	assert_int_equal(uncompact(0), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(concurrent_changes_of_a_retention_both_hold_at_every_level),
		several_test(concurrent_changes_of_a_delivery_both_hold),
		several_test(the_leader_reports_a_lifted_setting_that_the_member_never_saw),
		several_test(attempts_are_refused_if_the_dead_letter_log_was_lifted_meanwhile),
		several_test(under_an_old_leader_the_member_merges),
		several_test(retention_cannot_overtake_a_delay_whichever_is_set_first),
		several_test(a_cap_just_above_the_retention_warns_and_stops_no_trim),
		several_test(turning_compact_off_lifts_only_a_retention_that_has_spared_keys),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
