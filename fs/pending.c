/* pending: requests that wait, and the end of the wait when their caller dies.
 *
 * The kernel reports only the first signal, and then lets the caller do nothing but wait for the answer: not even SIGKILL
 * ends that wait. It reports none for the closes of a process that is already exiting, and a mount that takes no requests
 * (fs->stalled, fs->leaving) reads no reports. So besides answering a dying caller at its signal, the mount looks up every
 * caller that waits for long. */
#include "fs/private.h"

#include "base/chain/chain.h"
#include "fs/caller/inquiry.h"

#include <errno.h>

#define LOOK_AFTER_MS 1000u /* of waiting, and between two looks at a caller that has had no signal */
#define LOOKS_MAX 256u      /* in one pending_look: each reads /proc */

static void give_up(struct pending *pending, int error)
{
	reply_error(pending_end(pending), error);
	if (pending->gave_up != NULL)
		pending->gave_up(pending);
}

/* Of a caller that is exiting. If that takes a probe, a later look finds its answer. */
static bool was_killed(struct pending *pending)
{
	const enum guess_answer killed = caller_was_killed_since(pending->pid, pending->since_ms);
	if (killed == GUESS_UNKNOWN && !pending->probed) {
		inquiry_renew(pending->fs, pending->pid, fuse_req_ctx(pending->req)->uid);
		pending->look_ms = 0;
		pending->probed = true;
	}
	return killed == GUESS_YES;
}

/* The error that ends the wait now, or 0. */
static int verdict(struct pending *pending, uint64_t now_ms)
{
	struct guess_wait wait = {.is_dying = caller_is_dying(pending->pid),
	                          .is_signalled = pending->signalled,
	                          .closes = pending->closes,
	                          .is_overdue = now_ms - pending->since_ms >= FS_DEADLINE_MS};
	wait.is_exiting = !wait.is_dying && now_ms - pending->since_ms >= LOOK_AFTER_MS &&
	                  caller_is_exiting(pending->pid);
	wait.was_killed = wait.is_exiting && !wait.is_overdue && was_killed(pending);
	wait.is_unseen = wait.is_overdue && (pending->pid == 0 || caller_is_hidden(pending->pid));
	return guess_wait(&wait);
}

bool pending_look(struct fs *fs, uint64_t now_ms)
{
	const bool deaf = fs->stalled || fs->leaving;
	uint32_t count = 0, looks = 0;
	for (struct pending *pending = fs->pendings; pending != NULL; pending = fs->pending_next) {
		fs->pending_next = pending->next; /* the end of one wait may end others, as of a lock */
		if (pending->any_signal && !deaf)
			continue;
		count++;
		if (now_ms < pending->look_ms || looks == LOOKS_MAX)
			continue;
		looks++;
		/* The longer the list, the longer the pause, so that its end gets a turn. */
		pending->look_ms = now_ms + (pending->signalled ? 0 : LOOK_AFTER_MS) + fs->pending_count / 2;
		const int error = verdict(pending, now_ms);
		if (error != 0)
			give_up(pending, error);
	}
	fs->pending_count = count;
	return count > 0;
}

static void take_signal(struct pending *pending)
{
	pending->signalled = true;
	pending->look_ms = 0;
	if (pending->any_signal || caller_is_dying(pending->pid))
		give_up(pending, -EINTR);
}

static void interrupted(fuse_req_t req, void *arg)
{
	(void)req;
	take_signal(arg);
}

void pending_start(struct pending *pending, struct fs *fs, fuse_req_t req)
{
	pending->fs = fs;
	pending->req = req;
	pending->pid = fuse_req_ctx(req)->pid;
	pending->signalled = false;
	pending->probed = false;
	pending->since_ms = uv_now(fs->poll.loop);
	pending->look_ms = pending->since_ms + LOOK_AFTER_MS;
	CHAIN_JOIN(fs->pendings, pending, next, place);
	if (!pending->any_signal)
		session_look(fs);
	/* From within fuse_req_interrupt_func, which uses it afterwards, the request could not be answered. */
	if (fuse_req_interrupted(req))
		take_signal(pending);
	else
		fuse_req_interrupt_func(req, interrupted, pending);
}

fuse_req_t pending_end(struct pending *pending)
{
	fuse_req_t req = pending->req;
	pending->req = NULL;
	if (pending->place != NULL && pending->fs->pending_next == pending)
		pending->fs->pending_next = pending->next;
	CHAIN_LEAVE(pending, next, place);
	return req;
}
