/* The timetable against a plain array. CLOG_SEED replays. */
#include "cluster/queue/timetable.h"

#include "tests/disk/dice.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define OFFSETS 40000U /* enough for a tree of three levels */
#define PHASES 12U
#define STEPS 30000U

static struct dice dice;
static struct job model[OFFSETS];
static bool present[OFFSETS];
static int64_t shift_ms;

static unsigned sort(const void *arg, const struct job *job, int64_t *due_ms)
{
	*due_ms = job->since_ms + *(const int64_t *)arg;
	return 1U << job->cause | (job->saved ? 0 : JOBS(UNSAVED));
}

static bool answers(uint64_t offset, unsigned sets, int64_t until_ms)
{
	int64_t due_ms;
	const unsigned found = present[offset] ? sort(&shift_ms, &model[offset], &due_ms) & sets : 0;
	return found >> JOB_TIMED_SETS != 0 || (found != 0 && due_ms <= until_ms);
}

static void compare(struct timetable *table)
{
	const unsigned sets = (unsigned)dice_below(&dice, 16) | (dice_once_in(&dice, 4) ? JOBS(UNSAVED) : 0);
	const enum job_set set = (enum job_set)dice_below(&dice, JOBS_SPENT + 1);
	const uint64_t from = dice_below(&dice, OFFSETS);
	const int64_t until_ms = (int64_t)dice_below(&dice, 2000) - 1000;
	uint64_t first = OFFSETS, next = OFFSETS, latest = OFFSETS;
	const enum job_set timed = set % JOB_TIMED_SETS;
	uint32_t count = 0, in_set = 0, rank = 0;
	int64_t due_ms = INT64_MAX;
	for (uint64_t offset = OFFSETS; offset-- > 0;) {
		if (!present[offset])
			continue;
		first = offset;
		next = offset >= from && answers(offset, sets, until_ms) ? offset : next;
		if (answers(offset, 1U << timed, until_ms) &&
		    (latest == OFFSETS || model[offset].since_ms > model[latest].since_ms))
			latest = offset;
		count++;
		in_set += model[offset].cause == set;
		rank += model[offset].cause == set && offset < from;
		if (answers(offset, sets & 7, INT64_MAX) && model[offset].since_ms + shift_ms < due_ms)
			due_ms = model[offset].since_ms + shift_ms;
	}
	const struct job *found = timetable_next(table, sets, from, until_ms), *lowest = timetable_first(table);
	assert_int_equal(found != NULL ? found->offset : OFFSETS, next);
	assert_int_equal(lowest != NULL ? lowest->offset : OFFSETS, first);
	found = timetable_latest(table, timed, until_ms);
	assert_int_equal(found != NULL ? found->offset : OFFSETS, latest);
	assert_int_equal(table->count, count);
	assert_int_equal(timetable_count(table, set), in_set);
	assert_int_equal(timetable_rank(table, set, from), rank);
	assert_int_equal(timetable_due_ms(table, sets), due_ms);
}

static void change(struct timetable *table, uint64_t offset, bool puts)
{
	const struct job *found = timetable_find(table, offset);
	assert_int_equal(found != NULL, present[offset]);
	assert_true(found == NULL || (found->failures == model[offset].failures && found->offset == offset));
	model[offset] = (struct job){.offset = offset,
	                             .failures = (uint32_t)dice_below(&dice, UINT32_MAX),
	                             .since_ms = (int64_t)dice_below(&dice, 100000) - 1000,
	                             .cause = dice_below(&dice, JOBS_SPENT + 1),
	                             .saved = !dice_once_in(&dice, 500)};
	present[offset] = puts;
	if (puts)
		assert_int_equal(timetable_put(table, &model[offset]), 0);
	else
		timetable_remove(table, offset);
}

static void delay(struct job *job, void *arg)
{
	job->since_ms += 7;
}

static void it_agrees_with_a_plain_array(void **state)
{
	struct timetable table = {.sort = sort, .arg = &shift_ms};
	dice = (struct dice){dice_seed("timetable")};
	for (unsigned phase = 0; phase < PHASES; phase++) {
		/* It grows and shrinks in turns: upwards, at random, and downwards. */
		const uint64_t start = dice_below(&dice, OFFSETS);
		for (uint64_t step = 0; step < STEPS; step++) {
			const uint64_t places[] = {start + step, dice_below(&dice, OFFSETS), start + OFFSETS - step};
			change(&table, places[phase / 2 % 3] % OFFSETS, dice_once_in(&dice, 50) != (phase % 2 == 0));
			if (dice_once_in(&dice, 300))
				compare(&table);
		}
		shift_ms = (int64_t)dice_below(&dice, 100);
		timetable_revise(&table, phase % 2 == 0 ? delay : NULL, NULL);
		for (uint64_t offset = 0; phase % 2 == 0 && offset < OFFSETS; offset++)
			delay(&model[offset], NULL);
		compare(&table);
	}
	for (uint64_t step = 0; step < OFFSETS; step++)
		change(&table, step * 7919 % OFFSETS, false);
	compare(&table);
	assert_null(table.root);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(it_agrees_with_a_plain_array)};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
