/* A member does not act on the members that damage makes it guess (cluster/guesses.h). */
#include "service/readers/rosters.h"
#include "tests/cluster/guesses/guess.h"

/* Flips a bit in the header of every change of members after the first entry, of a member that is down. */
static void hide_members(size_t at, uint64_t last)
{
	const unsigned char *bytes = memory_disk_bytes(guess_disk(at), STORE, &(size_t){0});
	for (uint64_t entry = 2; entry <= last; entry++)
		if (bytes[guess_place(at, entry) + 5] == LOG_CONFIGURATION)
			guess_flip(at, entry, 20);
}

static void a_founder_whose_members_are_hidden_does_not_lead_alone(void **state)
{
	several_found_warm(&several, 3);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = guess_last(0);
	several_kill(&several, 0);
	hide_members(0, last);
	const uint64_t offset = several_append(&several, several_lead(&several), "at the majority");
	several_isolate(&several, 0, true);
	for (int start = 0; start < 2; start++) {
		several_close(&several, 0);
		several_open(&several, 0);
		assert_int_equal(harm_cluster(0)->machine.members.count, 1);
		guess_expect_no_leader(0, 0);
	}
	guess_expect_health(0, "no_leader", "start the other members, or run 'clog recover'");
	several_isolate(&several, 0, false);
	guess_expect_all_whole(offset, "at the majority");
}

