/* Many logs and their archive under crashes, failed calls and failed allocations, at each point. */
#include "tests/disk/allocation.h"
#include "tests/disk/faulty.h"
#include "tests/log/fixture/folder.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/outcomes.h"

/* Besides the steps of many.h: T trims most of each log, which makes a merge due; P writes a provisional pack over what
 * is left of log 0; R reads a record. */
static const char life[] = "paaaafaascoRxafaascrcoRddTmcPcoRrc";

static int take_step(struct many *many, char step)
{
	const struct many_log *log = &many->logs[0];
	struct log_span span;
	if (step == 'P')
		return many_archive(many, &(struct log_span){0, log->first, log->next}, 1, 1000);
	if (step == 'R')
		return log->first < log->next ? many_check_read(many, 0, log->first, LOG_READ_STREAM) : 0;
	if (step != 'T')
		return many_step(many, step);
	for (uint32_t id = 0; log_archive_first(many->log, id, &span); id = span.log + 1)
		many_trim(many, span.log, (uint32_t)span.next_offset - (span.log == 0));
	return 0;
}

static int judge(struct memory_disk *disk, void *arg, struct clog_error *err)
{
	struct many *many = many_copy(arg, disk);
	struct log_archive_stat stat;
	many_play(many, "oasc");
	const unsigned lost = many_check(many);
	log_archive_stat(many->log, &stat);
	assert_int_equal(stat.unreadable, 0);
	assert_int_equal(log_archive_provisional(many->log), 0);
	many_destroy(many);
	return lost == 0 ? 0 : clog_error_set(err, -EBADMSG, "%u records are lost", lost);
}

static void a_crash_at_any_point_loses_no_live_record(void **state)
{
	const uint64_t seed = dice_seed("views_fault");
	struct many *many = many_create(seed, "");
	struct outcomes outcomes = {.judge = judge, .arg = many, .sectors_max = dice_soak() ? 8 : 2};
	dice_init(&outcomes.dice, seed);
	memory_disk_watch(many->memory, outcomes_watch, &outcomes);
	for (const char *step = life; *step != '\0'; step++) {
		assert_int_equal(take_step(many, *step), 0);
		outcomes_forget(&outcomes);
	}
	outcomes_look(&outcomes, many->memory, "the end");
	assert_true(outcomes.states > 300);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
	many_destroy(many);
}

static void give_no_state(void *arg, const void **data, size_t *size)
{
	*size = 0;
}

static int judge_base(struct memory_disk *disk, void *arg, struct clog_error *err)
{
	struct many *many = many_copy(arg, disk);
	struct log_tail base;
	uint64_t entry = 0;
	void *data = NULL;
	many_play(many, "o");
	log_base(many->log, &base);
	assert_int_equal(log_state(many->log, base.entry, &entry, &data, &(size_t){0}), base.entry == 0 ? -ENOENT : 0);
	assert_int_equal(entry, base.entry);
	free(data);
	many_destroy(many);
	return judge(disk, arg, err);
}

static void segments_without_a_state_go_with_the_next_that_has_one(void **state)
{
	struct many *many = many_create(1, "aafaafasc");
	const struct log_options options = {
		.disk = many->disk, .path = "log", .segment_size = LOG_SEGMENT_SIZE_MIN, .state_cb = give_no_state};
	struct outcomes outcomes = {.judge = judge_base, .arg = many, .sectors_max = 2};
	struct log_tail base;
	log_close(many->log);
	assert_int_equal(log_open(&many->log, &options, NULL), 0);
	assert_false(log_head(many->log, &base));
	assert_int_equal(log_set_state(many->log, 5, "s", 1), 0);
	dice_init(&outcomes.dice, 1);
	memory_disk_watch(many->memory, outcomes_watch, &outcomes);
	many_play(many, "crc");
	log_base(many->log, &base);
	assert_int_equal(base.entry, 5);
	assert_int_equal(outcomes.failures, 0);
	outcomes_finish(&outcomes);
	many_destroy(many);
}

/* A step that fails is tried again: after a restart only if the failure is final. */
static void live_through(struct many *many, int error)
{
	for (const char *step = life; *step != '\0'; step++) {
		const int rc = take_step(many, *step);
		if (rc == 0)
			continue;
		assert_int_equal(rc, error);
		if (many->log == NULL || log_failure(many->log, NULL) != 0)
			many_play(many, "o");
		assert_int_equal(many_check(many), 0);
		assert_int_equal(take_step(many, *step), 0);
	}
}

static void expect_durable(struct many *many)
{
	assert_int_equal(many_check(many), 0);
	log_close(many->log);
	many->log = NULL;
	assert_int_equal(memory_disk_handles(many->memory), 0);
	memory_disk_crash(many->memory, NULL, NULL);
	many_play(many, "o");
	assert_int_equal(many_check(many), 0);
}

static void a_failed_call_loses_no_live_record(void **state)
{
	unsigned nth = 0;
	for (bool fired = true; fired;) {
		struct many *many = many_create(1, "");
		struct faulty_disk *faulty = faulty_disk_create(many->disk);
		many->disk = faulty_disk_door(faulty);
		many_play(many, "o");
		faulty_disk_lose_synced(faulty, memory_disk_fail_sync);
		faulty_disk_fail(faulty, FAULTY_ANY, ++nth, -EIO, FAULTY_PARTLY);
		live_through(many, -EIO);
		fired = faulty_disk_fired(faulty);
		faulty_disk_fail(faulty, FAULTY_ANY, 0, 0, FAULTY_ONCE);
		expect_durable(many);
		many_destroy(many);
		faulty_disk_destroy(faulty);
	}
	assert_true(nth > 200);
}

static int skip_sync(struct log_disk *disk, int handle)
{
	return 0;
}

static int skip_sync_folder(struct log_disk *disk, const char *path)
{
	return 0;
}

/* On real files: the disk in memory allocates, too. */
static void fail_each_allocation(uint32_t pool_size)
{
	char folder[FOLDER_PATH_SIZE];
	struct log_disk disk = *log_disk_posix();
	disk.sync = skip_sync;
	disk.sync_folder = skip_sync_folder;
	unsigned nth = 0;
	for (bool fired = true; fired;) {
		struct many *many = many_create(1, "");
		folder_enter(folder);
		many->disk = &disk;
		many->pool_size = pool_size;
		many_play(many, "o");
		allocation_fail(++nth);
		live_through(many, -ENOMEM);
		fired = allocation_fired();
		allocation_fail(0);
		assert_int_equal(many_check(many), 0);
		many_destroy(many);
		folder_leave(folder);
	}
	assert_true(nth > 200);
}

static void a_failed_allocation_loses_no_live_record(void **state)
{
	fail_each_allocation(0);
}

static void a_failed_allocation_loses_no_evicted_record(void **state)
{
	fail_each_allocation(1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_crash_at_any_point_loses_no_live_record),
		cmocka_unit_test(segments_without_a_state_go_with_the_next_that_has_one),
		cmocka_unit_test(a_failed_call_loses_no_live_record),
		cmocka_unit_test(a_failed_allocation_loses_no_live_record),
		cmocka_unit_test(a_failed_allocation_loses_no_evicted_record),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
