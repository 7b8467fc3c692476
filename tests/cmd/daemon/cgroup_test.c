/* The files of /proc and of the cgroups are plain ones here, as the kernel writes them. */
#include "cmd/daemon/cgroup.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define UNIFIED "30 23 0:26 %s %s/sys\\040fs rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n"
#define SERVICE "sys fs/system.slice/clog\\x2dd.service/"

static char top[64];

static int set_up(void **state)
{
	(void)snprintf(top, sizeof top, "/tmp/clog-cgroup.XXXXXX");
	return mkdtemp(top) != NULL ? chdir(top) : -1;
}

static int remove_one(const char *path, const struct stat *attr, int kind, struct FTW *walk)
{
	return remove(path);
}

static int tear_down(void **state)
{
	return nftw(top, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

__attribute__((format(printf, 2, 3))) static void put(const char *path, const char *format, ...)
{
	char folder[PATH_MAX];
	for (const char *slash = path; (slash = strchr(slash + 1, '/')) != NULL;) {
		(void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
		(void)mkdir(folder, 0700);
	}
	FILE *const file = fopen(path, "we");
	va_list args;
	assert_non_null(file);
	va_start(args, format);
	(void)vfprintf(file, format, args);
	va_end(args);
	assert_int_equal(fclose(file), 0);
}

static size_t find_limit(void)
{
	struct cgroup group;
	cgroup_find(&group, top);
	return cgroup_limit(&group);
}

static void a_service_has_the_lowest_limit_above_it(void **state)
{
	struct cgroup group;
	put("cgroup", "0::/system.slice/clog\\x2dd.service\n");
	put("mountinfo", "22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" UNIFIED, "/", top);
	put(SERVICE "memory.max", "max\n");
	put(SERVICE "memory.high", "max\n");
	assert_int_equal(find_limit(), 0);
	put("sys fs/system.slice/memory.max", "900\n");
	assert_int_equal(find_limit(), 900);
	put(SERVICE "memory.max", "800\n");
	assert_int_equal(find_limit(), 800);
	put(SERVICE "memory.high", "700\n");
	put("memory.max", "1\n");
	assert_int_equal(find_limit(), 700);
	put(SERVICE "memory.stat", "anon 1\nsockets 2\nsock 12288\nshmem 3\n");
	cgroup_find(&group, top);
	assert_int_equal(cgroup_socket_size(&group), 12288);
}

static void a_container_sees_only_its_own_group(void **state)
{
	put("sys fs/memory.max", "500\n");
	put("cgroup", "0::/\n");
	put("mountinfo", UNIFIED, "/", top);
	assert_int_equal(find_limit(), 500);
	put("cgroup", "0::/docker/abc\n");
	put("mountinfo", UNIFIED, "/docker/abc", top);
	assert_int_equal(find_limit(), 500);
	put("cgroup", "0::/docker/abcd\n");
	assert_int_equal(find_limit(), 0);
}

static void version_1_has_the_memory_if_both_are_there(void **state)
{
	put("cgroup", "5:cpu,cpuacct:/other\n4:blkio,memory:/docker/abc\n0::/\n");
	put("mountinfo",
	    UNIFIED "31 23 0:27 /docker/abc %s/memory rw - cgroup cgroup rw,blkio,memory\n"
	            "32 23 0:28 / %s/cpu rw - cgroup cgroup rw,cpu,cpuacct\n",
	    "/", top, top, top);
	put("sys fs/memory.max", "1\n");
	put("memory/memory.stat", "rss 5\nhierarchical_memory_limit 9223372036854771712\n");
	assert_int_equal(find_limit(), 0);
	put("memory/memory.stat", "rss 5\nhierarchical_memory_limit 134217728\nhierarchical_memsw_limit 1\n");
	assert_int_equal(find_limit(), 134217728);
}

static void without_the_files_there_is_no_limit(void **state)
{
	assert_int_equal(find_limit(), 0);
	put("cgroup", "nonsense\n0::/\n");
	put("mountinfo", "1 - cgroup2 \n");
	assert_int_equal(find_limit(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_service_has_the_lowest_limit_above_it),
		TEST(a_container_sees_only_its_own_group),
		TEST(version_1_has_the_memory_if_both_are_there),
		TEST(without_the_files_there_is_no_limit),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
