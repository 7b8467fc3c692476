/* process: what the mount finds out about its callers, from /proc.
 *
 * clogd usually runs as a user of its own without CAP_SYS_PTRACE and CAP_SYS_RESOURCE, so no safeguard may depend on
 * more than /proc shows to all users. A caller is the thread id that the kernel sends with a request: 0 for one outside
 * of clogd's PID namespace, of which nothing is known.
 *
 * These functions never wait for a process. What can be read only at that risk, a probe finds out (probe.h). */
#ifndef CLOG_FS_CALLER_PROCESS_H
#define CLOG_FS_CALLER_PROCESS_H

#include "fs/caller/programs.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

#define PROCESS_NAME_SIZE 24U     /* bytes of a name, its NUL included; longer ones are cut */
#define PROCESS_ANCESTORS_MAX 64U /* that are searched */

/* For questions that take the right to trace the process, or a recent kernel. */
enum process_answer { PROCESS_NO, PROCESS_YES, PROCESS_UNKNOWN };

/* What /proc/PID/status says of a thread. A set of signals has the bit 1 << (number - 1) for each. */
struct process_status {
	pid_t process;
	pid_t parent;
	uint32_t threads;
	bool has_memory;
	uint64_t pending;        /* for the thread */
	uint64_t shared_pending; /* for its process */
	uint64_t ignored;
	uint64_t caught;
};

/* False if there is no such thread, or /proc hides it. */
bool process_status(pid_t caller, struct process_status *status);
/* Whether it has one thread and catches SIGCHLD, as every shell that redirects by dup2(2) does. So do some other
 * programs, such as rsync. */
bool process_is_shell(pid_t caller);
/* Whether /proc hides the caller (hidepid), so that the functions below know nothing of it. */
bool process_is_hidden(pid_t caller);
#define PROCESS_HIDDEN "clogd cannot see the writing process, because /proc is mounted with hidepid"
/* The id of the caller's process, which outlives the thread; the caller's own if that is not known. */
pid_t process_of(pid_t caller);
bool process_is_running(pid_t pid);
/* The present time, in clock ticks since the boot. */
uint64_t process_ticks_now(void);
/* Whether a fatal signal is pending for the caller. */
bool process_is_dying(pid_t caller);
/* Whether the caller is past the point of exit, where signals do not reach it. */
bool process_is_exiting(pid_t caller);
/* Gives the caller's soft limit on the size of files (ulimit -f). False if it is not known. */
bool process_file_limit(pid_t caller, rlim_t *limit);

/* The child of `ancestor` that is the caller's process or an ancestor of it; 0 if there is none. */
pid_t process_child_towards(pid_t ancestor, pid_t caller);
bool process_has_children(pid_t pid);
/* Returns a descriptor for the call below, which the caller closes, or -1. */
int process_watch(pid_t pid);
/* Whether the process has ended and its parent has collected it; then gives its status. That needs no rights, but it is
 * unknown before Linux 6.15. */
enum process_answer process_watched_status(int fd, int *status);
/* Gives a thread's name, which is that of the file that it has executed unless it has chosen another. */
void process_name(pid_t caller, char name[static PROCESS_NAME_SIZE]);
/* Reads the beginning of one of a process's files, and puts a NUL after it. Returns the bytes read; 0 if there is no
 * such file. The loop may read only status, comm, limits and children. */
size_t process_read(pid_t pid, const char *name, char *text, size_t size);

/* ---- Facts: what a probe has found out ----
 *
 * inquiry.c has them renewed before a request that needs them. They stay while that request is served, since a thread
 * makes one request at a time. */

struct process_facts {
	pid_t caller;
	char name[PROCESS_NAME_SIZE];    /* process_name at that time: another one reveals an execve(2) */
	char program[PROCESS_NAME_SIZE]; /* by its command line: a script's interpreter, or an applet of busybox */
	uint64_t command; /* a hash of that line. 0 if it has none: it is exiting, or closing files in execve(2) */
	bool has_start;
	uint64_t start_ticks;         /* of its process, as process_ticks_now; 0: unknown */
	enum process_answer has_file; /* the one in the question */
	bool has_file_as_output;
	enum process_answer shows_files; /* whether a probe can tell which files it has */
	uint32_t descriptors;            /* how many are open; 0: unknown, as before Linux 6.2 */
	bool is_fork;                    /* it has executed nothing since it was created */
	bool only_looks;                 /* its system call is known to need no free name, unlike O_EXCL */
	bool duplicates;                 /* see process_note_duplicate */
	bool has_executed;               /* it is exiting, and its process has executed a program since its creation */
	bool killed;                     /* it is exiting because a signal has ended its process */
	int exit_status;                 /* as wait(2) gives it, but any signal may appear as SIGKILL; -1: unknown */
	uint64_t learnt_ms;              /* of the loop's clock; 0: they are a guess that was not kept */
};

/* Facts of which all are unknown. */
struct process_facts process_no_facts(pid_t caller);
/* Gives what is safe to assume without a probe: its command is like no other, and a caller that exits was killed. */
void process_guess(pid_t caller, struct process_facts *facts);
void process_learn(const struct process_facts *facts);
/* Takes the caller's name for its program, for one request. That is right for all but scripts, and returns false for
 * busybox. */
bool process_learn_name(pid_t caller);
/* It has closed a file before any write and kept a duplicate, as shells do to redirect. Renewed facts keep that. */
void process_note_duplicate(pid_t caller);
/* At a new request: whether the caller's program is known. Forgets what it had open. */
bool process_is_known(pid_t caller);
/* The last that were learnt, or a guess. Valid until the next call of this module. */
const struct process_facts *process_facts(pid_t caller);

bool process_runs(pid_t caller, enum program_habit habit);
uint64_t process_command(pid_t caller);
/* Whether the caller is closing its files because a signal has ended its process. */
bool process_was_killed(pid_t caller);
/* After process_was_killed: whether the signal may be the one by which exit(3) ends the other threads of a process. */
bool process_may_have_exited(pid_t caller);

#endif
