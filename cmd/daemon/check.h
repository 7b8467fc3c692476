/* check: the actions of clogd that do not run a member: --help, --version, --check, and --reload, which first checks
 * the options of the running clogd. */
#ifndef CLOG_CMD_DAEMON_CHECK_H
#define CLOG_CMD_DAEMON_CHECK_H

struct options;
struct places;

#define CHECK_LIMIT_S 30 /* a slower check fails, because it would block all later reloads */

/* Carries out options->action, prints any error, and returns the exit status. `arguments` is this process's argv. */
int check_run(struct options *options, struct places *places, char **arguments);

#endif
