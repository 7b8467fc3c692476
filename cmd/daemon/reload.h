/* reload: clogd --reload PID, which replaces a running clogd as SIGUSR2 does, but tells whether that worked. It needs
 * nothing from that clogd but the signal, so it works with older ones, too. */
#ifndef CLOG_CMD_DAEMON_RELOAD_H
#define CLOG_CMD_DAEMON_RELOAD_H

#include <sys/types.h>

struct clog_error;

#define RELOAD_WAIT_S 60 /* for the check by the running clogd, and for its requests under way */

/* Takes on the environment and the working directory of a process of the same user, and gives its arguments, which stay
 * for the rest of this process's life. An error comes with its sentence. */
int reload_imitate(pid_t pid, int *argc, char ***argv, struct clog_error *err);
/* Sends SIGUSR2, and waits until the process has become the next program, and that has passed its checks and locked the
 * data folder. -ESRCH: it has ended instead; -ETIMEDOUT: not after RELOAD_WAIT_S; each with a sentence. */
int reload_replace(pid_t pid, const char *data, struct clog_error *err);

#endif
