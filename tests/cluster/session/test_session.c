/* The rules of cluster/session/session.h, and the released bytes of the two kinds of sessions. */
#include "tests/cluster/locks/locked.h"
#include "tests/cluster/queue/jobs.h"

#define TERM 7U
#define LEADER 3U
#define MEMBER 4U
#define EPOCH (UINT64_C(2) << 32 | 5)
#define LEASE_MS ((uint64_t)10 * CLUSTER_ELECTION_MS)

static const struct session_kind kind = {.asks_flag = 4, .complete_flag = 8, .lease = 10};
static struct session_leader ends[SERVICE_MEMBERS_MAX];

static struct session_table vacant_table(uint64_t since_ms)
{
	struct session_table table = {.kind = &kind, .since_ms = since_ms};
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++) {
		session_leader_reset(&ends[i], &kind, 0);
		table.all[i] = &ends[i];
	}
	return table;
}

/* ---- Rows ---- */

/* A row is two bytes, of which the first is 'r'. */
static size_t decode(const char *bytes, size_t size, void *row)
{
	if (size < 2 || bytes[0] != 'r')
		return 0;
	*(char *)row = bytes[1];
	return 2;
}

static void a_message_is_a_little_endian_head_and_whole_rows(void **state)
{
	static const char expected[] = "\1\2\0\0\0\0\0\0\3\0\0\0\0\0\0\4\5\0\0\0\0\0\0\0rarb";
	const struct session_head sent = {0x201, UINT64_C(4) << 56 | 3, 5};
	struct session_rows rows = {0};
	struct session_head head;
	size_t position = 0;
	char row;
	session_rows_add(&rows, "rarb", 4);
	assert_true(session_rows_pending(&rows));
	assert_int_equal(session_rows_close(&rows, &sent), 28);
	assert_memory_equal(rows.bytes.data, expected, 28);
	assert_false(session_rows_pending(&rows));
	for (size_t size = 0; size <= 28; size++)
		assert_int_equal(session_rows_open(expected, size, decode, &row, &head),
		                 size >= 24 && size % 2 == 0 ? 0 : -EBADMSG);
	assert_memory_equal(&head, &sent, sizeof head);
	assert_true(session_rows_next(expected, 28, decode, &row, &position) && row == 'a');
	assert_true(session_rows_next(expected, 28, decode, &row, &position) && row == 'b');
	assert_false(session_rows_next(expected, 28, decode, &row, &position));
	session_rows_finish(&rows);
}

static void a_row_without_memory_loses_its_message_and_no_other(void **state)
{
	struct session_rows rows = {.failed = true};
	assert_true(session_rows_pending(&rows));
	assert_int_equal(session_rows_close(&rows, &(struct session_head){0}), 0);
	assert_int_equal(session_rows_close(&rows, &(struct session_head){0}), 24);
	session_rows_finish(&rows);
}

/* ---- The member's end ---- */

/* An answer arrives at the time 1000. */
static enum session_order answer(struct session_member *session, uint64_t epoch, uint64_t number, uint64_t stamp_ms)
{
	const struct message message = {.term = TERM, .from = LEADER, .round = epoch};
	return session_member_accept(session, &message, &(struct session_head){number, stamp_ms, 0}, 1000);
}

static void a_member_ignores_other_epochs_terms_and_leaders(void **state)
{
	struct session_member session = {.kind = &kind};
	assert_int_equal(answer(&session, 0, 1, 900), SESSION_STALE);
	session_member_begin(&session, EPOCH, TERM + 1, LEADER);
	assert_int_equal(answer(&session, EPOCH, 1, 900), SESSION_STALE);
	session_member_begin(&session, EPOCH + 1, TERM, LEADER + 1);
	assert_int_equal(answer(&session, EPOCH + 1, 1, 900), SESSION_STALE);
	session_member_begin(&session, EPOCH + 2, TERM, LEADER);
	assert_int_equal(answer(&session, EPOCH + 1, 1, 900), SESSION_STALE);
	assert_int_equal(session_member_left_ms(&session, LEASE_MS, 1000), 0);
	assert_int_equal(answer(&session, EPOCH + 2, 1, 900), SESSION_NEXT);
}

static void a_refusal_a_repeat_a_gap_or_a_future_stamp_ends_the_epoch(void **state)
{
	const struct session_head wrong[] = {{0, 900}, {1, 900}, {3, 900}, {2, 1001}};
	for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
		struct session_member session = {.kind = &kind};
		session_member_begin(&session, EPOCH, TERM, LEADER);
		assert_int_equal(answer(&session, EPOCH, 1, 800), SESSION_NEXT);
		assert_int_equal(answer(&session, EPOCH, wrong[i].number, wrong[i].stamp_ms), SESSION_GAP);
		assert_false(session_member_has_epoch(&session, TERM, LEADER));
		assert_int_equal(answer(&session, EPOCH, 2, 900), SESSION_STALE);
		assert_int_equal(session.renewed_ms, 800);
	}
}

