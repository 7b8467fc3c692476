/* running: what /proc tells of the clogd that runs now, and that a checked start would replace. It works with any
 * version of clogd. All calls block. */
#ifndef CLOG_CMD_DAEMON_RUNNING_H
#define CLOG_CMD_DAEMON_RUNNING_H

#include <stdbool.h>
#include <sys/types.h>

#define RUNNING_WORDS_SIZE_MAX (4u << 20) /* bytes of a process's arguments, or of its environment */

/* Reads a process's "cmdline" or "environ" as a list that ends with NULL. The caller frees the list, which includes the
 * words. NULL, with errno, on failure. */
char **running_words(pid_t pid, const char *file);
/* The clogd that has started this process to check its arguments (handover_check), else the one that systemd is
 * reloading. 0: neither. */
pid_t running_asker(char *const *arguments);
/* The process that has locked a data folder; 0: none that is visible here. */
pid_t running_holder(const char *data);
/* Whether a process has a descriptor whose link in /proc is target: a true path, or "socket:[INODE]". True also where
 * /proc does not tell. False for pid 0. */
bool running_has_open(pid_t pid, const char *target);
/* Unmounting stops a clogd, but umount(8) returns before that has released its data folder. So if a process has the
 * folder and `mount` is not mounted, this waits up to RUNNING_STOP_MS until it has released the folder. */
void running_await_stop(const char *data, const char *mount);
#define RUNNING_STOP_MS 10000

#endif
