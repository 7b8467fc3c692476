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
static uint32_t frame_size; /* no piece is smaller */

static void begin(void)
{
	pace = (struct pace){0};
	pause = (struct pace_pause){0};
	frame_size = MIB;
	for (now_ms = 1; now_ms < 100; now_ms++)
		pace_note(&pace, now_ms, USUAL_NS, 100);
}

/* The MiB that are sent in 3,300 rounds. */
static unsigned sent(uint64_t latency_ns, size_t appended)
{
	uint64_t bytes = 0;
	for (const uint64_t end = now_ms + 3300; now_ms < end; now_ms++) {
		if (pace_allows(&pace, &pause, now_ms)) {
			const uint32_t wanted = pace_piece_size(&pace, now_ms);
			const uint32_t size = wanted > frame_size ? wanted : frame_size;
			pace_sent(&pace, &pause, now_ms, size);
			bytes += size;
		}
		pace_note(&pace, now_ms, latency_ns, appended);
	}
	return (unsigned)(bytes / MIB);
}

static void it_slows_down_while_appends_suffer_and_no_longer(void **state)
{
	begin();
	assert_int_equal(sent(USUAL_NS, 100), 3300);
	assert_in_range(sent(5 * USUAL_NS, 100), 100, 110);
	assert_in_range(sent(USUAL_NS, 100), 1500, 3300);
	assert_int_equal(sent(USUAL_NS, 100), 3300);
}

static void small_frames_go_in_small_pieces_at_the_same_rate(void **state)
{
	begin();
	frame_size = 200;
	assert_int_equal(sent(USUAL_NS, 100), 3300);
	assert_in_range(sent(5 * USUAL_NS, 100), 100, 110);
	assert_int_equal(pace_piece_size(&pace, now_ms), MIB / (1 + PACE_PAUSE_MS_MAX / 2));
	assert_int_equal(pace.due_ms, pause.until_ms);
	assert_int_equal(pace_piece_size(&pace, now_ms + PACE_IDLE_MS), MIB);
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
		cmocka_unit_test(small_frames_go_in_small_pieces_at_the_same_rate),
		cmocka_unit_test(a_member_gets_twice_what_is_appended),
		cmocka_unit_test(there_is_no_pause_while_nothing_is_committed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
