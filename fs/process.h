/* process: what the mount finds out about its callers, from /proc.
 *
 * clogd usually runs as a user of its own without CAP_SYS_PTRACE and CAP_SYS_RESOURCE, so every answer must come from what
 * /proc shows to all users. A caller is the thread id that the kernel sends with a request: 0 for one outside of clogd's PID
 * namespace, of which nothing is known. */
#ifndef CLOG_FS_PROCESS_H
#define CLOG_FS_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/resource.h>
#include <sys/types.h>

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
/* Gives the caller's soft limit on the size of files (ulimit -f). False if it is not known. */
bool process_file_limit(pid_t caller, rlim_t *limit);

#endif
