/* Appends with ids, at members. test_receipts.c has the leader's table alone. */
#include "tests/cluster/harm.h"

#define REPEAT(offset) (INT64_C(1000000) + (offset)) /* as a result of `once` */
#define BULK 5000U                                   /* appends: more than one frame has receipts for */

static void found(size_t count)
{
	several_found(&several, count);
	several_pass(&several, 1000);
	assert_int_equal(MANY(0, IDS, .window_ms = SERVICE_ID_WINDOW_MS), 0);
	several_agree(&several);
}

static struct service_id id_of(const char *text)
{
	return (struct service_id){.text = {text, (uint32_t)strlen(text)}, .principal = "token:a"};
}

static void send_as(size_t at, struct sent *sent, uint32_t log, struct service_id id, const char *value)
{
	many_send(at, sent, (struct service_target){log, SERVICE_ANYWHERE, .id = &id}, value, (uint32_t)strlen(value));
}

/* The record is the id's text. */
static void send(size_t at, struct sent *sent, const char *id)
{
	send_as(at, sent, 0, id_of(id), id);
	assert_int_equal(sent->refused, 0);
}

/* Waits, and returns the error, or the offset, or REPEAT of it. */
static int64_t result(struct sent *sent)
{
	const int status = sent->refused != 0 ? sent->refused : several_answer(&several, sent);
	const int64_t offset = (int64_t)sent->append.first_offset;
	return status != 0 ? status : sent->append.repeated ? REPEAT(offset) : offset;
}

static int64_t once_as(size_t at, uint32_t log, struct service_id id, const char *value)
{
	struct sent sent;
	send_as(at, &sent, log, id, value);
	return result(&sent);
}

static int64_t once(size_t at, const char *id)
{
	return once_as(at, 0, id_of(id), id);
}

static struct receipts *table_at(size_t at)
{
	return &several_cluster(&several, at)->appends.ids.table;
}

static uint32_t hidden_log(size_t at)
{
	return several_cluster(&several, at)->logs.served.receipts;
}

static void every_member_gives_a_repeat_the_first_offset_without_an_entry(void **state)
{
	found(3);
	assert_int_equal(once(1, "a"), 0);
	assert_int_equal(once(0, "b"), 1);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	for (size_t at = 0; at < 3; at++) {
		assert_int_equal(once(at, "a"), REPEAT(0));
		assert_int_equal(once(at, "b"), REPEAT(1));
	}
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry);
	several_expect_equal(&several);
}

static void whatever_differs_is_appended(void **state)
{
	found(1);
	const uint32_t log = many_create(0, "other");
	struct service_id principal = id_of("id"), scoped = id_of("id"), shifted = id_of("i");
	stpcpy(principal.principal, "token:b");
	scoped.scope = shifted.scope = (struct service_bytes){"d", 1};
	for (int64_t round = 0; round <= REPEAT(0); round += REPEAT(0)) {
		assert_int_equal(once_as(0, 0, id_of("id"), "x"), round + 0);
		assert_int_equal(once_as(0, 0, id_of("id"), "y"), round + 1);
		assert_int_equal(once_as(0, 0, id_of("idx"), ""), round + 2);
		assert_int_equal(once_as(0, 0, principal, "x"), round + 3);
		assert_int_equal(once_as(0, 0, scoped, "x"), round + 4);
		assert_int_equal(once_as(0, 0, shifted, "x"), round + 5);
		assert_int_equal(once_as(0, log, id_of("id"), "x"), round + 0);
	}
}

static void each_append_of_a_batch_has_its_own_answer(void **state)
{
	static const char *const ids[] = {"old", "a", "b", "a", "old"};
	struct sent sent[5], twin, plain;
	found(3);
	assert_int_equal(once(0, "old"), 0);
	for (size_t i = 0; i < 5; i++)
		send(1, &sent[i], ids[i]);
	send(2, &twin, "b");
	const int64_t expected[] = {REPEAT(0), 1, 2, REPEAT(1), REPEAT(0)};
	for (size_t i = 0; i < 5; i++)
		assert_int_equal(result(&sent[i]), expected[i]);
	assert_int_equal(result(&twin), REPEAT(2));
	many_send_text(1, &plain, 0, "plain");
	assert_int_equal(result(&plain), 3);
	many_expect_text(1, 0, 2, "b");
}

