/* Handing leadership over while the log is written to, and where it cannot be done; changes that wait their turn. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

/* Appends at all members, none waiting for another, until the transfer is answered. Returns how long that took. */
static uint64_t transfer_under_appends(size_t from, size_t to)
{
	enum { APPENDS = 400 };
	static struct sent sent[APPENDS];
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[to].id}};
	uint64_t began_ms = several_member(&several, 0)->host.now_ms;
	memset(sent, 0, sizeof sent);
	for (size_t i = 0; i < APPENDS; i++) {
		member_send_text(several_member(&several, i % 3), &sent[i], "x");
		for (unsigned steps = 0; steps < 3; steps++)
			several_step(&several);
		if (i == 50 + from)
			several_tell(&several, from, &told);
	}
	while (told.answers == 0)
		several_pass(&several, 1);
	assert_int_equal(told.command.status, 0);
	uint64_t took_ms = several_member(&several, 0)->host.now_ms - began_ms;
	for (size_t i = 0; i < APPENDS; i++)
		assert_int_equal(several_answer(&several, &sent[i]), 0);
	return took_ms;
}

static void leadership_moves_while_everybody_appends(void **state)
{
	several_found(&several, 3);
	for (size_t i = 0; i < 9; i++) {
		assert_true(transfer_under_appends(i % 3, (i + 1) % 3) < CLUSTER_ELECTION_MS);
		assert_int_equal(several_lead(&several), (i + 1) % 3);
	}
	several_expect_equal(&several);
}

static void leadership_moves_to_one_that_is_writing_still(void **state)
{
	several_found(&several, 3);
	struct sent sent[3] = {0};
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[2].id}};
	several.stalled[2] = true;
	for (size_t i = 0; i < 3; i++) {
		member_send_text(several_member(&several, 0), &sent[i], "x");
		several_settle(&several);
	}
	several_tell(&several, 0, &told);
	several_settle(&several);
	assert_int_equal(told.answers, 0);
	/* It has one entry on disk, and says so, before the others. */
	struct host *host = &several_member(&several, 2)->host;
	assert_true(host_run_write(host) && host_end_write(host));
	several_settle(&several);
	assert_int_equal(told.answers, 0);
	several.stalled[2] = false;
	several_settle(&several);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, 0);
	assert_int_equal(several_lead(&several), 2);
}

static void leadership_waits_for_one_that_is_far_behind_but_not_for_one_that_is_away(void **state)
{
	several_found(&several, 3);
	several_isolate(&several, 2, true);
	for (size_t i = 0; i < 100; i++)
		several_append(&several, 0, "x");
	several_pass(&several, 3000);
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[2].id}};
	several_tell(&several, 0, &told);
	several_settle(&several);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -EHOSTUNREACH);
	/* It is there again, and its disk does nothing. */
	several.stalled[2] = true;
	several_isolate(&several, 2, false);
	several_pass(&several, 1000);
	several_tell(&several, 1, &told);
	several_pass(&several, CLUSTER_DEADLINE_MS / 2 - CHECK_MS);
	several_append(&several, 0, "goes on meanwhile");
	assert_int_equal(told.answers, 0);
	several_pass(&several, (uint64_t)2 * CHECK_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -EAGAIN);
	/* It catches up in time. */
	several_tell(&several, 0, &told);
	several_pass(&several, 1000);
	several.stalled[2] = false;
	several_pass(&several, 1000);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, 0);
	assert_int_equal(several_lead(&several), 2);
}

static void a_transfer_that_waits_is_refused_when_its_leader_goes(void **state)
{
	several_found(&several, 3);
	several.stalled[2] = true;
	for (size_t i = 0; i < 100; i++)
		several_append(&several, 0, "x");
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[2].id}};
	several_tell(&several, 1, &told);
	several_settle(&several);
	assert_int_equal(several_transfer(&several, 0, 1), 0);
	several_settle(&several);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -EAGAIN);
	several.stalled[2] = false;
}

static bool lose_entries_of_node_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return from == 1 && message->type == MESSAGE_APPEND && message->size > 0;
}

static void a_transfer_waits_for_a_leader_that_is_not_ready(void **state)
{
	several_found(&several, 3);
	several.filter = lose_entries_of_node_1;
	assert_int_equal(several_transfer(&several, 0, 1), 0);
	several_pass(&several, (uint64_t)2 * CLUSTER_HEARTBEAT_MS);
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[2].id}};
	several_tell(&several, 2, &told);
	several_settle(&several);
	assert_false(cluster_ready(several_cluster(&several, 1)));
	assert_non_null(several_cluster(&several, 1)->requests.changes);
	several.filter = NULL;
	several_pass(&several, (uint64_t)2 * CLUSTER_ELECTION_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, 0);
	assert_int_equal(several_lead(&several), 2);
}

