#include "fs/core/wait.h"

#include "fs/caller/inquiry.h"
#include "fs/core/raw.h"

#include <assert.h>
#include <errno.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define CHECK_AFTER_MS 1000U /* of waiting, and between two checks of a caller that has had no signal */
#define CHECKS_MAX 256U      /* in one tick: each reads /proc */
#define SAVED_UNIT 80U       /* a saved request is padded to a multiple of so many bytes. Other versions read this */

static const struct fuse_in_header *head_of(const void *request)
{
	return request;
}

static size_t padded_size(const void *request)
{
	return roundup((size_t)head_of(request)->len, SAVED_UNIT);
}

static bool is_open_ended(const struct wait *wait)
{
	return wait->type->ending == WAIT_IS_OPEN_ENDED;
}

/* Walks over all waits, oldest first. Any of them may end between two calls: one lock's end can decide others. */
static struct wait *walk(struct waits *waits, bool begins)
{
	struct wait *const wait = begins ? TAILQ_FIRST(&waits->all) : waits->next;
	waits->next = wait != NULL ? TAILQ_NEXT(wait, in_all) : NULL;
	return wait;
}

/* ---- Ending ---- */

static void check_idle(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct fs, waits.idle);
	if (waits_are_idle(fs))
		fs->waits.on_idle(fs);
}

void wait_focus(struct wait *wait)
{
	if (wait->req != NULL)
		wait->fs->current = (struct current){wait->node, wait->opcode, fuse_req_ctx(wait->req)->uid,
		                                     .focused = wait->req};
}

fuse_req_t wait_take(struct wait *wait)
{
	fuse_req_t req = wait->req;
	if (req != NULL && wait->fs->current.focused != req)
		wait_focus(wait);
	wait->req = NULL;
	return req;
}

fuse_req_t wait_end(struct wait *wait)
{
	if (wait->type == NULL)
		return NULL;
	struct fs *const fs = wait->fs;
	struct waits *const waits = &fs->waits;
	if (waits->next == wait)
		waits->next = TAILQ_NEXT(wait, in_all);
	TAILQ_REMOVE(&waits->all, wait, in_all);
	wait_leave(wait);
	timer_stop(&fs->timers, &wait->timer);
	pools_set(fs, &wait->charge, 0);
	free(wait->copy);
	wait->copy = NULL;
	/* Not at once: the owner may be about to begin its next wait. */
	if (!is_open_ended(wait) && --waits->finishing == 0 && waits->on_idle != NULL)
		timer_set(&fs->timers, &waits->idle, 0, check_idle);
	wait->type = NULL;
	return wait_take(wait);
}

/* The wait has lost its request. */
static void tell_owner(struct wait *wait)
{
	const struct wait_type *const type = wait->type;
	free(wait->copy);
	wait->copy = NULL;
	if (is_open_ended(wait))
		wait_end(wait);
	if (type->aborted != NULL)
		type->aborted(wait);
}

static void abort_with(struct wait *wait, int error)
{
	reply_error(wait_take(wait), error);
	tell_owner(wait);
}

/* ---- Dying callers ----
 *
 * The kernel reports only the first signal, and then lets the caller do nothing but wait for the answer: not even
 * SIGKILL ends that wait. It reports none for the closes of a process that is already exiting, and a mount that takes
 * no requests (fs->stalled, fs->leaving) reads no reports. So besides answering a dying caller at its signal, the mount
 * looks up every caller that waits for long. */

/* Whether a signal has ended the exiting caller. If that takes a probe, a later check finds its answer. */
static bool was_killed(struct wait *wait)
{
	const struct fuse_ctx *const caller = fuse_req_ctx(wait->req);
	const enum guess_answer killed = caller_was_killed_since(caller->pid, wait->since_ms);
	if (killed == GUESS_UNKNOWN && !wait->is_probed) {
		inquiry_renew(wait->fs, caller->pid, caller->uid);
		wait->check_ms = 0;
		wait->is_probed = true;
	}
	return killed == GUESS_YES;
}

/* The error that ends the request now, or 0. */
static int verdict(struct wait *wait, uint64_t age_ms)
{
	const pid_t pid = fuse_req_ctx(wait->req)->pid;
	struct guess_wait facts = {.is_dying = caller_is_dying(pid),
	                           .is_signalled = wait->is_signalled,
	                           .closes = wait->closes,
	                           .is_overdue = age_ms >= FS_DEADLINE_MS};
	facts.is_exiting = !facts.is_dying && age_ms >= CHECK_AFTER_MS && caller_is_exiting(pid);
	facts.was_killed = facts.is_exiting && !facts.is_overdue && was_killed(wait);
	facts.is_unseen = facts.is_overdue && (pid == 0 || caller_is_hidden(pid));
	return guess_wait(&facts);
}

