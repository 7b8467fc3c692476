/* defer: writes that found no room in the service's queue. They are copied, so that the mount can serve other requests,
 * and are tried again when there is room. Each user's writes keep their order, and no user waits behind another.
 *
 * The kernel cannot take a request back. So when a user's copies reach their limit, the mount can only refuse the write
 * or *stall*: read no more requests, from anybody. It stalls while appends succeed, because that only slows the writers
 * down to the disk's pace. An outage must not stop the mount's readers, so then the stall ends and such writes fail.
 *
 * A mount with several users has a higher limit, so that an election need not stall it. It stalls at the usual limit
 * too, but goes on to the higher one after a short time without a successful append.
 *
 * A write to `buffered` waits here for room in its own queue. It shares the memory and the stalls, but has no place in
 * its user's order: the kernel passes on only one write of an open file at a time. */
#include "fs/private.h"

#include "base/pool/ceiling.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define SHARED_STALL_MS 1000u /* below the higher limit, a stall lasts this long without a successful append */
#define SPOOL_STALL_MS 250U   /* the same in a mount with a spool, at either limit */
#define BLOCKED_MAX 16u       /* a retry ends after it has found no room for so many users */

struct deferred {
	struct wait wait;
	struct write write;
	struct pools_charge slot; /* its uid is the file's opener */
	bool is_excess;           /* it is past its user's limit, and fails if the queue gets stuck */
};

static struct deferred *deferred_of(struct wait *wait)
{
	return CONTAINER_OF(wait, struct deferred, wait);
}

static bool is_ordered(const struct deferred *deferred)
{
	return node_kind(deferred->write.node) != NODE_BUFFERED;
}

/* ---- Stalls ---- */

/* When the queue will have been stuck for `patience_ms`, unless an append succeeds before. */
static uint64_t stuck_ms(const struct fs *fs, uint64_t patience_ms)
{
	if (TAILQ_EMPTY(&fs->deferred))
		return TIMER_NEVER;
	return MAX(TAILQ_FIRST(&fs->deferred)->since_ms, fs->appended_ms) + patience_ms;
}

static bool is_past_limit(const struct fs *fs)
{
	const struct pool *count = &fs->pools[POOLS_WRITES], *bytes = &fs->pools[POOLS_WRITE_BYTES];
	return count->total > count->rule.limit || bytes->total > bytes->rule.limit ||
	       (bytes->total > 0 && ceiling_room(bytes->total) == 0);
}

static bool needs_stall(const struct fs *fs)
{
	const bool uses_all = fs->was_stuck || fs->patience.timeout_ms > FS_DEADLINE_MS;
	return is_past_limit(fs) || (!uses_all && fs->pools[POOLS_WRITE_BYTES].total > WAIT_WRITES_SIZE_MAX);
}

/* A stall after which writes fail must outlast an election. But calls in spool/ must not wait for one. */
static uint64_t stall_end_ms(const struct fs *fs)
{
	if (fs->spool.spool != NULL)
		return stuck_ms(fs, SPOOL_STALL_MS);
	return stuck_ms(fs, is_past_limit(fs) ? FS_DEADLINE_MS : SHARED_STALL_MS);
}

static void review_stall(struct timer *timer)
{
	struct fs *fs = CONTAINER_OF(timer, struct fs, stall);
	const bool is_full = needs_stall(fs);
	if (is_full && uv_now(fs->timers.loop) < stall_end_ms(fs)) {
		timer_set(&fs->timers, timer, stall_end_ms(fs), review_stall);
		return;
	}
	/* The write that has begun the stall is the newest one. It fails if there is still no room for it. */
	struct wait *newest = TAILQ_LAST(&fs->deferred, wait_queue);
	if (is_full && newest != NULL && deferred_of(newest)->is_excess)
		wait_set_deadline(newest, 0);
	else if (newest != NULL)
		deferred_of(newest)->is_excess = false;
	timer_stop(&fs->timers, timer);
	fs->stalled = false;
	fs->was_stuck |= is_full;
	if (!fs->closing && !fs->over && !fs->leaving && !fs->paused)
		uv_poll_start(&fs->poll, UV_READABLE, fs->polled);
}

