/* terminal: lends clog's controlling terminal to the command, since only the foreground process group may read it.
 *
 * While the command has the terminal, the other programs of clog's pipeline, such as a pager, cannot use it. So a
 * command in a pipeline gets it only once it tries to use it. The caller must block SIGTTOU. */
#ifndef CLOG_CMD_LOCK_TERMINAL_H
#define CLOG_CMD_LOCK_TERMINAL_H

#include <sys/types.h>

struct terminal {
	int fd;      /* -1: there is no controlling terminal */
	pid_t owner; /* clog's process group */
};

/* Call it while this process is still in clog's group. The descriptor stays open until the process exits. */
void terminal_open(struct terminal *terminal);
/* Whether the command should get the terminal from the start, because it is both stdin and stdout. */
bool terminal_is_interactive(void);
/* Puts the group into the foreground, if clog's group is there. Returns whether it did. */
bool terminal_lend(const struct terminal *terminal, pid_t group);
/* Puts clog's group back into the foreground, if `group` is there. Returns whether it was. */
bool terminal_take_back(const struct terminal *terminal, pid_t group);

#endif
