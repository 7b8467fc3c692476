/* No room: the disk or a quota is full, files may not be so large, too many are open. That is told, refused and tried
 * again, and never ends a log. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "tests/disk/faulty.h"
#include "tests/disk/memory.h"
#include "tests/log/fixture/parts.h"
#include "tests/log/fixture/script.h"

static const int lacks[] = {-ENOSPC, -EDQUOT, -EFBIG, -EMFILE, -ENFILE};
#define LACKS (sizeof lacks / sizeof lacks[0])

struct stage {
	struct memory_disk *memory;
	struct faulty_disk *faulty;
	struct model model;
	struct dice dice;
	struct log *log;
};

static void stage_begin(struct stage *stage)
{
	*stage = (struct stage){.memory = memory_disk_create()};
	stage->faulty = faulty_disk_create(memory_disk_door(stage->memory));
	dice_init(&stage->dice, 3);
	stage->log = script_open(faulty_disk_door(stage->faulty));
}

/* The log has all that was appended, now and after a power cut. */
static void stage_end(struct stage *stage)
{
	script_sync(stage->log);
	parts_expect(&stage->model, stage->log);
	log_close(stage->log);
	memory_disk_crash(stage->memory, NULL, NULL);
	stage->log = script_open(memory_disk_door(stage->memory));
	assert_int_equal(log_durable(stage->log), stage->model.frame_count);
	parts_expect(&stage->model, stage->log);
	log_close(stage->log);
	assert_int_equal(memory_disk_handles(stage->memory), 0);
	faulty_disk_destroy(stage->faulty);
	memory_disk_destroy(stage->memory);
	model_finish(&stage->model);
}

static void fail_nth(struct stage *stage, unsigned calls, unsigned nth, int error, enum faulty_way way)
{
	faulty_disk_fail(stage->faulty, calls, nth, error, way);
}

static void heal(struct stage *stage)
{
	fail_nth(stage, FAULTY_ANY, 0, 0, FAULTY_ONCE);
}

/* Appends a record of 1,000 bytes. Returns what log_append says. */
static int append(struct stage *stage)
{
	uint32_t size = 1000;
	struct clog_error err = {0};
	struct log_frame *frame = script_frame(stage->log, &stage->dice, 1, &size, 1);
	int room = log_room(stage->log, log_frame_size(frame)), rc = log_append(stage->log, frame, &err);
	assert_int_equal(rc, room);
	if (rc == 0)
		model_note(&stage->model, frame);
	log_frame_unref(frame);
	return rc;
}

static int run(struct log *log, struct log_job *job)
{
	struct clog_error err = {0};
	assert_non_null(job);
	log_job_run(job);
	int rc = log_job_end(log, job, &err);
	assert_int_equal(err.code, rc);
	return rc;
}

static int write_once(struct stage *stage)
{
	struct log_job *job;
	assert_int_equal(log_write_begin(stage->log, false, &job), 0);
	return run(stage->log, job);
}

static int chore(struct stage *stage)
{
	struct log_job *job;
	assert_int_equal(log_chore_begin(stage->log, &job), 0);
	return job == NULL ? 1 : run(stage->log, job);
}

static void a_disk_that_fills_after_a_log_was_made_leaves_it_its_first_segment(void **state)
{
	for (unsigned prepared = 0; prepared < 2; prepared++) {
		struct stage stage;
		unsigned count = 0;
		stage_begin(&stage);
		if (prepared)
			script_chores(stage.log);
		script_append_one(stage.log, &stage.model, &stage.dice, 100);
		memory_disk_set_room(stage.memory, 0);
		/* What was taken before it was known that there is no room waits. */
		while (append(&stage) == 0) {
			assert_int_equal(write_once(&stage), 0);
			count += log_waits(stage.log, NULL) == 0;
		}
		assert_int_equal(count, 11);
		assert_int_equal(log_failure(stage.log, NULL), 0);
		while (chore(&stage) == 0)
			continue;
		log_chore_retry(stage.log);
		assert_int_equal(append(&stage), -ENOSPC);
		memory_disk_set_room(stage.memory, UINT64_MAX);
		log_chore_retry(stage.log);
		assert_int_equal(write_once(&stage), 0);
		assert_int_equal(log_waits(stage.log, NULL), 0);
		assert_int_equal(log_durable(stage.log), stage.model.frame_count);
		script_chores(stage.log);
		assert_int_equal(append(&stage), 0);
		stage_end(&stage);
	}
}

