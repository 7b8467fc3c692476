/* The near mark spares the head, and tells damage from a torn tail as the head does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "log/scrub.h"
#include "log/segment/near.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/outcomes.h"
#include "tests/log/fixture/subject.h"

#define STORE "log/00000000000000000001.store"
#define SEGMENT_SIZE (64U << 10)
#define PAGE ((size_t)MEMORY_PAGE_SIZE)
#define ROUNDS_MAX 200U

static uint8_t version;
static size_t ends[ROUNDS_MAX + 1]; /* the position after each entry of the first store */
static uint64_t durable;
static unsigned syncs;

static int set_up(void **state)
{
	subject_begin(dice_seed("near"));
	log_under_test = script_open_sized(memory_disk_door(disk), SEGMENT_SIZE);
	version = NEAR_FRAME_VERSION;
	ends[0] = STORE_FRAMES;
	durable = 0;
	return 0;
}

/* A round of one frame, with an item of so many bytes. */
static void append_to(struct log *log, uint32_t size)
{
	static unsigned char bytes[3 * MEMORY_PAGE_SIZE];
	const struct log_header header = {.term = 1, .type = LOG_CONTROL, .extended = true, .version = version};
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(log, &tail);
	dice_fill(&dice, bytes, size);
	assert_int_equal(log_frame_create(&frame), 0);
	assert_int_equal(log_frame_add(frame, bytes, size), 0);
	log_frame_close(frame, &tail, &header);
	if (log == log_under_test && tail.entry < ROUNDS_MAX)
		ends[tail.entry + 1] = ends[tail.entry] + log_frame_header(frame)->size;
	script_append(log, NULL, frame);
	script_sync(log);
}

static void append(unsigned rounds, uint32_t size)
{
	for (unsigned i = 0; i < rounds; i++) {
		append_to(log_under_test, size);
		durable = log_durable(log_under_test);
	}
}

static struct store_mark head_of(struct memory_disk *memory, struct log_cell *cell)
{
	struct log_disk *door = memory_disk_door(memory);
	struct store_mark mark;
	const int handle = door->open(door, STORE, 0);
	assert_int_equal(store_read_mark(door, handle, cell, &mark), 0);
	door->close(door, handle);
	return mark;
}

static struct store_mark head(void)
{
	return head_of(disk, &(struct log_cell){0});
}

static unsigned head_writes_in(unsigned rounds)
{
	struct log_cell before, after;
	head_of(disk, &before);
	append(rounds, 160);
	head_of(disk, &after);
	return (unsigned)(after.generation - before.generation);
}

static void small_rounds_write_the_head_once_a_page(void **state)
{
	append(NEAR_STREAK + 4, 160);
	assert_int_equal(ends[1] - ends[0], 256);
	assert_int_equal(head_writes_in(160), 10);
	assert_true(head().near);
}

static void frames_that_older_versions_can_read_never_get_the_flag(void **state)
{
	version = NEAR_FRAME_VERSION - 1;
	append(NEAR_STREAK + 4, 160);
	assert_int_equal(head_writes_in(60), 60);
	assert_false(head().near);
}

static void an_idle_log_has_its_mark_in_the_head(void **state)
{
	append(40, 160);
	script_mark(log_under_test);
	assert_false(head().near);
	assert_int_equal(head().tail.entry, 40);
}

static void count_syncs(struct memory_disk *memory, enum memory_call call, const char *path, void *arg)
{
	syncs += call == MEMORY_SYNC;
}

static void only_a_round_that_reaches_the_cell_takes_a_second_sync(void **state)
{
	append(40, 160);
	syncs = 0;
	memory_disk_watch(disk, count_syncs, NULL);
	append(1, 2000);
	append(40, 160);
	assert_int_equal(syncs, 41);
	append(2, 2 * MEMORY_PAGE_SIZE);
	assert_int_equal(syncs, 44);
}

