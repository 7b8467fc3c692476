/* inotify: sends tasks to the helper process (toucher.h) in rounds, one task at a time.
 *
 * In a round each log that has changed gets one turn, for all its events. The first change after a quiet time begins a
 * round at once; under load the pause between rounds makes one event stand for many appends. */
#include "fs/inotify/private.h"

#include "base/auth/auth.h"
#include "base/observe/observe.h"
#include "fs/keys/keys.h"

#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define PAUSE_MS 15u      /* pause between two rounds of events */
#define FAILURES_QUICK 8u /* consecutive failures after which we warn, and slow down */
#define RETRY_MS 1000u    /* pause between rounds after repeated failures, and after a failed read */
#define EVICT_MS 1000u    /* time between evictions of the helper's hidden names from the kernel's cache */
#define TOP_TASKS_A_ROUND 256u
#define GROUPS_MAX 1024 /* limit on the groups that are looked up for the mount's owner */

static void run(struct inotify *inotify);

void inotify_warn(const struct fs *fs, const char *reason)
{
	observe_event(OBSERVE_WARNING, "inotify_failed", OBSERVE_TEXT("folder", fs->folder.path),
	              OBSERVE_TEXT("reason", reason));
}

/* ---- Rounds ---- */

static void queue_retries(struct inotify *inotify)
{
	inotify->retry_ms = 0;
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		for (struct watched_log *log = inotify->logs[slot]; log != NULL; log = log->next) {
			if (log->retries)
				inotify_queue(log);
			log->retries = false;
		}
}

static void begin_round(struct timer *timer)
{
	struct inotify *const inotify = CONTAINER_OF(timer, struct inotify, timer);
	inotify->dozing = false;
	if (inotify->retry_ms != 0 && uv_now(inotify->fs->timers.loop) >= inotify->retry_ms)
		queue_retries(inotify);
	inotify->top_tasks = TOP_TASKS_A_ROUND;
	inotify->turns = inotify->queued;
	run(inotify);
}

void inotify_wake(struct inotify *inotify)
{
	if (inotify->busy || (timer_is_set(&inotify->timer) && !inotify->dozing))
		return;
	inotify->dozing = false;
	timer_set(&inotify->fs->timers, &inotify->timer, inotify->next_ms, begin_round);
}

static bool hurry(struct fs *fs)
{
	if (fs->draining || fs->leaving || fs->over || !settle_done(fs))
		return false;
	if (!fs->inotify->busy) {
		fs->inotify->dozing = false;
		timer_set(&fs->timers, &fs->inotify->timer, 0, begin_round);
	}
	return true;
}

void inotify_retry(struct watched_log *log)
{
	struct inotify *const inotify = log->inotify;
	log->retries = true;
	if (inotify->retry_ms == 0)
		inotify->retry_ms = uv_now(inotify->fs->timers.loop) + RETRY_MS;
	inotify_wake(inotify);
}

void inotify_queue(struct watched_log *log)
{
	struct inotify *const inotify = log->inotify;
	if (log->queued)
		return;
	log->queued = true;
	TAILQ_INSERT_TAIL(&inotify->queue, log, link);
	inotify->queued++;
	inotify_wake(inotify);
}

/* Sets up the helper's next task in this round, taking the queued logs in turn. False: all have had their turn. */
static bool next_event(struct inotify *inotify)
{
	struct service *const service = inotify->fs->service;
	struct service_log now;
	for (;;) {
		struct watched_log *log = inotify->log;
		if (log != NULL && touches_next(log, &inotify->task))
			return true;
		if (log != NULL)
			watched_tidy(log, service_log(service, log->id, &now) != 0);
		log = inotify->log = inotify->turns > 0 ? TAILQ_FIRST(&inotify->queue) : NULL;
		if (log == NULL)
			return false;
		TAILQ_REMOVE(&inotify->queue, log, link);
		log->queued = false;
		inotify->queued--;
		inotify->turns--;
		inotify->turn_keys = 0;
		inotify->horizon = service_log(service, log->id, &now) == 0 ? now.stream_end : 0;
	}
}

static bool next_at_top(struct inotify *inotify)
{
	if (inotify->top_tasks == 0)
		return false;
	inotify->top_tasks--;
	return top_next(inotify, &inotify->task);
}

