/* Early results (cluster/core/early.h). Node 0 leads. Most tests lose the followers' acknowledgements, so that the
 * leader never learns of the commit. */
#include "tests/cluster/locks/locked.h"
#include "tests/cluster/queue/jobs.h"

struct question {
	struct service_refresh refresh;
	size_t node;
	bool done;
	uint64_t end; /* that the member showed then */
};

static unsigned early_count;
static struct message last_early;

static struct cluster *at(size_t i)
{
	return several_cluster(&several, i);
}

static bool lose_acknowledgements(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_RESULT && message->early) {
		early_count++;
		last_early = *message;
	}
	return message->type == MESSAGE_APPEND_RESULT;
}

static bool lose_echoes_of_node_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return lose_acknowledgements(all, from, to, message) || (from == 1 && message->type == MESSAGE_ECHO_RESULT);
}

static bool lose_results(struct several *all, size_t from, size_t to, struct message *message)
{
	return lose_acknowledgements(all, from, to, message) || message->type == MESSAGE_RESULT;
}

/* Node 1 neither sends nor reads the new fields. */
static bool speak_as_an_older_version(struct several *all, size_t from, size_t to, struct message *message)
{
	const bool lost = lose_acknowledgements(all, from, to, message);
	message->early = message->early && from != 1 && to != 1;
	message->durable = from == 1 ? 0 : message->durable;
	return lost;
}

static void deafen_leader(void)
{
	several_agree(&several);
	several.filter = lose_acknowledgements;
	early_count = 0;
}

/* The log has as many records as there are members. */
static void found(size_t count)
{
	several_found_warm(&several, count);
	deafen_leader();
}

static struct sent *send_at(size_t i)
{
	static struct sent sent;
	sent = (struct sent){0};
	member_send_text(several_member(&several, i), &sent, "new");
	several_settle(&several);
	return &sent;
}

static void refreshed(void *arg)
{
	struct question *asked = arg;
	assert_int_equal(asked->refresh.freshness, SERVICE_CONFIRMED);
	asked->done = true;
	asked->end = member_next(several_member(&several, asked->node));
}

static struct question *ask(size_t i)
{
	static struct question questions[SEVERAL_MAX];
	struct question *asked = &questions[i];
	*asked = (struct question){.node = i};
	if (service_refresh(many_service(i), &asked->refresh, SERVICE_DEFAULT_LOG, refreshed, asked) == SERVICE_DONE)
		refreshed(asked);
	several_settle(&several);
	return asked;
}

static bool is_done(struct several *all, void *arg)
{
	return ((const struct question *)arg)->done;
}

/* The read waits until the leader hears its followers again, and then shows that end. */
static void expect_late(struct question *asked, uint64_t end)
{
	assert_false(asked->done);
	several.filter = NULL;
	several_await(&several, is_done, asked, "the read");
	assert_int_equal(asked->end, end);
}

/* The append succeeds, but only once the leader has heard of a majority. */
static void expect_two_trips(size_t i, uint64_t offset)
{
	struct sent *sent = send_at(i);
	member_expect_pending(sent);
	assert_int_equal(early_count, 0);
	several.filter = NULL;
	assert_int_equal(several_answer(&several, sent), 0);
	member_expect_done(sent, offset);
}

/* ---- The commit ---- */

static void a_follower_answers_before_the_leader_hears_of_a_majority(void **state)
{
	found(3);
	member_expect_done(send_at(1), 3);
	member_expect_done(send_at(2), 4);
	assert_int_equal(member_next(several_member(&several, 2)), 5);
	assert_int_equal(member_next(several_member(&several, 0)), 3);
}

static void the_record_survives_a_leader_that_never_knew_of_its_commit(void **state)
{
	found(3);
	several_isolate(&several, 2, true);
	member_expect_done(send_at(1), 3);
	several_kill(&several, 0);
	several.filter = NULL;
	several_isolate(&several, 2, false);
	assert_int_equal(several_lead(&several), 1);
	assert_int_equal(several_append(&several, 2, "next"), 4);
	many_expect_text(2, SERVICE_DEFAULT_LOG, 3, "new");
}

