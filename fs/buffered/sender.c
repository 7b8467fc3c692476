#include "fs/buffered/private.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#define LINGER_MS 10U            /* a batch gathers lines for so long, unless somebody waits, */
#define LINGER_SIZE (256U << 10) /* or it has so many bytes */
#define RETRY_MS 250U            /* between two tries of a refused batch */
#define AT_ONCE 1U               /* as next_ms */
#define TELL_MS 1000U            /* between two events about files that have lost lines before */

/* A request that waits for lines. */
struct waiter {
	struct wait wait;
	struct awaited awaited;
	struct buffered *file;
};

static uint64_t now_of(const struct buffered *file)
{
	return uv_now(file->handle.fs->timers.loop);
}

static bool is_ending(const struct fs *fs)
{
	return fs->draining || fs->leaving;
}

uint64_t buffered_deadline(const struct fs *fs, uint64_t since_ms)
{
	if (is_ending(fs))
		return since_ms + FS_DEADLINE_MS;
	/* As in submit_set_timeout: the kernel must not cut the mount off. */
	return fs->patience_ms != 0 ? since_ms + fs->patience_ms / 2 : SERVICE_NEVER;
}

/* ---- Requests that wait ---- */

static void aborted(struct wait *wait)
{
	struct waiter *const waiter = CONTAINER_OF(wait, struct waiter, wait);
	struct buffered *file;
	TAILQ_FOREACH(file, backlog_files(), in_backlog)
		if (wait->closes && file->handle.fs == wait->fs)
			closers_give_up(&file->closers, waiter->awaited.closer);
	if (wait->closes)
		closers_failed(&waiter->file->closers, waiter->awaited.closer);
	wait_end(wait);
	free(waiter);
}

/* A write vouches only for its own lines, but a close for all earlier ones. */
static void answer(struct buffered *file, fuse_req_t req, const struct awaited *awaited, int status)
{
	if (awaited->closes && status != 0)
		closers_failed(&file->closers, awaited->closer);
	reply_done(req, awaited->size, awaited->size == 0 && file->handle.kept->buffered.has_lost ? -EIO : status);
}

/* Answers the requests whose lines are acknowledged. If the last batch has failed, answers all with its status. */
static void answer_waiters(struct buffered *file, int status)
{
	for (struct wait *wait = TAILQ_FIRST(&file->waiters), *next; wait != NULL; wait = next) {
		struct waiter *const waiter = CONTAINER_OF(wait, struct waiter, wait);
		next = TAILQ_NEXT(wait, in_queue);
		if (status == 0 && waiter->awaited.position > file->queue.begin)
			continue;
		answer(file, wait_end(wait), &waiter->awaited, file->refusal != 0 ? -ETIMEDOUT : status);
		free(waiter);
	}
}

void sender_await(struct buffered *file, fuse_req_t req, const struct awaited *awaited)
{
	static const struct wait_type type = {.timeout_error = -ETIMEDOUT, .aborted = aborted};
	struct fs *const fs = file->handle.fs;
	const bool is_done = awaited->position <= file->queue.begin;
	struct waiter *const waiter = is_done ? NULL : malloc(sizeof *waiter);
	if (waiter == NULL) {
		answer(file, req, awaited, is_done ? 0 : -ETIMEDOUT);
	} else {
		*waiter = (struct waiter){.wait.closes = awaited->closes, .awaited = *awaited, .file = file};
		wait_begin(&waiter->wait, fs, &type);
		wait_join(&waiter->wait, &file->waiters);
		wait_set_deadline(&waiter->wait, buffered_deadline(fs, now_of(file)));
		wait_attach(&waiter->wait, req);
	}
	sender_plan(file);
}

/* ---- The queue's beginning and end ---- */

static void due(struct wait *hold)
{
	sender_hurry(CONTAINER_OF(hold, struct buffered, hold));
}

