/* caller: the facts about a process that the event loop can read without blocking. */
#include "base/observe/observe.h"
#include "fs/caller/process.h"
#include "fs/caveats.h"
#include "fs/private.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define PROCESS_GUESSES 256U
#define GROUPS 64       /* supplementary groups that fit on the stack; most users have fewer */
#define MEMBER_MS 1000U /* how long a process's membership in a group is cached */
/* Reading a writer's file size limit takes a tenth of clogd's time for a write, so "no limit" is cached this long. Only
 * a shell is likely to set a limit between two writes, and its limits are multiples of SHELL_LIMIT. */
#define UNLIMITED_MS 100U
#define SHELL_LIMIT 512U

/* The kernel's struct pidfd_info, which older headers lack. */
struct exit_info {
	uint64_t mask;
	uint64_t cgroup;
	uint32_t ids[11];
	int32_t status;
};
#define EXIT_INFO_GET _IOWR(0xFF, 11, struct exit_info)
#define EXIT_INFO_STATUS 8U /* the bit in exit_info.mask for the exit status */

bool caller_is_hidden(pid_t caller)
{
	char name[CALLER_NAME_SIZE];
	const bool hidden = caller != 0 && !process_name(caller, name);
	if (hidden && caller_is_running(caller))
		caveats_note_hidden();
	return hidden;
}

static bool has_thread(pid_t process, pid_t thread)
{
	return tgkill(process, thread, 0) == 0 || errno == EPERM;
}

pid_t caller_process(pid_t caller)
{
	/* Cache each thread's process id: verifying it is far faster than reading /proc for each record of a worker. */
	static thread_local pid_t guesses[PROCESS_GUESSES];
	pid_t *const guess = &guesses[(size_t)caller % PROCESS_GUESSES];
	struct process_status status;
	if (*guess == 0 || !has_thread(*guess, caller))
		*guess = !has_thread(caller, caller) && process_status(caller, &status) ? status.process : caller;
	return *guess;
}

bool caller_is_running(pid_t pid)
{
	return kill(pid, 0) == 0 || errno != ESRCH;
}

uint64_t caller_ticks_now(void)
{
	struct timespec now;
	const uint64_t rate = (uint64_t)sysconf(_SC_CLK_TCK);
	clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * rate + (uint64_t)now.tv_nsec * rate / 1000000000u;
}

bool caller_is_dying(pid_t caller)
{
	struct process_status status;
	/* The kernel turns every fatal signal into a SIGKILL for each thread. */
	return process_status_now(caller, &status) && (status.pending & PROCESS_SIGNAL(SIGKILL)) != 0;
}

uint64_t caller_sleeps(pid_t caller)
{
	struct process_status status;
	const bool rests = process_status_now(caller, &status) ? status.rests : !caller_is_running(caller);
	return rests ? CALLER_AT_REST : status.sleeps;
}

bool caller_is_exiting(pid_t caller)
{
	struct process_status status;
	/* An exiting process releases its memory before it closes its files. A kernel thread has no memory either, but
	 * only kernel threads can ignore SIGKILL. */
	return process_status(caller, &status) && !status.has_memory && (status.ignored & PROCESS_SIGNAL(SIGKILL)) == 0;
}

/* Reads the caller's soft limit on file size (ulimit -f). Returns false if it cannot be read. */
static bool find_limit(pid_t caller, rlim_t *limit)
{
	static const char label[] = "\nMax file size";
	struct rlimit both;
	char text[512], *end; /* the limit is in the third line of /proc/PID/limits */
	/* prlimit is faster than /proc, but works only if we are root or the caller's own user. */
	if (prlimit(caller, RLIMIT_FSIZE, NULL, &both) == 0) {
		*limit = both.rlim_cur;
		return true;
	}
	process_read(caller, "limits", text, sizeof text);
	const char *const line = strstr(text, label);
	if (line == NULL)
		return false;
	const rlim_t bytes = strtoull(line + strlen(label), &end, 10);
	*limit = end != line + strlen(label) ? bytes : RLIM_INFINITY; /* "unlimited" */
	return true;
}

