/* Damage: what has rotted on one member is got from the others. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "log/segment/store.h"
#include "tests/cluster/several_fixture.h"

/* Changes a byte of the record with this text, in whichever store holds it. */
static void rot(size_t i, const char *text)
{
	struct memory_disk *memory = several_member(&several, i)->memory;
	for (unsigned entry = 0; entry < 1000; entry++) {
		char path[64];
		size_t size;
		snprintf(path, sizeof path, MEMBER_DATA "/log/%020u.store", entry);
		const unsigned char *bytes = memory_disk_bytes(memory, path, &size);
		const unsigned char *at = bytes == NULL ? NULL : memmem(bytes, size, text, strlen(text));
		if (at == NULL)
			continue;
		unsigned char byte = *at ^ 1;
		memory_disk_poke(memory, path, (size_t)(at - bytes), &byte, 1);
		return;
	}
	fail_msg("no store has %s", text);
}

static size_t damages(size_t i)
{
	const struct log_damage *damage;
	return log_damage(several_cluster(&several, i)->log, &damage);
}

static bool is_mended(struct several *all, void *arg)
{
	size_t i = *(size_t *)arg;
	return damages(i) == 0 && !several_cluster(all, i)->machine_broken &&
	       several_cluster(all, i)->peers.mend.suspect == 0;
}

static void await_mended(size_t i)
{
	several_await(&several, is_mended, &i, "a log without damage");
}

/* Records that can be told apart, and the durable mark behind them. */
static void fill(void)
{
	char text[32];
	several_found_warm(&several, 3);
	for (unsigned i = 3; i < 20; i++) {
		snprintf(text, sizeof text, "record %u of them", i);
		assert_int_equal(several_append(&several, 0, text), i);
	}
	several_agree(&several);
	several_pass(&several, 1000);
}

static int read_status(size_t i, uint64_t offset)
{
	struct asked asked;
	int rc = member_read(several_member(&several, i), &asked, SERVICE_RECORD, offset, 0);
	member_end(several_member(&several, i), &asked);
	return rc;
}

static void a_rotten_record_that_is_read_is_got_from_another_member(void **state)
{
	fill();
	for (size_t i = 0; i < 3; i++) {
		rot(i, "record 7 of them");
		assert_int_equal(read_status(i, 7), -EIO);
		/* It is told of again and again, and mended once. */
		assert_int_equal(read_status(i, 7), -EIO);
		several_settle(&several);
		if (i == 2)
			assert_int_equal(damages(i), 1);
		await_mended(i);
		member_expect_text(several_member(&several, i), 7, "record 7 of them");
	}
	several_expect_equal(&several);
}

static void damage_that_is_met_in_opening_is_mended(void **state)
{
	fill();
	several_kill(&several, 2);
	memory_disk_settle(several_member(&several, 2)->memory);
	rot(2, "record 5 of them");
	several_open(&several, 2);
	assert_int_equal(damages(2), 1);
	await_mended(2);
	several_expect_equal(&several);
	several_kill(&several, 2);
	several_open(&several, 2);
	assert_int_equal(damages(2), 0);
	several_expect_equal(&several);
}

static void a_member_with_damage_does_not_stand_for_election(void **state)
{
	fill();
	several_kill(&several, 2);
	memory_disk_settle(several_member(&several, 2)->memory);
	rot(2, "record 5 of them");
	several_isolate(&several, 2, true);
	several_open(&several, 2);
	uint64_t term = core_term(several_cluster(&several, 2)->core);
	several_pass(&several, 10000);
	assert_int_equal(core_role(several_cluster(&several, 2)->core), CORE_FOLLOWER);
	assert_int_equal(core_term(several_cluster(&several, 2)->core), term);
	several_isolate(&several, 2, false);
	await_mended(2);
	several_kill(&several, 0);
	several_kill(&several, 1);
	several_pass(&several, 3000);
	assert_int_equal(core_role(several_cluster(&several, 2)->core), CORE_CANDIDATE);
}

