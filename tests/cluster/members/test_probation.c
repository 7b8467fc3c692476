/* Members whose memory went back in time: a data folder that was put back from an old copy, or moved to another
 * disk. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/several_fixture.h"

static bool on_probation(size_t i)
{
	return several_cluster(&several, i)->vote.probation;
}

static bool is_over(struct several *all, void *arg)
{
	for (size_t i = 0; i < all->count; i++)
		if (several_cluster(all, i) != NULL && on_probation(i))
			return false;
	return true;
}

static bool nobody_leads(void)
{
	for (size_t i = 0; i < several.count; i++)
		if (several_cluster(&several, i) != NULL && cluster_leads(several_cluster(&several, i)))
			return false;
	return true;
}

/* Three members, of which the last one has an old copy: it lacks three acknowledged records, which the second lacks
 * too. */
static struct memory_disk *found_three(void)
{
	several_found(&several, 3);
	several_elect(&several, 0);
	several_append(&several, 0, "everybody has this");
	several_agree(&several);
	struct memory_disk *copy = several_copy(&several, 2);
	several_kill(&several, 1);
	for (int i = 0; i < 3; i++)
		several_append(&several, 0, "acknowledged");
	return copy;
}

static void finish(uint64_t next_offset)
{
	several_await(&several, is_over, NULL, "nobody is on probation");
	several_lead(&several);
	for (size_t i = 0; i < several.count; i++)
		assert_int_equal(several_append(&several, i, "more"), next_offset + i);
	several_agree(&several);
	several_expect_equal(&several);
}

static void a_restored_member_and_one_that_was_away_lose_nothing(void **state)
{
	struct memory_disk *copy = found_three();
	struct sent sent = {0};
	several_kill(&several, 0);
	several_restore(&several, 2, copy, false);
	several_open(&several, 1);
	several_open(&several, 2);
	assert_true(on_probation(2));
	member_send_text(several_member(&several, 1), &sent, "not without the first");
	several_pass(&several, SEVERAL_LONG_MS / 2);
	assert_true(nobody_leads());
	assert_true(on_probation(2));
	several_open(&several, 0);
	assert_int_equal(several_answer(&several, &sent), 0);
	assert_int_equal(sent.append.first_offset, 4);
	finish(5);
}

static void a_restored_member_catches_up_with_a_leader_that_knew_it_further_on(void **state)
{
	struct memory_disk *copy = found_three();
	several_restore(&several, 2, copy, false);
	several_open(&several, 1);
	several_open(&several, 2);
	finish(4);
}

/* The files are the same ones, made when they were: the others know better. */
static void a_snapshot_that_was_rolled_back_to_is_found_out_by_the_others(void **state)
{
	several_found(&several, 3);
	several_elect(&several, 0);
	struct memory_disk *copy = several_copy(&several, 2);
	several_kill(&several, 2);
	several_open(&several, 2);
	several_append(&several, 0, "acknowledged");
	several_agree(&several);
	several_restore(&several, 2, copy, true);
	several_open(&several, 2);
	assert_false(on_probation(2));
	several_pass(&several, 2000);
	finish(1);
}

/* It was started more often since it was put back than before: its start tells nothing. */
static void a_leader_knows_how_long_the_log_of_a_member_was(void **state)
{
	several_found(&several, 3);
	several_elect(&several, 0);
	struct memory_disk *copy = several_copy(&several, 2);
	several_append(&several, 0, "acknowledged");
	several_agree(&several);
	several_restore(&several, 2, copy, true);
	several_isolate(&several, 2, true);
	for (int i = 0; i < 5; i++) {
		several_open(&several, 2);
		several_kill(&several, 2);
	}
	several_open(&several, 2);
	several_isolate(&several, 2, false);
	several_pass(&several, 2000);
	finish(1);
}

static void move_all(void)
{
	for (size_t i = 0; i < several.count; i++) {
		several_kill(&several, i);
		several_restore(&several, i, several_copy(&several, i), false);
	}
}

static void members_that_all_moved_elect_a_leader_once_all_are_there(void **state)
{
	several_found(&several, 3);
	several_append(&several, 0, "acknowledged");
	several_agree(&several);
	move_all();
	several_open(&several, 0);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(nobody_leads());
	several_open(&several, 2);
	finish(1);
}