static void stall(struct fs *fs)
{
	fs->stalled = true;
	uv_poll_stop(&fs->poll);
	review_stall(&fs->stall);
}

/* ---- One write ---- */

/* Frees it, once its request is answered or on its way. */
static void end(struct deferred *deferred)
{
	struct fs *fs = deferred->wait.fs;
	struct handle *handle = handle_of(fs, &deferred->write.file);
	wait_end(&deferred->wait);
	pools_set(fs, &deferred->slot, 0);
	if (fs->stalled)
		review_stall(&fs->stall);
	fs->was_stuck &= !TAILQ_EMPTY(&fs->deferred);
	free(deferred);
	handle_destroy(handle);
}

static void aborted(struct wait *wait)
{
	struct deferred *deferred = deferred_of(wait);
	if (deferred->write.closes)
		lines_abandon_end(wait->fs, &deferred->write);
	end(deferred);
}

static uint64_t deadline_of(struct wait *wait)
{
	if (!is_ordered(deferred_of(wait)))
		return buffered_deadline(wait->fs, wait->since_ms);
	return service_deadline(&wait->fs->patience, wait->since_ms, FS_DEADLINE_MS);
}

static bool is_first_of_user(struct deferred *deferred)
{
	struct wait *first = TAILQ_FIRST(&deferred->wait.fs->deferred);
	if (!is_ordered(deferred))
		return true;
	while (deferred_of(first)->slot.uid != deferred->slot.uid || !is_ordered(deferred_of(first)))
		first = TAILQ_NEXT(first, in_queue);
	return first == &deferred->wait;
}

static int refuse_excess(struct fs *fs, const struct write *write)
{
	const struct handle *handle = handle_of(fs, &write->file);
	const bool has_slot = pools_allow(fs, POOLS_WRITES, handle->opener.uid, 1);
	return handle_explain(handle,
	                      pools_refuse(fs, has_slot ? POOLS_WRITE_BYTES : POOLS_WRITES, handle->opener.uid));
}

static void expire(struct wait *wait)
{
	struct deferred *deferred = deferred_of(wait);
	struct fs *fs = wait->fs;
	if (deferred->is_excess && !fs->stalled) {
		wait_focus(wait);
		reply_error(wait_take(wait), refuse_excess(fs, &deferred->write));
		end(deferred);
		return;
	}
	if (uv_now(fs->timers.loop) < deadline_of(wait)) {
		wait_set_deadline(wait, deadline_of(wait));
		return;
	}
	/* After a last try, the service says which limit is in the way and who uses it. */
	fuse_req_t req = wait_take(wait);
	const bool is_first = is_first_of_user(deferred);
	const int rc = is_first ? write_try(fs, &deferred->write) : -EAGAIN;
	if (rc == -EAGAIN)
		defer_explain(fs, &deferred->write, is_first);
	if (rc != 0)
		reply_error(req, rc == -EAGAIN ? -EHOSTUNREACH : rc);
	end(deferred);
}

/* It hurries because submit_hurry may have shortened the timeout. */
static const struct wait_type room_wait = {.ending = WAIT_HURRIES, .due = expire, .aborted = aborted};

/* ---- The queue ---- */

static void ready(void *arg)
{
	struct fs *fs = arg;
	fs->awaits_room = false;
	defer_retry(fs);
}

static void await_room(struct fs *fs, uid_t user)
{
	pools_forget(fs, user, -EAGAIN);
	if (fs->awaits_room)
		return;
	fs->awaits_room = true;
	service_ready(fs->service, ready, fs);
}

void defer_finish(struct fs *fs)
{
	service_unready(fs->service, ready, fs);
}

/* Returns false if there is still no room for the write. Either way it may have ended. */
static bool retry(struct fs *fs, struct deferred *deferred)
{
	fuse_req_t req = wait_take(&deferred->wait);
	const int rc = write_try(fs, &deferred->write);
	if (rc == -EAGAIN) {
		if (is_ordered(deferred))
			await_room(fs, deferred->slot.uid);
		wait_attach(&deferred->wait, req);
		return false;
	}
	if (rc != 0)
		reply_error(req, rc);
	end(deferred);
	return true;
}

