#include "cmd/lock/locked.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "client/client.h"
#include "cmd/lock/guard.h"
#include "cmd/lock/once.h"
#include "cmd/options/init.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/report.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOT_RUN "the command was not run"
#define MS UINT64_C(1000000)
#define TICK_MS 50U     /* how often the command's deadlines are extended */
#define NOTICE_MS 1000U /* after this long, a user at a terminal learns that clog is waiting */
/* The command gets SIGTERM when a fifth of the lease is left, and SIGKILL at a twentieth. An earlier SIGTERM would hit
 * commands whose lock survives: the client gives up on a silent server at half of the lease, and then needs another. */
#define TERM_SHARE 5U
#define KILL_SHARE 20U

/* The signals that clog passes on to the command. */
static const int passed_on[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGALRM, SIGWINCH};
#define PASSED_ON_COUNT (sizeof passed_on / sizeof passed_on[0])

struct run {
	const struct locked_options *options;
	struct remote remote;
	struct service_lock lock;
	struct clog_error denial; /* why the lock has ended with -EACCES */
	struct guard guard;
	struct guard_order order; /* the last deadlines that the guard was given */
	uint64_t lease_ns;        /* the longest remaining lease that was seen */
	uint64_t suspended_ns;    /* how long this machine had been suspended in all, when it got the lock */
	uv_timer_t tick;          /* wakes the loop */
	uv_poll_t reports;        /* wakes the loop when the guard has sent a report */
	uv_signal_t signals[PASSED_ON_COUNT];
	int fatal_signal; /* the signal of which clog should die in the end, or 0 */
	int cut_short;    /* the wait status of a background process that failed after a signal, or 0 */
	bool expired;     /* the guard has begun to end the command */
	bool keyboard;    /* Ctrl-C has killed the command, and has not reached clog's process group */
	bool unsure;      /* the guard has died, so the command's processes may not all be gone yet */
};

static void turn(struct run *run)
{
	uv_run(&run->remote.loop, UV_RUN_ONCE);
}

/* ---- The lock ---- */

/* These three callbacks make turn() return. Its callers then check the lock, the time and the guard. */
static void on_lock(struct service_lock *lock, void *arg)
{
	struct run *const run = arg;
	if (lock->state == SERVICE_LOCK_OVER && lock->status == -EACCES)
		clog_error_set(&run->denial, -EACCES, "permission denied: %s", client_sentence(run->remote.clients[0]));
	uv_stop(&run->remote.loop);
}

static void on_tick(uv_timer_t *timer)
{
	uv_stop(timer->loop);
}

static void on_report(uv_poll_t *poll, int status, int events)
{
	uv_stop(poll->loop);
}

/* Asks for the lock, and waits up to wait_ms; with 0, for the leader's first answer. Returns 0 if it is held. Otherwise
 * ends the request, and returns the lock's status, or -ETIME if the time is up. */
static int ask(struct run *run, uint64_t wait_ms)
{
	const struct locked_options *const options = run->options;
	struct service_lock *const lock = &run->lock;
	*lock = (struct service_lock){.log = run->remote.log,
	                              .key = {options->key, (uint32_t)strlen(options->key)},
	                              .mode = options->shared ? SERVICE_LOCK_SHARED : SERVICE_LOCK_EXCLUSIVE,
	                              .holder.pid = (uint32_t)getpid(),
	                              .waits = wait_ms > 0};
	while (lock->token == 0)
		if (getrandom(&lock->token, sizeof lock->token, 0) < 0)
			return -errno;
	uv_update_time(&run->remote.loop);
	const uint64_t begin_ms = uv_now(&run->remote.loop);
	const int rc = service_lock(run->remote.service, lock, on_lock, run);
	if (rc != 0)
		return rc;
	bool noticed = !lock->waits;
	for (uint64_t waited_ms = 0; lock->state == SERVICE_LOCK_WAITING && (!lock->waits || waited_ms < wait_ms);) {
		if (waited_ms >= NOTICE_MS && !noticed) {
			noticed = true;
			report_change("waiting for the lock '%s'", options->key);
		}
		turn(run);
		waited_ms = uv_now(&run->remote.loop) - begin_ms;
	}
	if (lock->state == SERVICE_LOCK_HELD)
		return 0;
	const int status = lock->state == SERVICE_LOCK_OVER ? lock->status : -ETIME;
	service_unlock(run->remote.service, lock, false);
	return status;
}