static void a_leader_finds_what_it_cannot_send_and_has_it_mended(void **state)
{
	several_found_warm(&several, 3);
	several_isolate(&several, 2, true);
	assert_int_equal(several_append(&several, 0, "what the third one misses"), 3);
	several_append(&several, 0, "and more");
	several_pass(&several, 1000);
	rot(0, "what the third one misses");
	several_isolate(&several, 2, false);
	several_expect_equal(&several);
	size_t leader = 0;
	await_mended(leader);
	member_expect_text(several_member(&several, 2), 3, "what the third one misses");
	member_expect_text(several_member(&several, 0), 3, "what the third one misses");
}

static bool lose_entries(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_APPEND && message->append.count > 0;
}

static void a_leader_that_lost_what_nobody_else_has_makes_way(void **state)
{
	struct sent sent = {0};
	several_found_warm(&several, 3);
	several.filter = lose_entries;
	member_send_text(several_member(&several, 0), &sent, "on the leader alone");
	several_pass(&several, 1000);
	rot(0, "on the leader alone");
	several.filter = NULL;
	/* It is in memory yet, for another leader. */
	assert_int_equal(several_answer(&several, &sent), 0);
	assert_int_equal(several_append(&several, 1, "the next one"), 4);
	several_agree(&several);
	several_expect_equal(&several);
}

/* Nobody repairs the first member, and the second one does not count for it, as if it were on probation. */
static bool leave_the_first_to_the_third(struct several *all, size_t from, size_t to, struct message *message)
{
	return to == 0 &&
	       (message->type == MESSAGE_FETCH_RESULT || (from == 1 && message->type == MESSAGE_APPEND_RESULT));
}

static bool first_leads(struct several *all, void *arg)
{
	return cluster_leads(several_cluster(all, 0));
}

static void a_leader_that_cannot_commit_for_its_damage_makes_way(void **state)
{
	struct told transfer = {.command = {.kind = SERVICE_TRANSFER}};
	several_found_warm(&several, 3);
	several_isolate(&several, 2, true);
	assert_int_equal(several_append(&several, 0, "what the third one misses"), 3);
	several_elect(&several, 1);
	several_append(&several, 1, "and more");
	several_pass(&several, 1000);
	rot(0, "what the third one misses");
	several.filter = leave_the_first_to_the_third;
	transfer.command.member = several.nodes[0].id;
	several_tell(&several, 1, &transfer);
	several_await(&several, first_leads, NULL, "the damaged member leads");
	several_isolate(&several, 2, false);
	several_pass(&several, MEND_TRIES * FETCH_MS);
	assert_true(cluster_leads(several_cluster(&several, 0)));
	assert_false(cluster_ready(several_cluster(&several, 0)));
	several_pass(&several, 2 * MEND_BLOCKED_MS);
	assert_int_equal(several_lead(&several), 1);
	assert_int_equal(several_append(&several, 2, "the next one"), 5);
	member_expect_text(several_member(&several, 2), 3, "what the third one misses");
}

/* The terms of entries that were damaged when it was opened are known once they are mended. */
static void a_leader_that_was_mended_gives_a_new_member_its_log(void **state)
{
	several_found_warm(&several, 2);
	several_kill(&several, 0);
	struct memory_disk *memory = several_member(&several, 0)->memory;
	memory_disk_settle(memory);
	/* In the header of the first entry. */
	memory_disk_poke(memory, MEMBER_DATA "/log/00000000000000000001.store", STORE_FRAMES + 27, "?", 1);
	several_open(&several, 0);
	assert_int_equal(damages(0), 1);
	await_mended(0);
	several_elect(&several, 0);
	several_join(&several, 2);
	several_expect_equal(&several);
}

static void damage_of_a_member_alone_is_told_and_stays(void **state)
{
	several_found(&several, 1);
	several_append(&several, 0, "only here");
	several_append(&several, 0, "and more");
	several_pass(&several, 1000);
	rot(0, "only here");
	assert_int_equal(read_status(0, 0), -EIO);
	several_pass(&several, 3000);
	assert_int_equal(read_status(0, 0), -EIO);
	assert_true(damages(0) > 0);
	assert_int_equal(several_append(&several, 0, "goes on"), 2);
}

/* ---- On the way ---- */

static unsigned lost;