void sender_note(struct buffered *file)
{
	static const struct wait_type holding = {.ending = WAIT_HURRIES, .due = due};
	struct keep_file *const kept = file->handle.kept;
	const bool has_piece = file->queue.piece.size > 0;
	kept->buffered.lines = file->queue.count + has_piece;
	kept->buffered.is_mid_line = has_piece || file->skips_rest;
	kept->dirty = kept->buffered.lines > 0;
	pools_set(file->handle.fs, &file->charge, line_queue_size(&file->queue));
	pools_set(file->handle.fs, &file->piece_charge, file->queue.piece.size);
	if (file->is_queued || file->queue.count == 0)
		return;
	file->is_queued = true;
	file->moved_ms = now_of(file);
	handle_keep(&file->handle);
	wait_begin(&file->hold, file->handle.fs, &holding);
	backlog_add(file);
}

static void end_hold(struct buffered *file)
{
	assert(TAILQ_EMPTY(&file->waiters) && file->refusal == 0);
	file->is_queued = false;
	backlog_remove(file);
	wait_end(&file->hold);
	handle_destroy(&file->handle);
}

/* ---- Outcomes ---- */

void sender_lose(struct buffered *file, uint64_t lines, const char *cause)
{
	struct fs *const fs = file->handle.fs;
	struct keep_file *const kept = file->handle.kept;
	char path[FS_PATH_SIZE], text[REFUSALS_LINE_SIZE];
	const bool tells = observe_limit_allows(&fs->buffered.told, now_of(file), TELL_MS) || !kept->buffered.has_lost;
	kept->buffered.has_lost = true;
	observe_add(OBSERVE_BUFFERED_LOST, lines);
	if (!tells)
		return;
	logs_path(fs, kept->node, path);
	observe_event(OBSERVE_ERROR, "buffered_lost", OBSERVE_TEXT("file", path),
	              OBSERVE_NUMBER("uid", file->handle.opener.uid), OBSERVE_NUMBER("lines", lines),
	              OBSERVE_TEXT("reason", cause));
	(void)snprintf(text, sizeof text, "accepted lines may be lost: %s", cause);
	refusals_warn(&fs->refusals, file->handle.opener.uid, kept->node, path, text);
}

/* Whether waiting cannot help: the log, the right, the cluster or this member is gone, or the log takes only keys. */
static bool is_final(int status)
{
	return status == -EIDRM || status == -EACCES || status == -EREMCHG || status == -ESHUTDOWN ||
	       status == -ENODATA;
}

static void set_refusal(struct buffered *file, int status)
{
	file->handle.fs->buffered.refused_count += (uint32_t)((status != 0) - (file->refusal != 0));
	file->refusal = status;
}

/* Drops the batch after an unknown outcome. Drops all lines if later ones would fare no better. */
static void drop(struct buffered *file, int status)
{
	struct line_queue *const queue = &file->queue;
	const bool has_piece = queue->piece.size > 0;
	const bool drops_all = is_final(status) || is_ending(file->handle.fs);
	sender_lose(file, drops_all ? queue->count + has_piece : file->batch.count, submit_reason(status));
	file->skips_rest = file->skips_rest || (drops_all && has_piece);
	if (drops_all)
		line_queue_clear(queue);
	else
		line_queue_pop(queue, &file->batch);
}

static void offer_room(struct timer *timer)
{
	defer_retry_buffered(CONTAINER_OF(timer, struct fs, buffered.room));
}

void sender_offer_room(struct fs *fs)
{
	if (!timer_is_set(&fs->buffered.room))
		timer_tick(&fs->timers, &fs->buffered.room, offer_room);
}

