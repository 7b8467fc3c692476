/* Appends of members that do not lead, and their sessions. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/machine/configuration.h"
#include "tests/cluster/several_fixture.h"

static void send(size_t i, struct sent *sent, const char *text)
{
	member_send_text(several_member(&several, i), sent, text);
	assert_int_equal(sent->refused, 0);
}

/* ---- Forwarding ---- */

static void read_back(struct sent *sent)
{
	struct asked asked;
	assert_true(member_ask(sent->member, &asked, SERVICE_RECORD, sent->append.first_offset, 0) >= 0);
	assert_int_equal(asked.rc, SERVICE_DONE);
	assert_int_equal(asked.read.status, 0);
	assert_memory_equal(asked.read.data, "mine", 4);
	member_end(sent->member, &asked);
}

static void an_append_of_a_follower_can_be_read_there_when_it_is_answered(void **state)
{
	struct sent sent[10] = {0};
	several_found_warm(&several, 3);
	for (size_t i = 0; i < 10; i++) {
		sent[i].then = read_back;
		send(1 + i % 2, &sent[i], "mine");
		assert_int_equal(several_answer(&several, &sent[i]), 0);
	}
	for (size_t i = 0; i < 10; i++)
		member_expect_done(&sent[i], 3 + i);
	assert_true(several.nodes[0].received[MESSAGE_FORWARD] >= 10);
}

static void appends_of_a_follower_gather_in_batches(void **state)
{
	struct sent sent[100] = {0};
	several_found_warm(&several, 3);
	uint64_t before = several.nodes[0].received[MESSAGE_FORWARD];
	for (size_t i = 0; i < 100; i++)
		send(1, &sent[i], "x");
	several_pass(&several, 200);
	for (size_t i = 0; i < 100; i++)
		member_expect_done(&sent[i], 3 + i);
	assert_int_equal(several.nodes[0].received[MESSAGE_FORWARD], before + 1);
}

/* Has node 1 send a batch to the leader while the next so many messages of a type are lost: no answer comes. */
static void send_in_vain(struct sent *sent, size_t from, enum message_type type, unsigned lost)
{
	several_found_warm(&several, 3);
	several_lose(&several, from, type, lost);
	send(1, sent, "x");
	several_settle(&several);
	member_expect_pending(sent);
}

/* As the fourth record, behind the warm ones, and nothing follows it. */
static void expect_appended_once(size_t i, struct sent *sent)
{
	assert_int_equal(several_answer(&several, sent), 0);
	assert_int_equal(sent->append.first_offset, 3);
	assert_int_equal(several_end(&several, i), 4);
}

/* The leader has proposed the first batch of node 1, and its disk stands still; the second one waits. */
static void propose_one_of_two(struct sent sent[static 2])
{
	several_found_warm(&several, 3);
	several.stalled[0] = true;
	send(1, &sent[0], "proposed");
	several_settle(&several);
	send(1, &sent[1], "waiting");
}

static void a_batch_that_was_lost_is_sent_again(void **state)
{
	struct sent sent = {0};
	send_in_vain(&sent, 1, MESSAGE_FORWARD, 2);
	expect_appended_once(1, &sent);
	assert_int_equal(several.lost_count, 0);
}

static void a_batch_whose_answer_was_lost_is_appended_once(void **state)
{
	struct sent sent = {0};
	send_in_vain(&sent, 0, MESSAGE_RESULT, 2);
	assert_int_equal(member_next(several_member(&several, 0)), 4);
	expect_appended_once(1, &sent);
	assert_int_equal(several.lost_count, 0);
	several_expect_equal(&several);
}

static void a_batch_that_comes_again_while_it_is_pending_is_appended_once(void **state)
{
	struct sent sent[2] = {0};
	propose_one_of_two(sent);
	uint64_t before = several.nodes[0].received[MESSAGE_FORWARD];
	several_pass(&several, 2000);
	assert_true(several.nodes[0].received[MESSAGE_FORWARD] > before + 2);
	several.stalled[0] = false;
	assert_int_equal(several_answer(&several, &sent[0]), 0);
	assert_int_equal(several_answer(&several, &sent[1]), 0);
	assert_int_equal(several_end(&several, 1), 5);
}

