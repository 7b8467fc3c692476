/* reach: checks whether another process can see one of our folders, under any path. A container or sandbox that shares
 * only our network cannot. The check compares the mount tables in /proc, which needs no privilege and never waits for a
 * disk. It ignores permissions.
 *
 * A local caller in a container whose table exceeds REACH_MOUNTS_MAX is not recognized, and so needs a token. */
#ifndef CLOG_BASE_CHANNEL_REACH_H
#define CLOG_BASE_CHANNEL_REACH_H

#include <stdio.h>
#include <sys/types.h>

#define REACH_MOUNTS_MAX 8192u /* the most mounts in a table, if the two tables differ */
#define REACH_STEPS_MAX 256u   /* the most mounts to check for being hidden under another */

/* `folder` is an absolute path without symbolic links. Returns 0 if the process sees it, and -EXDEV if not. -ESRCH if
 * /proc does not show the process, -E2BIG past one of the REACH_* limits, or a system error such as -ENOMEM. */
int reach_check(pid_t pid, const char *folder);
/* As reach_check, for two mount tables in the format of /proc/PID/mountinfo. */
int reach_compare(FILE *ours, FILE *theirs, const char *folder);

#endif
