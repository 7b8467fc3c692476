/* Conditions and indexes of keys, while other changes, passes and elections overtake them. */
#include "log/crc.h"
#include "tests/cluster/harm.h"
#include "tests/cluster/keys/keyed.h"

/* ---- Conditions ---- */

static struct changed late;

/* A follower finds no key "a", and asks to create it. The request does not reach the leader. */
static void begin_late_change(void)
{
	several_lose(&several, 2, MESSAGE_FORWARD, UINT32_MAX);
	keyed_begin(2, &late, (struct service_key_change){.key = TEXT("a"), .version = SERVICE_VERSION_NONE});
	several_pass(&several, 100);
	assert_int_not_equal(several.lost_count, UINT32_MAX);
	assert_int_equal(CHANGE(0, PUT, "a", .version = SERVICE_VERSION_NONE, .value = TEXT("first")), 0);
}

static void expect_late_change_fails(void)
{
	several.filter = NULL;
	assert_int_equal(keyed_answer(&late), -EEXIST);
	keyed_expect(2, "a", "first");
}

static void a_condition_holds_against_a_change_under_the_leader_before(void **state)
{
	keyed_found(3);
	begin_late_change();
	several_elect(&several, 1);
	expect_late_change_fails();
}

static void a_condition_holds_when_another_log_takes_the_slot_of_its_key(void **state)
{
	char rival[16] = "";
	keyed_found(3);
	const uint32_t own = keyed_log, other = many_create(0, "other");
	assert_int_equal(MANY(0, COMPACT, .log = other, .on = true), 0);
	/* The low 16 bits of this checksum choose the slot (guard.c). */
	for (unsigned i = 0; (uint16_t)(crc32c_more(other, rival, strlen(rival)) ^ crc32c_more(own, "a", 1)) != 0; i++)
		snprintf(rival, sizeof rival, "%u", i);
	begin_late_change();
	keyed_log = other;
	assert_int_equal(CHANGE(0, PUT, rival, .version = SERVICE_VERSION_NONE), 0);
	keyed_log = own;
	expect_late_change_fails();
}

static void a_rename_keeps_no_copy_of_the_value_while_it_waits(void **state)
{
	keyed_found(3);
	keyed_put(0, "a", "value");
	keyed_begin(2, &late,
	            (struct service_key_change){.action = SERVICE_KEY_RENAME,
	                                        .key = TEXT("a"),
	                                        .version = SERVICE_VERSION_ANY,
	                                        .to = TEXT("b"),
	                                        .to_version = SERVICE_VERSION_NONE});
	several_lose(&several, 2, MESSAGE_FORWARD, UINT32_MAX);
	for (unsigned ms = 0; ms < 100; ms++) {
		several_pass(&several, 1);
		assert_null(late.change.builder.data.data);
	}
	assert_int_not_equal(several.lost_count, UINT32_MAX);
	const uint64_t rival = keyed_put(0, "b", "rival");
	several.filter = NULL;
	assert_int_equal(keyed_answer(&late), -EEXIST);
	assert_true(late.change.at_target && late.change.offset == rival);
	assert_int_equal(CHANGE(2, RENAME, "none", .version = SERVICE_VERSION_ANY, .to = TEXT("b"),
	                        .to_version = SERVICE_VERSION_NONE),
	                 -ENOENT);
}

/* ---- Indexes ---- */

/* As if it waited for a slow disk. */
static void hold_index(bool held)
{
	LIST_FIRST(&several_cluster(&several, 0)->keys.indexes.all)->state = held ? INDEX_READING : INDEX_FOLLOWING;
}

static void an_index_that_has_missed_a_tombstone_forgets_the_key(void **state)
{
	keyed_found(1);
	keyed_put(0, "a", "removed");
	keyed_expect(0, "a", "removed");
	hold_index(true);
	keyed_put(0, "a", NULL);
	for (unsigned pass = 0; pass < 2; pass++) {
		host_pass(&several_member(&several, 0)->host, 2000 * (uint64_t)PASS_TOMBSTONE_S);
		keyed_put(0, "b", "1");
		keyed_compact(0);
	}
	keyed_expect_records(0, "3:b=1");
	hold_index(false);
	struct service_read read = {.kind = SERVICE_KEY_STAT, .log = keyed_log, .key = TEXT("a")};
	assert_int_equal(many_read(0, &read), -ENOENT);
}

