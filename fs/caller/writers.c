#include "fs/caller/writers.h"

#include "base/buffer/buffer.h"
#include "fs/caller/process.h"
#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* The place of a process among the starters, or -1. */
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

void writers_open(struct writers *writers, pid_t caller, bool writes)
{
	const pid_t process = process_of(caller);
	*writers = (struct writers){.opener = process, .writer = process};
	if (!writes)
		return;
	writers->command = process_command(caller);
	writers->descriptors = process_facts(caller)->descriptors;
}

struct writers writers_resume(pid_t opener, pid_t writer, uint64_t command, bool has_written)
{
	return (struct writers){.opener = opener, .writer = writer, .command = command, .has_written = has_written};
}

void writers_wrote(struct writers *writers, struct starters *starters, pid_t caller)
{
	const pid_t process = process_of(caller), killed = starters->killed;
	writers->has_written = true;
	if (process == writers->writer && process != writers->opener)
		return;
	writers->writer = process;
	*starters = find_starters(writers->opener, process);
	/* The kernel gives orphans another parent only after the killed process has closed its files. */
	if (killed != 0 && (!starters->reach_opener || place_of(starters, killed) >= 0)) {
		starters->killed = killed;
		starters->interrupted = true;
	}
}

bool writers_closed(const struct writers *writers, struct starters *starters, pid_t caller)
{
	if (!process_was_killed(caller))
		return false;
	const pid_t process = process_of(caller);
	if (process == writers->opener)
		starters->killed = process;
	if (process == writers->opener || process == writers->writer)
		return true;
	const int place = place_of(starters, process);
	const bool has_one_thread = place >= 0 && !(starters->threaded >> place & 1);
	if (!has_one_thread && process_may_have_exited(caller))
		return false;
	starters->interrupted = starters->interrupted || place >= 0;
	if (writers->opener != 0 && process_has_children(process) &&
	    process_child_towards(writers->opener, process) != 0)
		starters->killed = process;
	return false;
}

bool writers_done(const struct writers *writers, const struct starters *starters, pid_t caller)
{
	const pid_t process = process_of(caller);
	if (process != writers->opener || process == writers->writer)
		return process == writers->opener;
	for (unsigned place = 0; starters->reach_opener && place < WRITERS_STARTERS_MAX; place++)
		if (starters->processes[place] != 0 && process_is_running(starters->processes[place]))
			return false;
	return !process_is_running(writers->writer);
}

/* ---- From one process to the next ---- */

struct saved {
	uint32_t number; /* of the handle */
	struct starters starters;
};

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
