/* Passes over more keys than their table holds. newest.c has the simulator's limits here, and its hashes collide. */
#include "tests/cluster/harm.h"
#include "tests/cluster/keys/keyed.h"

#define ROUND_KEYS 4U
#define KEYS 32U
#define SECOND_NS UINT64_C(1000000000)

/* Every copy gets an offset in the companion. */
static uint64_t copies_made(size_t at)
{
	const struct catalog *table = &several_cluster(&several, at)->logs.served;
	return kept_companion(table, catalog_row(table, keyed_log))->log.next_offset;
}

static uint64_t last_scanned(void)
{
	return several_cluster(&several, 0)->keys.pass.scan_count;
}

/* No cut passes the last record, so this one follows the others. */
static void compact_all(size_t at)
{
	const uint64_t last = keyed_put(at, "z", "");
	assert_int_equal(keyed_compact(at), last);
}

static void expect_values(size_t at, unsigned first, unsigned end, const char *value)
{
	char key[16];
	for (unsigned i = first; i < end; i++) {
		snprintf(key, sizeof key, "k%u", i);
		keyed_expect(at, key, value);
	}
}

static void each_current_value_is_copied_once(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, KEYS, 1, 'a');
	compact_all(0);
	assert_int_equal(copies_made(0), KEYS);
	assert_true(last_scanned() > KEYS); /* it took several rounds */
	for (int fill = 'b'; fill <= 'f'; fill++)
		keyed_put_many(0, KEYS / 2, KEYS, 1, (char)fill);
	compact_all(0);
	assert_int_equal(copies_made(0) - KEYS, KEYS / 2 + KEYS);
	expect_values(0, 0, KEYS / 2, "a");
	expect_values(0, KEYS / 2, KEYS / 2 + KEYS, "f");
}

static void overwrites_need_no_further_rounds(void **state)
{
	keyed_found(1);
	for (unsigned i = 0; i < 8; i++)
		keyed_put_many(0, 0, 2 * ROUND_KEYS, 1, 'a');
	compact_all(0);
	assert_int_equal(last_scanned(), 2 * (8 * 2 * ROUND_KEYS + 1) - ROUND_KEYS);
}

static void kept_records_are_not_scanned_in_every_round(void **state)
{
	keyed_found(1);
	keyed_put_many(0, 0, KEYS, 1, 'a');
	compact_all(0);
	compact_all(0);
	assert_in_range(last_scanned(), KEYS, 2 * KEYS);
}

/* A pass over 12 kept records and 8 new ones loses its leader after so many entries. */
static void interrupt_a_pass(unsigned entries)
{
	keyed_found(3);
	keyed_put_many(0, 0, 12, 1, 'a');
	compact_all(0);
	keyed_put_many(0, 10, 8, 1, 'b');
	const uint64_t last_sent = several_cluster(&several, 0)->machine.entry + entries;
	keyed_send_up_to(last_sent);
	assert_int_equal(MANY(0, COMPACT_NOW, .log = keyed_log, .offset = 20), 20);
	several_pass(&several, 3000);
	assert_int_equal(several_cluster(&several, 1)->machine.entry, last_sent);
	several_kill(&several, 0);
	several.filter = NULL;
}

static void an_election_in_any_round_loses_no_value_and_leaves_no_old_one(void **state)
{
	for (unsigned entries = 1; entries <= 11; entries++) {
		interrupt_a_pass(entries);
		keyed_put_many(1, 0, 2, 1, 'c');
		compact_all(1);
		compact_all(1);
		assert_int_equal(many_log(1, keyed_log).kept_count, 18);
		expect_values(1, 0, 2, "c");
		expect_values(1, 2, 10, "a");
		expect_values(1, 10, 18, "b");
		harm_start_again();
	}
}

static void compact_after_two_days(void)
{
	for (size_t i = 0; i < several.count; i++) {
		several_member(&several, i)->host.now_ms += UINT64_C(2000) * PASS_TOMBSTONE_S;
		several_member(&several, i)->host.time_ns += 2 * SECOND_NS * PASS_TOMBSTONE_S;
	}
	several_pass(&several, PLAN_LOOK_MS);
	/* Short of the last record, or a whole pass would follow the resumed one. */
	const uint64_t cut = keyed_put(1, "z", "");
	keyed_put(1, "z", "");
	assert_int_equal(MANY(1, COMPACT_NOW, .log = keyed_log, .offset = cut), cut);
	several_pass(&several, PLAN_LOOK_MS);
}

static void a_tombstone_outlasts_a_value_that_an_interrupted_pass_has_kept(void **state)
{
	interrupt_a_pass(3);
	keyed_put(1, "k0", NULL);
	for (unsigned count = 20; count >= 18; count--) { /* both are kept, then the tombstone, then neither */
		compact_after_two_days();
		assert_int_equal(many_log(1, keyed_log).kept_count, count);
	}
	keyed_expect(1, "k0", NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(each_current_value_is_copied_once),
		several_test(overwrites_need_no_further_rounds),
		several_test(kept_records_are_not_scanned_in_every_round),
		several_test(an_election_in_any_round_loses_no_value_and_leaves_no_old_one),
		several_test(a_tombstone_outlasts_a_value_that_an_interrupted_pass_has_kept),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
