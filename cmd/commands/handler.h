/* handler: runs the command of clog read --exec for one record. */
#ifndef CLOG_CMD_COMMANDS_HANDLER_H
#define CLOG_CMD_COMMANDS_HANDLER_H

#include <stdint.h>

struct service_read;

/* Runs sh -c command with the record as stdin, and CLOG_OFFSET and CLOG_ATTEMPT in its environment. Returns its exit status as a
 * shell shows it, or a negative errno if it could not be started. */
int handler_run(const char *command, const struct service_read *read, uint64_t attempt);

#endif
