/* Passes of compaction, and when they are made. */
#include "service/readers/readers.h"
#include "tests/cluster/keys/keyed.h"
#include "tests/disk/memory.h"

#define SECOND_NS UINT64_C(1000000000)

static struct service_log log_now(void)
{
	return many_log(several_lead(&several), keyed_log);
}

/* Moves every clock on at once, which is quicker than to let so much time pass. */
static void skip_time(uint64_t seconds)
{
	for (size_t i = 0; i < several.count; i++) {
		several_member(&several, i)->host.now_ms += seconds * 1000;
		several_member(&several, i)->host.time_ns += seconds * SECOND_NS;
	}
	several_pass(&several, PLAN_LOOK_MS + 1000);
}

static void put_history(void)
{
	keyed_put(0, "a", "1");
	keyed_put(0, "b", "1");
	keyed_put(0, "c", "1");
	keyed_put(0, "a", "2");
	keyed_put(0, "b", NULL);
	keyed_put(0, "c", "2");
}

static void a_pass_keeps_last_records_at_their_offsets_and_times(void **state)
{
	struct service_read before = {.kind = SERVICE_STAT, .offset = 3}, seek = {.kind = SERVICE_SEEK, .kept = true};
	keyed_found(3);
	before.log = seek.log = keyed_log;
	keyed_put(0, "early", "");
	several_pass(&several, 10);
	put_history();
	assert_int_equal(many_read(0, &before), 0);
	several_pass(&several, 10);
	assert_int_equal(keyed_compact(1), 6);
	several_expect_equal(&several);
	keyed_expect_records(2, "0:early= 4:a=2 5:b 6:c=2");
	assert_int_equal(log_now().kept_count, 3);
	assert_int_equal(log_now().kept_size, 1);
	seek.time_ns = before.record.time_ns;
	assert_int_equal(many_read(2, &seek), 0);
	assert_int_equal(seek.record.offset, 4);
	assert_int_equal(many_read(2, &before), -ESTALE);
	keyed_put(0, "a", "3");
	keyed_put(0, "d", "1");
	assert_int_equal(keyed_compact(2), 8);
	several_kill(&several, 1);
	several_open(&several, 1);
	keyed_expect(1, "b", NULL);
	keyed_expect(1, "c", "2");
	keyed_expect_records(1, "0:early= 5:b 6:c=2 7:a=3 8:d=1");
}

static void older_records_without_a_key_and_the_largest_record_are_kept(void **state)
{
	static char key[SERVICE_ATTRIBUTES_SIZE_MAX - 3], value[SERVICE_RECORD_SIZE_MAX + 1];
	several_found(&several, 1);
	keyed_log = SERVICE_DEFAULT_LOG;
	several_append(&several, 0, "plain");
	assert_int_equal(MANY(0, COMPACT, .on = true), 0);
	keyed_put(0, memset(key, 'k', sizeof key - 1), memset(value, 'v', sizeof value - 1));
	keyed_put(0, "a", "1");
	assert_int_equal(keyed_compact(0), 2);
	keyed_put_many(0, 0, 4, SERVICE_RECORD_SIZE_MAX, 'x');
	for (unsigned i = 0; i < 4; i++)
		keyed_put(0, (char[]){'k', (char)('0' + i), 0}, "");
	assert_int_equal(keyed_compact(0), 10);
	several_pass(&several, 3000); /* the archive takes them */
	several_close(&several, 0);
	several_open(&several, 0);
	keyed_expect(0, key, value);
	keyed_put(0, key, "short");
	keyed_put(0, key, NULL);
	struct service_read read = {.kind = SERVICE_RANGE, .size = 1, .kept = true};
	struct service_record record;
	const void *data;
	assert_int_equal(many_read(0, &read), 0);
	assert_true(service_read_next(&read, &(uint32_t){0}, &record, &data));
	assert_int_equal(record.offset + record.attributes.size, 0);
	assert_memory_equal(data, "plain", 5);
}

