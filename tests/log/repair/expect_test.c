/* A cut frame that the disk brings back is damage on every path (log/segment/expect.h). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "log/state.h"
#include "tests/log/fixture/subject.h"

constexpr char STORE[] = "log/00000000000000000001.store";
constexpr char INDEX[] = "log/00000000000000000001.index";
constexpr uint32_t SIZE = 8; /* of a record */
constexpr uint64_t BACK = 2; /* the entry that is cut first; its record has the offset 1 */

static struct log_options options;
static bool has_runs;
static unsigned char old_page[MEMORY_PAGE_SIZE];

static void reopen(void)
{
	log_close(log_under_test);
	assert_int_equal(log_open(&log_under_test, &options, nullptr), 0);
}

static int set_up(void **)
{
	subject_begin(dice_seed("expect"));
	options = (struct log_options){.disk = memory_disk_door(disk), .path = "log", .segment_size = 16 << 10};
	has_runs = false;
	reopen();
	script_chores(log_under_test);
	return 0;
}

/* Appends a frame whose records are filled with its term. It knows all earlier entries as committed, except those
 * of term 1 that may be cut. */
static void append(uint64_t term, uint32_t count)
{
	unsigned char bytes[SIZE];
	struct log_frame *frame;
	struct log_tail tail;
	log_tail(log_under_test, &tail);
	memset(bytes, (int)term, SIZE);
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t i = 0; i < count; i++)
		assert_int_equal(log_frame_add(frame, bytes, SIZE), 0);
	const struct log_run run = {0, count, count * SIZE, tail.next_offset, tail.stream_size};
	if (has_runs)
		assert_int_equal(log_frame_add_runs(frame, &run, 1), 0);
	log_frame_close(frame, &tail,
	                &(struct log_header){.term = term,
	                                     .type = LOG_RECORDS,
	                                     .commit = term == 1 && tail.entry > 0 ? BACK - 1 : tail.entry,
	                                     .extended = has_runs});
	script_append(log_under_test, nullptr, frame);
	script_sync(log_under_test);
}

static void cut(uint64_t entry)
{
	struct log_job *job;
	assert_int_equal(log_truncate_begin(log_under_test, entry, &job, nullptr), 0);
	log_job_run(job);
	subject_end_job(job);
}

/* Fills and seals so many more segments. */
static void seal(uint64_t term, uint32_t count)
{
	for (const uint32_t wanted = subject_segments() + count; subject_segments() < wanted;) {
		append(term, 200);
		script_chores(log_under_test);
	}
	script_mark(log_under_test);
}

/* Entries 2 and 3 of term 1 are replaced by ones of term 2 that have the same layout. */
static void replace(void)
{
	for (unsigned i = 0; i < 3; i++)
		append(1, 1);
	memcpy(old_page, memory_disk_bytes(disk, STORE, &(size_t){0}) + STORE_FRAMES, sizeof old_page);
	cut(BACK);
	append(2, 1);
	append(2, 1);
}

static void lose_writes(void)
{
	memory_disk_poke(disk, STORE, STORE_FRAMES, old_page, sizeof old_page);
}

static void lose_index(void)
{
	assert_int_equal(options.disk->remove(options.disk, INDEX), 0);
}

static int read_at(enum log_read_kind kind, bool viewed, uint64_t entry)
{
	log_read_finish(&reading);
	reading = (struct log_read){.kind = kind,
	                            .viewed = viewed,
	                            .entry = entry,
	                            .offset = entry - 1,
	                            .end_offset = UINT64_MAX,
	                            .position = (entry - 1) * SIZE,
	                            .size = 1000};
	assert_int_equal(log_read_begin(log_under_test, &reading), 0);
	log_read_run(&reading, true);
	return log_read_end(log_under_test, &reading);
}

static int read_frame(uint64_t entry)
{
	struct log_frame *frame = nullptr;
	const int rc = log_read_frame(log_under_test, entry, &frame, nullptr);
	log_frame_unref(frame);
	return rc;
}

static const struct {
	enum log_read_kind kind;
	bool viewed;
} reads[] = {{LOG_READ_STREAM, true}, {LOG_READ_STAT, true},    {LOG_READ_RECORD, true}, {LOG_READ_RANGE, true},
             {LOG_READ_LOCATE, true}, {LOG_READ_BLOCK, true},   {LOG_READ_STAT, false},  {LOG_READ_RECORD, false},
             {LOG_READ_RANGE, false}, {LOG_READ_STREAM, false}, {LOG_READ_FRAMES, false}};

