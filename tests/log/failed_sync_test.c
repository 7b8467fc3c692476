/* A sync fails, the program ends of it, and is started again on the same filesystem, which reads back what the disk
 * does not have. Whatever that start calls durable must survive a power cut. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "log/segment/store.h"
#include "tests/disk/faulty.h"
#include "tests/disk/memory.h"
#include "tests/log/fixture/parts.h"
#include "tests/log/fixture/script.h"

#define STEPS 60u /* of a life */
#define SYNCS 40u /* that a life may have */

static uint64_t seed;

struct stage {
	struct memory_disk *memory;
	struct faulty_disk *faulty;
	struct model model;
	struct dice dice;
	struct log *log;
	uint64_t durable;  /* entry */
	unsigned failures; /* of lives */
	unsigned starts;   /* that failed */
};

static void stage_begin(struct stage *stage, uint64_t number)
{
	*stage = (struct stage){.memory = memory_disk_create()};
	stage->faulty = faulty_disk_create(memory_disk_door(stage->memory));
	faulty_disk_lose_synced(stage->faulty, memory_disk_fail_sync);
	dice_init(&stage->dice, number);
	stage->log = script_open(faulty_disk_door(stage->faulty));
}

static void stage_end(struct stage *stage)
{
	log_close(stage->log);
	faulty_disk_destroy(stage->faulty);
	memory_disk_destroy(stage->memory);
	model_finish(&stage->model);
}

static int run_job(struct log *log, struct log_job *job)
{
	if (job == NULL)
		return 0;
	log_job_run(job);
	return log_job_end(log, job, NULL);
}

static void cut(struct stage *stage)
{
	struct log_stat stat;
	struct log_job *job;
	log_stat(stage->log, &stat);
	uint64_t last = stage->model.frame_count;
	if (last < stat.first_entry)
		return;
	uint64_t entry = last - dice_below(&stage->dice, last - stat.first_entry + 1);
	/* Below what was trimmed it is refused. */
	if (log_truncate_begin(stage->log, entry, &job, NULL) != 0)
		return;
	stage->durable = stage->durable < entry ? stage->durable : entry - 1;
	/* Of one that fails, some of the tail may be there again. */
	if (run_job(stage->log, job) == 0)
		model_cut(&stage->model, entry - 1);
}

static void trim(struct stage *stage)
{
	uint64_t next = model_next_offset(&stage->model, stage->durable);
	assert_int_equal(log_trim(stage->log, dice_below(&stage->dice, next + 1), NULL), 0);
}

/* One thing that a log's owner does; what fails is seen afterwards. */
static void step(struct stage *stage)
{
	struct log_job *job = NULL;
	unsigned choice = (unsigned)dice_below(&stage->dice, 100);
	if (choice < 45)
		script_append(stage->log, &stage->model, script_any_frame(stage->log, &stage->dice, 2500));
	else if (choice < 80)
		assert_int_equal(log_write_begin(stage->log, choice < 50, &job), 0);
	else if (choice < 92)
		assert_int_equal(log_chore_begin(stage->log, &job), 0);
	else if (choice < 95)
		trim(stage);
	else if (choice < 98)
		cut(stage);
	run_job(stage->log, job);
	if (log_failure(stage->log, NULL) == 0 && log_durable(stage->log) > stage->durable)
		stage->durable = log_durable(stage->log);
}

static void expect(struct stage *stage, struct log *log)
{
	const struct parts parts = {.model = &stage->model};
	struct clog_error err = {0};
	struct log_tail tail;
	log_tail(log, &tail);
	if (tail.entry < stage->durable || tail.entry > stage->model.frame_count)
		fail_msg("%llu entries are there, %llu were durable, %zu appended", (unsigned long long)tail.entry,
		         (unsigned long long)stage->durable, stage->model.frame_count);
	assert_int_equal(log_durable(log), tail.entry);
	model_cut(&stage->model, tail.entry);
	if (parts_check(&parts, log, 7, &err) != 0)
		fail_msg("%s", err.text);
	stage->durable = tail.entry;
}

static void expect_after_power_cut(struct stage *stage)
{
	struct memory_disk *copy = memory_disk_clone(stage->memory);
	memory_disk_crash(copy, NULL, NULL);
	struct log *log = script_open(memory_disk_door(copy));
	expect(stage, log);
	log_close(log);
	memory_disk_destroy(copy);
}