static void watch(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct fs, waits.watch);
	struct waits *const waits = &fs->waits;
	const uint64_t now_ms = uv_now(fs->timers.loop);
	const bool is_deaf = fs->stalled || fs->leaving || fs->paused;
	uint32_t count = 0, checks = 0;
	for (struct wait *wait = walk(waits, true); wait != NULL; wait = walk(waits, false)) {
		if (wait->req == NULL || (wait->any_signal && !is_deaf))
			continue;
		count++;
		if (now_ms < wait->check_ms || checks == CHECKS_MAX)
			continue;
		checks++;
		/* The longer the list, the longer the pause, so that its end gets a turn. */
		wait->check_ms = now_ms + (wait->is_signalled ? 0 : CHECK_AFTER_MS) + waits->watched / 2;
		const int error = verdict(wait, now_ms - wait->since_ms);
		if (error != 0)
			abort_with(wait, error);
	}
	waits->watched = count;
	if (count > 0)
		timer_tick(&fs->timers, timer, watch);
}

static void take_signal(fuse_req_t req, void *arg)
{
	struct wait *const wait = arg;
	wait->is_signalled = true;
	wait->check_ms = 0;
	if (wait->any_signal || caller_is_dying(fuse_req_ctx(req)->pid))
		abort_with(wait, -EINTR);
}

/* ---- Deadlines ---- */

/* When the kernel is about to abort the whole mount because of this request. */
static uint64_t limit_of(const struct wait *wait)
{
	const uint64_t patience_ms = wait->fs->patience_ms;
	return is_open_ended(wait) && patience_ms != 0 ? wait->since_ms + patience_ms : TIMER_NEVER;
}

static void expire(struct timer *timer)
{
	struct wait *const wait = CONTAINER_OF(timer, struct wait, timer);
	if (wait->type->due == NULL || uv_now(wait->fs->timers.loop) >= limit_of(wait)) {
		assert(wait->type->timeout_error < 0);
		abort_with(wait, wait->type->timeout_error);
		return;
	}
	wait_set_deadline(wait, TIMER_NEVER); /* the kernel's limit still holds */
	wait->type->due(wait);
}

void wait_set_deadline(struct wait *wait, uint64_t deadline_ms)
{
	timer_set(&wait->fs->timers, &wait->timer, MIN(deadline_ms, limit_of(wait)), expire);
}

/* ---- Beginning ---- */

void wait_begin(struct wait *wait, struct fs *fs, const struct wait_type *type)
{
	const uint64_t now_ms = uv_now(fs->timers.loop);
	*wait = (struct wait){.closes = wait->closes,
	                      .any_signal = wait->any_signal || type->ending == WAIT_IS_OPEN_ENDED,
	                      .fs = fs,
	                      .since_ms = now_ms,
	                      .type = type,
	                      .check_ms = now_ms + CHECK_AFTER_MS};
	TAILQ_INSERT_TAIL(&fs->waits.all, wait, in_all);
	if (is_open_ended(wait)) {
		assert(type->timeout_error < 0 && fs->at_hand != NULL);
		wait_set_deadline(wait, TIMER_NEVER);
	} else {
		fs->waits.finishing++;
	}
}

void wait_attach(struct wait *wait, fuse_req_t req)
{
	struct fs *const fs = wait->fs;
	assert(wait->type != NULL && wait->req == NULL);
	if (req == NULL)
		return;
	wait->req = req;
	wait->node = raw_node(req);
	wait->opcode = wait->node != 0 ? fs->current.opcode : 0;
	fs->current.focused = NULL;
	if (!wait->any_signal && !timer_is_set(&fs->waits.watch))
		timer_tick(&fs->timers, &fs->waits.watch, watch);
	if ((is_open_ended(wait) || wait->charge.kind == POOLS_PARKED_BYTES) && wait_copy(wait, fs->at_hand) != 0)
		abort_with(wait, -ENOMEM);
	/* fuse_req_interrupt_func would call take_signal too, but uses the request after that has answered it. */
	else if (fuse_req_interrupted(req))
		take_signal(req, wait);
	else
		fuse_req_interrupt_func(req, take_signal, wait);
}

void wait_for_service(struct wait *wait, struct fs *fs, fuse_req_t req)
{
	static const struct wait_type plain = {.ending = WAIT_FINISHES};
	wait_begin(wait, fs, &plain);
	wait_attach(wait, req);
}