static void a_lease_runs_from_the_latest_stamp_and_outlasts_its_epoch(void **state)
{
	struct session_member session = {.kind = &kind};
	session_member_begin(&session, EPOCH, TERM, LEADER);
	assert_int_equal(answer(&session, EPOCH, 1, 900), SESSION_NEXT);
	session_rows_add(&session.rows, "ra", 2);
	session_member_begin(&session, EPOCH + 1, TERM, LEADER);
	assert_false(session_rows_pending(&session.rows));
	assert_int_equal(answer(&session, EPOCH + 1, 1, 0), SESSION_NEXT);
	assert_int_equal(session_member_left_ms(&session, 500, 1399), 1);
	assert_int_equal(session_member_left_ms(&session, 500, 1401), 0);
}

/* ---- The leader's end ---- */

static void the_leader_accepts_only_the_next_report_or_the_first_of_a_later_epoch(void **state)
{
	struct session_leader *session = &ends[0];
	session_leader_reset(session, &kind, MEMBER);
	assert_int_equal(session_leader_judge(session, 0, 1), SESSION_STALE);
	assert_false(session_leader_accept(session, EPOCH, &(struct session_head){1, 10, kind.complete_flag}, 20));
	assert_true(session->complete);
	for (uint64_t number = 0; number < 4; number++) {
		assert_int_equal(session_leader_judge(session, EPOCH - 1, number), SESSION_STALE);
		assert_int_equal(session_leader_judge(session, EPOCH, number),
		                 number == 2 ? SESSION_NEXT : SESSION_GAP);
		assert_int_equal(session_leader_judge(session, EPOCH + 1, number),
		                 number == 1 ? SESSION_FIRST : SESSION_GAP);
	}
	assert_true(session_leader_accept(session, EPOCH, &(struct session_head){2, 30, kind.asks_flag}, 40));
	assert_true(!session->complete && session->stamp_ms == 30 && session->heard_ms == 40);
}

static void a_closed_epoch_stays_closed_and_the_next_one_starts_afresh(void **state)
{
	struct session_leader *session = &ends[0];
	session_leader_reset(session, &kind, MEMBER);
	session_leader_accept(session, EPOCH, &(struct session_head){1, 10}, 20);
	session->renewed_ms = 10;
	session_rows_add(&session->rows, "ra", 2);
	session_leader_close(session);
	assert_int_equal(session_leader_judge(session, EPOCH, 2), SESSION_GAP);
	session_leader_accept(session, EPOCH + 1, &(struct session_head){1, 30}, 40);
	assert_true(session->open && session->renewed_ms == 0 && !session_rows_pending(&session->rows));
	session_leader_forget(session);
	assert_int_equal(session_leader_judge(session, EPOCH + 1, 2), SESSION_GAP);
	assert_int_equal(session_leader_judge(session, EPOCH, 1), SESSION_FIRST);
	assert_true(session_same_process(EPOCH, EPOCH + 1));
	assert_false(session_same_process(EPOCH, EPOCH + (UINT64_C(1) << 32)));
}

static void a_new_member_gets_a_vacant_session_or_that_of_a_removed_one(void **state)
{
	static const struct session_kind preferring = {.prefers_vacant = true};
	struct session_table table = vacant_table(0);
	struct machine_members members = {.count = SERVICE_MEMBERS_MAX};
	for (size_t i = 0; i < SERVICE_MEMBERS_MAX; i++)
		ends[i].member = members.members[i].id = 1 + i;
	assert_int_equal(session_table_find(&table, &members, 99), SERVICE_MEMBERS_MAX);
	members.members[2].id = 99;
	assert_int_equal(session_table_find(&table, &members, 99), 2);
	ends[5].member = 0;
	assert_int_equal(session_table_find(&table, &members, 99), 2);
	table.kind = &preferring;
	assert_int_equal(session_table_find(&table, &members, 99), 5);
	assert_int_equal(session_table_find(&table, &members, 9), 8);
}

/* ---- The grace ---- */

static void report_complete(size_t node)
{
	session_leader_reset(&ends[node], &kind, several.nodes[node].id);
	session_leader_accept(&ends[node], EPOCH, &(struct session_head){1, 0, kind.complete_flag}, 0);
}