static void a_batch_is_appended_once_though_the_leader_died_after_it_replicated(void **state)
{
	struct sent sent = {0};
	send_in_vain(&sent, 0, MESSAGE_RESULT, 1000);
	several_kill(&several, 0);
	several_settle(&several);
	member_expect_pending(&sent);
	assert_int_equal(several_answer(&several, &sent), 0);
	assert_int_equal(sent.append.first_offset, 3);
	several_lead(&several);
	assert_int_equal(several_end(&several, 1), 4);
	several_open(&several, 0);
	several_expect_equal(&several);
}

static void a_batch_is_appended_once_though_the_leader_died_before_it_came(void **state)
{
	struct sent sent = {0};
	several_found_warm(&several, 3);
	several_kill(&several, 0);
	send(1, &sent, "x");
	several_settle(&several);
	expect_appended_once(1, &sent);
}

static void a_batch_that_only_the_dead_leader_had_is_appended_once(void **state)
{
	struct sent sent = {0};
	send_in_vain(&sent, 0, MESSAGE_APPEND, 1000);
	struct log_tail tail;
	log_tail(several_cluster(&several, 0)->log, &tail);
	assert_int_equal(tail.next_offset, 4);
	several_kill(&several, 0);
	assert_int_equal(several_answer(&several, &sent), 0);
	assert_int_equal(sent.append.first_offset, 3);
	several.lost_count = 0;
	several_open(&several, 0);
	several_expect_equal(&several);
	assert_int_equal(several_end(&several, 0), 4);
}

static void a_leaders_own_batch_is_sent_to_the_next_leader(void **state)
{
	struct sent sent[3] = {0};
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	send(0, &sent[0], "proposed in vain");
	several_settle(&several);
	several_append(&several, 1, "of the new leader");
	several_isolate(&several, 0, false);
	assert_int_equal(several_answer(&several, &sent[0]), 0);
	assert_int_equal(sent[0].append.first_offset, 4);
	assert_int_equal(several_end(&several, 0), 5);
	several_expect_equal(&several);
}

static void a_leaders_own_batch_that_the_next_leader_has_is_appended_once(void **state)
{
	struct sent sent = {0};
	several_found_warm(&several, 3);
	/* It reaches the others, and it never learns that it did. */
	several.cut[1][0] = several.cut[2][0] = true;
	send(0, &sent, "x");
	several_settle(&several);
	several.cut[0][1] = several.cut[0][2] = true;
	several_pass(&several, 4000);
	member_expect_pending(&sent);
	several_isolate(&several, 0, false);
	expect_appended_once(0, &sent);
	several_expect_equal(&several);
}

static void forwarded_batches_of_a_deposed_leader_find_the_next_one(void **state)
{
	struct sent sent[2] = {0};
	propose_one_of_two(sent);
	several_settle(&several);
	several_isolate(&several, 0, true);
	several.stalled[0] = false;
	for (size_t i = 0; i < 2; i++)
		assert_int_equal(several_answer(&several, &sent[i]), 0);
	several_isolate(&several, 0, false);
	several_expect_equal(&several);
	assert_int_equal(several_cluster(&several, 0)->appends.backlog.size.total, 0);
	assert_int_equal(several_end(&several, 0), 5);
}

/* ---- Sessions ---- */

static bool lose_beyond(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_RESULT && message->result.status == -ENXIO;
}

