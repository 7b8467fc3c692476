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
	for (unsigned number = 0; number < KEYS; number++)
		offsets[number] = offsets[number] < 59990 ? 0 : offsets[number];
	expect_same(&table, offsets);
	table_finish(&table);
	assert_int_equal(table.size, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(keys_come_and_go_and_stay_in_order)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
