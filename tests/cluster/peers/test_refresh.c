/* What one member has acknowledged the others show: after a refresh, and soon without one. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/keys/keyed.h"

#define PATIENCE_MS ((uint64_t)REFRESH_ELECTIONS * CLUSTER_ELECTION_MS)

struct question {
	struct service_refresh refresh;
	size_t node;
	bool done;
	uint64_t end; /* that the member showed then */
};

static struct service *service_of(size_t i)
{
	return several_member(&several, i)->service;
}

static uint64_t end_at(size_t i)
{
	return member_next(several_member(&several, i));
}

static void refreshed(void *arg)
{
	struct question *asked = arg;
	assert_false(asked->done);
	asked->done = true;
	asked->end = end_at(asked->node);
}

static void ask(size_t i, struct question *asked)
{
	*asked = (struct question){.node = i};
	if (service_refresh(service_of(i), &asked->refresh, SERVICE_DEFAULT_LOG, refreshed, asked) == SERVICE_DONE)
		refreshed(asked);
}

static bool is_done(struct several *all, void *arg)
{
	return ((const struct question *)arg)->done;
}

static bool says_behind(size_t i)
{
	struct service_state state;
	struct service_health health;
	service_state(service_of(i), &state);
	service_health(&state, &health);
	return strstr(health.text, "reads may be stale") != NULL;
}

static uint64_t rounds_at(size_t i)
{
	return service_of(i)->rounds.number;
}

static int read_fresh(size_t i, uint64_t offset)
{
	struct service_read read = {.kind = SERVICE_STAT, .offset = offset, .fresh = true};
	const int rc = service_read(service_of(i), &read, NULL, NULL);
	assert_int_not_equal(rc, SERVICE_PENDING);
	if (rc == SERVICE_DONE)
		service_read_end(service_of(i), &read);
	return rc < 0 ? rc : read.status;
}

static unsigned announcements;

static bool count_announcements(struct several *all, size_t from, size_t to, struct message *message)
{
	announcements += message->type == MESSAGE_RESULT && message->result.number == 0;
	return false;
}

/* As with a leader of version 0.2.0. */
static bool lose_announcements(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_RESULT && message->result.number == 0;
}

static bool lose_questions(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_END;
}

/* ---- Refreshes ---- */

static void refreshes_share_a_round_and_show_what_was_acknowledged(void **state)
{
	static struct question asked[100];
	several_found_warm(&several, 3);
	several.filter = lose_announcements;
	several_append(&several, 0, "new");
	several_settle(&several);
	assert_int_equal(end_at(2), 3);
	for (size_t i = 0; i < 100; i++)
		ask(2, &asked[i]);
	several_settle(&several);
	for (size_t i = 0; i < 100; i++)
		assert_int_equal(asked[i].end, 4);
	assert_int_equal(rounds_at(2), 1);
	assert_int_equal(service_of(2)->rounds.unconfirmed, 0);
}

static struct message held;

static bool hold_answer(struct several *all, size_t from, size_t to, struct message *message)
{
	if (to == 2 && message->type == MESSAGE_RESULT && message->result.number != 0)
		held = *message;
	return to == 2 && message->type == MESSAGE_RESULT;
}

static void a_refresh_does_not_use_a_round_that_began_before_it(void **state)
{
	static struct question early, late;
	several_found_warm(&several, 3);
	several.filter = hold_answer;
	ask(2, &early);
	several_settle(&several);
	several_append(&several, 0, "new");
	several_settle(&several);
	ask(2, &late);
	several.filter = lose_announcements;
	several_forge(&several, 0, 2, &held);
	assert_int_equal(early.end, 3);
	several_await(&several, is_done, &late, "the second round");
	assert_int_equal(late.end, 4);
}