/* The only voter would, since an older version may have run in between. */
static void nor_does_it_drop_the_rosters_of_groups(void **state)
{
	struct service_roster roster = {"group", "members", 7};
	several.options.groups = true;
	several_found_warm(&several, 3);
	assert_int_equal(MANY(0, ROSTERS, .rosters = {&roster, 1, harm_cluster(0)->term}), 0);
	several_pass(&several, 2 * CLUSTER_IDLE_MS);
	const uint64_t last = guess_last(0);
	several_kill(&several, 0);
	hide_members(0, last);
	for (int start = 0; start < 2; start++) {
		several_open(&several, 0);
		assert_int_equal(harm_cluster(0)->machine.members.count, 1);
		assert_true(service_roster(many_service(0), 0, &roster));
		several_kill(&several, 0);
	}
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
	assert_int_equal(entry, guess_last(0));
	several_kill(&several, 0);
	several_kill(&several, 1);
	memory_disk_poke(guess_disk(0), STORE, (size_t)guess_place(0, entry), zeros, sizeof zeros);
	several_open(&several, 0);
	assert_true(probation_on(harm_cluster(0)));
	guess_expect_no_leader(0, 0);
	several_open(&several, 1);
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static bool lose_appends_for_1(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_APPEND && to == 1 && machine_voters(&harm_cluster(0)->machine.members) == 3;
}

static bool lose_the_promotion(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_APPEND && machine_voters(&harm_cluster(0)->machine.members) == 4;
}

static bool lose_entries_for_2(struct several *all, size_t from, size_t to, struct message *message)
{
	return message->type == MESSAGE_APPEND && to == 2 && message->append.count > 0;
}

static bool has_later_term_at_3(struct several *all, void *term)
{
	return log_term(harm_cluster(3)->log, log_durable(harm_cluster(3)->log)) > *(uint64_t *)term;
}

/* Node 0 has the longest log of the voters, and counts node 3 as one. That has a later log, but cannot stand. */
static void miss_the_promotion(void)
{
	struct told promote = {.command = {.kind = SERVICE_SET_ROLE, .role = SERVICE_VOTER}};
	several_found_warm(&several, 4);
	assert_int_equal(several_set_role(&several, 0, 3, SERVICE_STANDBY), 0);
	several_agree(&several);
	uint64_t term = harm_cluster(0)->term;
	several.filter = lose_the_promotion;
	promote.command.member = several.nodes[3].id;
	several_tell(&several, 0, &promote);
	several_pass(&several, 200);
	assert_int_equal(machine_voters(&harm_cluster(0)->machine.members), 4);
	several_kill(&several, 0);
	several.filter = lose_entries_for_2;
	several.cut[2][3] = true;
	several_await(&several, has_later_term_at_3, &term, "an entry of a new leader");
	several_kill(&several, 1);
	several.filter = NULL;
}

static void a_promotion_that_only_one_voter_has_prevents_no_election(void **state)
{
	miss_the_promotion();
	guess_flip(1, guess_last(3), 20);
	several_open(&several, 1);
	assert_true(probation_on(harm_cluster(1)));
	several_open(&several, 0);
	several.cut[2][3] = false;
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static void nor_does_it_while_another_voter_stays_away(void **state)
{
	miss_the_promotion();
	several_open(&several, 0);
	several.cut[2][3] = false;
	const uint64_t offset = several_append(&several, several_lead(&several), "next");
	several_open(&several, 1);
	guess_expect_all_whole(offset, "next");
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
	guess_flip(0, entry, BODY + ITEM_HEADER_SIZE);
	several_open(&several, 0);
	several_open(&several, 1);
	guess_expect_no_leader(0, 1);
	guess_expect_health(0, "probation", "start the other members");
	several_open(&several, 2);
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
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
	assert_int_equal(guess_last(2), guess_last(0));
	several_kill(&several, 0);
	guess_flip_text(0, "not committed");
	several_open(&several, 0);
	assert_true(probation_on(harm_cluster(0)));
	several_open(&several, 1);
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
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
	assert_true(has_voters(2) && entry == guess_last(1));
	several_kill(&several, 1);
	several_kill(&several, 0);
	guess_flip(1, entry, BODY + ITEM_HEADER_SIZE);
	for (size_t at = 0; at < 3; at++)
		several_open(&several, at);
	assert_true(probation_on(harm_cluster(1)));
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static void a_member_is_not_told_of_a_removal_that_may_be_undone(void **state)
{
	several_found_warm(&several, 2);
	several.stalled[0] = true;
	struct told told = {.command = {.kind = SERVICE_REMOVE, .member = several.nodes[1].id}};
	several_tell(&several, 0, &told);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_int_equal(harm_cluster(0)->machine.members.count, 1);
	assert_true(several.nodes[0].received[MESSAGE_JOIN] > 1);
	assert_false(harm_cluster(1)->members.removed);
	several_kill(&several, 0);
	several.stalled[0] = false;
	several_open(&several, 0);
	guess_expect_all_whole(several_append(&several, several_lead(&several), "next"), "next");
}

static void a_cluster_that_has_shrunk_to_one_starts_despite_damage(void **state)
{
	several_found_warm(&several, 2);
	assert_int_equal(several_remove(&several, 0, 1), 0);
	several_fill(&several, 0, 3, 10);
	const uint64_t last = guess_last(0);
	several_kill(&several, 0);
	guess_flip(0, last - 1, 20);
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
	const uint64_t last = guess_last(0);
	several_kill(&several, 0);
	for (uint64_t entry = last; entry >= members; entry--)
		guess_flip(0, entry, 20);
	const uint64_t offset = several_append(&several, several_lead(&several), "in its place");
	several_isolate(&several, 0, false);
	several_open(&several, 0);
	assert_true(core_members_entry(harm_cluster(0)->core) < members);
	guess_expect_all_whole(offset, "in its place");
	assert_int_equal(core_members_entry(harm_cluster(0)->core), members);
}

static void a_member_that_must_guess_the_clusters_id_is_repaired(void **state)
{
	several_found_warm(&several, 3);
	several_elect(&several, 1);
	assert_int_equal(several_remove(&several, 1, 0), 0);
	const uint64_t removal = guess_last(1), id = harm_cluster(1)->machine.cluster;
	several_close(&several, 0);
	several_fill(&several, 1, 2, 10);
	several_kill(&several, 2);
	hide_members(2, removal - 1);
	guess_flip(2, 1, 20);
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
	guess_flip(0, members, BODY + ITEM_HEADER_SIZE);
	several_open(&several, 0);
	assert_true(cluster_leads(harm_cluster(0)) && core_members_entry(harm_cluster(0)->core) < members);
	guess_flip(0, members, BODY + ITEM_HEADER_SIZE);
	assert_int_equal(entries_replay(harm_cluster(0), NULL), 0);
	const uint64_t offset = several_append(&several, 0, "next");
	several_agree(&several);
	many_expect_text(1, 0, offset, "next");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_founder_whose_members_are_hidden_does_not_lead_alone),
		several_test(nor_does_it_drop_the_rosters_of_groups),
		several_test(nor_one_that_has_lost_the_promotion_of_the_second_voter),
		several_test(a_promotion_that_only_one_voter_has_prevents_no_election),
		several_test(nor_does_it_while_another_voter_stays_away),
		several_test(nor_do_two_voters_that_have_lost_the_promotion_of_the_third),
		several_test(a_standby_with_a_longer_log_does_not_keep_two_voters_from_electing),
		several_test(a_member_that_was_just_demoted_is_asked_for_its_vote),
		several_test(a_member_is_not_told_of_a_removal_that_may_be_undone),
		several_test(a_cluster_that_has_shrunk_to_one_starts_despite_damage),
		several_test(raft_gets_the_members_that_a_repair_and_a_cut_bring_back),
		several_test(a_member_that_must_guess_the_clusters_id_is_repaired),
		several_test(the_only_voter_replicates_to_a_standby_that_was_unreadable),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
