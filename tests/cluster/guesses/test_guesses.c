/* A member does not act on the entries, terms and votes that damage makes it guess (cluster/guesses.h). */
#include "tests/cluster/guesses/guess.h"

#include <sys/param.h>

#define VOTE MEMBER_DATA "/vote"

/* ---- Entries ---- */

static void a_damaged_last_write_helps_to_elect_nobody_who_lacks_it(void **state)
{
	several_found_warm(&several, 3);
	several_kill(&several, 2);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_kill(&several, 1);
	several_kill(&several, 0);
	guess_flip_text(1, "precious");
	several_open(&several, 1);
	several_open(&several, 2);
	guess_expect_no_leader(1, 2);
	guess_expect_health(1, "probation", "every voter takes part; start m0, or run 'clog recover'");
	several_open(&several, 0);
	guess_expect_all_whole(offset, "precious");
}

static void the_only_voter_drops_it_and_leads_at_once(void **state)
{
	several_found_warm(&several, 1);
	several_append(&several, 0, "precious");
	several_kill(&several, 0);
	guess_flip_text(0, "precious");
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
	const uint64_t entry = guess_last(1);
	several_kill(&several, 0);
	member_send_text(several_member(&several, 1), &sent, "waits for a leader");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	memory_disk_poke(guess_disk(1), STORE, (size_t)guess_place(1, entry), zeros, FRAME_HEADER_SIZE);
	several_open(&several, 1);
	assert_true(guess_last(1) == entry && log_is_damaged(harm_cluster(1)->log, entry));
}

