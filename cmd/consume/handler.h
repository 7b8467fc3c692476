/* handler: runs the command of clog read --exec for one record. */
#ifndef CLOG_CMD_CONSUME_HANDLER_H
#define CLOG_CMD_CONSUME_HANDLER_H

#include "cmd/consume/handler_input.h"
#include "cmd/consume/relay.h"

/* The exit statuses of a shell for a program that it cannot run. */
#define HANDLER_NOT_EXECUTABLE 126
#define HANDLER_NOT_FOUND 127

struct service_read;

/* The state that all running commands share. A process can have only one, because it catches SIGCHLD. */
struct handlers {
	const char *command;
	int news; /* an epoll descriptor, readable when handler_ended is worth calling again */
	struct handler_inputs inputs;
	struct relay relay;
};

/* Prepares to run `count` commands at once. Call it before clog starts a thread. Returns 0 or a negative errno. */
int handlers_open(struct handlers *handlers, const char *command, size_t count);
void handlers_close(struct handlers *handlers);
/* Drains the descriptor `news`. Returns whether a child has exited since the last call. */
bool handlers_take_news(struct handlers *handlers);

struct handler {
	struct handler_input input;
	pid_t child;                     /* 0 once it has exited */
	int result;                      /* after the exit: the status as a shell would show it, or a negative errno */
	char line[SERVICE_FAILURE_SIZE]; /* after the exit: the last line of its stderr */
	uint64_t stream;                 /* the number by which the relay knows its stderr */
	/* Set after status 126 or 127 if the command's first word names a program that is missing or not executable.
	 * False if only a shell could tell which program the command runs. */
	bool lacks_program;
};

/* Starts sh -c COMMAND with the record's value as stdin. Its environment has CLOG_OFFSET, CLOG_ATTEMPT, CLOG_WORDS,
 * CLOG_KEY unless the key is null or has a NUL, and CLOG_NULL=1 if the value is null. Returns 0 or a negative errno.
 * Two errors, returned or in handler->result, are the record's fault: -EBADMSG (its attributes are damaged) and
 * -EMSGSIZE (its key does not fit into the environment). */
int handler_start(struct handler *handler, struct handlers *handlers, const struct service_read *read,
                  uint64_t attempt);
/* Whether the command has exited and its stderr so far is copied. If so, the caller reads its last replies, such as
 * `ok`, and closes handler->input. Calls waitpid only if `reaps` is set. */
bool handler_ended(struct handler *handler, struct handlers *handlers, bool reaps);
/* Kills the command and its descendants. Returns one of these that clog may not signal, as under sudo, or 0. clog calls
 * this only at the reader's timeout, reports it even with --quiet, and names that process. It neither ends nor waits
 * for a background process whose parent has exited. */
pid_t handler_kill(const struct handler *handler);

struct clog_error;
/* Says in err that the command cannot be run, with this negative errno. Returns CLOG_FAILED. */
int handler_explain(int error, struct clog_error *err);

#endif