/* Whichever call finds no room while a segment is begun: it is begun later. Returns whether one did. */
static bool begin_segment(unsigned nth, int error, bool prepared, enum faulty_way way)
{
	struct stage stage;
	struct clog_error err = {0};
	struct log_job *job;
	stage_begin(&stage);
	for (unsigned i = 0; i < 11; i++)
		assert_int_equal(append(&stage), 0);
	script_sync(stage.log);
	if (prepared)
		script_chores(stage.log);
	assert_int_equal(append(&stage), 0);
	assert_int_equal(append(&stage), 0);
	uint64_t durable = log_durable(stage.log);
	fail_nth(&stage, FAULTY_OPEN | FAULTY_WRITE | FAULTY_RENAME, nth, error, way);
	assert_int_equal(write_once(&stage), 0);
	bool fired = faulty_disk_fired(stage.faulty);
	heal(&stage);
	assert_int_equal(log_waits(stage.log, &err), fired ? error : 0);
	assert_int_equal(log_durable(stage.log), durable + (fired ? 0 : 2));
	if (fired) {
		assert_non_null(strstr(err.text, "log/"));
		assert_int_equal(append(&stage), -ENOSPC);
		assert_int_equal(log_write_begin(stage.log, true, &job), 0);
		assert_null(job);
		parts_expect(&stage.model, stage.log);
		log_chore_retry(stage.log);
		assert_int_equal(write_once(&stage), 0);
	}
	assert_int_equal(append(&stage), 0);
	stage_end(&stage);
	return fired;
}

static void a_segment_that_finds_no_room_is_begun_later(void **state)
{
	for (unsigned i = 0; i < 2 * LACKS; i++) {
		unsigned nth = 1;
		while (begin_segment(nth, lacks[i / 2], i % 2, i < LACKS ? FAULTY_ONCE : FAULTY_PARTLY))
			nth++;
		assert_true(nth > 4);
	}
}

/* Sealing and preparing wait for room, whatever it is that there is not enough of. */
static void chores_that_find_no_room_are_done_later(void **state)
{
	for (unsigned i = 0; i < LACKS; i++) {
		bool fired = true;
		for (unsigned nth = 1; fired; nth++) {
			struct stage stage;
			int rc;
			stage_begin(&stage);
			script_fill(stage.log, &stage.model, &stage.dice, 3, 2000);
			fail_nth(&stage, FAULTY_OPEN | FAULTY_WRITE | FAULTY_RENAME, nth, lacks[i], FAULTY_ONWARD);
			while ((rc = chore(&stage)) == 0)
				continue;
			fired = faulty_disk_fired(stage.faulty);
			assert_int_equal(rc, fired ? lacks[i] : 1);
			assert_int_equal(log_failure(stage.log, NULL), 0);
			assert_int_equal(chore(&stage), 1);
			log_chore_retry(stage.log);
			assert_int_equal(chore(&stage), fired ? lacks[i] : 1);
			heal(&stage);
			log_chore_retry(stage.log);
			script_chores(stage.log);
			assert_int_equal(log_room(stage.log, 10000), 0);
			script_fill(stage.log, &stage.model, &stage.dice, 5, 2000);
			stage_end(&stage);
			assert_true(fired || nth > 10);
		}
	}
}

