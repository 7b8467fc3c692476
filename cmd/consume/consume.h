/* consume: clog read --reader. Prints a named reader's records, or runs a command for each. */
#ifndef CLOG_CMD_CONSUME_CONSUME_H
#define CLOG_CMD_CONSUME_CONSUME_H

#include "cmd/tool/record_text.h"

#include <stdbool.h>
#include <stdint.h>

struct target;

#define CONSUME_ATTEMPTS 5u /* by default, where there is a dead-letter log */

struct consume_options {
	const char *reader;
	const char *command;     /* for sh -c; NULL: records are printed */
	const char *dead_letter; /* the log for records that have failed all attempts; NULL: such a record ends it */
	uint64_t attempts;       /* 0: no limit */
	uint64_t jobs;           /* commands at once; 0: not given */
	uint64_t count;          /* records that are printed at most */
	enum record_text text;
	bool follow; /* else it stops where the log ended when it began */
};

/* Runs until the end, a failure, SIGINT, SIGTERM or SIGHUP, and commits the place. Returns CLOG_OK, or a status with a
 * sentence. */
int consume_run(const struct target *target, const struct consume_options *options, struct clog_error *err);

#endif
