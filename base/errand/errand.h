/* errand: makes a call that may wait for another process or filesystem, so that the event loop does not have to.
 *
 * An errand is a function that turns a question into an answer, both plain bytes. It runs in a *runner*, which is a
 * process: a thread that waits for its own process's mount survives SIGKILL, and blocks exit and exec. Runners are
 * forked by a *server*, which is this program executed again under the name ERRAND_NAME. They have the user, the
 * working directory and the environment of this process, but none of its memory or descriptors, and they end with it.
 *
 * A stuck runner counts against the limits below until it ends, so one owner cannot hold up the others.
 *
 *   errand                                  may wait for                   after its deadline
 *   a caller's cmdline, stat, fd, fdinfo    that process's locks           clogd guesses safely (fs/caller/inquiry.h)
 *   a user's name                           a directory server             only rules with the user's number apply
 *   a local client's mountinfo              the lock of all mounts         the client counts as nobody
 *   certificates, keys and token files      any filesystem                 the old ones stay
 *   a host's address                        /etc/hosts, /etc/resolv.conf   the attempt to connect is repeated
 *
 * There is one set of runners in a process. All calls are made on the thread of the loop that errand_open got. */
#ifndef CLOG_BASE_ERRAND_ERRAND_H
#define CLOG_BASE_ERRAND_ERRAND_H

#include "base/buffer/buffer.h"

#include <stdint.h>
#include <sys/queue.h>
#include <sys/types.h>

struct uv_loop_s;

#define ERRAND_NAME "clog-errand"            /* the name of the helper processes, as ps shows it */
#define ERRAND_KIND_RUNNERS_MAX 16U          /* helper processes that run errands of one kind at once */
#define ERRAND_OWNER_RUNNERS_MAX 4U          /* the most of those that work for one owner, such as a user */
#define ERRAND_FILES_SHARE 32U               /* helper processes may use 1/32 of the limit on open files */
#define ERRAND_QUESTION_SIZE_MAX (64U << 10) /* the most bytes of an errand's input */
#define ERRAND_ANSWER_SIZE_MAX (32U << 20)   /* the most bytes of an errand's output */

/* A kind of blocking call that runs in a helper process. Define one with ERRAND_KIND. */
struct errand_kind {
	char name[24];
	unsigned deadline_ms; /* from errand_start; time in which the loop does not run is not counted */
	/* Runs in the helper process; may block, and may be repeated. Fills `answer`; returns 0 or a negative errno. */
	int (*run)(const void *question, size_t size, struct buffer *answer);
	struct errand_kind *next;
};

/* Adds a kind to the program's list of errands. Only the macro ERRAND_KIND calls this. */
void errand_register(struct errand_kind *kind);
/* Defines a static struct errand_kind. Its name must be unique in the program. */
#define ERRAND_KIND(name, deadline_ms, run)                                                                            \
	static struct errand_kind name;                                                                                \
	__attribute__((constructor(200))) static void register_##name(void)                                            \
	{                                                                                                              \
		errand_register(&(name));                                                                              \
	}                                                                                                              \
	static struct errand_kind name = {#name, deadline_ms, run, NULL}

/* A blocking call for a helper process. The caller keeps it and its question until done() or errand_cancel. */
struct errand {
	const struct errand_kind *kind;
	uint32_t owner; /* for whom it runs, such as a user's id; limits apply per owner */
	const void *question;
	size_t size;
	/* status is that of run(); or -ETIMEDOUT, -ECHILD if no helper process could be started, -EMSGSIZE. The answer
	 * is borrowed for the call, and NULL after an error. */
	void (*done)(void *arg, int status, const struct buffer *answer);
	void *arg;
	/* Private; zeros at first. */
	bool under_way;
	unsigned ticks; /* timer ticks left until the deadline */
	unsigned failures;
	struct errand_runner *runner;
	TAILQ_ENTRY(errand) link;
};

/* Starts the process that forks the helpers. If that fails or it dies, later errands start it again. Blocks. */
void errand_open(struct uv_loop_s *loop);
/* Ends the helper processes, and cancels errands in progress. The loop must run once more. Blocks for up to a
 * second. */
void errand_close(void);
/* Whether errands can be started. If not, the program has no loop that others depend on, and may block instead. */
bool errand_is_open(void);

/* Runs the errand in a helper process, and calls its done() once, later, from the loop. */
void errand_start(struct errand *errand);
/* Cancels an errand, so that its done() is not called. Does nothing if it is not in progress. */
void errand_cancel(struct errand *errand);

/* The path by which this program can be executed again. Static. */
const char *errand_program(void);
/* In the tarball build, stops its own C library from loading the system's NSS modules. Call it before any lookup. */
void errand_limit_lookups(void);
/* Executes this program again as `name option`, with all signals blocked. Its only descriptor is its standard input,
 * which is the other end of *socket, a SOCK_SEQPACKET socket. Returns 0 or a negative errno. */
int errand_spawn(const char *name, const char *option, pid_t *pid, int *socket);
/* Waits up to a second for a process from errand_spawn to exit, reaps it, and closes its socket. */
void errand_reap(pid_t pid, int socket);

#endif
