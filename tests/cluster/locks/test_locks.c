/* Locks and their fence while the leader stays. */
#include "tests/cluster/locks/locked.h"

static struct service_lock first, second, third, fourth;

static uint64_t last_entry(void)
{
	return several_cluster(&several, 0)->machine.entry;
}

static uint64_t reports(void)
{
	return several.nodes[0].received[MESSAGE_LOCKS];
}

/* ---- Granting ---- */

static void locks_exclude_each_other_by_their_modes(void **state)
{
	for (size_t count = 1; count <= 3; count += 2) {
		locked_found(count);
		for (enum service_lock_mode held = 0; held <= SERVICE_LOCK_CREATION; held++) {
			locked_ask(0, &first, (struct service_lock){.key = TEXT("k"), .mode = held});
			assert_int_equal(locked_answer(&first), 0);
			assert_true(first.grant != 0 && first.since_ns != 0);
			for (enum service_lock_mode mode = 0; mode <= SERVICE_LOCK_CREATION; mode++) {
				assert_int_equal(locked_try(count - 1, "k", mode),
				                 service_locks_conflict(held, mode) ? -EBUSY : 0);
				assert_int_equal(locked_try(count - 1, "", mode), 0);
			}
			locked_end(0, &first);
		}
		several_finish(&several);
		several_init(&several);
	}
}

static void a_grant_tells_of_all_that_earlier_holders_wrote(void **state)
{
	locked_found(3);
	const uint64_t end = keyed_put(0, "k", "old") + 1;
	locked_take(1, &first);
	assert_int_equal(first.log_end, end + 1);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	assert_int_equal(locked_put(1, &first, "new"), 0);
	locked_end(1, &first);
	assert_int_equal(locked_answer(&second), 0);
	assert_int_equal(second.log_end, end + 2);
}

/* No time passes, so no step waits for a timer. */
static void waiters_get_the_lock_in_their_order_and_without_an_entry(void **state)
{
	locked_found(3);
	ASK(1, &first, "k", SHARED, .waits = true);
	several_settle(&several);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
	const uint64_t entry = last_entry();
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	ASK(0, &third, "k", SHARED, .waits = true);
	ASK(1, &fourth, "k", SHARED, .waits = true);
	assert_int_equal(locked_try(1, "k", SERVICE_LOCK_SHARED), -EBUSY);
	assert_true(second.state == SERVICE_LOCK_WAITING && third.state == SERVICE_LOCK_WAITING);
	locked_end(1, &first);
	assert_true(second.state == SERVICE_LOCK_HELD && third.state == SERVICE_LOCK_WAITING);
	locked_end(2, &second);
	assert_true(third.state == SERVICE_LOCK_HELD && fourth.state == SERVICE_LOCK_HELD);
	several_pass(&several, 10 * LOCKED_LEASE_MS);
	assert_true(third.state == SERVICE_LOCK_HELD && fourth.state == SERVICE_LOCK_HELD);
	assert_int_equal(last_entry(), entry);
}

static void a_waiter_that_leaves_lets_those_behind_it_in(void **state)
{
	locked_found(1);
	ASK(0, &first, "k", SHARED, .waits = true);
	ASK(0, &second, "k", EXCLUSIVE, .waits = true);
	ASK(0, &third, "k", SHARED, .waits = true);
	several_settle(&several);
	assert_int_equal(third.state, SERVICE_LOCK_WAITING);
	service_unlock(many_service(0), &second, true);
	assert_int_equal(locked_answer(&third), 0);
}

static void a_cluster_without_locks_sends_nothing_and_has_no_grace(void **state)
{
	locked_found(3);
	assert_int_equal(reports(), 0);
	const uint64_t entry = last_entry();
	assert_int_equal(locked_try(1, "k", SERVICE_LOCK_EXCLUSIVE), 0);
	assert_int_equal(last_entry(), entry + 1);
	several_pass(&several, 2 * LOCKED_LEASE_MS);
	const uint64_t count = reports();
	several_pass(&several, LOCKED_LEASE_MS);
	assert_int_equal(reports(), count);
	assert_int_equal(last_entry(), entry + 2);
	const size_t leader = locked_lead_without(0);
	ASK(leader, &first, "k", EXCLUSIVE, .waits = false);
	several_settle(&several);
	assert_int_equal(first.state, SERVICE_LOCK_HELD);
}