static void two_members_move_one_after_the_other(void **state)
{
	several_found(&several, 2);
	several_append(&several, 0, "acknowledged");
	several_agree(&several);
	for (size_t i = 0; i < 2; i++) {
		several_restore(&several, i, several_copy(&several, i), false);
		several_open(&several, i);
		several_await(&several, is_over, NULL, "the member that moved is a full one");
	}
	finish(1);
}

static void a_cluster_of_one_can_be_copied(void **state)
{
	several_found(&several, 1);
	several_append(&several, 0, "acknowledged");
	move_all();
	several_open(&several, 0);
	assert_true(nobody_leads());
	finish(1);
}

/* By what the copy has, nobody else ever had a vote. */
static void a_copy_from_when_the_member_was_alone_joins_the_others_again(void **state)
{
	for (size_t count = 2; count <= 3; count++) {
		several_found(&several, 1);
		several_append(&several, 0, "alone");
		struct memory_disk *copy = several_copy(&several, 0);
		for (size_t i = 1; i < count; i++)
			several_join(&several, i);
		several_append(&several, 0, "acknowledged");
		several_agree(&several);
		several_restore(&several, 0, copy, false);
		several_open(&several, 0);
		finish(2);
		several_finish(&several);
		several_init(&several);
	}
}

static bool forget_conditions(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_VOTE)
		message->vote.conditional = false;
	return false;
}

/* A member of the first release counts each vote. */
static void a_candidate_that_knows_no_conditions_gets_no_conditional_vote(void **state)
{
	struct memory_disk *copy = found_three();
	several.filter = forget_conditions;
	several_kill(&several, 0);
	several_restore(&several, 2, copy, false);
	several_open(&several, 1);
	several_open(&several, 2);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(nobody_leads());
	several_open(&several, 0);
	several_lead(&several);
	several.filter = NULL;
	finish(4);
}

static void a_restart_does_not_end_a_probation(void **state)
{
	struct memory_disk *copy = found_three();
	several_kill(&several, 0);
	several_restore(&several, 2, copy, false);
	several_open(&several, 2);
	several_pass(&several, 1000);
	several_close(&several, 2);
	several_open(&several, 2);
	several_open(&several, 1);
	several_pass(&several, SEVERAL_LONG_MS);
	assert_true(nobody_leads());
	several_open(&several, 0);
	finish(4);
}

#define FIRST_INDEX MEMBER_DATA "/log/00000000000000000001.index"

/* The first member goes on into later stores. Then the copy is put over its files, and those stores stay. So does the
 * vote, as if the member had heard of the last term before it was copied: an older vote is refused anyway. */
static void mix(struct memory_disk *copy, bool indexed)
{
	several_fill(&several, 0, 6, LOG_SEGMENT_SIZE_MIN / 4);
	several_agree(&several);
	several_kill(&several, 0);
	struct memory_disk *memory = several_member(&several, 0)->memory;
	assert_int_equal(memory_disk_door(copy)->remove(memory_disk_door(copy), MEMBER_DATA "/vote"), 0);
	memory_disk_put_back(memory, copy, MEMORY_CP, false);
	/* This disk has no clock that would reveal the copy. */
	memory_disk_recreate_files(memory);
	memory_disk_destroy(copy);
	if (!indexed)
		assert_int_equal(memory_disk_door(memory)->remove(memory_disk_door(memory), FIRST_INDEX), 0);
}

static void expect_replaced_entries_refused(bool indexed)
{
	static struct sent sent;
	several_found_warm(&several, 3);
	several_isolate(&several, 0, true);
	member_send_text(several_member(&several, 0), &sent, "never committed");
	several_settle(&several);
	several_kill(&several, 0);
	struct memory_disk *copy = several_copy(&several, 0);
	several_append(&several, several_lead(&several), "in its place");
	several_isolate(&several, 0, false);
	several_open(&several, 0);
	mix(memory_disk_clone(copy), indexed);
	for (int start = 0; start < 2; start++) {
		struct clog_error err;
		assert_int_equal(several_try_open(&several, 0, SEVERAL_NONE, &err), -EBADMSG);
		assert_non_null(
			strstr(err.text, "01.store: cannot use the data folder: this file comes from an older"));
	}
	several_restore(&several, 0, copy, false);
	several_open(&several, 0);
	finish(10);
}

