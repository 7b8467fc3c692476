/* process: reads /proc, and keeps what probes have found out. Only fs/caller/ uses it. */
#ifndef CLOG_FS_CALLER_PROCESS_H
#define CLOG_FS_CALLER_PROCESS_H

#include "fs/caller/caller.h"

#define PROCESS_ANCESTORS_MAX 64U /* that are searched */
#define PROCESS_SIGNAL(number) (UINT64_C(1) << ((number)-1))

/* What /proc/PID/status says of a thread. Sets of signals are made of PROCESS_SIGNAL. */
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
/* Gives a thread's name, which is that of the file that it has executed unless it has chosen another. */
void process_name(pid_t caller, char name[static CALLER_NAME_SIZE]);
/* Reads the beginning of one of a process's files, and puts a NUL after it. Returns the bytes read; 0 if there is no
 * such file. The loop may read only status, comm, limits and children. */
size_t process_read(pid_t pid, const char *name, char *text, size_t size);

/* ---- What a probe has found out ---- */

struct process_facts {
	pid_t caller;
	char name[CALLER_NAME_SIZE];    /* process_name at that time: another one reveals an execve(2) */
	char program[CALLER_NAME_SIZE]; /* by its command line: a script's interpreter, or an applet of busybox */
	uint64_t command; /* a hash of that line. 0 if it has none: it is exiting, or closing files in execve(2) */
	bool has_start;
	uint64_t start_ticks;       /* of its process, as caller_ticks_now; 0: unknown */
	enum guess_answer has_file; /* the one in the question */
	bool has_file_as_output;
	enum guess_answer shows_files;   /* whether a probe can tell which files it has */
	uint32_t descriptors;            /* how many are open; 0: unknown, as before Linux 6.2 */
	bool is_fork;                    /* it has executed nothing since it was created */
	bool only_looks;                 /* its system call is known to need no free name, unlike O_EXCL */
	bool has_call;                   /* the question was for its system call */
	enum guess_answer splices;       /* whether that is splice(2) or sendfile(2) */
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

/* After caller_was_killed: whether the signal may be the one by which exit(3) ends the other threads of a process. */
bool process_may_have_exited(pid_t caller);

#endif
