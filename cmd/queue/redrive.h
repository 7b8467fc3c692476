/* redrive: `clog reader redrive`, which sends a reader's dead letters back to its log. */
#ifndef CLOG_CMD_QUEUE_REDRIVE_H
#define CLOG_CMD_QUEUE_REDRIVE_H

#include <stdint.h>

struct clog_error;
struct remote;

/* The command line. */
struct redrive_words {
	const char *dead_letter; /* the dead-letter log; NULL: the one in the reader's delivery settings */
	bool unlabelled;
	bool json;
	int count;           /* the number of `ranges`; 0 means all dead letters */
	char *const *ranges; /* each OFFSET or FIRST..LAST */
};

/* Checks the syntax of the ranges. Returns CLOG_OK, or CLOG_USAGE with a message. */
int redrive_check(const struct redrive_words *words, struct clog_error *err);
/* Appends a reader's dead letters to the remote's log again, and prints how many. Returns CLOG_OK, or CLOG_FAILED with
 * a message. */
int redrive_run(struct remote *remote, const struct redrive_words *words, uint32_t reader, struct clog_error *err);

#endif
