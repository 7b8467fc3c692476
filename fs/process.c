#include "fs/process.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define PATH_SIZE 48u
#define GUESS_COUNT 256u
#define STAT_SIZE 2048u
#define STAT_FLAGS 9         /* the fields of /proc/PID/stat, counted from 1 */
#define STAT_START_TIME 22
#define STAT_EXIT_CODE 52    /* shown as 0 to those who may not trace the process */
#define FLAG_EXITING 0x4u    /* the kernel's PF_EXITING */
#define FLAG_SIGNALED 0x400u /* the kernel's PF_SIGNALED: a signal has ended this thread */
#define DESCRIPTORS_MAX 1024U /* of a process, that are searched for a file */
#define ANCESTORS_MAX 64U

/* The kernel's struct pidfd_info, which older headers lack. */
struct exit_info {
	uint64_t mask;
	uint64_t cgroup;
	uint32_t ids[11];
	int32_t status;
};
#define EXIT_INFO_GET _IOWR(0xFF, 11, struct exit_info)
#define EXIT_INFO_STATUS 8U /* in the mask */

static const char *path_of(pid_t pid, const char *name, char path[static PATH_SIZE])
{
	snprintf(path, PATH_SIZE, "/proc/%d/%s", (int)pid, name);
	return path;
}

/* Reads the beginning of a file, and puts a NUL after it. Returns the bytes read; 0 if there is no such file. */
static size_t read_file(pid_t pid, const char *name, char *text, size_t size)
{
	char path[PATH_SIZE];
	const int fd = open(path_of(pid, name, path), O_RDONLY | O_CLOEXEC);
	const ssize_t got = fd < 0 ? 0 : read(fd, text, size - 1);
	if (fd >= 0)
		close(fd);
	text[got > 0 ? got : 0] = '\0';
	return got > 0 ? (size_t)got : 0;
}

/* Gives the number in a line of status. The file has no bound on its size: it lists the process's groups. */
static bool read_status(pid_t pid, const char *label, int base, unsigned long long *value)
{
	char path[PATH_SIZE], piece[256];
	bool found = false;
	FILE *const file = fopen(path_of(pid, "status", path), "re");
	if (file == NULL)
		return false;
	while (!found && fgets(piece, sizeof piece, file) != NULL)
		found = strncmp(piece, label, strlen(label)) == 0;
	fclose(file);
	*value = found ? strtoull(piece + strlen(label), NULL, base) : 0;
	return found;
}

/* Gives a field of stat after the second, which is a name and may contain anything. 0 if there is none. */
static unsigned long read_stat(pid_t pid, int field)
{
	char text[STAT_SIZE];
	read_file(pid, "stat", text, sizeof text);
	const char *at = strrchr(text, ')');
	for (int before = 2; before < field && at != NULL; before++)
		at = strchr(at + 1, ' ');
	return at != NULL ? strtoul(at, NULL, 10) : 0;
}

bool process_is_hidden(pid_t caller)
{
	char text[2];
	return caller != 0 && read_file(caller, "comm", text, sizeof text) == 0;
}

static bool has_thread(pid_t process, pid_t thread)
{
	return tgkill(process, thread, 0) == 0 || errno == EPERM;
}

pid_t process_of(pid_t caller)
{
	/* Checking a guess is far faster than /proc, which a worker would have us read for every record. */
	static _Thread_local pid_t guesses[GUESS_COUNT];
	pid_t *const guess = &guesses[(size_t)caller % GUESS_COUNT];
	unsigned long long id;
	if (*guess == 0 || !has_thread(*guess, caller))
		*guess = !has_thread(caller, caller) && read_status(caller, "Tgid:", 10, &id) ? (pid_t)id : caller;
	return *guess;
}

bool process_is_running(pid_t pid)
{
	return kill(pid, 0) == 0 || errno != ESRCH;
}

uint64_t process_start_ticks(pid_t pid)
{
	return read_stat(pid, STAT_START_TIME);
}

