/* Damage to the last write is proven, and a tear never passes for it. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "log/segment/tear.h"
#include "tests/log/fixture/damage.h"
#include "tests/log/fixture/outcomes.h"
#include "tests/log/fixture/subject.h"

#define SEGMENT_SIZE (32U << 10)
#define SECTOR ((size_t)MEMORY_SECTOR_SIZE)
#define PAGE ((size_t)MEMORY_PAGE_SIZE)
#define RECORDS 18U /* in a frame: two groups of attributes */

enum verdict { WHOLE, TORN, DAMAGED };

/* The last round. */
static struct {
	char path[PATH_MAX];
	size_t begin, end;
	uint64_t first_entry, last_entry;
	struct memory_disk *before;
} last;

static int set_up(void **state)
{
	subject_begin(dice_seed("tear"));
	log_under_test = script_open_sized(memory_disk_door(disk), SEGMENT_SIZE);
	return 0;
}

static int tear_down(void **state)
{
	memory_disk_destroy(last.before);
	last.before = NULL;
	return subject_end(state);
}

/* A frame with every kind of part: sessions, records of that size, runs, attributes and padding. */
static void append_frame(uint32_t size, uint64_t term)
{
	static unsigned char bytes[SEGMENT_SIZE];
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(log_under_test, &tail);
	const struct log_run run = {0, RECORDS, RECORDS * size, tail.next_offset, tail.stream_size};
	assert_int_equal(log_frame_create(&frame), 0);
	for (unsigned i = 0; i < RECORDS; i++) {
		dice_fill(&dice, bytes, size + 1);
		assert_int_equal(log_frame_add(frame, bytes, size), 0);
		assert_int_equal(log_frame_add_attributes(frame, (struct log_bytes){bytes + size, 1}), 0);
	}
	assert_int_equal(log_frame_add_session(frame, &(struct log_session){1, tail.next_offset + 1, RECORDS}), 0);
	assert_int_equal(log_frame_add_runs(frame, &run, 1), 0);
	log_frame_close(frame, &tail,
	                &(struct log_header){.term = term, .type = LOG_RECORDS, .extended = true, .version = 5});
	script_append(log_under_test, NULL, frame);
}

static void write_round(unsigned frames, uint32_t size, uint64_t term)
{
	memory_disk_destroy(last.before);
	last.before = memory_disk_clone(disk);
	last.begin = log_under_test->segment_count > 0 ? log_last_segment(log_under_test)->position : STORE_FRAMES;
	last.first_entry = log_durable(log_under_test) + 1;
	for (unsigned i = 0; i < frames; i++)
		append_frame(size, term);
	script_sync(log_under_test);
	const struct log_segment *segment = log_last_segment(log_under_test);
	segment_path(last.path, "log", segment->base.entry + 1, LOG_SUFFIX_STORE);
	last.end = segment->position;
	last.last_entry = log_durable(log_under_test);
}

/* Opens a copy twice, and destroys it. */
static enum verdict start(struct memory_disk *copy)
{
	struct log *log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
	const struct log_last_write write = log_last_write(log);
	assert_int_equal(log_end_unsure(log), write.damaged);
	assert_int_equal(write.first_entry, log_durable(log) < last.last_entry ? log_durable(log) + 1 : 0);
	assert_int_equal(write.next_offset - write.first_offset,
	                 write.first_entry == 0 ? 0 : (write.last_entry - write.first_entry + 1) * RECORDS);
	log_close(log);
	log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
	assert_int_equal(log_end_unsure(log), write.damaged);
	assert_int_equal(log_last_write(log).first_entry, 0);
	log_close(log);
	memory_disk_destroy(copy);
	return write.damaged ? DAMAGED : write.first_entry != 0 ? TORN : WHOLE;
}

static void flip_bit(struct memory_disk *copy, size_t bit)
{
	const unsigned char byte = memory_disk_bytes(copy, last.path, &(size_t){0})[bit / 8] ^ 1U << bit % 8;
	memory_disk_poke(copy, last.path, bit / 8, &byte, 1);
}

/* A copy in which these bytes are as they were before the last round. */
static struct memory_disk *without(size_t from, size_t to)
{
	struct memory_disk *copy = memory_disk_clone(disk);
	memory_disk_poke(copy, last.path, from, memory_disk_bytes(last.before, last.path, &(size_t){0}) + from,
	                 to - from);
	return copy;
}

