/* A member does not act on what damage makes it guess (cluster/guesses.h). */
#include "log/bytes.h"
#include "log/segment/store.h"
#include "tests/cluster/harm.h"

#include <sys/param.h>

#define STORE MEMBER_DATA "/log/00000000000000000001.store"
#define VOTE MEMBER_DATA "/vote"
#define BODY FRAME_HEADER_SIZE /* the first byte after a frame's header */

static struct memory_disk *disk_of(size_t at)
{
	return several_member(&several, at)->memory;
}

static uint64_t last_entry(size_t at)
{
	return log_durable(harm_cluster(at)->log);
}

/* The position of an entry's frame in the first store. */
static long place_of(size_t at, uint64_t entry)
{
	const unsigned char *bytes = memory_disk_bytes(disk_of(at), STORE, &(size_t){0});
	long place = STORE_FRAMES;
	while (--entry > 0)
		place += take_u32(bytes + place + 56);
	return place;
}

static void flip(size_t at, uint64_t entry, long distance)
{
	assert_true(harm_flip(at, STORE, place_of(at, entry) + distance));
}

static void flip_text(size_t at, const char *text)
{
	size_t size;
	const unsigned char *bytes = memory_disk_bytes(disk_of(at), STORE, &size);
	const unsigned char *found = memmem(bytes, size, text, strlen(text));
	assert_non_null(found);
	assert_true(harm_flip(at, STORE, found - bytes));
}

/* Flips a bit in the header of every change of members after the first entry, of a member that is down. */
static void hide_members(size_t at, uint64_t last)
{
	const unsigned char *bytes = memory_disk_bytes(disk_of(at), STORE, &(size_t){0});
	for (uint64_t entry = 2; entry <= last; entry++)
		if (bytes[place_of(at, entry) + 5] == LOG_CONFIGURATION)
			flip(at, entry, 20);
}

static void expect_no_leader(size_t one, size_t other)
{
	for (int i = 0; i < 20; i++) {
		several_pass(&several, SEVERAL_LONG_MS / 20);
		assert_false(cluster_leads(harm_cluster(one)) || cluster_leads(harm_cluster(other)));
	}
}

static void expect_health(size_t at, const char *name, const char *words)
{
	struct service_state state;
	struct service_health health;
	service_tell_members(many_service(at));
	service_state(many_service(at), &state);
	service_health(&state, &health);
	assert_string_equal(health.name, name);
	if (strstr(health.text, words) == NULL)
		fail_msg("\"%s\" lacks \"%s\"", health.text, words);
}

static void expect_all_whole(uint64_t offset, const char *text)
{
	several_pass(&several, SEVERAL_LONG_MS);
	several_expect_equal(&several);
	for (size_t at = 0; at < several.count; at++) {
		many_expect_text(at, 0, offset, text);
		assert_false(probation_on(harm_cluster(at)) || mend_damaged(harm_cluster(at)));
	}
}

/* ---- Entries ---- */

static void a_damaged_last_write_helps_to_elect_nobody_who_lacks_it(void **state)
{
	several_found_warm(&several, 3);
	several_kill(&several, 2);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_kill(&several, 1);
	several_kill(&several, 0);
	flip_text(1, "precious");
	several_open(&several, 1);
	several_open(&several, 2);
	expect_no_leader(1, 2);
	expect_health(1, "probation", "every voter takes part; start m0, or run 'clog recover'");
	several_open(&several, 0);
	expect_all_whole(offset, "precious");
}

static void the_only_voter_drops_it_and_leads_at_once(void **state)
{
	several_found_warm(&several, 1);
	several_append(&several, 0, "precious");
	several_kill(&several, 0);
	flip_text(0, "precious");
	several_open(&several, 0);
	const struct log_last_write write = log_last_write(harm_cluster(0)->log);
	assert_true(cluster_leads(harm_cluster(0)) && write.damaged && !log_end_unsure(harm_cluster(0)->log));
	assert_int_equal(write.first_offset, 1);
	assert_int_equal(write.next_offset, 2);
}

