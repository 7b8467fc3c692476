/* file: a file of spool/. Its handle keeps the number of its queue, so the next process goes on with it. */
#include "fs/spool/private.h"

#include "base/clock/clock.h"
#include "fs/core/raw.h"
#include "fs/file.h"
#include "fs/spool/views.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#define SECOND_NS UINT64_C(1000000000)
#define SMALL_WRITE_SIZE (64U << 10) /* bytes that a write gets at once, however little memory is left */

/* ---- Handles ---- */

static void attach(struct spool_file *file, struct queue *queue)
{
	file->name->open_count++;
	file->view->log = file->log;
	file->view->name = file->name;
	queues_attach(queue, file);
}

static void close_file(struct spool_file *file, bool is_released)
{
	queues_detach(file, is_released);
	if (file->name != NULL)
		names_close(file->log, file->name);
	if (file->view != NULL)
		views_close(file->handle.fs, file->view, is_released);
	file->name = NULL;
	file->view = NULL;
}

static void finish(struct handle *handle)
{
	close_file((struct spool_file *)handle, false);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct spool_file *const file = (struct spool_file *)handle;
	struct fs *const fs = handle->fs;
	const struct keep_file *const kept = handle->kept;
	(void)bytes, (void)size;
	if (kept->value == 0) { /* a crash has cut its open short */
		handle_destroy(handle);
		return 0;
	}
	/* Without the queue, lines would go where nobody reads them. A new mount ends the file instead. */
	struct queue *const queue = fs->spool.spool != NULL ? queues_find(fs->spool.spool, kept->value) : NULL;
	if (queue == NULL)
		return -EPROTO;
	file->view = views_load(fs, kept, queue->is_shared || handle->opener.uid != (uid_t)queue->user);
	if (file->view == NULL)
		return -ENOMEM;
	const struct spool_name removed = {.number = node_log_number(&fs->keep, file->view->home),
	                                   .uid = handle->opener.uid,
	                                   .gid = handle->opener.gid,
	                                   .mode = 0600,
	                                   .is_removed = true};
	if (folder_find(fs, kept->node, &file->log, &file->name) != 0) {
		file->log = queue->log;
		file->name = names_add(file->log, &removed);
	}
	if (file->name == NULL)
		return -ENOMEM;
	attach(file, queue);
	queue->file.has_failed = queue->file.has_failed || kept->dirty != 0;
	return 0;
}

const struct handle_type handle_spool = {
	.kind = HANDLE_SPOOL, .size = sizeof(struct spool_file), .finish = finish, .load = load};

/* ---- Requests that wait for the disk ---- */

/* The beginning of a larger struct from malloc. It keeps the handle and the queue. */
struct call {
	struct lane_job job;
	struct wait wait;
	const struct directory *dir;
	struct spool_file *file;
	struct queue *queue; /* a thread uses only its `file` */
	int status;
};

static void start_call(struct call *call, struct lane *lane, fuse_req_t req, struct spool_file *file)
{
	call->dir = &file->log->spool->dir;
	call->file = file;
	call->queue = file->queue;
	call->queue->uses++;
	handle_keep(&file->handle);
	wait_for_service(&call->wait, file->handle.fs, req);
	lane_add(lane, &call->job);
}

static void end_call(struct call *call)
{
	queues_drop(call->queue);
	handle_destroy(&call->file->handle);
	free(call);
}

static void refuse_call(struct call *call, fuse_req_t req, const char *action)
{
	char cause[REFUSALS_LINE_SIZE / 2];
	report_failure(call->file->handle.fs->spool.spool, call->queue->file.path, action, call->status);
	(void)snprintf(cause, sizeof cause, "%s in the spool's folder: %s; check the disk of this machine", action,
	               strerror(-call->status));
	reply_refusal_of(req, NULL, call->status == -ENOENT ? -EIO : call->status, cause);
}

/* ---- Opening ---- */

struct opening {
	struct call call;
	struct fuse_file_info info;
	bool creates;
	bool is_first;      /* of the queue's open files */
	int device;         /* for passthrough, if the queue is to be the view's backing file; else -1 */
	const char *action; /* that has failed */
	int32_t backing;
	char folder[DIRECTORY_FOLDER_SIZE];
	char about[DIRECTORY_TEXT_SIZE];
};