static void a_trimmed_copy_from_the_future_misleads_no_search_by_time(void **state)
{
	keyed_found(1);
	uint64_t *time_ns = &several_member(&several, 0)->host.time_ns;
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	*time_ns += 10 * CLOCK_HOLD_NS;
	keyed_put(0, "future", "1");
	*time_ns -= 10 * CLOCK_HOLD_NS;
	keyed_put(0, "a", "1");
	several_pass(&several, 10);
	struct service_read seek = {.kind = SERVICE_SEEK, .log = keyed_log, .kept = true, .time_ns = *time_ns};
	keyed_put(0, "a", "2");
	assert_int_equal(keyed_compact(0), 2);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 1), 0);
	assert_int_equal(many_read(0, &seek), 0);
	assert_int_equal(seek.record.offset, 2);
}

static void count_answer(struct service_read *read, void *arg)
{
	++*(unsigned *)arg;
}

static void a_read_that_waits_for_an_unknown_log_gets_no_companion(void **state)
{
	unsigned answers = 0;
	keyed_found(3);
	keyed_log = many_create(0, "later");
	several_agree(&several);
	several_kill(&several, 2);
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	const struct catalog *table = &several_cluster(&several, 0)->logs.served;
	struct service_read read = {.kind = SERVICE_RECORD, .log = catalog_known(table, keyed_log)->companion};
	put_history();
	keyed_compact(0);
	/* The member will get a base, and so apply all that at once. */
	several_fill(&several, 0, 60, 4000);
	assert_int_equal(several_trim(&several, 0, 60), 0);
	several_pass(&several, 2000);
	several_isolate(&several, 2, true);
	several_open(&several, 2);
	assert_int_equal(service_read(many_service(2), &read, count_answer, &answers), SERVICE_PENDING);
	several_isolate(&several, 2, false);
	several_agree(&several);
	assert_int_equal(answers, 1);
	assert_int_equal(read.status, -EIDRM);
	service_read_end(many_service(2), &read);
}

static void the_companion_is_no_log_to_anybody(void **state)
{
	struct service_log log;
	struct service_state shown;
	struct sent sent;
	unsigned count = 0;
	keyed_found(1);
	put_history();
	keyed_compact(0);
	const struct catalog *table = &several_cluster(&several, 0)->logs.served;
	const struct service_log hidden = kept_companion(table, catalog_row(table, keyed_log))->log;
	for (uint32_t slot = 0; service_log_next(many_service(0), &slot, &log);)
		count++;
	service_state(many_service(0), &shown);
	assert_int_equal(count, 2);
	assert_int_equal(shown.log_count, 1);
	assert_int_equal(service_log(many_service(0), hidden.id, &log), -EIDRM);
	assert_int_equal(MANY(0, FIND_LOG, .name = hidden.name), -ENOENT);
	assert_int_equal(MANY(0, END, .log = hidden.id), -EIDRM);
	assert_int_equal(MANY(0, TRIM, .log = hidden.id, .offset = 1), -EIDRM);
	assert_int_equal(many_read(0, &(struct service_read){.kind = SERVICE_RECORD, .log = hidden.id}), -EIDRM);
	many_send_text(0, &sent, hidden.id, "x");
	assert_int_equal(sent.refused, -EIDRM);
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log), 0);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 6), 0);
	assert_int_equal(MANY(0, REMOVE_LOG, .log = keyed_log), 0);
	assert_int_equal(table->count, 1);
}

static void a_trim_drops_current_values_only_where_the_flags_say_so(void **state)
{
	keyed_found(1);
	put_history();
	keyed_compact(0);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 0), 0);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 4), -EPERM);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 6), -EPERM);
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log), 0);
	keyed_expect_records(0, "3:a=2 4:b 5:c=2");
	assert_int_equal(MANY(0, COMPACT, .log = keyed_log, .on = true), 0);
	keyed_expect(0, "a", "2");
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 4), 0);
	keyed_expect(0, "a", NULL);
	keyed_expect_records(0, "4:b 5:c=2");
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 6), 0);
	keyed_expect(0, "c", NULL);
	assert_int_equal(log_now().compacted + log_now().kept_count, 0);
}