static void a_session_spans_no_more_batches_than_the_machine_knows_results_of(void **state)
{
	struct sent first, sent[2 * MACHINE_RESULTS_MAX] = {0};
	several_found_warm(&several, 3);
	/* Its first batch stays unanswered while others go on. */
	several.filter = lose_beyond;
	several_send_at(&several, 1, &first, 1000, "far ahead");
	several_settle(&several);
	for (size_t i = 0; i < 2 * MACHINE_RESULTS_MAX; i++) {
		send(1, &sent[i], "x");
		several_pass(&several, CLUSTER_HEARTBEAT_MS / 2);
	}
	size_t answered = 0;
	for (size_t i = 0; i < 2 * MACHINE_RESULTS_MAX; i++)
		answered += sent[i].answers;
	assert_int_equal(answered, MACHINE_RESULTS_MAX - 2);
	several.filter = NULL;
	assert_int_equal(several_answer(&several, &first), -ENXIO);
	for (size_t i = 0; i < 2 * MACHINE_RESULTS_MAX; i++)
		assert_int_equal(several_answer(&several, &sent[i]), 0);
	/* What waited meanwhile went as one. */
	assert_int_equal(several_end(&several, 1), 3 + 2 * MACHINE_RESULTS_MAX);
}

/* Opens so many sessions that all others end. */
static void end_sessions(void)
{
	const struct control control = {.type = CONTROL_SESSION};
	unsigned char code[CONTROL_SIZE];
	control_encode(&control, code);
	struct message message = {
		.type = MESSAGE_CONTROL, .request = {.number = 1 << 20}, .data = code, .size = sizeof code};
	for (unsigned i = 0; i < MACHINE_SESSIONS_MAX; i++) {
		message.request.number++;
		several_forge(&several, 2, 0, &message);
		if (i % 16 == 15)
			several_settle(&several);
	}
	several_agree(&several);
	assert_int_equal(several_cluster(&several, 0)->machine.session_count, MACHINE_SESSIONS_MAX);
}

static void a_batch_of_an_expired_session_is_unknown_and_the_next_gets_a_new_one(void **state)
{
	several_found_warm(&several, 3);
	end_sessions();
	for (size_t i = 0; i < 2; i++) {
		struct sent sent = {0};
		uint64_t session = several_cluster(&several, i)->appends.session.id;
		send(i, &sent, "x");
		assert_int_equal(several_answer(&several, &sent), -ETIMEDOUT);
		assert_int_equal(several_append(&several, i, "y"), 3 + i);
		assert_int_not_equal(several_cluster(&several, i)->appends.session.id, session);
	}
}

static void count_answer(struct service_append *append, void *sent)
{
	((struct sent *)sent)->answers++;
}

static void send_patiently(size_t i, struct sent *sent, const struct service_patience *patience)
{
	const struct service_target target = {.expected = SERVICE_ANYWHERE, .patience = patience};
	const struct service_batch batch = {"x", &(uint32_t){1}, 1};
	*sent = (struct sent){.member = several_member(&several, i)};
	assert_int_equal(service_append_to(cluster_service(several_cluster(&several, i)), &sent->append, &target,
	                                   &batch, count_answer, sent),
	                 SERVICE_PENDING);
}

static void a_patient_batch_gets_a_new_session_when_the_old_one_has_expired(void **state)
{
	const struct service_patience patience = {SERVICE_NEVER};
	several_found_warm(&several, 3);
	end_sessions();
	for (size_t i = 0; i < 2; i++) {
		struct sent sent;
		send_patiently(i, &sent, &patience);
		assert_int_equal(several_answer(&several, &sent), 0);
		assert_int_equal(sent.append.first_offset, 3 + i);
	}
}

