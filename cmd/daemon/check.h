/* check: the actions of clogd that run no member: --help, --version, --check, and --reload, which checks with the
 * options of the running clogd first. */
#ifndef CLOG_CMD_DAEMON_CHECK_H
#define CLOG_CMD_DAEMON_CHECK_H

struct options;
struct places;

#define CHECK_LIMIT_S 30 /* a check that takes longer fails: it would hold up all later reloads */

/* Does what options->action says, writes the reason for a refusal to stderr, and returns the exit status. arguments are
 * this process's. */
int check_run(struct options *options, struct places *places, char **arguments);

#endif
