/* process: reads /proc, and caches the results of probes. Only fs/caller/ uses it. */
#ifndef CLOG_FS_CALLER_PROCESS_H
#define CLOG_FS_CALLER_PROCESS_H

#include "fs/caller/caller.h"

#define PROCESS_ANCESTORS_MAX 64U /* a walk up the process tree stops after this many steps */
#define PROCESS_SIGNAL(number) (UINT64_C(1) << ((number)-1))

/* A thread's fields from /proc/PID/status. The signal sets are masks of PROCESS_SIGNAL bits. */
struct process_status {
	pid_t process;
	pid_t parent;
	uint32_t threads;
	bool has_memory;
	bool rests;              /* it sleeps interruptibly, or has exited */
	uint64_t sleeps;         /* how often it has gone to sleep */
	uint64_t pending;        /* signals pending for this thread */
	uint64_t shared_pending; /* signals pending for its whole process */
	uint64_t ignored;
	uint64_t caught;
};

/* Names the request that is being served. Its caller waits and can neither exec nor exit, so process_status and
 * process_name read its files only once for that request. That lasts until process_release. */
void process_hold(pid_t caller, uint64_t request);
void process_release(void);
/* False if there is no such thread, or /proc hides it. */
bool process_status(pid_t caller, struct process_status *status);
/* The same, but always read anew: for the sleeps and pending signals, which change while a caller waits. */
bool process_status_now(pid_t caller, struct process_status *status);
/* Reads a thread's name (comm), which is that of its executable unless the thread has changed it. False as above. */
bool process_name(pid_t caller, char name[static CALLER_NAME_SIZE]);
/* Reads the start of /proc/PID/NAME and appends a NUL. Returns the bytes read, or 0 if there is no such file. The event
 * loop may read only status, comm, limits and children, since other files can block. */
size_t process_read(pid_t pid, const char *name, char *text, size_t size);

/* ---- The results of probes ---- */

struct process_facts {
	pid_t caller;
	char name[CALLER_NAME_SIZE];    /* the thread's name at the probe; a change reveals an execve(2) */
	char program[CALLER_NAME_SIZE]; /* from the command line: a script's interpreter, busybox's applet */
	uint64_t command; /* hash of the command line; 0: it has none, as during an exit or an execve(2) */
	bool has_start;
	uint64_t start_ticks;       /* when the process started, in clock ticks since boot; 0: unknown */
	enum guess_answer has_file; /* the caller has the file open that the probe asked about */
	bool has_file_as_output;
	enum guess_answer shows_files;   /* /proc lets a probe see which files the caller has open */
	uint32_t descriptors;            /* number of open descriptors; 0: unknown, as before Linux 6.2 */
	bool is_fork;                    /* the process has not called exec since it was forked */
	bool only_looks;                 /* its system call is known to accept an existing file, unlike O_EXCL */
	bool has_call;                   /* the probe was asked for the caller's current system call */
	enum guess_answer splices;       /* the current system call is splice(2) or sendfile(2) */
	bool duplicates;                 /* it has closed a file but kept a duplicate, as a shell that redirects */
	bool has_executed;               /* the caller is exiting, and has called exec since it was forked */
	bool killed;                     /* the caller is exiting because a signal has killed its process */
	int exit_status;                 /* as wait(2) gives it, but any signal may appear as SIGKILL; -1: unknown */
	uint64_t learnt_ms;              /* when these facts were cached; 0: they are a guess, and not cached */
};

struct process_facts process_no_facts(pid_t caller);
/* Fills in safe assumptions when there is no probe: the command line matches no other, and an exit is a kill. */
void process_guess(pid_t caller, struct process_facts *facts);
void process_learn(const struct process_facts *facts);
/* Caches the thread's name as its program for one request, which saves a probe. That is right except for scripts.
 * Returns false for busybox, whose applet only a probe can tell. */
bool process_learn_name(pid_t caller);
/* Notes that the caller closed a file before writing and kept a duplicate, as shells do. Survives later probes. */
void process_note_duplicate(pid_t caller);
/* For a new request: whether the cache still knows the caller's program. Clears the facts about its open files. */
bool process_is_known(pid_t caller);
/* Returns the caller's cached facts, or else a guess. The pointer is valid until the next call into this module. */
const struct process_facts *process_facts(pid_t caller);

/* For a caller that seems killed: whether the signal may only be exit(3) ending the other threads of its process. */
bool process_may_have_exited(pid_t caller);

#endif
