/* status: the text of `clog status`, for other commands. */
#ifndef CLOG_CMD_COMMANDS_STATUS_H
#define CLOG_CMD_COMMANDS_STATUS_H

struct clog_error;
struct remote;

/* Prints all that `clog status` shows on a terminal. The remote's target must have with_mounts and with_notes. */
int status_print(struct remote *remote, struct clog_error *err);

#endif
