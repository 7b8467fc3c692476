#include "fs/caller/process.h"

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
#include <uv.h>

#define PATH_SIZE 48u
#define GUESS_COUNT 256u
#define KNOWN_SETS 256U
#define KNOWN_WAYS 8U  /* callers in a set */
#define KNOWN_MS 1000U /* for which facts are trusted: an id may be given to another process */
#define SIGNAL(number) (UINT64_C(1) << ((number)-1))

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

size_t process_read(pid_t pid, const char *name, char *text, size_t size)
{
	char path[PATH_SIZE];
	const int fd = open(path_of(pid, name, path), O_RDONLY | O_CLOEXEC);
	const ssize_t got = fd < 0 ? 0 : read(fd, text, size - 1);
	if (fd >= 0)
		close(fd);
	text[got > 0 ? got : 0] = '\0';
	return got > 0 ? (size_t)got : 0;
}

/* Gives the number in a line with that label, and leaves it alone at any other line. */
static bool take_number(const char *line, const char *label, int base, uint64_t *value)
{
	const bool found = strncmp(line, label, strlen(label)) == 0;
	if (found)
		*value = strtoull(line + strlen(label), NULL, base);
	return found;
}

/* The file has no bound on its size: it lists the process's groups. */
bool process_status(pid_t caller, struct process_status *status)
{
	char path[PATH_SIZE], piece[256];
	uint64_t process = 0, parent = 0, threads = 0, size;
	bool complete = false;
	*status = (struct process_status){0};
	FILE *const file = fopen(path_of(caller, "status", path), "re");
	if (file == NULL)
		return false;
	while (!complete && fgets(piece, sizeof piece, file) != NULL) {
		take_number(piece, "Tgid:", 10, &process);
		take_number(piece, "PPid:", 10, &parent);
		status->has_memory |= take_number(piece, "VmSize:", 10, &size);
		take_number(piece, "Threads:", 10, &threads);
		take_number(piece, "SigPnd:", 16, &status->pending);
		take_number(piece, "ShdPnd:", 16, &status->shared_pending);
		take_number(piece, "SigIgn:", 16, &status->ignored);
		complete = take_number(piece, "SigCgt:", 16, &status->caught);
	}
	fclose(file);
	status->process = (pid_t)process;
	status->parent = (pid_t)parent;
	status->threads = (uint32_t)threads;
	return complete;
}

bool process_is_shell(pid_t caller)
{
	struct process_status status;
	return process_status(caller, &status) && status.threads == 1 && (status.caught & SIGNAL(SIGCHLD)) != 0;
}

bool process_is_hidden(pid_t caller)
{
	char text[2];
	return caller != 0 && process_read(caller, "comm", text, sizeof text) == 0;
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
	struct process_status status;
	if (*guess == 0 || !has_thread(*guess, caller))
		*guess = !has_thread(caller, caller) && process_status(caller, &status) ? status.process : caller;
	return *guess;
}

bool process_is_running(pid_t pid)
{
	return kill(pid, 0) == 0 || errno != ESRCH;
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
	struct process_status status;
	/* The kernel turns every fatal signal into a SIGKILL for each thread. */
	return process_status(caller, &status) && (status.pending & SIGNAL(SIGKILL)) != 0;
}

bool process_is_exiting(pid_t caller)
{
	struct process_status status;
	/* A process that ends loses its memory before its files. A thread of the kernel has none either, and only that
	 * can ignore SIGKILL. */
	return process_status(caller, &status) && !status.has_memory && (status.ignored & SIGNAL(SIGKILL)) == 0;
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
	process_read(caller, "limits", text, sizeof text);
	const char *const line = strstr(text, label);
	if (line == NULL)
		return false;
	const rlim_t bytes = strtoull(line + strlen(label), &end, 10);
	*limit = end != line + strlen(label) ? bytes : RLIM_INFINITY; /* "unlimited" */
	return true;
}