/* The kernel keeps the descriptor's file for as long as the id lasts. A writable one would count as a writer. */
static void open_work(struct lane_job *job)
{
	struct opening *const opening = CONTAINER_OF(job, struct opening, call.job);
	const struct directory *const dir = opening->call.dir;
	const struct directory_queue *const file = &opening->call.queue->file;
	int fd = directory_open_queue(dir, file, O_RDONLY);
	int status = 0;
	if (fd >= 0 && opening->is_first) {
		opening->action = "cannot end the last writer's line";
		status = directory_end_line(dir, file);
	} else if (fd == -ENOENT && opening->about[0] != '\0') {
		const int rc = directory_prepare(dir, opening->folder, opening->about);
		fd = rc != 0 ? rc : directory_open_queue(dir, file, O_RDONLY | O_CREAT | O_EXCL);
	}
	opening->call.status = fd < 0 ? fd : status;
	if (fd < 0)
		return;
	opening->backing = opening->device >= 0 && status == 0 ? queues_open_backing(opening->device, fd) : 0;
	close(fd);
}

static bool reply_opened(struct opening *opening, fuse_req_t req)
{
	struct spool_file *const file = opening->call.file;
	struct fs *const fs = file->handle.fs;
	struct fuse_file_info *const info = &opening->info;
	struct stat attr;
	const bool appends = (info->flags & (O_ACCMODE | O_APPEND | O_DSYNC | O_DIRECT)) == (O_WRONLY | O_APPEND);
	struct keep_spool *const kept = &file->handle.kept->spool;
	kept->backing = fs->spool.backing = file->view->backing;
	kept->is_guest = file->view->queue != file->queue->file.number;
	kept->home = file->view->home;
	atomic_signal_fence(memory_order_seq_cst);
	file->handle.kept->value = file->queue->file.number;
	info->fh = handle_number(&file->handle);
	info->direct_io = !appends || kept->is_guest;
	info->noflush = 1;
	folder_stat(fs, file->handle.kept->node, file->name, &attr);
	const bool is_open = opening->creates ? reply_created(req, file->handle.kept->node, &attr, info)
	                                      : reply_open(req, info);
	fs->spool.backing = 0;
	return is_open;
}

static void open_done(struct lane_job *job)
{
	struct opening *const opening = CONTAINER_OF(job, struct opening, call.job);
	struct call *const call = &opening->call;
	fuse_req_t req = wait_end(&call->wait);
	if (opening->is_first)
		call->queue->failure = call->status;
	if (opening->backing > 0) {
		call->file->view->backing = opening->backing;
		call->file->view->queue = call->queue->file.number;
	}
	call->status = call->queue->failure;
	if (call->status != 0)
		refuse_call(call, req, opening->action);
	if (call->status != 0 || req == NULL || !reply_opened(opening, req)) {
		close_file(call->file, true);
		handle_destroy(&call->file->handle);
	}
	end_call(call);
}

bool file_may_open(fuse_req_t req, const struct about *about)
{
	if (about->is_compacted)
		reply_refusal_of(req, NULL, -ENODATA,
		                 "a compacted log accepts only records with a key; write to a file in keys/");
	else if (about->is_denied)
		reply_refusal_of(
			req, NULL, -EACCES,
			"this mount's certificate or token lacks the right 'produce'; grant it, and try again");
	return !about->is_compacted && !about->is_denied;
}

static void start_open(fuse_req_t req, struct spool_file *file, struct queue *queue, struct opening *opening)
{
	struct fs *const fs = file->handle.fs;
	const bool backs = views_wants_backing(file->view, file->handle.opener.uid);
	opening->is_first = queue->handle_count == 0;
	opening->action = "cannot create a file";
	/* Any other open only waits for those before it. */
	opening->call.job = (struct lane_job){.work = opening->is_first || backs ? open_work : NULL, .done = open_done};
	opening->device = backs ? fuse_session_fd(fs->session) : -1;
	memcpy(opening->folder, file->log->folder, sizeof opening->folder);
	if (queue->opens == 0) /* a queue that somebody has removed must not begin again under its old row */
		known_print(&file->log->about, opening->about);
	attach(file, queue);
	start_call(&opening->call, &file->log->spool->calls, req, file);
	look_stir(queue);
}

/* A process that has crashed may have made a handle for this very request, which the kernel never got. */
static void forget_first_try(struct fs *fs)
{
	for (uint32_t i = 0; raw_is_resent(fs) && i < fs->handle_capacity; i++) {
		struct handle *const handle = fs->handles[i];
		if (handle != NULL && handle->type == &handle_spool && handle->kept->spool.request == raw_number(fs)) {
			close_file((struct spool_file *)handle, true);
			handle_destroy(handle);
		}
	}
}

