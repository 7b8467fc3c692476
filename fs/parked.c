#include "fs/parked.h"

#include "fs/mount/connection.h"

#include <errno.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>

static const struct fuse_in_header *head_of(const void *request)
{
	return request;
}

bool parked_has_room(const struct fs *fs)
{
	return fs->parked_size + head_of(fs->at_hand)->len <= PARKED_SIZE_MAX;
}

void *parked_create(const struct fs *fs, size_t size)
{
	struct parked *const parked = calloc(1, size + head_of(fs->at_hand)->len);
	if (parked != NULL)
		parked->request = memcpy((char *)parked + size, fs->at_hand, head_of(fs->at_hand)->len);
	return parked;
}

void parked_start(struct parked *parked, struct fs *fs, fuse_req_t req)
{
	TAILQ_INSERT_TAIL(&fs->parked, parked, link);
	fs->parked_size += head_of(parked->request)->len;
	parked->pending.closes = head_of(parked->request)->opcode == FUSE_FLUSH;
	session_wait(fs);
	session_look(fs);
	pending_start(&parked->pending, fs, req);
}

bool parked_was(const struct fs *fs)
{
	return fs->unparked != NULL && fs->at_hand == fs->unparked->request;
}

/* The kernel reports a signal only once, and libfuse has noted it in the request that the copy replaces. */
static void repeat_signal(struct fs *fs, uint64_t number)
{
	struct {
		struct fuse_in_header head;
		struct fuse_interrupt_in body;
	} signal = {{.len = sizeof signal, .opcode = FUSE_INTERRUPT, .unique = number | 1}, {.unique = number}};
	connection_serve(fs, &(struct fuse_buf){.mem = &signal, .size = sizeof signal});
}

static void unpark(struct fs *fs, struct parked *parked, enum parked_turn turn)
{
	const struct fuse_buf request = {.mem = parked->request, .size = head_of(parked->request)->len};
	fuse_req_t req = pending_end(&parked->pending);
	TAILQ_REMOVE(&fs->parked, parked, link);
	fs->parked_size -= request.size;
	free(fs->unparked);
	fs->unparked = parked;
	if (req == NULL || turn == PARKED_TIMED_OUT) {
		reply_error(req, -EHOSTUNREACH);
	} else {
		const bool is_signalled = fuse_req_interrupted(req);
		fuse_reply_none(req); /* the kernel gets its answer from the copy */
		if (is_signalled)
			repeat_signal(fs, head_of(request.mem)->unique);
		(turn == PARKED_GOES_ON ? connection_serve : connection_process)(fs, &request);
	}
	session_answered(fs);
}

bool parked_look(struct fs *fs, uint64_t now_ms)
{
	for (struct parked *parked = TAILQ_FIRST(&fs->parked), *next; parked != NULL && !fs->stalled; parked = next) {
		next = TAILQ_NEXT(parked, link);
		const enum parked_turn turn = parked->turn(parked, now_ms);
		if (turn != PARKED_WAITS)
			unpark(fs, parked, turn);
	}
	return !TAILQ_EMPTY(&fs->parked);
}
