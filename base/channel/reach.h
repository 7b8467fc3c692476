/* reach: whether another process sees a folder of ours, anywhere in its view of the files. A container or sandbox that
 * shares only our network does not. It goes by the mount tables in /proc, which need no privilege to read, and waits
 * for no disk. Permissions play no part. */
#ifndef CLOG_BASE_CHANNEL_REACH_H
#define CLOG_BASE_CHANNEL_REACH_H

#include <stdio.h>
#include <sys/types.h>

#define REACH_MOUNTS_MAX 8192u /* in a table that differs from ours */
#define REACH_STEPS_MAX 256u   /* mounts that are checked for being covered by another */

/* folder is an absolute path without symbolic links. Returns 0 if the process sees it, and -EXDEV if it does not.
 * -ESRCH: /proc does not show the process. -E2BIG: a limit above. -ENOMEM and the like. */
int reach_check(pid_t pid, const char *folder);
/* The same for two tables in the format of /proc/PID/mountinfo. */
int reach_compare(FILE *ours, FILE *theirs, const char *folder);

#endif