/* A wait also times out in an outage, which must not look like a conflict. So a last attempt tells the two apart. */
static int acquire(struct run *run)
{
	const int rc = ask(run, run->options->wait_ms);
	return rc == -ETIME ? ask(run, 0) : rc;
}

static int explain_refusal(struct run *run, int rc, struct clog_error *err)
{
	if (rc == -EBUSY) {
		report_change(NOT_RUN ": the key '%s' is locked", run->options->key);
		return run->options->conflict_status;
	}
	if (rc == -EPROTONOSUPPORT)
		clog_error_set(err, rc,
		               NOT_RUN ": locks need format level %u; upgrade all members, then run 'clog cluster "
		                       "raise', which rules out a downgrade%s",
		               SERVICE_LOCKS_LEVEL, clog_same_server);
	else if (rc == -EACCES)
		clog_error_set(err, rc, NOT_RUN ": %s (locking a key needs the right 'produce' or 'consume')",
		               run->denial.text);
	else
		remote_fail(&run->remote, rc, NOT_RUN ", because clog cannot lock the key", err);
	return LOCKED_NOT_RUN;
}

static const char *cause_of_loss(const struct run *run)
{
	const struct service_lock *const lock = &run->lock;
	switch (lock->state == SERVICE_LOCK_OVER ? lock->status : -ENOLCK) {
	case -ENOLCK:
		return "its lease was not renewed in time";
	case -ECANCELED:
		return "an administrator broke it";
	case -EACCES:
		return run->denial.text;
	default:
		return remote_meaning(lock->status);
	}
}

/* Updates run->order from the lock's lease. The client's clock stands still while the machine is suspended, so each
 * suspension since the lock was granted shortens the lease here. */
static void update_deadlines(struct run *run)
{
	struct guard_order *const order = &run->order;
	const uint64_t now_ns = clock_ns(CLOCK_MONOTONIC) + run->suspended_ns;
	uv_update_time(&run->remote.loop);
	const uint64_t left_ns = MS * service_lock_safe_ms(run->remote.service, &run->lock);
	run->lease_ns = MAX(run->lease_ns, left_ns);
	if (run->lock.state != SERVICE_LOCK_HELD) {
		order->term_ns = 0;
		order->kill_ns = MIN(order->kill_ns, now_ns + MAX(left_ns, run->lease_ns / TERM_SHARE));
	} else if (left_ns > 0) {
		order->safe_ns = now_ns + left_ns;
		order->term_ns = order->safe_ns - run->lease_ns / TERM_SHARE;
		order->kill_ns = order->safe_ns - run->lease_ns / KILL_SHARE;
	}
}

/* ---- The command ---- */

static void on_signal(uv_signal_t *handle, int number)
{
	const struct run *const run = handle->data;
	struct guard_order order = run->order;
	order.signal = number;
	guard_send(&run->guard, &order);
}

/* From here on clog must go on renewing the lease, so the terminal may not stop it. */
static int catch_events(struct run *run)
{
	signal(SIGTSTP, SIG_IGN);
	signal(SIGTTIN, SIG_IGN);
	signal(SIGTTOU, SIG_IGN);
	int rc = uv_poll_init(&run->remote.loop, &run->reports, run->guard.socket);
	if (rc == 0)
		rc = uv_poll_start(&run->reports, UV_READABLE, on_report);
	for (size_t i = 0; rc == 0 && i < PASSED_ON_COUNT; i++) {
		run->signals[i].data = run;
		rc = uv_signal_init(&run->remote.loop, &run->signals[i]);
		if (rc == 0)
			rc = uv_signal_start(&run->signals[i], on_signal, passed_on[i]);
	}
	return rc;
}

