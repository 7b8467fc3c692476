/* caller: what the mount knows and guesses about the processes that use it. No other part of the mount reads /proc
 * for that, or knows the name of a program.
 *
 * FUSE names a caller by its thread's id, which is 0 for one outside the mount's PID namespace: a *foreign* caller, of
 * which /proc knows nothing. clogd usually runs as a user of its own without CAP_SYS_PTRACE and CAP_SYS_RESOURCE, so no
 * safeguard may depend on more than /proc shows to all users. These functions never wait for a process.
 *
 *     caller.c     facts that the loop can read
 *     questions.c  gathers the facts for a guess
 *     guess.c      the guesses, as functions of plain facts (guess.h)
 *     programs.c   the names of programs (programs.h)
 *     writers.c    tracks the processes that write a file that takes effect as a whole (writers.h)
 *     movers.c     remembers the processes that delete a file in order to create it again (movers.h)
 *     splicing.c   tells splice(2) from read(2) where the kernel does not (splicing.h)
 *     inquiry.c    holds a request back until a probe has found its facts (inquiry.h)
 *     probe.c      reads the parts of /proc that may block, in a helper process
 *     process.c    reads /proc, and keeps the facts of probes */
#ifndef CLOG_FS_CALLER_CALLER_H
#define CLOG_FS_CALLER_CALLER_H

#include "fs/caller/guess.h"
#include "fs/caller/programs.h"

#include <sys/types.h>

#define CALLER_NAME_SIZE 24U /* bytes for a program's name, with the NUL; longer names are truncated */
#define CALLER_HIDDEN "clogd cannot see the writing process, because /proc is mounted with hidepid"
#define CALLER_MEMBERS 64U
#define CALLER_UNLIMITED 256U
#define CALLER_AT_REST UINT64_MAX

struct fuse_req;

/* Short-lived caches of facts about callers, indexed by pid. Times use the loop's clock. Starts zeroed. */
struct callers {
	struct caller_member { /* a caller with the policy's group among its supplementary groups */
		pid_t pid;
		uid_t uid;
		gid_t gid;
		uint64_t until_ms;
	} members[CALLER_MEMBERS];
	struct caller_unlimited { /* a caller that has no file size limit (ulimit -f) */
		pid_t pid;
		uint64_t until_ms;
	} unlimited[CALLER_UNLIMITED];
	bool told_hidden; /* the warning that /proc hides a writer has been logged */
};

/* ---- Facts ---- */

/* Returns the id of the process that the calling thread belongs to, or the thread's own id if that is unknown. */
pid_t caller_process(pid_t caller);
bool caller_is_running(pid_t pid);
/* Whether /proc hides the caller from clogd (hidepid), so that nothing can be learnt about it. */
bool caller_is_hidden(pid_t caller);
/* Whether a fatal signal is pending for the caller. */
bool caller_is_dying(pid_t caller);
/* Whether the caller is already exiting, so that signals do not reach it any more. */
bool caller_is_exiting(pid_t caller);
/* How often the thread has gone to sleep; 0 if that is unknown. CALLER_AT_REST if it has exited, or sleeps
 * interruptibly, which a call on the mount does only while it waits for an answer. */
uint64_t caller_sleeps(pid_t caller);
bool caller_is_named(pid_t caller, const char *name);
/* The child of `ancestor` that is the caller's process or an ancestor of it; 0 if there is none. */
pid_t caller_child_towards(pid_t ancestor, pid_t caller);
bool caller_has_children(pid_t pid);
/* Whether the request's caller has this supplementary group. False if /proc does not show the caller. */
bool caller_is_in_group(struct callers *callers, struct fuse_req *req, gid_t group, uint64_t now_ms);
/* Whether the caller's soft limit on the size of files (ulimit -f) is `end`, as far as that can be known. */
bool caller_is_limited_to(struct callers *callers, pid_t caller, uint64_t end, uint64_t now_ms);
/* The present time, in clock ticks since the boot. */
uint64_t caller_ticks_now(void);
/* Opens a pidfd of the process for caller_watched_status, or returns -1. The caller closes it. */
int caller_watch(pid_t pid);
/* Whether the process behind a pidfd has exited and been reaped by its parent; if so, sets *status as wait(2) would.
 * That needs no privileges, but the answer is GUESS_UNKNOWN before Linux 6.15. */
enum guess_answer caller_watched_status(int fd, int *status);

/* ---- Probes ----
 *
 * Reading some files in /proc may block, so a helper process (a *probe*) reads them before the request is served. The
 * `asks` of a kind of file (fs/file.h) says whether it needs one. The facts stay valid while that request is served,
 * since a thread makes one request at a time. */

struct probe_question {
	pid_t caller;
	bool start;                  /* read the process's start time, for caller_start_ticks */
	bool call;                   /* read its current system call, for caller_only_looks and splicing_is_call */
	uint64_t inode;              /* check whether the caller has this inode open for writing; 0: do not */
	uint64_t former_inodes[2];   /* earlier inode numbers of the same file; 0: none */
	char name[CALLER_NAME_SIZE]; /* check whether it has a file of this name open; empty: do not */
};

/* Each tells, for a new request, whether a probe of /proc is needed to learn one fact: the caller's program, its name
 * (which is the program's, except for scripts and busybox), or its start time. */
bool caller_lacks_program(pid_t caller);
bool caller_lacks_name(pid_t caller);
bool caller_lacks_start(pid_t caller);
/* When the caller's process started, in clock ticks since boot; 0 if unknown. */
uint64_t caller_start_ticks(pid_t caller);
/* Whether the caller's current system call is known to work on an existing file, like stat and unlike O_EXCL. */
bool caller_only_looks(pid_t caller);
/* Whether the caller is closing its files because a signal has killed it. Without a probe of /proc, any exit counts. */
bool caller_was_killed(pid_t caller);
/* Whether a signal has killed a caller that is exiting. GUESS_UNKNOWN unless /proc was probed after since_ms. */
enum guess_answer caller_was_killed_since(pid_t caller, uint64_t since_ms);

/* ---- Guesses ---- */

bool caller_has_habit(pid_t caller, enum program_habit habit);
/* Whether the caller looks like a shell (guess_is_shell). That matters because shells ignore the errors of close(2). */
bool caller_is_shell(pid_t caller);
/* Whether the caller is a shell, or a shell's child before its exec: bash resets its signals before it redirects. */
bool caller_acts_as_shell(pid_t caller);
/* Whether the caller is a shell, tee or dd, whose writes may split one text at arbitrary lines. */
bool caller_relays(pid_t caller);
/* Whether the caller merely inspects a job file that `opener` has open, as lsof does (guess_only_looks). supervises: it
 * is root and the opener is not. may_echo: it is a shell, and the file has no record yet. */
bool caller_is_onlooker(pid_t caller, bool supervises, pid_t opener, bool may_echo);
/* Collects the facts about an exiting caller, to judge what its exit means for the job that `opener` has taken. */
struct guess_exit caller_exit(pid_t caller, pid_t opener);

#endif