static bool lose_frames(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type != MESSAGE_FETCH_RESULT || lost == 0)
		return false;
	lost--;
	return true;
}

static void frames_that_were_lost_are_asked_for_again_elsewhere(void **state)
{
	fill();
	several.filter = lose_frames;
	lost = 3;
	rot(2, "record 7 of them");
	assert_int_equal(read_status(2, 7), -EIO);
	await_mended(2);
	assert_int_equal(lost, 0);
	several_expect_equal(&several);
}

static bool spoil_frames(struct several *all, size_t from, size_t to, struct message *message)
{
	static unsigned char copy[1 << 16];
	if (message->type != MESSAGE_FETCH_RESULT || lost == 0)
		return false;
	lost--;
	assert_true(message->size <= sizeof copy);
	memcpy(copy, message->data, message->size);
	copy[message->size / 2] ^= 1;
	message->data = copy;
	return false;
}

static void frames_that_are_not_the_ones_are_not_written(void **state)
{
	fill();
	several.filter = spoil_frames;
	lost = 2;
	rot(2, "record 7 of them");
	assert_int_equal(read_status(2, 7), -EIO);
	several_settle(&several);
	several_pass(&several, 200);
	assert_int_equal(damages(2), 1);
	await_mended(2);
	assert_int_equal(lost, 0);
	several_expect_equal(&several);
}

static void a_mend_whose_write_fails_is_tried_again(void **state)
{
	fill();
	struct member *member = several_member(&several, 2);
	rot(2, "record 7 of them");
	assert_int_equal(read_status(2, 7), -EIO);
	several_settle(&several);
	several.stalled[2] = true;
	for (unsigned i = 0; i < 300 && member->cluster->peers.mend.job == NULL; i++)
		several_pass(&several, 10);
	assert_non_null(member->cluster->peers.mend.job);
	faulty_disk_fail(member->faulty, FAULTY_WRITE, 1, -EIO, FAULTY_ONCE);
	assert_true(host_run_chore(&member->host));
	assert_true(faulty_disk_fired(member->faulty));
	faulty_disk_fail(member->faulty, FAULTY_ANY, 0, 0, FAULTY_ONCE);
	host_end_chore(&member->host);
	assert_int_equal(member->cluster->failure, 0);
	assert_int_equal(damages(2), 1);
	several.stalled[2] = false;
	await_mended(2);
	several_expect_equal(&several);
}

static void too_much_damage_at_once_is_given_up(void **state)
{
	fill();
	several.filter = lose_frames;
	lost = 1000;
	rot(2, "record 7 of them");
	assert_int_equal(read_status(2, 7), -EIO);
	several_pass(&several, 500);
	struct mend *mend = &several_cluster(&several, 2)->peers.mend;
	assert_int_not_equal(mend->next_entry, 0);
	static const unsigned char data[1000];
	/* More is to come. */
	mend->last_entry += 5;
	mend->frames.size = MEND_SIZE_MAX - 999;
	const struct message message = {.type = MESSAGE_FETCH_RESULT,
	                                .fetch = {.first_entry = mend->next_entry, .count = 1},
	                                .data = data,
	                                .size = sizeof data};
	several_forge(&several, 0, 2, &message);
	assert_int_equal(mend->frames.size, 0);
	assert_int_equal(mend->next_entry, 0);
	lost = 0;
	await_mended(2);
}

static void frames_that_nobody_asked_for_are_dropped(void **state)
{
	static const unsigned char data[100];
	fill();
	struct message message = {.type = MESSAGE_FETCH_RESULT,
	                          .fetch = {.first_entry = 5, .count = 1},
	                          .data = data,
	                          .size = sizeof data};
	uint64_t hash = several_hash(&several, 2);
	several_forge(&several, 0, 2, &message);
	assert_int_equal(several_hash(&several, 2), hash);
	several.filter = lose_frames;
	lost = 1000;
	rot(2, "record 7 of them");
	assert_int_equal(read_status(2, 7), -EIO);
	several_pass(&several, 500);
	const struct mend *mend = &several_cluster(&several, 2)->peers.mend;
	assert_int_not_equal(mend->next_entry, 0);
	hash = several_hash(&several, 2);
	message.fetch = (struct message_fetch){.first_entry = mend->next_entry, .count = 0};
	several_forge(&several, 0, 2, &message);
	message.fetch.count = 1000;
	several_forge(&several, 0, 2, &message);
	message.fetch = (struct message_fetch){.first_entry = mend->next_entry + 1, .count = 1};
	several_forge(&several, 0, 2, &message);
	assert_int_equal(several_hash(&several, 2), hash);
	lost = 0;
	await_mended(2);
}