uint64_t process_ticks_now(void)
{
	struct timespec now;
	const uint64_t rate = (uint64_t)sysconf(_SC_CLK_TCK);
	clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * rate + (uint64_t)now.tv_nsec * rate / 1000000000u;
}

bool process_is_dying(pid_t caller)
{
	unsigned long long pending;
	/* The kernel turns every fatal signal into a SIGKILL for each thread. */
	return read_status(caller, "SigPnd:", 16, &pending) && (pending & 1u << (SIGKILL - 1)) != 0;
}

static bool may_trace(pid_t pid)
{
	char path[PATH_SIZE], target[1];
	return readlink(path_of(pid, "cwd", path), target, sizeof target) >= 0;
}

bool process_is_exiting(pid_t caller)
{
	unsigned long long size;
	/* A process that ends loses its memory before its files. Of any other, stat must not be read: during execve(2),
	 * which closes files, that waits for the process while the process waits for us. */
	return !read_status(caller, "VmSize:", 10, &size) && (read_stat(caller, STAT_FLAGS) & FLAG_EXITING) != 0;
}

bool process_was_killed(pid_t caller)
{
	if (!process_is_exiting(caller))
		return false;
	if (may_trace(caller))
		return (read_stat(caller, STAT_EXIT_CODE) & 0x7f) != 0;
	/* exit(3) ends all other threads by a signal, too. The main thread stays until the last has gone; if another
	 * one has called exit, this errs on the safe side. */
	return (read_stat(caller, STAT_FLAGS) & read_stat(process_of(caller), STAT_FLAGS) & FLAG_SIGNALED) != 0;
}

bool process_runs(pid_t caller, const char *const programs[])
{
	char text[256];
	const size_t size = read_file(caller, "cmdline", text, sizeof text);
	const char *const slash = strrchr(text, '/');
	const char *name = slash != NULL ? slash + 1 : text;
	if (strcmp(name, "busybox") == 0 && strlen(text) + 1 < size)
		name = text + strlen(text) + 1;
	for (; *programs != NULL; programs++)
		if (strcmp(name, *programs) == 0)
			return true;
	return false;
}

uint64_t process_command(pid_t caller)
{
	char text[256];
	const size_t size = read_file(caller, "cmdline", text, sizeof text);
	uint64_t hash = 0;
	for (size_t i = 0; i < size; i++)
		hash = hash * 1099511628211u + (unsigned char)text[i];
	return size == 0 ? 0 : hash << 1 | 1;
}

bool process_file_limit(pid_t caller, rlim_t *limit)
{
	static const char label[] = "\nMax file size";
	struct rlimit both;
	char text[512], *end; /* it is in the third line */
	if (caller == 0)
		return false;
	/* Faster, but only for root and the caller's own user. */
	if (prlimit(caller, RLIMIT_FSIZE, NULL, &both) == 0) {
		*limit = both.rlim_cur;
		return true;
	}
	read_file(caller, "limits", text, sizeof text);
	const char *const line = strstr(text, label);
	if (line == NULL)
		return false;
	const rlim_t bytes = strtoull(line + strlen(label), &end, 10);
	*limit = end != line + strlen(label) ? bytes : RLIM_INFINITY; /* "unlimited" */
	return true;
}

/* Only reads the link: to follow it would be a request to the mount. */
static enum process_answer links_to(int folder, const char *link, const void *wanted)
{
	const char *const name = wanted;
	char target[PATH_MAX];
	const ssize_t size = readlinkat(folder, link, target, sizeof target - 1);
	if (size < 0)
		return errno == ENOENT ? PROCESS_NO : PROCESS_UNKNOWN;
	target[size] = '\0';
	const char *const slash = strrchr(target, '/');
	/* " (deleted)" may follow. */
	return slash != NULL && strncmp(slash + 1, name, strlen(name)) == 0 ? PROCESS_YES : PROCESS_NO;
}

