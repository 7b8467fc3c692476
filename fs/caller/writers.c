#include "fs/caller/writers.h"

#include "base/buffer/buffer.h"
#include "fs/caller/process.h"
#include "fs/private.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* Returns the index of a process among the last writer's recorded ancestors, or -1. */
static int place_of(const struct starters *starters, pid_t process)
{
	for (unsigned place = 0; place < WRITERS_STARTERS_MAX && starters->processes[place] != 0; place++)
		if (starters->processes[place] == process)
			return (int)place;
	return -1;
}

static struct starters find_starters(pid_t opener, pid_t writer)
{
	struct starters found = {0};
	struct process_status status;
	pid_t process = writer;
	for (unsigned step = 0; step < PROCESS_ANCESTORS_MAX && process != opener && process_status(process, &status);
	     step++) {
		if (step > 0) {
			const unsigned place = MIN(step, WRITERS_STARTERS_MAX) - 1;
			found.processes[place] = process;
			found.threaded |= status.threads > 1 ? 1U << place : 0;
		}
		process = status.parent;
	}
	found.reach_opener = process == opener && opener != 0;
	return found;
}

/* A shell whose open files /proc hides is probed anew: its close is judged by its command line, which exec changes. */
bool writers_open_asks(pid_t caller, bool writes)
{
	if (!writes)
		return caller_lacks_name(caller);
	return !process_is_known(caller) ||
	       (process_facts(caller)->shows_files != GUESS_YES && caller_is_shell(caller));
}

void writers_open(struct writers *writers, pid_t caller, bool writes)
{
	const pid_t process = caller_process(caller);
	*writers = (struct writers){.opener = process, .writer = process};
	if (!writes)
		return;
	writers->command = process_facts(caller)->command;
	writers->descriptors = process_facts(caller)->descriptors;
}

struct writers writers_resume(pid_t opener, pid_t writer, uint64_t command, bool has_written)
{
	return (struct writers){
		.opener = opener, .writer = writer, .command = command, .has_written = has_written, .is_shared = true};
}

void writers_wrote(struct writers *writers, struct starters *starters, pid_t caller, uint64_t table)
{
	const pid_t process = caller_process(caller), killed = starters->killed;
	if (writers->first_table == 0)
		writers->first_table = table;
	writers->is_shared = writers->is_shared || table != writers->first_table;
	writers->has_written = true;
	if (process == writers->writer && process != writers->opener)
		return;
	writers->writer = process;
	*starters = find_starters(writers->opener, process);
	/* Detect writes by orphans: the kernel reparents them only after the killed process has closed its files. */
	if (killed != 0 && (!starters->reach_opener || place_of(starters, killed) >= 0)) {
		starters->killed = killed;
		starters->interrupted = true;
	}
}

/* ---- Closes ---- */

bool writers_close_asks(const struct writers *writers, pid_t caller)
{
	if (caller_process(caller) != writers->opener)
		return false;
	const bool known = process_is_known(caller);
	if (!caller_is_shell(caller))
		return !writers->has_written;
	/* Before the first write a probe is useless if the shell is known to be redirecting, or if /proc hides its open
	 * files: it could not show that this close is the last. */
	const struct process_facts *const facts = process_facts(caller);
	return !known || writers->has_written ||
	       (facts->shows_files != GUESS_NO && (!facts->duplicates || writers->opener_closed));
}

bool writers_closed(const struct writers *writers, struct starters *starters, pid_t caller, bool trusts)
{
	if (!caller_was_killed(caller))
		return false;
	const pid_t process = caller_process(caller);
	const int place = place_of(starters, process);
	const struct guess_kill kill = {.is_opener = process == writers->opener,
	                                .is_writer = process == writers->writer,
	                                .is_starter = place >= 0,
	                                .had_threads = place >= 0 && (starters->threaded >> place & 1),
	                                .may_have_exited = process_may_have_exited(caller)};
	const enum guess_harm harm = trusts && kill.may_have_exited ? GUESS_HARMLESS : guess_kill(&kill);
	if (harm == GUESS_HARMLESS)
		return false;
	starters->interrupted = starters->interrupted || harm == GUESS_INTERRUPTS;
	if (kill.is_opener || (harm != GUESS_SPOILS && writers->opener != 0 && caller_has_children(process) &&
	                       caller_child_towards(writers->opener, process) != 0))
		starters->killed = process;
	return harm == GUESS_SPOILS;
}

