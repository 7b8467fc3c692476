/* What putting a copy back does to the files of a disk in memory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/disk/memory.h"

static uint64_t now_ns;

static uint64_t read_clock(void *arg)
{
	return now_ns;
}

static struct log_stamps stamps_of(struct memory_disk *memory, const char *path)
{
	struct log_disk *disk = memory_disk_door(memory);
	struct log_stamps stamps;

	assert_int_equal(disk->stamps(disk, path, &stamps), 0);
	return stamps;
}

static void put_back_by(enum memory_copier copier)
{
	struct memory_disk *memory = memory_disk_create();
	struct log_disk *disk = memory_disk_door(memory);
	size_t size;

	now_ns = 1000;
	memory_disk_set_clock(memory, read_clock, NULL);
	memory_disk_put(memory, "f", "old", 3);
	assert_int_equal(disk->make_link(disk, "f", "link"), 0);
	struct memory_disk *old = memory_disk_clone(memory);
	now_ns = 2000;
	memory_disk_put(memory, "f", "newer", 5);
	memory_disk_put(memory, "later", "x", 1);
	now_ns = 3000;
	memory_disk_put_back(memory, old, copier, true);

	assert_memory_equal(memory_disk_bytes(memory, "f", &size), "old", 3);
	assert_null(memory_disk_bytes(memory, "later", &size));
	assert_int_equal(stamps_of(memory, "f").written_ns, 1000);
	assert_int_equal(stamps_of(memory, "f").changed_ns, 3000);
	assert_int_equal(stamps_of(memory, "f").born_ns != stamps_of(old, "f").born_ns, copier == MEMORY_RSYNC);
	assert_int_equal(stamps_of(memory, "link").born_ns != stamps_of(old, "link").born_ns, copier == MEMORY_CP);
	memory_disk_destroy(old);
	memory_disk_destroy(memory);
}

static void a_copy_that_is_put_back_has_old_bytes_and_a_new_change_time(void **state)
{
	put_back_by(MEMORY_CP);
	put_back_by(MEMORY_RSYNC);
	put_back_by(MEMORY_RSYNC_INPLACE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_copy_that_is_put_back_has_old_bytes_and_a_new_change_time),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
