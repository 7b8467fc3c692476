/* The scrub reads the medium, and takes a page that cannot be read for damage. */
#include "log/scrub.h"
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

static int set_up(void **state)
{
	subject_begin(3);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_page_that_only_the_cache_has_is_damage, set_up, subject_end),
		cmocka_unit_test_setup_teardown(a_filesystem_that_refuses_direct_reads_is_read_through_its_cache,
	                                        set_up, subject_end),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