static void a_misplaced_copy_of_the_last_frames_is_damage(void **state)
{
	unsigned char bytes[MEMORY_PAGE_SIZE / 2];
	several_found_warm(&several, 3);
	while (guess_place(1, guess_last(1)) < 2 * MEMORY_PAGE_SIZE)
		several_fill(&several, 0, 1, 10);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	memcpy(bytes, memory_disk_bytes(guess_disk(1), STORE, &(size_t){0}) + STORE_FRAMES + MEMORY_PAGE_SIZE,
	       sizeof bytes);
	memory_disk_poke(guess_disk(1), STORE, STORE_FRAMES + sizeof bytes, bytes, sizeof bytes);
	several_open(&several, 1);
	guess_expect_all_whole(offset, "precious");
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
	assert_true(probation_on(harm_cluster(2)) && guess_last(2) == 0);
	guess_expect_all_whole(offset, "precious");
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
	guess_flip_text(0, "the one before");
	guess_flip_text(1, "the last one");
	several_open(&several, 0);
	several_pass(&several, SEVERAL_LONG_MS);
	guess_expect_health(0, "no_leader",
	                    "cannot lead until another one has repaired its damaged data; start m1, m2, or");
	several_open(&several, 1);
	assert_false(probation_on(harm_cluster(0)) || probation_on(harm_cluster(1)));
	several_append(&several, several_lead(&several), "next");
	several_open(&several, 2);
	guess_expect_all_whole(offset + 1, "the last one");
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
	const uint64_t hidden = guess_last(0);
	many_fill(0, SERVICE_DEFAULT_LOG, 3, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	guess_flip(1, hidden, 20);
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

static void a_member_that_may_have_missed_a_removal_finds_no_log_until_its_repair(void **state)
{
	several_found_warm(&several, 3);
	assert_int_equal(MANY(0, REMOVE_LOG, .log = many_create(0, "gone")), 0);
	const uint64_t hidden = guess_last(0);
	many_fill(0, SERVICE_DEFAULT_LOG, 3, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	guess_flip(1, hidden, 20);
	several.filter = lose_repairs;
	several_open(&several, 1);
	several_pass(&several, 1000);
	assert_int_equal(MANY(1, FIND_LOG, .name = "gone"), -EUCLEAN);
	several.filter = NULL;
	several_pass(&several, 3 * FETCH_MS);
	assert_int_equal(MANY(1, FIND_LOG, .name = "gone"), -ENOENT);
}

/* The state machine needs no barrier, so no replay follows its repair. */
static void a_repaired_last_entry_is_applied_without_a_later_one(void **state)
{
	several_found_warm(&several, 3);
	assert_int_equal(propose_entry(harm_cluster(0), LOG_BARRIER, "a note", 6), 0);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = guess_last(1);
	several_kill(&several, 1);
	guess_flip_text(1, "a note");
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(guess_last(1), last);
	assert_int_equal(harm_cluster(1)->applied.entry, last);
}

/* ---- Terms ---- */

/* Node 1 leads, and stores a record with node 0 alone. Returns its offset. Then it stores more that nobody else gets.
 * All are down afterwards, and damage hides its entries from the first of its term to that record. */
static uint64_t hide_term(void)
{
	static struct sent sent[2];
	several_found_warm(&several, 3);
	const uint64_t first = guess_last(0) + 1;
	several_elect(&several, 1);
	several_append(&several, 1, "on all");
	several_kill(&several, 2);
	const uint64_t offset = several_append(&several, 1, "precious"), last = guess_last(1);
	several_kill(&several, 0);
	for (size_t i = 0; i < 2; i++) {
		sent[i] = (struct sent){0};
		member_send_text(several_member(&several, 1), &sent[i], "on the leader alone");
		several_pass(&several, 2 * CLUSTER_IDLE_MS);
	}
	several_kill(&several, 1);
	for (uint64_t entry = last; entry >= first; entry--)
		guess_flip(1, entry, 20);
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
	return to == 2 || header.entry > guess_last(1);
}

static void a_member_that_cuts_guessed_terms_helps_to_elect_nobody_who_lacks_them(void **state)
{
	const uint64_t offset = hide_term();
	several.filter = lose_precious;
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	const uint64_t had = guess_last(1);
	for (int i = 0; i < 1000 && guess_last(1) + 1 >= had; i++)
		several_pass(&several, 10);
	assert_true(guess_last(1) + 1 < had);
	several_kill(&several, 0);
	several.filter = NULL;
	guess_expect_no_leader(1, 2);
	several_open(&several, 0);
	guess_expect_all_whole(offset, "precious");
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
	guess_expect_all_whole(offset, "precious");
}

static void guessed_entries_before_one_of_the_leaders_own_term_stay(void **state)
{
	several_found_warm(&several, 3);
	struct log_tail before;
	log_tail(harm_cluster(2)->log, &before);
	several_elect(&several, 1);
	several_fill(&several, 1, 2, 10);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = guess_last(2);
	several_kill(&several, 2);
	for (uint64_t entry = last - 1; entry > before.entry; entry--)
		guess_flip(2, entry, 20);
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
	assert_int_equal(guess_last(2), last);
	assert_false(probation_on(harm_cluster(2)));
}

static void a_member_that_has_cut_all_its_entries_starts_again(void **state)
{
	several_found_warm(&several, 3);
	several_elect(&several, 1);
	const uint64_t offset = several_append(&several, 1, "precious"), last = guess_last(1);
	struct told change = {
		.command = {.kind = SERVICE_SET_ROLE, .member = several.nodes[2].id, .role = SERVICE_STANDBY}};
	several_isolate(&several, 1, true);
	several_tell(&several, 1, &change);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	for (uint64_t entry = last; entry > 0; entry--)
		guess_flip(1, entry, 20);
	several.filter = lose_repairs;
	several_append(&several, several_lead(&several), "next");
	several_isolate(&several, 1, false);
	several_open(&several, 1);
	for (int i = 0; guess_last(1) > 0 || harm_cluster(1)->writer.next != NULL; i++) {
		assert_in_range(i, 0, 100000);
		if (!several_step(&several))
			host_pass(&several_member(&several, several_lead(&several))->host, 10);
	}
	host_run_write(&several_member(&several, 1)->host);
	several_kill(&several, 1);
	several_open(&several, 1);
	assert_true(guess_last(1) == 0 && probation_on(harm_cluster(1)));
	several.filter = NULL;
	guess_expect_all_whole(offset, "precious");
}

/* Nothing is repaired, and each append to node 1 is one that repeats the first entry. */
static bool repeat_first_entry(struct several *all, size_t from, size_t to, struct message *message)
{
	if (to != 1 || message->type != MESSAGE_APPEND)
		return lose_repairs(all, from, to, message);
	message->append = (struct message_append){.count = 1};
	message->data = memory_disk_bytes(guess_disk(from), STORE, &(size_t){0}) + guess_place(from, 1);
	message->size = (size_t)(guess_place(from, 2) - guess_place(from, 1));
	return false;
}

static void a_hidden_first_entry_is_not_taken_for_missing(void **state)
{
	several_found_warm(&several, 3);
	const uint64_t offset = several_append(&several, 0, "precious");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_kill(&several, 1);
	guess_flip(1, 1, 20);
	several.filter = repeat_first_entry;
	several_open(&several, 1);
	several_pass(&several, 500);
	assert_int_equal(harm_cluster(1)->failure, 0);
	assert_int_equal(core_term_of(harm_cluster(1)->core, 1), 1);
	several.filter = NULL;
	guess_expect_all_whole(offset, "precious");
}

/* ---- Replaced entries ---- */

/* Node 0 stores a record that never commits. It gets the next leader's entries instead, up to a sealed segment, and
 * then its disk loses the writes to that page. Returns the offset of the record that has replaced the first. */
static uint64_t bring_back(uint32_t log)
{
	static struct sent sent;
	unsigned char page[MEMORY_PAGE_SIZE];
	sent = (struct sent){0};
	/* The record must share a sector with its header, or the log would put its successor into a new segment. */
	while (guess_place(0, guess_last(0) + 1) % STORE_SECTOR_SIZE > STORE_SECTOR_SIZE / 2)
		several_fill(&several, 0, 1, 10);
	several_isolate(&several, 0, true);
	/* With a barrier before it and the same size, the record lies exactly where its successor will. */
	assert_int_equal(propose_entry(harm_cluster(0), LOG_BARRIER, NULL, 0), 0);
	many_send_text(0, &sent, log, "forgotten");
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const size_t at = (size_t)guess_place(0, guess_last(0)) / sizeof page * sizeof page;
	memcpy(page, memory_disk_bytes(guess_disk(0), STORE, &(size_t){0}) + at, sizeof page);
	assert_non_null(memmem(page, sizeof page, "forgotten", strlen("forgotten")));
	several_kill(&several, 0);
	several_isolate(&several, 0, false);
	const size_t leader = several_lead(&several);
	const uint64_t offset = many_log(leader, log).next_offset;
	sent = (struct sent){0};
	many_send_text(leader, &sent, log, "committed");
	assert_int_equal(several_answer(&several, &sent), 0);
	several_open(&several, 0);
	several_fill(&several, leader, 20, 2000);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	several_elect(&several, 0);
	memory_disk_poke(guess_disk(0), STORE, at, page, sizeof page);
	return offset;
}

static void a_replaced_entry_that_is_back_is_neither_served_nor_sent(void **state)
{
	several_found_warm(&several, 3);
	const uint64_t offset = bring_back(SERVICE_DEFAULT_LOG);
	several_open_at(&several, 3, 0);
	guess_expect_all_whole(offset, "committed");
}

static void nor_is_it_archived(void **state)
{
	several_found_warm(&several, 3);
	const uint32_t log = many_create(0, "quiet");
	const uint64_t offset = bring_back(log);
	several_fill(&several, 0, 20, 2000);
	assert_int_equal(several_trim(&several, 0, several_end(&several, 0)), 0);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_null(memory_disk_bytes(guess_disk(0), STORE, &(size_t){0}));
	many_expect_text(0, log, offset, "committed");
}

/* ---- The vote ---- */

static void a_vote_survives_the_loss_of_its_write(void **state)
{
	unsigned char page[LOG_CELL_SIZE];
	several_found_warm(&several, 3);
	memcpy(page, memory_disk_bytes(guess_disk(2), VOTE, &(size_t){0}), sizeof page);
	several_elect(&several, 1);
	const struct vote vote = harm_cluster(2)->vote;
	several_kill(&several, 2);
	memory_disk_poke(guess_disk(2), VOTE, 0, page, sizeof page);
	several_open(&several, 2);
	assert_int_equal(harm_cluster(2)->vote.term, vote.term);
	assert_int_equal(harm_cluster(2)->vote.vote, vote.vote);
	assert_false(probation_on(harm_cluster(2)));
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
		several_test(a_repaired_last_entry_is_applied_without_a_later_one),
		several_test(a_member_that_cuts_guessed_terms_helps_to_elect_nobody_who_lacks_them),
		several_test(it_needs_no_third_member_to_get_them_back),
		several_test(guessed_entries_before_one_of_the_leaders_own_term_stay),
		several_test(a_member_that_has_cut_all_its_entries_starts_again),
		several_test(a_hidden_first_entry_is_not_taken_for_missing),
		several_test(a_replaced_entry_that_is_back_is_neither_served_nor_sent),
		several_test(nor_is_it_archived),
		several_test(a_member_that_may_have_missed_a_removal_finds_no_log_until_its_repair),
		several_test(a_vote_survives_the_loss_of_its_write),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
