/* The table of sessions by itself: its size, and what it does with bad rows and without memory. The rules that need
 * members are in append/test_evicted.c. */
#include "cluster/machine/dedup.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/cluster/machine/history_fixture.h"
#include "tests/disk/allocation.h"

#define KEY 7U

static struct dedup dedup;
static unsigned failing; /* the allocation that fails in the table's next entry; 0: none */
static bool fired;

static int set_up(void **state)
{
	dedup_init(&dedup);
	return history_set_up(state);
}

static int tear_down(void **state)
{
	dedup_clear(&dedup);
	return history_tear_down(state);
}

/* Gives the next entry to the table alone, and moves the machine past it. */
static uint64_t take(struct log_frame *frame)
{
	allocation_fail(failing);
	dedup_take(&dedup, &history.machine, frame, 0);
	fired = allocation_fired();
	allocation_fail(failing = 0);
	log_frame_unref(frame);
	return history.machine.entry = ++history.tail.entry;
}

static uint64_t open_session(uint64_t key)
{
	unsigned char code[CONTROL_SIZE];
	control_encode(&(struct control){.type = CONTROL_SESSION, .session_key = key}, code);
	return take(history_item(&history, LOG_CONTROL, code, sizeof code));
}

static void append(uint64_t session, uint64_t sequence, uint32_t count)
{
	const struct log_session row = {.session = session, .sequence = sequence, .count = count};
	take(history_frame(&history, count, &row, 1));
}

static enum machine_answer find(uint64_t session, uint64_t sequence)
{
	struct machine_result result;
	return dedup_find(&dedup, dedup_lookup(&dedup, &history.machine, session, KEY), sequence, 1, 0, &result);
}

static void run_commands(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		append(open_session(KEY), 1, 1);
}

static void a_quiet_session_outlasts_200000_commands_and_the_size_is_bounded(void **state)
{
	const uint64_t quiet = open_session(KEY);
	append(quiet, 1, 1);
	run_commands(200000);
	assert_int_equal(find(quiet, 1), MACHINE_KNOWN);
	assert_int_equal(find(quiet, 2), MACHINE_NEW);
	run_commands(50000);
	assert_int_equal(find(quiet, 2), MACHINE_ENDED);
	assert_in_range(dedup.size, DEDUP_SIZE_MAX - 1024, DEDUP_SIZE_MAX);
}

static void there_is_room_for_15000_busy_sessions(void **state)
{
	const uint64_t session = open_session(KEY);
	for (uint64_t sequence = 1; sequence <= 200; sequence++)
		append(session, sequence, 1);
	assert_in_range(dedup.size, 1, DEDUP_SIZE_MAX / 15000);
	assert_int_equal(find(session, 200 - MACHINE_RESULTS_MAX), MACHINE_UNKNOWN);
	assert_int_equal(find(session, 201 - MACHINE_RESULTS_MAX), MACHINE_KNOWN);
}

static void the_own_sessions_of_members_are_left_out(void **state)
{
	history_session(&history);
	append(open_session(0), 1, 1);
	assert_int_equal(dedup.size, 0);
}

static void an_impossible_row_ends_its_session(void **state)
{
	const uint64_t overlapped = open_session(KEY), wrapped = open_session(KEY);
	append(overlapped, 1, 2);
	assert_int_equal(find(overlapped, 2), MACHINE_INVALID);
	append(overlapped, 2, 1);
	append(wrapped, UINT64_MAX, 1);
	assert_int_equal(find(overlapped, 3), MACHINE_ENDED);
	assert_int_equal(find(wrapped, 1), MACHINE_ENDED);
}

static void a_table_behind_the_machine_answers_nothing(void **state)
{
	const uint64_t session = open_session(KEY);
	assert_int_equal(history_row(&history, session, 1, 1), 0);
	assert_int_equal(find(session, 1), MACHINE_ENDED);
}

static void a_lack_of_memory_never_makes_a_batch_new_again(void **state)
{
	const uint64_t session = history_client(&history, KEY);
	assert_int_equal(history_row(&history, session, 1, 1), 0);
	unsigned nth = 0;
	do {
		/* The table copies the machine's session, and then adds a result. */
		dedup_clear(&dedup);
		dedup_elected(&dedup, 0);
		failing = ++nth;
		append(session, 2, 1);
		assert_int_equal(find(session, 1), fired ? MACHINE_ENDED : MACHINE_KNOWN);
		assert_int_equal(find(session, 2), fired ? MACHINE_ENDED : MACHINE_KNOWN);
	} while (fired);
	assert_true(nth > 1);
	failing = 1;
	assert_int_equal(find(open_session(KEY), 1), MACHINE_ENDED);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_quiet_session_outlasts_200000_commands_and_the_size_is_bounded),
		TEST(there_is_room_for_15000_busy_sessions),
		TEST(the_own_sessions_of_members_are_left_out),
		TEST(an_impossible_row_ends_its_session),
		TEST(a_table_behind_the_machine_answers_nothing),
		TEST(a_lack_of_memory_never_makes_a_batch_new_again),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
