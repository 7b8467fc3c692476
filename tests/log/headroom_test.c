/* What a log with a reserve allows on a full disk, and once the disk has room again. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/pages.h"
#include "log/space.h"
#include "log/writing/job.h"
#include "tests/log/fixture/subject.h"

#define SEGMENT_SIZE (128U << 10)

/* Runs the next chore, which may fail. False if there is none. */
static bool run_chore(void)
{
	struct log_job *job;
	assert_int_equal(log_chore_begin(log_under_test, &job), 0);
	if (job == NULL)
		return false;
	log_job_run(job);
	log_job_end(log_under_test, job, NULL);
	return true;
}

static void run_chores(void)
{
	while (run_chore())
		continue;
}

static void add_segment(void)
{
	subject_append(&(uint32_t){SEGMENT_SIZE * 2 / 3}, 1);
}

/* Six segments of one record each, and no room for another one. */
static int fill_disk(void **state)
{
	subject_begin(1);
	const struct log_options options = {
		.disk = memory_disk_door(disk), .path = "log", .segment_size = SEGMENT_SIZE, .reserve_size = 1};
	assert_int_equal(log_open(&log_under_test, &options, NULL), 0);
	for (unsigned i = 0; i < 6; i++) {
		run_chores();
		add_segment();
	}
	memory_disk_set_capacity(disk, memory_disk_used(disk) + SEGMENT_SIZE / 4);
	run_chores();
	assert_int_equal(log_room_for_records(log_under_test, SEGMENT_SIZE), -ENOSPC);
	return 0;
}

static void copies_leave_room_for_moves_also_with_small_segments(void **state)
{
	assert_int_equal(log_headroom(log_under_test), LOG_HEADROOM_COPIES);
	while (log_headroom(log_under_test) == LOG_HEADROOM_COPIES)
		log_under_test->reserve.size -= reserve_overflow_size(SEGMENT_SIZE);
	assert_int_equal(log_headroom(log_under_test), LOG_HEADROOM_MOVES);
}

static void room_that_has_returned_is_found_before_other_chores(void **state)
{
	/* A trimmed segment is reused, so nothing tries the disk. */
	assert_int_equal(log_trim(log_under_test, 1, NULL), 0);
	run_chores();
	memory_disk_set_capacity(disk, UINT64_MAX);
	add_segment();
	assert_true(run_chore());
	assert_int_equal(log_room_for_records(log_under_test, SEGMENT_SIZE), 0);
}

static void a_disk_that_is_still_full_goes_on_with_its_trims_at_once(void **state)
{
	for (uint64_t offset = 1; offset < 4; offset++) {
		assert_int_equal(log_trim(log_under_test, offset, NULL), 0);
		run_chores();
		assert_int_equal(log_room_for_records(log_under_test, SEGMENT_SIZE), 0);
		add_segment();
	}
}

static void come_back(struct log_disk *door, unsigned ms)
{
	memory_disk_fail_reads(disk, NULL);
}

/* A new store is written that way. Taken for lost, a page would become zeros, with the frames that it has. */
static void a_write_that_may_draw_on_the_reserve_waits_for_its_page(void **state)
{
	struct reserve_use use;
	memory_disk_door(disk)->pause = come_back;
	reserve_init(log_under_test, &use);
	struct log_disk *drawing = reserve_disk(&use);
	const int handle = drawing->open(drawing, "log/00000000000000000001.store", O_RDWR);
	memory_disk_fail_reads(disk, ".store");
	pages_set_patience(LOG_PATIENCE_MS);
	assert_int_equal(pages_unreadable(drawing, handle, 1, PAGES_SIZE), 0);
	pages_set_patience(0);
	drawing->close(drawing, handle);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(copies_leave_room_for_moves_also_with_small_segments, fill_disk,
	                                        subject_end),
		cmocka_unit_test_setup_teardown(room_that_has_returned_is_found_before_other_chores, fill_disk,
	                                        subject_end),
		cmocka_unit_test_setup_teardown(a_disk_that_is_still_full_goes_on_with_its_trims_at_once, fill_disk,
	                                        subject_end),
		cmocka_unit_test_setup_teardown(a_write_that_may_draw_on_the_reserve_waits_for_its_page, fill_disk,
	                                        subject_end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
