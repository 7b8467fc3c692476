/* process: what the mount finds out about its callers, from /proc.
 *
 * clogd usually runs as a user of its own without CAP_SYS_PTRACE and CAP_SYS_RESOURCE, so no safeguard may depend on
 * more than /proc shows to all users. A caller is the thread id that the kernel sends with a request: 0 for one outside
 * of clogd's PID namespace, of which nothing is known. */
#ifndef CLOG_FS_PROCESS_H
#define CLOG_FS_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

/* For questions that take the right to trace the process, or a recent kernel. */
enum process_answer { PROCESS_NO, PROCESS_YES, PROCESS_UNKNOWN };

/* Whether /proc hides the caller (hidepid), so that the functions below know nothing of it. */
bool process_is_hidden(pid_t caller);
/* The id of the caller's process, which outlives the thread; the caller's own if that is not known. */
pid_t process_of(pid_t caller);
bool process_is_running(pid_t pid);
/* When a process was started, in clock ticks since the boot; 0 if that is not known. And the present time, likewise. */
uint64_t process_start_ticks(pid_t pid);
uint64_t process_ticks_now(void);
/* Whether a fatal signal is pending for the caller. */
bool process_is_dying(pid_t caller);
/* Whether the caller is past the point of exit, where signals do not reach it. */
bool process_is_exiting(pid_t caller);
/* Whether the caller is closing its files because a signal has ended its process. */
bool process_was_killed(pid_t caller);
/* Whether the caller runs one of these programs, also as an applet of busybox. NULL ends the list. */
bool process_runs(pid_t caller, const char *const programs[]);
/* A hash of the caller's command line. 0 if it has none: it is exiting, or closing files in execve(2). */
uint64_t process_command(pid_t caller);
/* Gives the caller's soft limit on the size of files (ulimit -f). False if it is not known. */
bool process_file_limit(pid_t caller, rlim_t *limit);

/* Whether the caller has a file of that name open, in any folder; and whether it is known to have it as that
 * descriptor. Only for a caller that waits in a request other than a close: in execve(2) it would block these, and so
 * the mount. */
enum process_answer process_has_open(pid_t caller, const char *name);
bool process_has_open_as(pid_t caller, int fd, const char *name);
/* Whether the caller has a file with that inode number open for writing. Only if it has a process_command. */
enum process_answer process_writes_to(pid_t caller, uint64_t inode);
/* The child of `ancestor` that is the caller's process or an ancestor of it; 0 if there is none. */
pid_t process_child_towards(pid_t ancestor, pid_t caller);
bool process_has_children(pid_t pid);
/* Gives the status of a caller that is exiting, as wait(2) does; any signal may appear as SIGKILL. False if it is
 * hidden. */
bool process_exit_status(pid_t caller, int *status);
/* Returns a descriptor for the call below, which the caller closes, or -1. */
int process_watch(pid_t pid);
/* Whether the process has ended and its parent has collected it; then gives its status. That needs no rights, but it is
 * unknown before Linux 6.15. */
enum process_answer process_watched_status(int fd, int *status);

#endif