static void the_mark_catches_up_while_an_append_waits(void **state)
{
	static const unsigned char zeros[FRAME_HEADER_SIZE];
	struct sent sent = {0};
	several_found_warm(&several, 3);
	several_append(&several, 0, "precious");
	const uint64_t entry = last_entry(1);
	several_kill(&several, 0);
	member_send_text(several_member(&several, 1), &sent, "waits for a leader");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	memory_disk_poke(disk_of(1), STORE, (size_t)place_of(1, entry), zeros, FRAME_HEADER_SIZE);
	several_open(&several, 1);
	assert_true(last_entry(1) == entry && log_is_damaged(harm_cluster(1)->log, entry));
}

static void a_misplaced_copy_of_the_last_frames_is_damage(void **state)
{
	unsigned char bytes[MEMORY_PAGE_SIZE / 2];
	several_found_warm(&several, 3);
	while (place_of(1, last_entry(1)) < 2 * MEMORY_PAGE_SIZE)
		several_fill(&several, 0, 1, 10);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	memcpy(bytes, memory_disk_bytes(disk_of(1), STORE, &(size_t){0}) + STORE_FRAMES + MEMORY_PAGE_SIZE,
	       sizeof bytes);
	memory_disk_poke(disk_of(1), STORE, STORE_FRAMES + sizeof bytes, bytes, sizeof bytes);
	several_open(&several, 1);
	expect_all_whole(offset, "precious");
}

static void a_copy_from_before_the_first_entry_is_on_probation(void **state)
{
	several_found_warm(&several, 2);
	several_open_at(&several, 2, 0);
	struct memory_disk *copy = several_copy(&several, 2);
	several_await_role(&several, 0, 2, SERVICE_VOTER);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_restore(&several, 2, copy, false);
	several_open_at(&several, 2, 0);
	assert_true(probation_on(harm_cluster(2)) && last_entry(2) == 0);
	expect_all_whole(offset, "precious");
}

static void two_members_repair_their_last_records_for_each_other(void **state)
{
	several_found_warm(&several, 3);
	several_kill(&several, 2);
	const uint64_t offset = several_append(&several, 0, "the one before");
	several_append(&several, 0, "the last one");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	for (size_t at = 0; at < 2; at++)
		several_kill(&several, at);
	flip_text(0, "the one before");
	flip_text(1, "the last one");
	several_open(&several, 0);
	several_pass(&several, SEVERAL_LONG_MS);
	expect_health(0, "no_leader", "cannot lead until another one has repaired its damaged data; start m1, m2, or");
	several_open(&several, 1);
	assert_false(probation_on(harm_cluster(0)) || probation_on(harm_cluster(1)));
	several_append(&several, several_lead(&several), "next");
	several_open(&several, 2);
	expect_all_whole(offset + 1, "the last one");
}

/* ---- Ends of logs ---- */

static bool lose_repairs(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_FETCH;
}

static void refreshed(void *arg)
{
	*(bool *)arg = true;
}

static void a_member_that_lacks_an_applied_entry_confirms_no_end(void **state)
{
	struct service_refresh refresh;
	bool done = false;
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "other");
	many_fill(0, log, 1, 10);
	const uint64_t hidden = last_entry(0);
	many_fill(0, SERVICE_DEFAULT_LOG, 3, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	flip(1, hidden, 20);
	several.filter = lose_repairs;
	several_open(&several, 1);
	several_pass(&several, 1000);
	assert_int_equal(service_refresh(many_service(1), &refresh, log, refreshed, &done), SERVICE_PENDING);
	several_pass(&several, 500);
	assert_false(done);
	several.filter = NULL;
	several_pass(&several, 3 * FETCH_MS);
	assert_true(done && refresh.freshness == SERVICE_CONFIRMED);
	assert_int_equal(many_log(1, log).next_offset, 1);
}

/* ---- Terms ---- */

/* Node 1 leads, and stores a record with node 0 alone. Returns its offset. Then it stores more that nobody else gets.
 * All are down afterwards, and damage hides its entries from the first of its term to that record. */
static uint64_t hide_term(void)
{
	static struct sent sent[2];
	several_found_warm(&several, 3);
	const uint64_t first = last_entry(0) + 1;
	several_elect(&several, 1);
	several_append(&several, 1, "on all");
	several_kill(&several, 2);
	const uint64_t offset = several_append(&several, 1, "precious"), last = last_entry(1);
	several_kill(&several, 0);
	for (size_t i = 0; i < 2; i++) {
		sent[i] = (struct sent){0};
		member_send_text(several_member(&several, 1), &sent[i], "on the leader alone");
		several_pass(&several, 2 * CLUSTER_IDLE_MS);
	}
	several_kill(&several, 1);
	for (uint64_t entry = last; entry >= first; entry--)
		flip(1, entry, 20);
	return offset;
}