static void a_tombstone_goes_a_day_after_the_last_older_value(void **state)
{
	keyed_found(1);
	put_history();
	skip_time((uint64_t)2 * PASS_TOMBSTONE_S);
	keyed_compact(0);
	skip_time(PASS_TOMBSTONE_S - 60);
	keyed_put(0, "c", "3");
	keyed_compact(0);
	keyed_expect_records(0, "3:a=2 4:b 6:c=3");
	skip_time(60);
	keyed_put(0, "c", "4");
	keyed_compact(0);
	keyed_expect_records(0, "3:a=2 7:c=4");
}

static void history_stays_for_an_hour_and_for_named_readers(void **state)
{
	keyed_found(1);
	const uint32_t reader = keyed_add_reader("slow", 0);
	for (unsigned i = 0; i < 30; i++)
		keyed_put_many(0, 0, 10, 10000, 'a');
	assert_int_equal(MANY(0, MOVE_READER, .log = keyed_log, .reader = reader, .offset = 150), 0);
	skip_time(PLAN_HISTORY_MS / 1000 - 60);
	assert_int_equal(log_now().first_offset, 0);
	keyed_put_many(0, 0, 10, 10000, 'b');
	skip_time(60);
	assert_int_equal(log_now().first_offset, 150);
	assert_int_equal(MANY(0, REMOVE_READER, .log = keyed_log, .reader = reader), 0);
	skip_time(0);
	assert_int_equal(log_now().first_offset, 300);
	/* Less than PLAN_WEIGHT_MIN is not worth a pass. */
	skip_time(PLAN_HISTORY_MS / 1000);
	assert_int_equal(log_now().first_offset, 300);
}

static void history_that_cannot_be_read_for_a_while_is_not_taken_for_old(void **state)
{
	keyed_found(1);
	for (unsigned i = 0; i < 30; i++)
		keyed_put_many(0, 0, 10, 10000, 'a');
	memory_disk_fail_reads(several_member(&several, 0)->memory, ".store");
	several_pass(&several, 15000);
	memory_disk_fail_reads(several_member(&several, 0)->memory, NULL);
	several_pass(&several, 15000);
	assert_int_equal(log_now().first_offset, 0);
	skip_time(PLAN_HISTORY_MS / 1000);
	assert_int_equal(log_now().first_offset, 299);
}

static void a_retention_limits_the_history_and_spares_current_values(void **state)
{
	keyed_found(1);
	put_history();
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.time_ns = 20 * SECOND_NS), 0);
	several_pass(&several, 19000);
	assert_int_equal(log_now().first_offset, 0);
	several_pass(&several, 8000);
	keyed_expect_records(0, "3:a=2 4:b 5:c=2");
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.bytes = 2000), 0);
	keyed_put_many(0, 0, 1, 1000, 'x');
	for (unsigned i = 0; i < 9; i++)
		keyed_put_many(0, 1, 1, 1000, 'y');
	several_pass(&several, 1000);
	assert_int_equal(log_now().first_offset, 14);
	keyed_expect(0, "a", "2");
}

static void with_expire_keys_a_retention_drops_the_oldest_values(void **state)
{
	keyed_found(1);
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	keyed_put(0, "old", "0123456789");
	skip_time(7200);
	keyed_put(0, "a", "0123456789");
	keyed_put(0, "b", "0123456789");
	keyed_put(0, "c", "0123456789");
	keyed_compact(0);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.time_ns = 3600 * SECOND_NS), 0);
	skip_time(900);
	keyed_expect(0, "old", NULL);
	keyed_expect(0, "a", "0123456789");
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain = {20, 3600 * SECOND_NS}), 0);
	skip_time(0);
	keyed_expect_records(0, "2:b=0123456789 3:c=0123456789");
	skip_time(3600);
	keyed_expect_records(0, "");
}

static void expect_all(size_t at, unsigned count, unsigned changed)
{
	char key[16], value[201] = "";
	for (unsigned i = 0; i < count; i++) {
		snprintf(key, sizeof key, "k%u", i);
		keyed_expect(at, key, memset(value, i < changed ? 'b' : 'a', sizeof value - 1));
	}
}

