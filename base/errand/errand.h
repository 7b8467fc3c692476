/* errand: makes a call that may wait for another process or filesystem, so that the event loop does not have to.
 *
 * An errand is a function that turns a question into an answer, both plain bytes. It runs in a *runner*, which is a
 * process: a thread that waits for its own process's mount survives SIGKILL, and blocks exit and exec. Runners are
 * forked by a *server*, which is this program executed again under the name ERRAND_NAME. They have the user, the
 * working directory and the environment of this process, but none of its memory or descriptors, and they end with it.
 *
 * A runner that is stuck counts against the limits below until it ends, so one owner cannot hold up the others.
 *
 * There is one set of runners in a process. All calls are made on the thread of the loop that errand_open got. */
#ifndef CLOG_BASE_ERRAND_ERRAND_H
#define CLOG_BASE_ERRAND_ERRAND_H

#include "base/buffer/buffer.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>
#include <sys/types.h>

struct uv_loop_s;

#define ERRAND_NAME "clog-errand"            /* of the server and the runners, as ps shows it */
#define ERRAND_KIND_RUNNERS_MAX 16U          /* errands of a kind that run at once; further ones wait */
#define ERRAND_OWNER_RUNNERS_MAX 4U          /* of these, for one owner */
#define ERRAND_FILES_SHARE 32U               /* all runners take one in so many of the descriptors that may be open */
#define ERRAND_QUESTION_SIZE_MAX (64U << 10) /* bytes */
#define ERRAND_ANSWER_SIZE_MAX (32U << 20)   /* bytes */

/* Defined by ERRAND_KIND. */
struct errand_kind {
	char name[24];
	unsigned deadline_ms; /* from errand_start; time in which the loop does not run is not counted */
	/* In a runner. May block, and may be repeated. Adds to an empty buffer, and returns 0 or a negative errno. */
	int (*run)(const void *question, size_t size, struct buffer *answer);
	struct errand_kind *next;
};

/* For ERRAND_KIND only. */
void errand_register(struct errand_kind *kind);
/* Defines a static struct errand_kind. Its name must be unique in the program. */
#define ERRAND_KIND(name, deadline_ms, run)                                                                            \
	static struct errand_kind name;                                                                                \
	__attribute__((constructor(200))) static void register_##name(void)                                            \
	{                                                                                                              \
		errand_register(&(name));                                                                              \
	}                                                                                                              \
	static struct errand_kind name = {#name, deadline_ms, run, NULL}

/* In the caller's memory. It and its question stay in place until done() or errand_cancel. */
struct errand {
	const struct errand_kind *kind;
	uint32_t owner; /* who has caused it, such as a user's id */
	const void *question;
	size_t size;
	/* status is that of run(); or -ETIMEDOUT, -ECHILD if no runner could be had, -EMSGSIZE. The answer is borrowed
	 * for the call, and NULL after an error. */
	void (*done)(void *arg, int status, const struct buffer *answer);
	void *arg;
	/* Private; zeros at first. */
	bool under_way;
	unsigned ticks; /* until the deadline */
	unsigned failures;
	struct errand_runner *runner;
	TAILQ_ENTRY(errand) link;
};

/* Starts the server. If that fails or it dies, errands try again. Blocks. */
void errand_open(struct uv_loop_s *loop);
/* Ends the processes. Errands that are under way are cancelled. The loop must run once more. Blocks for at most a
 * second. */
void errand_close(void);
/* Whether errands can be started. If not, the program has no loop that others depend on, and may block. */
bool errand_is_open(void);

/* Calls done() once, later, from the loop. */
void errand_start(struct errand *errand);
/* done() is not called. Does nothing if the errand is not under way. */
void errand_cancel(struct errand *errand);

/* The path by which this program can be executed again. Static. */
const char *errand_program(void);
/* In the tarball, keeps its C library from loading the system's modules for users and hosts. Before any lookup. */
void errand_limit_lookups(void);
/* Executes this program again as `name option`, with all signals blocked, and with no descriptor but the other end of
 * *socket, which keeps messages apart, as its standard input. Returns 0 or a negative errno. */
int errand_spawn(const char *name, const char *option, pid_t *pid, int *socket);
/* Waits up to a second for the end of such a process, and closes the socket. */
void errand_reap(pid_t pid, int socket);

#endif