/* Nothing is repaired, node 2 gets no entry, and node 1 gets only one that replaces an entry of its own. */
static bool lose_precious(struct several *all, size_t from, size_t to, struct message *message)
{
	struct log_header header;
	if (message->type != MESSAGE_APPEND || message->append.count == 0)
		return lose_repairs(all, from, to, message);
	assert_int_equal(log_frame_peek(message->data, message->size, &header), 0);
	message->append.count = 1;
	message->append.commit = MIN(message->append.commit, header.entry);
	message->size = header.size;
	return to == 2 || header.entry > last_entry(1);
}

static void a_member_that_cuts_guessed_terms_helps_to_elect_nobody_who_lacks_them(void **state)
{
	const uint64_t offset = hide_term();
	several.filter = lose_precious;
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	const uint64_t had = last_entry(1);
	for (int i = 0; i < 1000 && last_entry(1) + 1 >= had; i++)
		several_pass(&several, 10);
	assert_true(last_entry(1) + 1 < had);
	several_kill(&several, 0);
	several.filter = NULL;
	expect_no_leader(1, 2);
	several_open(&several, 0);
	expect_all_whole(offset, "precious");
}

static void it_needs_no_third_member_to_get_them_back(void **state)
{
	const uint64_t offset = hide_term();
	several.filter = lose_repairs;
	several_open(&several, 0);
	several_open(&several, 2);
	several_append(&several, several_lead(&several), "in a later term");
	several_kill(&several, 2);
	several_open(&several, 1);
	several_append(&several, 0, "next");
	several_open(&several, 2);
	expect_all_whole(offset, "precious");
}