void defer_retry(struct fs *fs)
{
	uid_t blocked[BLOCKED_MAX];
	size_t blocked_count = 0, blocked_writes = 0;
	for (struct wait *wait = TAILQ_FIRST(&fs->deferred), *next;
	     wait != NULL && blocked_count < BLOCKED_MAX && blocked_writes < fs->pools[POOLS_WRITES].total;
	     wait = next) {
		next = TAILQ_NEXT(wait, in_queue);
		const uid_t user = deferred_of(wait)->slot.uid;
		size_t i = 0;
		while (i < blocked_count && blocked[i] != user)
			i++;
		if (i < blocked_count || !is_ordered(deferred_of(wait)) || retry(fs, deferred_of(wait)))
			continue;
		blocked[blocked_count++] = user;
		blocked_writes += pools_held(fs, POOLS_WRITES, user);
	}
}

void defer_retry_buffered(struct fs *fs)
{
	for (struct wait *wait = TAILQ_FIRST(&fs->deferred), *next; wait != NULL; wait = next) {
		next = TAILQ_NEXT(wait, in_queue);
		if (!is_ordered(deferred_of(wait)))
			retry(fs, deferred_of(wait));
	}
}

static const struct handle *handle_for(const struct fs *fs, const struct write *write)
{
	return handle_of(fs, &write->file);
}

bool defer_has_earlier(struct fs *fs, const struct write *write)
{
	return !TAILQ_EMPTY(&fs->deferred) && pools_held(fs, POOLS_WRITES, handle_for(fs, write)->opener.uid) > 0;
}

void defer_explain(struct fs *fs, const struct write *write, bool was_tried)
{
	static const struct pool_rule behind = {
		"mount_write_order", "too many appends in progress: this user's earlier writes are waiting", -EAGAIN};
	const struct handle *handle = handle_for(fs, write);
	const struct pool_user user = access_user(fs, handle->opener.uid);
	handle_explain(handle, was_tried ? -EAGAIN : pool_refuse_fixed(&behind, &user));
}

void defer_start(struct fs *fs, const struct write *write)
{
	const struct auth_principal opener = handle_for(fs, write)->opener;
	const bool fits = pools_allow(fs, POOLS_WRITES, opener.uid, 1) &&
	                  pools_allow(fs, POOLS_WRITE_BYTES, opener.uid, write->size);
	const bool is_stuck = !fits && uv_now(fs->timers.loop) >= stuck_ms(fs, FS_DEADLINE_MS);
	struct deferred *deferred = is_stuck ? NULL : malloc(sizeof *deferred);
	if (deferred == NULL) {
		reply_error(write->req, is_stuck ? refuse_excess(fs, write) : -ENOMEM);
		return;
	}
	*deferred = (struct deferred){.wait.closes = write->closes,
	                              .write = *write,
	                              .slot = {.kind = POOLS_WRITES, .uid = opener.uid},
	                              .is_excess = !fits};
	wait_begin(&deferred->wait, fs, &room_wait);
	wait_join(&deferred->wait, &fs->deferred);
	wait_charge(&deferred->wait, POOLS_WRITE_BYTES, opener.uid, write->size);
	pools_set(fs, &deferred->slot, is_ordered(deferred) ? 1 : 0);
	wait_set_deadline(&deferred->wait, deadline_of(&deferred->wait));
	handle_keep(handle_of(fs, &write->file));
	if (!fits || (needs_stall(fs) && uv_now(fs->timers.loop) < stall_end_ms(fs)))
		stall(fs);
	if (write->data != NULL && wait_copy(&deferred->wait, fs->at_hand) != 0) {
		reply_error(write->req, -ENOMEM);
		end(deferred);
		return;
	}
	if (write->data != NULL)
		deferred->write.data = deferred->wait.copy + (write->data - (const char *)fs->at_hand);
	if (is_ordered(deferred))
		await_room(fs, opener.uid);
	wait_attach(&deferred->wait, write->req);
}
