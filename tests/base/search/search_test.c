#include "base/search/search.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void every_border_of_every_small_range_is_found(void **state)
{
	for (uint32_t begin = 0; begin < 20; begin++)
		for (uint32_t end = begin; end < 40; end++)
			for (uint32_t border = begin; border <= end; border++)
				assert_int_equal(SEARCH_FIRST(i, begin, end, i >= border), border);
}

static void the_first_of_equal_rows_is_found(void **state)
{
	static const int rows[] = {1, 3, 3, 3, 8};
	const size_t count = sizeof rows / sizeof *rows;
	assert_int_equal(SEARCH_FIRST(i, 0, count, rows[i] >= 3), 1);
	assert_int_equal(SEARCH_FIRST(i, 0, count, rows[i] > 3), 4);
	assert_int_equal(SEARCH_FIRST(i, 0, count, rows[i] > 8), count);
}

static void the_widest_range_takes_64_steps_and_does_not_overflow(void **state)
{
	unsigned steps = 0;
	const uint64_t found = SEARCH_FIRST(i, 0, UINT64_MAX, ++steps > 0 && i >= UINT64_MAX - 1);
	assert_int_equal(found, UINT64_MAX - 1);
	assert_int_equal(steps, 64);
}

static void an_empty_range_tests_no_index(void **state)
{
	unsigned steps = 0;
	assert_int_equal(SEARCH_FIRST(i, 5, 5U, ++steps > i), 5);
	assert_int_equal(steps, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_border_of_every_small_range_is_found),
		cmocka_unit_test(the_first_of_equal_rows_is_found),
		cmocka_unit_test(the_widest_range_takes_64_steps_and_does_not_overflow),
		cmocka_unit_test(an_empty_range_tests_no_index),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