static void a_silent_leader_is_waited_for_once(void **state)
{
	static struct question first, second;
	several_found_warm(&several, 3);
	several.filter = lose_questions;
	ask(1, &first);
	several_pass(&several, PATIENCE_MS - CHECK_MS);
	assert_false(first.done || says_behind(1));
	several_pass(&several, (uint64_t)2 * CHECK_MS);
	assert_true(first.done && says_behind(1));
	several_pass(&several, 3 * PATIENCE_MS);
	ask(1, &second);
	assert_true(second.done);
	assert_int_equal(service_of(1)->rounds.unconfirmed, 2);
	assert_int_equal(second.refresh.freshness, SERVICE_UNCONFIRMED);
	assert_int_equal(read_fresh(1, 3), -ENOENT);
	/* It finds out by itself that the leader answers again. */
	several.filter = NULL;
	several_pass(&several, PATIENCE_MS);
	assert_false(says_behind(1));
	ask(1, &second);
	assert_false(second.done);
	several_settle(&several);
	assert_true(second.done);
}

static void a_member_that_becomes_a_spare_does_not_stay_behind(void **state)
{
	static struct question asked;
	struct service_state seen;
	several_found_warm(&several, 3);
	several.filter = lose_questions;
	ask(1, &asked);
	several_pass(&several, 2 * PATIENCE_MS);
	assert_true(says_behind(1));
	assert_int_equal(several_set_role(&several, 0, 1, SERVICE_SPARE), 0);
	several_pass(&several, 4 * PATIENCE_MS);
	service_state(service_of(1), &seen);
	assert_true(seen.spare);
	assert_false(seen.behind);
}

static void a_deposed_leader_confirms_nothing_and_then_answers_at_once(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	ask(0, &asked);
	several_await(&several, is_done, &asked, "the deadline");
	assert_int_equal(service_of(0)->rounds.unconfirmed, 1);
	several_append(&several, 1, "new");
	ask(0, &asked);
	assert_true(asked.done && says_behind(0));
	several_isolate(&several, 0, false);
	several_lead(&several);
	ask(0, &asked);
	several_await(&several, is_done, &asked, "the new leader's answer");
	assert_int_equal(asked.end, 4);
	assert_false(says_behind(0));
}

static bool lose_echoes(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_ECHO;
}

/* As with a follower of version 0.5.0. */
static bool lose_vouchers(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_END)
		message->request.sequence = 0;
	return lose_echoes(all, from, to, message);
}

/* Whether a member's refresh is confirmed before any time has passed. */
static bool is_confirmed_at(size_t i)
{
	static struct question asked[5];
	ask(i, &asked[i]);
	several_settle(&several);
	return asked[i].done && asked[i].refresh.freshness == SERVICE_CONFIRMED;
}

static void only_a_voter_that_vouches_spares_the_leader_its_round(void **state)
{
	several_found_warm(&several, 4);
	for (size_t i = 1; i < 4; i++)
		assert_int_equal(several_set_role(&several, 0, i, i < 3 ? SERVICE_VOTER : SERVICE_STANDBY), 0);
	several_agree(&several);
	several.filter = lose_echoes;
	assert_false(is_confirmed_at(0));
	assert_false(is_confirmed_at(3));
	assert_true(is_confirmed_at(1));
	several.filter = lose_vouchers;
	assert_false(is_confirmed_at(2));
}

static void a_minority_does_not_confirm_its_leader(void **state)
{
	several_found_warm(&several, 5);
	assert_int_equal(machine_voters(&several_cluster(&several, 0)->machine.members), 5);
	assert_true(is_confirmed_at(1));
	for (size_t i = 2; i < 5; i++)
		several_isolate(&several, i, true);
	assert_false(is_confirmed_at(1));
}

static void a_round_goes_on_with_the_next_leader(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several.filter = lose_questions;
	ask(2, &asked);
	several_elect(&several, 1);
	several.filter = NULL;
	several_await(&several, is_done, &asked, "the new leader's answer");
	assert_int_equal(service_of(2)->rounds.unconfirmed, 0);
}

static void a_member_that_has_just_started_waits_for_its_leader(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several_close(&several, 2);
	several_append(&several, 0, "new");
	several_open(&several, 2);
	ask(2, &asked);
	several_await(&several, is_done, &asked, "the leader's answer");
	assert_int_equal(asked.end, 4);
}

