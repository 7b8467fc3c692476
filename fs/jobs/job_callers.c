/* The kernel says which thread makes a request, but not by which descriptor, and it reports an open file's end only
 * when the last process has closed it. This file asks fs/caller/ for the rest. When in doubt, a request waits and a
 * record stays with its file. This file never acknowledges a record. */
#include "fs/jobs/job_source.h"

#include "base/observe/observe.h"
#include "fs/files/readers.h"

#include <inttypes.h>
#include <sys/param.h>
#include <unistd.h>

#define KNOWN_MS 1000U   /* how long the finding that a process is no shell stays cached */
#define STARVED_MS 1000U /* until a stuck worker is reported; also the longest pause between two checks */

static pid_t opener_of(const struct job *job)
{
	return (pid_t)job->handle.kept->pid;
}

static uint64_t now_of(const struct job *job)
{
	return uv_now(job->handle.fs->poll.loop);
}

/* ---- Callers that only inspect the file, such as ls (guess_only_looks) ---- */

static bool may_echo(const struct job *job, pid_t caller)
{
	return !(job_kept(job)->flags & JOB_SHOWN) && caller_is_shell(caller);
}

bool job_look_asks(const struct fs *fs, uint64_t node, struct probe_question *question)
{
	const struct job *const job = job_link_user(fs, node);
	const pid_t caller = question->caller;
	if (job == NULL || (job_kept(job)->flags & JOB_READ))
		return false;
	job_link_name(job, question->name);
	if (caller != opener_of(job))
		return caller_process(caller) != opener_of(job);
	return may_echo(job, caller);
}

bool job_callers_only_looks(const struct job *job, fuse_req_t req)
{
	const struct fuse_ctx *caller = fuse_req_ctx(req);
	return caller_is_onlooker(caller->pid, caller->uid == 0 && job->handle.opener.uid != 0, opener_of(job),
	                          caller->pid != 0 && may_echo(job, caller->pid));
}

/* ---- Handlers that read nothing ----
 *
 * `ok` needs a sign that a handler has run for the record. A handler that reads waits for its record, but one that does
 * not may have ended before there was one, and bash's echo then gets a record by its fstat(2). So the other sign is a
 * program that the opener has started, and that exits without a failure once the record is there. */

static bool may_be_handler(const struct job *job, pid_t process)
{
	return (job_kept(job)->flags & (JOB_SHOWN | JOB_READ | JOB_HANDLED)) == JOB_SHOWN && process != opener_of(job);
}

static void note_handler(struct job *job, pid_t caller)
{
	if (!may_be_handler(job, caller_process(caller)) || !caller_is_exiting(caller))
		return;
	const struct guess_exit end = caller_exit(caller, opener_of(job));
	if (guess_has_handled(&end))
		job_kept(job)->flags |= JOB_HANDLED;
}

/* ---- Children of failed handlers ----
 *
 * A handler is the opener or one of its children. One that leaves processes behind and succeeds has passed its job on.
 * One that leaves processes behind and fails has made a failed attempt, as soon as the opener has moved on. A handler's
 * exit is seen because it closes the file. keep_job.handler is the last one that has left processes behind.
 *
 * A close that the kernel reports waits for the mount, even in a process that is killed. So only the takes of openers
 * that start handlers ask for that: shells, and programs whose take another process has read. */

static struct job_opener *known_opener(const struct job *job)
{
	return &job->handle.fs->job_openers[(size_t)opener_of(job) % JOB_OPENER_COUNT];
}

static bool is_current(const struct job_opener *known, pid_t opener, uint64_t now_ms)
{
	return known->pid == opener && (known->delegates || now_ms < known->until_ms);
}

bool job_close_asks(const struct fs *fs, uint64_t node, pid_t caller)
{
	const struct job *const job = job_link_user(fs, node);
	if (job == NULL || (job_kept(job)->flags & (JOB_SHOWN | JOB_DONE)) != JOB_SHOWN)
		return false;
	const pid_t process = caller_process(caller);
	return (process == (pid_t)job_kept(job)->handler || may_be_handler(job, process) ||
	        caller_has_children(process)) &&
	       caller_is_exiting(caller);
}

bool job_callers_open(struct job *job)
{
	struct job_opener *known = known_opener(job);
	job->callers.opened_ns = uv_hrtime();
	if (opener_of(job) == 0)
		return false;
	if (!is_current(known, opener_of(job), now_of(job)))
		*known = (struct job_opener){opener_of(job), caller_is_shell(opener_of(job)), now_of(job) + KNOWN_MS};
	return known->delegates;
}

