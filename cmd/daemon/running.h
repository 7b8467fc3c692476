/* running: uses /proc to inspect the running clogd, which the start being checked would replace. Works with any version
 * of clogd. All calls block. */
#ifndef CLOG_CMD_DAEMON_RUNNING_H
#define CLOG_CMD_DAEMON_RUNNING_H

#include <sys/types.h>

#define RUNNING_WORDS_SIZE_MAX (4u << 20) /* the most bytes read of a process's arguments or environment */

/* Reads a process's "cmdline" or "environ" as a NULL-terminated list of strings. One free() releases the list and the
 * strings. On failure, returns NULL and sets errno. */
char **running_words(pid_t pid, const char *file);
/* Returns the pid of the clogd that started this process to check its arguments (handover_check), else that of the
 * clogd that systemd is reloading, else 0. */
pid_t running_asker(char *const *arguments);
/* Returns the pid of the process that has locked a data folder, or 0 if none is visible from here. */
pid_t running_holder(const char *data);
/* Whether a process has a descriptor whose link in /proc is `target`: a resolved path, or "socket:[INODE]". Also true
 * if /proc denies access. False for pid 0. */
bool running_has_open(pid_t pid, const char *target);
/* Whether the process still serves a mount on this folder, although it was unmounted here. */
bool running_lost_mount(pid_t pid, const char *mount);
/* Waits up to RUNNING_STOP_MS for the data folder's lock to be released, unless `mount` is still mounted. Unmounting
 * stops a clogd, but umount(8) returns before that clogd has released its data folder. */
void running_await_stop(const char *data, const char *mount);
#define RUNNING_STOP_MS 10000

#endif
