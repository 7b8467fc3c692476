#include "fs/jobs/job_source.h"

#include "base/observe/observe.h"
#include "fs/caller/splicing.h"
#include "fs/core/raw.h"
#include "fs/files/xattr.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* The sizes shown for a take or pending node that is not open. sendfile(2) and splice(2) trust the last size that the
 * kernel has seen, so it must be at least any real size, or they would stop early. */
#define IDLE_TAKE_SIZE SERVICE_RECORD_SIZE_MAX
#define IDLE_PENDING_SIZE JOB_FAR_SIZE
/* In keep_file.value: several threads have asked for the size. Otherwise it is 1 + the one that has, or 0. */
#define SEVERAL UINT64_MAX
#define XATTR_NAME_POSITION                                                                                            \
	(sizeof(struct fuse_in_header) + sizeof(struct fuse_getxattr_in)) /* in a getxattr request */
#define XATTR_OFFSET "user.clog.offset"
#define XATTR_ATTEMPT "user.clog.attempt"

static const char take_names[] = XATTR_OFFSET "\0" XATTR_ATTEMPT;

enum purpose { READ, ATTR, OFFSET, ATTEMPT, ATTRIBUTE, LIST, OK, OK_LINES, WORKING, DECLINE, TOUCH };

struct job_wait {
	struct wait wait;
	struct job *job;
	enum purpose purpose;
	struct job_opening *opening; /* the opening whose position moves; NULL for a page cache read */
	struct job_opening *sizing;  /* the opening of a call that depends on the kernel's size, or NULL */
	uint64_t position;           /* in the records' bytes: to read from, or to acknowledge up to */
	uint64_t file_position;      /* where a write took place in the records' bytes */
	size_t size;                 /* of a read or a write, or of the buffer for an extended attribute */
	bool nonblocking;
};

static struct job_wait *owner_of(struct wait *wait)
{
	return wait != NULL ? CONTAINER_OF(wait, struct job_wait, wait) : NULL;
}

static bool is_write(const struct job_wait *wait)
{
	return wait->purpose == OK || wait->purpose == OK_LINES || wait->purpose == WORKING ||
	       wait->purpose == DECLINE || wait->purpose == TOUCH;
}

/* Saves a changed shift for a hand-over, and passes its doubt on to the run. */
static void keep_shift(struct job_opening *opening)
{
	const struct service_shift *shift = &opening->shift;
	opening->handle.kept->shift = (struct keep_shift){
		.begin = shift->begin, .end = shift->end, .size = shift->size};
	if (shift->doubted)
		job_doubt(opening->job);
}

/* ---- Answering ---- */

/* Frees a wait. Returns the request to answer. */
static fuse_req_t end(struct job_wait *wait)
{
	fuse_req_t req = wait_end(&wait->wait);
	free(wait);
	return req;
}

static void reply_size(const struct fs *fs, fuse_req_t req, uint64_t node, uint64_t size)
{
	struct job *const job = job_link_user(fs, node);
	struct service_state state;
	struct stat attr;
	service_state(fs->service, &state);
	tree_attr_begin(fs, node, state.start_ns, &attr);
	attr.st_size = (off_t)size;
	if (job != NULL)
		job->raised = false;
	attr.st_blocks = job != NULL ? (blkcnt_t)((size + 511) / 512) : 0;
	reply_attr(req, node, &attr);
}

static int answer_read(struct job_wait *wait)
{
	struct job *job = wait->job;
	struct keep_job *kept = job_kept(job);
	struct service_shift *shift = wait->opening != NULL ? &wait->opening->shift : NULL;
	const uint64_t position = MIN(wait->position, kept->size);
	const size_t size = MIN(wait->size, kept->size - position);
	const int rc = job->source->fill(job, position, size);
	if (rc != 0)
		return rc;
	if (!(kept->flags & JOB_READ))
		job_callers_read(job, fuse_req_ctx(wait->wait.req)->pid);
	kept->flags |= JOB_READ;
	kept->furthest = size > 0 ? MAX(kept->furthest, position + size) : kept->furthest;
	if (shift != NULL) {
		shift->end = MAX(shift->end, position + size + shift->size);
		keep_shift(wait->opening);
	} else {
		job->raised = false; /* a short read for the page cache sets the size */
	}
	reply_data(end(wait), size > 0 ? job->bytes + (position - job->bytes_position) : NULL, size);
	return 0;
}

