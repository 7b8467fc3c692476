/* The pace of catching up, on a made-up clock with one round each millisecond. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/peers/pace.h"

#define MIB (1u << 20)
#define USUAL_NS 1000000u

static struct pace pace;
static struct pace_pause pause;
static uint64_t now_ms;

static void begin(void)
{
	pace = (struct pace){0};
	pause = (struct pace_pause){0};
	for (now_ms = 1; now_ms < 100; now_ms++)
		pace_note(&pace, now_ms, USUAL_NS, 100);
}

/* The MiB that are sent in 3,300 rounds. */
static unsigned sent(uint64_t latency_ns, size_t appended)
{
	unsigned count = 0;
	for (const uint64_t end = now_ms + 3300; now_ms < end; now_ms++) {
		if (pace_allows(&pace, &pause, now_ms)) {
			pace_sent(&pace, &pause, now_ms, MIB);
			count++;
		}
		pace_note(&pace, now_ms, latency_ns, appended);
	}
	return count;
}

static void it_slows_down_while_appends_suffer_and_no_longer(void **state)
{
	begin();
	assert_int_equal(sent(USUAL_NS, 100), 3300);
	assert_in_range(sent(5 * USUAL_NS, 100), 100, 110);
	assert_in_range(sent(USUAL_NS, 100), 2500, 3300);
}

static void a_member_gets_twice_what_is_appended(void **state)
{
	begin();
	assert_true(sent(5 * USUAL_NS, MIB / 8) >= 2 * 3300 / 8);
}

static void there_is_no_pause_while_nothing_is_committed(void **state)
{
	begin();
	sent(5 * USUAL_NS, 100);
	pace_sent(&pace, &pause, now_ms, 16 * MIB);
	assert_false(pace_allows(&pace, &pause, now_ms));
	assert_true(pace_allows(&pace, &pause, now_ms + PACE_IDLE_MS));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(it_slows_down_while_appends_suffer_and_no_longer),
		cmocka_unit_test(a_member_gets_twice_what_is_appended),
		cmocka_unit_test(there_is_no_pause_while_nothing_is_committed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
