#include "fs/jobs/job_source.h"

#include "base/chain/chain.h"
#include "fs/files/readers.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

struct keep_job *job_kept(const struct job *job)
{
	return &job->handle.kept->job;
}

void job_path(const struct job *job, char path[static FS_PATH_SIZE])
{
	logs_path(job->handle.fs, job->handle.kept->node, path);
}

/* ---- The service ---- */

static void log_changed(void *job)
{
	job_changed(job);
}

void job_watch(struct job *job)
{
	struct fs *fs = job->handle.fs;
	if (!job->watching)
		service_watch_log(fs->service, &job->watch, node_log(&fs->keep, job->handle.kept->node), log_changed,
		                  job);
	job->watching = true;
}

static int end_read(struct job *job)
{
	const int rc = job->on_read(job);
	job->on_read = NULL;
	service_read_end(job->handle.fs->service, &job->read);
	return rc;
}

static void read_answered(struct service_read *read, void *arg)
{
	struct job *job = arg;
	(void)read;
	wait_end(&job->reading);
	job->error = end_read(job);
	job_changed(job);
	job->error = 0;
	handle_destroy(&job->handle);
}

int job_ask(struct job *job, struct service_read read, int (*on_read)(struct job *job))
{
	struct fs *fs = job->handle.fs;
	if (job->on_read != NULL || fs->leaving)
		return JOB_BUSY;
	if (job->error != 0)
		return job->error;
	job->read = read;
	job->read.log = node_log(&fs->keep, job->handle.kept->node);
	job->read.user = access_user(fs, job->handle.opener.uid);
	const int rc = service_read(fs->service, &job->read, read_answered, job);
	if (rc < 0)
		return rc;
	job->on_read = on_read;
	if (rc == SERVICE_DONE)
		return end_read(job);
	handle_keep(&job->handle);
	wait_for_service(&job->reading, fs, NULL);
	return JOB_BUSY;
}

/* ---- The cached bytes ---- */

void job_drop_copy(struct job *job)
{
	if (job->bytes == NULL)
		return;
	free(job->bytes);
	job->bytes = NULL;
	job->bytes_size = 0;
	job->attributes = (struct service_bytes){0};
	service_share_hold(&job->share, 0);
}

static bool evict_copy(void *arg)
{
	struct job *job = arg;
	if (job->on_read == NULL || job->read.kind != SERVICE_STREAM)
		job_drop_copy(job);
	return job->bytes == NULL;
}

/* ---- Openings ---- */

/* Releases the file's records and its node. The struct lives on while a read from the service is under way. */
static void stop(struct job *job)
{
	job->source->end(job);
	job_link_leave(job);
	if (job->watching)
		service_unwatch(job->handle.fs->service, &job->watch);
	job->watching = false;
}

void job_finish(struct handle *handle)
{
	struct job *job = (struct job *)handle;
	if (job->source != NULL)
		stop(job);
	for (struct job_opening *opening; (opening = job->openings) != NULL;) {
		CHAIN_LEAVE(opening, next, place);
		opening->job = NULL;
	}
	job_drop_copy(job);
	job_callers_finish(job);
}

static void finish_opening(struct handle *handle)
{
	struct job_opening *opening = (struct job_opening *)handle;
	struct job *job = opening->job;
	CHAIN_LEAVE(opening, next, place);
	/* When the mount ends, handles are freed in any order, and the state for the next process must not change. */
	if (job == NULL || job->openings != NULL || handle->fs->closing)
		return;
	job_kept(job)->flags |= JOB_OVER;
	stop(job);
	job_changed(job);
	handle_destroy(&job->handle);
}

const struct handle_type handle_job_opening = {
	.kind = HANDLE_JOB_OPENING, .size = sizeof(struct job_opening), .finish = finish_opening};

static void join(struct job_opening *opening, struct job *job)
{
	const struct keep_shift *kept = &opening->handle.kept->shift;
	opening->shift = (struct service_shift){.size = kept->size, .begin = kept->begin, .end = kept->end};
	opening->job = job;
	CHAIN_JOIN(job->openings, opening, next, place);
}

static int enter(struct job *job)
{
	static const struct service_share_ops share_ops = {.evict = evict_copy};
	service_share_init(&job->share, job->handle.fs->service, SERVICE_COPIES, &share_ops, job);
	TAILQ_INIT(&job->waits);
	job->source = job->handle.type == &handle_take_job ? &job_take_source : &job_pending_source;
	return job_link_enter(job);
}