static void note_sizer(struct job *job, pid_t caller)
{
	struct keep_file *kept = job->handle.kept;
	const uint64_t value = (uint64_t)caller + 1;
	/* Ignore a shell that waits with `[ -f /dev/stdin ]`: that must not count as a read by its next handler. */
	if (caller != (pid_t)kept->pid || !(kept->job.flags & JOB_OPENER_CLOSED) || kept->job.size == 0)
		kept->value = kept->value == 0 || kept->value == value ? value : SEVERAL;
	job_callers_sized(job, caller);
}

/* Answers a read, stat or xattr request and returns 0. Or leaves it, and returns an error, JOB_BUSY or JOB_IDLE. */
static int answer(struct job_wait *wait)
{
	struct job *job = wait->job;
	struct keep_job *kept = job_kept(job);
	char text[24];
	int rc = job->source->prepare(job, wait->nonblocking);
	if (rc != 0)
		return rc == JOB_IDLE && wait->nonblocking ? -EAGAIN : rc;
	kept->flags |= JOB_SHOWN;
	if (wait->sizing != NULL)
		job_doubt_note_read(wait->sizing, wait->wait.req);
	if (wait->purpose == READ)
		return answer_read(wait);
	if (wait->purpose == ATTR) {
		note_sizer(job, fuse_req_ctx(wait->wait.req)->pid);
		reply_size(job->handle.fs, end(wait), job->handle.kept->node, kept->size);
		return 0;
	}
	const size_t room = wait->size;
	if (wait->purpose == LIST || wait->purpose == ATTRIBUTE) {
		rc = job->bytes == NULL ? job->source->fill(job, 0, 1) : 0; /* any read brings the attributes */
		if (rc != 0)
			return rc;
		const char *const name = wait->wait.copy + XATTR_NAME_POSITION;
		const fuse_req_t req = wait_take(&wait->wait);
		if (wait->purpose == LIST)
			xattr_reply_list(req, (struct service_bytes){take_names, sizeof take_names}, job->attributes,
			                 room);
		else
			xattr_reply(req, job->attributes, name, room);
		end(wait);
		return 0;
	}
	rc = snprintf(text, sizeof text, "%" PRIu64, wait->purpose == OFFSET ? kept->offset : kept->attempt);
	reply_xattr(end(wait), text, (size_t)rc, room);
	return 0;
}

#define AHEAD                                                                                                          \
	"write 'ok 1' after each line: a plain 'ok' also acknowledges lines that the program has buffered but not "    \
	"processed, so a crash could skip them"

/* Records how far `ok` has reached. A bare `ok` for no record after one for many reveals read-ahead, so warn then. */
static void note_ok(const struct job_wait *wait)
{
	const struct handle *handle = &wait->job->handle;
	struct keep_job *kept = job_kept(wait->job);
	char path[FS_PATH_SIZE];
	if (wait->purpose == OK_LINES)
		kept->flags &= ~(uint32_t)JOB_MANY;
	if (wait->position <= handle->kept->counted && (kept->flags & (JOB_MANY | JOB_WARNED)) == JOB_MANY) {
		kept->flags |= JOB_WARNED;
		job_path(wait->job, path);
		observe_event(OBSERVE_WARNING, "acknowledged_ahead", OBSERVE_TEXT("file", path),
		              OBSERVE_NUMBER("pid", handle->kept->pid), OBSERVE_TEXT("advice", AHEAD));
		explain_warn(handle->fs, handle->opener.uid, handle->kept->node, NULL, AHEAD);
	}
	handle->kept->counted = MAX(handle->kept->counted, wait->position);
}

static void accept_write(fuse_req_t req, const struct job_wait *wait)
{
	service_shift_add(&wait->opening->shift, wait->file_position, wait->size);
	keep_shift(wait->opening);
	reply_written(req, wait->size);
	job_doubt_note_answer(wait->opening);
}