/* Nothing gives the cut frame, and a read from the entry before ends there. `before_each` may be NULL. */
static void expect_refused(void (*before_each)(void))
{
	for (size_t i = 0; i < sizeof reads / sizeof reads[0]; i++) {
		if (before_each != nullptr)
			before_each();
		assert_int_equal(read_at(reads[i].kind, reads[i].viewed, BACK), -EBADMSG);
		assert_int_equal(read_at(reads[i].kind, reads[i].viewed, BACK - 1), 0);
		assert_in_range(reading.record_count, 0, 1);
		if (reads[i].kind == LOG_READ_STREAM)
			assert_int_equal(reading.data_size, SIZE);
	}
	struct log_header header;
	assert_int_equal(log_frame_peek(reading.data, reading.data_size, &header), 0);
	assert_int_equal(reading.data_size, header.size);
	struct log_frame *frame;
	struct log_run *runs;
	assert_int_equal(read_frame(BACK), -EBADMSG);
	assert_int_equal(log_read_rows(log_under_test, BACK, &frame, nullptr), -EBADMSG);
	assert_int_equal(log_read_runs(log_under_test, BACK, &header, &runs), -EBADMSG);
	assert_false(log_shows_term(log_under_test, BACK));
}

/* Scrubs the first segment. Returns whether the log has reloaded its terms. */
static bool scrub(void)
{
	struct log_scrub step = {.place = {.stage = LOG_SCRUB_SEGMENTS, .number = 1}, .repairs = true};
	struct log_job *job;
	assert_int_equal(log_scrub_begin(log_under_test, &step, &job), 0);
	log_job_run(job);
	subject_end_job(job);
	script_chores(log_under_test);
	return step.recovered;
}

static void a_running_log_refuses_it_although_it_has_just_read_the_right_header(void **)
{
	replace();
	append(2, 1);
	assert_int_equal(read_at(LOG_READ_RECORD, false, BACK), 0);
	lose_writes();
	expect_refused(nullptr);
}

static void a_sealed_segment_refuses_it_after_a_start(void **)
{
	replace();
	seal(2, 1);
	lose_writes();
	expect_refused(reopen);
	options.read_only = true;
	expect_refused(reopen);
}

static void so_does_one_that_is_read_without_loading_its_index(void **)
{
	options.segment_size = 128 << 10;
	has_runs = true;
	reopen();
	replace();
	seal(2, 1);
	lose_writes();
	reopen();
	assert_true(log_under_test->segments[0]->lazy_credit > 0);
	expect_refused(reopen);
}

static void and_one_that_is_evicted(void **)
{
	options.pool_size = 1;
	has_runs = true;
	replace();
	seal(2, 4);
	lose_writes();
	reopen();
	assert_true(segment_is_evicted(log_under_test->segments[0]));
	expect_refused(reopen);
}

static void a_lost_mark_makes_no_read_trust_the_store(void **)
{
	static const unsigned char zeros[LOG_CELL_SIZE];
	replace();
	seal(2, 1);
	lose_writes();
	memory_disk_poke(disk, STORE, STORE_MARK, zeros, sizeof zeros);
	expect_refused(reopen);
	scrub();
	assert_true(!log_is_damaged(log_under_test, BACK - 1) && log_is_damaged(log_under_test, BACK));
}

static void the_scrub_finds_it_and_a_repair_ends_it(void **)
{
	size_t size;
	replace();
	seal(2, 1);
	struct memory_disk *whole = memory_disk_clone(disk);
	lose_writes();
	reopen();
	scrub();
	const struct log_damage *damage;
	assert_int_equal(log_damage(log_under_test, &damage), 1);
	assert_int_equal(damage->first_entry, BACK);
	struct log_job *job;
	const unsigned char *frames = memory_disk_bytes(whole, STORE, &size) + damage->position;
	assert_int_equal(log_mend_begin(log_under_test, damage, frames, damage->size, &job, nullptr), 0);
	log_job_run(job);
	subject_end_job(job);
	memory_disk_destroy(whole);
	assert_int_equal(log_damage(log_under_test, &damage), 0);
	assert_int_equal(read_at(LOG_READ_STREAM, true, BACK), 0);
	assert_int_equal(*(const unsigned char *)reading.data, 2);
}

/* The guess is the term of the entry before, which the cut frame has too. A sealed index does not list the damage. */
static void a_guessed_term_does_not_admit_it(void **)
{
	replace();
	seal(2, 1);
	lose_writes();
	lose_index();
	reopen();
	assert_int_equal(log_term(log_under_test, BACK), 1);
	expect_refused(nullptr);
	script_chores(log_under_test);
	reopen();
	assert_false(log_is_damaged(log_under_test, BACK));
	expect_refused(reopen);
}