static void thousands_of_ids_share_an_entry(void **state)
{
	static struct sent sent[BULK];
	char id[16];
	found(2);
	assert_int_equal(once(0, "first"), 0);
	const uint64_t entry = several_cluster(&several, 0)->machine.entry;
	for (size_t at = 2; at-- > 0;) {
		for (uint32_t i = 0; i < BULK; i++) {
			(void)snprintf(id, sizeof id, "%u", i);
			send(at, &sent[i], id);
		}
		for (uint32_t i = 0; i < BULK; i++)
			assert_int_equal(result(&sent[i]), at == 1 ? 1 + i : REPEAT(1 + i));
	}
	assert_int_equal(several_cluster(&several, 0)->machine.entry, entry + 2);
}

static void ids_outlast_elections_trims_and_a_restart_of_all(void **state)
{
	found(3);
	several_kill(&several, 2);
	assert_int_equal(once(1, "a"), 0);
	several_fill(&several, 0, 60, 9000);
	assert_int_equal(several_trim(&several, 0, 61), 0);
	several_pass(&several, 3000);
	several_open(&several, 2);
	several_agree(&several);
	assert_true(several.nodes[2].received[MESSAGE_INSTALL] > 0);
	several_elect(&several, 2);
	assert_int_equal(once(0, "a"), REPEAT(0));
	assert_null(table_at(0)->index);
	for (size_t i = 0; i < 3; i++)
		several_kill(&several, i);
	for (size_t i = 0; i < 3; i++)
		several_open(&several, i);
	several_lead(&several);
	assert_int_equal(once(1, "a"), REPEAT(0));
}

static void a_resend_by_the_member_is_no_repeat(void **state)
{
	found(3);
	several_lose(&several, 0, MESSAGE_RESULT, 1);
	assert_int_equal(once(1, "a"), 0);
	assert_int_equal(several.lost_count, 0);
	struct service_id resent = id_of("b");
	resent.caller = 7;
	assert_int_equal(once_as(1, 0, resent, "b"), 1);
	assert_int_equal(once_as(2, 0, resent, "b"), 1);
	assert_int_equal(once(2, "b"), REPEAT(1));
}

static void a_repeat_waits_for_the_commit_of_the_first(void **state)
{
	struct sent first, repeat;
	found(3);
	assert_int_equal(once(0, "warm"), 0);
	several_isolate(&several, 0, true);
	send(0, &first, "a");
	several_settle(&several);
	send(0, &repeat, "a");
	several_pass(&several, 4000);
	member_expect_pending(&repeat);
	assert_int_equal(once(1, "other"), 1);
	several_isolate(&several, 0, false);
	assert_int_equal(result(&first), 2);
	assert_int_equal(result(&repeat), REPEAT(2));
}

static void a_receipt_that_was_cut_is_forgotten(void **state)
{
	struct sent lost;
	found(3);
	assert_int_equal(once(0, "warm"), 0);
	several_isolate(&several, 0, true);
	send(0, &lost, "lost");
	several_pass(&several, CLUSTER_DEADLINE_MS + 1000);
	assert_int_equal(result(&lost), -ETIMEDOUT);
	assert_int_equal(once(1, "won"), 1);
	several_isolate(&several, 0, false);
	several_agree(&several);
	several_elect(&several, 0);
	assert_int_equal(once(0, "lost"), 2);
	assert_int_equal(once(0, "won"), REPEAT(1));
}

static void an_id_lasts_for_its_window_and_then_frees_its_room(void **state)
{
	found(1);
	for (uint64_t window_ms = SERVICE_ID_WINDOW_MS; window_ms <= 2 * (uint64_t)SERVICE_ID_WINDOW_MS;
	     window_ms *= 2) {
		assert_int_equal(MANY(0, IDS, .window_ms = window_ms), 0);
		const int64_t offset = once(0, "a");
		assert_in_range(offset, 0, 1);
		several_pass(&several, window_ms);
		assert_int_equal(once(0, "a"), REPEAT(offset));
		several_pass(&several, window_ms / 5);
		assert_int_equal(table_at(0)->pool.total, 0);
	}
	assert_int_equal(once(0, "a"), 2);
}

