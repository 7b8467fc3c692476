#include "fs/caller/probe.h"

#include "base/parse/parse.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define PATH_SIZE 64U
#define STAT_SIZE 2048U
#define STAT_FLAGS 9         /* the fields of /proc/PID/stat, counted from 1 */
#define STAT_EXIT_CODE 52    /* reads as 0 without the right to trace the process */
#define FLAG_FORKED 0x40U    /* the kernel's PF_FORKNOEXEC */
#define FLAG_SIGNALED 0x400U /* the kernel's PF_SIGNALED: a signal has ended this thread */
#define AWAKE_TRIES 2000U
#define AWAKE_PAUSE_US 1000U
#define DESCRIPTORS_MAX 1024U /* a search for an open file gives up after this many descriptors */

/* Returns a numeric field of /proc/PID/stat, or 0 if it is missing. */
static unsigned long read_stat(pid_t pid, int field)
{
	char text[STAT_SIZE];
	process_read(pid, "stat", text, sizeof text);
	return (unsigned long)parse_stat_field(text, field);
}

/* Reads a symbolic link in /proc/PID. Following it could send a request to our own mount. Returns 0 or -errno. */
static int read_link(pid_t pid, const char *folder, const char *name, char target[static PATH_MAX])
{
	char path[PATH_SIZE];
	snprintf(path, sizeof path, "/proc/%d/%s%.16s", (int)pid, folder, name);
	const ssize_t size = readlink(path, target, PATH_MAX - 1);
	target[size > 0 ? size : 0] = '\0';
	return size < 0 ? -errno : 0;
}

static void find_program(struct process_facts *facts)
{
	char text[256];
	const size_t size = process_read(facts->caller, "cmdline", text, sizeof text);
	const char *const slash = strrchr(text, '/');
	const char *name = slash != NULL ? slash + 1 : text;
	uint64_t hash = 0;
	if (programs_have(name, PROGRAM_HAS_APPLETS) && strlen(text) + 1 < size)
		name = text + strlen(text) + 1;
	memcpy(facts->program, name, strnlen(name, sizeof facts->program - 1));
	for (size_t i = 0; i < size; i++)
		hash = hash * 1099511628211U + (unsigned char)text[i];
	facts->command = size == 0 ? 0 : hash << 1 | 1;
}

static void find_exit(struct process_facts *facts)
{
	char target[PATH_MAX];
	const pid_t caller = facts->caller;
	const bool may_trace = read_link(caller, "", "cwd", target) == 0;
	const unsigned long flags = read_stat(caller_process(caller), STAT_FLAGS); /* of the main thread */
	/* exit(3) also ends the other threads by a signal, so check the main thread too, which stays until the last has
	 * gone. If another thread has called exit, this errs on the safe side and reports a kill. */
	if (may_trace)
		facts->exit_status = (int)read_stat(caller, STAT_EXIT_CODE);
	else if (read_stat(caller, STAT_FLAGS) & flags & FLAG_SIGNALED)
		facts->exit_status = SIGKILL;
	facts->has_executed = flags != 0 && !(flags & FLAG_FORKED);
	facts->killed = facts->exit_status > 0 && (facts->exit_status & 0x7f) != 0;
}

/* Whether this descriptor of the caller has the question's inode open for writing. Needs Linux 5.14. */
static enum guess_answer writes_to(const struct probe_question *question, const char *descriptor)
{
	char name[PATH_SIZE], text[256];
	snprintf(name, sizeof name, "fdinfo/%.16s", descriptor);
	errno = 0;
	if (process_read(question->caller, name, text, sizeof text) == 0 && errno == ENOENT)
		return GUESS_NO;
	const char *const flags = strstr(text, "\nflags:"), *const number = strstr(text, "\nino:");
	if (flags == NULL || number == NULL)
		return GUESS_UNKNOWN;
	const bool writes = (strtoul(flags + strlen("\nflags:"), NULL, 8) & O_ACCMODE) != O_RDONLY;
	const uint64_t inode = strtoull(number + strlen("\nino:"), NULL, 10);
	const uint64_t *const former = question->former_inodes;
	const bool is_former = inode != 0 && (inode == former[0] || inode == former[1]);
	return writes && (inode == question->inode || is_former) ? GUESS_YES : GUESS_NO;
}

static enum guess_answer is_wanted(const struct probe_question *question, const char *descriptor)
{
	char target[PATH_MAX];
	const int rc = read_link(question->caller, "fd/", descriptor, target);
	const char *const slash = strrchr(target, '/');
	/* No path: skip epoll and the like, whose fdinfo can block so that not even SIGKILL ends the read. */
	if (rc == -ENOENT || (rc == 0 && slash == NULL))
		return GUESS_NO;
	if (question->inode != 0)
		return writes_to(question, descriptor);
	if (slash == NULL)
		return GUESS_UNKNOWN;
	/* Compare only a prefix: the kernel may append " (deleted)". */
	return strncmp(slash + 1, question->name, strlen(question->name)) == 0 ? GUESS_YES : GUESS_NO;
}

