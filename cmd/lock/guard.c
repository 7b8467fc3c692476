#include "cmd/lock/guard.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "cmd/lock/terminal.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/descendants.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define NAME "lock-guard" /* without "clog", so that `pkill -9 clog` leaves the guard to clean up */
#define MS UINT64_C(1000000)
#define SECOND (1000 * MS)
#define TICK_NS (100 * MS)     /* how often the guard checks for changes that raise no signal */
#define STRAYS_NS (5 * SECOND) /* from SIGTERM to SIGKILL, for processes that outlive the command's group */
#define SURVEY_SHARE 500U      /* surveys of /proc take at most one part in this many of the time */
#define NOT_EXECUTABLE 126     /* a shell's exit statuses for a program that it cannot run */
#define NOT_FOUND 127

/* The state of the guard process. */
struct watch {
	int socket;               /* to clog; -1 once clog is gone */
	int children;             /* a signalfd for SIGCHLD */
	int tripwire[2];          /* a pipe. When it closes, the kernel kills the command's group */
	timer_t backstop;         /* kills the guard at order.safe_ns */
	sigset_t inherited_mask;  /* the signals that clog's caller had blocked */
	struct terminal terminal; /* clog's */
	struct guard_order order; /* the deadlines that apply */
	pid_t group;              /* the command's pid, which is also its process group */
	int status;               /* the command's wait status, once it has exited */
	int passed_on;            /* the last signal that clog has passed on */
	uint64_t survey_ns;       /* when to look for processes that the guard could not end */
	uint64_t strays_ns;       /* when the strays get SIGKILL, or 0 */
	bool waits_for_all;       /* strays count as part of the command */
	bool group_gone;          /* the command's group is empty, so its number may have been reused */
	bool interrupted;         /* the whole command has got a signal, and no orphan has failed since */
	bool killed;              /* all processes were sent SIGKILL */
	bool exited;              /* the command's first process has exited */
	bool expired;             /* order.term_ns has passed */
	bool wants_terminal;      /* the command is stopped until it gets the terminal */
};

static void report(const struct watch *watch, enum guard_event event, int value)
{
	send(watch->socket, &(struct guard_report){event, value}, sizeof(struct guard_report), MSG_DONTWAIT);
}

/* Makes the kernel kill the guard at that time. 0 cancels it. */
static void set_backstop(const struct watch *watch, uint64_t time_ns)
{
	const struct itimerspec when = {.it_value = {(time_t)(time_ns / SECOND), (long)(time_ns % SECOND)}};
	timer_settime(watch->backstop, TIMER_ABSTIME, &when, NULL);
}

/* ---- Starting the command ---- */

/* When one end of a pipe closes, the kernel signals the owner of the other. A dying guard closes both, in any order. */
static bool arm_tripwire(const struct watch *watch)
{
	for (size_t i = 0; i < 2; i++)
		if (fcntl(watch->tripwire[i], F_SETOWN, -getpid()) != 0 ||
		    fcntl(watch->tripwire[i], F_SETSIG, SIGKILL) != 0 ||
		    fcntl(watch->tripwire[i], F_SETFL, O_ASYNC) != 0)
			return false;
	return close(watch->tripwire[0]) == 0 && close(watch->tripwire[1]) == 0;
}

[[noreturn]] static void become_command(const struct watch *watch, char *const command[])
{
	char fence[24];
	struct clog_error err;
	snprintf(fence, sizeof fence, "%" PRIu64, watch->order.fence);
	if (setpgid(0, 0) == 0 && arm_tripwire(watch) &&
	    (watch->order.fence != 0 ? setenv("CLOG_FENCE", fence, 1) : unsetenv("CLOG_FENCE")) == 0) {
		if (terminal_is_interactive())
			terminal_lend(&watch->terminal, getpid());
		sigprocmask(SIG_SETMASK, &watch->inherited_mask, NULL);
		execvp(command[0], command);
	}
	clog_error_set(&err, -errno,
	               "cannot run '%.200s': %s; check its path and mode, and use sh -c for a shell command",
	               command[0], strerror(errno));
	clog_say(&err);
	_exit(err.code == -ENOENT ? NOT_FOUND : NOT_EXECUTABLE);
}