static void a_wrong_clock_does_not_shorten_the_window(void **state)
{
	found(1);
	assert_int_equal(MANY(0, IDS, .window_ms = SERVICE_ID_WINDOW_MAX_MS), 0);
	assert_int_equal(once(0, "a"), 0);
	assert_int_equal(once(0, "b"), 1); /* tells the next start that the first is committed */
	several_member(&several, 0)->host.time_ns += 2 * (uint64_t)SERVICE_ID_WINDOW_MAX_MS * NS_PER_MS;
	harm_restart(0);
	several_pass(&several, 3 * UINT64_C(3600000));
	assert_int_equal(once(0, "a"), REPEAT(0));
}

static void a_try_that_waits_does_not_outlast_the_window(void **state)
{
	static const struct service_patience patience = {SERVICE_NEVER};
	const struct service_id id = id_of("a");
	struct sent waiting;
	found(3);
	several_isolate(&several, 2, true);
	many_send(2, &waiting, (struct service_target){0, SERVICE_ANYWHERE, .patience = &patience, .id = &id}, "a", 1);
	assert_int_equal(once(0, "a"), 0);
	several_pass(&several, SERVICE_ID_WINDOW_MS + SERVICE_ID_WINDOW_MS / 4);
	several_isolate(&several, 2, false);
	assert_int_equal(result(&waiting), -ETIMEDOUT);
	several_pass(&several, 3000);
	assert_int_equal(many_log(0, 0).next_offset, 1);
}

static void a_full_table_refuses_new_ids_and_keeps_a_reserve(void **state)
{
	struct service_id other = id_of("a");
	stpcpy(other.principal, "token:b");
	found(3);
	assert_int_equal(once(1, "a"), 0);
	several_elect(&several, 2);
	assert_int_equal(once(1, "b"), 1);
	table_at(2)->pool.rule.limit = table_at(2)->pool.rule.reserve = 2;
	assert_int_equal(once(1, "c"), -ETOOMANYREFS);
	assert_int_equal(once(2, "a"), REPEAT(0));
	assert_int_equal(once_as(1, 0, other, "a"), 2);
	assert_int_equal(several_append(&several, 1, "plain"), 3);
}

static void a_cap_refuses_only_new_ids(void **state)
{
	found(3);
	assert_int_equal(once(1, "a"), 0);
	several_fill(&several, 0, 1, 2000);
	assert_int_equal(MANY(1, RETAIN, .retain.cap = 2000), 0);
	assert_int_equal(once(1, "b"), -EDQUOT);
	assert_int_equal(once(1, "a"), REPEAT(0));
	assert_int_equal(several_trim(&several, 1, 2), 0);
	assert_int_equal(once(1, "b"), 2);
}

static void a_deposed_leader_at_its_cap_does_not_refuse_a_repeat(void **state)
{
	struct sent sent;
	found(3);
	assert_int_equal(once(0, "a"), 0);
	several_fill(&several, 0, 1, 2000);
	assert_int_equal(MANY(0, RETAIN, .retain.cap = 2000), 0);
	several_agree(&several);
	/* The leader's process stands still. */
	several_isolate(&several, 0, true);
	for (unsigned ms = 0; ms < 10 * CLUSTER_ELECTION_MS; ms += 10) {
		host_pass(&several.nodes[1].member.host, 10);
		host_pass(&several.nodes[2].member.host, 10);
		several_settle(&several);
	}
	assert_int_equal(several_trim(&several, 1, 2), 0);
	assert_int_equal(once(1, "b"), 2);
	send(0, &sent, "b");
	several_isolate(&several, 0, false);
	assert_int_equal(result(&sent), REPEAT(2));
}

static uint64_t space_left;

static int say_space(struct log_disk *disk, const char *path, uint64_t *size)
{
	*size = space_left;
	return 0;
}

static void a_full_disk_refuses_only_new_ids(void **state)
{
	static char large[9000];
	struct sent sent[3];
	memset(large, 'x', sizeof large - 1);
	found(1);
	assert_int_equal(once(0, "a"), 0);
	space_left = 10 << 20;
	several_member(&several, 0)->host.door.disk->space = say_space;
	do
		many_send_text(0, sent, 0, large);
	while (result(sent) >= 0);
	send_as(0, &sent[0], 0, id_of("b"), large);
	send(0, &sent[1], "a");
	send_as(0, &sent[2], 0, id_of("b"), large);
	assert_int_equal(result(&sent[0]), -ENOSPC);
	assert_int_equal(result(&sent[1]), REPEAT(0));
	assert_int_equal(result(&sent[2]), -ENOSPC);
	space_left = UINT64_MAX / 2;
	several_pass(&several, 5000);
	const uint64_t end = many_log(0, 0).next_offset;
	assert_int_equal(once_as(0, 0, id_of("b"), large), end);
}

