/* The memory of a log with many active logs, counted at the allocator. Records of one byte stand in for full files.
 *
 * The bound is for 10,000 logs. The test extrapolates from fewer, unless CLOG_SOAK=1. */
#include "log/archive/evict.h"
#include "log/scrub.h"
#include "tests/log/fixture/folder.h"
#include "tests/log/fixture/many.h"
#include "tests/log/fixture/script.h"

#include <assert.h>
#include <malloc.h>
#include <stdio.h>

#define LOGS 10000
#define SEGMENTS_A_TIB 16384
#define PACKS_A_SEGMENT 8U
#define STEP 512U /* segments: whole summaries, and the packs of one evicted piece */
#define TIB_SIZE_MAX (100 << 20)

static_assert(STEP % SUMMARY_SEGMENTS == 0 && STEP * PACKS_A_SEGMENT == EVICT_PACKS_A_PIECE, "a step is a period");

static int64_t held, peak; /* bytes */
static unsigned opened;    /* files */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker gives these names */
void *__real_malloc(size_t size);
void *__real_calloc(size_t count, size_t size);
void *__real_realloc(void *old, size_t size);
void __real_free(void *data);
void *__wrap_malloc(size_t size);
void *__wrap_calloc(size_t count, size_t size);
void *__wrap_realloc(void *old, size_t size);
void __wrap_free(void *data);

static void *counted(void *data)
{
	held += (int64_t)malloc_usable_size(data);
	peak = held > peak ? held : peak;
	return data;
}

void *__wrap_malloc(size_t size)
{
	return counted(__real_malloc(size));
}

void *__wrap_calloc(size_t count, size_t size)
{
	return counted(__real_calloc(count, size));
}

void *__wrap_realloc(void *old, size_t size)
{
	held -= (int64_t)malloc_usable_size(old);
	return counted(__real_realloc(old, size));
}

void __wrap_free(void *data)
{
	held -= (int64_t)malloc_usable_size(data);
	__real_free(data);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static int skip_sync(struct log_disk *disk, int handle)
{
	return 0;
}

static int skip_sync_folder(struct log_disk *disk, const char *path)
{
	return 0;
}

static int count_open(struct log_disk *disk, const char *path, int flags)
{
	opened++;
	return log_disk_posix()->open(disk, path, flags);
}

/* Gives each log its record at `offset`, in one segment. */
static void add_segment(struct log *log, uint32_t logs, uint64_t offset)
{
	struct log_frame *frame = NULL;
	struct log_tail tail;
	assert_int_equal(log_frame_create(&frame), 0);
	for (uint32_t id = 0; id < logs; id++) {
		assert_int_equal(log_frame_add(frame, &(unsigned char){(unsigned char)(id + offset)}, 1), 0);
		assert_int_equal(log_frame_add_runs(frame, &(struct log_run){id, 1, 1, offset, offset}, 1), 0);
	}
	log_tail(log, &tail);
	log_frame_close(frame, &tail, &(struct log_header){.term = 1, .type = LOG_RECORDS});
	script_append(log, NULL, frame);
	script_sync(log);
	script_chores(log);
	assert_true(log_roll(log, tail.entry + 1));
}

/* The same, in the packs that such a segment becomes. */
static void add_packs(struct log *log, uint32_t logs, uint64_t offset)
{
	const struct log_record record = {.offset = offset, .size = 1};
	for (uint32_t i = 0; i < PACKS_A_SEGMENT; i++) {
		struct log_pack *pack = NULL;
		struct log_job *job = NULL;
		assert_int_equal(log_pack_create(&pack), 0);
		for (uint32_t id = logs * i / PACKS_A_SEGMENT; id < logs * (i + 1) / PACKS_A_SEGMENT; id++) {
			const unsigned char byte = (unsigned char)(id + offset);
			assert_int_equal(log_pack_add(pack, id, offset, &record, &byte, (struct log_bytes){0}), 0);
		}
		void *data = malloc(log_pack_size(pack));
		log_pack_encode(pack, data);
		assert_int_equal(log_archive_begin(log, data, log_pack_size(pack), 0, &job), 0);
		log_job_run(job);
		assert_int_equal(log_job_end(log, job, NULL), 0);
		log_pack_destroy(pack);
	}
}

static void read_some(struct log *log, uint32_t logs, uint64_t end)
{
	struct log_read read = {.kind = LOG_READ_RECORD, .viewed = true};
	opened = 0;
	for (uint32_t i = 0; i < 50; i++) {
		read.log = i * 7919 % logs;
		read.offset = i * 104729ULL % end;
		assert_int_equal(many_read(log, &read), 0);
		assert_int_equal(*(const unsigned char *)read.data, (unsigned char)(read.log + read.offset));
	}
	assert_in_range(opened, 1, 50 * 4);
	log_read_finish(&read);
}

/* By how many bytes for each TiB the peak grows, over writing, starting and reading. */
static int64_t slope(void (*add)(struct log *log, uint32_t logs, uint64_t offset), uint32_t logs)
{
	char folder[FOLDER_PATH_SIZE];
	struct log_disk disk = *log_disk_posix();
	const struct log_options options = {
		.disk = &disk, .path = "log", .segment_size = LOG_SEGMENT_SIZE_MIN, .pool_size = 400 * logs};
	struct log *log = NULL;
	int64_t peaks[2];
	disk.sync = skip_sync;
	disk.sync_folder = skip_sync_folder;
	disk.open = count_open;
	folder_enter(folder);
	peak = held = 0;
	assert_int_equal(log_open(&log, &options, NULL), 0);
	/* The first period fills the pool. */
	for (uint64_t i = 0, offset = 0; i < 2; i++) {
		for (; offset < STEP / 8 + i * STEP; offset++)
			add(log, logs, offset);
		log_close(log);
		assert_int_equal(log_open(&log, &options, NULL), 0);
		read_some(log, logs, offset);
		peaks[i] = peak;
	}
	log_close(log);
	folder_leave(folder);
	return (peaks[1] - peaks[0]) * (SEGMENTS_A_TIB / STEP);
}

static void expect_bound(void (*add)(struct log *log, uint32_t logs, uint64_t offset), const char *name)
{
	int64_t size = slope(add, dice_soak() ? LOGS : 600);
	if (!dice_soak())
		size += (size - slope(add, 8)) * (LOGS - 600) / (600 - 8);
	printf("memory: %.1f MiB for each TiB in %s, with %d logs\n", (double)size / (1 << 20), name, LOGS);
	assert_true(size <= TIB_SIZE_MAX);
}

static void a_tib_of_segments_takes_at_most_100_mib(void **state)
{
	expect_bound(add_segment, "segments");
}

static void a_tib_of_packs_takes_at_most_100_mib(void **state)
{
	expect_bound(add_packs, "packs");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_tib_of_segments_takes_at_most_100_mib),
		cmocka_unit_test(a_tib_of_packs_takes_at_most_100_mib),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