static int answer_write(struct job_wait *wait)
{
	struct job *job = wait->job;
	int rc = wait->purpose == OK_LINES ? job->source->count(job) : 0;
	if (wait->purpose == OK_LINES)
		wait->position = job->tally.position;
	if (wait->purpose == DECLINE)
		rc = job->source->decline(job);
	else if (wait->purpose == WORKING || wait->purpose == TOUCH)
		rc = job->source->working(job);
	else if (rc == 0)
		rc = job->source->ok(job, wait->position);
	if (rc != 0)
		return rc;
	if (wait->purpose == TOUCH) {
		reply_size(job->handle.fs, end(wait), job->handle.kept->node, job_kept(job)->size);
		return 0;
	}
	accept_write(wait_end(&wait->wait), wait);
	/* Record progress only after the reply: a program that sees none, as after a crash, may repeat its `ok N`. */
	if (wait->purpose != WORKING && job->source->count != NULL)
		note_ok(wait);
	end(wait);
	return 0;
}

static void refuse(struct job_wait *wait, int error)
{
	const struct handle *handle = &wait->job->handle;
	const size_t room = wait->size;
	/* Few programs expect fstat(2) or listxattr(2) to fail with EAGAIN, so leave that error to their read. */
	if (wait->purpose == ATTR && error == -EAGAIN)
		reply_size(handle->fs, end(wait), handle->kept->node, 0);
	else if (wait->purpose == LIST && error == -EAGAIN)
		reply_xattr(end(wait), take_names, sizeof take_names, room);
	else
		reply_error(end(wait), error);
}

/* Returns the error that keeps the file from delivering records, or 0. Releases them if access was revoked. */
static int obstacle(struct job *job)
{
	const struct fs *fs = job->handle.fs;
	if (job_kept(job)->flags & JOB_OVER)
		return -ESTALE;
	if (fs->draining || !access_is_revoked(&job->handle))
		return fs->draining ? -ESHUTDOWN : 0;
	job->source->end(job);
	return -EACCES;
}

static bool is_ready(struct job *job)
{
	return obstacle(job) != 0 || job->source->prepare(job, false) <= 0;
}

static void wake(struct job *job)
{
	for (struct job_opening *opening = job->openings; opening != NULL; opening = opening->next) {
		struct keep_file *kept = opening->handle.kept;
		if (kept->poller != 0 && is_ready(job) && raw_wake(job->handle.fs, kept->poller))
			kept->poller = 0;
	}
}

static void rest_if_idle(struct job *job)
{
	bool idle = TAILQ_EMPTY(&job->waits);
	for (struct job_opening *opening = job->openings; opening != NULL; opening = opening->next)
		idle = idle && opening->handle.kept->poller == 0;
	if (idle && job->source->rest != NULL)
		job->source->rest(job);
}

void job_changed(struct job *job)
{
	if (job->handle.fs->closing)
		return;
	const int error = obstacle(job);
	/* After a restart, reclaim the records before their lease runs out, even if no request waits. */
	if (error == 0 && (job_kept(job)->flags & JOB_SHOWN || job->source == &job_pending_source))
		job->source->prepare(job, false);
	const struct current outer = job->handle.fs->current;
	for (struct job_wait *wait = owner_of(TAILQ_FIRST(&job->waits)), *next; wait != NULL; wait = next) {
		next = owner_of(TAILQ_NEXT(&wait->wait, in_queue));
		int rc = is_write(wait) && error == -ESHUTDOWN ? 0 : error;
		wait_focus(&wait->wait);
		if (rc == 0)
			rc = is_write(wait) ? answer_write(wait) : answer(wait);
		if (rc < 0)
			refuse(wait, rc);
	}
	job->handle.fs->current = outer;
	wake(job);
	rest_if_idle(job);
}

bool job_wait_is_idle(const struct job *job, pid_t thread)
{
	struct wait *wait = job_kept(job)->flags & JOB_SHOWN ? NULL : TAILQ_FIRST(&job->waits);
	while (wait != NULL && (owner_of(wait)->nonblocking || fuse_req_ctx(wait->req)->pid != thread))
		wait = TAILQ_NEXT(wait, in_queue);
	return wait != NULL;
}