/* Whether the caller has the file in question open. Tests its descriptors until one answers yes or unknown. */
static enum guess_answer search(const struct probe_question *question)
{
	char path[PATH_SIZE];
	snprintf(path, sizeof path, "/proc/%d/%s", (int)question->caller, question->inode != 0 ? "fdinfo" : "fd");
	DIR *const folder = opendir(path);
	if (folder == NULL)
		return GUESS_UNKNOWN;
	enum guess_answer answer = GUESS_NO;
	unsigned count = 0;
	for (const struct dirent *entry; answer == GUESS_NO && (entry = readdir(folder)) != NULL;)
		if (entry->d_name[0] != '.')
			answer = ++count > DESCRIPTORS_MAX ? GUESS_UNKNOWN : is_wanted(question, entry->d_name);
	closedir(folder);
	return answer;
}

/* Counts the caller's open descriptors. Their number is the size of /proc/PID/fd, which any user may stat. */
static void count_descriptors(struct process_facts *facts)
{
	char path[PATH_SIZE], target[PATH_MAX];
	struct stat attr;
	if (read_link(facts->caller, "", "cwd", target) == -EACCES)
		facts->shows_files = GUESS_NO;
	snprintf(path, sizeof path, "/proc/%d/fd", (int)facts->caller);
	if (stat(path, &attr) == 0)
		facts->descriptors = (uint32_t)attr.st_size;
}

static bool only_looks(long number, const unsigned long arguments[static 3])
{
	static const long looking[] = {
		SYS_newfstatat, SYS_statx,    SYS_faccessat, SYS_faccessat2, SYS_unlinkat,
		SYS_truncate,   SYS_fchmodat, SYS_utimensat,
#ifdef SYS_stat
		SYS_stat,       SYS_lstat,    SYS_access,    SYS_unlink,     SYS_chmod,
#endif
	};
	for (size_t i = 0; i < sizeof looking / sizeof looking[0]; i++)
		if (number == looking[i])
			return true;
#ifdef SYS_open
	if (number == SYS_open)
		return (arguments[1] & O_EXCL) == 0;
#endif
	return number == SYS_openat && (arguments[2] & O_EXCL) == 0;
}

/* Classifies the caller's current system call from /proc/PID/syscall. That needs the right to trace the caller. */
static void find_call(struct process_facts *facts)
{
	const pid_t caller = facts->caller;
	char text[256], *at;
	facts->has_call = true;
	/* The file says "running" until the caller, which has sent its request, has gone to sleep. */
	for (unsigned tries = 0; process_read(caller, "syscall", text, sizeof text) > 0 && text[0] == 'r'; tries++)
		if (tries == AWAKE_TRIES || usleep(AWAKE_PAUSE_US) != 0)
			return;
	const long number = strtol(text, &at, 10);
	unsigned long arguments[3];
	for (size_t i = 0; i < 3; i++)
		arguments[i] = strtoul(at, &at, 16);
	facts->only_looks = only_looks(number, arguments);
	if (text[0] != '\0')
		facts->splices = number == SYS_splice || number == SYS_sendfile ? GUESS_YES : GUESS_NO;
}

static int run(const void *data, size_t size, struct buffer *answer)
{
	const struct probe_question *const question = data;
	struct process_facts facts = process_no_facts(question->caller);
	facts.has_start = question->start;
	process_name(facts.caller, facts.name);
	find_program(&facts);
	/* A caller without a command line may be in execve(2), holding a lock that would block the reads below. */
	if (facts.command == 0) {
		if (caller_is_exiting(facts.caller))
			find_exit(&facts);
		return buffer_add(answer, &facts, sizeof facts);
	}
	if (question->name[0] == '\0')
		facts.is_fork = (read_stat(facts.caller, STAT_FLAGS) & FLAG_FORKED) != 0;
	if (question->call)
		find_call(&facts);
	if (question->start)
		facts.start_ticks = read_stat(caller_process(facts.caller), PARSE_STAT_START_TIME);
	if (question->inode != 0 || question->name[0] != '\0')
		facts.has_file = search(question);
	if (question->inode != 0 && facts.has_file != GUESS_UNKNOWN)
		facts.shows_files = GUESS_YES;
	else if (question->name[0] == '\0')
		count_descriptors(&facts);
	facts.has_file_as_output = question->name[0] != '\0' && is_wanted(question, "1") == GUESS_YES;
	return buffer_add(answer, &facts, sizeof facts);
}

ERRAND_KIND(probe_caller, PROBE_DEADLINE_MS, run);

const struct errand_kind *probe_kind(void)
{
	return &probe_caller;
}