/* The machine loses power between a write and its sync. */
static void lose_power(struct stage *stage)
{
	size_t sectors = memory_disk_sectors(stage->memory), changes = memory_disk_changes(stage->memory);
	unsigned char *fates = calloc(sectors + 1, 1);
	bool *kept = calloc(changes + 1, sizeof *kept);
	assert_non_null(fates);
	assert_non_null(kept);
	for (size_t i = 0; i < sectors; i++)
		fates[i] = (unsigned char)dice_below(&stage->dice, MEMORY_ZEROED + 1);
	for (size_t i = 0; i < changes; i++)
		kept[i] = dice_once_in(&stage->dice, 2);
	memory_disk_crash(stage->memory, fates, kept);
	free(fates);
	free(kept);
}

/* The next start, which may meet a sync that fails, too. */
static void reopen(struct stage *stage, bool power)
{
	const struct log_options options = {
		.disk = faulty_disk_door(stage->faulty), .path = "log", .segment_size = LOG_SEGMENT_SIZE_MIN};
	log_close(stage->log);
	faulty_disk_lose_synced(stage->faulty, memory_disk_fail_sync);
	if (power)
		lose_power(stage);
	else
		memory_disk_kill(stage->memory);
	if (dice_once_in(&stage->dice, 4))
		memory_disk_evict(stage->memory);
	if (dice_once_in(&stage->dice, 3)) {
		unsigned nth = 1 + (unsigned)dice_below(&stage->dice, 6);
		faulty_disk_fail(stage->faulty, FAULTY_SYNC | FAULTY_SYNC_FOLDER, nth, -EIO, FAULTY_ONCE);
		if (log_open(&stage->log, &options, NULL) == 0)
			log_close(stage->log);
		else
			stage->starts++;
		memory_disk_kill(stage->memory);
	}
	faulty_disk_fail(stage->faulty, FAULTY_ANY, 0, 0, FAULTY_ONCE);
	stage->log = script_open(faulty_disk_door(stage->faulty));
	expect(stage, stage->log);
}

static void live(struct stage *stage)
{
	unsigned nth = 1 + (unsigned)dice_below(&stage->dice, SYNCS);
	bool power = dice_once_in(&stage->dice, 3);
	faulty_disk_lose_synced(stage->faulty, power ? NULL : memory_disk_fail_sync);
	faulty_disk_fail(stage->faulty, FAULTY_SYNC, nth, -EIO, FAULTY_ONCE);
	for (unsigned i = 0; i < STEPS && log_failure(stage->log, NULL) == 0; i++)
		step(stage);
	stage->failures += log_failure(stage->log, NULL) != 0;
	reopen(stage, power);
	expect_after_power_cut(stage);
}

static void what_a_start_calls_durable_survives_a_power_cut_after_a_failed_sync(void **state)
{
	unsigned rounds = dice_soak() ? 2000 : 60, failures = 0, starts = 0;
	for (unsigned round = 0; round < rounds; round++) {
		struct stage stage;
		stage_begin(&stage, seed + round);
		for (unsigned i = 0; i < 10; i++)
			live(&stage);
		failures += stage.failures;
		starts += stage.starts;
		stage_end(&stage);
	}
	printf("failed sync: %u lives and %u starts ended of one\n", failures, starts);
	assert_true(failures > rounds && starts > rounds / 4);
}

static uint64_t marked(struct memory_disk *memory)
{
	struct log_disk *disk = memory_disk_door(memory);
	struct log_cell cell = {0};
	struct store_mark mark;
	int handle = disk->open(disk, "log/00000000000000000001.store", O_RDONLY);
	assert_true(handle >= 0);
	assert_int_equal(store_read_mark(disk, handle, &cell, &mark), 0);
	disk->close(disk, handle);
	return mark.tail.entry;
}

static void the_mark_that_a_start_reads_is_on_the_disk_after_a_failed_sync(void **state)
{
	struct stage stage;
	struct log_job *job;
	stage_begin(&stage, seed);
	for (int i = 0; i < 2; i++)
		script_append_one(stage.log, &stage.model, &stage.dice, 100);
	assert_int_equal(log_write_begin(stage.log, true, &job), 0);
	assert_non_null(job);
	faulty_disk_fail(stage.faulty, FAULTY_SYNC, 1, -EIO, FAULTY_ONCE);
	assert_int_equal(run_job(stage.log, job), -EIO);
	log_close(stage.log);
	assert_int_equal(marked(stage.memory), 2);
	stage.log = script_open(faulty_disk_door(stage.faulty));
	struct memory_disk *copy = memory_disk_clone(stage.memory);
	memory_disk_crash(copy, NULL, NULL);
	assert_int_equal(marked(copy), 2);
	memory_disk_destroy(copy);
	stage_end(&stage);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_mark_that_a_start_reads_is_on_the_disk_after_a_failed_sync),
		cmocka_unit_test(what_a_start_calls_durable_survives_a_power_cut_after_a_failed_sync),
	};
	seed = dice_seed("failed_sync");
	return cmocka_run_group_tests(tests, NULL, NULL);
}
