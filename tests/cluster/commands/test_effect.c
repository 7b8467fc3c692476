/* Commands across a change of leader: one that has taken effect is not refused, and no old state decides one. */
#include "tests/cluster/queue/jobs.h"

static struct told told;
static struct message lost; /* the last result */

static bool lose_results(struct several *all, size_t from, size_t to, struct message *message)
{
	const bool is_result = to == 2 && message->type == MESSAGE_RESULT;
	if (is_result && message->result.number == told.command.transit.number)
		lost = *message;
	return is_result;
}

static bool lose_requests(struct several *all, size_t from, size_t to, struct message *message)
{
	return from == 2 && message->type == MESSAGE_CONTROL;
}

/* Node 2 asks for the command, and gets no answer from this leader. */
static void ask(struct service_command command, bool arrives)
{
	several_agree(&several);
	told = (struct told){.command = command};
	several.filter = arrives ? lose_results : lose_requests;
	several_tell(&several, 2, &told);
	several_pass(&several, 100);
	several.filter = lose_requests;
}

static bool is_answered(struct several *all, void *arg)
{
	return told.answers > 0;
}

static int answer_of_next_leader(void)
{
	several_elect(&several, 1);
	assert_int_equal(told.answers, 0);
	several.filter = NULL;
	several_await(&several, is_answered, NULL, "the answer");
	return told.command.status;
}

static struct service_command set_aside(void)
{
	return (struct service_command){.kind = SERVICE_DELIVERY,
	                                .log = jobs_log,
	                                .reader = jobs_reader,
	                                .delivery = {.attempts = 2, .dead_letter = jobs_failed}};
}

static void a_delivery_whose_dead_letter_log_has_gone_since_is_not_refused(void **state)
{
	jobs_found(3, 0);
	ask(set_aside(), true);
	assert_int_equal(jobs_seen(0).delivery.attempts, 2);
	JOBS_DELIVER(.in_flight = 2);
	assert_true(MANY(0, REMOVE_LOG, .log = jobs_failed) >= 0);
	assert_int_equal(answer_of_next_leader(), -ETIMEDOUT);
}

static void one_that_has_not_taken_effect_is(void **state)
{
	jobs_found(3, 0);
	ask(set_aside(), false);
	assert_true(MANY(0, REMOVE_LOG, .log = jobs_failed) >= 0);
	assert_int_equal(answer_of_next_leader(), -ENOENT);
}

static void a_spare_cannot_know_that(void **state)
{
	jobs_found(3, 0);
	assert_int_equal(several_set_role(&several, 0, 2, SERVICE_SPARE), 0);
	several_pass(&several, 2000);
	ask(set_aside(), true);
	JOBS_DELIVER(.in_flight = 2);
	assert_true(MANY(0, REMOVE_LOG, .log = jobs_failed) >= 0);
	assert_int_equal(answer_of_next_leader(), -ETIMEDOUT);
}

static void a_reader_that_has_lost_its_token_at_level_2_was_created(void **state)
{
	several_found(&several, 3);
	const uint32_t log = many_create(0, "orders");
	many_fill(0, log, 3, 10);
	ask((struct service_command){.kind = SERVICE_CREATE_READER, .log = log, .name = "billing"}, true);
	assert_true(MANY(0, TRIM, .log = log, .offset = 2) >= 0);
	assert_int_equal(MANY(0, RAISE, .level = 3), 3);
	struct service_reader reader;
	assert_int_equal(service_reader_find(many_service(0), log, "billing", &reader), 0);
	assert_int_equal(reader.skipped, 2);
	assert_int_equal(answer_of_next_leader(), 0);
	assert_int_equal(told.command.id, reader.id);
}

static void a_log_whose_name_another_has_taken_since_was_created(void **state)
{
	several_found(&several, 3);
	ask((struct service_command){.kind = SERVICE_CREATE_LOG, .name = "orders"}, true);
	const int64_t first = MANY(0, FIND_LOG, .name = "orders");
	assert_true(MANY(0, REMOVE_LOG, .log = (uint32_t)first) >= 0);
	many_create(0, "orders");
	assert_int_equal(answer_of_next_leader(), 0);
	assert_int_equal(told.command.id, first);
}

static void a_name_that_another_caller_has_taken_first_is_refused(void **state)
{
	several_found(&several, 3);
	ask((struct service_command){.kind = SERVICE_CREATE_LOG, .name = "orders"}, false);
	many_create(0, "orders");
	assert_int_equal(answer_of_next_leader(), -EEXIST);
}

static void a_late_refusal_does_not_count_once_the_next_leader_is_asked(void **state)
{
	several_found(&several, 3);
	const uint32_t log = many_create(0, "orders");
	many_fill(0, log, 1, 10);
	ask((struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log}, true);
	assert_int_equal(lost.result.status, -ENOTEMPTY);
	assert_true(MANY(0, TRIM, .log = log, .offset = 1) >= 0);
	several_elect(&several, 1);
	several_pass(&several, 100);
	several_forge(&several, 0, 2, &lost);
	several_pass(&several, 100);
	several.filter = NULL;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, 0);
}

static void a_leader_that_returns_does_not_refuse_what_another_has_done_meanwhile(void **state)
{
	several_found(&several, 3);
	const uint32_t log = many_create(0, "orders");
	many_fill(0, log, 1, 10);
	ask((struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log}, true);
	assert_int_equal(lost.result.status, -ENOTEMPTY);
	assert_true(MANY(0, TRIM, .log = log, .offset = 1) >= 0);
	several_elect(&several, 1);
	several.filter = lose_results;
	several_pass(&several, 1000);
	assert_int_equal(lost.result.status, 0);
	several_elect(&several, 0);
	several.filter = NULL;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, -ETIMEDOUT);
}