static void a_patient_batch_waits_on_when_its_removed_member_is_admitted_again(void **state)
{
	const struct service_patience patience = {SERVICE_NEVER};
	struct sent sent;
	unsigned char data[CONFIGURATION_SIZE_MAX];
	several_found_warm(&several, 3);
	const struct cluster *cluster = several_cluster(&several, 2);
	const struct message late = {.type = MESSAGE_JOIN,
	                             .request = {.number = 1},
	                             .data = data,
	                             .size = configuration_encode(&cluster->machine.members.members[2], 1, data)};
	several_lose(&several, 2, MESSAGE_FORWARD, UINT32_MAX);
	send_patiently(2, &sent, &patience);
	assert_int_equal(several_remove(&several, 0, 2), 0);
	several_pass(&several, cluster->election_ms / 2);
	assert_true(cluster->members.removed);
	/* As a leader of an older version does for a late request: it has no memory of removed members. */
	several_cluster(&several, 0)->machine.before.count = 2;
	several_forge(&several, 2, 0, &late);
	several_pass(&several, 2 * cluster->deadline_ms);
	assert_false(cluster->members.removed);
	assert_int_equal(sent.answers, 0);
	several.lost_count = 0;
	assert_int_equal(several_answer(&several, &sent), 0);
	assert_int_equal(several_end(&several, 0), 4);
}

static void the_answer_to_a_wish_for_a_session_may_be_lost(void **state)
{
	several_found(&several, 3);
	several_lose(&several, 0, MESSAGE_RESULT, 1);
	assert_int_equal(several_append(&several, 1, "x"), 0);
	assert_int_equal(several.lost_count, 0);
	/* The repeated wish got the first one's answer. */
	assert_int_equal(several_cluster(&several, 0)->machine.session_count, 1);
}

static void a_member_alone_needs_no_session(void **state)
{
	several_found(&several, 1);
	several_append(&several, 0, "x");
	assert_int_equal(several_cluster(&several, 0)->machine.session_count, 0);
}

static void a_batch_without_a_session_is_unknown_when_its_leader_is_deposed(void **state)
{
	struct sent sent = {0};
	several_found(&several, 1);
	/* Proposed while it was alone; then it is not any more. */
	several.stalled[0] = true;
	send(0, &sent, "x");
	several_settle(&several);
	struct cluster *cluster = several_cluster(&several, 0);
	assert_non_null(BATCH_FIRST(cluster, BATCH_PROPOSED));
	assert_int_equal(BATCH_FIRST(cluster, BATCH_PROPOSED)->session, 0);
	several.stalled[0] = false;
	append_leader_changed(cluster);
	several_settle(&several);
	assert_int_equal(several_answer(&several, &sent), -ETIMEDOUT);
}

/* ---- Forged batches ---- */

static void forge_batch(uint64_t session, uint64_t sequence, uint32_t count, uint64_t number)
{
	const struct log_tail nothing = {0};
	const struct log_header header = {.term = 1, .type = LOG_RECORDS};
	struct message message = {.type = MESSAGE_FORWARD, .term = core_term(several_cluster(&several, 0)->core)};
	struct log_frame *frame;
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(log_frame_add(frame, "f", 1), 0);
	log_frame_close(frame, &nothing, &header);
	message.data = log_frame_bytes(frame, &message.size);
	message.request = (struct message_request){
		.number = number, .session = session, .sequence = sequence, .expected = MESSAGE_ANYWHERE};
	several_forge(&several, 1, 0, &message);
	log_frame_unref(frame);
}

static void numbers_of_a_session_that_overlap_are_refused(void **state)
{
	several_found_warm(&several, 3);
	uint64_t session = several_cluster(&several, 1)->appends.session.id;
	several.results = 0;
	/* With one that is in the log. */
	forge_batch(session, 1, 2, 5000);
	several_settle(&several);
	assert_int_equal(several.results, 1);
	assert_int_equal(several.result_status, -EINVAL);
	/* With one that is being gathered. */
	struct host *host = &several_member(&several, 0)->host;
	several.stalled[0] = true;
	forge_batch(session, 100, 1, 5001);
	host_turn(host);
	forge_batch(session, 200, 5, 5002);
	forge_batch(session, 203, 5, 5003);
	several.stalled[0] = false;
	several_settle(&several);
	assert_int_equal(several.results, 4);
	assert_int_equal(several.result_status, 0);
	assert_int_equal(several_end(&several, 0), 3 + 1 + 5);
}

