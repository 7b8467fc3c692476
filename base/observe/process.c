/* process: the kernel's figures about this process, under their standard Prometheus names. Nothing here waits for a
 * disk. */
#include "base/observe/metrics.h"

#include "base/clock/clock.h"
#include "base/parse/parse.h"
#include "base/pool/ceiling.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define MEMORY_FRESH_NS 1000000000U /* how long a measurement of the memory is reused */

/* Reads the beginning of a small file. Gives false when it cannot be read. */
static bool read_file(const char *path, char *text, size_t size)
{
	const int file = open(path, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return false;
	const ssize_t got = read(file, text, size - 1);
	close(file);
	text[got > 0 ? got : 0] = '\0';
	return got > 0;
}

/* When the process started, in seconds since 1970; 0: unknown. Cached, so that setting the clock does not change it. */
static double start_time(void)
{
	static double start_s;
	char text[1024];
	struct timespec now, up;
	if (start_s > 0 || !read_file("/proc/self/stat", text, sizeof text))
		return start_s;
	const uint64_t ticks = parse_stat_field(text, PARSE_STAT_START_TIME);
	if (ticks == 0)
		return 0;
	clock_gettime(CLOCK_REALTIME, &now);
	clock_gettime(CLOCK_BOOTTIME, &up);
	start_s = (double)(now.tv_sec - up.tv_sec) + (double)(now.tv_nsec - up.tv_nsec) / 1e9 +
	          (double)ticks / (double)sysconf(_SC_CLK_TCK);
	return start_s;
}

/* The number of this process's open descriptors; 0: unknown. */
static double open_files(void)
{
	static const char path[] = "/proc/self/fd";
	struct stat stat_;
	double count = 0;
	if (stat(path, &stat_) == 0 && stat_.st_size > 0)
		return (double)stat_.st_size; /* since Linux 6.2 */
	DIR *const folder = opendir(path);
	if (folder == NULL)
		return 0;
	while (readdir(folder) != NULL)
		count++;
	closedir(folder);
	return count - 3; /* ".", ".." and the folder itself */
}

uint64_t observe_memory_size(void)
{
	static uint64_t size, due_ns;
	char text[128];
	unsigned long long resident_pages, file_pages;
	const uint64_t now_ns = clock_ns(CLOCK_MONOTONIC);
	if (now_ns < due_ns)
		return size;
	due_ns = now_ns + MEMORY_FRESH_NS;
	size = ceiling_used();
	if (size == 0 && read_file("/proc/self/statm", text, sizeof text) &&
	    sscanf(text, "%*u %llu %llu", &resident_pages, &file_pages) == 2 && file_pages < resident_pages)
		size = (resident_pages - file_pages) * (uint64_t)sysconf(_SC_PAGESIZE);
	return size;
}

size_t process_gauges(struct observe_gauge gauges[PROCESS_GAUGES_MAX])
{
	char text[128];
	unsigned long long virtual_pages, resident_pages;
	struct rlimit limit;
	struct timespec used;
	size_t count = 0;
	const double start_s = start_time(), files = open_files(), page_size = (double)sysconf(_SC_PAGESIZE);
	if (start_s > 0)
		gauges[count++] = (struct observe_gauge){"process_start_time_seconds", start_s};
	if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0)
		gauges[count++] = (struct observe_gauge){"process_cpu_seconds_total",
		                                         (double)used.tv_sec + (double)used.tv_nsec / 1e9};
	if (read_file("/proc/self/statm", text, sizeof text) &&
	    sscanf(text, "%llu %llu", &virtual_pages, &resident_pages) == 2) {
		gauges[count++] = (struct observe_gauge){"process_virtual_memory_bytes",
		                                         (double)virtual_pages * page_size};
		gauges[count++] = (struct observe_gauge){"process_resident_memory_bytes",
		                                         (double)resident_pages * page_size};
	}
	if (files > 0)
		gauges[count++] = (struct observe_gauge){"process_open_fds", files};
	if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
		gauges[count++] = (struct observe_gauge){"process_max_fds", (double)limit.rlim_cur};
	return count;
}