static bool answer_no_space(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_RESULT && message->result.number == told.command.transit.number)
		message->result = (struct message_result){.number = message->result.number, .status = -ENOSPC};
	return false;
}

static void a_move_that_has_taken_effect_is_not_refused_for_a_full_disk(void **state)
{
	jobs_found(3, 10);
	assert_true(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 5) >= 0);
	ask((struct service_command){.kind = SERVICE_MOVE_READER, .log = jobs_log, .reader = jobs_reader}, true);
	several_elect(&several, 1);
	several.filter = answer_no_space;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, -ETIMEDOUT);
}

static void a_skip_that_has_taken_effect_is_not_refused_either(void **state)
{
	jobs_found(3, 10);
	ask((struct service_command){.kind = SERVICE_SKIP, .log = jobs_log, .reader = jobs_reader}, true);
	assert_int_equal(jobs_seen(0).offset, 1);
	assert_true(MANY(0, MOVE_READER, .log = jobs_log, .reader = jobs_reader) >= 0);
	several_elect(&several, 1);
	several.filter = answer_no_space;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, -ETIMEDOUT);
}

static void a_trim_that_has_taken_effect_is_not_refused_either(void **state)
{
	jobs_found(3, 10);
	ask((struct service_command){.kind = SERVICE_TRIM, .log = jobs_log, .offset = 5}, true);
	assert_int_equal(many_log(0, jobs_log).first_offset, 5);
	several_elect(&several, 1);
	several.filter = answer_no_space;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, -ETIMEDOUT);
}

static void the_only_leader_that_was_asked_may_refuse_a_retry_for_a_full_disk(void **state)
{
	jobs_found(3, 10);
	ask((struct service_command){.kind = SERVICE_TRIM, .log = jobs_log, .offset = 5}, false);
	several.filter = answer_no_space;
	several_await(&several, is_answered, NULL, "the answer");
	assert_int_equal(told.command.status, -ENOSPC);
}

/* Node 1 is elected, and node 0 does not hear of it. */
static void depose(void)
{
	const struct cluster *old = several_cluster(&several, 0);
	const struct message stand = {.type = MESSAGE_TIMEOUT_NOW,
	                              .term = old->term,
	                              .timeout_now = {.last_entry = old->machine.entry, .last_term = old->term}};
	several_agree(&several);
	several.cut[1][0] = several.cut[2][0] = true;
	several_forge(&several, 0, 1, &stand);
	several_settle(&several);
	assert_true(cluster_ready(several_cluster(&several, 1)));
}

static int ask_deposed(struct service_command command)
{
	told = (struct told){.command = command};
	assert_true(cluster_ready(several_cluster(&several, 0)));
	several_tell(&several, 0, &told);
	several_settle(&several);
	several_isolate(&several, 0, false);
	several_pass(&several, 2000);
	assert_int_equal(told.answers, 1);
	return told.command.status;
}

static void a_deposed_leader_refuses_nothing_by_its_old_state(void **state)
{
	several_found(&several, 3);
	assert_true(MANY(0, RAISE, .level = SERVICE_LEVEL_MAX) >= 0);
	depose();
	assert_int_equal(MANY(1, COMPACT, .on = true), 0);
	assert_int_equal(ask_deposed((struct service_command){.kind = SERVICE_COMPACT_NOW}), 0);
}

static void a_deposed_leader_confirms_nothing_by_its_old_state(void **state)
{
	jobs_found(3, 10);
	const struct service_command forward = {
		.kind = SERVICE_MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 5, .only_forward = true};
	assert_true(many_command(0, forward) >= 0);
	depose();
	assert_true(MANY(1, MOVE_READER, .log = jobs_log, .reader = jobs_reader, .offset = 0) >= 0);
	assert_int_equal(ask_deposed(forward), 0);
	assert_int_equal(jobs_seen(1).offset, 5);
}

static void a_command_is_not_decided_again_while_its_refusal_waits_for_a_majority(void **state)
{
	jobs_found(3, 10);
	told = (struct told){.command = {.kind = SERVICE_TRIM, .log = jobs_log, .offset = 11}};
	several_lose(&several, 0, MESSAGE_ECHO, 1000);
	several_tell(&several, 1, &told);
	several_settle(&several);
	many_fill(0, jobs_log, 2, 10);
	several_pass(&several, 3000);
	several.lost_count = 0;
	several_pass(&several, 2000);
	assert_int_equal(told.command.status, -EINVAL);
	assert_int_equal(many_log(0, jobs_log).first_offset, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_move_that_has_taken_effect_is_not_refused_for_a_full_disk),
		several_test(a_skip_that_has_taken_effect_is_not_refused_either),
		several_test(a_trim_that_has_taken_effect_is_not_refused_either),
		several_test(the_only_leader_that_was_asked_may_refuse_a_retry_for_a_full_disk),
		several_test(a_leader_that_returns_does_not_refuse_what_another_has_done_meanwhile),
		several_test(a_deposed_leader_refuses_nothing_by_its_old_state),
		several_test(a_deposed_leader_confirms_nothing_by_its_old_state),
		several_test(a_command_is_not_decided_again_while_its_refusal_waits_for_a_majority),
		several_test(a_delivery_whose_dead_letter_log_has_gone_since_is_not_refused),
		several_test(one_that_has_not_taken_effect_is),
		several_test(a_spare_cannot_know_that),
		several_test(a_reader_that_has_lost_its_token_at_level_2_was_created),
		several_test(a_log_whose_name_another_has_taken_since_was_created),
		several_test(a_name_that_another_caller_has_taken_first_is_refused),
		several_test(a_late_refusal_does_not_count_once_the_next_leader_is_asked),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