static struct memory_disk *with_garbage(size_t from, size_t size)
{
	unsigned char bytes[PAGE];
	struct memory_disk *copy = memory_disk_clone(disk);
	dice_fill(&dice, bytes, size);
	memory_disk_poke(copy, last.path, from, bytes, size);
	return copy;
}

static void expect_flips_proven(void)
{
	for (size_t bit = 8 * last.begin; bit < 8 * last.end; bit += dice_soak() ? 1 : 1 + dice_below(&dice, 5)) {
		struct memory_disk *copy = memory_disk_clone(disk);
		flip_bit(copy, bit);
		assert_int_equal(start(copy), DAMAGED);
	}
}

static void expect_tears_unproven(void)
{
	for (size_t at = last.begin / SECTOR * SECTOR; at < last.end; at += SECTOR) {
		assert_int_not_equal(start(without(at, at + SECTOR)), DAMAGED);
		assert_int_not_equal(start(without(at, last.end + NEAR_STOP_SIZE)), DAMAGED);
	}
}

static void reuse_store(void)
{
	while (log_under_test->segment_count < 3) {
		write_round(1, 400, 1);
		script_chores(log_under_test);
	}
	while (log_under_test->segment_count < 4)
		write_round(1, 400, 1);
	assert_int_equal(log_trim(log_under_test, log_under_test->segments[1]->base.next_offset, NULL), 0);
	script_chores(log_under_test);
	while (log_under_test->segment_count < 4)
		write_round(1, 400, 1);
	assert_false(log_last_segment(log_under_test)->history.blank);
}

static void every_flipped_bit_is_proven(void **state)
{
	write_round(1, 5, 1);
	write_round(2, 5, 1);
	assert_int_equal(start(memory_disk_clone(disk)), WHOLE);
	expect_flips_proven();
}

static void so_it_is_in_a_reused_store_where_garbage_is_only_reported(void **state)
{
	reuse_store();
	write_round(1, 30, 1);
	expect_flips_proven();
	expect_tears_unproven();
	assert_int_equal(start(with_garbage(last.begin + 200, 64)), TORN);
}

static void small_rounds_reuse_no_store(void **state)
{
	while (log_under_test->segment_count < 3)
		write_round(1, 5, 1);
	assert_int_equal(log_trim(log_under_test, log_under_test->segments[1]->base.next_offset, NULL), 0);
	script_chores(log_under_test);
	while (log_under_test->segment_count < 3)
		write_round(1, 5, 1);
	assert_true(log_last_segment(log_under_test)->history.blank);
}

static void garbage_in_a_blank_store_is_proven(void **state)
{
	write_round(1, 5, 1);
	write_round(2, 100, 1);
	for (size_t at = last.begin + FRAME_ALIGN; at + FRAME_ALIGN < last.end; at += 1 + dice_below(&dice, 40))
		assert_int_equal(start(with_garbage(at, FRAME_ALIGN + dice_below(&dice, SECTOR))), DAMAGED);
}

/* These rounds pass the cells and stop markers of the near mark. */
static void no_tear_is_taken_for_damage(void **state)
{
	write_round(1, 5, 1);
	while (last.end < SEGMENT_SIZE - 2 * PAGE) {
		write_round(1 + dice_once_in(&dice, 4), (uint32_t)dice_below(&dice, 20), 1);
		expect_tears_unproven();
	}
}

static void a_write_of_which_nothing_is_left_is_reported(void **state)
{
	write_round(1, 5, 1);
	script_mark(log_under_test);
	write_round(2, 5, 1);
	assert_int_equal(start(without(last.begin, last.end)), TORN);
}

static void damage_beside_the_last_write_proves_that_it_is_no_tear(void **state)
{
	static const unsigned char zeros[PAGE];
	write_round(1, 5, 1);
	write_round(1, 300, 1);
	struct memory_disk *copy = memory_disk_clone(disk);
	memory_disk_poke(copy, last.path, STORE_FRAMES, zeros, PAGE);
	assert_int_equal(start(copy), DAMAGED);
	script_mark(log_under_test);
	for (size_t slot = 0; slot < 2; slot++) {
		copy = without(last.begin, last.end);
		flip_bit(copy, 8 * (STORE_MARK + slot * LOG_CELL_SLOT_SIZE + 300));
		/* With the newer slot the frames are known to be damaged, and keep their entries. */
		assert_int_equal(start(copy),
		                 slot == log_last_segment(log_under_test)->mark.generation % 2 ? DAMAGED : WHOLE);
	}
}

