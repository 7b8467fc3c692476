#include "fs/caller/guess.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

#define STANDARD_DESCRIPTORS 3U

/* Guesses whether a shell's close of a written file is its last one. The shell may only be undoing a redirection. */
static enum guess_end shell_closes(const struct guess_close *close)
{
	if (close->has_file != GUESS_UNKNOWN)
		return close->has_file == GUESS_NO ? GUESS_ENDS : GUESS_GOES_ON;
	/* The shell has closed a standard descriptor and kept no copy, as timeout(1) does at its end. */
	if (close->descriptors != 0 && close->descriptors < STANDARD_DESCRIPTORS)
		return GUESS_ENDS;
	/* The command line has changed since the open: a script with this file as its output closes it by exiting. */
	if (!close->has_same_command)
		return GUESS_MAY_END;
	if (close->file != GUESS_JOB)
		return GUESS_ENDS;
	/* An extra commit would append a job twice. A shell that redirects has closed or saved a descriptor before. */
	if (close->has_closed)
		return GUESS_GOES_ON;
	return close->descriptors != 0 && close->descriptors < close->descriptors_at_open ? GUESS_ENDS : GUESS_MAY_END;
}

/* Guesses whether a close of a written file is the last one, for an unknown caller outside our PID namespace. */
static enum guess_end foreigner_closes(const struct guess_close *close)
{
	if (close->is_reopened)
		return GUESS_MAY_END;
	/* A conditional write must commit now: only the commit shows who won the race, and close must report it. */
	if (close->has_all_writes || close->is_exclusive || close->is_in_place)
		return GUESS_ENDS;
	return close->file == GUESS_SETTING && close->came_first ? GUESS_ENDS : GUESS_MAY_END;
}

enum guess_end guess_close(const struct guess_close *close)
{
	/* Not the last close: a shell's child closes a file that the shell still writes to, or the other way round. */
	if ((close->is_reopened && !(close->is_foreign && close->is_written)) || !close->is_opener ||
	    close->writer_runs)
		return GUESS_GOES_ON;
	if (!close->is_written) {
		/* The loser of an O_EXCL race for a lock file needs its error now. Otherwise a child may yet write. */
		const bool races = close->is_exclusive && !close->is_shell && close->has_file != GUESS_YES;
		return races || (close->has_file == GUESS_NO && !close->has_children) ? GUESS_ENDS : GUESS_GOES_ON;
	}
	if (close->is_foreign)
		return foreigner_closes(close);
	return close->is_shell ? shell_closes(close) : GUESS_ENDS;
}

enum guess_harm guess_kill(const struct guess_kill *kill)
{
	if (kill->is_opener || kill->is_writer)
		return GUESS_SPOILS;
	if (kill->may_have_exited && (!kill->is_starter || kill->had_threads))
		return GUESS_HARMLESS;
	return kill->is_starter ? GUESS_INTERRUPTS : GUESS_ORPHANS;
}

bool guess_only_looks(const struct guess_look *look)
{
	if (look->is_foreign)
		return !look->opener_is_foreign; /* the opener's children would be in our PID namespace, too */
	if (look->echoes)
		return true; /* bash's echo calls fstat(2), which must not block a trap that writes `release` */
	if (look->is_opener)
		return false;
	if (look->surveys || look->has_file != GUESS_UNKNOWN)
		return look->surveys || look->has_file == GUESS_NO;
	/* An unrelated process may be a real handler that got the file through a socket, or as a daemon. */
	return look->is_stranger && (look->supervises || look->lists);
}

/* Whether an exiting process counts as a job's handler that has run. A shell's child whose exec failed does not. */
bool guess_has_handled(const struct guess_exit *end)
{
	return end->descends && end->has_executed && (end->status <= 0 || end->may_have_exited);
}

/* Whether an exit fails the job. An opener killed by a signal may be a loop whose handler is still at work. */
bool guess_has_failed(const struct guess_exit *end)
{
	return end->status != 0 && !(end->is_opener && WIFSIGNALED(end->status));
}

int guess_wait(const struct guess_wait *wait)
{
	if (wait->is_dying)
		return -EINTR;
	/* No signal reaches a process that is already exiting, so its wait needs a time limit. */
	if (wait->is_exiting)
		return wait->is_overdue || wait->was_killed ? -EINTR : 0;
	/* A caller that /proc hides may be dying. Not EINTR: a program that is alive would repeat the write. */
	return wait->is_unseen && wait->is_overdue && (wait->is_signalled || wait->closes) ? -ETIMEDOUT : 0;
}

bool guess_is_shell(uint32_t threads, uint64_t caught)
{
	return threads == 1 && (caught >> (SIGCHLD - 1) & 1) != 0;
}