/* ---- Requests ---- */

static void aborted(struct wait *wait)
{
	struct job *job = owner_of(wait)->job;
	end(owner_of(wait));
	if (!job->handle.fs->closing) /* in a hand-over the next process goes on waiting */
		rest_if_idle(job);
}

static const struct wait_type record_wait = {.ending = WAIT_IS_OPEN_ENDED, .timeout_error = -EINTR, .aborted = aborted};
static const struct wait_type write_wait = {.timeout_error = -ETIMEDOUT, .aborted = aborted};

static void start(struct job *job, fuse_req_t req, const struct job_wait *asked)
{
	struct fs *fs = job->handle.fs;
	struct job_wait *wait = fs->draining ? NULL : malloc(sizeof *wait);
	if (wait == NULL) {
		reply_error(req, fs->draining ? -ESHUTDOWN : -ENOMEM);
		return;
	}
	*wait = *asked;
	wait->job = job;
	if (wait->sizing == NULL && !is_write(wait))
		job_doubt_note_request(job, req);
	if (wait->purpose == READ || is_write(wait))
		job->callers.user = fuse_req_ctx(req)->pid;
	wait_begin(&wait->wait, fs, is_write(wait) ? &write_wait : &record_wait);
	wait_join(&wait->wait, &job->waits);
	if (is_write(wait))
		wait_set_deadline(&wait->wait, wait->wait.since_ms + FS_DEADLINE_MS);
	wait_attach(&wait->wait, req);
	job_changed(job);
}

void job_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
              const struct fuse_file_info *file)
{
	(void)node;
	struct job_opening *opening = handle_of(fs, file);
	const struct keep_job *kept = job_kept(opening->job);
	const bool paged = file->lock_owner == 0;
	/* Refuse a page cache read or splice before the records are there: it cannot be interrupted, and would block
	 * every close in the mount. Also refuse a page cache read after a write has shifted the position. After EINVAL,
	 * programs that try sendfile(2) or splice(2) use read(2). */
	if ((!(kept->flags & JOB_SHOWN) && (paged || splicing_is_call(fs, req, file) == GUESS_YES)) ||
	    (paged && service_shift_hides_input(&opening->shift, kept->size))) {
		reply_error(req, -EINVAL);
		return;
	}
	opening->has_paged = opening->has_paged || paged;
	if (!paged)
		position = (off_t)service_shift_read(&opening->shift, (uint64_t)position, kept->size);
	start(opening->job, req,
	      &(struct job_wait){.purpose = READ,
	                         .opening = paged ? NULL : opening,
	                         .sizing = paged && opening->cached && opening->reader != 0 ? opening : NULL,
	                         .position = (uint64_t)position,
	                         .size = size,
	                         .nonblocking = !paged && (file->flags & O_NONBLOCK)});
}

static struct job *job_of(const struct fs *fs, uint64_t node)
{
	struct job *job = job_link_user(fs, node);
	return job != NULL && job->handle.kept->node == node ? job : NULL;
}

/* Returns the node's open file; but NULL if it has no records yet and the caller only inspects it, as ls does. */
static struct job *job_for(const struct fs *fs, fuse_req_t req, uint64_t node)
{
	struct job *job = job_of(fs, node);
	return job != NULL && !(job_kept(job)->flags & JOB_SHOWN) && job_callers_only_looks(job, req) ? NULL : job;
}

static void start_by_node(struct job *job, fuse_req_t req, enum purpose purpose, size_t size)
{
	start(job, req,
	      &(struct job_wait){
		      .purpose = purpose, .size = size, .nonblocking = job_kept(job)->flags & JOB_NONBLOCKING});
}

static uint64_t idle_size(uint64_t node)
{
	return node_kind(node) == NODE_TAKE_JOB ? IDLE_TAKE_SIZE : IDLE_PENDING_SIZE;
}

