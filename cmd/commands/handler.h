/* handler: runs the command of clog read --exec for one record. */
#ifndef CLOG_CMD_COMMANDS_HANDLER_H
#define CLOG_CMD_COMMANDS_HANDLER_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct service_read;

/* Starts sh -c command with the record's value as stdin. Its environment has CLOG_OFFSET, CLOG_ATTEMPT, CLOG_KEY unless the key is
 * null or has a NUL, and CLOG_NULL=1 if the value is null. 0 or a negative errno. */
int handler_start(pid_t *child, const char *command, const struct service_read *read, uint64_t attempt);
/* Whether it has ended; with `waits` it blocks until then. Gives its exit status as a shell shows it, or a negative errno. */
bool handler_ended(pid_t child, bool waits, int *result);

#endif
