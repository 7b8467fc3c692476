/* Whole parts where they meet compaction and caps. Parts begin at the offsets 16 and 33. */
#include "tests/cluster/keys/keyed.h"

#define VALUE_SIZE 1000000U

static void found(void)
{
	keyed_found(1);
	assert_int_equal(MANY(0, WHOLE_PARTS, .log = keyed_log, .on = true), 0);
}

static void put(unsigned count, unsigned keys)
{
	for (unsigned i = 0; i < count; i++)
		keyed_put_many(0, i % keys, 1, VALUE_SIZE, 'v');
}

static uint64_t first(void)
{
	return many_log(0, keyed_log).first_offset;
}

static void every_step_of_a_pass_stops_where_a_part_begins(void **state)
{
	bool part_by_part = false;
	found();
	put(35, 20);
	assert_int_equal(MANY(0, COMPACT_NOW, .log = keyed_log, .offset = 15), 0);
	struct told told = {.command = {.kind = SERVICE_COMPACT_NOW, .log = keyed_log, .offset = UINT64_MAX}};
	several_tell(&several, 0, &told);
	for (unsigned steps = 0; first() < 33 && steps < 100000; steps++) {
		assert_true(first() == 0 || first() == 16);
		part_by_part = part_by_part || first() == 16;
		if (!several_step(&several))
			host_pass(&several.nodes[0].member.host, CHECK_MS);
	}
	assert_int_equal(first(), 33);
	assert_int_equal(told.command.cut, 33);
	assert_true(part_by_part);
	assert_int_equal(many_log(0, keyed_log).kept_count, 20);
}

static void a_retention_compacts_no_piece_of_a_part(void **state)
{
	found();
	put(5, 1);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.bytes = 1), 0);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(first(), 0);
	put(15, 1);
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(first(), 16);
}

static void a_trim_within_the_first_part_drops_the_kept_records(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, 3, 1, 'v');
	keyed_compact(0);
	keyed_put(0, "a", "1");
	assert_int_equal(MANY(0, WHOLE_PARTS, .log = keyed_log, .on = true), 0);
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 3), 0);
	keyed_expect_records(0, "2:k2=v 3:a=1");
}

static void a_cap_below_a_part_stops_no_writer(void **state)
{
	found();
	assert_int_equal(MANY(0, WHOLE_PARTS, .on = true), 0);
	assert_int_equal(MANY(0, RETAIN, .retain = {.bytes = 1000, .cap = 8000}), 0);
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.cap = 8000), 0);
	for (unsigned i = 0; i < 12; i++) {
		many_fill(0, SERVICE_DEFAULT_LOG, 1, 1000);
		keyed_put_many(0, 0, 1, 1000, 'v');
		several_pass(&several, PLAN_LOOK_MS + 1000);
		assert_int_equal(first() > 0, i >= 5);
		assert_int_equal(many_log(0, SERVICE_DEFAULT_LOG).first_offset > 0, i >= 5);
	}
}

static void a_reader_that_need_not_be_overtaken_any_more_cuts_no_part(void **state)
{
	found();
	const uint32_t reader = keyed_add_reader("slow", 0);
	put(35, 35);
	assert_int_equal(MANY(0, MOVE_READER, .log = keyed_log, .reader = reader, .offset = 20), 0);
	/* A pass was planned at a cap that has been lifted since. */
	struct cluster *cluster = several_cluster(&several, 0);
	catalog_known(&cluster->logs.served, keyed_log)->plan = (struct catalog_plan){
		.term = cluster->term, .due = true, .thorough = true, .cut = 33, .forced = 33};
	several_pass(&several, PLAN_LOOK_MS);
	assert_int_equal(first(), 16);
}

/* Removals have no bytes, so they end no part and make none overdue. */
static void removals_expire_unless_a_value_shares_their_part(void **state)
{
	found();
	assert_int_equal(MANY(0, EXPIRE_KEYS, .log = keyed_log, .on = true), 0);
	keyed_put(0, "a", NULL);
	keyed_put(0, "b", NULL);
	assert_int_equal(MANY(0, TRIM, .log = keyed_log, .offset = 1), 0);
	assert_int_equal(first(), 1);
	several_pass(&several, 60000);
	keyed_put(0, "c", "1");
	assert_int_equal(MANY(0, RETAIN, .log = keyed_log, .retain.time_ns = UINT64_C(5000000000)), 0);
	several_pass(&several, 3000);
	assert_int_equal(first(), 1);
	several_pass(&several, 10000);
	assert_int_equal(first(), 3);
}

/* The member judges the records from before its start by their times, and the later one by how long it has had it. */
static void a_long_outage_cuts_no_part(void **state)
{
	several_found(&several, 3);
	const uint32_t log = many_create(0, "shipped");
	assert_int_equal(MANY(0, WHOLE_PARTS, .log = log, .on = true), 0);
	assert_int_equal(MANY(0, RETAIN, .log = log, .retain.time_ns = UINT64_C(60000000000)), 0);
	many_fill(0, log, 2, 10);
	many_fill(0, SERVICE_DEFAULT_LOG, 1, 10);
	several_pass(&several, 1000);
	several_kill(&several, 1);
	many_fill(0, log, 1, 10);
	for (size_t i = 0; i < 3; i++)
		several_member(&several, i)->host.time_ns += UINT64_C(3600000000000);
	several_open(&several, 1);
	several_member(&several, 1)->host.door.clock_steady_ms = 1000;
	several_pass(&several, 2000);
	several_elect(&several, 1);
	several_pass(&several, 20000);
	assert_int_equal(many_log(1, log).first_offset, 0);
	several_pass(&several, 60000);
	assert_int_equal(many_log(1, log).first_offset, 3);
}

static void a_record_that_the_leader_has_applied_late_cuts_no_part(void **state)
{
	several_found(&several, 3);
	const uint32_t log = many_create(0, "shipped");
	assert_int_equal(MANY(0, WHOLE_PARTS, .log = log, .on = true), 0);
	many_fill(0, log, 2, 10);
	several_pass(&several, 1000);
	several_isolate(&several, 1, true);
	many_fill(0, log, 1, 10);
	several_pass(&several, 60000);
	several_isolate(&several, 1, false);
	several_pass(&several, 2000);
	several_elect(&several, 1);
	assert_int_equal(MANY(1, RETAIN, .log = log, .retain.time_ns = UINT64_C(10000000000)), 0);
	several_pass(&several, 3000);
	assert_int_equal(many_log(1, log).first_offset, 0);
	several_pass(&several, 10000);
	assert_int_equal(many_log(1, log).first_offset, 3);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(every_step_of_a_pass_stops_where_a_part_begins),
		several_test(a_retention_compacts_no_piece_of_a_part),
		several_test(a_trim_within_the_first_part_drops_the_kept_records),
		several_test(removals_expire_unless_a_value_shares_their_part),
		several_test(a_reader_that_need_not_be_overtaken_any_more_cuts_no_part),
		several_test(a_cap_below_a_part_stops_no_writer),
		several_test(a_long_outage_cuts_no_part),
		several_test(a_record_that_the_leader_has_applied_late_cuts_no_part),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
