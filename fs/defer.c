/* defer: writes that found the service's queue full, in the order of their arrival. They are tried again when there is
 * room, and refused when there is none in time. What they bring is copied, so that others are served meanwhile; past a
 * bound it stays where it is, and nothing is taken from the kernel until there is room. That stall ends after
 * FS_DEADLINE_MS without progress, whatever the writes' timeout: an outage must not stop the mount's readers. */
#include "fs/private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SIZE_MAX_DEFERRED (32u << 20)  /* bytes of what is copied */
#define COUNT_MAX_DEFERRED (16u << 10) /* writes */
#define LONG_TIMEOUT_FACTOR 8u         /* on the bytes, if writes are meant to outlast an outage */

struct deferred {
	struct pending pending;
	struct deferred *next, **place; /* in fs->deferred */
	struct write write;
	uint64_t since_ms;    /* of the loop's clock */
	bool borrowed;        /* it was not copied: the mount is stalled for it */
	char data[];
};

static void leave_list(struct fs *fs, struct deferred *deferred)
{
	*deferred->place = deferred->next;
	if (deferred->next != NULL)
		deferred->next->place = deferred->place;
	else
		fs->deferred_last = deferred->place;
	fs->deferred_count--;
	fs->deferred_size -= deferred->borrowed ? 0 : deferred->write.size;
	if (deferred->borrowed)
		session_resume(fs);
}

/* Frees it, once its request is answered or on its way. */
static void end(struct fs *fs, struct deferred *deferred)
{
	struct handle *handle = handle_of(fs, &deferred->write.file);
	leave_list(fs, deferred);
	free(deferred);
	handle_destroy(handle);
	session_answered(fs);
}

static void gave_up(struct pending *pending)
{
	struct deferred *deferred = (struct deferred *)pending;
	if (deferred->write.closes)
		lines_abandon_end(pending->fs, &deferred->write);
	end(pending->fs, deferred);
}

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
	while (fs->deferred != NULL) {
		struct deferred *deferred = fs->deferred;
		fuse_req_t req = pending_end(&deferred->pending);
		int rc = write_try(fs, &deferred->write);
		if (rc == -EAGAIN) {
			await_room(fs);
			pending_start(&deferred->pending, fs, req);
			return;
		}
		if (rc != 0)
			reply_error(req, rc);
		end(fs, deferred);
	}
}

static bool is_stuck(const struct fs *fs, uint64_t now_ms)
{
	return fs->deferred != NULL && now_ms - fs->deferred->since_ms >= FS_DEADLINE_MS;
}

void defer_start(struct fs *fs, const struct write *write)
{
	const size_t size_max = fs->patience.timeout_ms > FS_DEADLINE_MS ? LONG_TIMEOUT_FACTOR * SIZE_MAX_DEFERRED
	                                                                 : SIZE_MAX_DEFERRED;
	bool borrowed = fs->deferred_count >= COUNT_MAX_DEFERRED || fs->deferred_size + write->size > size_max;
	if (borrowed && is_stuck(fs, uv_now(fs->poll.loop))) {
		reply_error(write->req, -EHOSTUNREACH);
		return;
	}
	struct deferred *deferred = malloc(sizeof *deferred + (borrowed ? 0 : write->size));
	if (deferred == NULL) {
		reply_error(write->req, -ENOMEM);
		return;
	}
	*deferred = (struct deferred){.write = *write,
	                              .place = fs->deferred_last,
	                              .since_ms = uv_now(fs->poll.loop),
	                              .borrowed = borrowed,
	                              .pending = {.closes = write->closes, .gave_up = gave_up}};
	if (!borrowed && write->size > 0) {
		memcpy(deferred->data, write->data, write->size);
		deferred->write.data = deferred->data;
	}
	*fs->deferred_last = deferred;
	fs->deferred_last = &deferred->next;
	fs->deferred_count++;
	fs->deferred_size += borrowed ? 0 : write->size;
	if (borrowed)
		session_stall(fs);
	handle_keep(handle_of(fs, &write->file));
	session_wait(fs);
	await_room(fs);
	session_look(fs);
	pending_start(&deferred->pending, fs, write->req);
}

static void refuse(struct fs *fs, struct deferred *deferred)
{
	reply_error(pending_end(&deferred->pending), -EHOSTUNREACH);
	end(fs, deferred);
}

void defer_expire(struct fs *fs, uint64_t now_ms)
{
	while (fs->deferred != NULL &&
	       service_deadline(&fs->patience, fs->deferred->since_ms, FS_DEADLINE_MS) <= now_ms)
		refuse(fs, fs->deferred);
	if (!fs->stalled || !is_stuck(fs, now_ms))
		return;
	struct deferred *deferred = fs->deferred;
	while (deferred != NULL && !deferred->borrowed)
		deferred = deferred->next;
	if (deferred != NULL)
		refuse(fs, deferred);
}