bool caller_is_limited_to(struct callers *callers, pid_t caller, uint64_t end, uint64_t now_ms)
{
	struct caller_unlimited *const known = &callers->unlimited[(size_t)caller % CALLER_UNLIMITED];
	rlim_t limit = RLIM_INFINITY;
	if (caller == 0 || (known->pid == caller && now_ms < known->until_ms && end % SHELL_LIMIT != 0))
		return false;
	if (!find_limit(caller, &limit) && !callers->told_hidden && caller_is_running(caller)) {
		callers->told_hidden = true;
		caveats_note_hidden();
		observe_event(OBSERVE_WARNING, "process_hidden", OBSERVE_NUMBER("pid", (uint64_t)caller),
		              OBSERVE_TEXT("effect", "cannot read the writer's file size limit (ulimit -f), so "
		                                     "clogd cannot detect records that were cut short by it"));
	}
	if (limit == RLIM_INFINITY)
		*known = (struct caller_unlimited){.pid = caller, .until_ms = now_ms + UNLIMITED_MS};
	return end == limit;
}

static bool contains(const gid_t *groups, int count, gid_t group)
{
	for (int i = 0; i < count; i++)
		if (groups[i] == group)
			return true;
	return false;
}

static bool has_group(fuse_req_t req, gid_t group)
{
	gid_t some[GROUPS];
	const int count = fuse_req_getgroups(req, GROUPS, some);
	if (count <= GROUPS)
		return contains(some, count, group);
	gid_t *const all = calloc((size_t)count, sizeof *all);
	if (all == NULL)
		return false;
	const int found = fuse_req_getgroups(req, count, all);
	const bool is_in = contains(all, found < count ? found : count, group);
	free(all);
	return is_in;
}

/* Caches "yes", because one open checks several times and /proc is slow. If the caller leaves the group meanwhile, the
 * kernel's own permission check stops it. "No" is not cached, since the caller may join the group. */
bool caller_is_in_group(struct callers *callers, fuse_req_t req, gid_t group, uint64_t now_ms)
{
	const struct fuse_ctx *const ctx = fuse_req_ctx(req);
	struct caller_member *const known = &callers->members[(size_t)ctx->pid % CALLER_MEMBERS];
	if (known->pid == ctx->pid && known->uid == ctx->uid && known->gid == ctx->gid && now_ms < known->until_ms)
		return true;
	if (!has_group(req, group))
		return false;
	*known = (struct caller_member){ctx->pid, ctx->uid, ctx->gid, now_ms + MEMBER_MS};
	return true;
}

bool caller_is_named(pid_t caller, const char *name)
{
	char own[CALLER_NAME_SIZE];
	process_name(caller, own);
	return strcmp(own, name) == 0;
}

pid_t caller_child_towards(pid_t ancestor, pid_t caller)
{
	struct process_status status;
	pid_t pid = caller_process(caller);
	for (unsigned step = 0; step < PROCESS_ANCESTORS_MAX && process_status(pid, &status); step++) {
		if (status.parent == ancestor)
			return pid;
		pid = status.parent;
	}
	return 0;
}

bool caller_has_children(pid_t pid)
{
	char path[sizeof "/proc/2147483647/task"], name[sizeof "task/2147483647/children"], text[2];
	bool found = false;
	snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
	DIR *const threads = opendir(path);
	if (threads == NULL)
		return false;
	for (const struct dirent *entry; !found && (entry = readdir(threads)) != NULL;) {
		snprintf(name, sizeof name, "task/%.10s/children", entry->d_name);
		found = entry->d_name[0] != '.' && process_read(pid, name, text, sizeof text) > 0;
	}
	closedir(threads);
	return found;
}

int caller_watch(pid_t pid)
{
	return (int)syscall(SYS_pidfd_open, pid, 0);
}

enum guess_answer caller_watched_status(int fd, int *status)
{
	struct exit_info info = {.mask = EXIT_INFO_STATUS};
	if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) == 0)
		return GUESS_NO;
	if (ioctl(fd, EXIT_INFO_GET, &info) != 0)
		return GUESS_UNKNOWN;
	*status = info.status;
	return info.mask & EXIT_INFO_STATUS ? GUESS_YES : GUESS_NO;
}
