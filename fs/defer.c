/* defer: writes that found the service's queue full, in the order of their arrival. They are tried again when there is
 * room, and refused when there is none in time. What they bring is copied, so that others are served meanwhile; past a
 * bound nothing is taken from the kernel until there is room. That stall ends after
 * FS_DEADLINE_MS without progress, whatever the writes' timeout: an outage must not stop the mount's readers. */
#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

struct deferred {
	struct wait wait;
	struct write write;
	bool stalls; /* it is past the bound */
};

/* Frees it, once its request is answered or on its way. */
static void end(struct deferred *deferred)
{
	struct fs *fs = deferred->wait.fs;
	struct handle *handle = handle_of(fs, &deferred->write.file);
	if (deferred->stalls && --fs->stalled == 0 && !fs->closing && !fs->over && !fs->leaving)
		uv_poll_start(&fs->poll, UV_READABLE, fs->polled);
	wait_end(&deferred->wait);
	free(deferred);
	handle_destroy(handle);
}

static void aborted(struct wait *wait)
{
	struct deferred *deferred = CONTAINER_OF(wait, struct deferred, wait);
	if (deferred->write.closes)
		lines_abandon_end(wait->fs, &deferred->write);
	end(deferred);
}

/* When the queue counts as stuck, unless its first write gets through. */
static uint64_t stuck_ms(const struct fs *fs)
{
	return TAILQ_EMPTY(&fs->deferred) ? TIMER_NEVER : TAILQ_FIRST(&fs->deferred)->since_ms + FS_DEADLINE_MS;
}

static uint64_t deadline_of(const struct deferred *deferred)
{
	const struct fs *fs = deferred->wait.fs;
	return MIN(service_deadline(&fs->patience, deferred->wait.since_ms, FS_DEADLINE_MS),
	           deferred->stalls ? stuck_ms(fs) : TIMER_NEVER);
}

static void expire(struct wait *wait)
{
	struct deferred *deferred = CONTAINER_OF(wait, struct deferred, wait);
	if (uv_now(wait->fs->timers.loop) < deadline_of(deferred)) {
		wait_set_deadline(wait, deadline_of(deferred));
		return;
	}
	reply_error(wait_take(wait), -EHOSTUNREACH);
	end(deferred);
}

/* It hurries because submit_hurry may have shortened the timeout. */
static const struct wait_type room_wait = {.ending = WAIT_HURRIES, .due = expire, .aborted = aborted};

static void ready(void *arg)
{
	struct fs *fs = arg;
	fs->awaits_room = false;
	defer_retry(fs);
}

static void await_room(struct fs *fs)
{
	if (fs->awaits_room)
		return;
	fs->awaits_room = true;
	service_ready(fs->service, ready, fs);
}

void defer_finish(struct fs *fs)
{
	service_unready(fs->service, ready, fs);
}

void defer_retry(struct fs *fs)
{
	for (struct wait *wait; (wait = TAILQ_FIRST(&fs->deferred)) != NULL;) {
		struct deferred *deferred = CONTAINER_OF(wait, struct deferred, wait);
		fuse_req_t req = wait_take(wait);
		int rc = write_try(fs, &deferred->write);
		if (rc == -EAGAIN) {
			await_room(fs);
			wait_attach(wait, req);
			return;
		}
		if (rc != 0)
			reply_error(req, rc);
		end(deferred);
	}
}

void defer_start(struct fs *fs, const struct write *write)
{
	const uid_t user = fuse_req_ctx(write->req)->uid;
	const bool stalls = !wait_has_room(fs, WAIT_WRITES, user, write->size);
	const bool is_stuck = stalls && uv_now(fs->timers.loop) >= stuck_ms(fs);
	struct deferred *deferred = is_stuck ? NULL : malloc(sizeof *deferred);
	if (deferred == NULL) {
		reply_error(write->req, is_stuck ? -EHOSTUNREACH : -ENOMEM);
		return;
	}
	*deferred = (struct deferred){.wait.closes = write->closes, .write = *write, .stalls = stalls};
	wait_begin(&deferred->wait, fs, &room_wait);
	wait_join(&deferred->wait, &fs->deferred);
	wait_charge(&deferred->wait, WAIT_WRITES, user, write->size);
	wait_set_deadline(&deferred->wait, deadline_of(deferred));
	handle_keep(handle_of(fs, &write->file));
	if (stalls && fs->stalled++ == 0)
		uv_poll_stop(&fs->poll);
	if (write->data != NULL && wait_copy(&deferred->wait, fs->at_hand) != 0) {
		reply_error(write->req, -ENOMEM);
		end(deferred);
		return;
	}
	if (write->data != NULL)
		deferred->write.data = deferred->wait.copy + (write->data - (const char *)fs->at_hand);
	await_room(fs);
	wait_attach(&deferred->wait, write->req);
}