static void answered(struct service_read *read, void *arg)
{
	*(bool *)arg = true;
}

static void a_key_whose_old_value_a_pass_drops_ahead_of_the_index_never_seems_gone(void **state)
{
	static struct service_read read;
	static bool done;
	keyed_found(1);
	keyed_put_many(0, 0, 3, KEYS_READ_SIZE, 'x');
	keyed_put(0, "a", "old");
	read = (struct service_read){.kind = SERVICE_KEY_STAT, .log = keyed_log, .key = TEXT("a")};
	assert_int_equal(service_read(many_service(0), &read, answered, &done), SERVICE_PENDING);
	hold_index(true);
	keyed_put_many(0, 3, 3, KEYS_READ_SIZE, 'x');
	const uint64_t version = keyed_put(0, "a", "new");
	keyed_put(0, "b", "1");
	keyed_compact(0);
	assert_false(done);
	hold_index(false);
	several_pass(&several, 1000);
	assert_true(done);
	assert_int_equal(read.status, 0);
	assert_int_equal(read.record.offset, version);
	service_read_end(many_service(0), &read);
}

static void a_removed_member_reads_no_key(void **state)
{
	keyed_found(3);
	keyed_put(0, "a", "old");
	keyed_expect(2, "a", "old");
	assert_int_equal(several_remove(&several, 0, 2), 0);
	keyed_put(0, "a", "new");
	several_pass(&several, 200);
	struct service_read read = {.kind = SERVICE_KEY_STAT, .log = keyed_log, .key = TEXT("a")};
	assert_int_equal(many_read(2, &read), -EHOSTUNREACH);
}

/* ---- Passes ---- */

static void a_pass_that_loses_its_leader_after_any_entry_keeps_each_record_once(void **state)
{
	for (unsigned entries = 1; entries <= 5; entries++) {
		keyed_found(3);
		keyed_put_many(0, 0, 2, 1, 'x');
		assert_int_equal(keyed_compact(0), 1);
		keyed_put_many(0, 2, 2, 1, 'y');
		const uint64_t last_sent = several_cluster(&several, 0)->machine.entry + entries;
		keyed_send_up_to(last_sent);
		assert_int_equal(MANY(0, COMPACT_NOW, .log = keyed_log, .offset = 3), 3);
		several_pass(&several, 3000);
		assert_int_equal(several_cluster(&several, 1)->machine.entry, last_sent);
		several_kill(&several, 0);
		several.filter = NULL;
		assert_int_equal(keyed_compact(1), 3);
		assert_int_equal(many_log(1, keyed_log).kept_count, 3);
		keyed_expect_records(1, "0:k0=x 1:k1=x 2:k2=y 3:k3=y");
		harm_start_again();
	}
}

static void a_pass_for_a_log_that_is_being_removed_is_refused_for_that_reason(void **state)
{
	static struct told removal = {.command.kind = SERVICE_REMOVE_LOG}, pass = {.command.kind = SERVICE_COMPACT_NOW};
	keyed_found(3);
	removal.command.log = pass.command.log = keyed_log;
	several_tell(&several, 0, &removal);
	assert_int_equal(several_command(&several, 1, &pass), -EIDRM);
	assert_int_equal(pass.refused, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_condition_holds_against_a_change_under_the_leader_before),
		several_test(a_condition_holds_when_another_log_takes_the_slot_of_its_key),
		several_test(a_rename_keeps_no_copy_of_the_value_while_it_waits),
		several_test(an_index_that_has_missed_a_tombstone_forgets_the_key),
		several_test(a_key_whose_old_value_a_pass_drops_ahead_of_the_index_never_seems_gone),
		several_test(a_removed_member_reads_no_key),
		several_test(a_pass_that_loses_its_leader_after_any_entry_keeps_each_record_once),
		several_test(a_pass_for_a_log_that_is_being_removed_is_refused_for_that_reason),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
