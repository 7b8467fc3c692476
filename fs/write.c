/* write: what writes and the ends of lines go by, to the file of their kind or to wait for room. */
#include "fs/private.h"

#include "base/observe/observe.h"
#include "fs/caller/process.h"
#include "fs/mount/connection.h"

#include <errno.h>
#include <fcntl.h>

/* Asking the kernel takes a tenth of clogd's time for a write. So a process without a limit is believed for a moment; only
 * a shell may set one between two writes, which is a multiple of SHELL_LIMIT then. */
#define UNLIMITED_MS 100u
#define SHELL_LIMIT 512u

bool write_is_cut(const struct write *write)
{
	struct fs *fs = fuse_req_userdata(write->req);
	rlim_t limit;
	const rlim_t end = (rlim_t)write->position + write->size;
	const pid_t pid = fuse_req_ctx(write->req)->pid; /* 0: of another namespace */
	struct write_unlimited *known = &fs->unlimited[(size_t)pid % WRITE_UNLIMITED_COUNT];
	const uint64_t now_ms = uv_now(fs->poll.loop);
	const bool believed = known->pid == pid && now_ms < known->until_ms && end % SHELL_LIMIT != 0;
	if (pid == 0 || believed)
		return false;
	if (!process_file_limit(pid, &limit)) {
		if (!fs->told_hidden && process_is_running(pid)) {
			fs->told_hidden = true;
			observe_event(OBSERVE_WARNING, "process_hidden", OBSERVE_NUMBER("pid", (uint64_t)pid),
			              OBSERVE_TEXT("effect", "cannot read the writer's file size limit (ulimit -f), so "
			                                     "clogd cannot detect records that were cut short by it"));
		}
		limit = RLIM_INFINITY;
	}
	if (limit == RLIM_INFINITY)
		*known = (struct write_unlimited){.pid = pid, .until_ms = now_ms + UNLIMITED_MS};
	return end == limit;
}

int write_try(struct fs *fs, const struct write *write)
{
	if (write->data == NULL)
		return lines_end(fs, write);
	switch (node_kind(write->node)) {
	case NODE_APPEND:
	case NODE_DUE_FILE:
		return append_write(fs, write);
	case NODE_LINES:
		return lines_write(fs, write);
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
	if (handle != NULL && connection_poller(fs) != 0 && node_appends(handle->kept->node))
		handle->write_poller = connection_poller(fs);
}

void write_wake(struct fs *fs)
{
	fs->owes_wakeup = false;
	for (uint32_t i = 0; i < fs->handle_capacity; i++)
		if (fs->handles[i] != NULL && fs->handles[i]->write_poller != 0)
			connection_wake(fs, fs->handles[i]->write_poller);
}

bool write_look(struct fs *fs)
{
	if (fs->owes_wakeup && !leaderless(fs))
		write_wake(fs);
	return fs->owes_wakeup;
}

void write_start(struct fs *fs, const struct write *write)
{
	if (write->data == NULL && !lines_begin_end(fs, write)) {
		reply_error(write->req, 0);
		return;
	}
	/* One after the other: a later write may continue an earlier one's line. And without a leader there is nothing
	 * but to wait for one. */
	bool must_wait = fs->deferred != NULL || (!waits(write) && leaderless(fs));
	int rc = must_wait ? -EAGAIN : write_try(fs, write);
	if (rc == -EMSGSIZE)
		observe_refused_appends(rc, 1);
	if (rc == -EAGAIN && !waits(write)) {
		fs->owes_wakeup = true;
		session_look(fs);
	}
	if (rc == -EAGAIN && waits(write))
		defer_start(fs, write);
	else if (rc != 0)
		reply_error(write->req, rc);
}