void job_callers_read(const struct job *job, pid_t caller)
{
	if (job->source == &job_take_source && caller != opener_of(job) && caller_process(caller) != opener_of(job))
		*known_opener(job) = (struct job_opener){.pid = opener_of(job), .delegates = true};
}

static void unwatch_exit(struct job *job)
{
	if (job->callers.watches_exit)
		close(job->callers.exit_fd);
	job->callers.watches_exit = false;
}

void job_callers_finish(struct job *job)
{
	timer_stop(&job->handle.fs->timers, &job->callers.timer);
	unwatch_exit(job);
}

static void note_status(struct job *job, int status)
{
	const struct guess_exit end = {.is_opener = (pid_t)job_kept(job)->handler == opener_of(job), .status = status};
	if (guess_has_failed(&end))
		job_kept(job)->flags |= JOB_FAILED;
}

/* The process has closed the file while it has children, which may outlive it. Remembers the opener, or its child that
 * leads to this process, as the handler whose exit status counts. */
static void note_parent(struct job *job, pid_t process)
{
	struct keep_job *kept = job_kept(job);
	const pid_t handler = process == opener_of(job) ? process : caller_child_towards(opener_of(job), process);
	if (handler == 0 || handler == (pid_t)kept->handler)
		return;
	unwatch_exit(job);
	kept->handler = (uint64_t)handler;
	kept->flags &= ~(uint32_t)JOB_FAILED;
}

void job_callers_closed(struct job *job, pid_t caller)
{
	struct keep_job *kept = job_kept(job);
	if (caller == 0 || (kept->flags & JOB_DONE))
		return;
	const pid_t process = caller_process(caller);
	kept->flags |= process == opener_of(job) ? JOB_OPENER_CLOSED : 0;
	if (!(kept->flags & JOB_SHOWN) || (process == opener_of(job) && !caller_is_exiting(caller)))
		return;
	note_handler(job, caller);
	if (caller_has_children(process))
		note_parent(job, process);
	if (process != (pid_t)kept->handler)
		return;
	unwatch_exit(job);
	const int status = caller_is_exiting(caller) ? caller_exit(caller, opener_of(job)).status : -1;
	if (status >= 0) {
		note_status(job, status);
	} else {
		job->callers.exit_fd = caller_watch(process);
		job->callers.watches_exit = job->callers.exit_fd >= 0;
	}
	job_callers_watch(job);
}

static bool has_ended(pid_t pid)
{
	return !caller_is_running(pid) || caller_is_exiting(pid);
}

/* Whether the opener is done with this file: it has closed a descriptor, and has also exited or opened another take. A
 * close alone proves nothing, since it may have had several descriptors. */
static bool opener_has_moved_on(const struct job *job)
{
	uint32_t slot = 0;
	if (!(job_kept(job)->flags & JOB_OPENER_CLOSED))
		return false;
	if ((pid_t)job_kept(job)->handler == opener_of(job) || has_ended(opener_of(job)))
		return true;
	for (const struct job *other; (other = job_link_next(job->handle.fs, &slot)) != NULL;)
		if (opener_of(other) == opener_of(job) && other->callers.opened_ns > job->callers.opened_ns)
			return true;
	return false;
}

/* Whether the last process to read or write is a child that the handler has left behind, and is still running. */
static bool is_in_use(const struct job *job)
{
	if (job->callers.user == 0 || has_ended(job->callers.user))
		return false;
	const pid_t process = caller_process(job->callers.user);
	return process != opener_of(job) && process != (pid_t)job_kept(job)->handler;
}

static void report_child(const struct job *job)
{
	char path[FS_PATH_SIZE];
	struct fs *const fs = job->handle.fs;
	const bool failed = job_kept(job)->flags & JOB_FAILED;
	const char *const effect =
		failed ? "the handler failed, so the job will be delivered again"
		       : "cannot get the handler's exit status, so the job stays in progress until the "
			 "handler's child process exits; make the handler write 'retry' when it fails";
	job_path(job, path);
	if (!failed)
		refusals_note(&fs->refusals, job->handle.opener.uid, path, "offset %" PRIu64 ": %s",
		              job_kept(job)->offset, effect);
	if (!failed && fs->told_of_child)
		return;
	fs->told_of_child = fs->told_of_child || !failed;
	observe_event(OBSERVE_WARNING, "handler_left_child", OBSERVE_TEXT("file", path),
	              OBSERVE_NUMBER("offset", job_kept(job)->offset), OBSERVE_NUMBER("pid", job_kept(job)->handler),
	              OBSERVE_TEXT("effect", effect));
}