/* Creates the state of a newly opened take or pending file. On failure, answers the request and returns NULL. */
static struct job *create(struct fs *fs, fuse_req_t req, uint64_t node, int flags)
{
	const bool is_take = node_kind(node) == NODE_TAKE_JOB;
	const struct auth_principal opener = access_caller(req);
	struct service_log log;
	int rc = logs_of(fs, node, &log) != 0 ? -ESTALE : is_take ? access_take(fs, opener, node) : 0;
	if (rc == 0)
		rc = pools_check(fs, POOLS_JOBS, opener.uid, 1);
	if (rc != 0) {
		reply_error(req, rc);
		return NULL;
	}
	struct job *job = handle_create(req, is_take ? &handle_take_job : &handle_pending_job, node, opener);
	if (job == NULL)
		return NULL;
	job->handle.kept->pid = (uint32_t)caller_process(fuse_req_ctx(req)->pid);
	job_kept(job)->end = log.next_offset;
	readers_warn_of_kept(fs, node, opener.uid);
	job_kept(job)->flags = flags & O_NONBLOCK ? JOB_NONBLOCKING : 0;
	rc = enter(job);
	if (rc != 0) {
		handle_destroy(&job->handle);
		reply_error(req, rc);
		return NULL;
	}
	return job;
}

/* Whether an open of a node that is in use comes through /proc, as for /dev/stdin, and so shares its records. A new
 * worker may also come by the node's name, if it has resolved the link itself. So a read-write open first gets ESTALE:
 * the kernel retries once, and only an open by name then gets another node. */
static bool reopens(struct job *job, fuse_req_t req, uint64_t node, int flags)
{
	const pid_t caller = fuse_req_ctx(req)->pid + 1;
	if (job->handle.kept->node != node)
		return false;
	if ((flags & O_ACCMODE) != O_RDWR)
		return true;
	const bool again = job->reopener == caller && !(job_kept(job)->flags & JOB_DONE);
	job->reopener = again ? 0 : caller;
	return again;
}

bool job_is_open(const struct fs *fs, uint64_t node)
{
	return job_link_user(fs, node) != NULL;
}

void job_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct job *job = job_link_user(fs, node);
	const bool joins = job != NULL;
	if (joins && !reopens(job, req, node, file->flags)) {
		reply_error(req, -ESTALE);
		return;
	}
	if (!joins && (job = create(fs, req, node, file->flags)) == NULL)
		return;
	struct job_opening *opening = handle_create(req, &handle_job_opening, node, access_caller(req));
	if (opening == NULL) {
		if (!joins)
			handle_destroy(&job->handle);
		return;
	}
	join(opening, job);
	/* Only a read-only reopen of take is cached, for shared mmap(2): cached reads hide a program's progress. */
	job_doubt_note_open(opening, req, file->flags);
	file->direct_io = !opening->cached;
	job->raised = job->raised && !(file->flags & O_TRUNC);
	file->noflush = joins || node_kind(node) != NODE_TAKE_JOB || !job_callers_open(job);
	if (!joins && node_kind(node) == NODE_PENDING_JOB)
		job->source->prepare(job, false); /* starts to acquire the reader */
	handle_open(req, file, &opening->handle);
}

void job_flush(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file)
{
	const struct job_opening *opening = handle_of(fs, file);
	job_doubt_note_request(opening->job, req);
	if (opening->job->source == &job_take_source)
		job_callers_closed(opening->job, fuse_req_ctx(req)->pid);
	reply_error(req, 0);
}

void job_resume(struct fs *fs)
{
	for (uint32_t i = 0; i < fs->handle_capacity; i++) {
		struct handle *handle = fs->handles[i];
		const bool is_job = handle != NULL &&
		                    (handle->type == &handle_take_job || handle->type == &handle_pending_job);
		if (is_job && ((handle->kept->job.flags & JOB_OVER) || enter((struct job *)handle) != 0))
			handle_destroy(handle);
	}
	for (uint32_t i = 0; i < fs->handle_capacity; i++) {
		struct handle *handle = fs->handles[i];
		if (handle == NULL || handle->type != &handle_job_opening)
			continue;
		if (job_link_user(fs, handle->kept->node) != NULL)
			join((struct job_opening *)handle, job_link_user(fs, handle->kept->node));
		else
			handle_destroy(handle);
	}
	uint32_t slot = 0;
	for (struct job *job; (job = job_link_next(fs, &slot)) != NULL;) {
		if (job->openings == NULL)
			handle_destroy(&job->handle);
		else
			job_changed(job);
	}
}

void job_drain(struct fs *fs)
{
	uint32_t slot = 0;
	for (struct job *job; (job = job_link_next(fs, &slot)) != NULL;)
		job_changed(job);
}