/* Not a byte is left, and the index of the last full segment waits for its room: what is trimmed goes all the same. */
static void a_trim_makes_room_on_a_disk_that_is_full_to_the_last_byte(void **state)
{
	struct stage stage;
	struct log_tail tail;
	stage_begin(&stage);
	script_fill(stage.log, &stage.model, &stage.dice, 4, 2000);
	script_chores(stage.log);
	script_fill(stage.log, &stage.model, &stage.dice, 5, 2000);
	memory_disk_set_room(stage.memory, 0);
	while (chore(&stage) == 0)
		continue;
	log_tail(stage.log, &tail);
	assert_int_equal(log_room(stage.log, 20000), -ENOSPC);
	assert_int_equal(log_trim(stage.log, model_next_offset(&stage.model, tail.entry / 2), NULL), 0);
	assert_int_equal(chore(&stage), 0);
	assert_int_equal(log_room(stage.log, 10000), 0);
	memory_disk_set_room(stage.memory, UINT64_MAX);
	log_chore_retry(stage.log);
	script_chores(stage.log);
	stage_end(&stage);
}

static int say_little(struct log_disk *disk, uint64_t *size)
{
	*size = 10u << 20;
	return 0;
}

static void a_process_that_may_not_write_such_files_is_told_so_at_the_start(void **state)
{
	struct memory_disk *memory = memory_disk_create();
	struct log_disk *disk = memory_disk_door(memory);
	const struct log_options options = {.disk = disk, .path = "log"};
	struct clog_error err = {0};
	struct log *log;
	disk->largest = say_little;
	assert_int_equal(log_open(&log, &options, &err), -EFBIG);
	assert_non_null(strstr(err.text, "ulimit -f"));
	memory_disk_destroy(memory);
}

static void the_operating_system_tells_how_large_files_may_be(void **state)
{
	struct log_disk *disk = log_disk_posix();
	struct rlimit before, less;
	uint64_t size;
	assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
	less = before;
	less.rlim_cur = 12345678;
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &less), 0);
	int rc = disk->largest(disk, &size);
	assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
	assert_int_equal(rc, 0);
	assert_int_equal(size, 12345678);
}

/* Every segment is read, while others are written, sealed and prepared. */
static void a_log_has_no_more_files_open_than_it_says(void **state)
{
	struct stage stage;
	struct clog_error err = {0};
	stage_begin(&stage);
	for (unsigned segments = 10; segments <= 100; segments += 10) {
		script_fill(stage.log, &stage.model, &stage.dice, segments, 12000);
		script_chores(stage.log);
		for (uint64_t entry = 1; entry <= stage.model.frame_count; entry++)
			if (model_check_frame(&stage.model, stage.log, entry, &err) != 0)
				fail_msg("%s", err.text);
	}
	assert_in_range(memory_disk_handles_most(stage.memory), LOG_STORES_OPEN_MAX, LOG_FILES_MAX);
	stage_end(&stage);
}

/* ---- How stores get their space ---- */

#define WIDE_SEGMENT (2u << 20)
#define LARGE_RECORD (192u << 10)

static struct log_disk uncounted;
static uint64_t written_size; /* bytes */

static int counting_write(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	written_size += size;
	return uncounted.write(disk, handle, data, size, position);
}

static int refuse_resize(struct log_disk *disk, int handle, uint64_t size)
{
	return -EOPNOTSUPP;
}

/* Makes rounds of one record, each followed by the chores. Returns the bytes that this wrote. */
static uint64_t run_rounds(struct stage *stage, unsigned count, uint32_t size)
{
	written_size = 0;
	while (count-- > 0) {
		script_append_one(stage->log, &stage->model, &stage->dice, size);
		script_chores(stage->log);
	}
	return written_size;
}

