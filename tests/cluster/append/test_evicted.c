/* Appends under sessions that the state machine has evicted (cluster/machine/dedup.h). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/cluster/harm.h"
#include "tests/cluster/several_fixture.h"

#define KEY UINT64_C(0x1234567890abcdef)
#define MARKED UINT64_C(0x5152535455) /* a sequence that can be found in a store */

static struct service_session session;

static struct service_session open_session(size_t i, uint64_t key)
{
	struct told told = {.command = {.kind = SERVICE_OPEN_SESSION, .session_key = key}};
	assert_int_equal(several_command(&several, i, &told), 0);
	return (struct service_session){.id = told.command.value, .key = key};
}

/* Three members, of which the first leads, and a session. */
static void found(void)
{
	several_found(&several, 3);
	session = open_session(0, KEY);
	several_agree(&several);
}

/* Asks for so many other sessions, while time stands still. */
static void ask_for_sessions(size_t i, unsigned count)
{
	static struct told told[SEVERAL_MAX][MACHINE_SESSIONS_MAX];
	for (unsigned k = 0; k < count; k++) {
		told[i][k] = (struct told){.command = {.kind = SERVICE_OPEN_SESSION, .session_key = 1}};
		several_tell(&several, i, &told[i][k]);
		several_settle(&several);
	}
}

static void evict(size_t leader)
{
	struct machine_result result;
	ask_for_sessions(leader, MACHINE_SESSIONS_MAX);
	assert_int_equal(machine_find(&harm_cluster(leader)->machine, session.id, session.key, 1, 1, &result),
	                 MACHINE_ENDED);
}

static void send(size_t i, struct sent *sent, uint64_t sequence, uint64_t expected)
{
	*sent = (struct sent){0};
	member_send_under(several_member(&several, i), sent, &session, sequence, expected, "x");
	assert_int_equal(sent->refused, 0);
}

/* The record's offset, or an error. */
static int append_at(size_t i, uint64_t sequence, uint64_t expected)
{
	struct sent sent;
	send(i, &sent, sequence, expected);
	const int status = several_answer(&several, &sent);
	return status == 0 ? (int)sent.append.first_offset : status;
}

static int append(size_t i, uint64_t sequence)
{
	return append_at(i, sequence, SERVICE_ANYWHERE);
}

/* Isolates node 0, which leads. Until time passes, it still proposes entries. */
static void isolate_leader(void)
{
	several_agree(&several);
	several_isolate(&several, 0, true);
}

/* Lets node 0's calls time out, and returns the leader that the others have elected. */
static size_t await_successor(void)
{
	several_pass(&several, harm_cluster(0)->deadline_ms + 1000);
	return several_lead(&several);
}

static void bring_back(size_t i)
{
	several_isolate(&several, i, false);
	several_agree(&several);
	several_elect(&several, i);
}

/* ---- Elections ---- */

static void the_next_leader_appends_each_batch_once(void **state)
{
	found();
	assert_int_equal(append(0, 1), 0);
	evict(0);
	assert_int_equal(append(1, 2), 1);
	several_kill(&several, 0);
	const size_t leader = several_lead(&several);
	assert_int_equal(append(leader, 1), 0);
	assert_int_equal(append(3 - leader, 2), 1);
	assert_int_equal(append(leader, 3), 2);
	assert_int_equal(append(3 - leader, 3), 2);
	several_expect_equal(&several);
}

static void a_chain_goes_on(void **state)
{
	found();
	assert_int_equal(append(0, 1), 0);
	evict(0);
	assert_int_equal(append_at(1, 3, SERVICE_AFTER_PREVIOUS), -EEXIST);
	assert_int_equal(append_at(1, 2, SERVICE_NEXT_TO_PREVIOUS), 1);
	assert_int_equal(append_at(0, 3, SERVICE_AFTER_PREVIOUS), 2);
}

static void another_key_is_refused(void **state)
{
	found();
	evict(0);
	session.key++;
	assert_int_equal(append(0, 1), -EKEYEXPIRED);
	assert_int_equal(several_end(&several, 0), 0);
}

/* ---- Time and room ---- */

static void new_batches_need_a_recent_opening_or_election(void **state)
{
	several_found(&several, 3);
	several_pass(&several, DEDUP_GRACE_MS);
	session = open_session(0, KEY);
	evict(0);
	assert_int_equal(append(0, 1), 0);
	several_pass(&several, DEDUP_GRACE_MS);
	assert_int_equal(append(0, 2), -EKEYEXPIRED);
	assert_int_equal(append(0, 1), 0);
	several_elect(&several, 1);
	assert_int_equal(append(1, 2), 1);
}

static void a_full_table_forgets_the_least_recently_used(void **state)
{
	found();
	const struct service_session idle = open_session(0, KEY);
	evict(0);
	struct dedup *dedup = &harm_cluster(0)->appends.dedup;
	assert_int_equal(append(0, 1), 0);
	dedup->size_max = dedup->size;
	open_session(0, 1);
	assert_in_range(dedup->size, 1, dedup->size_max);
	assert_int_equal(append(0, 1), 0);
	session = idle;
	assert_int_equal(append(0, 1), -EKEYEXPIRED);
}

/* ---- Truncations ---- */