/* As a leader does that has not dialled the member again yet. */
static void a_leader_that_takes_seconds_to_find_a_restarted_member_is_waited_for(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several_close(&several, 2);
	several_append(&several, 0, "new");
	several.cut[0][2] = true;
	several_open(&several, 2);
	several_pass(&several, PATIENCE_MS + CHECK_MS);
	ask(2, &asked);
	several_pass(&several, REFRESH_CONTACT_MS - 2 * CHECK_MS);
	assert_false(asked.done);
	several.cut[0][2] = false;
	several_await(&several, is_done, &asked, "the leader's answer");
	assert_int_equal(asked.refresh.freshness, SERVICE_CONFIRMED);
	assert_int_equal(asked.end, 4);
}

static void a_member_that_starts_without_a_leader_waits_only_once(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	for (size_t i = 0; i < 3; i++)
		several_close(&several, i);
	several_open(&several, 2);
	ask(2, &asked);
	several_pass(&several, REFRESH_CONTACT_MS + PATIENCE_MS + CHECK_MS);
	assert_true(asked.done);
	assert_int_equal(asked.refresh.freshness, SERVICE_UNCONFIRMED);
	ask(2, &asked);
	assert_true(asked.done);
}

static bool has_no_leader(struct several *all, void *arg)
{
	return several_cluster(all, 2)->leader == 0;
}

static void a_refresh_between_two_leaders_waits_for_the_second(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several_isolate(&several, 2, true);
	several_append(&several, 0, "new");
	several_await(&several, has_no_leader, NULL, "the election timeout");
	ask(2, &asked);
	several_isolate(&several, 2, false);
	several_await(&several, is_done, &asked, "the leader's answer");
	assert_int_equal(asked.refresh.freshness, SERVICE_CONFIRMED);
	assert_int_equal(asked.end, 4);
}

static void a_member_that_catches_up_is_waited_for(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several_close(&several, 2);
	several_fill(&several, 0, 10, 10);
	several_open(&several, 2);
	several.stalled[2] = true;
	ask(2, &asked);
	several_pass(&several, 2 * PATIENCE_MS);
	assert_false(asked.done);
	several.stalled[2] = false;
	several_await(&several, is_done, &asked, "the entries");
	assert_int_equal(asked.refresh.freshness, SERVICE_CONFIRMED);
	assert_int_equal(asked.end, 13);
}

static void a_hung_disk_is_not_waited_for_to_the_end(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several.stalled[2] = true;
	several_append(&several, 0, "new");
	ask(2, &asked);
	several_await(&several, is_done, &asked, "the deadline");
	assert_int_equal(asked.end, 3);
	assert_true(says_behind(2));
	/* It serves what it has, and does not deny the rest. */
	assert_int_equal(asked.refresh.freshness, SERVICE_LAGGING);
	assert_int_equal(read_fresh(2, 2), 0);
	assert_int_equal(read_fresh(2, 3), -EHOSTUNREACH);
	several.stalled[2] = false;
}

static void a_member_that_stops_answers_its_refreshes(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	several.filter = lose_questions;
	ask(1, &asked);
	several_settle(&several);
	several_close(&several, 1);
	assert_true(asked.done);
}

static void a_poller_is_paced_but_not_a_reader_of_new_records(void **state)
{
	static struct question asked;
	several_found_warm(&several, 3);
	do {
		ask(1, &asked);
		several_settle(&several);
	} while (asked.done && rounds_at(1) < (uint64_t)2 * REFRESH_BURST);
	assert_int_equal(rounds_at(1), 1 + REFRESH_BURST);
	several_pass(&several, REFRESH_GAP_MS);
	assert_true(asked.done);
	several_append(&several, 0, "new");
	ask(1, &asked);
	several_settle(&several);
	assert_int_equal(asked.end, 4);
}

static void key_read(struct service_read *read, void *arg)
{
	((struct asked *)arg)->answers++;
}