static void each_log_of_a_batch_gets_its_offset(void **state)
{
	static struct sent first, second;
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "other");
	deafen_leader();
	many_send_text(1, &first, SERVICE_DEFAULT_LOG, "a");
	many_send_text(1, &second, log, "b");
	several_settle(&several);
	assert_int_equal(early_count, 1);
	member_expect_done(&first, 3);
	member_expect_done(&second, 0);
}

static void it_waits_for_the_leaders_disk(void **state)
{
	found(3);
	several.stalled[0] = true;
	struct sent *sent = send_at(1);
	member_expect_pending(sent);
	several.stalled[0] = false;
	several_settle(&several);
	member_expect_done(sent, 3);
}

static void it_waits_for_the_followers_disk(void **state)
{
	found(3);
	const uint64_t commit = at(1)->commit;
	several.stalled[1] = true;
	struct sent *sent = send_at(1);
	assert_int_equal(early_count, 1);
	assert_int_equal(at(1)->commit, commit);
	several.stalled[1] = false;
	several_settle(&several);
	member_expect_done(sent, 3);
}

/* Leaves an append at node 1 that lacks only its result, which is in last_early. */
static struct sent *withhold_result(void)
{
	several.filter = lose_results;
	struct sent *sent = send_at(1);
	member_expect_pending(sent);
	assert_int_equal(early_count, 1);
	return sent;
}

static void a_result_of_another_term_commits_nothing(void **state)
{
	found(3);
	struct sent *sent = withhold_result();
	struct message old = last_early;
	old.term--;
	old.result.value = 77;
	several_forge(&several, 0, 1, &old);
	several_settle(&several);
	member_expect_pending(sent);
	several_forge(&several, 0, 1, &last_early);
	several_settle(&several);
	member_expect_done(sent, 3);
}

static void a_result_for_another_run_commits_nothing(void **state)
{
	found(3);
	const uint64_t commit = at(1)->commit;
	withhold_result();
	for (int runs = -1; runs <= 1; runs += 2) {
		struct message other = last_early;
		other.result.number += (uint64_t)runs << 32;
		several_forge(&several, 0, 1, &other);
		assert_int_equal(at(1)->commit, commit);
	}
}

static void a_follower_holds_only_so_many_results(void **state)
{
	found(3);
	several.stalled[1] = true;
	struct sent *sent = send_at(1);
	for (unsigned i = 0; i < 2 * EARLY_HELD_MAX; i++)
		several_forge(&several, 0, 1, &last_early);
	assert_int_equal(at(1)->early.held_count, EARLY_HELD_MAX);
	several.stalled[1] = false;
	several_settle(&several);
	assert_int_equal(at(1)->early.held_count, 0);
	member_expect_done(sent, 3);
}

/* ---- Where an append takes two round trips ---- */

static void a_batch_with_very_many_runs_takes_two_trips(void **state)
{
	static struct sent sent[EARLY_DATA_SIZE_MAX / sizeof(uint64_t) + 2];
	const size_t count = sizeof sent / sizeof sent[0];
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "other");
	deafen_leader();
	for (size_t i = 0; i < count; i++)
		many_send_text(1, &sent[i], i % 2 == 0 ? SERVICE_DEFAULT_LOG : log, "a");
	several_settle(&several);
	assert_int_equal(early_count, 0);
	several.filter = NULL;
	assert_int_equal(several_answer(&several, &sent[count - 1]), 0);
	member_expect_done(&sent[count - 1], count / 2 - 1);
}

static void two_of_five_voters_are_no_majority(void **state)
{
	several.options.voters = 5;
	found(5);
	expect_two_trips(1, 5);
}

