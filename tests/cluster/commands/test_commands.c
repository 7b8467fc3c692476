/* Commands: trim, retention, and what becomes of commands whose answers are lost or late. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

static uint64_t first_offset(size_t i)
{
	struct service_log state;
	service_log(several_member(&several, i)->service, SERVICE_DEFAULT_LOG, &state);
	return state.first_offset;
}

static void a_trim_hides_records_on_all_members(void **state)
{
	struct asked asked;
	several_found_warm(&several, 3);
	several_fill(&several, 0, 20, 3000);
	assert_int_equal(several_trim(&several, 1, 10), 0);
	/* The one that was asked has done it. */
	assert_int_equal(first_offset(1), 10);
	several_agree(&several);
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(first_offset(i), 10);
		assert_int_equal(member_ask(several_member(&several, i), &asked, SERVICE_RECORD, 9, 0), -ESTALE);
		assert_int_equal(member_read(several_member(&several, i), &asked, SERVICE_RECORD, 10, 0), 0);
		member_end(several_member(&several, i), &asked);
	}
	/* And so it stays. */
	assert_int_equal(several_trim(&several, 0, 5), 0);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_agree(&several);
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(first_offset(i), 10);
	several_expect_equal(&several);
}

static void a_trim_past_the_end_is_refused(void **state)
{
	several_found_warm(&several, 3);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(several_trim(&several, i, 4), -EINVAL);
		assert_int_equal(several_trim(&several, i, UINT64_MAX), -EINVAL);
		assert_int_equal(first_offset(i), 0);
	}
	assert_int_equal(several_trim(&several, 1, 3), 0);
	several_agree(&several);
	assert_int_equal(first_offset(0), 3);
	assert_int_equal(first_offset(2), 3);
	assert_int_equal(several_append(&several, 2, "after"), 3);
}

static void retention_is_the_same_on_all_members(void **state)
{
	struct told told = {
		.command = {.kind = SERVICE_RETAIN, .retain = {UINT64_C(1) << 40, UINT64_C(1) << 60}}};
	several_found_warm(&several, 3);
	assert_int_equal(several_command(&several, 1, &told), 0);
	several_agree(&several);
	for (size_t i = 0; i < 3; i++) {
		const struct machine *machine = &several_cluster(&several, i)->machine;
		assert_int_equal(machine->retain_bytes, UINT64_C(1) << 40);
		assert_int_equal(machine->retain_ns, UINT64_C(1) << 60);
	}
	several_expect_equal(&several);
}

static void a_command_whose_message_or_answer_is_lost_is_given_again(void **state)
{
	several_found_warm(&several, 3);
	for (unsigned i = 0; i < 2; i++) {
		struct told told = {.command = {.kind = SERVICE_TRIM, .offset = 1 + i}};
		several_lose(&several, i == 0 ? 1 : 0, i == 0 ? MESSAGE_CONTROL : MESSAGE_RESULT, UINT32_MAX);
		several_tell(&several, 1, &told);
		several_pass(&several, 1200);
		assert_int_equal(told.answers, 0);
		several.lost_count = 0;
		several_pass(&several, 1200);
		assert_int_equal(told.answers, 1);
		assert_int_equal(told.command.status, 0);
		assert_int_equal(first_offset(1), 1 + i);
	}
}

static void a_command_is_answered_once_the_member_has_done_it(void **state)
{
	struct told told = {.command = {.kind = SERVICE_TRIM, .offset = 2}};
	several_found_warm(&several, 3);
	several_lose(&several, 0, MESSAGE_APPEND, UINT32_MAX);
	several_tell(&several, 1, &told);
	/* The others' word is enough for the leader to say yes. */
	several.lost_count = 0;
	several.stalled[1] = true;
	several_pass(&several, 400);
	assert_int_equal(several_cluster(&several, 0)->machine.first_offset, 2);
	assert_int_equal(first_offset(0), 2);
	assert_int_equal(told.answers, 0);
	several.stalled[1] = false;
	several_pass(&several, 200);
	assert_int_equal(told.answers, 1);
	assert_int_equal(first_offset(1), 2);
}

static void a_command_without_a_leader_is_refused_at_its_deadline(void **state)
{
	struct told told = {.command = {.kind = SERVICE_TRIM, .offset = 2}};
	several_found_warm(&several, 3);
	several_isolate(&several, 1, true);
	several_pass(&several, 3000);
	several_tell(&several, 1, &told);
	several_pass(&several, CLUSTER_DEADLINE_MS - 2 * CHECK_MS);
	assert_int_equal(told.answers, 0);
	several_pass(&several, 4 * CHECK_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -EHOSTUNREACH);
}

static void a_command_that_was_sent_is_unknown_at_its_deadline_and_the_end_is_refused(void **state)
{
	struct told trimmed = {.command = {.kind = SERVICE_TRIM, .offset = 2}},
		    end = {.command = {.kind = SERVICE_END}};
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	several_tell(&several, 0, &trimmed);
	several_tell(&several, 0, &end);
	several_pass(&several, CLUSTER_DEADLINE_MS + 2 * CHECK_MS);
	assert_int_equal(trimmed.answers, 1);
	assert_int_equal(end.answers, 1);
	assert_int_equal(end.command.status, -EHOSTUNREACH);
}

static void a_transfer_that_was_sent_is_not_given_again(void **state)
{
	struct told told = {.command = {.kind = SERVICE_TRANSFER}};
	several_found_warm(&several, 3);
	told.command.member = several.nodes[2].id;
	several_lose(&several, 1, MESSAGE_CHANGE, UINT32_MAX);
	several_tell(&several, 1, &told);
	several_settle(&several);
	several.lost_count = 0;
	several_pass(&several, CLUSTER_DEADLINE_MS + 2 * CHECK_MS);
	assert_int_equal(several_lead(&several), 0);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -ETIMEDOUT);
}

