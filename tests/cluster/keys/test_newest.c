/* The newest record of each key, at the limits of the table and the marks. */
#include "cluster/keys/newest.h"
#include "tests/cluster/many.h"

/* Keys differ only at their end. */
static struct service_bytes key_of(uint32_t number, uint32_t size)
{
	static char bytes[SERVICE_ATTRIBUTES_SIZE_MAX];
	memcpy(bytes + size - sizeof number, &number, sizeof number);
	return (struct service_bytes){bytes, size};
}

/* Three keys more than the first round takes. After a gap, the last six keys come again. */
static void expect_two_rounds(uint32_t taken, uint32_t key_size, uint64_t gap)
{
	struct newest newest;
	const uint32_t keys = taken + 3, again = keys - 6;
	assert_int_equal(newest_init(&newest, gap + keys + keys, 123456789), 0);
	for (uint32_t first = 0; first <= taken; first += taken) {
		if (first > 0)
			newest_next_round(&newest);
		for (uint32_t i = first; i < keys; i++)
			assert_false(newest_note(&newest, i, key_of(i, key_size)));
		for (uint32_t i = again; i < keys; i++)
			newest_note(&newest, gap + keys + i, key_of(i, key_size));
		assert_int_equal(newest.end, first == 0 ? taken : UINT64_MAX);
		for (uint32_t i = first; i < keys && i < newest.end; i++)
			assert_int_equal(newest_is_replaced(&newest, i, key_of(i, key_size)), i >= again);
	}
	for (uint32_t i = again; i < keys; i++)
		assert_false(newest_is_replaced(&newest, gap + keys + i, key_of(i, key_size)));
	newest_finish(&newest);
}

static void too_many_keys_take_another_round(void **state)
{
	expect_two_rounds(NEWEST_KEYS_MAX, 4, 0);
}

static void long_keys_take_another_round_and_far_records_need_no_marks(void **state)
{
	const uint32_t size = SERVICE_ATTRIBUTES_SIZE_MAX;
	expect_two_rounds(NEWEST_ROWS_SIZE_MAX / (size + 8), size, UINT64_C(1) << 40);
}

static void the_empty_key_and_prefixes_are_keys_of_their_own(void **state)
{
	static const char zeros[8];
	struct newest newest;
	assert_int_equal(newest_init(&newest, 16, 0), 0);
	for (uint32_t i = 0; i < 16; i++)
		assert_int_equal(newest_note(&newest, i, (struct service_bytes){zeros, i % 8}), i >= 8);
	newest_finish(&newest);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(too_many_keys_take_another_round),
		cmocka_unit_test(long_keys_take_another_round_and_far_records_need_no_marks),
		cmocka_unit_test(the_empty_key_and_prefixes_are_keys_of_their_own),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