/* Returns false, with errno set, if a safeguard is unavailable or the fork fails. */
static bool start_command(struct watch *watch, char *const command[])
{
	struct sigevent fatal = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
	sigset_t child;
	sigemptyset(&child);
	sigaddset(&child, SIGCHLD);
	signal(SIGCHLD, SIG_DFL);
	terminal_open(&watch->terminal);
	watch->children = signalfd(-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
	if (watch->children < 0 || setpgid(0, 0) != 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 ||
	    pipe2(watch->tripwire, O_CLOEXEC) != 0 || timer_create(CLOCK_BOOTTIME, &fatal, &watch->backstop) != 0)
		return false;
	set_backstop(watch, watch->order.safe_ns);
	watch->survey_ns = clock_ns(CLOCK_BOOTTIME) + TICK_NS;
	watch->group = fork();
	if (watch->group == 0)
		become_command(watch, command);
	if (watch->group < 0)
		return false;
	setpgid(watch->group, watch->group); /* the child may not have run yet */
	return true;
}

/* ---- Signalling it ---- */

static void signal_group(const struct watch *watch, int number)
{
	if (!watch->group_gone)
		kill(-watch->group, number);
}

static void signal_all(const struct watch *watch, int number)
{
	signal_group(watch, number);
	descendants_signal(getpid(), number, watch->group_gone ? 0 : watch->group, NULL);
}

/* Signals the processes that the guard waits for. */
static void signal_command(const struct watch *watch, int number)
{
	(watch->waits_for_all ? signal_all : signal_group)(watch, number);
}

static void kill_descendants(struct watch *watch, uint64_t now_ns)
{
	descendants_kill(getpid(), 0);
	if (!watch->killed)
		watch->survey_ns = now_ns + TICK_NS;
	watch->killed = true;
}

/* Daemons take SIGUSR1, SIGUSR2 and SIGHUP as requests to their main process, and their workers might die of them. On a
 * terminal, SIGHUP is a hang-up. */
static void pass_on(struct watch *watch, int number)
{
	const bool is_request = number == SIGUSR1 || number == SIGUSR2 || (number == SIGHUP && watch->terminal.fd < 0);
	watch->passed_on = number;
	if (is_request && !watch->exited) {
		kill(watch->group, number);
	} else {
		signal_command(watch, number);
		watch->interrupted = watch->interrupted || number != SIGWINCH;
	}
	if (watch->wants_terminal) /* a stopped command would not act on the signal */
		signal_command(watch, SIGCONT);
}

static void take_orders(struct watch *watch)
{
	struct guard_order order;
	ssize_t size;
	while ((size = recv(watch->socket, &order, sizeof order, MSG_DONTWAIT)) == sizeof order) {
		if (order.signal != 0)
			pass_on(watch, (int)order.signal);
		if (!watch->expired) {
			watch->order = order;
			set_backstop(watch, order.safe_ns);
		}
	}
	if (watch->socket >= 0 && (size >= 0 || errno != EAGAIN)) {
		watch->socket = -1;
		watch->expired = true;
		watch->order.kill_ns = 0;
	}
}

static void enforce_deadlines(struct watch *watch, uint64_t now_ns)
{
	if (!watch->expired && now_ns >= watch->order.term_ns) {
		watch->expired = true;
		watch->killed = false; /* so that a stray that has survived is reported again */
		report(watch, GUARD_EXPIRED, 0);
		signal_all(watch, SIGTERM);
		signal_command(watch, SIGCONT);
	}
	if (watch->expired && now_ns >= watch->order.kill_ns) {
		signal_group(watch, SIGKILL);
		set_backstop(watch, 0);
		kill_descendants(watch, now_ns);
	} else if (watch->strays_ns != 0 && now_ns >= watch->strays_ns) {
		kill_descendants(watch, now_ns);
	}
}

/* Reports if the guard cannot end all of the command's processes, such as those that sudo starts: once in advance, and
 * once after SIGKILL. The guard has a child here, so if it finds none, /proc hides that process (hidepid). */
static void survey(struct watch *watch, uint64_t now_ns)
{
	pid_t denied = 0;
	const uint64_t begin_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
	const int rc = descendants_signal(getpid(), 0, 0, &denied);
	watch->survey_ns = now_ns + MAX(SECOND, SURVEY_SHARE * (clock_ns(CLOCK_THREAD_CPUTIME_ID) - begin_ns));
	if (rc == -ENOENT || rc == 0 || denied != 0) {
		report(watch, rc == -ENOENT ? GUARD_NO_PROC : watch->killed ? GUARD_SURVIVOR : GUARD_DENIED, denied);
		watch->survey_ns = UINT64_MAX;
	}
}

/* ---- Waiting for it ---- */

/* A suspended job would keep others waiting, or lose its lock, so the guard undoes Ctrl-Z. */
static void note_stop(struct watch *watch, int number)
{
	if (number == SIGTTIN || number == SIGTTOU) {
		watch->wants_terminal = true;
	} else if (number == SIGTSTP) {
		signal_group(watch, SIGCONT);
		report(watch, GUARD_RESUMED, 0);
	}
}

/* Returns whether any child is left. */
static bool reap(struct watch *watch)
{
	struct signalfd_siginfo pending;
	int status;
	pid_t pid;
	while (read(watch->children, &pending, sizeof pending) > 0)
		continue;
	while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
		if (WIFSTOPPED(status)) {
			note_stop(watch, WSTOPSIG(status));
		} else if (pid == watch->group && !watch->exited) {
			watch->exited = true;
			watch->status = status;
		} else if (watch->interrupted && status != 0) {
			watch->interrupted = false;
			report(watch, GUARD_CUT_SHORT, status);
		}
	}
	return pid == 0;
}