static void lost_messages_only_delay_a_lock(void **state)
{
	locked_found(3);
	several_lose(&several, 1, MESSAGE_LOCKS, 2);
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_settle(&several);
	several_lose(&several, 1, MESSAGE_LOCKS, 1);
	locked_end(1, &first);
	assert_int_equal(second.state, SERVICE_LOCK_WAITING);
	several_lose(&several, 0, MESSAGE_LOCKS_RESULT, 3);
	several_pass(&several, LOCKED_LEASE_MS / 2);
	assert_int_equal(second.state, SERVICE_LOCK_HELD);
	several_lose(&several, 0, MESSAGE_LOCKS_RESULT, 3);
	assert_int_equal(locked_try(1, "k", SERVICE_LOCK_SHARED), -EBUSY);
}

static void locks_work_on_a_full_disk(void **state)
{
	static char record[8000];
	struct sent sent = {0};
	several.options.segment_size = 256U << 10;
	locked_found(1);
	struct member *member = several_member(&several, 0);
	memory_disk_set_capacity(member->memory, CLUSTER_RESERVE_SIZE + 16 * several.options.segment_size);
	do
		member_send_one(member, &sent, record, sizeof record);
	while (several_answer(&several, &sent) == 0);
	assert_int_equal(sent.append.status, -ENOSPC);
	locked_take(0, &first);
	assert_int_equal(locked_try(0, "k", SERVICE_LOCK_SHARED), -EBUSY);
	service_unlock(many_service(0), &first, true);
	locked_take(0, &second);
	const int64_t fence = locked_fence(0, &second);
	assert_true(fence > 0 && locked_fence(0, &second) > fence);
}

/* ---- Refusals ---- */

static void below_their_level_locks_are_refused_and_raise_nothing(void **state)
{
	struct service_state shown;
	keyed_found(3);
	assert_int_equal(locked_try(1, "k", SERVICE_LOCK_EXCLUSIVE), -EPROTONOSUPPORT);
	assert_int_equal(locked_put(1, &(struct service_lock){.token = 1}, "x"), -ENOLCK);
	service_state(many_service(0), &shown);
	assert_int_equal(shown.level, SERVICE_KEYS_LEVEL);
	assert_int_equal(reports(), 0);
}

static void a_member_that_is_behind_waits_to_learn_the_level(void **state)
{
	keyed_found(3);
	several.stalled[2] = true;
	assert_int_equal(MANY(0, RAISE, .level = SERVICE_LOCKS_LEVEL), SERVICE_LOCKS_LEVEL);
	ASK(2, &first, "k", EXCLUSIVE, .waits = false);
	several_pass(&several, 200);
	assert_int_equal(first.state, SERVICE_LOCK_WAITING);
	several.stalled[2] = false;
	assert_int_equal(locked_answer(&first), 0);
}

static void without_a_leader_only_a_lock_that_waits_goes_on(void **state)
{
	locked_found(3);
	several_isolate(&several, 2, true);
	ASK(2, &first, "k", EXCLUSIVE, .waits = false);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	several_pass(&several, 2 * (uint64_t)CLUSTER_DEADLINE_MS);
	assert_int_equal(first.status, -EHOSTUNREACH);
	several_isolate(&several, 2, false);
	assert_int_equal(locked_answer(&second), 0);
}

static void locks_end_with_their_log(void **state)
{
	locked_found(3);
	keyed_log = many_create(0, "gone");
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	assert_true(MANY(0, REMOVE_LOG, .log = keyed_log) >= 0);
	several_pass(&several, 2 * CHECK_MS);
	assert_true(first.status == -EIDRM && second.status == -EIDRM);
	assert_true(TAILQ_EMPTY(&several_cluster(&several, 0)->locks.table.all));
	assert_int_equal(service_lock(many_service(1), &first, NULL, NULL), -EIDRM);
	assert_int_equal(MANY(1, FIND_LOCKS, .log = keyed_log, .locks = service_shared_rows()->locks), -EIDRM);
}

