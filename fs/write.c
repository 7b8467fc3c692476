/* write: what writes and the ends of lines go by, to the file of their kind or to wait for room. */
#include "fs/private.h"

#include "base/observe/observe.h"
#include "fs/core/raw.h"

#include <errno.h>
#include <fcntl.h>

bool write_is_cut(const struct write *write)
{
	struct fs *fs = fuse_req_userdata(write->req);
	return caller_is_limited_to(&fs->callers, fuse_req_ctx(write->req)->pid,
	                            (uint64_t)write->position + write->size, uv_now(fs->poll.loop));
}

int write_try(struct fs *fs, const struct write *write)
{
	if (write->data == NULL)
		return lines_end(fs, write);
	switch (node_kind(write->node)) {
	case NODE_APPEND:
	case NODE_DUE_FILE:
		return append_write(fs, write);
	case NODE_ONCE_FILE:
		return once_write(fs, write);
	case NODE_LINES:
		return lines_write(fs, write);
	case NODE_BUFFERED:
		return buffered_try(fs, write);
	default:
		return claim_write(fs, write);
	}
}

/* Whether it may wait: a close that failed for a full queue would lose its line. */
static bool waits(const struct write *write)
{
	return write->data == NULL || !(write->file.flags & O_NONBLOCK);
}

static bool leaderless(const struct fs *fs)
{
	struct service_state state;
	service_state(fs->service, &state);
	return state.leader == 0;
}

void write_note_poller(struct fs *fs, const struct fuse_file_info *file)
{
	struct handle *const handle = handle_of(fs, file);
	if (handle != NULL && raw_poller(fs) != 0 && node_appends(handle->kept->node))
		handle->write_poller = raw_poller(fs);
}

void write_wake(struct fs *fs)
{
	timer_stop(&fs->timers, &fs->wakeup);
	for (uint32_t i = 0; i < fs->handle_capacity; i++)
		if (fs->handles[i] != NULL && fs->handles[i]->write_poller != 0)
			raw_wake(fs, fs->handles[i]->write_poller);
}

static void wake_if_led(struct timer *timer)
{
	struct fs *fs = CONTAINER_OF(timer, struct fs, wakeup);
	if (leaderless(fs))
		timer_tick(&fs->timers, timer, wake_if_led);
	else
		write_wake(fs);
}

void write_start(struct fs *fs, const struct write *write)
{
	if (write->data == NULL && !lines_begin_end(fs, write)) {
		reply_error(write->req, 0);
		return;
	}
	/* One after the other: a later write may continue an earlier one's line. And without a leader there is nothing
	 * but to wait for one. */
	const bool lacks_leader = !waits(write) && leaderless(fs), is_behind = defer_has_earlier(fs, write);
	int rc = lacks_leader || is_behind ? -EAGAIN : write_try(fs, write);
	if (rc == -EAGAIN && !waits(write) && !lacks_leader)
		defer_explain(fs, write, !is_behind);
	if (rc == -EMSGSIZE)
		observe_refused_appends(rc, 1);
	if (rc == -EAGAIN && !waits(write) && !timer_is_set(&fs->wakeup))
		timer_tick(&fs->timers, &fs->wakeup, wake_if_led);
	if (rc == -EAGAIN && waits(write))
		defer_start(fs, write);
	else if (rc != 0)
		reply_error(write->req, rc);
}
