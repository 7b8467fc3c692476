/* pending: requests that wait, and the signals that their callers get meanwhile.
 *
 * The kernel tells of the first signal alone, and then lets its caller do nothing but wait for the answer: not even
 * SIGKILL ends it. So who is to die is answered at once, and who has had another signal is looked at again and again. */
#include "fs/private.h"

#include "base/chain/chain.h"
#include "fs/process.h"

#include <errno.h>

static void give_up(struct pending *pending)
{
	fuse_req_t req = pending->req;
	pending->req = NULL;
	CHAIN_LEAVE(pending, next, place);
	reply_error(req, -EINTR);
	if (pending->gave_up != NULL)
		pending->gave_up(pending);
}

void pending_look(struct fs *fs)
{
	for (struct pending *pending = fs->signalled, *next; pending != NULL; pending = next) {
		next = pending->next;
		if (process_is_dying(pending->pid))
			give_up(pending);
	}
}

static void take_signal(struct pending *pending)
{
	struct fs *fs = pending->fs;
	if (pending->any_signal || process_is_dying(pending->pid)) {
		give_up(pending);
		return;
	}
	CHAIN_JOIN(fs->signalled, pending, next, place);
	session_look(fs);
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
	pending->place = NULL;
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
	CHAIN_LEAVE(pending, next, place);
	return req;
}