/* Appends a record with the id "a", and damages its receipt at a member, which is closed afterwards. */
static void rot_receipt(size_t at)
{
	struct service_id id = id_of("a");
	id.caller = 0x4b52414d; /* MARK */
	assert_int_equal(once_as(0, 0, id, "a"), 0);
	several_fill(&several, 0, 10, 9000);
	several_agree(&several);
	several_pass(&several, 1000);
	many_rot(at, ".store", "MARK", 0);
}

static void only_appends_with_ids_wait_for_damaged_receipts(void **state)
{
	found(1);
	rot_receipt(0);
	harm_restart(0);
	assert_int_equal(once(0, "a"), -EREMOTEIO);
	assert_int_equal(once(0, "b"), -EREMOTEIO);
	assert_int_equal(several_append(&several, 0, "plain"), 11);
	several_pass(&several, SERVICE_ID_WINDOW_MS - 20000);
	assert_int_equal(once(0, "a"), -EREMOTEIO);
	several_pass(&several, 20000);
	assert_int_equal(once(0, "b"), 12);
}

static void a_new_leader_repairs_its_receipts(void **state)
{
	found(3);
	rot_receipt(1);
	several_transfer(&several, 0, 1);
	assert_int_equal(once(2, "a"), REPEAT(0));
}

static void users_do_not_see_the_hidden_log_and_keep_their_own(void **state)
{
	struct service_state seen;
	struct service_log log;
	struct sent sent;
	found(1);
	const uint32_t own = many_create(0, "clog.ids");
	assert_int_equal(once(0, "a"), 0);
	const uint32_t hidden = hidden_log(0);
	const char *name = catalog_known(&several_cluster(&several, 0)->logs.served, hidden)->log.name;
	service_state(many_service(0), &seen);
	assert_int_equal(seen.log_count, 1);
	assert_int_equal(service_log(many_service(0), hidden, &log), -EIDRM);
	assert_int_equal(service_log_find(many_service(0), name, &log), -ENOENT);
	assert_int_equal(MANY(0, FIND_LOG, .name = name), -ENOENT);
	assert_int_equal(MANY(0, TRIM, .log = hidden, .offset = 1), -EIDRM);
	assert_int_equal(many_read(0, &(struct service_read){.kind = SERVICE_RECORD, .log = hidden}), -EIDRM);
	many_send_text(0, &sent, hidden, "x");
	assert_int_equal(result(&sent), -EIDRM);
	assert_int_equal(MANY(0, IDS, .window_ms = 0), 0);
	assert_int_equal(hidden_log(0), 0);
	log = many_log(0, own);
	assert_true(log.next_offset == 0 && log.retain_ns == 0);
}

static bool make_old(struct several *all, size_t from, size_t to, struct message *message)
{
	if (from == 2 && message->type == MESSAGE_ALIVE)
		message->alive.ids = false;
	return false;
}

static void ids_are_off_until_every_member_knows_them(void **state)
{
	several.filter = make_old;
	several_found(&several, 3);
	several_pass(&several, 1000);
	assert_int_equal(once(1, "a"), -ENOPROTOOPT);
	assert_int_equal(MANY(1, IDS, .window_ms = SERVICE_ID_WINDOW_MS), -EPROTONOSUPPORT);
	assert_int_equal(MANY(1, IDS, .window_ms = 0), 0);
	assert_int_equal(catalog_level(&several_cluster(&several, 0)->machine.logs), 1);
	several.filter = NULL;
	several_pass(&several, 1000);
	assert_int_equal(MANY(1, IDS, .window_ms = SERVICE_ID_WINDOW_MS - 1), -EINVAL);
	assert_int_equal(MANY(1, IDS, .window_ms = SERVICE_ID_WINDOW_MAX_MS + 1), -EINVAL);
	assert_int_equal(MANY(1, IDS, .window_ms = SERVICE_ID_WINDOW_MAX_MS), 0);
	several_kill(&several, 2); /* the first use does not need every member */
	assert_int_equal(once(1, "a"), 0);
	assert_int_equal(MANY(1, IDS, .window_ms = 0), 0);
	assert_int_equal(once(1, "a"), -ENOPROTOOPT);
}