static void garbage_is_proven_even_if_the_intent_is_damaged_too(void **state)
{
	write_round(1, 5, 1);
	write_round(1, 300, 1);
	struct memory_disk *copy = with_garbage(last.begin, FRAME_HEADER_SIZE);
	const size_t newer = log_last_segment(log_under_test)->mark.generation % 2;
	flip_bit(copy, 8 * (STORE_MARK + newer * LOG_CELL_SLOT_SIZE + 300));
	struct log *log = script_open_sized(memory_disk_door(copy), SEGMENT_SIZE);
	assert_true(log_last_write(log).damaged && log_end_unsure(log));
	log_close(log);
	memory_disk_destroy(copy);
}

static int opens(struct memory_disk *copy, void *arg, struct clog_error *err)
{
	const struct log_options options = {
		.disk = memory_disk_door(copy), .path = "log", .segment_size = SEGMENT_SIZE};
	struct log *log;
	const int rc = log_open(&log, &options, err);
	if (rc == 0)
		log_close(log);
	return rc;
}

static void a_start_that_notes_damage_spares_the_last_valid_slot(void **state)
{
	struct outcomes outcomes = {.judge = opens};
	dice_init(&outcomes.dice, dice_seed("tear"));
	write_round(1, 5, 1);
	write_round(1, 300, 1);
	struct memory_disk *copy = with_garbage(last.begin, FRAME_HEADER_SIZE);
	flip_bit(copy, 8 * (STORE_MARK + log_last_segment(log_under_test)->mark.generation % 2 * LOG_CELL_SLOT_SIZE));
	memory_disk_watch(copy, outcomes_watch, &outcomes);
	assert_int_equal(opens(copy, NULL, NULL), 0);
	assert_true(outcomes.states > 0);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
	memory_disk_destroy(copy);
}

static void a_start_moves_the_mark_over_the_frames_that_it_keeps(void **state)
{
	write_round(1, 5, 1);
	write_round(1, 5, 1);
	log_close(log_under_test);
	log_under_test = script_open_sized(memory_disk_door(disk), SEGMENT_SIZE);
	assert_int_equal(start(without(last.begin, last.end)), WHOLE);
}

static void a_store_stays_blank_after_a_tear(void **state)
{
	write_round(1, 5, 1);
	write_round(3, 200, 1);
	struct memory_disk *torn = without(last.begin, last.begin + SECTOR);
	log_close(log_under_test);
	memory_disk_destroy(disk);
	disk = torn;
	log_under_test = script_open_sized(memory_disk_door(disk), SEGMENT_SIZE);
	write_round(2, 250, 2);
	expect_tears_unproven();
	assert_int_equal(start(with_garbage(last.begin + 200, 64)), DAMAGED);
}

static void cut_last_round(void)
{
	struct log_job *job;
	assert_int_equal(log_truncate_begin(log_under_test, last.first_entry, &job, NULL), 0);
	log_job_run(job);
	subject_end_job(job);
}

static void and_after_a_cut(void **state)
{
	write_round(1, 5, 1);
	write_round(3, 200, 1);
	cut_last_round();
	write_round(2, 250, 2);
	expect_tears_unproven();
	assert_int_equal(start(with_garbage(last.begin + 200, 64)), DAMAGED);
}

/* The checksums of the cut records would fit the frame that replaces them. */
static void a_cut_leaves_no_records_in_a_reused_store_either(void **state)
{
	reuse_store();
	write_round(1, 100, 1);
	cut_last_round();
	assert_true(are_zeros(memory_disk_bytes(disk, last.path, &(size_t){0}) + last.begin, last.end - last.begin));
}

/* What tear.h says, without a table. */
static enum tear_verdict by_the_rules(unsigned facts)
{
	const bool intended = facts & TEAR_INTENDED, flawed = facts & TEAR_MARK_FLAWED;
	const bool rule_1 = (facts & TEAR_ONE_BIT) && !(facts & TEAR_BIT_IN_ZEROS);
	const bool rule_2 = !(facts & TEAR_UNWRITTEN);
	const bool rule_3 = intended && (flawed || (facts & TEAR_AFTER_DAMAGE));
	const bool looks_like_a_frame = facts & (TEAR_HEADER | TEAR_ONE_BIT);
	if (!intended && !looks_like_a_frame && !(flawed && rule_2))
		return TEAR_NO_WRITE;
	return rule_1 || rule_2 || rule_3 ? TEAR_DAMAGED : TEAR_TORN;
}