static void a_transfer_to_one_that_is_gone_is_unknown_and_the_leader_leads_on(void **state)
{
	struct told told = {.command = {.kind = SERVICE_TRANSFER}};
	several_found_warm(&several, 3);
	told.command.member = several.nodes[2].id;
	several_kill(&several, 2);
	several_tell(&several, 0, &told);
	several_pass(&several, CLUSTER_DEADLINE_MS + 2 * CHECK_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -ETIMEDOUT);
	several_append(&several, 1, "goes on");
}

static void commands_that_meet_a_change_of_leader_are_done(void **state)
{
	struct told told[6];
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	for (unsigned i = 0; i < 6; i++) {
		told[i] = (struct told){.command = {.kind = SERVICE_RETAIN, .retain.bytes = (UINT64_C(1) << 40) + i}};
		several_tell(&several, i % 3, &told[i]);
	}
	several_pass(&several, 3000);
	several_isolate(&several, 0, false);
	several_pass(&several, 3000);
	for (unsigned i = 0; i < 6; i++) {
		assert_int_equal(told[i].answers, 1);
		assert_int_equal(told[i].command.status, 0);
	}
	several_expect_equal(&several);
}

static struct told again;

static void tell_again(struct service_command *command, void *arg)
{
	struct several_node *node = arg;
	if (again.answers++ == 0)
		assert_int_equal(service_command(node->member.service, command, tell_again, arg), 0);
}

static void a_callback_may_give_the_next_command(void **state)
{
	several_found_warm(&several, 2);
	for (size_t i = 0; i < 2; i++) {
		again = (struct told){.command = {.kind = SERVICE_TRIM, .offset = 1}};
		assert_int_equal(service_command(several_member(&several, i)->service, &again.command, tell_again,
		                                 &several.nodes[i]),
		                 0);
		several_pass(&several, 1000);
		assert_int_equal(again.answers, 2);
		assert_int_equal(again.command.status, 0);
	}
}

static void commands_do_not_overtake_older_ones(void **state)
{
	struct told told[20];
	several_found_warm(&several, 2);
	for (size_t member = 0; member < 2; member++) {
		for (size_t i = 0; i < 20; i++) {
			told[i] = (struct told){.command.kind = SERVICE_RETAIN};
			told[i].command.retain.bytes = (UINT64_C(1) << (40 + member)) + i;
			several_tell(&several, member, &told[i]);
		}
		several_pass(&several, 1000);
		for (size_t i = 0; i < 20; i++)
			assert_int_equal(told[i].answers, 1);
		assert_int_equal(several_cluster(&several, 0)->machine.retain_bytes, told[19].command.retain.bytes);
	}
}

static void count_stop(void *arg)
{
	(*(unsigned *)arg)++;
}

static bool lose_echoes(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_ECHO;
}

static void a_leader_that_stops_takes_nothing_more_and_the_next_one_does(void **state)
{
	struct told own = {.command = {.kind = SERVICE_END}}, late = own, other = own;
	struct sent sent = {0};
	unsigned stops = 0;
	several_found_warm(&several, 3);
	/* What it has been asked it answers before it stops. */
	several.filter = lose_echoes;
	several_tell(&several, 0, &own);
	several_settle(&several);
	cluster_stop(several_cluster(&several, 0), count_stop, &stops);
	several_tell(&several, 0, &late);
	assert_int_equal(late.refused, -ESHUTDOWN);
	several_tell(&several, 1, &other);
	member_send_text(several_member(&several, 2), &sent, "x");
	several_pass(&several, 1500);
	assert_int_equal(stops, 0);
	assert_int_equal(other.answers, 0);
	member_expect_pending(&sent);
	several.filter = NULL;
	several_pass(&several, 5000);
	assert_int_equal(own.answers, 1);
	assert_int_equal(own.command.status, 0);
	assert_int_equal(stops, 1);
	assert_int_equal(other.answers, 1);
	assert_int_equal(other.command.status, 0);
	member_expect_done(&sent, 3);
}

static void trims_free_segments_on_all_members(void **state)
{
	several_found_warm(&several, 3);
	several_fill(&several, 0, 60, 3000);
	several_agree(&several);
	assert_int_equal(several_trim(&several, 0, 55), 0);
	several_pass(&several, 1000);
	for (size_t i = 0; i < 3; i++) {
		struct log_tail base;
		log_base(several_cluster(&several, i)->log, &base);
		assert_true(base.entry > 30);
		assert_int_equal(core_base(several_cluster(&several, i)->core), base.entry);
	}
	for (size_t i = 0; i < 3; i++) {
		several_kill(&several, i);
		several_open(&several, i);
		several_lead(&several);
	}
	several_expect_equal(&several);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_trim_hides_records_on_all_members),
		several_test(a_trim_past_the_end_is_refused),
		several_test(retention_is_the_same_on_all_members),
		several_test(a_command_whose_message_or_answer_is_lost_is_given_again),
		several_test(a_command_is_answered_once_the_member_has_done_it),
		several_test(a_command_without_a_leader_is_refused_at_its_deadline),
		several_test(a_command_that_was_sent_is_unknown_at_its_deadline_and_the_end_is_refused),
		several_test(a_transfer_that_was_sent_is_not_given_again),
		several_test(a_transfer_to_one_that_is_gone_is_unknown_and_the_leader_leads_on),
		several_test(commands_that_meet_a_change_of_leader_are_done),
		several_test(a_callback_may_give_the_next_command),
		several_test(commands_do_not_overtake_older_ones),
		several_test(a_leader_that_stops_takes_nothing_more_and_the_next_one_does),
		several_test(trims_free_segments_on_all_members),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