static void what_is_not_there_is_not_given(void **state)
{
	fill();
	uint64_t commit = several_cluster(&several, 0)->commit;
	const struct message_fetch fetches[] = {{0, 5, 0}, {6, 5, 0}, {1, commit + 1, 0}, {1, UINT64_MAX, 0}};
	uint64_t before = several.nodes[2].received[MESSAGE_FETCH_RESULT];
	for (size_t i = 0; i < sizeof fetches / sizeof fetches[0]; i++) {
		const struct message message = {.type = MESSAGE_FETCH, .fetch = fetches[i]};
		several_forge(&several, 2, 0, &message);
		several_settle(&several);
	}
	assert_int_equal(several.nodes[2].received[MESSAGE_FETCH_RESULT], before);
	const struct message message = {.type = MESSAGE_FETCH, .fetch = {1, commit, 0}};
	several_forge(&several, 2, 0, &message);
	several_settle(&several);
	assert_true(several.nodes[2].received[MESSAGE_FETCH_RESULT] > before);
}

static void damage_in_many_places_is_mended_place_by_place(void **state)
{
	char text[32];
	fill();
	several_kill(&several, 1);
	memory_disk_settle(several_member(&several, 1)->memory);
	for (unsigned i = 4; i < 18; i += 3) {
		snprintf(text, sizeof text, "record %u of them", i);
		rot(1, text);
	}
	several_open(&several, 1);
	assert_true(damages(1) > 0);
	await_mended(1);
	several_expect_equal(&several);
}

static void damage_on_two_members_is_mended_from_each_other(void **state)
{
	fill();
	for (size_t i = 1; i < 3; i++) {
		several_kill(&several, i);
		memory_disk_settle(several_member(&several, i)->memory);
		rot(i, i == 1 ? "record 4 of them" : "record 9 of them");
		several_open(&several, i);
	}
	await_mended(1);
	await_mended(2);
	several_expect_equal(&several);
}

/* ---- Damage that the others have trimmed away ---- */

/* Restarts a member with rot at a text, and keeps it from being repaired until the others have deleted that segment. */
static void trim_before_the_repair(uint32_t segment_size, const char *text)
{
	fill();
	struct told setting = {.command = {.kind = SERVICE_SET, .set = {"key", "a setting", 9}}};
	assert_int_equal(several_command(&several, 0, &setting), 0);
	several_fill(&several, 0, 2, 100);
	several_pass(&several, 1000);
	several_kill(&several, 2);
	memory_disk_settle(several_member(&several, 2)->memory);
	rot(2, text);
	several.filter = lose_frames;
	lost = UINT32_MAX;
	several.options.segment_size = segment_size;
	several_open(&several, 2);
	several_fill(&several, 0, 40, 2000);
	assert_int_equal(several_trim(&several, 0, 58), 0);
	several_pass(&several, 1000);
	assert_true(core_base(several_cluster(&several, 0)->core) > 40);
	lost = 0;
}

static void expect_recovery(void)
{
	several_pass(&several, SEVERAL_LONG_MS);
	assert_false(mend_damaged(several_cluster(&several, 2)));
	several_expect_equal(&several);
	several_elect(&several, 2);
	assert_int_equal(several_append(&several, 2, "it leads"), 62);
}

static void a_lost_command_that_the_others_have_trimmed_is_replaced_by_their_state(void **state)
{
	trim_before_the_repair(LOG_SEGMENT_SIZE_MIN, "a setting");
	expect_recovery();
}

