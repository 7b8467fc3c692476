/* redrive: `clog reader redrive`, which sends a reader's dead letters back to its log. */
#ifndef CLOG_CMD_COMMANDS_REDRIVE_H
#define CLOG_CMD_COMMANDS_REDRIVE_H

#include <stdbool.h>
#include <stdint.h>

struct clog_error;
struct remote;

/* The command line. */
struct redrive_words {
	const char *dead_letter; /* the log that has the letters; NULL: the one in the reader's delivery */
	bool unlabelled;
	bool json;
	int count; /* of the ranges; 0: all letters */
	char *const *ranges; /* each OFFSET or FIRST..LAST */
};

/* Checks the ranges. Returns CLOG_OK, or CLOG_USAGE with a sentence. */
int redrive_check(const struct redrive_words *words, struct clog_error *err);
/* Sends the letters of a reader of the remote's log, and prints how many. Returns CLOG_OK, or CLOG_FAILED with a
 * sentence. */
int redrive_run(struct remote *remote, const struct redrive_words *words, uint32_t reader, struct clog_error *err);

#endif