/* Sets up a task that evicts a name from the kernel's cache. Then only a watch or an open file keeps its node alive. */
static bool next_eviction(struct inotify *inotify)
{
	struct touch *const task = &inotify->task;
	struct toucher_task *const message = &task->message;
	const uint64_t now_ms = uv_now(inotify->fs->timers.loop);
	struct service_log log;
	message->call = TOUCHER_EVICT;
	task->node = 0;
	for (struct watched_name *name; (name = watched_take_name(inotify)) != NULL;) {
		const bool exists = service_log(inotify->fs->service, name->log, &log) == 0;
		snprintf(message->name, sizeof message->name, "%s", name->name);
		free(name);
		if (!exists)
			continue;
		snprintf(message->folder, sizeof message->folder, "%s/%s", log.name, node_type(NODE_SINCE)->name);
		task->folder = node_in(log.id, NODE_SINCE, 0);
		inotify->evicted_ms = 0; /* also evict the hidden names soon: the node may have one */
		return true;
	}
	if (!inotify->hidden_in_use || now_ms - inotify->evicted_ms < EVICT_MS)
		return false;
	inotify->hidden_in_use = false;
	inotify->evicted_ms = now_ms;
	snprintf(message->folder, sizeof message->folder, ".");
	snprintf(message->name, sizeof message->name, TOUCHER_FOLDER);
	task->folder = node_id(NODE_ROOT, 0);
	return true;
}

static bool next_stat(struct inotify *inotify)
{
	struct touch *const task = &inotify->task;
	task->node = keys_begin_stat(inotify->fs);
	if (task->node == 0)
		return false;
	task->folder = INOTIFY_HIDDEN;
	task->message.call = TOUCHER_STAT;
	snprintf(task->message.folder, sizeof task->message.folder, TOUCHER_FOLDER);
	snprintf(task->message.name, sizeof task->message.name, "%" PRIu64, task->node);
	return true;
}

/* An open waits for each stat, so those go first. But they take turns with events, which they must not starve. */
static bool next_task(struct inotify *inotify)
{
	return (inotify->task.message.call != TOUCHER_STAT && next_stat(inotify)) || next_event(inotify) ||
	       next_at_top(inotify) || next_eviction(inotify) || next_stat(inotify);
}

static void end_round(struct inotify *inotify)
{
	const uint64_t now_ms = uv_now(inotify->fs->timers.loop);
	timer_stop(&inotify->fs->timers, &inotify->timer);
	inotify->next_ms = now_ms + (inotify->failures >= FAILURES_QUICK ? RETRY_MS : PAUSE_MS);
	const uint64_t due_ms = MIN(inotify->retry_ms != 0 ? inotify->retry_ms : UINT64_MAX,
	                            inotify->hidden_in_use ? inotify->evicted_ms + EVICT_MS : UINT64_MAX);
	if (inotify->queued > 0 || top_has_work(&inotify->top)) {
		inotify_wake(inotify);
	} else if (due_ms != UINT64_MAX) {
		inotify->dozing = true;
		timer_set(&inotify->fs->timers, &inotify->timer, MAX(due_ms, inotify->next_ms), begin_round);
	}
}

/* ---- The toucher ---- */

static void freed(uv_handle_t *handle)
{
	free(handle);
}

static void stop_toucher(struct inotify *inotify)
{
	if (inotify->poll != NULL)
		uv_close((uv_handle_t *)inotify->poll, freed);
	inotify->poll = NULL;
	if (inotify->toucher.pid != 0)
		toucher_stop(&inotify->toucher);
}

/* The helper's task has failed. Ends the turn of the current log or the top folder, to retry in the next round. */
static void fail(struct inotify *inotify, int error)
{
	if (++inotify->failures == FAILURES_QUICK)
		inotify_warn(inotify->fs,
		             error == -EXDEV ? "the mount has been moved, or another file system was mounted over it"
		                             : strerror(-error));
	if (inotify->log != NULL)
		inotify_queue(inotify->log);
	else
		inotify->top_tasks = 0;
	inotify->log = NULL;
}

