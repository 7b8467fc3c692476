/* early: the first questions of a command, which travel together with its client's request for the state.
 *
 * A command names them in its target. Their answers are no older than the command's start, so they stand in for its
 * first reads, and a command that reads and then changes something takes two round trips. */
#ifndef CLOG_CMD_TOOL_EARLY_H
#define CLOG_CMD_TOOL_EARLY_H

#include "base/error/error.h"
#include "service/service.h"

struct client;
struct remote;
struct target;

#define EARLY_READS 2U
#define EARLY_COMMANDS 2U

/* What a command will need. All zero: nothing. */
struct early_plan {
	bool session;                                  /* it appends */
	bool end;                                      /* SERVICE_END */
	bool readers;                                  /* SERVICE_FIND_READERS, without marks or a survey */
	const struct service_read *reads[EARLY_READS]; /* of one key, or a SERVICE_SEEK; their `log` is ignored */
	/* Begins a question that changes nothing, and whose answer the command awaits itself. It is called again for
	 * each new client, after the previous one has answered. */
	void (*ask)(struct client *client, void *arg);
	void *arg;
};

struct early_answer {
	bool is_asked;
	bool has_come;
	struct clog_error failure; /* with the client's sentence at that time */
};

/* A part of struct remote. All zero at first. */
struct early {
	struct service_command commands[EARLY_COMMANDS];
	struct early_answer command_answers[EARLY_COMMANDS];
	struct service_read reads[EARLY_READS];
	struct early_answer read_answers[EARLY_READS];
	uint64_t partitions;
	struct early_answer partitions_answer;
};

/* Gives the target's questions to the first client, just after client_ready. */
void early_begin(struct remote *remote, const struct target *target);
/* Frees the answers, just before that client is closed. */
void early_finish(struct remote *remote);

/* After the next two have given an error, client_sentence has its reason. */

/* If the command was asked early, waits, fills in its answer, and returns true. Each answer is used once. */
bool early_command(struct remote *remote, struct service_command *command);
/* Waits for the answer to one of the plan's reads, which is borrowed until remote_close. NULL: it was not asked, or an
 * older server has not said which log it is from. The caller then reads for itself. */
const struct service_read *early_read(struct remote *remote, size_t index);
/* Waits for the number of partitions of the target's topic, or 0 after an error. False: it was not asked. */
bool early_partitions(struct remote *remote, uint64_t *count);

#endif