/* Acts on the outcome of a batch, or of the attempt to send one. */
static void conclude(struct buffered *file, int status)
{
	struct fs *const fs = file->handle.fs;
	const bool keeps = submit_refused(status) && !is_final(status) && !is_ending(fs);
	syncs_note(file, status == 0 ? 0 : keeps ? -ETIMEDOUT : -EIO);
	if (status == 0)
		line_queue_pop(&file->queue, &file->batch);
	else if (!keeps)
		drop(file, status);
	file->batch.count = 0;
	file->handle.kept->buffered.is_denied = is_final(status);
	file->moved_ms = keeps ? file->moved_ms : now_of(file);
	file->next_ms = keeps ? now_of(file) + RETRY_MS : 0;
	set_refusal(file, keeps ? status : 0);
	closers_trim(&file->closers, file->queue.begin);
	sender_note(file);
	answer_waiters(file, status);
	if (!TAILQ_EMPTY(&fs->deferred))
		timer_set(&fs->timers, &fs->buffered.room, 0, offer_room);
	if (file->queue.count == 0)
		end_hold(file);
	else if (keeps)
		wait_set_deadline(&file->hold, file->next_ms);
	else
		sender_plan(file);
}

/* ---- Sending ---- */

static void answered(struct submit *submit, fuse_req_t req, int status)
{
	(void)req;
	conclude((struct buffered *)submit->handle, status);
}

/* The opener may have lost the right since the write. An answer that is not known yet leaves it as it was then. */
static bool has_lost_right(const struct buffered *file)
{
	const struct fs *const fs = file->handle.fs;
	struct service_log log;
	return logs_of(fs, file->handle.kept->node, &log) == 0 &&
	       auth_authorize(fs->auth, &file->handle.opener, AUTH_PRODUCE, log.name) == -EACCES;
}

static int submit_batch(struct buffered *file)
{
	struct fs *const fs = file->handle.fs;
	struct line_batch batch;
	/* One line is enough to learn whether a refusal is over. */
	int rc = line_queue_peek(&file->queue, file->refusal != 0 ? 1 : LINE_QUEUE_BATCH_COUNT, &fs->buffered.sizes,
	                         &batch);
	struct submit *const submit = rc == 0 ? malloc(sizeof *submit) : NULL;
	if (submit == NULL)
		return -ENOMEM;
	*submit = (struct submit){.handle = &file->handle,
	                          .expected = SERVICE_ANYWHERE,
	                          .patience = &fs->buffered.patience,
	                          .is_repeat = file->refusal != 0,
	                          .answered = answered};
	rc = submit_start(submit, fs, NULL, batch.data, fs->buffered.sizes.data, batch.count);
	if (rc == 0)
		file->batch = batch;
	else
		free(submit);
	return rc;
}

void sender_hurry(struct buffered *file)
{
	struct fs *const fs = file->handle.fs;
	if (file->queue.count == 0 || file->batch.count > 0)
		return;
	wait_set_deadline(&file->hold, TIMER_NEVER);
	const int rc = has_lost_right(file) ? -EACCES : submit_batch(file);
	/* The service's queue is full, or a member that has just started does not know the log yet. */
	if (rc == -EAGAIN || (rc == -EHOSTUNREACH && !is_ending(fs))) {
		pools_forget(fs, file->handle.opener.uid, rc);
		file->next_ms = AT_ONCE; /* so that sender_plan leaves the timer alone */
		wait_set_deadline(&file->hold, timers_next_tick_ms(&fs->timers));
	} else if (rc != 0) {
		conclude(file, rc);
	}
}

void sender_plan(struct buffered *file)
{
	if (file->queue.count == 0 || file->batch.count > 0)
		return;
	const bool is_urgent = !TAILQ_EMPTY(&file->waiters) || line_queue_size(&file->queue) >= LINGER_SIZE ||
	                       line_queue_since_ms(&file->queue) <= file->synced_ms || is_ending(file->handle.fs);
	const uint64_t next_ms = is_urgent ? AT_ONCE : line_queue_since_ms(&file->queue) + LINGER_MS;
	if (file->next_ms == 0 || next_ms < file->next_ms)
		wait_set_deadline(&file->hold, file->next_ms = next_ms);
}