static void explain_survivor(const struct run *run, pid_t pid, struct clog_error *line)
{
	const char *const effect = run->expired || run->unsure
	                                   ? "it is still running without the lock, so end it yourself"
	                                   : "keeping the lock until it exits";
	if (pid != 0)
		clog_error_set(line, 0, "cannot end process %d, which belongs to another user; %s", pid, effect);
	else
		clog_error_set(line, 0, "cannot end a process of the command that /proc hides; %s", effect);
}

/* Acts on a report that is not the guard's last. */
static void take_report(struct run *run, const struct guard_report *report)
{
	struct clog_error line = {0};
	if (report->event == GUARD_EXPIRED)
		clog_error_set(&line, 0, "lost the lock '%s': %s; ending the command", run->options->key,
		               cause_of_loss(run));
	else if (report->event == GUARD_SURVIVOR)
		explain_survivor(run, report->value, &line);
	else if (report->event == GUARD_DENIED && report->value == 0)
		clog_error_set(&line, 0,
		               "warning: /proc hides a process of the command, so clog may be unable to end it if the "
		               "lock is lost");
	else if (report->event == GUARD_DENIED)
		clog_error_set(
			&line, 0,
			"warning: process %d belongs to another user, so clog cannot end it if the lock is lost; "
			"run clog as that user",
			report->value);
	else if (report->event == GUARD_NO_PROC)
		clog_error_set(
			&line, 0,
			"warning: without /proc, clog cannot end processes that leave the command's process group");
	else if (report->event == GUARD_STRAYS)
		clog_error_set(&line, 0,
		               "warning: the command has exited; ending the processes that it left behind. To wait for "
		               "them, use --wait-all");
	else if (report->event == GUARD_CUT_SHORT)
		run->cut_short = report->value;
	else if (report->event == GUARD_RESUMED)
		report_change("cannot suspend a command that holds a lock");
	run->expired = run->expired || report->event == GUARD_EXPIRED;
	run->keyboard = run->keyboard || report->event == GUARD_KEYBOARD;
	if (line.text[0] != '\0')
		clog_say(&line);
}

/* Gives the guard its orders until its last report, which is put into *last. Returns false if the guard dies first. */
static bool follow_guard(struct run *run, struct guard_report *last)
{
	for (;; turn(run)) {
		int rc;
		update_deadlines(run);
		guard_send(&run->guard, &run->order);
		while ((rc = guard_receive(&run->guard, last)) == 0) {
			if (last->event == GUARD_ALL_ENDED || last->event == GUARD_FAILED)
				return true;
			take_report(run, last);
		}
		if (rc != -EAGAIN)
			return false;
	}
}

/* Shells and systemd treat a death by these signals differently from an exit, so clog passes that on as well. */
static int exit_status(struct run *run, int wait_status)
{
	if (WIFEXITED(wait_status))
		return WEXITSTATUS(wait_status);
	const int number = WTERMSIG(wait_status);
	if (number == SIGHUP || number == SIGINT || number == SIGTERM)
		run->fatal_signal = number;
	return 128 + number;
}

/* A command that leaves its work to a background process succeeds even if a signal then ends that work. */
static int status_of_run(struct run *run, int wait_status)
{
	if (wait_status != 0 || run->cut_short == 0)
		return exit_status(run, wait_status);
	if (run->options->waits_for_all)
		return exit_status(run, run->cut_short);
	if (run->options->label != NULL)
		fprintf(stderr, "clog: warning: a signal has ended a background job, but the run counts as done; to "
		                "count it as failed, use --wait-all\n");
	return CLOG_OK;
}

static int explain_no_process(int error, struct clog_error *err)
{
	clog_error_set(err, -error, NOT_RUN ": cannot start a process: %s", strerror(error));
	return LOCKED_NOT_RUN;
}