pid_t process_child_towards(pid_t ancestor, pid_t caller)
{
	struct process_status status;
	pid_t pid = process_of(caller);
	for (unsigned step = 0; step < PROCESS_ANCESTORS_MAX && process_status(pid, &status); step++) {
		if (status.parent == ancestor)
			return pid;
		pid = status.parent;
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
		found = entry->d_name[0] != '.' && process_read(pid, name, text, sizeof text) > 0;
	}
	closedir(threads);
	return found;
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

/* ---- Facts ---- */

static struct process_facts known[KNOWN_SETS][KNOWN_WAYS];

/* The caller's place, or else the oldest of its set. */
static struct process_facts *place_of(pid_t caller)
{
	struct process_facts *const set = known[(size_t)caller % KNOWN_SETS], *oldest = set;
	for (struct process_facts *facts = set; facts < set + KNOWN_WAYS; facts++) {
		if (facts->caller == caller)
			return facts;
		oldest = facts->learnt_ms < oldest->learnt_ms ? facts : oldest;
	}
	return oldest;
}

void process_name(pid_t caller, char name[static PROCESS_NAME_SIZE])
{
	const size_t size = process_read(caller, "comm", name, PROCESS_NAME_SIZE);
	if (size > 0)
		name[size - 1] = '\0'; /* a newline */
}

struct process_facts process_no_facts(pid_t caller)
{
	return (struct process_facts){
		.caller = caller, .has_file = PROCESS_UNKNOWN, .shows_files = PROCESS_UNKNOWN, .exit_status = -1};
}

void process_guess(pid_t caller, struct process_facts *facts)
{
	static uint64_t count;
	*facts = process_no_facts(caller);
	process_name(caller, facts->name);
	facts->killed = process_is_exiting(caller);
	if (facts->killed || caller == 0)
		return;
	facts->command = ++count << 1; /* true ones are odd */
	/* A script's process is named after the script. */
	if (!process_is_shell(caller))
		memcpy(facts->program, facts->name, sizeof facts->program);
}

void process_learn(const struct process_facts *facts)
{
	struct process_facts *const place = place_of(facts->caller);
	const bool duplicates = place->caller == facts->caller && place->command == facts->command && place->duplicates;
	*place = *facts;
	place->duplicates = duplicates;
	place->learnt_ms = uv_hrtime() / 1000000;
}

void process_note_duplicate(pid_t caller)
{
	if (place_of(caller)->caller == caller)
		place_of(caller)->duplicates = true;
}

const struct process_facts *process_facts(pid_t caller)
{
	static struct process_facts guessed;
	if (caller != 0 && place_of(caller)->caller == caller)
		return place_of(caller);
	process_guess(caller, &guessed);
	return &guessed;
}

bool process_is_known(pid_t caller)
{
	char name[PROCESS_NAME_SIZE];
	struct process_facts *const facts = place_of(caller);
	if (facts->caller != caller)
		return false;
	process_name(caller, name);
	facts->has_file = PROCESS_UNKNOWN;
	facts->has_file_as_output = false;
	facts->descriptors = 0;
	if (facts->command == 0 || uv_hrtime() / 1000000 - facts->learnt_ms >= KNOWN_MS ||
	    strcmp(name, facts->name) != 0)
		*facts = (struct process_facts){0};
	return facts->caller != 0;
}

bool process_learn_name(pid_t caller)
{
	struct process_facts facts = process_no_facts(caller);
	process_name(caller, facts.program);
	process_learn(&facts);
	return !programs_have(facts.program, PROGRAM_HAS_APPLETS);
}

bool process_runs(pid_t caller, enum program_habit habit)
{
	return programs_have(process_facts(caller)->program, habit);
}

uint64_t process_command(pid_t caller)
{
	return process_facts(caller)->command;
}

bool process_was_killed(pid_t caller)
{
	const struct process_facts *const facts = place_of(caller);
	return caller != 0 && (facts->caller != caller || facts->killed) && process_is_exiting(caller);
}

bool process_may_have_exited(pid_t caller)
{
	const uint64_t harmless = SIGNAL(SIGCHLD) | SIGNAL(SIGCONT) | SIGNAL(SIGURG) | SIGNAL(SIGWINCH);
	struct process_status status;
	/* A fatal signal that was sent to the process stays pending. */
	return process_facts(caller)->exit_status == SIGKILL && process_status(caller, &status) &&
	       (status.shared_pending & ~harmless) == 0;
}
