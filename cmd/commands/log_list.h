/* log_list: clog log list. */
#ifndef CLOG_CMD_COMMANDS_LOG_LIST_H
#define CLOG_CMD_COMMANDS_LOG_LIST_H

#include <stdbool.h>

struct clog_error;
struct target;

/* Prints the logs by name, as a table or as lines of JSON. Returns CLOG_OK, or another status with a sentence. */
int log_list(const struct target *target, bool json, struct clog_error *err);

#endif
