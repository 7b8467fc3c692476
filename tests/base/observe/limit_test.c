#include "base/observe/limit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void the_first_event_passes_even_at_time_zero(void **state)
{
	struct observe_limit limit = {0};
	assert_true(observe_limit_allows(&limit, 0, 1000));
	assert_false(observe_limit_allows(&limit, 0, 1000));
}

static void events_that_are_held_back_do_not_lengthen_the_pause(void **state)
{
	struct observe_limit limit = {0};
	for (uint64_t now_ms = 7; now_ms < 5000; now_ms++)
		assert_int_equal(observe_limit_allows(&limit, now_ms, 1000), now_ms % 1000 == 7);
}

static void a_long_silence_allows_no_burst(void **state)
{
	struct observe_limit limit = {0};
	assert_true(observe_limit_allows(&limit, 5, 1000));
	assert_true(observe_limit_allows(&limit, 90000, 1000));
	assert_false(observe_limit_allows(&limit, 90999, 1000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_first_event_passes_even_at_time_zero),
		cmocka_unit_test(events_that_are_held_back_do_not_lengthen_the_pause),
		cmocka_unit_test(a_long_silence_allows_no_burst),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