static void guessed_entries_before_one_of_the_leaders_own_term_stay(void **state)
{
	several_found_warm(&several, 3);
	struct log_tail before;
	log_tail(harm_cluster(2)->log, &before);
	several_elect(&several, 1);
	several_fill(&several, 1, 2, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = last_entry(2);
	several_kill(&several, 2);
	for (uint64_t entry = last - 1; entry > before.entry; entry--)
		flip(2, entry, 20);
	several.filter = lose_repairs;
	several_open(&several, 2);
	assert_int_equal(harm_cluster(2)->guesses.first_entry, before.entry + 1);
	struct log_frame *frame;
	struct message again = {.type = MESSAGE_APPEND,
	                        .term = harm_cluster(1)->term,
	                        .append = {.entry = before.entry, .entry_term = before.term, .count = 1}};
	assert_int_equal(log_read_frame(harm_cluster(1)->log, before.entry + 1, &frame, NULL), 0);
	again.data = log_frame_bytes(frame, &again.size);
	several_forge(&several, 1, 2, &again);
	log_frame_unref(frame);
	assert_int_equal(last_entry(2), last);
	assert_false(probation_on(harm_cluster(2)));
}

/* ---- The vote ---- */

static void a_vote_survives_the_loss_of_its_write(void **state)
{
	unsigned char page[LOG_CELL_SIZE];
	several_found_warm(&several, 3);
	memcpy(page, memory_disk_bytes(disk_of(2), VOTE, &(size_t){0}), sizeof page);
	several_elect(&several, 1);
	const struct vote vote = harm_cluster(2)->vote;
	several_kill(&several, 2);
	memory_disk_poke(disk_of(2), VOTE, 0, page, sizeof page);
	several_open(&several, 2);
	assert_int_equal(harm_cluster(2)->vote.term, vote.term);
	assert_int_equal(harm_cluster(2)->vote.vote, vote.vote);
	assert_false(probation_on(harm_cluster(2)));
}

/* ---- Members ---- */

static void a_founder_whose_members_are_hidden_does_not_lead_alone(void **state)
{
	several_found_warm(&several, 3);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = last_entry(0);
	several_kill(&several, 0);
	hide_members(0, last);
	const uint64_t offset = several_append(&several, several_lead(&several), "at the majority");
	several_isolate(&several, 0, true);
	for (int start = 0; start < 2; start++) {
		several_close(&several, 0);
		several_open(&several, 0);
		assert_int_equal(harm_cluster(0)->machine.members.count, 1);
		expect_no_leader(0, 0);
	}
	expect_health(0, "no_leader", "start the other members, or run 'clog recover'");
	several_isolate(&several, 0, false);
	expect_all_whole(offset, "at the majority");
}

static bool has_voters(size_t count)
{
	return machine_voters(&harm_cluster(0)->machine.members) == count && core_settled(harm_cluster(0)->core);
}

/* Even damage that looks like a tear. */
static void nor_one_that_has_lost_the_promotion_of_the_second_voter(void **state)
{
	static const unsigned char zeros[MEMORY_PAGE_SIZE];
	several_found_warm(&several, 1);
	several_open_at(&several, 1, 0);
	for (int ms = 0; ms < SEVERAL_LONG_MS && !has_voters(2); ms++)
		several_pass(&several, 1);
	const uint64_t entry = harm_cluster(0)->machine.members.entry;
	assert_int_equal(entry, last_entry(0));
	several_kill(&several, 0);
	several_kill(&several, 1);
	memory_disk_poke(disk_of(0), STORE, (size_t)place_of(0, entry), zeros, sizeof zeros);
	several_open(&several, 0);
	assert_true(probation_on(harm_cluster(0)));
	expect_no_leader(0, 0);
	several_open(&several, 1);
	expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static bool lose_appends_for_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_APPEND && to == 1 && machine_voters(&harm_cluster(0)->machine.members) == 3;
}

/* Node 0 and the node that it promotes are a majority of three, and node 1 knows of two voters. */
static void nor_do_two_voters_that_have_lost_the_promotion_of_the_third(void **state)
{
	several_found_warm(&several, 2);
	several.filter = lose_appends_for_1;
	several_open_at(&several, 2, 0);
	for (int ms = 0; ms < SEVERAL_LONG_MS && !has_voters(3); ms++)
		several_pass(&several, 1);
	const uint64_t entry = harm_cluster(0)->machine.members.entry, term = harm_cluster(0)->term;
	for (size_t at = 0; at < 3; at++)
		several_kill(&several, at);
	several.filter = NULL;
	flip(0, entry, BODY + ITEM_HEADER_SIZE);
	several_open(&several, 0);
	several_open(&several, 1);
	expect_no_leader(0, 1);
	expect_health(0, "probation", "start the other members");
	several_open(&several, 2);
	expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
	assert_int_equal(log_term(harm_cluster(1)->log, entry), term);
}

static void a_standby_with_a_longer_log_does_not_keep_two_voters_from_electing(void **state)
{
	struct sent sent = {0};
	several.options.voters = 2;
	several_found_warm(&several, 3);
	several_kill(&several, 1);
	member_send_text(several_member(&several, 0), &sent, "not committed");
	several_settle(&several);
	assert_int_equal(last_entry(2), last_entry(0));
	several_kill(&several, 0);
	flip_text(0, "not committed");
	several_open(&several, 0);
	assert_true(probation_on(harm_cluster(0)));
	several_open(&several, 1);
	expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

/* After a restart nobody knows that the demotion is committed, so the demoted member's vote is needed. */
static void a_member_that_was_just_demoted_is_asked_for_its_vote(void **state)
{
	several_found_warm(&several, 3);
	several_kill(&several, 2);
	struct told told = {
		.command = {.kind = SERVICE_SET_ROLE, .member = several.nodes[2].id, .role = SERVICE_STANDBY}};
	several_tell(&several, 0, &told);
	several_settle(&several);
	const uint64_t entry = harm_cluster(1)->machine.members.entry;
	assert_true(has_voters(2) && entry == last_entry(1));
	several_kill(&several, 1);
	several_kill(&several, 0);
	flip(1, entry, BODY + ITEM_HEADER_SIZE);
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	assert_true(probation_on(harm_cluster(1)));
	expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static void a_cluster_that_has_shrunk_to_one_starts_despite_damage(void **state)
{
	several_found_warm(&several, 2);
	assert_int_equal(several_remove(&several, 0, 1), 0);
	several_fill(&several, 0, 3, 10);
	const uint64_t last = last_entry(0);
	several_kill(&several, 0);
	flip(0, last - 1, 20);
	several_open(&several, 0);
	assert_true(cluster_leads(harm_cluster(0)));
}

/* The damage covers committed changes of members, and an entry that the next leader replaces. */
static void raft_gets_the_members_that_a_repair_and_a_cut_bring_back(void **state)
{
	struct sent sent = {0};
	several_found_warm(&several, 3);
	const uint64_t members = harm_cluster(0)->machine.members.entry;
	several_isolate(&several, 0, true);
	member_send_text(several_member(&several, 0), &sent, "on the leader alone");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = last_entry(0);
	several_kill(&several, 0);
	for (uint64_t entry = last; entry >= members; entry--)
		flip(0, entry, 20);
	const uint64_t offset = several_append(&several, several_lead(&several), "in its place");
	several_isolate(&several, 0, false);
	several_open(&several, 0);
	assert_true(core_members_entry(harm_cluster(0)->core) < members);
	expect_all_whole(offset, "in its place");
	assert_int_equal(core_members_entry(harm_cluster(0)->core), members);
}

static void a_member_that_must_guess_the_clusters_id_is_repaired(void **state)
{
	several_found_warm(&several, 3);
	several_elect(&several, 1);
	assert_int_equal(several_remove(&several, 1, 0), 0);
	const uint64_t removal = last_entry(1), id = harm_cluster(1)->machine.cluster;
	several_close(&several, 0);
	several_fill(&several, 1, 2, 10);
	several_kill(&several, 2);
	hide_members(2, removal - 1);
	flip(2, 1, 20);
	several_open(&several, 2);
	assert_int_not_equal(harm_cluster(2)->machine.cluster, id);
	several_append(&several, several_lead(&several), "next");
	several_pass(&several, SEVERAL_LONG_MS);
	several_expect_equal(&several);
	assert_false(mend_damaged(harm_cluster(2)));
}

static void the_only_voter_replicates_to_a_standby_that_was_unreadable(void **state)
{
	several.options.voters = 1;
	several_found_warm(&several, 2);
	several_fill(&several, 0, 3, 2 * MEMORY_PAGE_SIZE / 3);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t members = harm_cluster(0)->machine.members.entry;
	several_kill(&several, 0);
	flip(0, members, BODY + ITEM_HEADER_SIZE);
	several_open(&several, 0);
	assert_true(cluster_leads(harm_cluster(0)) && core_members_entry(harm_cluster(0)->core) < members);
	flip(0, members, BODY + ITEM_HEADER_SIZE);
	assert_int_equal(entries_replay(harm_cluster(0), NULL), 0);
	const uint64_t offset = several_append(&several, 0, "next");
	several_agree(&several);
	many_expect_text(1, 0, offset, "next");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_damaged_last_write_helps_to_elect_nobody_who_lacks_it),
		several_test(the_only_voter_drops_it_and_leads_at_once),
		several_test(the_mark_catches_up_while_an_append_waits),
		several_test(a_misplaced_copy_of_the_last_frames_is_damage),
		several_test(a_copy_from_before_the_first_entry_is_on_probation),
		several_test(two_members_repair_their_last_records_for_each_other),
		several_test(a_member_that_lacks_an_applied_entry_confirms_no_end),
		several_test(a_member_that_cuts_guessed_terms_helps_to_elect_nobody_who_lacks_them),
		several_test(it_needs_no_third_member_to_get_them_back),
		several_test(guessed_entries_before_one_of_the_leaders_own_term_stay),
		several_test(a_vote_survives_the_loss_of_its_write),
		several_test(a_founder_whose_members_are_hidden_does_not_lead_alone),
		several_test(nor_one_that_has_lost_the_promotion_of_the_second_voter),
		several_test(nor_do_two_voters_that_have_lost_the_promotion_of_the_third),
		several_test(a_standby_with_a_longer_log_does_not_keep_two_voters_from_electing),
		several_test(a_member_that_was_just_demoted_is_asked_for_its_vote),
		several_test(a_cluster_that_has_shrunk_to_one_starts_despite_damage),
		several_test(raft_gets_the_members_that_a_repair_and_a_cut_bring_back),
		several_test(a_member_that_must_guess_the_clusters_id_is_repaired),
		several_test(the_only_voter_replicates_to_a_standby_that_was_unreadable),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
