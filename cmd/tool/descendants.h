/* descendants: signals a process's children, their children and so on, whichever process groups they are in. */
#ifndef CLOG_CMD_TOOL_DESCENDANTS_H
#define CLOG_CMD_TOOL_DESCENDANTS_H

#include <sys/types.h>

/* Sends a signal, which may be 0, to the descendants of `root` that one pass over /proc finds. It leaves out those in
 * the process group `spared`, unless that is 0. If `denied` is not NULL and the caller may not signal one of them, sets
 * *denied to its pid. Returns the number of descendants, -ENOMEM, or -ENOENT if /proc is missing or shows another PID
 * namespace. */
int descendants_signal(pid_t root, int number, pid_t spared, pid_t *denied);
/* Kills these descendants. It stops them all first, so that none forks or orphans its children unnoticed. Returns one
 * that the caller may not signal, or 0. */
pid_t descendants_kill(pid_t root, pid_t spared);

#endif
