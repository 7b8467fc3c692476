/* How old records are, by the clock that never goes back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/core/age.h"
#include "tests/disk/dice.h"

#define SECOND UINT64_C(1000)
#define YEAR (365 * 24 * 3600 * SECOND)

static struct age age;

static int set_up(void **state)
{
	age = (struct age){0};
	return 0;
}

static void nothing_is_older_than_what_was_seen(void **state)
{
	assert_int_equal(age_older(&age, 0, 1000), 0);
	age_note(&age, 5, 1000);
	assert_int_equal(age_older(&age, 500, 1500), 0);
	assert_int_equal(age_older(&age, 500, 1501), 5);
	age_note(&age, 9, 2000);
	assert_int_equal(age_older(&age, 500, 2500), 5);
	assert_int_equal(age_older(&age, 500, 2501), 9);
	assert_int_equal(age_older(&age, UINT64_MAX, UINT64_MAX), 0);
}

static void a_log_that_stands_still_grows_old(void **state)
{
	for (uint64_t now_ms = 1000; now_ms < 100 * SECOND; now_ms += 100)
		age_note(&age, 7, now_ms);
	assert_int_equal(age.count, 1);
	assert_int_equal(age_older(&age, 98 * SECOND, 100 * SECOND), 7);
}

/* One record each `every_ms`: record N comes at N * every_ms. */
static void expect_told_in_time(uint64_t every_ms, uint64_t records)
{
	static const uint64_t limits_ms[] = {
		SECOND, 60 * SECOND, 3600 * SECOND, 24 * 3600 * SECOND, 7 * 24 * 3600 * SECOND, YEAR};
	struct dice dice;
	dice_init(&dice, every_ms);
	age = (struct age){0};
	for (uint64_t i = 1; i <= records; i++) {
		uint64_t now_ms = i * every_ms;
		age_note(&age, i, now_ms);
		if (dice_below(&dice, 100) != 0 && i < records)
			continue;
		for (size_t k = 0; k < sizeof limits_ms / sizeof limits_ms[0]; k++) {
			uint64_t limit_ms = limits_ms[k], older = age_older(&age, limit_ms, now_ms);
			uint64_t late_ms = limit_ms + limit_ms / AGE_LATE + every_ms;
			/* None that is younger. */
			assert_true(older * every_ms + limit_ms < now_ms || older == 0);
			/* And all that have been too old for an eighth of it. */
			assert_true(now_ms <= late_ms + every_ms || older >= (now_ms - late_ms) / every_ms);
		}
	}
	assert_true(age.count <= AGE_MARKS);
}

static void ages_are_told_at_most_an_eighth_late(void **state)
{
	expect_told_in_time(100, 200000);
	expect_told_in_time(30 * SECOND, 200000);
	expect_told_in_time(3600 * SECOND, 10 * 365 * 24);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(nothing_is_older_than_what_was_seen, set_up),
		cmocka_unit_test_setup(a_log_that_stands_still_grows_old, set_up),
		cmocka_unit_test_setup(ages_are_told_at_most_an_eighth_late, set_up),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