static void two_voters_may_become_one(void **state)
{
	several.options.voters = 2;
	found(2);
	assert_int_equal(several_role(&several, 0, 1), SERVICE_VOTER);
	expect_two_trips(1, 2);
}

static void a_standby_makes_no_majority(void **state)
{
	several.options.voters = 3;
	found(4);
	assert_int_equal(several_role(&several, 0, 3), SERVICE_STANDBY);
	expect_two_trips(3, 4);
}

static void a_change_of_members_is_committed_first(void **state)
{
	static struct told told;
	several.options.voters = 3;
	found(4);
	told.command = (struct service_command){.kind = SERVICE_REMOVE, .member = several.nodes[3].id};
	several_tell(&several, 0, &told);
	several_settle(&several);
	assert_true(at(0)->machine.members.entry > at(0)->commit);
	expect_two_trips(1, 4);
}

static void an_older_follower_gets_no_early_result(void **state)
{
	found(3);
	several.filter = speak_as_an_older_version;
	expect_two_trips(1, 3);
}

static void an_older_version_would_take_no_commit_from_one(void **state)
{
	found(3);
	const uint64_t commit = at(1)->commit;
	withhold_result();
	last_early.early = false;
	last_early.result.number -= UINT64_C(1) << 32;
	several_forge(&several, 0, 1, &last_early);
	assert_int_equal(at(1)->commit, commit);
}

static void a_member_on_probation_takes_two_trips(void **state)
{
	found(3);
	cluster_set_probation(at(1), true, 0);
	at(1)->members.probation.after = at(1)->term - 1;
	expect_two_trips(1, 3);
}

/* ---- Reads ---- */

static void a_read_at_the_leader_waits_for_the_record(void **state)
{
	found(3);
	member_expect_done(send_at(1), 3);
	expect_late(ask(0), 4);
}

static void a_read_at_the_other_follower_keeps_its_one_trip(void **state)
{
	static struct told told;
	found(3);
	member_expect_done(send_at(1), 3);
	assert_int_equal(member_next(several_member(&several, 2)), 3);
	const struct question *asked = ask(2);
	assert_true(asked->done);
	assert_int_equal(asked->end, 4);
	member_expect_done(send_at(1), 4);
	told.command = (struct service_command){.kind = SERVICE_END};
	several_tell(&several, 2, &told);
	several_settle(&several);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.status, 0);
	assert_int_equal(told.command.next_offset, 5);
}

static void a_read_at_an_older_follower_waits_for_the_record(void **state)
{
	found(3);
	several.filter = speak_as_an_older_version;
	member_expect_done(send_at(2), 3);
	expect_late(ask(1), 4);
}

static void what_a_read_has_committed_the_next_one_sees(void **state)
{
	found(3);
	several.stalled[1] = true;
	member_expect_pending(send_at(1));
	assert_int_equal(ask(2)->end, 4);
	expect_late(ask(0), 4);
	several.stalled[1] = false;
}

static void an_answer_from_before_the_read_excuses_nothing(void **state)
{
	found(3);
	several.stalled[1] = true;
	struct sent *sent = send_at(1);
	assert_int_equal(ask(0)->end, 3);
	several.stalled[1] = false;
	several.filter = lose_echoes_of_node_1;
	several_settle(&several);
	member_expect_done(sent, 3);
	expect_late(ask(0), 4);
}

static void a_follower_that_restarts_still_answers_for_the_record(void **state)
{
	found(3);
	member_expect_done(send_at(1), 3);
	several_kill(&several, 1);
	several_open_at(&several, 1, 0);
	several_pass(&several, CLUSTER_HEARTBEAT_MS);
	assert_true(at(1)->commit < log_durable(at(1)->log));
	expect_late(ask(0), 4);
}

static void reads_go_on_while_both_followers_disks_hang(void **state)
{
	found(3);
	several.filter = NULL;
	several.stalled[1] = several.stalled[2] = true;
	struct sent *sent = send_at(1);
	for (size_t i = 0; i < 3; i++) {
		struct question *asked = ask(i);
		several_await(&several, is_done, asked, "the read");
		assert_int_equal(asked->end, 3);
	}
	several.stalled[1] = several.stalled[2] = false;
	assert_int_equal(several_answer(&several, sent), 0);
}