static void every_combination_of_facts_has_its_verdict(void **state)
{
	unsigned counts[TEAR_DAMAGED + 1] = {0};
	for (unsigned facts = 0; facts <= TEAR_ALL_FACTS; facts++) {
		if ((facts & TEAR_BIT_IN_ZEROS) && !(facts & TEAR_ONE_BIT))
			continue;
		const enum tear_verdict verdict = tear_verdict(facts);
		if (verdict != by_the_rules(facts))
			fail_msg("the facts %#x give the verdict %d", facts, verdict);
		counts[verdict]++;
	}
	assert_true(counts[TEAR_NO_WRITE] > 0 && counts[TEAR_TORN] > 0 && counts[TEAR_DAMAGED] > 0);
}

static void a_store_whose_first_write_was_torn_is_not_blank(void **state)
{
	static unsigned char bytes[3 * PAGE];
	struct log_disk *door = memory_disk_door(disk);
	for (unsigned char left = 0; left < 2; left++) {
		bool blank;
		bytes[2 * PAGE] = left;
		memory_disk_put(disk, "log/torn", bytes, sizeof bytes);
		const int handle = door->open(door, "log/torn", O_RDONLY);
		assert_int_equal(store_read_blank(door, handle, &blank), 0);
		assert_int_equal(blank, left == 0);
		door->close(door, handle);
	}
}

/* Replaces entries 2 and 3, and then lets the disk lose that write. */
static void bring_back_cut_frames(void)
{
	unsigned char page[PAGE];
	write_round(1, 5, 1);
	write_round(2, 5, 1);
	memcpy(page, memory_disk_bytes(disk, last.path, &(size_t){0}) + STORE_FRAMES, PAGE);
	cut_last_round();
	write_round(12, 5, 2);
	script_mark(log_under_test);
	memory_disk_poke(disk, last.path, STORE_FRAMES, page, PAGE);
}

static void a_check_of_the_running_log_finds_a_cut_frame_that_is_back(void **state)
{
	struct log_job *job;
	bring_back_cut_frames();
	assert_int_equal(log_verify_begin(log_under_test, 1, &job, &(uint64_t){0}), 0);
	log_job_run(job);
	assert_int_equal(log_job_end(log_under_test, job, NULL), 0);
	assert_true(!log_is_damaged(log_under_test, 1) && log_is_damaged(log_under_test, 2));
}

static void a_cut_frame_that_the_disk_brings_back_is_damage(void **state)
{
	bring_back_cut_frames();
	log_close(log_under_test);
	log_under_test = script_open_sized(memory_disk_door(disk), SEGMENT_SIZE);
	assert_false(log_is_damaged(log_under_test, 1));
	assert_true(log_is_damaged(log_under_test, 2) && log_is_damaged(log_under_test, 3));
	assert_int_equal(log_durable(log_under_test), 13);
	struct log_frame *frame;
	assert_int_equal(log_read_frame(log_under_test, 2, &frame, NULL), -EBADMSG);
	for (uint64_t entry = 1; entry <= 2; entry++) {
		struct log_read read = {.kind = LOG_READ_FRAMES, .entry = entry, .size = SEGMENT_SIZE};
		assert_int_equal(log_read_begin(log_under_test, &read), 0);
		log_read_run(&read, true);
		assert_int_equal(read.status, entry == 1 ? 0 : -EBADMSG);
		assert_int_equal(read.data_size, entry == 1 ? log_under_test->damage[0].position - STORE_FRAMES : 0);
		log_read_end(log_under_test, &read);
		log_read_finish(&read);
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(every_flipped_bit_is_proven),
		TEST(so_it_is_in_a_reused_store_where_garbage_is_only_reported),
		TEST(small_rounds_reuse_no_store),
		TEST(garbage_in_a_blank_store_is_proven),
		TEST(no_tear_is_taken_for_damage),
		TEST(a_write_of_which_nothing_is_left_is_reported),
		TEST(damage_beside_the_last_write_proves_that_it_is_no_tear),
		TEST(garbage_is_proven_even_if_the_intent_is_damaged_too),
		TEST(a_start_that_notes_damage_spares_the_last_valid_slot),
		TEST(a_start_moves_the_mark_over_the_frames_that_it_keeps),
		TEST(a_store_stays_blank_after_a_tear),
		TEST(and_after_a_cut),
		TEST(a_cut_leaves_no_records_in_a_reused_store_either),
		cmocka_unit_test(every_combination_of_facts_has_its_verdict),
		TEST(a_store_whose_first_write_was_torn_is_not_blank),
		TEST(a_check_of_the_running_log_finds_a_cut_frame_that_is_back),
		TEST(a_cut_frame_that_the_disk_brings_back_is_damage),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