static void their_state_also_serves_where_segments_end_at_other_entries(void **state)
{
	trim_before_the_repair(LOG_SEGMENT_SIZE_MIN * 5 / 2, "a setting");
	expect_recovery();
	/* The damaged segment goes with the next one that has a state, and a restart needs nobody's help. */
	several_fill(&several, 0, 40, 2000);
	assert_int_equal(several_trim(&several, 0, 100), 0);
	await_mended(2);
	several_kill(&several, 2);
	several_open(&several, 2);
	assert_false(mend_damaged(several_cluster(&several, 2)));
	several_expect_equal(&several);
}

static void a_trimmed_record_that_nobody_has_is_no_damage(void **state)
{
	trim_before_the_repair(LOG_SEGMENT_SIZE_MIN * 16, "record 5 of them");
	expect_recovery();
}

static void one_question_gets_a_state_that_has_to_be_read_from_disk(void **state)
{
	trim_before_the_repair(LOG_SEGMENT_SIZE_MIN, "a setting");
	/* In a large cluster, a member's turn comes again only after it has forgotten what it read. */
	several_lose(&several, 2, MESSAGE_FETCH, UINT32_MAX);
	several_pass(&several, LOOKUP_BYTES_MS + FETCH_MS);
	const struct mend *mend = &several_cluster(&several, 2)->peers.mend;
	const struct message question = {.type = MESSAGE_FETCH,
	                                 .term = core_term(several_cluster(&several, 2)->core),
	                                 .fetch = {.first_entry = mend->next_entry, .last_entry = mend->last_entry}};
	several_forge(&several, 2, 1, &question);
	expect_recovery();
	assert_int_equal(several.nodes[2].received[MESSAGE_FETCH_RESULT], 1);
}

static bool lose_timeout_now(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_TIMEOUT_NOW;
}

/* A member asks for entries that the leader has deleted, and needs one more entry to end its segment. */
static void a_barrier_that_a_transfer_refuses_is_proposed_after_it(void **state)
{
	several_found_warm(&several, 3);
	several_fill(&several, 0, 30, 2000);
	assert_int_equal(several_trim(&several, 0, several_end(&several, 0)), 0);
	several_pass(&several, 2000);
	struct cluster *leader = several_cluster(&several, 0);
	const uint64_t last = log_durable(leader->log);
	several.filter = lose_timeout_now;
	assert_int_equal(core_transfer(leader->core, cluster_now(leader), several.nodes[1].id), 0);
	several_forge(&several, 2, 0, &(struct message){.type = MESSAGE_FETCH, .term = leader->term, .fetch = {1, 1}});
	several_settle(&several);
	mend_look(leader);
	assert_true(core_transferring(leader->core) && leader->machine.entry == last);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(cluster_leads(leader));
	assert_int_equal(log_durable(leader->log), last + 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_rotten_record_that_is_read_is_got_from_another_member),
		several_test(damage_that_is_met_in_opening_is_mended),
		several_test(a_member_with_damage_does_not_stand_for_election),
		several_test(a_leader_finds_what_it_cannot_send_and_has_it_mended),
		several_test(a_leader_that_lost_what_nobody_else_has_makes_way),
		several_test(a_leader_that_cannot_commit_for_its_damage_makes_way),
		several_test(a_leader_that_was_mended_gives_a_new_member_its_log),
		several_test(damage_of_a_member_alone_is_told_and_stays),
		several_test(frames_that_were_lost_are_asked_for_again_elsewhere),
		several_test(frames_that_are_not_the_ones_are_not_written),
		several_test(a_mend_whose_write_fails_is_tried_again),
		several_test(too_much_damage_at_once_is_given_up),
		several_test(frames_that_nobody_asked_for_are_dropped),
		several_test(what_is_not_there_is_not_given),
		several_test(damage_in_many_places_is_mended_place_by_place),
		several_test(damage_on_two_members_is_mended_from_each_other),
		several_test(a_lost_command_that_the_others_have_trimmed_is_replaced_by_their_state),
		several_test(their_state_also_serves_where_segments_end_at_other_entries),
		several_test(a_trimmed_record_that_nobody_has_is_no_damage),
		several_test(one_question_gets_a_state_that_has_to_be_read_from_disk),
		several_test(a_barrier_that_a_transfer_refuses_is_proposed_after_it),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
