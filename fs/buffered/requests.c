#include "fs/buffered/private.h"

#include "fs/core/raw.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>

/* The handle's value. For `lines` that is the lock owner whose close ends the piece, so 0.6.0 ends it at the last close
 * as well. It replaces the value at its first write. */
#define SERVED_AS_BUFFERED UINT64_C(0x6275666665726564)

#define CRASHED "the process that served the mount has crashed"
#define NOT_ROTATED "the rename had no effect, because a log needs no rotation; set its 'retention' to limit its size"

static uint64_t now_of(const struct fs *fs)
{
	return uv_now(fs->timers.loop);
}

/* ---- The handle ---- */

static void begin(struct buffered *file)
{
	TAILQ_INIT(&file->waiters);
	file->charge = (struct pools_charge){.kind = POOLS_BUFFERED_BYTES, .uid = file->handle.opener.uid};
	file->piece_charge = (struct pools_charge){.kind = POOLS_PIECE_BYTES, .uid = file->handle.opener.uid};
	file->handle.kept->value = SERVED_AS_BUFFERED;
}

static void finish(struct handle *handle)
{
	struct buffered *const file = (struct buffered *)handle;
	if (file->is_queued) { /* only if the take-over of a mount fails */
		backlog_remove(file);
		wait_end(&file->hold);
	}
	timer_stop(&handle->fs->timers, &file->late);
	pools_set(handle->fs, &file->charge, 0);
	pools_set(handle->fs, &file->piece_charge, 0);
	line_queue_clear(&file->queue);
	closers_trim(&file->closers, UINT64_MAX);
}

static int save(struct handle *handle)
{
	const struct buffered *const file = (const struct buffered *)handle;
	const struct keep_lines saved = {.dropping = file->skips_rest};
	const int rc = handle_add(handle, &saved, sizeof saved);
	return rc != 0 ? rc : handle_add(handle, file->queue.piece.data, file->queue.piece.size);
}

static int load_saved(struct buffered *file, const char *bytes, size_t size)
{
	struct keep_lines saved;
	if (size < sizeof saved || size - sizeof saved > SERVICE_RECORD_SIZE_MAX)
		return -EPROTO;
	memcpy(&saved, bytes, sizeof saved);
	file->skips_rest = saved.dropping != 0;
	return size == sizeof saved ? 0
	                            : line_queue_add(&file->queue, bytes + sizeof saved, size - sizeof saved,
	                                             now_of(file->handle.fs));
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct buffered *const file = (struct buffered *)handle;
	const struct keep_file before = *handle->kept;
	const bool was_buffered = before.value == SERVED_AS_BUFFERED;
	int rc = 0;
	begin(file);
	if (bytes != NULL) {
		rc = load_saved(file, bytes, size);
	} else {
		file->repeats_writes = was_buffered && !before.buffered.is_denied;
		file->skips_rest = was_buffered ? before.buffered.is_mid_line : before.dirty != 0;
		if (before.dirty != 0)
			sender_lose(file, was_buffered ? before.buffered.lines : 1, CRASHED);
	}
	sender_note(file);
	sender_plan(file);
	return rc;
}

const struct handle_type handle_buffered = {.kind = HANDLE_LINES,
                                            .only = NODE_BUFFERED,
                                            .size = sizeof(struct buffered),
                                            .finish = finish,
                                            .save = save,
                                            .load = load};

static struct buffered *buffered_at(const struct fs *fs, uint32_t number)
{
	struct handle *const handle = fs->handles[number];
	return handle != NULL && handle->type == &handle_buffered ? (struct buffered *)handle : NULL;
}

void buffered_resume(struct fs *fs)
{
	/* After a crash: the kernel does not release these again. */
	for (uint32_t number = 0; number < fs->handle_capacity; number++)
		if (buffered_at(fs, number) != NULL && fs->handles[number]->kept->buffered.is_released)
			handle_destroy(fs->handles[number]);
}

static void open_now(fuse_req_t req, uint64_t node, struct fuse_file_info *info, struct auth_principal opener)
{
	struct buffered *const file = handle_create(req, &handle_buffered, node, opener);
	if (file == NULL)
		return;
	begin(file);
	info->direct_io = 1;
	handle_open(req, info, &file->handle);
}

void buffered_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info)
{
	trial_open(fs, req, node, info, open_now);
}

/* ---- Writes ---- */

/* The error for a write that waiting cannot help, or 0. */
static int obstacle_of(struct fs *fs, const struct write *write)
{
	struct service_log log;
	const int rc = fs->draining ? -ESHUTDOWN : logs_of(fs, write->node, &log);
	if (rc != 0)
		return rc;
	/* A member knows at once when a log reaches its cap or has room again. A client's copy may be outdated. */
	if (!fs->is_client && (log.compact || service_log_refuses(&log, write->size)))
		return log.compact ? -ENODATA : -EDQUOT;
	const int kept = backlog_refusal(fs, log.id);
	return kept == -EDQUOT && !fs->is_client ? 0 : kept;
}

static bool fits_window(const struct buffered *file, const struct write *write)
{
	return line_queue_size(&file->queue) + file->queue.piece.size + write->size <= BUFFERED_WINDOW_SIZE;
}

/* Returns 0 if the pool has room for the piece that the write leaves. */
static int check_piece(struct buffered *file, const struct write *write)
{
	const char *const newline = memrchr(write->data, '\n', write->size);
	const size_t before = file->queue.piece.size;
	const size_t after = newline != NULL ? write->size - (size_t)(newline + 1 - write->data) : before + write->size;
	return after > before ? pools_check(file->handle.fs, POOLS_PIECE_BYTES, file->charge.uid, after - before) : 0;
}