void file_open_name(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info, bool creates)
{
	struct about about;
	struct spool_log *log = NULL;
	struct spool_log *current = NULL;
	struct spool_name *name = NULL;
	forget_first_try(fs);
	int rc = fs->draining ? -ESHUTDOWN : folder_find(fs, node, &log, &name);
	if (rc == 0 && (known_find(fs->spool.spool, log->about.id, &about, &current) != 0 || current != log))
		rc = -ESTALE;
	if (rc != 0) {
		reply_error(req, rc);
		return;
	}
	if (!folder_may_produce(fs, req, &about, log) || !folder_is_owner(req, name) || !file_may_open(req, &about))
		return;
	struct view *const view = views_open(fs, req, node, info->flags);
	if (view == NULL)
		return;
	struct spool_file *const file = handle_create(req, &handle_spool, node, access_caller(req));
	if (file == NULL) {
		views_close(fs, view, true);
		return;
	}
	file->view = view;
	struct opening *const opening = calloc(1, sizeof *opening);
	struct queue *const queue = opening != NULL ? queues_choose(fs, log, name, file->handle.kept->opener) : NULL;
	if (queue == NULL) {
		free(opening);
		handle_destroy(&file->handle);
		reply_error(req, -ENOMEM);
		return;
	}
	file->handle.kept->spool.request = raw_number(fs);
	file->log = log;
	file->name = name;
	opening->info = *info;
	opening->creates = creates;
	start_open(req, file, queue, opening);
}

static void open_file(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info)
{
	file_open_name(fs, req, node, info, false);
}

static void release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *info)
{
	struct spool_file *const file = handle_of(fs, info);
	(void)node;
	reply_error(req, 0);
	file->handle.kept->value = 0; /* the handle may outlast this, for a killed caller's write */
	close_file(file, true);
}

/* ---- Writing and syncing ---- */

struct writing {
	struct call call;
	uint64_t request;
	bool syncs;
	size_t size; /* of the data, and then of what was written; 0 for an fsync */
	char data[];
};

/* The kernel allows one write at a time for a node, with or without passthrough. So if it sends this one again after a
 * crash, all that the queue has gained since the first try is from that try. */
static void write_work(struct lane_job *job)
{
	struct writing *const writing = CONTAINER_OF(job, struct writing, call.job);
	struct keep_spool *const kept = &writing->call.file->handle.kept->spool;
	struct stat attr;
	const int fd = directory_open_queue(writing->call.dir, &writing->call.queue->file, O_WRONLY | O_APPEND);
	writing->call.status = fd < 0 ? fd : fstat(fd, &attr) != 0 ? -errno : 0;
	if (writing->call.status == 0) {
		if (kept->request != writing->request)
			kept->begin = (uint64_t)attr.st_size;
		atomic_signal_fence(memory_order_seq_cst);
		kept->request = writing->request;
		const size_t done = MIN((uint64_t)attr.st_size - kept->begin, writing->size);
		const ssize_t count = write(fd, writing->data + done, writing->size - done);
		writing->call.status = count < 0 && done == 0 ? -errno : 0;
		writing->size = done + (size_t)MAX(count, 0);
	}
	if (fd >= 0)
		close(fd);
}

static void sync_work(struct lane_job *job)
{
	struct call *const call = CONTAINER_OF(job, struct call, job);
	call->status = directory_sync(call->dir, &call->queue->file);
}

static void write_done(struct lane_job *job)
{
	struct writing *const writing = CONTAINER_OF(job, struct writing, call.job);
	struct call *const call = &writing->call;
	if (call->status == 0 && writing->syncs && job->work != sync_work) {
		job->work = sync_work;
		lane_add(&call->file->handle.fs->spool.spool->syncs, job);
		return;
	}
	fuse_req_t req = wait_end(&call->wait);
	call->file->handle.kept->dirty = call->queue->file.has_failed;
	if (call->status != 0)
		refuse_call(call, req, job->work == sync_work ? "cannot sync a file" : "cannot write a file");
	else if (writing->size > 0)
		reply_written_now(req, writing->size);
	else
		reply_error(req, 0);
	if (call->queue->log != NULL)
		look_stir(call->queue);
	end_call(call);
}