void wait_join(struct wait *wait, struct wait_queue *queue)
{
	assert(wait->queue == NULL);
	wait->queue = queue;
	TAILQ_INSERT_TAIL(queue, wait, in_queue);
}

void wait_leave(struct wait *wait)
{
	if (wait->queue != NULL)
		TAILQ_REMOVE(wait->queue, wait, in_queue);
	wait->queue = NULL;
}

/* ---- Copies of requests ---- */

void wait_charge(struct wait *wait, enum pools_kind kind, uid_t user, size_t size)
{
	pools_set(wait->fs, &wait->charge, 0);
	wait->charge = (struct pools_charge){.kind = kind, .uid = user};
	pools_set(wait->fs, &wait->charge, size);
}

int wait_copy(struct wait *wait, const void *request)
{
	assert(wait->copy == NULL);
	wait->copy = calloc(1, padded_size(request));
	if (wait->copy == NULL)
		return -ENOMEM;
	memcpy(wait->copy, request, head_of(request)->len);
	return 0;
}

void wait_park(struct wait *wait, fuse_req_t req)
{
	wait->closes = head_of(wait->fs->at_hand)->opcode == FUSE_FLUSH;
	wait_charge(wait, POOLS_PARKED_BYTES, fuse_req_ctx(req)->uid, raw_size(wait->fs));
	wait_attach(wait, req);
}

void wait_replay(struct wait *wait, fuse_req_t req, void (*serve)(struct fs *fs, const struct fuse_buf *request))
{
	struct fs *const fs = wait->fs;
	char *const copy = wait->copy;
	const bool is_parked = wait->charge.kind == POOLS_PARKED_BYTES;
	wait->copy = NULL;
	wait_end(wait);
	if (copy == NULL)
		return;
	if (req != NULL) {
		/* The kernel reports a signal only once, and libfuse has noted it in the request that ends here. */
		const bool is_signalled = fuse_req_interrupted(req);
		fuse_reply_none(req);
		if (is_signalled)
			raw_interrupt(fs, head_of(copy)->unique);
	}
	fs->waits.unparked = is_parked ? copy : NULL;
	serve(fs, &(struct fuse_buf){.mem = copy, .size = head_of(copy)->len});
	fs->waits.unparked = NULL;
	free(copy);
}

bool wait_was_parked(const struct fs *fs)
{
	return fs->waits.unparked != NULL && fs->waits.unparked == fs->at_hand;
}

/* ---- A stop, and a hand-over ---- */

void waits_init(struct fs *fs)
{
	TAILQ_INIT(&fs->waits.all);
}

bool waits_are_idle(const struct fs *fs)
{
	return fs->waits.finishing == 0;
}

void waits_hurry(struct fs *fs, void (*on_idle)(struct fs *fs))
{
	for (struct wait *wait = walk(&fs->waits, true); wait != NULL; wait = walk(&fs->waits, false))
		if (wait->type->ending == WAIT_HURRIES && timer_is_set(&wait->timer))
			wait_set_deadline(wait, 0);
	fs->waits.on_idle = on_idle;
	timer_set(&fs->timers, &fs->waits.idle, 0, check_idle);
	timer_tick(&fs->timers, &fs->waits.watch, watch);
}

void waits_drain(struct fs *fs)
{
	for (struct wait *wait = walk(&fs->waits, true); wait != NULL; wait = walk(&fs->waits, false))
		if (is_open_ended(wait))
			abort_with(wait, -ESHUTDOWN);
}

int waits_save(struct fs *fs)
{
	struct keep_head *const head = fs->keep.head;
	uint64_t place;
	int rc = 0;
	head->waiting = head->end;
	for (struct wait *wait = walk(&fs->waits, true); wait != NULL; wait = walk(&fs->waits, false)) {
		assert(is_open_ended(wait) && wait->req != NULL);
		if (rc == 0)
			rc = keep_add(&fs->keep, wait->copy, padded_size(wait->copy), &place);
		fuse_reply_none(wait_take(wait));
		tell_owner(wait);
	}
	head->waiting_size = head->end - head->waiting;
	return rc;
}

void waits_load(struct fs *fs, void (*serve)(struct fs *fs, const struct fuse_buf *request))
{
	const uint64_t size = fs->keep.head->waiting_size;
	char *requests;
	if (fs->keep.head->ended == 0 || keep_read(&fs->keep, fs->keep.head->waiting, size, &requests) != 0)
		return;
	for (uint64_t at = 0, room; at + SAVED_UNIT <= size; at += room) {
		room = padded_size(requests + at);
		if (room == 0 || room > size - at)
			break;
		serve(fs, &(struct fuse_buf){.mem = requests + at, .size = room});
	}
	free(requests);
}