/* Fetches the fencing token and the first deadlines. Returns false with a message if the command must not start. */
static bool prepare_order(struct run *run, struct clog_error *err)
{
	struct service_command command = {.kind = SERVICE_FENCE, .log = run->lock.log, .lock_token = run->lock.token};
	const int rc = remote_command(&run->remote, &command);
	if (rc == 0) {
		run->order.fence = command.fence;
	} else if (rc == -EPROTONOSUPPORT || rc == -ENOSPC) { /* the lock itself still works */
		fprintf(stderr, "clog: warning: CLOG_FENCE is not set, because %s\n",
		        rc == -ENOSPC ? "the cluster's disks are full" : "a member is too old to give fencing tokens");
	} else {
		remote_fail(&run->remote, rc, NOT_RUN ", because clog got no fencing token", err);
		return false;
	}
	update_deadlines(run);
	if (clock_ns(CLOCK_BOOTTIME) < run->order.term_ns)
		return true;
	clog_error_set(err, -ENOLCK, NOT_RUN ", because the lock was lost: %s", cause_of_loss(run));
	return false;
}

static int run_command(struct run *run, struct clog_error *err)
{
	struct guard_report last;
	if (!prepare_order(run, err))
		return LOCKED_NOT_RUN;
	const int rc = catch_events(run);
	if (rc != 0)
		return explain_no_process(-rc, err);
	run->unsure = !follow_guard(run, &last);
	uv_poll_stop(&run->reports);
	if (run->unsure) {
		const pid_t survivor = guard_clean_up(&run->guard);
		if (survivor != 0)
			take_report(run, &(struct guard_report){GUARD_SURVIVOR, survivor});
		clog_error_set(err, -ECHILD, "lost the lock '%s': its guard process was killed or paused%s",
		               run->options->key, survivor == 0 ? "; the command was killed" : "");
		return LOCKED_LOST;
	}
	if (last.event == GUARD_FAILED)
		return explain_no_process(last.value, err);
	return run->expired ? LOCKED_LOST : status_of_run(run, last.value);
}

static int run_once(struct run *run, struct clog_error *err)
{
	struct once once;
	if (!once_prepare(&once, &run->remote, &run->lock, run->options->label, err))
		return LOCKED_NOT_RUN;
	if (once.done) {
		report_change(NOT_RUN ": it has already succeeded for '%s'", run->options->label);
		return CLOG_OK;
	}
	const int status = run_command(run, err);
	return status != 0 || once_store(&once, &run->remote, &run->lock, err) ? status : LOCKED_NOT_STORED;
}

/* ---- From start to end ---- */

static int lock_and_run(struct run *run, struct clog_error *err)
{
	const int rc = acquire(run);
	if (rc != 0)
		return explain_refusal(run, rc, err);
	const uint64_t boot_ns = clock_ns(CLOCK_BOOTTIME), awake_ns = clock_ns(CLOCK_MONOTONIC);
	run->suspended_ns = boot_ns - MIN(boot_ns, awake_ns);
	const int status = (run->options->label != NULL ? run_once : run_command)(run, err);
	service_unlock(run->remote.service, &run->lock, run->unsure);
	return status;
}

static void close_handles(struct run *run)
{
	for (size_t i = 0; i < PASSED_ON_COUNT && run->signals[i].loop != NULL; i++)
		remote_close_handle(&run->remote, (uv_handle_t *)&run->signals[i]);
	if (run->reports.loop != NULL)
		remote_close_handle(&run->remote, (uv_handle_t *)&run->reports);
	remote_close_handle(&run->remote, (uv_handle_t *)&run->tick);
}

int locked_run(const struct target *target, const struct locked_options *options, struct clog_error *err)
{
	struct run run = {.options = options};
	const int rc = guard_start(&run.guard, options->command, options->waits_for_all);
	if (rc != 0)
		return explain_no_process(-rc, err);
	int status = remote_open(&run.remote, target, 1, err);
	if (status == CLOG_OK) {
		uv_timer_init(&run.remote.loop, &run.tick);
		uv_timer_start(&run.tick, on_tick, TICK_MS, TICK_MS);
		status = lock_and_run(&run, err);
		close_handles(&run);
		remote_close(&run.remote);
	} else if (status != CLOG_USAGE) {
		status = LOCKED_NOT_RUN;
	}
	guard_stop(&run.guard);
	if (run.keyboard && run.fatal_signal != 0)
		kill(0, run.fatal_signal); /* so that Ctrl-C also ends the script that has called clog */
	if (run.fatal_signal != 0)
		init_die(run.fatal_signal);
	return status;
}
