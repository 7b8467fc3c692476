/* init: the duties of process 1, for when a program of clog is a container's command.
 *
 * The kernel makes process 1 the parent of every orphan in the container, and drops signals for which it has no
 * handler.
 *
 * Orphans become children of the first thread. So that thread only reaps its own children, and the program runs in a
 * second thread, whose children and their exit statuses stay its own. A forked init would be simpler, but `clogd
 * --reload 1` and `pidof clogd` would then find the wrong process. */
#ifndef CLOG_CMD_OPTIONS_INIT_H
#define CLOG_CMD_OPTIONS_INIT_H

/* Runs a program's main function and returns its exit status. In process 1 it exits with that status instead, reaps
 * orphans, and calls init_die on SIGHUP, SIGINT, SIGQUIT and SIGTERM until the program handles them itself. */
int init_run(int (*program)(int argc, char *argv[]), int argc, char *argv[]);
/* Ends the process by a signal. Process 1 cannot die that way, and exits with 128 + number, as a shell would report it.
 * Signal handlers may call this. */
void init_die(int number);

#endif