static void ignore(struct service_lock *lock, void *arg)
{
}

static void a_member_has_room_for_so_many_locks_and_lists_the_first(void **state)
{
	static struct service_lock all[SERVICE_LOCKS_MAX];
	static const char longest[SERVICE_LOCK_KEY_MAX + 1];
	locked_found(3);
	first = (struct service_lock){.log = keyed_log, .token = UINT64_MAX, .key = {longest, sizeof longest}};
	assert_int_equal(service_lock(many_service(1), &first, NULL, NULL), -ENAMETOOLONG);
	first.key.size--;
	for (size_t i = 0; i < SERVICE_LOCKS_MAX; i++)
		locked_ask(1, &all[i], (struct service_lock){.key = first.key});
	assert_int_equal(service_lock(many_service(1), &first, NULL, NULL), -EOVERFLOW);
	assert_int_equal(locked_answer(&all[SERVICE_LOCKS_MAX - 1]), 0);
	several_elect(&several, 2);
	several_pass(&several, 2 * LOCKED_LEASE_MS);
	for (size_t i = 0; i < SERVICE_LOCKS_MAX; i++)
		assert_int_equal(all[i].state, SERVICE_LOCK_HELD);
	struct service_lock_row *rows = service_shared_rows()->locks;
	assert_int_equal(MANY(0, FIND_LOCKS, .log = keyed_log, .locks = rows), SERVICE_LOCKS_MAX);
	assert_int_equal(rows[SERVICE_LOCK_ROWS_MAX - 1].key_size, SERVICE_LOCK_KEY_MAX);
}

static void one_user_cannot_take_all_locks_from_the_others(void **state)
{
	static struct service_lock all[POOL_CAPACITY(SERVICE_LOCKS_MAX)];
	size_t count = 0;
	locked_found(3);
	/* Each user takes all that it can get. User 100 is the owner. */
	for (uint64_t id = 1; id <= 100; id++) {
		const size_t before = count;
		for (int rc = 0; rc == 0; count += rc == 0) {
			all[count] = (struct service_lock){.log = keyed_log,
			                                   .key = TEXT("k"),
			                                   .token = count + 1,
			                                   .user = {id, .owner = id == 100}};
			rc = service_lock(many_service(1), &all[count], ignore, NULL);
			assert_true(rc == 0 || rc == -EOVERFLOW);
		}
		assert_true(id == 1 ? count == SERVICE_LOCKS_MAX : count > before || (id > 5 && id < 100));
	}
	assert_int_equal(locked_answer(&all[count - 1]), 0);
	several_elect(&several, 2);
	several_pass(&several, LOCKED_LEASE_MS);
	for (size_t i = 0; i < count; i++)
		assert_int_equal(all[i].state, SERVICE_LOCK_HELD);
	/* A full pool does not keep a holder from resuming its lock, and an unlock returns its unit. */
	assert_int_equal(locked_resume(1, &first, all[0]), 0);
	locked_end(1, &first);
	assert_int_equal(several_cluster(&several, 1)->locks.member.pool.total, count - 1);
}

/* ---- Listings ---- */

static void the_listing_has_keys_in_order_and_holders_first(void **state)
{
	struct service_lock_row *rows = service_shared_rows()->locks;
	locked_found(3);
	ASK(1, &first, "kk", EXCLUSIVE, .holder = {"ann", 7}, .machine = "web 1\n\xff");
	several_settle(&several);
	ASK(2, &second, "kk", SHARED, .waits = true);
	ASK(2, &third, "kk", CREATION, .waits = true);
	ASK(0, &fourth, "k", SHARED, .waits = true);
	several_settle(&several);
	for (size_t at = 0; at < 2; at++) {
		assert_int_equal(MANY(at, FIND_LOCKS, .log = keyed_log, .locks = rows), 4);
		assert_true(rows[0].key_size == 1 && rows[0].state == SERVICE_LOCK_HELD &&
		            rows[0].member == several.nodes[0].id);
		assert_true(rows[1].key_size == 2 && rows[1].state == SERVICE_LOCK_HELD &&
		            rows[1].member == several.nodes[1].id);
		assert_memory_equal(rows[1].key, "kk", 2);
		assert_string_equal(rows[1].holder.name, "ann");
		assert_string_equal(rows[1].machine, "web?1??");
		assert_string_equal(rows[0].machine, "");
		assert_true(rows[1].holder.pid == 7 && rows[1].since_ns == first.since_ns);
		assert_true(rows[2].state == SERVICE_LOCK_HELD && rows[2].mode == SERVICE_LOCK_CREATION);
		assert_true(rows[3].state == SERVICE_LOCK_WAITING && rows[3].mode == SERVICE_LOCK_SHARED);
		assert_int_equal(MANY(at, FIND_LOCKS, .log = SERVICE_DEFAULT_LOG, .locks = rows), 0);
	}
}