/* Returns the terminal to clog's group. If Ctrl-C has killed the command, that group and the strays have missed it. */
static void return_terminal(const struct watch *watch)
{
	const int number = WIFSIGNALED(watch->status) ? WTERMSIG(watch->status) : 0;
	if (terminal_take_back(&watch->terminal, watch->group) && number == SIGINT && watch->passed_on != SIGINT) {
		report(watch, GUARD_KEYBOARD, number);
		signal_command(watch, number);
	}
}

/* Notices when only strays are left. */
static void check_group(struct watch *watch, uint64_t now_ns)
{
	siginfo_t child;
	if (!watch->exited || watch->group_gone ||
	    waitid(P_PGID, (id_t)watch->group, &child, WEXITED | WNOHANG | WNOWAIT) == 0)
		return;
	watch->group_gone = true;
	if (watch->waits_for_all) {
		return_terminal(watch);
		return;
	}
	watch->strays_ns = now_ns + STRAYS_NS;
	if (watch->expired)
		return;
	report(watch, GUARD_STRAYS, 0);
	signal_all(watch, SIGTERM);
}

static void await_event(const struct watch *watch)
{
	struct pollfd sources[] = {{.fd = watch->socket, .events = POLLIN}, {.fd = watch->children, .events = POLLIN}};
	const uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
	const uint64_t due_ns = watch->expired ? watch->order.kill_ns : watch->order.term_ns;
	const uint64_t wait_ns = due_ns > now_ns ? MIN(due_ns - now_ns, TICK_NS) : watch->expired ? TICK_NS : 0;
	poll(sources, 2, (int)howmany(wait_ns, MS));
}

static void supervise(struct watch *watch)
{
	for (;; await_event(watch)) {
		take_orders(watch);
		/* Deadlines come first: after a pause, a command that has just exited may have run without its lock. */
		const uint64_t now_ns = clock_ns(CLOCK_BOOTTIME);
		enforce_deadlines(watch, now_ns);
		if (!reap(watch))
			break;
		check_group(watch, now_ns);
		if (watch->wants_terminal && !watch->group_gone && terminal_lend(&watch->terminal, watch->group)) {
			watch->wants_terminal = false;
			signal_group(watch, SIGCONT);
		}
		if (now_ns >= watch->survey_ns)
			survey(watch, now_ns);
	}
	watch->group_gone = true;
	return_terminal(watch);
	report(watch, GUARD_ALL_ENDED, watch->status);
}

[[noreturn]] static void become_guard(int socket, char *const command[], bool waits_for_all)
{
	struct watch watch = {.socket = socket, .waits_for_all = waits_for_all};
	sigset_t all;
	sigfillset(&all);
	sigprocmask(SIG_SETMASK, &all, &watch.inherited_mask);
	prctl(PR_SET_NAME, NAME);
	if (recv(socket, &watch.order, sizeof watch.order, 0) != sizeof watch.order)
		_exit(0);
	if (start_command(&watch, command))
		supervise(&watch);
	else
		report(&watch, GUARD_FAILED, errno);
	_exit(0);
}

/* ---- clog's side ---- */

int guard_start(struct guard *guard, char *const command[], bool waits_for_all)
{
	int ends[2];
	if (prctl(PR_SET_CHILD_SUBREAPER, 1) != 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
		return -errno;
	*guard = (struct guard){.pid = fork(), .socket = ends[0]};
	if (guard->pid == 0) {
		close(ends[0]);
		become_guard(ends[1], command, waits_for_all);
	}
	const int rc = guard->pid < 0 ? -errno : 0;
	close(ends[1]);
	if (rc != 0)
		close(ends[0]);
	return rc;
}

void guard_send(const struct guard *guard, const struct guard_order *order)
{
	send(guard->socket, order, sizeof *order, MSG_DONTWAIT | MSG_NOSIGNAL);
}

int guard_receive(const struct guard *guard, struct guard_report *report)
{
	ssize_t size = recv(guard->socket, report, sizeof *report, MSG_DONTWAIT);
	if (size < 0 && errno == ECONNRESET) /* the guard has left an order unread; its reports are still there */
		size = recv(guard->socket, report, sizeof *report, MSG_DONTWAIT);
	if (size == sizeof *report)
		return 0;
	return size < 0 && errno == EAGAIN ? -EAGAIN : -EPIPE;
}

pid_t guard_clean_up(const struct guard *guard)
{
	/* The socket closes first. The orphans become clog's children only when the guard has exited. */
	siginfo_t child;
	while (waitid(P_PID, (id_t)guard->pid, &child, WEXITED | WNOWAIT) != 0 && errno == EINTR)
		continue;
	return descendants_kill(getpid(), getpgrp());
}

void guard_stop(struct guard *guard)
{
	close(guard->socket);
	while (waitpid(guard->pid, NULL, 0) < 0 && errno == EINTR)
		continue;
}