/* Of five voters, node 4 is to become a standby, and then node 3. The first change cannot commit yet. */
static void change_two_at_once(struct told told[2], size_t at)
{
	several_found(&several, 5);
	several.stalled[2] = several.stalled[3] = several.stalled[4] = true;
	for (size_t i = 0; i < 2; i++) {
		told[i].command = (struct service_command){
			.kind = SERVICE_SET_ROLE, .member = several.nodes[4 - i].id, .role = SERVICE_STANDBY};
		several_tell(&several, at, &told[i]);
		several_settle(&several);
	}
}

static void a_change_waits_for_the_one_under_way_and_is_made_once(void **state)
{
	struct told told[2] = {0};
	change_two_at_once(told, 0);
	several_pass(&several, (uint64_t)4 * CLUSTER_ELECTION_MS); /* it is repeated meanwhile */
	assert_int_equal(told[0].answers + told[1].answers, 0);
	memset(several.stalled, 0, sizeof several.stalled);
	several_settle(&several);
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(told[i].answers, 1);
		assert_int_equal(told[i].command.status, 0);
		assert_int_equal(several_role(&several, 0, 4 - i), SERVICE_STANDBY);
	}
	assert_int_equal(several_cluster(&several, 0)->requests.count, 0);
}

static void a_change_that_has_waited_for_half_its_deadline_is_refused_for_good(void **state)
{
	struct told told[2] = {0};
	change_two_at_once(told, 1);
	several_pass(&several, CLUSTER_DEADLINE_MS / 2 + CHECK_MS);
	assert_int_equal(told[1].answers, 1);
	assert_int_equal(told[1].command.status, -EBUSY);
	memset(several.stalled, 0, sizeof several.stalled);
	several_pass(&several, 1000);
	assert_int_equal(several_role(&several, 0, 4), SERVICE_STANDBY);
	assert_int_equal(several_role(&several, 0, 3), SERVICE_VOTER);
}

static void a_handover_that_comes_to_nothing_is_told_after_an_elections_time(void **state)
{
	several_found(&several, 3);
	several.stalled[2] = true;
	struct sent sent = {0};
	member_send_text(several_member(&several, 0), &sent, "x");
	several_settle(&several);
	struct told told = {.command = {.kind = SERVICE_TRANSFER, .member = several.nodes[2].id}};
	several_tell(&several, 0, &told);
	several_pass(&several, CLUSTER_ELECTION_MS + CLUSTER_HEARTBEAT_MS + CHECK_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, -ETIMEDOUT);
	several_append(&several, 1, "goes on");
	several.stalled[2] = false;
}

static void a_leader_that_is_to_stop_waits_for_the_next_one_and_no_longer(void **state)
{
	several_found(&several, 3);
	assert_false(cluster_leave(several_cluster(&several, 1)));
	assert_true(cluster_leave(several_cluster(&several, 0)));
	unsigned waited_ms = 0;
	for (; cluster_leave(several_cluster(&several, 0)); waited_ms++)
		several_pass(&several, 1);
	assert_true(waited_ms < CLUSTER_ELECTION_MS);
	/* The others are gone: it comes to nothing. */
	const size_t leader = several_lead(&several);
	assert_int_not_equal(leader, 0);
	several_isolate(&several, leader, true);
	assert_true(cluster_leave(several_cluster(&several, leader)));
	several_pass(&several, (uint64_t)4 * CLUSTER_ELECTION_MS);
	assert_false(cluster_leave(several_cluster(&several, leader)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(leadership_moves_while_everybody_appends),
		several_test(leadership_moves_to_one_that_is_writing_still),
		several_test(leadership_waits_for_one_that_is_far_behind_but_not_for_one_that_is_away),
		several_test(a_transfer_that_waits_is_refused_when_its_leader_goes),
		several_test(a_transfer_waits_for_a_leader_that_is_not_ready),
		several_test(a_change_waits_for_the_one_under_way_and_is_made_once),
		several_test(a_change_that_has_waited_for_half_its_deadline_is_refused_for_good),
		several_test(a_handover_that_comes_to_nothing_is_told_after_an_elections_time),
		several_test(a_leader_that_is_to_stop_waits_for_the_next_one_and_no_longer),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
