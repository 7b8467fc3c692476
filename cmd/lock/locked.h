/* locked: runs a command while clog holds the lock of a key.
 *   locked.c     takes the lock, and turns its lease into the command's deadlines
 *   guard.c      the process that runs the command and enforces these deadlines
 *   terminal.c   lends the terminal to the command
 *   once.c       the labels of --once */
#ifndef CLOG_CMD_LOCK_LOCKED_H
#define CLOG_CMD_LOCK_LOCKED_H

#include <stdint.h>

struct clog_error;
struct target;

/* Exit statuses that commands rarely use. The last two resemble those of timeout(1). */
enum {
	LOCKED_NOT_STORED = 123, /* the command succeeded, but its label may not be stored */
	LOCKED_LOST = 124,       /* the lock was lost, so the command was ended */
	LOCKED_NOT_RUN = 125,    /* clog failed before it started the command */
};

#define LOCKED_FOR_EVER UINT64_MAX

struct locked_options {
	const char *key;      /* at most SERVICE_LOCK_KEY_MAX bytes */
	char *const *command; /* the program and its arguments, then NULL */
	const char *label;    /* of --once: one line of at most ONCE_LABEL_MAX bytes; or NULL */
	uint64_t wait_ms;     /* how long to wait for another holder, or LOCKED_FOR_EVER */
	int conflict_status;  /* the exit status after that time */
	bool shared;
	bool waits_for_all; /* wait for the processes that leave the command's group, instead of ending them */
};

/* Takes the lock, runs the command, and unlocks when all its processes are gone. Returns the exit status, and may put a
 * message into `err`. If SIGHUP, SIGINT or SIGTERM has killed the command, this process dies of the same signal. */
int locked_run(const struct target *target, const struct locked_options *options, struct clog_error *err);

#endif