static bool writer_runs(const struct writers *writers, const struct starters *starters)
{
	if (writers->writer == writers->opener)
		return false;
	for (unsigned place = 0; starters->reach_opener && place < WRITERS_STARTERS_MAX; place++)
		if (starters->processes[place] != 0 && caller_is_running(starters->processes[place]))
			return true;
	return caller_is_running(writers->writer);
}

/* Adds to *close the facts from /proc about the file's opener, which may still have another descriptor of the file. */
static void examine(const struct writers *writers, pid_t caller, struct guess_close *close)
{
	close->is_shell = close->is_written ? caller_is_shell(caller) : caller_acts_as_shell(caller);
	if (close->is_written && !close->is_shell)
		return;
	const struct process_facts facts = *process_facts(caller);
	close->has_file = facts.has_file;
	/* A caller without a command line is exiting, or is in execve(2), where reading its descriptors would block. */
	if (facts.command == 0)
		close->has_file = caller_is_exiting(caller) ? GUESS_NO : GUESS_YES;
	close->has_same_command = facts.command == writers->command;
	close->descriptors = facts.descriptors;
	close->has_children = !close->is_written && close->has_file == GUESS_NO && caller_has_children(writers->opener);
	if (close->has_file == GUESS_YES && !close->is_written && !writers->opener_closed)
		process_note_duplicate(caller);
}

enum guess_end writers_end(const struct writers *writers, const struct starters *starters, pid_t caller, uint64_t table,
                           const struct guess_close *close)
{
	struct guess_close facts = *close;
	const bool is_key = facts.file == GUESS_KEY || facts.file == GUESS_JOB;
	facts.is_written = writers->has_written || !is_key;
	facts.is_opener = caller_process(caller) == writers->opener;
	facts.writer_runs = facts.is_opener && writer_runs(writers, starters);
	facts.is_foreign = caller == 0;
	facts.came_first = table == writers->first_table;
	facts.has_all_writes = facts.came_first && !writers->is_shared;
	facts.has_closed = writers->opener_closed;
	facts.has_file = GUESS_UNKNOWN;
	facts.descriptors_at_open = writers->descriptors;
	if (is_key && caller != 0 && facts.is_opener && !facts.writer_runs && !facts.is_reopened)
		examine(writers, caller, &facts);
	return guess_close(&facts);
}

void writers_note_close(struct writers *writers, pid_t caller, uint64_t table)
{
	if (writers->first_table == 0)
		writers->first_table = table;
	writers->opener_closed = writers->opener_closed || caller_process(caller) == writers->opener;
	writers->is_shared = writers->is_shared || !writers->has_written;
}

/* ---- Hand-over to the next process ---- */

struct saved {
	uint32_t number; /* the handle's index in fs->handles */
	struct starters starters;
};
FORMAT(starters, 40, AT(processes, 0) && AT(killed, 32) && AT(threaded, 36) && AT(reach_opener, 37) &&
       AT(interrupted, 38));
FORMAT(saved, 44, AT(number, 0) && AT(starters, 4));

int writers_save(struct fs *fs)
{
	struct buffer all = {0};
	int rc = 0;
	for (uint32_t number = 0; number < fs->handle_capacity && rc == 0; number++) {
		const struct starters *const starters = fs->handles[number] != NULL ? &fs->handles[number]->starters
		                                                                    : NULL;
		if (starters != NULL && (starters->processes[0] != 0 || starters->killed != 0))
			rc = buffer_add(&all, &(struct saved){number, *starters}, sizeof(struct saved));
	}
	rc = rc != 0 ? rc : keep_put(&fs->keep, KEEP_STARTERS, all.data, all.size);
	buffer_finish(&all);
	return rc;
}

int writers_load(struct fs *fs)
{
	struct saved saved;
	char *bytes;
	size_t size;
	const int rc = keep_fetch(&fs->keep, KEEP_STARTERS, &bytes, &size);
	for (size_t at = 0; at + sizeof saved <= size; at += sizeof saved) {
		memcpy(&saved, bytes + at, sizeof saved);
		if (saved.number < fs->handle_capacity && fs->handles[saved.number] != NULL)
			fs->handles[saved.number]->starters = saved.starters;
	}
	free(bytes);
	return rc;
}