static int accept_bytes(struct buffered *file, const struct write *write)
{
	const char *const newline = file->skips_rest ? memchr(write->data, '\n', write->size) : NULL;
	const size_t skipped = newline != NULL    ? (size_t)(newline + 1 - write->data)
	                       : file->skips_rest ? write->size
	                                          : 0;
	if (skipped < write->size &&
	    line_queue_add(&file->queue, write->data + skipped, write->size - skipped, now_of(file->handle.fs)) != 0)
		return -ENOMEM;
	file->skips_rest = file->skips_rest && newline == NULL;
	closers_wrote(&file->closers, write->file.lock_owner, file->queue.end + file->queue.piece.size);
	return 0;
}

/* Ends the piece, or reports it as lost. */
static void end_piece(struct buffered *file)
{
	if (line_queue_end(&file->queue, now_of(file->handle.fs)) != 0) {
		sender_lose(file, 1, submit_reason(-ENOMEM));
		buffer_finish(&file->queue.piece);
		file->skips_rest = true;
	}
	sender_note(file);
}

int buffered_try(struct fs *fs, const struct write *write)
{
	struct buffered *const file = handle_of(fs, &write->file);
	int rc = obstacle_of(fs, write);
	if (rc != 0) {
		submit_explain(fs, &file->handle, rc);
		return rc;
	}
	if (!fits_window(file, write))
		return -EAGAIN;
	if (!pools_allow(fs, POOLS_BUFFERED_BYTES, file->charge.uid, file->queue.piece.size + write->size)) {
		sender_offer_room(fs);
		return -EAGAIN;
	}
	rc = check_piece(file, write);
	if (rc == 0)
		rc = accept_bytes(file, write);
	if (rc != 0)
		return rc;
	/* O_SYNC is a write and an fsync. But the kernel may have cut a write that is larger than a record. */
	const bool syncs = (write->file.flags & O_DSYNC) != 0;
	if (syncs && write->size <= SERVICE_RECORD_SIZE_MAX && line_queue_end(&file->queue, now_of(fs)) != 0)
		rc = -ETIMEDOUT;
	sender_note(file);
	if (rc == 0 && (syncs || file->handle.kept->buffered.is_denied)) {
		sender_await(file, write->req, &(struct awaited){.position = file->queue.end, .size = write->size});
		return 0;
	}
	if (rc == 0)
		reply_written_now(write->req, write->size);
	sender_plan(file);
	return rc;
}

void buffered_write(struct fs *fs, const struct write *write)
{
	const struct buffered *const file = handle_of(fs, &write->file);
	/* By rule 2, a crashed process has appended nothing of a write that it had not answered. */
	const bool may_repeat = file->repeats_writes && !(write->file.flags & O_DSYNC);
	const int rc = raw_is_resent(fs) && !may_repeat ? -ETIMEDOUT : buffered_try(fs, write);
	if (rc == -EAGAIN && fits_window(file, write))
		handle_explain(&file->handle, pools_refuse(fs, POOLS_BUFFERED_BYTES, file->charge.uid));
	if (rc == -EAGAIN)
		defer_start(fs, write);
	else if (rc != 0)
		reply_error(write->req, rc);
}

/* ---- fsync and close ---- */

void buffered_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end)
{
	struct buffered *const file = handle_of(fs, info);
	struct awaited awaited = {.closes = true, .closer = info->lock_owner};
	bool gave_up = false;
	if (end != DRAFT_CLOSED) {
		end_piece(file);
		syncs_await(file, req);
		return;
	}
	const uint64_t written = closers_end(&file->closers, awaited.closer, fuse_req_ctx(req)->pid, &gave_up);
	awaited.position = MIN(file->queue.end, written);
	if (gave_up && awaited.position > file->queue.begin) {
		closers_failed(&file->closers, awaited.closer);
		reply_error(req, -ETIMEDOUT);
	} else {
		sender_await(file, req, &awaited);
	}
}

static void end_late(struct timer *timer)
{
	struct buffered *const file = CONTAINER_OF(timer, struct buffered, late);
	late_end(file->handle.fs, &file->handle.late);
}

/* The kernel tells which close was the last only after that has returned. So the piece is a late change (late.h), but
 * for a limited time: it has no deadline of its own. */
void buffered_release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *info)
{
	struct buffered *const file = handle_of(fs, info);
	file->handle.kept->buffered.is_released = true;
	if (file->queue.piece.size > 0) {
		late_begin(fs, &file->handle.late, file->handle.opener.uid, node_log(&fs->keep, node));
		timer_set(&fs->timers, &file->late, now_of(fs) + LATE_READ_MS, end_late);
	}
	end_piece(file);
	sender_hurry(file);
	reply_error(req, 0);
}

void buffered_end_all(struct fs *fs)
{
	for (uint32_t number = 0; number < fs->handle_capacity; number++) {
		struct buffered *const file = buffered_at(fs, number);
		if (file == NULL)
			continue;
		end_piece(file);
		sender_plan(file);
	}
}

/* ---- Rotation ---- */

/* The kernel then takes the file's node for the new name, but looks both names up again at their next use. */
void buffered_rename(struct fs *fs, fuse_req_t req, uint64_t folder, const char *to)
{
	char path[FS_PATH_SIZE];
	const uint64_t node = node_in(node_log(&fs->keep, folder), NODE_BUFFERED, 0);
	if (node_find(NODE_LOG, to) != NODE_NONE || alias_find(to) != 0) {
		reply_refusal(req, -EPERM, "cannot replace another file of the log; rotate to an unused name");
		return;
	}
	logs_path(fs, node, path);
	refusals_warn(&fs->refusals, fuse_req_ctx(req)->uid, node, path, NOT_ROTATED);
	reply_error(req, 0);
}