static bool check_handler(struct job *job)
{
	int status;
	if (job->callers.watches_exit) {
		const enum guess_answer ended = caller_watched_status(job->callers.exit_fd, &status);
		if (ended == GUESS_NO)
			return true;
		unwatch_exit(job);
		if (ended == GUESS_YES)
			note_status(job, status);
		job->callers.status_hidden = ended == GUESS_UNKNOWN;
	}
	const bool failed = job_kept(job)->flags & JOB_FAILED;
	if (!failed && !job->callers.status_hidden)
		return false;
	if (!opener_has_moved_on(job) || is_in_use(job))
		return true;
	job->callers.status_hidden = false;
	report_child(job);
	if (failed)
		job_take_give_up(job, SERVICE_TAKE_FAILED);
	return false;
}

/* ---- Starved thread pools ----
 *
 * Node.js runs file calls on four threads. If more loops than that wait in take, the thread that gets a record's size
 * goes on to wait for another loop, and no thread is left to read the record. Only an error can free a thread, and an
 * error may end the program. So the record is taken away only at the reader's timeout, which leads to one anyway. */

void job_callers_sized(struct job *job, pid_t caller)
{
	if (job->source != &job_take_source || job->callers.sizer != 0 || caller == opener_of(job) ||
	    (job_kept(job)->flags & JOB_READ) || caller_process(caller) != opener_of(job))
		return;
	job->callers.sizer = caller;
	job->callers.sized_ms = now_of(job);
	job_callers_watch(job);
}

bool job_callers_is_starved(const struct job *job)
{
	return job->callers.starved && !(job_kept(job)->flags & JOB_READ);
}

/* Sets `starved` if the thread that got this record's size is now blocked in another take. Returns whether the same
 * process has already lost another record that way, and has still not read it. */
static bool find_starvation(struct job *job)
{
	bool chronic = false;
	uint32_t slot = 0;
	job->callers.starved = false;
	for (const struct job *other; (other = job_link_next(job->handle.fs, &slot)) != NULL;) {
		if (opener_of(other) != opener_of(job))
			continue;
		job->callers.starved = job->callers.starved || job_wait_is_idle(other, job->callers.sizer);
		chronic = chronic || (job_callers_is_starved(other) && (job_kept(other)->flags & JOB_LOST));
	}
	return chronic;
}

static void report_starvation(const struct job *job)
{
	char path[FS_PATH_SIZE];
	if (job->handle.fs->told_starved == opener_of(job))
		return;
	job->handle.fs->told_starved = opener_of(job);
	job_path(job, path);
	observe_event(OBSERVE_WARNING, "worker_starved", OBSERVE_TEXT("file", path),
	              OBSERVE_NUMBER("pid", (uint64_t)opener_of(job)),
	              OBSERVE_TEXT("advice", "the worker is stuck: all of its I/O threads are blocked on the 'take' "
	                                     "file; open it with O_NONBLOCK, or raise UV_THREADPOOL_SIZE"));
}

static bool check_pool(struct job *job, uint64_t now_ms)
{
	struct job_callers *callers = &job->callers;
	struct service_reader reader;
	if (callers->sizer == 0 || (job_kept(job)->flags & JOB_READ) ||
	    readers_of(job->handle.fs, job->handle.kept->node, &reader) != 0)
		return false;
	if (now_ms < callers->check_ms)
		return true;
	const uint64_t age_ms = now_ms - callers->sized_ms, timeout_ms = reader.delivery.timeout_ns / 1000000;
	const bool chronic = find_starvation(job);
	callers->check_ms = now_ms + MIN(MIN(age_ms, STARVED_MS), timeout_ms != 0 ? timeout_ms / 4 : STARVED_MS);
	if (!callers->starved)
		return true;
	const bool due = chronic || (timeout_ms != 0 && age_ms >= timeout_ms);
	if (due || age_ms >= STARVED_MS)
		report_starvation(job);
	if (due)
		job_take_give_up(job, SERVICE_TAKE_UNSEEN);
	else if (timeout_ms != 0)
		job_take_extend(job); /* if the service timed it out, that would count as a failed attempt */
	return !due;
}

static void check(struct timer *timer)
{
	struct job *const job = CONTAINER_OF(timer, struct job, callers.timer);
	const struct fs *const fs = job->handle.fs;
	if (fs->draining || fs->leaving || job->source != &job_take_source || !job_take_is_unanswered(job))
		return;
	const bool awaits_opener = check_handler(job);
	if ((job_take_is_unanswered(job) && check_pool(job, now_of(job))) || awaits_opener)
		job_callers_watch(job);
}

void job_callers_watch(struct job *job)
{
	timer_tick(&job->handle.fs->timers, &job->callers.timer, check);
}