static void nor_does_a_history_that_has_forgotten_the_cut(void **)
{
	replace();
	append(2, 200);
	append(2, 200);
	for (uint64_t term = 3; term < 3 + STORE_DROPPED_MAX; term++) {
		append(term, 1);
		cut(log_durable(log_under_test));
	}
	append(9, 1);
	script_mark(log_under_test);
	reopen();
	const struct log_damage *damage;
	assert_int_equal(log_damage(log_under_test, &damage), 0);
	struct log_frame *frame;
	assert_int_equal(log_read_frame(log_under_test, BACK, &frame, nullptr), 0);
	lose_writes();
	reopen();
	assert_int_equal(subject_segments(), 1);
	expect_refused(nullptr);
	/* A repair of the front has no chain to the end either, but it must hold, or the rest could never be cut. */
	size_t size;
	struct log_job *job;
	const void *bytes = log_frame_bytes(frame, &size);
	assert_int_equal(log_damage(log_under_test, &damage), 1);
	assert_int_equal(log_mend_front_begin(log_under_test, damage, BACK, bytes, size, &job, nullptr), 0);
	log_job_run(job);
	subject_end_job(job);
	log_frame_unref(frame);
	scrub();
	assert_true(!log_is_damaged(log_under_test, BACK) && log_is_damaged(log_under_test, BACK + 1));
}

/* The first entry of term 2 is hidden while the index is made, and is whole later. */
static void guess_wrongly(void)
{
	static const unsigned char zeros[FRAME_HEADER_SIZE];
	append(1, 1);
	const uint32_t position = log_last_segment(log_under_test)->position;
	append(2, 1);
	seal(2, 1);
	memcpy(old_page, memory_disk_bytes(disk, STORE, &(size_t){0}) + STORE_FRAMES, sizeof old_page);
	memory_disk_poke(disk, STORE, position, zeros, sizeof zeros);
	lose_index();
	reopen();
	script_chores(log_under_test);
	memory_disk_poke(disk, STORE, STORE_FRAMES, old_page, sizeof old_page);
	reopen();
	assert_int_equal(read_frame(BACK), -EBADMSG);
}

static void expect_corrected(void)
{
	assert_true(scrub());
	reopen();
	assert_int_equal(log_term(log_under_test, BACK), 2);
	assert_int_equal(read_frame(BACK), 0);
	assert_int_equal(read_at(LOG_READ_RECORD, false, BACK), 0);
	assert_false(scrub());
}

static void the_scrub_corrects_a_wrong_guess(void **)
{
	guess_wrongly();
	expect_corrected();
}

static void also_beside_damage_that_stays(void **)
{
	guess_wrongly();
	const size_t last = log_under_test->segments[0]->position - 1;
	memory_disk_poke(disk, STORE, last, "?", 1);
	/* The new index must have fewer lost rows than the old one, or it would not be taken. */
	lose_index();
	expect_corrected();
}

static void no_record_gets_the_place_of_a_cut_one_far_from_its_header(void **)
{
	append(1, 1);
	append(1, 600);
	script_chores(log_under_test);
	cut(BACK);
	append(2, 600);
	assert_int_equal(subject_segments(), 2);
	assert_int_equal(log_under_test->segments[0]->end.entry, BACK - 1);
}

static void other_records_stay_in_the_segment(void **)
{
	append(1, 1);
	append(1, 600);
	script_chores(log_under_test);
	cut(BACK);
	append(2, 1);
	append(2, 600);
	assert_int_equal(subject_segments(), 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, subject_end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_running_log_refuses_it_although_it_has_just_read_the_right_header),
		TEST(a_sealed_segment_refuses_it_after_a_start),
		TEST(so_does_one_that_is_read_without_loading_its_index),
		TEST(and_one_that_is_evicted),
		TEST(a_lost_mark_makes_no_read_trust_the_store),
		TEST(the_scrub_finds_it_and_a_repair_ends_it),
		TEST(a_guessed_term_does_not_admit_it),
		TEST(nor_does_a_history_that_has_forgotten_the_cut),
		TEST(the_scrub_corrects_a_wrong_guess),
		TEST(also_beside_damage_that_stays),
		TEST(no_record_gets_the_place_of_a_cut_one_far_from_its_header),
		TEST(other_records_stay_in_the_segment),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
