/* A read by key costs the same, wherever its record is. These tests count the calls of the disk. */
#include "log/archive/unpacked.h"
#include "tests/cluster/harm.h"
#include "tests/cluster/keys/keyed.h"

#define KEYS 2000U
#define BATCH_KEYS 100U
#define SMALL_SIZE 100U
#define LARGE_SIZE 10000U /* all values together are too large for the cache of compressed blocks */
#define SAMPLES 200U
#define STRIDE 777U   /* between the keys that are read */
#define SETTLE_MS 500 /* an index takes in a pass at the next look */

static uint32_t value_size;

static void put_all(uint32_t size, char fill)
{
	value_size = size;
	for (unsigned first = 0; first < KEYS; first += BATCH_KEYS)
		keyed_put_many(0, first, BATCH_KEYS, value_size, fill);
}

static void compact_all(void)
{
	const uint64_t last = keyed_put(0, "z", "");
	assert_int_equal(keyed_compact(0), last);
	several_pass(&several, SETTLE_MS);
}

static unsigned cost_of(size_t at, unsigned number, char fill)
{
	char key[16], value[LARGE_SIZE];
	snprintf(key, sizeof key, "k%u", number);
	struct service_read read = {.kind = SERVICE_KEY, .log = keyed_log, .key = TEXT(key)};
	struct faulty_disk *const disk = several_member(&several, at)->faulty;
	faulty_disk_fail(disk, FAULTY_READ, 0, 0, FAULTY_ONCE);
	assert_int_equal(many_read(at, &read), 0);
	assert_int_equal(read.data_size, value_size);
	assert_memory_equal(read.data, memset(value, fill, value_size), value_size);
	return faulty_disk_count(disk);
}

/* Reads of the disk for a sample of all keys. A read before them builds the index. */
static unsigned cost(size_t at, char fill)
{
	unsigned sum = 0;
	cost_of(at, 0, fill);
	several_pass(&several, SETTLE_MS);
	for (unsigned i = 0; i < SAMPLES; i++)
		sum += cost_of(at, i * STRIDE % KEYS, fill);
	return sum;
}

/* A search would take a dozen times as many. */
static void expect_cost(size_t at, char fill, unsigned plain)
{
	assert_in_range(cost(at, fill), 1, plain + plain / 2);
}

static void passes_and_restarts_leave_the_cost_as_it_was(void **state)
{
	keyed_found(3);
	put_all(SMALL_SIZE, 'a');
	several_agree(&several);
	const unsigned plain = cost(0, 'a');
	expect_cost(1, 'a', plain);
	for (unsigned pass = 0; pass < 2; pass++) {
		compact_all();
		for (size_t at = 0; at < 3; at++)
			expect_cost(at, 'a', plain);
	}
	put_all(SMALL_SIZE, 'b');
	compact_all();
	expect_cost(1, 'b', plain);
	harm_restart(1);
	expect_cost(1, 'b', plain);
}

static void await_compression(void)
{
	struct log_archive_stat archive;
	several_pass(&several, SEVERAL_LONG_MS);
	log_archive_stat(several_cluster(&several, 0)->log, &archive);
	assert_in_range(archive.plain_bytes, UNPACKED_SIZE_MAX, UINT64_MAX);
	assert_in_range(archive.bytes, 1, archive.plain_bytes / 4);
}

static void compression_leaves_kept_keys_as_cheap_as_others(void **state)
{
	several.options.segment_size = 2U << 20;
	keyed_found(1);
	assert_int_equal(MANY(0, COMPRESS, .on = true), 0);
	put_all(LARGE_SIZE, 'a');
	await_compression();
	const unsigned plain = cost(0, 'a');
	compact_all();
	await_compression();
	expect_cost(0, 'a', plain);
}

/* Follower 1 has its index before the pass, and follower 2 builds one in the middle of it. */
static void a_pass_that_stands_still_at_any_entry_leaves_the_cost_as_it_was(void **state)
{
	for (unsigned entries = 1; entries <= 7; entries++) {
		keyed_found(3);
		put_all(SMALL_SIZE, 'a');
		several_agree(&several);
		const unsigned plain = cost(1, 'a');
		compact_all();
		keyed_put_many(0, 0, 3 * BATCH_KEYS, value_size, 'a');
		const uint64_t cut = keyed_put(0, "z", "");
		keyed_send_up_to(several_cluster(&several, 0)->machine.entry + entries);
		assert_int_equal(MANY(0, COMPACT_NOW, .log = keyed_log, .offset = cut), cut);
		several_pass(&several, SETTLE_MS);
		assert_true(many_log(1, keyed_log).first_offset < cut);
		expect_cost(1, 'a', plain);
		expect_cost(2, 'a', plain);
		harm_start_again();
	}
}

static void a_wrong_guess_gives_the_right_value(void **state)
{
	struct table_place place;
	keyed_found(1);
	keyed_put(0, "a", "1");
	keyed_put(0, "b", "2");
	keyed_put(0, "c", "3");
	compact_all();
	keyed_expect(0, "b", "2");
	const struct index *const index = LIST_FIRST(&several_cluster(&several, 0)->keys.indexes.all);
	struct table_row *const row = table_find(&index->table, TEXT("b"), &place);
	assert_int_equal(index_copy(index, row), 1);
	for (unsigned copy = 0; copy < 5; copy++) {
		row->copy = copy;
		keyed_expect(0, "b", "2");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		several_test(passes_and_restarts_leave_the_cost_as_it_was),
		several_test(compression_leaves_kept_keys_as_cheap_as_others),
		several_test(a_pass_that_stands_still_at_any_entry_leaves_the_cost_as_it_was),
		several_test(a_wrong_guess_gives_the_right_value),
	};
	member_hush();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
