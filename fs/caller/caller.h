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
 *     writers.c    follows those who write a file that takes effect as a whole (writers.h)
 *     movers.c     remembers those who delete a file in order to create it again (movers.h)
 *     splicing.c   tells splice(2) from read(2) where the kernel does not (splicing.h)
 *     inquiry.c    holds a request back until a probe has found its facts (inquiry.h)
 *     probe.c      reads what may have to wait, in another process
 *     process.c    reads /proc, and keeps the facts of probes */
#ifndef CLOG_FS_CALLER_CALLER_H
#define CLOG_FS_CALLER_CALLER_H

#include "fs/caller/guess.h"
#include "fs/caller/programs.h"

#include <sys/types.h>

#define CALLER_NAME_SIZE 24U /* bytes of a name, its NUL included; longer ones are cut */
#define CALLER_HIDDEN "clogd cannot see the writing process, because /proc is mounted with hidepid"
#define CALLER_MEMBERS 64U
#define CALLER_UNLIMITED 256U

struct fuse_req;

/* Answers that a mount trusts for a moment, by the caller's id. Times are the loop's. All zero is empty. */
struct callers {
	struct caller_member { /* of the policy's group, by a supplementary one */
		pid_t pid;
		uid_t uid;
		gid_t gid;
		uint64_t until_ms;
	} members[CALLER_MEMBERS];
	struct caller_unlimited { /* its files may be of any size */
		pid_t pid;
		uint64_t until_ms;
	} unlimited[CALLER_UNLIMITED];
	bool told_hidden; /* an event has said that /proc hides a writer */
};

/* ---- Facts ---- */

/* The id of the caller's process, which outlives the thread; the caller's own if that is not known. */
pid_t caller_process(pid_t caller);
bool caller_is_running(pid_t pid);
/* Whether /proc hides the caller (hidepid), so that the functions below know nothing of it. */
bool caller_is_hidden(pid_t caller);
/* Whether a fatal signal is pending for the caller. */
bool caller_is_dying(pid_t caller);
/* Whether the caller is past the point of exit, where signals do not reach it. */
bool caller_is_exiting(pid_t caller);
bool caller_is_named(pid_t caller, const char *name);
/* The child of `ancestor` that is the caller's process or an ancestor of it; 0 if there is none. */
pid_t caller_child_towards(pid_t ancestor, pid_t caller);
bool caller_has_children(pid_t pid);
/* Whether a supplementary group of the request's caller is that one. A foreign or hidden caller has none. */
bool caller_is_in_group(struct callers *callers, struct fuse_req *req, gid_t group, uint64_t now_ms);
/* Whether the caller's soft limit on the size of files (ulimit -f) is `end`, as far as that can be known. */
bool caller_is_limited_to(struct callers *callers, pid_t caller, uint64_t end, uint64_t now_ms);
/* The present time, in clock ticks since the boot. */
uint64_t caller_ticks_now(void);
/* Returns a descriptor for the call below, which must be closed, or -1. */
int caller_watch(pid_t pid);
/* Whether the process has ended and its parent has collected it; then gives its status. That needs no rights, but it is
 * unknown before Linux 6.15. */
enum guess_answer caller_watched_status(int fd, int *status);

/* ---- Probes ----
 *
 * What can be read only at the risk of a wait, a probe finds out before the request is served. The `asks` of a kind of
 * file (fs/file.h) says whether it needs one. The facts stay while that request is served, since a thread makes one
 * request at a time. */

struct probe_question {
	pid_t caller;
	bool start;                  /* asks for caller_start_ticks */
	bool call;                   /* asks for caller_only_looks and splicing_is_call */
	uint64_t inode;              /* asks whether it has this file open for writing; 0: does not */
	uint64_t former_inodes[2];   /* other numbers that this file may have; 0: none */
	char name[CALLER_NAME_SIZE]; /* asks whether it has a file of this name open, in any folder; empty: does not */
};

/* At a new request: whether it takes a probe to know the caller's program; its name, which is the program's for all
 * but scripts and busybox; its start. */
bool caller_lacks_program(pid_t caller);
bool caller_lacks_name(pid_t caller);
bool caller_lacks_start(pid_t caller);
/* When its process started, as caller_ticks_now; 0: unknown. */
uint64_t caller_start_ticks(pid_t caller);
/* Whether its system call is known to need no free name, unlike O_EXCL. */
bool caller_only_looks(pid_t caller);
/* Whether it is closing its files because a signal has ended its process. Without a probe, any exit counts. */
bool caller_was_killed(pid_t caller);
/* Of a caller that is exiting: whether a signal has ended its process. Unknown without a probe from after that time. */
enum guess_answer caller_was_killed_since(pid_t caller, uint64_t since_ms);

/* ---- Guesses ---- */

bool caller_has_habit(pid_t caller, enum program_habit habit);
/* See guess_is_shell. Shells ignore the errors of close(2). */
bool caller_is_shell(pid_t caller);
/* The same, or it is a shell's child that has executed nothing yet: bash resets its signals before it redirects. */
bool caller_acts_as_shell(pid_t caller);
/* Whether it writes a text line by line, without choosing the pieces. */
bool caller_relays(pid_t caller);
/* guess_only_looks, for the job of that opener. may_echo: the caller is a shell, and there is no record yet. */
bool caller_is_onlooker(pid_t caller, bool supervises, pid_t opener, bool may_echo);
/* Describes the end of a caller that is exiting, for the job of that opener. */
struct guess_exit caller_exit(pid_t caller, pid_t opener);

#endif
