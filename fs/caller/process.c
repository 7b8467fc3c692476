#include "fs/caller/process.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#define PATH_SIZE 48u
#define KNOWN_SETS 256U
#define KNOWN_WAYS 8U  /* callers in each set of the cache */
#define KNOWN_MS 1000U /* how long cached facts are trusted: a pid may be reused */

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
	const bool found = line[0] == label[0] && strncmp(line, label, strlen(label)) == 0;
	if (found)
		*value = strtoull(line + strlen(label), NULL, base);
	return found;
}

/* The file has no bound on its size: it lists the process's groups. */
bool process_status_now(pid_t caller, struct process_status *status)
{
	char path[PATH_SIZE], piece[256], buffer[4096];
	uint64_t process = 0, parent = 0, threads = 0, size;
	bool complete = false;
	*status = (struct process_status){0};
	FILE *const file = fopen(path_of(caller, "status", path), "re");
	if (file == NULL)
		return false;
	setbuffer(file, buffer, sizeof buffer);
	for (bool is_last = false; !is_last && fgets(piece, sizeof piece, file) != NULL;) {
		take_number(piece, "Tgid:", 10, &process);
		take_number(piece, "PPid:", 10, &parent);
		status->has_memory |= take_number(piece, "VmSize:", 10, &size);
		take_number(piece, "Threads:", 10, &threads);
		take_number(piece, "SigPnd:", 16, &status->pending);
		take_number(piece, "ShdPnd:", 16, &status->shared_pending);
		take_number(piece, "SigIgn:", 16, &status->ignored);
		complete |= take_number(piece, "SigCgt:", 16, &status->caught);
		is_last = take_number(piece, "voluntary_ctxt_switches:", 10, &status->sleeps);
		if (strncmp(piece, "State:\t", strlen("State:\t")) == 0)
			status->rests = strchr("SZX", piece[strlen("State:\t")]) != NULL;
	}
	fclose(file);
	status->process = (pid_t)process;
	status->parent = (pid_t)parent;
	status->threads = (uint32_t)threads;
	return complete;
}

/* ---- The caller at hand ---- */

static thread_local struct held {
	pid_t caller;
	uint64_t request;
	bool is_served, has_status;
	struct process_status status;
	char name[CALLER_NAME_SIZE]; /* empty: not read yet */
} held;

void process_hold(pid_t caller, uint64_t request)
{
	if (held.caller != caller || held.request != request)
		held = (struct held){.caller = caller, .request = request};
	held.is_served = true;
}

void process_release(void)
{
	held.is_served = false;
}

bool process_status(pid_t caller, struct process_status *status)
{
	if (!held.is_served || held.caller != caller)
		return process_status_now(caller, status);
	held.has_status = held.has_status || process_status_now(caller, &held.status);
	*status = held.status;
	return held.has_status;
}

bool process_name(pid_t caller, char name[static CALLER_NAME_SIZE])
{
	const bool is_held = held.is_served && held.caller == caller;
	if (is_held && held.name[0] != '\0') {
		memcpy(name, held.name, sizeof held.name);
		return true;
	}
	const size_t size = process_read(caller, "comm", name, CALLER_NAME_SIZE);
	if (size > 0)
		name[size - 1] = '\0'; /* a newline */
	if (is_held)
		memcpy(held.name, name, sizeof held.name);
	return size > 0;
}

/* ---- Facts ---- */

static struct process_facts known[KNOWN_SETS][KNOWN_WAYS];

/* Returns the caller's slot in the cache of facts, or else the oldest slot of its set. */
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

struct process_facts process_no_facts(pid_t caller)
{
	return (struct process_facts){.caller = caller,
	                              .has_file = GUESS_UNKNOWN,
	                              .shows_files = GUESS_UNKNOWN,
	                              .splices = GUESS_UNKNOWN,
	                              .exit_status = -1};
}

void process_guess(pid_t caller, struct process_facts *facts)
{
	static uint64_t count;
	*facts = process_no_facts(caller);
	process_name(caller, facts->name);
	facts->killed = caller_is_exiting(caller);
	if (facts->killed || caller == 0)
		return;
	facts->command = ++count << 1; /* true ones are odd */
	/* A script's process is named after the script. */
	if (!caller_is_shell(caller))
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
	char name[CALLER_NAME_SIZE];
	struct process_facts *const facts = place_of(caller);
	if (facts->caller != caller)
		return false;
	process_name(caller, name);
	facts->has_file = GUESS_UNKNOWN;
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

bool caller_was_killed(pid_t caller)
{
	const struct process_facts *const facts = place_of(caller);
	return caller != 0 && (facts->caller != caller || facts->killed) && caller_is_exiting(caller);
}

bool process_may_have_exited(pid_t caller)
{
	const uint64_t harmless = PROCESS_SIGNAL(SIGCHLD) | PROCESS_SIGNAL(SIGCONT) | PROCESS_SIGNAL(SIGURG) |
	                          PROCESS_SIGNAL(SIGWINCH);
	struct process_status status;
	/* A fatal signal that was sent to the process stays pending. */
	return process_facts(caller)->exit_status == SIGKILL && process_status_now(caller, &status) &&
	       (status.shared_pending & ~harmless) == 0;
}
