/* handler: runs the command of clog read --exec for one record. */
#ifndef CLOG_CMD_CONSUME_HANDLER_H
#define CLOG_CMD_CONSUME_HANDLER_H

#include "cmd/consume/handler_input.h"
#include "cmd/consume/relay.h"

/* A shell's statuses for a program that it cannot run. */
#define HANDLER_NOT_EXECUTABLE 126
#define HANDLER_NOT_FOUND 127

struct service_read;

/* What all handlers share. A process has one, because it catches SIGCHLD. */
struct handlers {
	const char *command;
	int news; /* readable when handler_ended may have a new answer */
	struct handler_inputs inputs;
	struct relay relay;
};

/* Prepares for so many handlers at once. Call it before clog starts a thread. 0 or a negative errno. */
int handlers_open(struct handlers *handlers, const char *command, size_t count);
void handlers_close(struct handlers *handlers);
/* Resets `news`. Returns whether a child has ended since the last call. */
bool handlers_take_news(struct handlers *handlers);

struct handler {
	struct handler_input input;
	pid_t child;                     /* 0: it has exited */
	int result;                      /* then: its status as a shell shows it, or a negative errno */
	char line[SERVICE_FAILURE_SIZE]; /* once it has ended: the last one on its stderr */
	uint64_t stream;                 /* at the relay */
	/* With one of the two statuses above: the program that the command begins with is missing or not executable.
	 * False if only a shell can tell which program that is. */
	bool lacks_program;
};

/* Starts sh -c COMMAND with the record's value as stdin. Its environment has CLOG_OFFSET, CLOG_ATTEMPT, CLOG_WORDS,
 * CLOG_KEY unless the key is null or has a NUL, and CLOG_NULL=1 if the value is null. Returns 0 or a negative errno.
 * Two errors, here or as its result, are the record's fault: -EBADMSG (its attributes are damaged) and -EMSGSIZE (its
 * key does not fit into the environment). */
int handler_start(struct handler *handler, struct handlers *handlers, const struct service_read *read,
                  uint64_t attempt);
/* Whether it has exited, and its stderr so far is copied. Then read its last words, and call handler_finish. It looks
 * for the exit only if it `reaps`. */
bool handler_ended(struct handler *handler, struct handlers *handlers, bool reaps);
/* Kills it and its descendants. */
void handler_kill(const struct handler *handler);
void handler_finish(struct handler *handler);

#endif
