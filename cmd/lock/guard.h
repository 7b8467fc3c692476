/* guard: a process that runs a command for clog, and ends it by a deadline that clog keeps extending.
 *
 *   clog, which holds the lock
 *    '- the guard, in a process group of its own, so that a signal to clog's group misses it
 *        '- the command, in a third group
 *
 * The guard adopts the command's orphans, so it knows when the last of its processes is gone. It never uses the network
 * or stderr, and so cannot block. The command ends in time whichever of the two other processes fails:
 *
 *   clog is cut off, stopped or blocked   the deadline passes, and the guard sends SIGTERM and then SIGKILL
 *   clog dies                             the guard sends SIGKILL at once
 *   the guard dies                        its pipe closes, which makes the kernel kill the command's process group
 *   the guard is stopped                  a kernel timer kills the guard, with the same effect
 *
 * The guard always waits for the command's process group. Descendants that have left the group are *strays*. By default
 * the guard takes them for daemons, which may never exit, and ends them once the group is gone. With `waits_for_all`
 * they count as part of the command: the guard waits for them, and they get every signal that the group gets.
 *
 * The kernel's timer allows a stopped guard 5 s. The kernel's SIGKILL reaches only the command's process group, so
 * strays survive if clog is killed or stopped as well. If a process may not be killed, clog says so and waits for
 * it, although a lost lock passes on. */
#ifndef CLOG_CMD_LOCK_GUARD_H
#define CLOG_CMD_LOCK_GUARD_H

#include <stdint.h>
#include <sys/types.h>

/* A message from clog to the guard. The first one starts the command. Times are on CLOCK_BOOTTIME. */
struct guard_order {
	uint64_t term_ns; /* when the command gets SIGTERM. Once it has, later orders change no time */
	uint64_t kill_ns; /* when it gets SIGKILL */
	uint64_t safe_ns; /* when the kernel kills the guard, if it has not sent that SIGKILL */
	uint64_t fence;   /* the value of CLOG_FENCE; 0 leaves the variable unset */
	int64_t signal;   /* a signal to pass on to the command, or 0 */
};

enum guard_event {
	GUARD_EXPIRED,   /* term_ns has passed, so the guard is ending the command */
	GUARD_RESUMED,   /* the guard has continued the command after Ctrl-Z */
	GUARD_STRAYS,    /* the command is over, and the guard is ending processes that have left its group */
	GUARD_DENIED,    /* the guard may not signal the process `value`; 0 stands for one that /proc hides */
	GUARD_SURVIVOR,  /* the same, after the guard has tried to kill it. The guard goes on waiting for it */
	GUARD_CUT_SHORT, /* after a signal to the whole command, an orphan has failed with the wait status `value` */
	GUARD_NO_PROC,   /* without /proc, the guard cannot find processes that leave the group */
	GUARD_KEYBOARD, /* the terminal has killed the command with the signal `value`, which clog's group has missed */
	GUARD_FAILED,   /* the last report: the command could not start, because of the errno `value` */
	GUARD_ALL_ENDED, /* the last report: all processes are gone, and `value` is the command's wait status */
};

/* A message from the guard to clog. */
struct guard_report {
	enum guard_event event;
	int value;
};

struct guard {
	pid_t pid;
	int socket; /* carries the orders and reports */
};

/* Forks the guard, which waits for its first order. Call it before clog starts a thread, opens a connection or changes
 * the handling of a signal, so that the command inherits none of that. Returns 0 or a negative errno. */
int guard_start(struct guard *guard, char *const command[], bool waits_for_all);
/* Sends an order without blocking. If the guard does not read its orders, the last deadline stays. */
void guard_send(const struct guard *guard, const struct guard_order *order);
/* Takes the next report without blocking. Returns 0, -EAGAIN, or -EPIPE if the guard is gone. */
int guard_receive(const struct guard *guard, struct guard_report *report);
/* After -EPIPE: kills the processes that had left the command's group, and so were missed by the kernel. Returns
 * one that clog may not signal, or 0. */
pid_t guard_clean_up(const struct guard *guard);
/* Waits for the guard to exit. Call it before the first order, after the last report, or after -EPIPE. */
void guard_stop(struct guard *guard);

#endif
