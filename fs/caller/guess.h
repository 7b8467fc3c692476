/* guess: every conclusion that the mount draws about a caller, as functions of plain facts.
 *
 * They are pure functions, so tables test them (tests/fs/caller/). caller.c and writers.c gather the facts. A wrong
 * guess may cost time or an extra record, but never rights, a stored value or the process. The cases that cannot be
 * decided are in the manual, in docs/reference/environments.md. */
#ifndef CLOG_FS_CALLER_GUESS_H
#define CLOG_FS_CALLER_GUESS_H

#include <stdint.h>

/* A fact that may be unknown, because reading it needs the right to trace the process, or a recent kernel. */
enum guess_answer { GUESS_NO, GUESS_YES, GUESS_UNKNOWN };

/* ---- Does this close(2) complete the file? ---- */

enum guess_file {
	GUESS_KEY,
	GUESS_JOB,     /* a job's file: each commit appends a record, so an extra commit does harm */
	GUESS_LIST,    /* the access list, `acl` */
	GUESS_SETTING, /* retention or delivery: a shell may keep it open, and expects each text to apply */
};

struct guess_close {
	enum guess_file file;
	bool is_reopened;  /* the file is open more than once, as through /dev/stdout */
	bool is_written;   /* the file has been written to since it was opened */
	bool is_exclusive; /* the write is conditional, as after O_EXCL */
	bool is_in_place;  /* the commit succeeds only if nobody else has written the key meanwhile */
	bool is_opener;
	bool writer_runs;           /* the last writer is not the opener, and it or one of its ancestors still runs */
	bool is_foreign;            /* the caller is outside our PID namespace, so only the next two facts are known */
	bool has_all_writes;        /* the caller's descriptor table made all writes, the first one before any close */
	bool came_first;            /* the caller's descriptor table made the first write or close: likely the opener */
	bool is_shell;              /* the caller is a shell; set only for keys and jobs */
	bool has_closed;            /* the opener has closed a descriptor of this file before */
	bool has_same_command;      /* the caller's command line is the same as at the open */
	bool has_children;          /* the caller has child processes; set only before the first write */
	enum guess_answer has_file; /* the caller still has the file open under another descriptor */
	uint32_t descriptors;       /* number of descriptors that the caller has open now; 0: unknown */
	uint32_t descriptors_at_open; /* number of descriptors that it had when it opened the file; 0: unknown */
};

enum guess_end {
	GUESS_GOES_ON, /* not the last close, or its error would not matter: the kernel's final release commits */
	GUESS_ENDS,
	GUESS_MAY_END, /* commit at the final release, but fail this close if that commit would be refused now */
};

enum guess_end guess_close(const struct guess_close *close);

/* ---- What does it mean for a file that this process was killed? ---- */

struct guess_kill {
	bool is_opener;
	bool is_writer;       /* the killed process was the last to write to the file */
	bool is_starter;      /* the killed process is an ancestor of the last writer */
	bool had_threads;     /* the killed process is an ancestor of the last writer, and had several threads */
	bool may_have_exited; /* the signal may be the one by which exit(3) ends the other threads of a process */
};

enum guess_harm {
	GUESS_HARMLESS,
	GUESS_ORPHANS,    /* later writes by the killed process's orphans do not complete the file */
	GUESS_INTERRUPTS, /* as GUESS_ORPHANS, and the file is incomplete unless another process writes on */
	GUESS_SPOILS,     /* the file is incomplete for good, and must not be committed */
};

enum guess_harm guess_kill(const struct guess_kill *kill);

/* ---- Does this caller only look at a worker's open file? ----
 *
 * lsof calls stat(2) on the open files of all processes. The mount sees the same request as for a handler's fstat(2),
 * which must wait for the true size. */

struct guess_look {
	bool is_foreign, opener_is_foreign;
	bool echoes; /* the caller is a shell whose stdout is the job file, which has no record yet */
	bool is_opener;
	bool surveys, lists; /* the caller is a tool like lsof (PROGRAM_SURVEYS), or like ls (PROGRAM_LISTS) */
	enum guess_answer has_file;
	bool supervises;  /* the caller is root, and the file's opener is not */
	bool is_stranger; /* the caller is known not to be a descendant of the file's opener */
};

bool guess_only_looks(const struct guess_look *look);

/* ---- What does the exit of a process say about a job? ---- */

struct guess_exit {
	bool is_opener;
	bool descends;        /* the exiting process descends from the one that opened the job file */
	bool has_executed;    /* the process has called exec since it was forked */
	bool may_have_exited; /* its fatal signal may only be exit(3) ending the process's other threads */
	int status;           /* as wait(2) gives it; -1: unknown */
};

/* Whether the exit shows that a job's handler has run, though it may have read nothing. */
bool guess_has_handled(const struct guess_exit *end);
/* Whether the exit means that this attempt at the job has failed. end->status must be known. */
bool guess_has_failed(const struct guess_exit *end);

/* ---- Is a caller that waits still there? ---- */

struct guess_wait {
	bool is_dying;   /* a fatal signal is pending */
	bool is_exiting; /* the caller is already exiting, so signals do not reach it */
	bool was_killed; /* the caller is exiting because a signal killed it */
	bool is_unseen;  /* /proc does not show the caller, so the three facts above are unknown */
	bool is_signalled;
	bool closes;     /* the request is a close(2), which may be part of an exit */
	bool is_overdue; /* the request has waited for FS_DEADLINE_MS or longer */
};

/* Returns the error with which to abort a waiting request because its caller may be dying, or 0 to go on waiting. */
int guess_wait(const struct guess_wait *wait);

/* ---- Is it a shell? ---- */

/* Every shell that redirects by dup2(2) has one thread and catches SIGCHLD. So do some other programs, such as rsync.
 * `caught` has the bit 1 << (number - 1) for each signal. */
bool guess_is_shell(uint32_t threads, uint64_t caught);

#endif
