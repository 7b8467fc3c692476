/* The scrub reads the medium, and takes a page that cannot be read for damage. */
#include "log/scrub.h"
#include "tests/disk/faulty.h"
#include "tests/log/fixture/opening.h"

#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#define PAGE 4096u
#define HANDLES_MAX 256

/* A disk whose cache has all bytes, while the medium has lost the second page of the first store. */
static struct {
	struct log_disk real;
	bool direct[HANDLES_MAX], first_store[HANDLES_MAX];
	int error; /* of a direct read there */
} medium;

static int medium_open(struct log_disk *door, const char *path, int flags)
{
	const int handle = medium.real.open(door, path, flags);
	assert_true(handle < HANDLES_MAX);
	if (handle >= 0) {
		medium.direct[handle] = (flags & O_DIRECT) != 0;
		medium.first_store[handle] = strcmp(path, "log/00000000000000000001.store") == 0;
	}
	return handle;
}

static ssize_t medium_read(struct log_disk *door, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	if (medium.direct[handle]) {
		assert_int_equal(((uintptr_t)data | size | position) % PAGE, 0);
		if (medium.first_store[handle] && position <= PAGE && position + size > PAGE)
			return medium.error;
	}
	return medium.real.read(door, handle, data, size, position, wait);
}

/* Returns how many entries a pass finds damaged. */
static uint64_t scrub_with(int error)
{
	struct log_disk *door = memory_disk_door(disk);
	struct log_scrub scrub = {.time_ns = 7};
	const struct log_damage *damage;
	struct log *log;
	opening_make(3);
	medium.real = *door;
	medium.error = error;
	door->open = medium_open;
	door->read = medium_read;
	assert_int_equal(log_open(&log, &(struct log_options){.disk = door, .path = "log", .read_only = true}, NULL),
	                 0);
	while (scrub.place.stage != LOG_SCRUB_DONE) {
		struct log_job *job;
		assert_int_equal(log_scrub_begin(log, &scrub, &job), 0);
		log_job_run(job);
		assert_int_equal(log_job_end(log, job, NULL), 0);
	}
	assert_int_equal(scrub.place.passed_ns, 7);
	const size_t count = log_damage(log, &damage);
	assert_true(count == 0 || (count == 1 && damage->first_entry == 1 && damage->size >= PAGE));
	const uint64_t entries = count == 0 ? 0 : damage->last_entry;
	log_close(log);
	*door = medium.real;
	return entries;
}

static void a_page_that_only_the_cache_has_is_damage(void **state)
{
	assert_true(scrub_with(-EIO) > 0);
}

static void a_filesystem_that_refuses_direct_reads_is_read_through_its_cache(void **state)
{
	assert_int_equal(scrub_with(-EINVAL), 0);
}

/* Runs a pass that repairs, and then the chores, which meet a write error if `error` is one. Returns their outcome. */
static int scrub_and_tidy(struct log *log, struct faulty_disk *faulty, int error)
{
	struct log_scrub scrub = {.repairs = true};
	struct log_job *job;
	int rc = 0;
	while (scrub.place.stage != LOG_SCRUB_DONE) {
		assert_int_equal(log_scrub_begin(log, &scrub, &job), 0);
		log_job_run(job);
		assert_int_equal(log_job_end(log, job, NULL), 0);
	}
	faulty_disk_fail(faulty, FAULTY_WRITE, error != 0, error, FAULTY_ONCE);
	while (log_chore_begin(log, &job) == 0 && job != NULL) {
		log_job_run(job);
		rc = log_job_end(log, job, NULL);
	}
	return rc;
}

static void an_index_whose_repair_has_failed_is_written_after_the_next_pass(void **state)
{
	static const char path[] = "log/00000000000000000001.index";
	struct faulty_disk *faulty = faulty_disk_create(memory_disk_door(disk));
	struct log *log;
	size_t size;
	opening_make(3);
	assert_int_equal(log_open(&log, &(struct log_options){.disk = faulty_disk_door(faulty), .path = "log"}, NULL),
	                 0);
	const unsigned char good = *memory_disk_bytes(disk, path, &size), bad = good ^ 1U;
	memory_disk_poke(disk, path, 0, &bad, 1);
	assert_int_equal(scrub_and_tidy(log, faulty, -EIO), -EIO);
	assert_memory_equal(memory_disk_bytes(disk, path, &size), &bad, 1);
	assert_int_equal(scrub_and_tidy(log, faulty, 0), 0);
	assert_memory_equal(memory_disk_bytes(disk, path, &size), &good, 1);
	log_close(log);
	faulty_disk_destroy(faulty);
}

static int set_up(void **state)
{
	subject_begin(3);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(an_index_whose_repair_has_failed_is_written_after_the_next_pass, set_up,
	                                        subject_end),
		cmocka_unit_test_setup_teardown(a_page_that_only_the_cache_has_is_damage, set_up, subject_end),
		cmocka_unit_test_setup_teardown(a_filesystem_that_refuses_direct_reads_is_read_through_its_cache,
	                                        set_up, subject_end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
