/* reload: clogd --reload PID, which replaces a running clogd as SIGUSR2 does, but reports whether that worked. The
 * running clogd only has to handle the signal, so this also works with older versions. */
#ifndef CLOG_CMD_DAEMON_RELOAD_H
#define CLOG_CMD_DAEMON_RELOAD_H

#include <sys/types.h>

struct clog_error;

#define RELOAD_WAIT_S 60 /* time for the running clogd to run its check and finish its requests */
#define RELOAD_DRAIN_S 5 /* the same if lines of `buffered` cannot be appended: enough for an election */

/* Adopts the environment and working directory of another process of the same user, and returns its arguments, which
 * are never freed. Errors come with a message. */
int reload_imitate(pid_t pid, int *argc, char ***argv, struct clog_error *err);
/* Sends SIGUSR2, and waits until the process has executed the new program, which has passed its checks and locked the
 * data folder. Returns -ESRCH if it exits instead, -EBUSY if it cannot drain `buffered`, or -ETIMEDOUT after
 * RELOAD_WAIT_S; each with a message. */
int reload_replace(pid_t pid, const char *data, struct clog_error *err);

#endif
