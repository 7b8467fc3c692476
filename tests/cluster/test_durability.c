/* What a member has promised is on its disk, and it acts on nothing that may still be taken back. */
#include "tests/cluster/many.h"

/* Restarts a member without all that it has not synced. It hears nobody afterwards. */
static const struct cluster *cut_power(size_t at)
{
	several_kill(&several, at);
	memory_disk_crash(several_member(&several, at)->memory, NULL, NULL);
	several_isolate(&several, at, true);
	several_open(&several, at);
	return several_cluster(&several, at);
}

static void acknowledged_records_survive_a_power_cut(void **state)
{
	several_found(&several, 1);
	many_fill(0, SERVICE_DEFAULT_LOG, 20, 2000);
	cut_power(0);
	several_pass(&several, 1000);
	assert_int_equal(many_log(0, SERVICE_DEFAULT_LOG).next_offset, 20);
	many_expect_filled(0, SERVICE_DEFAULT_LOG);
}

static void a_vote_survives_a_power_cut(void **state)
{
	several_found_warm(&several, 2);
	several_elect(&several, 1);
	const struct cluster *voter = cut_power(0);
	assert_int_equal(voter->vote.term, several_cluster(&several, 1)->term);
	assert_int_equal(voter->vote.vote, several.nodes[1].id);
	assert_false(voter->vote.probation);
}

static void expect_commit_waits_for(size_t slow)
{
	static struct sent sent;
	several_found_warm(&several, 2);
	several_pass(&several, 1000);
	const uint64_t commit = several_cluster(&several, 0)->commit;
	several.stalled[slow] = true;
	many_send_text(0, &sent, SERVICE_DEFAULT_LOG, "on one disk of two");
	several_pass(&several, 300);
	several.stalled[slow] = false;
	assert_int_equal(log_durable(several_cluster(&several, 1 - slow)->log), commit + 1);
	assert_int_equal(several_cluster(&several, 0)->commit, commit);
	assert_int_equal(several_answer(&several, &sent), 0);
}

static void a_leader_counts_for_a_commit_only_after_its_sync(void **state)
{
	expect_commit_waits_for(0);
}

static void a_follower_counts_for_a_commit_only_after_its_sync(void **state)
{
	expect_commit_waits_for(1);
}

static void entries_that_were_cut_do_not_come_back_after_a_power_cut(void **state)
{
	static struct sent sent[8];
	static const char record[6000];
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	for (size_t i = 0; i < sizeof sent / sizeof sent[0]; i++) {
		member_send_one(several_member(&several, 0), &sent[i], record, sizeof record);
		several_pass(&several, 100);
	}
	cut_power(0);
	several_pass(&several, 3000);
	several_isolate(&several, 0, false);
	several_agree(&several);
	const struct cluster *former = cut_power(0);
	assert_int_equal(former->machine.entry, several_cluster(&several, 1)->machine.entry);
	assert_false(mend_damaged(former) || former->vote.probation);
}

static void a_trim_hides_nothing_before_it_is_committed(void **state)
{
	static struct told trim = {.command = {.kind = SERVICE_TRIM, .offset = 2}};
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	several_tell(&several, 0, &trim);
	several_pass(&several, 100);
	assert_int_equal(several_cluster(&several, 0)->machine.first_offset, 2);
	many_expect_text(0, SERVICE_DEFAULT_LOG, 0, "warm");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(acknowledged_records_survive_a_power_cut),
		several_test(a_vote_survives_a_power_cut),
		several_test(a_leader_counts_for_a_commit_only_after_its_sync),
		several_test(a_follower_counts_for_a_commit_only_after_its_sync),
		several_test(entries_that_were_cut_do_not_come_back_after_a_power_cut),
		several_test(a_trim_hides_nothing_before_it_is_committed),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
