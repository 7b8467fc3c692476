/* The table of keys, against an array. */
#include "cluster/keys/table.h"
#include "tests/cluster/many.h"
#include "tests/disk/dice.h"

#define KEYS 3000U

/* Keys in the order of their numbers: the empty one, and then each even one as a prefix of the next. */
static struct service_bytes key_of(unsigned number, unsigned char bytes[3])
{
	bytes[0] = (unsigned char)(number / 2 * 37 >> 8);
	bytes[1] = (unsigned char)(number / 2 * 37);
	bytes[2] = 0;
	return (struct service_bytes){bytes, number == 0 ? 0 : 2 + number % 2};
}

static void expect_same(const struct table *table, const uint64_t *offsets)
{
	struct table_place place = {0};
	unsigned char bytes[3];
	size_t count = 0;
	for (unsigned number = 0; number < KEYS; number++) {
		const struct service_bytes key = key_of(number, bytes);
		if (offsets[number] == 0)
			continue;
		const struct table_row *row = table_next(table, &place);
		assert_non_null(row);
		assert_int_equal(row->offset, offsets[number]);
		assert_int_equal(row->name_size, key.size);
		assert_int_equal(memcmp(row->name, key.data, key.size), 0);
		count++;
	}
	assert_null(table_next(table, &place));
	assert_int_equal(table->count, count);
}

static void keys_come_and_go_and_stay_in_order(void **state)
{
	static uint64_t offsets[KEYS];
	struct table table = {0};
	struct table_place place;
	struct dice dice;
	unsigned char bytes[3];
	dice_init(&dice, 1);
	for (uint64_t offset = 1; offset <= 60000; offset++) {
		const unsigned number = (unsigned)dice_below(&dice, KEYS);
		const bool removes = dice_below(&dice, 100) < (offset / 20000 == 1 ? 99 : 10);
		struct table_row *row = table_find(&table, key_of(number, bytes), &place);
		assert_int_equal(row != NULL ? row->offset : 0, offsets[number]);
		if (removes && row != NULL)
			table_remove_at(&table, place);
		else if (!removes)
			(row != NULL ? row : table_add(&table, key_of(number, bytes), place))->offset = offset;
		offsets[number] = removes ? 0 : offset;
		if (offset % 1000 == 0)
			expect_same(&table, offsets);
	}
	table_remove_below(&table, 59990);
	table_sweep(&table, SIZE_MAX);
	for (unsigned number = 0; number < KEYS; number++)
		offsets[number] = offsets[number] < 59990 ? 0 : offsets[number];
	expect_same(&table, offsets);
	table_finish(&table);
	assert_int_equal(table.size, 0);
}

static void put(struct table *table, unsigned number, uint64_t offset)
{
	struct table_place place;
	unsigned char bytes[3];
	struct table_row *const row = table_find(table, key_of(number, bytes), &place);
	(row != NULL ? row : table_add(table, key_of(number, bytes), place))->offset = offset;
}

static void a_sweep_misses_no_row_while_leaves_split_and_vanish(void **state)
{
	static uint64_t offsets[KEYS];
	struct table table = {0};
	struct table_place place;
	struct dice dice;
	unsigned char bytes[3];
	dice_init(&dice, 1);
	for (uint64_t round = 0, offset = 1; round < 300; round++) {
		const uint64_t floor = offset - dice_below(&dice, offset < KEYS ? offset : KEYS);
		table_remove_below(&table, floor);
		for (unsigned number = 0; number < KEYS; number++)
			offsets[number] = offsets[number] < floor ? 0 : offsets[number];
		do {
			const unsigned first = (unsigned)dice_below(&dice, KEYS - 600);
			const bool removes = dice_below(&dice, 3) == 0;
			for (unsigned number = first; number < first + 600; number++) {
				offsets[number] = removes ? 0 : offset;
				if (!removes)
					put(&table, number, offset++);
				else if (table_find(&table, key_of(number, bytes), &place) != NULL)
					table_remove_at(&table, place);
			}
			table_sweep(&table, 1);
		} while (!table_is_swept(&table));
		expect_same(&table, offsets);
	}
	table_finish(&table);
}

static void a_sweep_ends_although_each_step_restarts_it(void **state)
{
	struct table table = {0};
	unsigned steps = 0;
	for (unsigned number = 0; number < KEYS; number++)
		put(&table, number, 1 + number);
	do {
		assert_in_range(++steps, 1, 30);
		table_remove_below(&table, steps);
		table_sweep(&table, 100);
	} while (!table_is_swept(&table));
	assert_int_equal(table.count, KEYS + 1 - steps);
	table_finish(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keys_come_and_go_and_stay_in_order),
		cmocka_unit_test(a_sweep_misses_no_row_while_leaves_split_and_vanish),
		cmocka_unit_test(a_sweep_ends_although_each_step_restarts_it),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