static void large_rounds_between_few_small_ones_take_no_second_sync(void **state)
{
	log_close(log_under_test);
	log_under_test = script_open_sized(memory_disk_door(disk), 1U << 20);
	append(1, 160);
	syncs = 0;
	memory_disk_watch(disk, count_syncs, NULL);
	for (int i = 0; i < 5; i++) {
		append(NEAR_STREAK - 1, 160);
		append(1, 2 * MEMORY_PAGE_SIZE);
	}
	assert_int_equal(syncs, 5 * NEAR_STREAK);
}

static struct memory_disk *crashed_copy(void)
{
	struct memory_disk *copy = memory_disk_clone(disk);
	memory_disk_crash(copy, NULL, NULL);
	return copy;
}

enum verdict { WHOLE, UNSURE, LOST };

/* Opens and destroys the copy. */
static enum verdict start(struct memory_disk *copy, uint64_t *last)
{
	struct log *log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
	const enum verdict verdict = log_check_end(log, NULL) != 0 ? LOST : log_end_unsure(log) ? UNSURE : WHOLE;
	*last = log_durable(log);
	log_close(log);
	memory_disk_destroy(copy);
	return verdict;
}

/* With the mark in the head, a start knows of all rounds but the last. */
static void expect_noticed(size_t from, size_t to, bool zeros)
{
	static unsigned char bytes[4 * MEMORY_PAGE_SIZE];
	const size_t cell = near_position(head().position);
	struct memory_disk *copy = crashed_copy();
	uint64_t last;
	memset(bytes, 0, to - from);
	if (!zeros)
		dice_fill(&dice, bytes, to - from);
	memory_disk_poke(copy, STORE, from, bytes, to - from);
	const enum verdict verdict = start(copy, &last);
	/* Below the mark, damage has its exact extent. In the last round it may be proven. */
	if (to <= cell)
		assert_true(verdict == WHOLE || (verdict == UNSURE && last == durable - 1));
	else if (from <= cell && to >= cell + (size_t)LOG_CELL_SIZE)
		assert_int_equal(verdict, LOST);
	if (verdict == WHOLE)
		assert_in_range(last, to <= cell ? durable - 1 : durable - 2, durable);
}

static void no_stretch_of_damage_passes_for_a_torn_tail(void **state)
{
	append(NEAR_STREAK + 4, 160);
	for (unsigned round = 0; round < 18; round++) {
		append(1, 160);
		assert_true(head().near);
		const size_t first = head().position / PAGE * PAGE, end = first + 3 * PAGE;
		for (size_t from = first; from < ends[durable]; from += MEMORY_SECTOR_SIZE)
			for (size_t to = from + MEMORY_SECTOR_SIZE; to <= end; to += 1 + dice_below(&dice, 2000))
				expect_noticed(from, to, dice_once_in(&dice, 2));
	}
}

static void damage_that_only_the_near_mark_covers_has_its_exact_extent(void **state)
{
	append(44, 160);
	assert_true(head().tail.entry < 40);
	struct memory_disk *copy = crashed_copy();
	damage_flip(copy, STORE, ends[42] + 100);
	struct log *log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
	const struct log_damage *damage;
	assert_int_equal(log_damage(log, &damage), 1);
	assert_int_equal(damage->first_entry, 43);
	assert_int_equal(damage->last_entry, 43);
	assert_int_equal(log_durable(log), 44);
	log_close(log);
	memory_disk_destroy(copy);
}

static struct memory_disk *zeroed(struct memory_disk *copy, size_t from, size_t to)
{
	static const unsigned char zeros[3 * MEMORY_PAGE_SIZE];
	memory_disk_poke(copy, STORE, from, zeros, to - from);
	return copy;
}

static size_t cell_end(void)
{
	return near_position(head().position) + (size_t)LOG_CELL_SIZE;
}

