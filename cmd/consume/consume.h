/* consume: clog read --reader. Prints a named reader's records, or runs a command for each. */
#ifndef CLOG_CMD_CONSUME_CONSUME_H
#define CLOG_CMD_CONSUME_CONSUME_H

#include "cmd/tool/record_text.h"

#include <stdint.h>

struct target;

#define CONSUME_ATTEMPTS 5u /* the default for --attempts when there is a dead-letter log */

struct consume_options {
	const char *reader;
	const char *command;     /* run by sh -c for each record; NULL: print the records */
	const char *dead_letter; /* the log for records that fail every attempt; NULL: such a record stops clog */
	uint64_t attempts;       /* the most attempts for each record; 0: no limit */
	uint64_t jobs;           /* the most commands that run at once; 0: --jobs was not given */
	uint64_t count;          /* the most records to print */
	enum record_text text;
	bool follow; /* wait for new records; otherwise stop at the end that the log had at the start */
};

/* Consumes until the end, a failure, SIGINT, SIGTERM or SIGHUP, and commits the reader's offset. Returns CLOG_OK, or an
 * exit status with a message in *err. */
int consume_run(const struct target *target, const struct consume_options *options, struct clog_error *err);

#endif