/* A log with segments of WIDE_SEGMENT whose writes are counted. Its rounds have been large for two segments. */
static void stage_begin_large(struct stage *stage, bool allocates)
{
	stage_begin(stage);
	log_close(stage->log);
	struct log_disk *door = faulty_disk_door(stage->faulty);
	uncounted = *door;
	door->write = counting_write;
	if (!allocates)
		door->resize = refuse_resize;
	stage->log = script_open_sized(door, WIDE_SEGMENT);
	run_rounds(stage, 22, LARGE_RECORD);
}

static void large_rounds_are_written_once(void **state)
{
	struct stage stage;
	stage_begin_large(&stage, true);
	assert_in_range(run_rounds(&stage, 20, LARGE_RECORD), 20 * LARGE_RECORD, 20 * LARGE_RECORD * 101 / 100);
	stage_end(&stage);
}

static void a_filesystem_that_cannot_allocate_gets_zeros(void **state)
{
	struct stage stage;
	stage_begin_large(&stage, false);
	assert_true(run_rounds(&stage, 20, LARGE_RECORD) >= 20 * LARGE_RECORD + 2 * WIDE_SEGMENT);
	stage_end(&stage);
}

static void small_rounds_after_large_ones_get_zeros_ahead_of_them(void **state)
{
	struct stage stage;
	stage_begin_large(&stage, true);
	/* The store has two large records. Zeros go up to its first MiB, once. */
	const uint64_t zeros_size = (1u << 20) - 2 * LARGE_RECORD;
	assert_in_range(run_rounds(&stage, 10, 100), zeros_size - 8192, zeros_size + 8192);
	assert_in_range(run_rounds(&stage, 10, 100), 1000, 8192);
	/* One large round does not end that. */
	run_rounds(&stage, 1, LARGE_RECORD);
	/* The rest of this store and a half of the prepared one get their zeros. The segment after that is prepared
	 * with them. */
	const uint64_t size = run_rounds(&stage, 50, 32u << 10) - 50 * (32u << 10);
	assert_in_range(size, 2 * WIDE_SEGMENT - (64u << 10), 2 * WIDE_SEGMENT + (64u << 10));
	stage_end(&stage);
}

static void large_rounds_are_refused_before_a_write_finds_the_disk_full(void **state)
{
	struct stage stage;
	unsigned count = 0;
	stage_begin_large(&stage, true);
	memory_disk_set_room(stage.memory, memory_disk_used(stage.memory) + WIDE_SEGMENT / 2);
	for (; log_room(stage.log, LARGE_RECORD + 96) == 0; count++) {
		script_append_one(stage.log, &stage.model, &stage.dice, LARGE_RECORD);
		while (chore(&stage) == 0)
			continue;
	}
	/* What was left of the last store, and the prepared one. */
	assert_int_equal(count, 18);
	assert_int_equal(log_room(stage.log, LARGE_RECORD + 96), -ENOSPC);
	assert_int_equal(log_failure(stage.log, NULL), 0);
	memory_disk_set_room(stage.memory, UINT64_MAX);
	log_chore_retry(stage.log);
	script_chores(stage.log);
	run_rounds(&stage, 2, LARGE_RECORD);
	stage_end(&stage);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_disk_that_fills_after_a_log_was_made_leaves_it_its_first_segment),
		cmocka_unit_test(a_segment_that_finds_no_room_is_begun_later),
		cmocka_unit_test(chores_that_find_no_room_are_done_later),
		cmocka_unit_test(a_trim_makes_room_on_a_disk_that_is_full_to_the_last_byte),
		cmocka_unit_test(a_process_that_may_not_write_such_files_is_told_so_at_the_start),
		cmocka_unit_test(the_operating_system_tells_how_large_files_may_be),
		cmocka_unit_test(a_log_has_no_more_files_open_than_it_says),
		cmocka_unit_test(large_rounds_are_written_once),
		cmocka_unit_test(a_filesystem_that_cannot_allocate_gets_zeros),
		cmocka_unit_test(small_rounds_after_large_ones_get_zeros_ahead_of_them),
		cmocka_unit_test(large_rounds_are_refused_before_a_write_finds_the_disk_full),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