/* Makes requests look like those of version 0.5.0, and checks that answers have only the rows that it expects. */
static bool list_as_older(struct several *all, size_t from, size_t to, struct message *message)
{
	if (message->type == MESSAGE_CONTROL)
		message->request.sequence = 0;
	if (message->type == MESSAGE_RESULT && message->size > 0)
		assert_int_equal(message->size, 24 + 44 + 1);
	return false;
}

static void a_listing_for_an_older_member_has_no_rows_for_machines(void **state)
{
	struct service_lock_row *rows = service_shared_rows()->locks;
	locked_found(3);
	ASK(2, &first, "k", EXCLUSIVE, .machine = "web1");
	assert_int_equal(locked_answer(&first), 0);
	several.filter = list_as_older;
	assert_int_equal(MANY(1, FIND_LOCKS, .log = keyed_log, .locks = rows), 1);
	assert_string_equal(rows[0].machine, "");
}

/* ---- The fence ---- */

static void only_a_held_lock_lets_a_change_through(void **state)
{
	locked_found(3);
	locked_take(1, &first);
	ASK(2, &second, "k", EXCLUSIVE, .waits = true);
	for (size_t at = 0; at < 3; at++) {
		assert_int_equal(locked_put(at, &first, "first"), 0);
		assert_int_equal(locked_put(at, &second, "waiter"), -ENOLCK);
		assert_int_equal(CHANGE(at, RENAME, "k", .version = SERVICE_VERSION_ANY, .to = TEXT("l"),
		                        .to_version = SERVICE_VERSION_ANY, .lock = first.token,
		                        .to_lock = second.token),
		                 -ENOLCK);
	}
	locked_end(1, &first);
	assert_int_equal(CHANGE(1, REMOVE, "k", .version = SERVICE_VERSION_ANY, .lock = first.token), -ENOLCK);
	keyed_expect(2, "k", "first");
	keyed_log = SERVICE_DEFAULT_LOG;
	assert_int_equal(locked_put(2, &second, "another log"), -ENOLCK);
}

static void a_refused_change_takes_no_other_append_with_it(void **state)
{
	struct sent before, after;
	struct changed refused;
	locked_found(3);
	many_send_text(1, &before, SERVICE_DEFAULT_LOG, "before");
	keyed_begin(1, &refused,
	            (struct service_key_change){.key = TEXT("k"), .version = SERVICE_VERSION_ANY, .lock = 1});
	many_send_text(1, &after, SERVICE_DEFAULT_LOG, "after");
	assert_int_equal(keyed_answer(&refused), -ENOLCK);
	assert_int_equal(several_answer(&several, &before), 0);
	assert_int_equal(several_answer(&several, &after), 0);
}

static void a_repeated_change_succeeds_after_its_lock_has_ended(void **state)
{
	struct sent sent;
	locked_found(3);
	keyed_log = SERVICE_DEFAULT_LOG;
	locked_take(1, &first);
	const struct service_session session = {(uint64_t)MANY(1, OPEN_SESSION, .session_key = 5), 5};
	struct service_target target = {
		.expected = SERVICE_ANYWHERE, .session = &session, .sequence = 1, .locks = {first.token}};
	many_send(1, &sent, target, "x", 1);
	assert_int_equal(several_answer(&several, &sent), 0);
	locked_end(1, &first);
	many_send(2, &sent, target, "x", 1);
	assert_int_equal(several_answer(&several, &sent), 0);
	target.sequence++;
	many_send(2, &sent, target, "y", 1);
	assert_int_equal(several_answer(&several, &sent), -ENOLCK);
	assert_int_equal(many_log(0, SERVICE_DEFAULT_LOG).next_offset, 1);
}