static void forge_result(uint64_t number, int status, uint64_t entry)
{
	const struct message message = {.type = MESSAGE_RESULT,
	                                .term = core_term(several_cluster(&several, 0)->core),
	                                .result = {.number = number, .status = status, .entry = entry}};
	several_forge(&several, 0, 1, &message);
}

static void late_and_repeated_answers_move_no_batch(void **state)
{
	struct sent sent = {0};
	send_in_vain(&sent, 1, MESSAGE_FORWARD, 2);
	struct cluster *cluster = several_cluster(&several, 1);
	const struct batch *batch = BATCH_FIRST(cluster, BATCH_FORWARDED);
	const uint64_t first = batch->number;
	/* The leader does not have it: it is forwarded again, under a new number. */
	forge_result(first, -ENOMSG, 0);
	const uint64_t second = batch->number;
	assert_int_not_equal(second, first);
	forge_result(first, -ENOMSG, 0);
	forge_result(first, 0, 0);
	assert_int_equal(batch->state, BATCH_FORWARDED);
	assert_int_equal(batch->number, second);
	/* The first answer holds, though it waits for an entry that never comes. */
	forge_result(second, -EEXIST, UINT64_MAX);
	forge_result(second, -ENOMSG, 0);
	forge_result(second, 0, 0);
	assert_int_equal(batch->state, BATCH_SETTLED);
	assert_int_equal(batch->status, -EEXIST);
	several_pass(&several, cluster->deadline_ms);
	assert_int_equal(several_answer(&several, &sent), -ETIMEDOUT);
	assert_int_equal(cluster->appends.backlog.size.total, 0);
}

static void batches_of_several_sessions_go_into_one_entry(void **state)
{
	struct sent sent[3] = {0};
	several_found_warm(&several, 3);
	several.stalled[0] = true;
	send(0, &sent[0], "a");
	several_settle(&several);
	uint64_t entry = BATCH_FIRST(several_cluster(&several, 0), BATCH_PROPOSED)->entry;
	send(1, &sent[1], "b");
	send(2, &sent[2], "c");
	several_settle(&several);
	several.stalled[0] = false;
	for (size_t i = 0; i < 3; i++)
		assert_int_equal(several_answer(&several, &sent[i]), 0);
	assert_int_equal(member_entry(several_member(&several, 2), 4), entry + 1);
	assert_int_equal(member_entry(several_member(&several, 2), 5), entry + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(an_append_of_a_follower_can_be_read_there_when_it_is_answered),
		several_test(appends_of_a_follower_gather_in_batches),
		several_test(a_batch_that_was_lost_is_sent_again),
		several_test(a_batch_whose_answer_was_lost_is_appended_once),
		several_test(a_batch_that_comes_again_while_it_is_pending_is_appended_once),
		several_test(a_batch_is_appended_once_though_the_leader_died_after_it_replicated),
		several_test(a_batch_is_appended_once_though_the_leader_died_before_it_came),
		several_test(a_batch_that_only_the_dead_leader_had_is_appended_once),
		several_test(a_leaders_own_batch_is_sent_to_the_next_leader),
		several_test(a_leaders_own_batch_that_the_next_leader_has_is_appended_once),
		several_test(forwarded_batches_of_a_deposed_leader_find_the_next_one),
		several_test(a_session_spans_no_more_batches_than_the_machine_knows_results_of),
		several_test(a_patient_batch_gets_a_new_session_when_the_old_one_has_expired),
		several_test(a_patient_batch_waits_on_when_its_removed_member_is_admitted_again),
		several_test(a_batch_of_an_expired_session_is_unknown_and_the_next_gets_a_new_one),
		several_test(the_answer_to_a_wish_for_a_session_may_be_lost),
		several_test(a_member_alone_needs_no_session),
		several_test(a_batch_without_a_session_is_unknown_when_its_leader_is_deposed),
		several_test(numbers_of_a_session_that_overlap_are_refused),
		several_test(late_and_repeated_answers_move_no_batch),
		several_test(batches_of_several_sessions_go_into_one_entry),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