static void an_older_leader_gets_no_ids(void **state)
{
	struct service_state seen;
	found(3);
	several.filter = make_old;
	several_elect(&several, 2);
	several_pass(&several, 1000);
	service_state(many_service(1), &seen);
	assert_int_equal(seen.id_window_ms, 0);
	assert_int_equal(once(1, "a"), -ENOPROTOOPT);
	assert_int_equal(several.nodes[2].received[MESSAGE_FORWARD], 0);
}

static void a_spare_knows_the_window_and_appends_once(void **state)
{
	struct service_state seen;
	several_found(&several, 3);
	assert_int_equal(several_set_role(&several, 0, 2, SERVICE_SPARE), 0);
	several_pass(&several, 2000);
	assert_int_equal(MANY(0, IDS, .window_ms = SERVICE_ID_WINDOW_MS), 0);
	several_pass(&several, 2000);
	service_state(many_service(2), &seen);
	assert_int_equal(seen.id_window_ms, SERVICE_ID_WINDOW_MS);
	assert_int_equal(once(2, "a"), 0);
	assert_int_equal(once(2, "a"), REPEAT(0));
}

static void ids_outlast_a_recovery_with_their_records(void **state)
{
	struct cluster_recovery *recovery;
	found(3);
	assert_int_equal(once(0, "kept"), 0);
	several_agree(&several);
	several_kill(&several, 2);
	assert_int_equal(once(0, "lost"), 1);
	several_kill(&several, 0);
	several_kill(&several, 1);
	struct log_disk *disk = memory_disk_door(several_member(&several, 2)->memory);
	assert_int_equal(cluster_recovery_open(&recovery, disk, MEMBER_DATA, NULL), 0);
	assert_int_equal(cluster_recovery_finish(recovery, 1, 77, NULL), 0);
	cluster_recovery_close(recovery);
	several_open(&several, 2);
	assert_int_equal(once(2, "lost"), 1);
	assert_int_equal(once(2, "kept"), REPEAT(0));
}

static void an_invalid_id_is_refused(void **state)
{
	static char longest[SERVICE_ID_SIZE_MAX + 2];
	const struct service_id id = id_of("a");
	struct sent sent;
	found(1);
	assert_int_equal(once(0, ""), -EINVAL);
	memset(longest, 'x', SERVICE_ID_SIZE_MAX);
	assert_int_equal(once(0, longest), 0);
	longest[SERVICE_ID_SIZE_MAX] = 'x';
	assert_int_equal(once(0, longest), -EINVAL);
	many_send(0, &sent, (struct service_target){0, 1, .id = &id}, "a", 1);
	assert_int_equal(sent.refused, -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(every_member_gives_a_repeat_the_first_offset_without_an_entry),
		several_test(whatever_differs_is_appended),
		several_test(each_append_of_a_batch_has_its_own_answer),
		several_test(thousands_of_ids_share_an_entry),
		several_test(ids_outlast_elections_trims_and_a_restart_of_all),
		several_test(a_resend_by_the_member_is_no_repeat),
		several_test(a_repeat_waits_for_the_commit_of_the_first),
		several_test(a_receipt_that_was_cut_is_forgotten),
		several_test(an_id_lasts_for_its_window_and_then_frees_its_room),
		several_test(a_wrong_clock_does_not_shorten_the_window),
		several_test(a_try_that_waits_does_not_outlast_the_window),
		several_test(a_full_table_refuses_new_ids_and_keeps_a_reserve),
		several_test(a_cap_refuses_only_new_ids),
		several_test(a_deposed_leader_at_its_cap_does_not_refuse_a_repeat),
		several_test(a_full_disk_refuses_only_new_ids),
		several_test(only_appends_with_ids_wait_for_damaged_receipts),
		several_test(a_new_leader_repairs_its_receipts),
		several_test(users_do_not_see_the_hidden_log_and_keep_their_own),
		several_test(ids_are_off_until_every_member_knows_them),
		several_test(an_older_leader_gets_no_ids),
		several_test(a_spare_knows_the_window_and_appends_once),
		several_test(ids_outlast_a_recovery_with_their_records),
		several_test(an_invalid_id_is_refused),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
