#include "fs/caller/guess.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>

#define STANDARD_DESCRIPTORS 3U

/* A shell, or a program that looks like one, closes a file that was written. It may only be redirecting. */
static enum guess_end shell_closes(const struct guess_close *close)
{
	if (close->has_file != GUESS_UNKNOWN)
		return close->has_file == GUESS_NO ? GUESS_ENDS : GUESS_GOES_ON;
	/* It has closed its output and kept no copy, as timeout(1) does at its end. */
	if (close->descriptors != 0 && close->descriptors < STANDARD_DESCRIPTORS)
		return GUESS_ENDS;
	/* A script that was started with this file as its output closes it by exiting. */
	if (!close->has_same_command)
		return GUESS_MAY_END;
	if (close->file != GUESS_JOB)
		return GUESS_ENDS;
	/* A job must not come twice. A shell that redirects has closed a descriptor before, or has saved one. */
	if (close->has_closed)
		return GUESS_GOES_ON;
	return close->descriptors != 0 && close->descriptors < close->descriptors_at_open ? GUESS_ENDS : GUESS_MAY_END;
}

/* Any process may be closing a file that was written. */
static enum guess_end foreigner_closes(const struct guess_close *close)
{
	if (close->is_reopened)
		return GUESS_MAY_END;
	/* Only the commit itself decides a race, so a file with a condition cannot wait for the release. */
	if (close->has_all_writes || close->is_exclusive || close->is_in_place)
		return GUESS_ENDS;
	return close->file == GUESS_SETTING && close->came_first ? GUESS_ENDS : GUESS_MAY_END;
}

enum guess_end guess_close(const struct guess_close *close)
{
	/* A shell's child closes what the shell goes on writing to, and a parent what its child does. */
	if ((close->is_reopened && !(close->is_foreign && close->is_written)) || !close->is_opener ||
	    close->writer_runs)
		return GUESS_GOES_ON;
	if (!close->is_written) {
		/* The loser of a race for a lock file must hear of it. Otherwise a child may be about to write. */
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
		return !look->opener_is_foreign; /* the opener's children are in the mount's PID namespace, too */
	if (look->echoes)
		return true; /* bash's echo calls fstat(2). A trap that says `release` must not wait there */
	if (look->is_opener)
		return false;
	if (look->surveys || look->has_file != GUESS_UNKNOWN)
		return look->surveys || look->has_file == GUESS_NO;
	/* A stranger may have got the file through a socket, or as a daemon, and a wrong size would mislead it. */
	return look->is_stranger && (look->supervises || look->lists);
}

/* A shell's child that has found no program to execute is no handler. */
bool guess_has_handled(const struct guess_exit *end)
{
	return end->descends && end->has_executed && (end->status <= 0 || end->may_have_exited);
}

/* An opener that a signal ends may be a loop, whose handler is still at work. */
bool guess_has_failed(const struct guess_exit *end)
{
	return end->status != 0 && !(end->is_opener && WIFSIGNALED(end->status));
}

int guess_wait(const struct guess_wait *wait)
{
	if (wait->is_dying)
		return -EINTR;
	/* No signal reaches a process that exits by itself, so its wait needs a limit. */
	if (wait->is_exiting)
		return wait->is_overdue || wait->was_killed ? -EINTR : 0;
	/* It may be dying unseen. Not EINTR: a program that lives would send the write again. */
	return wait->is_unseen && wait->is_overdue && (wait->is_signalled || wait->closes) ? -ETIMEDOUT : 0;
}

bool guess_is_shell(uint32_t threads, uint64_t caught)
{
	return threads == 1 && (caught >> (SIGCHLD - 1) & 1) != 0;
}