static void a_lost_page_beyond_the_frames_is_no_lost_end(void **state)
{
	uint64_t last;
	unsigned cells = 0;
	append(NEAR_STREAK + 4, 160);
	for (unsigned round = 0; round < 60; round++) {
		append(1, (uint32_t)dice_below(&dice, 400));
		const size_t page = (ends[durable] / PAGE + 1) * PAGE;
		cells += page + PAGE == cell_end();
		assert_int_equal(start(zeroed(crashed_copy(), page, page + PAGE), &last), WHOLE);
		assert_int_equal(last, durable);
		struct memory_disk *copy = crashed_copy();
		assert_true(memory_disk_spoil(copy, STORE, page));
		/* The next frame's header would reach into that page. */
		assert_int_equal(start(copy, &last), ends[durable] + FRAME_HEADER_SIZE > page ? UNSURE : WHOLE);
		assert_int_equal(last, durable);
	}
	assert_true(cells > 30);
}

static void nor_is_it_after_a_start_without_a_round(void **state)
{
	uint64_t last;
	append(44, 160);
	struct memory_disk *copy = crashed_copy();
	log_close(script_open_sized(memory_disk_door(copy), SEGMENT_SIZE));
	memory_disk_crash(copy, NULL, NULL);
	assert_int_equal(start(zeroed(copy, cell_end() - PAGE, cell_end()), &last), WHOLE);
	assert_int_equal(last, 44);
}

/* What is left looks like the store before those rounds, but for its stop. */
static void zeros_from_the_end_of_any_frame_through_the_cell_are_a_lost_end(void **state)
{
	uint64_t last;
	append(NEAR_STREAK + 4, 160);
	for (unsigned round = 0; round < 18; round++) {
		append(1, 160);
		for (uint64_t entry = head().tail.entry; entry <= durable; entry++)
			assert_int_equal(start(zeroed(crashed_copy(), ends[entry], cell_end()), &last), LOST);
	}
}

static void a_lost_cell_counts_as_a_lost_end_until_that_is_accepted(void **state)
{
	append(44, 160);
	struct memory_disk *copy = zeroed(crashed_copy(), ends[44], ends[44] + NEAR_STOP_SIZE);
	assert_true(memory_disk_spoil(copy, STORE, near_position(head().position)));
	for (int i = 0; i < 3; i++) {
		struct log *log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
		assert_int_equal(log_check_end(log, NULL), i < 2 ? -EBADMSG : 0);
		assert_int_equal(log_durable(log), 44);
		if (i == 1)
			assert_int_equal(log_accept_end(log), 0);
		log_close(log);
		memory_disk_crash(copy, NULL, NULL);
	}
	memory_disk_destroy(copy);
}

static void an_older_slot_whose_cell_is_under_frames_does_not_keep_an_only_voter_from_starting(void **state)
{
	struct log_cell cell;
	uint64_t last;
	append(47, 160);
	head_of(disk, &cell);
	struct memory_disk *copy = crashed_copy();
	damage_flip(copy, STORE, STORE_MARK + cell.generation % 2 * LOG_CELL_SLOT_SIZE + 20);
	assert_int_equal(start(copy, &last), UNSURE);
	assert_int_equal(last, 47);
}

static void a_reader_sees_all_rounds_but_the_last(void **state)
{
	const struct log_options options = {.disk = memory_disk_door(disk), .path = "log", .read_only = true};
	struct log *reader;
	append(44, 160);
	assert_int_equal(log_open(&reader, &options, NULL), 0);
	assert_int_equal(log_durable(reader), 43);
	log_close(reader);
}

static void truncate_at(uint64_t entry)
{
	struct log_job *job;
	durable = entry - 1;
	assert_int_equal(log_truncate_begin(log_under_test, entry, &job, NULL), 0);
	log_job_run(job);
	subject_end_job(job);
}

/* The log opens without damage or doubt, and again after a large round and another crash. */
static int judge(struct memory_disk *copy, void *arg, struct clog_error *err)
{
	const struct log_options options = {
		.disk = memory_disk_door(copy), .path = "log", .segment_size = SEGMENT_SIZE};
	uint64_t least = durable;
	for (int life = 0; life < 2; life++) {
		struct log *log;
		const struct log_damage *damage;
		const int rc = script_open_after_crash(&log, &options, err);
		if (rc != 0)
			return rc;
		const bool right = log_damage(log, &damage) == 0 && log_durable(log) >= least;
		append_to(log, 2 * MEMORY_PAGE_SIZE);
		least = log_durable(log);
		log_close(log);
		if (!right)
			return clog_error_set(err, -EILSEQ, "entries are damaged or missing");
		memory_disk_crash(copy, NULL, NULL);
	}
	return 0;
}

