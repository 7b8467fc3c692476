#include "fs/core/raw.h"

#include "fs/mount/handshake.h"

#include <linux/fuse.h>
#include <string.h>
#include <unistd.h>

#define RESENT (UINT64_C(1) << 63) /* marks the number of a request that is sent again. Older headers lack it */

static const struct fuse_in_header *head_of(const struct fs *fs)
{
	return fs->at_hand;
}

void raw_serve(struct fs *fs, const struct fuse_buf *request)
{
	const void *const outer = fs->at_hand;
	fs->at_hand = request->mem;
	fs->current = (struct current){head_of(fs)->nodeid, head_of(fs)->opcode, head_of(fs)->uid};
	fs->explain.denial[0] = '\0';
	if (head_of(fs)->opcode == FUSE_SETLK || head_of(fs)->opcode == FUSE_SETLKW)
		handshake_note_flock(fs);
	fuse_session_process_buf(fs->session, request);
	fs->at_hand = outer;
	fs->current.name = NULL;
}

void raw_restore_file(struct fs *fs)
{
	((struct fuse_setattr_in *)(head_of(fs) + 1))->valid |= FATTR_FH;
}

void raw_interrupt(struct fs *fs, uint64_t number)
{
	struct {
		struct fuse_in_header head;
		struct fuse_interrupt_in body;
	} signal = {{.len = sizeof signal, .opcode = FUSE_INTERRUPT, .unique = number | 1}, {.unique = number}};
	raw_serve(fs, &(struct fuse_buf){.mem = &signal, .size = sizeof signal});
}

uint64_t raw_node(fuse_req_t req)
{
	const struct fs *const fs = fuse_req_userdata(req);
	return fs->current.uid == fuse_req_ctx(req)->uid ? fs->current.node : 0;
}

size_t raw_size(const struct fs *fs)
{
	return head_of(fs)->len;
}

uint64_t raw_number(const struct fs *fs)
{
	return head_of(fs)->unique | RESENT;
}

bool raw_is_resent(const struct fs *fs)
{
	return (head_of(fs)->unique & RESENT) != 0;
}

uint64_t raw_poller(const struct fs *fs)
{
	struct fuse_poll_in poll;
	memcpy(&poll, head_of(fs) + 1, sizeof poll);
	return poll.flags & FUSE_POLL_SCHEDULE_NOTIFY ? poll.kh : 0;
}

bool raw_wake(const struct fs *fs, uint64_t poller)
{
	const struct {
		struct fuse_out_header header;
		struct fuse_notify_poll_wakeup_out wakeup;
	} notice = {.header = {.len = sizeof notice, .error = FUSE_NOTIFY_POLL}, .wakeup = {.kh = poller}};
	return write(fuse_session_fd(fs->session), &notice, sizeof notice) == (ssize_t)sizeof notice;
}