/* Reads a key at node 1, one read after the other, until one has to wait for the clock. Returns how many did not. */
static uint64_t read_keys_until_paced(void)
{
	static struct asked asked;
	for (uint64_t count = 0;; count++) {
		asked = (struct asked){
			.read = {.kind = SERVICE_KEY, .log = keyed_log, .key = TEXT("k"), .fresh = true}};
		assert_int_equal(service_read(service_of(1), &asked.read, key_read, &asked), SERVICE_PENDING);
		several_settle(&several);
		const bool paced = asked.answers == 0;
		several_pass(&several, paced ? REFRESH_GAP_MS : 0);
		assert_int_equal(asked.answers, 1);
		assert_int_equal(asked.read.status, 0);
		service_read_end(service_of(1), &asked.read);
		if (paced)
			return count;
	}
}

static void a_burst_of_reads_by_key_uses_the_rounds_that_nobody_has_used(void **state)
{
	static struct question asked;
	const uint64_t burst_ms = (uint64_t)REFRESH_BURST * REFRESH_GAP_MS;
	keyed_found(3);
	keyed_put(0, "k", "v");
	keyed_expect(1, "k", "v");
	several_pass(&several, (uint64_t)2 * REFRESH_SAVED_MAX * REFRESH_GAP_MS);
	/* Other reads leave them alone. */
	const uint64_t before = rounds_at(1);
	do {
		ask(1, &asked);
		several_settle(&several);
	} while (asked.done);
	assert_int_equal(rounds_at(1) - before, REFRESH_BURST);
	several_pass(&several, REFRESH_GAP_MS);
	assert_int_equal(read_keys_until_paced(), REFRESH_SAVED_MAX);
	for (int i = 0; i < 100; i++)
		assert_int_equal(read_keys_until_paced(), 0);
	several_pass(&several, burst_ms + (uint64_t)100 * REFRESH_GAP_MS);
	assert_int_equal(read_keys_until_paced(), REFRESH_BURST + 100);
}

/* ---- Announcements ---- */

static void followers_hear_of_a_commit_at_once_and_once(void **state)
{
	several_found_warm(&several, 3);
	several.filter = count_announcements;
	for (size_t i = 0; i < 2; i++) {
		several_pass(&several, ANNOUNCE_LINGER_MS);
		announcements = 0;
		several_append(&several, i, "new");
		several_settle(&several);
		assert_true(end_at(1) == 4 + i && end_at(2) == 4 + i);
		assert_int_equal(announcements, 2 - i); /* the writer's member has its answer */
	}
}

static void under_load_only_the_last_commit_is_announced(void **state)
{
	several_found_warm(&several, 3);
	several_fill(&several, 0, ANNOUNCE_STREAK + 1, 10);
	several.filter = count_announcements;
	announcements = 0;
	several_fill(&several, 0, 100, 10);
	several_settle(&several);
	assert_int_equal(announcements, 0);
	several_pass(&several, ANNOUNCE_LINGER_MS);
	assert_int_equal(announcements, 2);
	assert_true(end_at(1) == end_at(0) && end_at(2) == end_at(0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(refreshes_share_a_round_and_show_what_was_acknowledged),
		several_test(a_refresh_does_not_use_a_round_that_began_before_it),
		several_test(a_silent_leader_is_waited_for_once),
		several_test(a_member_that_becomes_a_spare_does_not_stay_behind),
		several_test(a_deposed_leader_confirms_nothing_and_then_answers_at_once),
		several_test(only_a_voter_that_vouches_spares_the_leader_its_round),
		several_test(a_minority_does_not_confirm_its_leader),
		several_test(a_round_goes_on_with_the_next_leader),
		several_test(a_member_that_has_just_started_waits_for_its_leader),
		several_test(a_leader_that_takes_seconds_to_find_a_restarted_member_is_waited_for),
		several_test(a_member_that_starts_without_a_leader_waits_only_once),
		several_test(a_refresh_between_two_leaders_waits_for_the_second),
		several_test(a_member_that_catches_up_is_waited_for),
		several_test(a_hung_disk_is_not_waited_for_to_the_end),
		several_test(a_member_that_stops_answers_its_refreshes),
		several_test(a_poller_is_paced_but_not_a_reader_of_new_records),
		several_test(a_burst_of_reads_by_key_uses_the_rounds_that_nobody_has_used),
		several_test(followers_hear_of_a_commit_at_once_and_once),
		several_test(under_load_only_the_last_commit_is_announced),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