static void no_crash_passes_for_damage(void **state)
{
	struct outcomes outcomes = {.judge = judge, .sectors_max = dice_soak() ? 0 : 3};
	dice_init(&outcomes.dice, dice_next(&dice));
	memory_disk_watch(disk, outcomes_watch, &outcomes);
	for (unsigned run = 0; run < 5; run++) {
		for (unsigned i = 0; i < NEAR_STREAK + 10; i++) {
			append(1, (uint32_t)dice_below(&dice, i % 4 == 0 ? NEAR_ROUND_SIZE_MAX - 100 : 200));
			if (dice_once_in(&dice, 8))
				script_mark(log_under_test);
		}
		if (run == 0 || run == 3)
			append(1, 2 * MEMORY_PAGE_SIZE);
		else
			truncate_at(durable - 1 - dice_below(&dice, 8));
	}
	memory_disk_watch(disk, NULL, NULL);
	assert_true(outcomes.states > 1000);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
}

/* A frame overwrites the beginning of an old cell, and is cut. Then a write over the rest of that cell is torn. */
static void nor_does_a_tear_over_a_partly_wiped_cell(void **state)
{
	struct outcomes outcomes = {.judge = judge};
	append(44, 160);
	const size_t cell = near_position(head().position), overhead = ends[44] - ends[43] - 160;
	while (ends[durable] + 600 < cell)
		append(1, 160);
	append(1, (uint32_t)(cell + 40 - ends[durable] - overhead));
	assert_int_equal(ends[durable], cell + 40);
	truncate_at(durable);
	dice_init(&outcomes.dice, dice_next(&dice));
	memory_disk_watch(disk, outcomes_watch, &outcomes);
	append(1, 1000);
	memory_disk_watch(disk, NULL, NULL);
	assert_true(outcomes.states > 10);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
}

static void no_crash_of_that_start_makes_a_lost_end_of_a_lost_cell(void **state)
{
	struct outcomes outcomes = {.judge = judge};
	append(44, 160);
	struct memory_disk *copy = zeroed(crashed_copy(), cell_end() - PAGE, cell_end());
	dice_init(&outcomes.dice, dice_next(&dice));
	memory_disk_watch(copy, outcomes_watch, &outcomes);
	log_close(script_open_sized(memory_disk_door(copy), SEGMENT_SIZE));
	memory_disk_destroy(copy);
	assert_true(outcomes.states > 1);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, subject_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(small_rounds_write_the_head_once_a_page),
		TEST(frames_that_older_versions_can_read_never_get_the_flag),
		TEST(an_idle_log_has_its_mark_in_the_head),
		TEST(only_a_round_that_reaches_the_cell_takes_a_second_sync),
		TEST(large_rounds_between_few_small_ones_take_no_second_sync),
		TEST(no_stretch_of_damage_passes_for_a_torn_tail),
		TEST(damage_that_only_the_near_mark_covers_has_its_exact_extent),
		TEST(a_lost_page_beyond_the_frames_is_no_lost_end),
		TEST(nor_is_it_after_a_start_without_a_round),
		TEST(zeros_from_the_end_of_any_frame_through_the_cell_are_a_lost_end),
		TEST(a_lost_cell_counts_as_a_lost_end_until_that_is_accepted),
		TEST(an_older_slot_whose_cell_is_under_frames_does_not_keep_an_only_voter_from_starting),
		TEST(a_reader_sees_all_rounds_but_the_last),
		TEST(no_crash_passes_for_damage),
		TEST(nor_does_a_tear_over_a_partly_wiped_cell),
		TEST(no_crash_of_that_start_makes_a_lost_end_of_a_lost_cell),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