static void replaced_entries_before_newer_stores_are_refused(void **state)
{
	expect_replaced_entries_refused(false);
}

static void replaced_entries_under_a_newer_index_are_refused(void **state)
{
	expect_replaced_entries_refused(true);
}

static void an_old_store_of_the_same_term_is_repaired(void **state)
{
	several_found_warm(&several, 3);
	mix(several_copy(&several, 0), false);
	several_open(&several, 0);
	several_pass(&several, SEVERAL_LONG_MS);
	finish(9);
}

static void an_old_store_that_a_newer_index_confirms_is_accepted(void **state)
{
	several_found_warm(&several, 3);
	struct memory_disk *copy = several_copy(&several, 0);
	several_elect(&several, 1);
	mix(copy, true);
	several_open(&several, 0);
	member_expect_text(several_member(&several, 0), 2, "warm");
}

static void an_only_voter_starts_with_an_old_store_among_newer_ones(void **state)
{
	several_found_warm(&several, 1);
	struct memory_disk *copy = several_copy(&several, 0);
	several_restore(&several, 0, several_copy(&several, 0), false);
	several_open(&several, 0);
	mix(copy, false);
	several_open(&several, 0);
	member_expect_text(several_member(&several, 0), 0, "warm");
}

/* What guesses.h says, without a table. Gives some words of the reason for a probation. */
static enum probation_verdict by_the_rules(unsigned facts, const char **words)
{
	const bool alone = facts & PROBATION_ALONE, copied = facts & PROBATION_COPIED;
	const bool drops_write = alone && (facts & PROBATION_WRITE_DAMAGED);
	*words = copied                                                  ? "is a copy"
	         : facts & (PROBATION_END_LOST | PROBATION_MEMBERS_LOST) ? "log is missing"
	         : (facts & PROBATION_END_UNSURE) && !drops_write        ? "damaged or unreadable"
	         : facts & PROBATION_VOTE_LOST                           ? "'vote'"
	                                                                 : NULL;
	if ((facts & PROBATION_MIXED) && !alone)
		return PROBATION_REFUSE_MIXED;
	if ((facts & PROBATION_END_LOST) && alone && !copied)
		return PROBATION_REFUSE_LOST;
	return *words != NULL && (copied || (facts & PROBATION_HAS_LOG)) ? PROBATION_BEGIN : PROBATION_NONE;
}

static void every_combination_of_facts_has_its_verdict(void **state)
{
	for (unsigned facts = 0; facts <= PROBATION_ALL_FACTS; facts++) {
		if ((facts & PROBATION_ALONE) && (facts & PROBATION_MEMBERS_LOST))
			continue;
		const char *words;
		const struct probation_case found = probation_case(facts);
		if (found.verdict != by_the_rules(facts, &words) ||
		    (found.verdict == PROBATION_BEGIN && strstr(found.reason, words) == NULL))
			fail_msg("the facts %#x give the verdict %d, or a wrong reason", facts, found.verdict);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_restored_member_and_one_that_was_away_lose_nothing),
		several_test(a_restored_member_catches_up_with_a_leader_that_knew_it_further_on),
		several_test(a_snapshot_that_was_rolled_back_to_is_found_out_by_the_others),
		several_test(a_leader_knows_how_long_the_log_of_a_member_was),
		several_test(members_that_all_moved_elect_a_leader_once_all_are_there),
		several_test(two_members_move_one_after_the_other),
		several_test(a_cluster_of_one_can_be_copied),
		several_test(a_copy_from_when_the_member_was_alone_joins_the_others_again),
		several_test(a_candidate_that_knows_no_conditions_gets_no_conditional_vote),
		several_test(a_restart_does_not_end_a_probation),
		several_test(replaced_entries_before_newer_stores_are_refused),
		several_test(replaced_entries_under_a_newer_index_are_refused),
		several_test(an_old_store_of_the_same_term_is_repaired),
		several_test(an_old_store_that_a_newer_index_confirms_is_accepted),
		several_test(an_only_voter_starts_with_an_old_store_among_newer_ones),
		cmocka_unit_test(every_combination_of_facts_has_its_verdict),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