static void a_batch_that_was_cut_is_new_again(void **state)
{
	struct sent sent;
	found();
	evict(0);
	isolate_leader();
	send(0, &sent, 1, SERVICE_ANYWHERE);
	assert_int_equal(several_append(&several, await_successor(), "another writer's"), 0);
	bring_back(0);
	assert_int_equal(append(0, 1), 1);
	several_expect_equal(&several);
}

static void a_session_that_was_cut_is_gone(void **state)
{
	found();
	isolate_leader();
	session = (struct service_session){.id = harm_cluster(0)->machine.entry + 1, .key = 1};
	ask_for_sessions(0, 1);
	several_append(&several, await_successor(), "another writer's");
	bring_back(0);
	assert_int_equal(append(0, 1), -EKEYEXPIRED);
}

static void a_result_that_cut_batches_have_displaced_stays_unknown(void **state)
{
	struct sent sent;
	found();
	evict(0);
	for (int i = 0; i < (int)MACHINE_RESULTS_MAX; i++)
		assert_int_equal(append(0, 1 + (uint64_t)i), i);
	isolate_leader();
	send(0, &sent, MACHINE_RESULTS_MAX + 1, SERVICE_ANYWHERE);
	several_append(&several, await_successor(), "another writer's");
	bring_back(0);
	assert_int_equal(append(0, 1), -ETIMEDOUT);
	assert_int_equal(append(0, 2), 1);
}

/* ---- Missing entries ---- */

static uint64_t base_of(size_t i)
{
	struct log_tail base;
	log_base(harm_cluster(i)->log, &base);
	return base.entry;
}

/* Makes the members that hear the leader delete the entries that they have so far. */
static void trim_away(size_t leader)
{
	const uint64_t entry = harm_cluster(leader)->machine.entry;
	several_fill(&several, leader, 40, 3000);
	assert_int_equal(several_trim(&several, leader, 35), 0);
	several_pass(&several, 500);
	assert_true(base_of(1) > entry && base_of(2) > entry);
}

static void a_snapshot_replaces_what_a_longer_log_has_taught(void **state)
{
	found();
	evict(0);
	isolate_leader();
	ask_for_sessions(0, 100);
	const size_t leader = await_successor();
	assert_int_equal(append(leader, 1), 0);
	trim_away(leader);
	assert_true(base_of(leader) < harm_cluster(0)->machine.entry);
	bring_back(0);
	assert_true(several.nodes[0].received[MESSAGE_INSTALL] > 0);
	several_fill(&several, 0, 100, 10); /* past the end of the log that it had */
	assert_int_equal(append(0, 1), -EKEYEXPIRED);
}

static void a_restarted_member_remembers_the_sessions_of_its_snapshot(void **state)
{
	found();
	assert_int_equal(append(0, 1), 0);
	trim_away(0);
	several_kill(&several, 1);
	several_open(&several, 1);
	evict(0);
	bring_back(1);
	assert_int_equal(append(1, 1), 0);
	assert_int_equal(append(1, 2), 41);
}

/* Restarts node 1 with damage in the session row that has the sequence MARKED. */
static void restart_damaged(bool with_checkpoint)
{
	const uint64_t sequence = MARKED;
	size_t size;
	several_agree(&several);
	several_pass(&several, 200);
	const char *store = harm_find(1, ".store");
	several_kill(&several, 1);
	struct memory_disk *disk = several_member(&several, 1)->memory;
	if (!with_checkpoint)
		memory_disk_door(disk)->remove(memory_disk_door(disk), MEMBER_DATA "/log/checkpoint");
	const unsigned char *bytes = memory_disk_bytes(disk, store, &size);
	const unsigned char *at = memmem(bytes, size, &sequence, sizeof sequence);
	assert_true(at != NULL && harm_flip(1, store, at - bytes));
	several_open(&several, 1);
	assert_int_equal(harm_cluster(1)->machine_broken, !with_checkpoint);
}

static void expect_marked_once_after_the_repair(void)
{
	several_pass(&several, 10000);
	assert_false(mend_damaged(harm_cluster(1)));
	evict(0);
	bring_back(1);
	assert_int_equal(append(1, MARKED), 0);
}

static void a_batch_that_damage_has_hidden_is_known_after_the_repair(void **state)
{
	found();
	assert_int_equal(append(0, MARKED), 0);
	several_fill(&several, 0, 3, 10);
	restart_damaged(false);
	expect_marked_once_after_the_repair();
}

static void a_batch_that_a_checkpoint_has_skipped_is_known(void **state)
{
	found();
	assert_int_equal(append(0, MARKED), 0);
	harm_scrub_often(1);
	several_pass(&several, UINT64_C(3) * HARM_PERIOD_MS);
	several_fill(&several, 0, 3, 10);
	restart_damaged(true);
	expect_marked_once_after_the_repair();
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(the_next_leader_appends_each_batch_once),
		several_test(a_chain_goes_on),
		several_test(another_key_is_refused),
		several_test(new_batches_need_a_recent_opening_or_election),
		several_test(a_full_table_forgets_the_least_recently_used),
		several_test(a_batch_that_was_cut_is_new_again),
		several_test(a_session_that_was_cut_is_gone),
		several_test(a_result_that_cut_batches_have_displaced_stays_unknown),
		several_test(a_snapshot_replaces_what_a_longer_log_has_taught),
		several_test(a_restarted_member_remembers_the_sessions_of_its_snapshot),
		several_test(a_batch_that_damage_has_hidden_is_known_after_the_repair),
		several_test(a_batch_that_a_checkpoint_has_skipped_is_known),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