static void a_grant_waits_for_the_value(void **state)
{
	static struct service_lock lock;
	locked_found(3);
	keyed_put(1, "k", "old");
	deafen_leader();
	const uint64_t offset = keyed_put(1, "k", "new");
	assert_true(early_last_open(at(0)) != 0);
	ASK(2, &lock, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	assert_int_not_equal(lock.state, SERVICE_LOCK_HELD);
	several.filter = NULL;
	assert_int_equal(locked_answer(&lock), 0);
	assert_int_equal(lock.log_end, offset + 2);
	locked_end(2, &lock);
}

static void a_worker_that_does_not_wait_gets_the_job(void **state)
{
	static struct sent sent;
	jobs_found(3, 1);
	assert_int_equal(jobs_ok(2, jobs_take(2, 0, 1)), 0);
	several_append(&several, 1, "opens the session");
	deafen_leader();
	many_send_text(1, &sent, jobs_log, "job");
	several_settle(&several);
	member_expect_done(&sent, 1);
	struct service_take *take = jobs_start(2, (struct service_take){.at_once = true});
	several_settle(&several);
	several.filter = NULL;
	jobs_expect(take, 1, 1);
	assert_int_equal(jobs_ok(2, take), 0);
	assert_int_equal(jobs_outcome(jobs_start(2, (struct service_take){.at_once = true})), -ENODATA);
}

static void a_listing_has_the_job_that_waits(void **state)
{
	static struct service_failing rows[SERVICE_FAILING_MAX];
	static struct told told;
	jobs_found(3, 0);
	jobs_append_due(1, "1h", 1);
	deafen_leader();
	jobs_append_due(1, "1h", 1);
	told.command = (struct service_command){
		.kind = SERVICE_FIND_WAITING, .log = jobs_log, .reader = jobs_reader, .failing = rows};
	several_tell(&several, 2, &told);
	several_settle(&several);
	several.filter = NULL;
	several_pass(&several, CLUSTER_ELECTION_MS);
	assert_int_equal(told.answers, 1);
	assert_int_equal(told.command.failing_count, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_follower_answers_before_the_leader_hears_of_a_majority),
		several_test(the_record_survives_a_leader_that_never_knew_of_its_commit),
		several_test(each_log_of_a_batch_gets_its_offset),
		several_test(it_waits_for_the_leaders_disk),
		several_test(it_waits_for_the_followers_disk),
		several_test(a_result_of_another_term_commits_nothing),
		several_test(a_result_for_another_run_commits_nothing),
		several_test(a_follower_holds_only_so_many_results),
		several_test(a_batch_with_very_many_runs_takes_two_trips),
		several_test(two_of_five_voters_are_no_majority),
		several_test(two_voters_may_become_one),
		several_test(a_standby_makes_no_majority),
		several_test(a_change_of_members_is_committed_first),
		several_test(an_older_follower_gets_no_early_result),
		several_test(an_older_version_would_take_no_commit_from_one),
		several_test(a_member_on_probation_takes_two_trips),
		several_test(a_read_at_the_leader_waits_for_the_record),
		several_test(a_read_at_the_other_follower_keeps_its_one_trip),
		several_test(a_read_at_an_older_follower_waits_for_the_record),
		several_test(what_a_read_has_committed_the_next_one_sees),
		several_test(an_answer_from_before_the_read_excuses_nothing),
		several_test(a_follower_that_restarts_still_answers_for_the_record),
		several_test(reads_go_on_while_both_followers_disks_hang),
		several_test(a_grant_waits_for_the_value),
		several_test(a_worker_that_does_not_wait_gets_the_job),
		several_test(a_listing_has_the_job_that_waits),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
