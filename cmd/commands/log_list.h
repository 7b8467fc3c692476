/* log_list: clog log list. */
#ifndef CLOG_CMD_COMMANDS_LOG_LIST_H
#define CLOG_CMD_COMMANDS_LOG_LIST_H

struct clog_error;
struct target;

/* Prints the logs sorted by name, as a table or as lines of JSON. Returns CLOG_OK, or a failure with a message. */
int log_list(const struct target *target, bool json, struct clog_error *err);

#endif