static void the_next_holder_waits_for_the_commit_of_the_last_change(void **state)
{
	struct changed last;
	locked_found(3);
	locked_take(0, &first);
	assert_int_equal(locked_put(0, &first, "one"), 0);
	ASK(1, &second, "k", EXCLUSIVE, .waits = true);
	several.stalled[1] = several.stalled[2] = true;
	keyed_begin(
		0, &last,
		(struct service_key_change){
			.key = TEXT("k"), .version = SERVICE_VERSION_ANY, .value = TEXT("two"), .lock = first.token});
	several_settle(&several);
	locked_end(0, &first);
	assert_int_equal(second.state, SERVICE_LOCK_WAITING);
	several.stalled[1] = several.stalled[2] = false;
	assert_int_equal(locked_answer(&second), 0);
	keyed_expect(1, "k", "two");
	assert_true(keyed_answer(&last) >= 0);
}

/* ---- Messages ---- */

static void a_message_with_any_byte_missing_is_invalid(void **state)
{
	const struct lock_row row = {LOCK_RESUMES, SERVICE_LOCK_CREATION, 3, 4, 5, 6, 7, TEXT("key"), {"ann", 8}};
	struct session_rows rows = {0};
	struct session_head head;
	struct lock_row taken;
	size_t position = 0;
	lock_rows_add(&rows, &row);
	const size_t size = session_rows_close(&rows, &(struct session_head){1, 2, 3});
	unsigned char *bytes = rows.bytes.data;
	assert_int_equal(size, 24 + 44 + 3 + 3);
	for (size_t part = 0; part < size; part++)
		assert_int_equal(lock_rows_open(bytes, part, &head), part == sizeof head ? 0 : -EBADMSG);
	assert_int_equal(lock_rows_open(bytes, size, &head), 0);
	assert_true(head.number == 1 && head.stamp_ms == 2 && head.flags == 3);
	assert_true(lock_rows_next(bytes, size, &position, &taken));
	assert_true(taken.kind == row.kind && taken.mode == row.mode && taken.log == 3 && taken.id == 4 &&
	            taken.token == 5 && taken.grant == 6 && taken.since_ns == 7 && taken.holder.pid == 8);
	assert_memory_equal(taken.key.data, "key", 3);
	assert_string_equal(taken.holder.name, "ann");
	for (size_t at = sizeof head; at < sizeof head + 4; at++) {
		bytes[at] ^= 0x40;
		assert_int_equal(lock_rows_open(bytes, size, &head), -EBADMSG);
		bytes[at] ^= 0x40;
	}
	session_rows_finish(&rows);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(locks_exclude_each_other_by_their_modes),
		several_test(a_grant_tells_of_all_that_earlier_holders_wrote),
		several_test(waiters_get_the_lock_in_their_order_and_without_an_entry),
		several_test(a_waiter_that_leaves_lets_those_behind_it_in),
		several_test(a_cluster_without_locks_sends_nothing_and_has_no_grace),
		several_test(lost_messages_only_delay_a_lock),
		several_test(locks_work_on_a_full_disk),
		several_test(below_their_level_locks_are_refused_and_raise_nothing),
		several_test(a_member_that_is_behind_waits_to_learn_the_level),
		several_test(without_a_leader_only_a_lock_that_waits_goes_on),
		several_test(locks_end_with_their_log),
		several_test(a_member_has_room_for_so_many_locks_and_lists_the_first),
		several_test(one_user_cannot_take_all_locks_from_the_others),
		several_test(the_listing_has_keys_in_order_and_holders_first),
		several_test(a_listing_for_an_older_member_has_no_rows_for_machines),
		several_test(only_a_held_lock_lets_a_change_through),
		several_test(a_refused_change_takes_no_other_append_with_it),
		several_test(a_repeated_change_succeeds_after_its_lock_has_ended),
		several_test(the_next_holder_waits_for_the_commit_of_the_last_change),
		several_test(a_message_with_any_byte_missing_is_invalid),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
