/* Which mount tables show our folder. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/channel/reach.h"

#define FOLDER "/srv/my clog/data"
#define OURS "20 1 8:1 / / rw - ext4 a rw\n21 20 8:2 /volume /srv rw - ext4 b rw\n"
#define IMAGE "50 40 0:33 / / rw - overlay o rw\n"
#define COPY "50 40 8:1 / / rw - ext4 a rw\n51 50 8:2 /volume /srv ro - ext4 b rw\n"

static int compare(const char *theirs)
{
	FILE *const own = fmemopen((char *)OURS, strlen(OURS), "r");
	FILE *const other = fmemopen((char *)theirs, strlen(theirs), "r");
	const int rc = reach_compare(own, other, FOLDER);
	fclose(own);
	fclose(other);
	return rc;
}

static void the_host_a_service_s_copy_and_a_shared_volume_show_it(void **state)
{
	assert_int_equal(reach_check(getpid(), FOLDER), 0);
	assert_int_equal(compare(OURS), 0);
	assert_int_equal(compare(COPY "52 50 0:9 / /tmp rw - tmpfs t rw\n53 51 0:8 / /srv/my rw - tmpfs t rw\n"), 0);
	assert_int_equal(compare(IMAGE "51 50 8:2 /volume/my\\040clog/data /data rw - ext4 b rw\n"), 0);
	assert_int_equal(compare(IMAGE "51 50 0:9 / /host rw - tmpfs t rw\n52 51 8:2 / /host rw - ext4 b rw\n"), 0);
	assert_int_equal(compare("50 50 8:2 / / rw - ext4 b rw\n"), 0);
}

static void a_container_with_other_files_of_the_same_disk_does_not(void **state)
{
	assert_int_equal(compare(IMAGE), -EXDEV);
	assert_int_equal(compare(IMAGE "51 50 8:1 / /host rw - ext4 a rw\n"), -EXDEV);
	assert_int_equal(compare(IMAGE "51 50 8:2 /volume/my /srv/my rw - ext4 b rw\n"), -EXDEV);
	assert_int_equal(compare(IMAGE "51 50 8:2 /volume/hosts /etc/hosts rw - ext4 b rw\n"), -EXDEV);
	assert_int_equal(compare(IMAGE "51 50 0:9 /volume /srv rw - tmpfs t rw\n"), -EXDEV);
	assert_int_equal(compare("20 1 8:1 / /elsewhere rw - ext4 a rw\n"), -EXDEV);
}

static void a_mount_over_any_part_of_the_way_hides_it(void **state)
{
	assert_int_equal(compare(COPY "52 51 0:9 / /srv/my\\040clog/data rw - tmpfs t rw\n"), -EXDEV);
	assert_int_equal(compare(COPY "52 51 0:9 / /srv/my\\040clog rw - tmpfs t rw\n"), -EXDEV);
	assert_int_equal(compare(COPY "52 51 0:9 / /srv rw - tmpfs t rw\n"), -EXDEV);
	assert_int_equal(compare(IMAGE "51 50 8:2 / /a/b rw - ext4 b rw\n52 50 0:9 / /a rw - tmpfs t rw\n"), -EXDEV);
	assert_int_equal(compare("51 50 8:2 / /a/b rw - ext4 b rw\n52 50 0:9 / /a rw - tmpfs t rw\n"), -EXDEV);
}

/* COPY with further mounts, each beside the others or on top of the last one. */
static int compare_many(unsigned count, int stacked)
{
	char *text;
	size_t size;
	FILE *const table = open_memstream(&text, &size);
	fputs(stacked ? IMAGE : COPY, table);
	for (unsigned i = 0; i < count; i++)
		fprintf(table, "%u %u 8:2 / /a rw - ext4 b rw\n", 100 + i, stacked && i > 0 ? 99 + i : 50);
	fclose(table);
	const int rc = compare(text);
	free(text);
	return rc;
}

static void what_cannot_be_checked_is_refused(void **state)
{
	assert_int_equal(reach_check(0, FOLDER), -ESRCH);
	assert_int_equal(compare(COPY "52 51\n"), -EIO);
	assert_int_equal(compare_many(REACH_MOUNTS_MAX - 2, 0), 0);
	assert_int_equal(compare_many(REACH_MOUNTS_MAX - 1, 0), -E2BIG);
	assert_int_equal(compare_many(REACH_STEPS_MAX / 4, 1), 0);
	assert_int_equal(compare_many(REACH_STEPS_MAX, 1), -E2BIG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_host_a_service_s_copy_and_a_shared_volume_show_it),
		cmocka_unit_test(a_container_with_other_files_of_the_same_disk_does_not),
		cmocka_unit_test(a_mount_over_any_part_of_the_way_hides_it),
		cmocka_unit_test(what_cannot_be_checked_is_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