static void a_pass_that_an_election_interrupts_goes_on_and_loses_nothing(void **state)
{
	keyed_found(3);
	keyed_put_many(0, 0, 60, 200, 'a');
	keyed_put(0, "last", "");
	keyed_compact(0);
	keyed_put_many(0, 0, 20, 200, 'b');
	keyed_put(0, "last", "");
	for (unsigned round = 0; round < 8; round++) {
		const size_t leader = several_lead(&several);
		const struct cluster *cluster = several_cluster(&several, leader);
		assert_int_equal(MANY(leader, COMPACT_NOW, .log = keyed_log, .offset = 81), 81);
		const uint64_t entry = cluster->machine.entry;
		plan_look(several_cluster(&several, leader));
		while (cluster->applied.entry < entry + 3 + round % 4 && several_step(&several))
			continue;
		several_kill(&several, leader);
		several_open(&several, leader);
		expect_all(leader, 60, 20);
		assert_in_range(log_now().first_offset, 60, 80);
		assert_in_range(log_now().kept_count, 40, 70); /* there is no second set */
	}
	assert_int_equal(keyed_compact(0), 81);
	assert_int_equal(log_now().kept_count, 60);
	expect_all(0, 60, 20);
}

static void damage_stops_a_pass_and_shows_in_health(void **state)
{
	struct service_read read = {.kind = SERVICE_KEY, .key = TEXT("a")};
	struct service_state shown;
	keyed_found(1);
	keyed_put(0, "a", "older");
	keyed_put(0, "a", "rotten");
	keyed_put(0, "b", "1");
	many_rot(0, ".store", "rotten", 0);
	assert_int_equal(keyed_compact(0), -EIO);
	service_state(many_service(0), &shown);
	assert_string_equal(shown.uncompacted, "cfg");
	assert_int_equal(log_now().first_offset, 0);
	read.log = keyed_log;
	assert_int_equal(many_read(0, &read), -EIO);
	many_rot(0, ".store", "sotten", 0);
	skip_time(0);
	service_state(many_service(0), &shown);
	assert_null(shown.uncompacted);
	keyed_expect_records(0, "1:a=rotten 2:b=1");
}

/* It has learnt the log's first offset from the leader, but not yet that the log is compacted. */
static void a_member_that_is_far_behind_does_not_call_kept_records_trimmed(void **state)
{
	struct service_read kept = {.kind = SERVICE_RANGE, .kept = true}, plain = {.kind = SERVICE_RANGE};
	struct service_read seek = {.kind = SERVICE_SEEK, .kept = true};
	several_found(&several, 3);
	several_fill(&several, 0, 3, 10);
	several_expect_equal(&several);
	served_trim_only(several_cluster(&several, 2), 2);
	several_cluster(&several, 2)->members.progress.caught_up = false;
	assert_int_equal(many_read(2, &kept), -EHOSTUNREACH);
	assert_int_equal(many_read(2, &seek), -EHOSTUNREACH);
	assert_int_equal(many_read(2, &plain), -ESTALE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(a_pass_keeps_last_records_at_their_offsets_and_times),
		several_test(older_records_without_a_key_and_the_largest_record_are_kept),
		several_test(a_trimmed_copy_from_the_future_misleads_no_search_by_time),
		several_test(a_read_that_waits_for_an_unknown_log_gets_no_companion),
		several_test(the_companion_is_no_log_to_anybody),
		several_test(a_trim_drops_current_values_only_where_the_flags_say_so),
		several_test(a_tombstone_goes_a_day_after_the_last_older_value),
		several_test(history_stays_for_an_hour_and_for_named_readers),
		several_test(history_that_cannot_be_read_for_a_while_is_not_taken_for_old),
		several_test(a_retention_limits_the_history_and_spares_current_values),
		several_test(with_expire_keys_a_retention_drops_the_oldest_values),
		several_test(a_pass_that_an_election_interrupts_goes_on_and_loses_nothing),
		several_test(damage_stops_a_pass_and_shows_in_health),
		several_test(a_member_that_is_far_behind_does_not_call_kept_records_trimmed),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
