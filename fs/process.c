#include "fs/process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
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
	/* A process that ends loses its memory before its files. Of any other, stat must not be read: during execve(2), which
	 * closes files, that waits for the process while the process waits for us. */
	return !read_status(caller, "VmSize:", 10, &size) && (read_stat(caller, STAT_FLAGS) & FLAG_EXITING) != 0;
}

bool process_was_killed(pid_t caller)
{
	if (!process_is_exiting(caller))
		return false;
	if (may_trace(caller))
		return (read_stat(caller, STAT_EXIT_CODE) & 0x7f) != 0;
	/* exit(3) ends all other threads by a signal, too. The main thread stays until the last has gone; if another one has called
	 * exit, this errs on the safe side. */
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