static void show_size(struct fs *fs, fuse_req_t req, uint64_t node, struct job_opening *opening)
{
	struct job *job = job_of(fs, node);
	const uint32_t flags = job != NULL ? job_kept(job)->flags : 0;
	if (job != NULL && ((flags & JOB_READ) || !job_callers_only_looks(job, req)))
		start(job, req,
		      &(struct job_wait){.purpose = ATTR, .sizing = opening, .nonblocking = flags & JOB_NONBLOCKING});
	else if (flags & JOB_SHOWN)
		reply_size(fs, req, node, job_kept(job)->size);
	else
		reply_size(fs, req, node, idle_size(node));
}

void job_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	show_size(fs, req, node, NULL);
}

void job_file_attr(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file)
{
	show_size(fs, req, node, handle_of(fs, file));
}

void job_touch(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
               const struct fuse_file_info *file)
{
	const int others = FUSE_SET_ATTR_MODE | FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID | FUSE_SET_ATTR_SIZE;
	const struct write write = {.req = req, .data = "working", .size = strlen("working")};
	struct job *job = job_of(fs, node);
	enum job_saying saying;
	uint64_t position = 0;
	(void)attr, (void)file;
	const int rc = job == NULL || (set & others) ? -EPERM : job_words_read(job, &write, &position, &saying);
	if (rc != 0)
		reply_error(req, rc);
	else if (saying == JOB_SAYS_WORKING)
		start(job, req, &(struct job_wait){.purpose = TOUCH});
	else
		reply_size(fs, req, node, idle_size(node));
}

void job_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size)
{
	struct job *job = job_for(fs, req, node);
	if (job != NULL)
		job_doubt_note_xattr(job, req);
	if (job != NULL && strcmp(name, XATTR_OFFSET) == 0)
		start_by_node(job, req, OFFSET, size);
	else if (job != NULL && strcmp(name, XATTR_ATTEMPT) == 0 && node_kind(node) == NODE_TAKE_JOB)
		start_by_node(job, req, ATTEMPT, size);
	else if (job != NULL && xattr_is_possible(name) && node_kind(node) == NODE_TAKE_JOB)
		start_by_node(job, req, ATTRIBUTE, size);
	else
		reply_error(req, -ENODATA);
}

void job_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size)
{
	struct job *job = job_for(fs, req, node);
	if (job != NULL && node_kind(node) == NODE_TAKE_JOB)
		start_by_node(job, req, LIST, size);
	else
		reply_xattr(req, XATTR_OFFSET, job != NULL ? sizeof XATTR_OFFSET : 0, size);
}

void job_write(struct fs *fs, const struct write *write)
{
	static const enum purpose purposes[] = {[JOB_SAYS_OK] = OK,
	                                        [JOB_SAYS_LINES] = OK_LINES,
	                                        [JOB_SAYS_WORKING] = WORKING,
	                                        [JOB_SAYS_DECLINE] = DECLINE};
	struct job_opening *opening = handle_of(fs, &write->file);
	struct job_wait wait = {.opening = opening, .size = write->size};
	enum job_saying saying;
	wait.position = wait.file_position = service_shift_map(&opening->shift, (uint64_t)write->position);
	keep_shift(opening);
	job_doubt_note_write(opening, write);
	if (job_size_raises(opening->job, write, wait.position))
		return;
	const int rc = job_words_read(opening->job, write, &wait.position, &saying);
	if (rc != 0) {
		reply_error(write->req, rc);
		job_doubt_note_answer(opening);
	} else if (saying == JOB_SAYS_NOTHING) {
		accept_write(write->req, &wait);
	} else {
		wait.purpose = purposes[saying];
		start(opening->job, write->req, &wait);
	}
}

void job_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file)
{
	struct job_opening *opening = handle_of(fs, file);
	const bool asks = file->poll_events & (POLLIN | POLLRDNORM), ready = asks && is_ready(opening->job);
	if (asks && !ready && raw_poller(fs) != 0)
		opening->handle.kept->poller = raw_poller(fs);
	reply_poll(req, POLLOUT | POLLWRNORM | (ready ? POLLIN | POLLRDNORM : 0));
}
