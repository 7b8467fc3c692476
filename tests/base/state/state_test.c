#include "base/state/state.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SET (STATE(2) | STATE(3) | STATE(4) | STATE(5) | STATE(6) | STATE(7))

static volatile unsigned crossings, arrivals;

static void count(unsigned from, unsigned to)
{
	if (STATE_IN(from, SET) != STATE_IN(to, SET))
		crossings++;
	if (STATE_IN(to, SET))
		arrivals++;
}

static void memberships_of_two_states_can_be_compared(void **state)
{
	void (*volatile call)(unsigned from, unsigned to) = count; /* keeps the arguments from the optimiser */
	for (unsigned from = 0; from < 8; from++)
		for (unsigned to = 0; to < 8; to++) {
			crossings = arrivals = 0;
			call(from, to);
			assert_int_equal(crossings, (from < 2) != (to < 2));
			assert_int_equal(arrivals, to >= 2);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(memberships_of_two_states_can_be_compared)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