/* Linux shows the inode number since 5.14. */
static enum process_answer describes_writer(int folder, const char *entry, const void *inode)
{
	char text[256];
	const int fd = openat(folder, entry, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? PROCESS_NO : PROCESS_UNKNOWN;
	const ssize_t size = read(fd, text, sizeof text - 1);
	close(fd);
	text[size > 0 ? size : 0] = '\0';
	const char *const flags = strstr(text, "\nflags:"), *const number = strstr(text, "\nino:");
	if (flags == NULL || number == NULL)
		return PROCESS_UNKNOWN;
	const bool writes = (strtoul(flags + strlen("\nflags:"), NULL, 8) & O_ACCMODE) != O_RDONLY;
	return writes && strtoull(number + strlen("\nino:"), NULL, 10) == *(const uint64_t *)inode ? PROCESS_YES
	                                                                                           : PROCESS_NO;
}

/* Tests the caller's descriptors, in its folder fd or fdinfo, until one gives another answer than no. */
static enum process_answer search(pid_t caller, const char *name,
                                  enum process_answer (*test)(int folder, const char *entry, const void *wanted),
                                  const void *wanted)
{
	char path[PATH_SIZE];
	DIR *const folder = opendir(path_of(caller, name, path));
	if (folder == NULL)
		return PROCESS_UNKNOWN;
	enum process_answer answer = PROCESS_NO;
	unsigned count = 0;
	for (const struct dirent *entry; answer == PROCESS_NO && (entry = readdir(folder)) != NULL;)
		if (entry->d_name[0] != '.')
			answer = ++count > DESCRIPTORS_MAX ? PROCESS_UNKNOWN
			                                   : test(dirfd(folder), entry->d_name, wanted);
	closedir(folder);
	return answer;
}

enum process_answer process_has_open(pid_t caller, const char *name)
{
	return search(caller, "fd", links_to, name);
}

enum process_answer process_writes_to(pid_t caller, uint64_t inode)
{
	return search(caller, "fdinfo", describes_writer, &inode);
}

bool process_has_open_as(pid_t caller, int fd, const char *name)
{
	char path[PATH_SIZE];
	snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)caller, fd);
	return links_to(AT_FDCWD, path, name) == PROCESS_YES;
}

pid_t process_child_towards(pid_t ancestor, pid_t caller)
{
	unsigned long long parent;
	pid_t pid = process_of(caller);
	for (unsigned step = 0; step < ANCESTORS_MAX && read_status(pid, "PPid:", 10, &parent); step++) {
		if ((pid_t)parent == ancestor)
			return pid;
		pid = (pid_t)parent;
	}
	return 0;
}

bool process_has_children(pid_t pid)
{
	char path[PATH_SIZE], name[sizeof "task/2147483647/children"], text[2];
	bool found = false;
	DIR *const threads = opendir(path_of(pid, "task", path));
	if (threads == NULL)
		return false;
	for (const struct dirent *entry; !found && (entry = readdir(threads)) != NULL;) {
		snprintf(name, sizeof name, "task/%.10s/children", entry->d_name);
		found = entry->d_name[0] != '.' && read_file(pid, name, text, sizeof text) > 0;
	}
	closedir(threads);
	return found;
}

bool process_exit_status(pid_t caller, int *status)
{
	const bool shown = may_trace(caller);
	*status = shown ? (int)read_stat(caller, STAT_EXIT_CODE) : SIGKILL;
	return shown || process_was_killed(caller);
}

int process_watch(pid_t pid)
{
	return (int)syscall(SYS_pidfd_open, pid, 0);
}

enum process_answer process_watched_status(int fd, int *status)
{
	struct exit_info info = {.mask = EXIT_INFO_STATUS};
	if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 0)
		return PROCESS_NO;
	if (ioctl(fd, EXIT_INFO_GET, &info) != 0)
		return PROCESS_UNKNOWN;
	*status = info.status;
	return info.mask & EXIT_INFO_STATUS ? PROCESS_YES : PROCESS_NO;
}