/* The lease has begun between since_ms and now. */
static void expect_grace_for_a_lease(const struct session_table *table, uint64_t since_ms)
{
	const struct cluster *cluster = several_cluster(&several, 0);
	const uint64_t passed_ms = cluster_now(cluster) - since_ms;
	several_pass(&several, LEASE_MS - passed_ms - 1);
	assert_false(session_grace_is_over(cluster, table));
	several_pass(&several, passed_ms + 1);
	assert_true(session_grace_is_over(cluster, table));
}

static void the_grace_lasts_a_lease_unless_all_members_are_complete(void **state)
{
	several_found(&several, 3);
	const struct cluster *cluster = several_cluster(&several, 0);
	struct session_table table = vacant_table(cluster_now(cluster));
	report_complete(0);
	report_complete(1);
	expect_grace_for_a_lease(&table, table.since_ms);
	table.since_ms = cluster_now(cluster);
	report_complete(2);
	assert_true(session_grace_is_over(cluster, &table));
}

static void the_grace_waits_for_a_member_that_was_removed_or_became_a_spare(void **state)
{
	several_found(&several, 3);
	const struct cluster *cluster = several_cluster(&several, 0);
	const struct session_table table = vacant_table(cluster_now(cluster));
	for (size_t i = 0; i < 3; i++)
		report_complete(i);
	assert_int_equal(several_remove(&several, 0, 2), 0);
	several_pass(&several, CHECK_MS);
	expect_grace_for_a_lease(&table, table.since_ms);
	const uint64_t since_ms = cluster_now(cluster);
	assert_int_equal(several_set_role(&several, 0, 1, SERVICE_SPARE), 0);
	several_pass(&several, CHECK_MS);
	expect_grace_for_a_lease(&table, since_ms);
}

/* ---- The released flags ---- */

static unsigned char heads[SEVERAL_TYPES][sizeof(struct session_head)]; /* of node 1's last report of each type */

static bool overhear(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 1 && (message->type == MESSAGE_TAKES || message->type == MESSAGE_LOCKS))
		memcpy(heads[message->type], message->data, sizeof *heads);
	return false;
}

static void expect_flags(enum message_type type, unsigned char flags)
{
	const unsigned char bytes[8] = {flags};
	assert_memory_equal(heads[type] + 16, bytes, sizeof bytes);
}

static void restart_and_overhear(void)
{
	several_close(&several, 1);
	several_open(&several, 1);
	several_agree(&several);
	several.filter = overhear;
}

static void takes_ask_with_the_flag_1_and_are_complete_with_2(void **state)
{
	jobs_found(3, 2);
	restart_and_overhear();
	struct service_take *take = jobs_take(1, 0, 1);
	several_pass(&several, (uint64_t)2 * CLUSTER_ELECTION_MS);
	expect_flags(MESSAGE_TAKES, 1);
	several_pass(&several, (uint64_t)LEASE_AT_LEADER * CLUSTER_ELECTION_MS);
	expect_flags(MESSAGE_TAKES, 3);
	assert_int_equal(jobs_ok(1, take), 0);
	expect_flags(MESSAGE_TAKES, 2);
}

static void locks_ask_with_the_flag_2_and_are_complete_with_1(void **state)
{
	static struct service_lock lock;
	locked_found(3);
	restart_and_overhear();
	locked_take(1, &lock);
	expect_flags(MESSAGE_LOCKS, 4 | 2);
	several_pass(&several, LOCKED_LEASE_MS + CLUSTER_ELECTION_MS);
	expect_flags(MESSAGE_LOCKS, 4 | 3);
	locked_end(1, &lock);
	expect_flags(MESSAGE_LOCKS, 4 | 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_message_is_a_little_endian_head_and_whole_rows),
		cmocka_unit_test(a_row_without_memory_loses_its_message_and_no_other),
		cmocka_unit_test(a_member_ignores_other_epochs_terms_and_leaders),
		cmocka_unit_test(a_refusal_a_repeat_a_gap_or_a_future_stamp_ends_the_epoch),
		cmocka_unit_test(a_lease_runs_from_the_latest_stamp_and_outlasts_its_epoch),
		cmocka_unit_test(the_leader_accepts_only_the_next_report_or_the_first_of_a_later_epoch),
		cmocka_unit_test(a_closed_epoch_stays_closed_and_the_next_one_starts_afresh),
		cmocka_unit_test(a_new_member_gets_a_vacant_session_or_that_of_a_removed_one),
		several_test(the_grace_lasts_a_lease_unless_all_members_are_complete),
		several_test(the_grace_waits_for_a_member_that_was_removed_or_became_a_spare),
		several_test(takes_ask_with_the_flag_1_and_are_complete_with_2),
		several_test(locks_ask_with_the_flag_2_and_are_complete_with_1),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