static void answered(uv_poll_t *poll, int status, int events)
{
	struct inotify *const inotify = poll->data;
	int result = 0;
	(void)events;
	const ssize_t size = recv(inotify->toucher.socket, &result, sizeof result, MSG_DONTWAIT);
	if (size < 0 && status == 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (size != (ssize_t)sizeof result || status != 0) {
		stop_toucher(inotify);
		result = -ECHILD;
	}
	if (!inotify->busy)
		return;
	inotify->busy = false;
	keys_end_task(inotify->fs);
	/* Not a failure: a key's node that the kernel has forgotten meanwhile has no watchers. */
	if (result == -ENOENT && inotify->task.folder == INOTIFY_HIDDEN && node_kind(inotify->task.node) == NODE_KEY)
		result = 0;
	/* Not failures either: EBUSY for a folder with a mount on it, or an event that is not needed any more. */
	const bool at_top = toucher_is_at_top(inotify->task.message.call);
	if (at_top && (result == -EBUSY || !top_needs(inotify, &inotify->task)))
		result = 0;
	if (result != 0) {
		fail(inotify, result);
	} else if (inotify->task.message.call != TOUCHER_STAT) {
		inotify->failures = 0;
		if (inotify->log != NULL)
			touches_done(inotify->log, &inotify->task);
		else if (at_top)
			top_done(inotify, &inotify->task);
	}
	run(inotify);
}

static int start_toucher(struct inotify *inotify)
{
	uv_poll_t *const poll = malloc(sizeof *poll);
	int rc = poll != NULL ? toucher_start(&inotify->toucher) : -ENOMEM;
	if (rc == 0)
		rc = uv_poll_init(inotify->fs->timers.loop, poll, inotify->toucher.socket);
	if (rc != 0) {
		free(poll);
		return rc;
	}
	poll->data = inotify;
	inotify->poll = poll;
	return uv_poll_start(poll, UV_READABLE, answered);
}

static int send_task(struct inotify *inotify)
{
	const struct toucher_task *const message = &inotify->task.message;
	int rc = inotify->toucher.pid != 0 ? 0 : start_toucher(inotify);
	if (rc == 0 && send(inotify->toucher.socket, message, sizeof *message, MSG_NOSIGNAL) < 0)
		rc = -errno;
	if (rc != 0)
		stop_toucher(inotify);
	return rc;
}

static void run(struct inotify *inotify)
{
	const struct fs *const fs = inotify->fs;
	inotify->task.known = NULL;
	inotify->task.has_decoy = false;
	if (fs->draining || fs->leaving || fs->over)
		return;
	/* Just after a restart, logs may seem shorter than they are, or missing. Raise no events until that is over. */
	if (!settle_done(fs)) {
		end_round(inotify);
		return;
	}
	if (!next_task(inotify)) {
		end_round(inotify);
		return;
	}
	const int rc = send_task(inotify);
	if (rc != 0) {
		keys_end_task(inotify->fs);
		fail(inotify, rc);
		end_round(inotify);
		return;
	}
	timer_stop(&inotify->fs->timers, &inotify->timer);
	inotify->busy = true;
	inotify->hidden_in_use |= strncmp(inotify->task.message.folder, TOUCHER_FOLDER, strlen(TOUCHER_FOLDER)) == 0;
}

/* ---- Start and stop ---- */

static bool is_in_group(uid_t user, gid_t group)
{
	char text[4096];
	struct passwd entry, *found = NULL;
	gid_t groups[GROUPS_MAX];
	int count = GROUPS_MAX;
	if (getpwuid_r(user, &entry, text, sizeof text, &found) != 0 || found == NULL ||
	    getgrouplist(entry.pw_name, entry.pw_gid, groups, &count) < 0)
		return false;
	while (count > 0 && groups[count - 1] != group)
		count--;
	return count > 0;
}

/* Whether files may briefly appear to belong to the helper's user: the real owner must still be able to read them. */
static bool may_lend(const struct auth_policy *policy)
{
	const mode_t readers = auth_classes(policy, AUTH_CONSUME);
	if (geteuid() == 0 || geteuid() == policy->owner || policy->owner == 0 || (readers & 011) == 011)
		return true;
	return (readers & (is_in_group(policy->owner, policy->group) ? 010 : 001)) != 0;
}

void inotify_start(struct fs *fs, bool wanted)
{
	const bool possible = wanted && may_lend(fs->auth);
	struct inotify *const inotify = possible ? calloc(1, sizeof *inotify) : NULL;
	if (wanted && inotify == NULL)
		inotify_warn(fs, possible ? "out of memory"
		                          : "inotify events are disabled; to enable them, run clogd as the --owner "
		                            "user, or add group or other read permission to --mode");
	fs->inotify = inotify;
	if (inotify != NULL) {
		inotify->fs = fs;
		fs->before_entry = inotify_reply;
		fs->hurry_toucher = hurry;
		inotify->uid = geteuid();
		snprintf(inotify->task.message.mount, sizeof inotify->task.message.mount, "%s", fs->folder.path);
		TAILQ_INIT(&inotify->queue);
		TAILQ_INIT(&inotify->names);
		entries_init(&inotify->top.entries, &inotify->top.size);
	}
	watched_load(fs);
	const bool loaded = saved_load(fs);
	if (inotify != NULL)
		top_start(inotify, loaded);
}

void inotify_stop(struct fs *fs)
{
	struct inotify *const inotify = fs->inotify;
	if (inotify == NULL)
		return;
	fs->inotify = NULL;
	stop_toucher(inotify);
	if (fs->leaving)
		saved_store(inotify);
	top_stop(inotify);
	watched_finish(inotify);
	timer_stop(&fs->timers, &inotify->timer);
	free(inotify);
}
