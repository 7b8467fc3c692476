/* guess: every conclusion that the mount draws about a caller, as functions of plain facts.
 *
 * They read nothing and keep nothing, so tables test them (tests/fs/caller/). caller.c and writers.c gather the facts.
 * A wrong guess may cost time or an extra record, but never rights, a stored value or the process. The cases that
 * cannot be decided are in the manual, in docs/reference/environments.md. */
#ifndef CLOG_FS_CALLER_GUESS_H
#define CLOG_FS_CALLER_GUESS_H

#include <stdbool.h>
#include <stdint.h>

/* For facts that take the right to trace the process, or a recent kernel. */
enum guess_answer { GUESS_NO, GUESS_YES, GUESS_UNKNOWN };

/* ---- Does this close(2) complete the file? ---- */

enum guess_file {
	GUESS_KEY,
	GUESS_JOB,     /* each commit is a record of its own, so an extra one does harm */
	GUESS_LIST,    /* acl */
	GUESS_SETTING, /* a shell may keep it open, and expects each text to apply */
};

struct guess_close {
	/* The file. */
	enum guess_file file;
	bool is_reopened;  /* it is open more than once, as through /dev/stdout */
	bool is_written;   /* since it was opened */
	bool is_exclusive; /* its program has asked for a condition */
	bool is_in_place;  /* it has the condition that nobody else has written the key */
	/* The caller. */
	bool is_opener;
	bool writer_runs;    /* the last writer is another process, and it or one of its starters is still running */
	bool is_foreign;     /* it is outside the mount's PID namespace, so only the next two facts are known */
	bool has_all_writes; /* its table of descriptors has made all writes, and the first came before any close */
	bool came_first;     /* that table made the first write or close, so it is probably the opener's */
	bool is_shell;       /* needed only for keys and jobs */
	bool has_closed;              /* a descriptor of this file, earlier */
	bool has_same_command;        /* as at the open */
	bool has_children;            /* needed only before the first write */
	enum guess_answer has_file;   /* under another descriptor */
	uint32_t descriptors;         /* that it has now; 0: unknown */
	uint32_t descriptors_at_open; /* likewise */
};

enum guess_end {
	GUESS_GOES_ON, /* or the program ignores errors, or has nothing to lose: the release commits */
	GUESS_ENDS,
	GUESS_MAY_END, /* the release commits, but this close must fail if that commit would be refused now */
};

enum guess_end guess_close(const struct guess_close *close);

/* ---- What does it mean for a file that this process was killed? ---- */

struct guess_kill {
	bool is_opener;
	bool is_writer;       /* the last one */
	bool is_starter;      /* an ancestor of that writer */
	bool had_threads;     /* it is a starter, and had several */
	bool may_have_exited; /* the signal may be the one by which exit(3) ends the other threads of a process */
};

enum guess_harm {
	GUESS_HARMLESS,
	GUESS_ORPHANS,    /* if it leaves processes behind, their writes do not make the file whole */
	GUESS_INTERRUPTS, /* the same, and the file is not whole unless somebody else carries on */
	GUESS_SPOILS,     /* the file can never be whole */
};

enum guess_harm guess_kill(const struct guess_kill *kill);

/* ---- Does this caller only look at a worker's open file? ----
 *
 * lsof calls stat(2) on the open files of all processes. The mount sees the same request as for a handler's fstat(2),
 * which must wait for the true size. */

struct guess_look {
	bool is_foreign, opener_is_foreign;
	bool echoes; /* it is a shell whose output is the file, before there is a record */
	bool is_opener;
	bool surveys, lists; /* by its name: PROGRAM_SURVEYS, PROGRAM_LISTS */
	enum guess_answer has_file;
	bool supervises;  /* it is root, and the opener is not */
	bool is_stranger; /* it is known to be no descendant of the opener */
};

bool guess_only_looks(const struct guess_look *look);

/* ---- What does the exit of a process say about a job? ---- */

struct guess_exit {
	bool is_opener;
	bool descends;        /* from the opener */
	bool has_executed;    /* a program since its creation */
	bool may_have_exited; /* as in struct guess_kill */
	int status;           /* as wait(2) gives it; -1: unknown */
};

/* Whether a handler has run, though it may have read nothing. */
bool guess_has_handled(const struct guess_exit *end);
/* Whether the attempt has failed. The status must be known. */
bool guess_has_failed(const struct guess_exit *end);

/* ---- Is a caller that waits still there? ---- */

struct guess_wait {
	bool is_dying;   /* a fatal signal is pending */
	bool is_exiting; /* it is past the point where signals reach it */
	bool was_killed; /* that is why it exits */
	bool is_unseen;  /* so the three facts above are unknown */
	bool is_signalled;
	bool closes;     /* the request is a close(2), which may be part of an exit */
	bool is_overdue; /* it has waited for the usual deadline */
};

/* The error that ends the wait now, or 0. */
int guess_wait(const struct guess_wait *wait);

/* ---- Is it a shell? ---- */

/* Every shell that redirects by dup2(2) has one thread and catches SIGCHLD. So do some other programs, such as rsync.
 * `caught` has the bit 1 << (number - 1) for each signal. */
bool guess_is_shell(uint32_t threads, uint64_t caught);

#endif