/* Starts a write, or with a size of 0 an fsync. */
static void start_writing(struct fs *fs, fuse_req_t req, struct spool_file *file, const char *data, size_t size,
                          bool syncs)
{
	struct writing *const writing = fs->draining ? NULL : malloc(sizeof *writing + size);
	if (writing == NULL) {
		reply_error(req, fs->draining ? -ESHUTDOWN : -ENOMEM);
		return;
	}
	*writing = (struct writing){.call.job = {.work = size > 0 ? write_work : sync_work, .done = write_done},
	                            .request = raw_number(fs),
	                            .syncs = syncs,
	                            .size = size};
	if (size > 0)
		memcpy(writing->data, data, size);
	struct spool *const spool = fs->spool.spool;
	start_call(&writing->call, size > 0 ? &spool->calls : &spool->syncs, req, file);
	wait_charge(&writing->call.wait, POOLS_PARKED_BYTES, file->handle.opener.uid, size);
}

/* Where memory is short the write is, too, since it must neither fail nor wait for the cluster to free some. */
static void write_file(struct fs *fs, const struct write *write)
{
	struct spool_file *const file = handle_of(fs, &write->file);
	const bool fits = write->size <= SMALL_WRITE_SIZE || raw_is_resent(fs) ||
	                  pools_allow(fs, POOLS_PARKED_BYTES, file->handle.opener.uid, write->size);
	start_writing(fs, write->req, file, write->data, fits ? write->size : SMALL_WRITE_SIZE,
	              (write->file.flags & O_DSYNC) != 0);
}

static void end_file(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end)
{
	if (end == DRAFT_SYNCED)
		start_writing(fs, req, handle_of(fs, info), NULL, 0, true);
	else
		reply_error(req, 0);
}

static void read_file(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                      const struct fuse_file_info *info)
{
	(void)size, (void)position;
	if ((info->flags & O_ACCMODE) == O_RDONLY)
		explain_warn(fs, fuse_req_ctx(req)->uid, node, NULL,
		             "a file in spool/ reads as empty; its lines are in the log's 'stream'");
	reply_data(req, NULL, 0);
}

/* ---- Attributes ---- */

static void name_file(const struct fs *fs, uint64_t node, char text[NAME_MAX + 1])
{
	struct spool_log *log;
	struct spool_name *name;
	if (folder_find(fs, node, &log, &name) == 0)
		memcpy(text, name->text, sizeof name->text);
}

static void stat_file(struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct spool_log *log;
	struct spool_name *name;
	struct stat attr;
	if (folder_find(fs, node, &log, &name) != 0) {
		reply_error(req, -ESTALE);
		return;
	}
	folder_stat(fs, node, name, &attr);
	reply_attr(req, node, &attr);
}

/* The kernel has checked who may make each change. A new size has no effect. */
static void set_file(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *wanted, int set,
                     const struct fuse_file_info *info)
{
	struct spool_log *log;
	struct spool_name *name;
	struct stat attr;
	(void)info;
	if (fs->draining || folder_find(fs, node, &log, &name) != 0) {
		reply_error(req, fs->draining ? -ESHUTDOWN : -ESTALE);
		return;
	}
	name->mode = set & FUSE_SET_ATTR_MODE ? wanted->st_mode & 0777 : name->mode;
	name->uid = set & FUSE_SET_ATTR_UID ? wanted->st_uid : name->uid;
	name->gid = set & FUSE_SET_ATTR_GID ? wanted->st_gid : name->gid;
	if (set & FUSE_SET_ATTR_MTIME_NOW)
		name->time_ns = clock_ns(CLOCK_REALTIME);
	else if (set & FUSE_SET_ATTR_MTIME)
		name->time_ns = (uint64_t)MAX(wanted->st_mtim.tv_sec, 0) * SECOND_NS +
		                (uint64_t)wanted->st_mtim.tv_nsec;
	names_save(log, name);
	folder_stat(fs, node, name, &attr);
	folder_reply_later(fs, req, node, &attr);
}

const struct file_ops ops_spool_file = {.skips = FILE_SKIPS_ALL,
                                        .looked_up = views_looked_up,
                                        .forget = views_forget,
                                        .name = name_file,
                                        .attr = stat_file,
                                        .setattr = set_file,
                                        .open = open_file,
                                        .read = read_file,
                                        .write = write_file,
                                        .end = end_file,
                                        .release = release};
