/* stream: all records joined.
 *
 * The kernel does not read ahead in a file with direct_io. So when a large read continues another, the next piece is
 * fetched and checked right after the answer, while the caller wakes up and works on it. On a `clog mount`, all but the
 * largest reads go through stream_cache.h instead. Reading further ahead does not help, even in a compressed log.
 *
 * Its next request is then always at hand, so reads run in the loop's background (base/turn/turn.h).
 *
 * Each read(2) comes here, because the kernel's cache would serve trimmed bytes and old sizes. sendfile(2) and
 * splice(2) do use that cache, and may still find trimmed bytes in it. */
#include "fs/files/stream_inode.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define AHEAD_SIZE_MIN (32u << 10) /* bytes of a read that counts as large */
#define AHEAD_MS 1000u             /* for which a piece waits for its reader */

/* A read of the stream, which the service may answer in several pieces. */
struct stream_request {
	struct service_read read;
	struct wait wait; /* while the service reads, or it waits for its turn; then the request is there */
	struct turn_task task;
	bool waits; /* for its turn */
	struct fs *fs;
	fuse_req_t req;
	char *joined;   /* the pieces so far, once there are two */
	uint32_t size;  /* asked for, cut at the end of the stream */
	uint32_t found; /* bytes in joined */
	uint32_t fetch_size; /* bytes that the next piece should have, for the cache; 0: just those that are missing */
	bool sequential; /* it begins where a large one has ended */
	bool paged;      /* it fills the kernel's cache, which would take a short answer for the file's end */
	bool ahead;      /* it has no caller yet, */
	bool ready;      /* and the service has answered */
};

static void read_answered(struct service_read *read, void *arg);

static struct stream_request *create(struct fs *fs, uint32_t log, uint64_t position, uint32_t size)
{
	struct stream_request *request = calloc(1, sizeof *request);
	if (request == NULL)
		return NULL;
	request->fs = fs;
	request->size = size;
	request->read = (struct service_read){.kind = SERVICE_STREAM, .log = log, .position = position, .size = size};
	return request;
}

/* ---- Reading ahead ---- */

/* One that is still with the service ends like a read whose caller has gone. */
static void drop(struct fs *fs, struct stream_ahead *ahead)
{
	struct stream_request *request = ahead->request;
	timer_stop(&fs->timers, &ahead->timer);
	*ahead = (struct stream_ahead){0};
	if (request == NULL)
		return;
	request->ahead = false;
	if (request->ready) {
		service_read_end(fs->service, &request->read);
		free(request);
	}
}

static void expire(struct timer *timer)
{
	struct stream_ahead *ahead = CONTAINER_OF(timer, struct stream_ahead, timer);
	drop(ahead->request->fs, ahead);
}

void stream_finish(struct fs *fs)
{
	for (struct stream_ahead *ahead = fs->aheads; ahead < fs->aheads + STREAM_AHEAD_COUNT; ahead++)
		drop(fs, ahead);
	stream_cache_finish(fs);
}

/* Notes where a large read has ended, in the place that has waited longest. */
static void read_ahead(const struct stream_request *last, uint64_t position)
{
	struct fs *fs = last->fs;
	struct stream_ahead *ahead = fs->aheads;
	struct service_log log;
	if (fs->draining || fs->leaving || service_log(fs->service, last->read.log, &log) != 0 ||
	    position >= log.stream_end)
		return;
	for (struct stream_ahead *other = ahead + 1; other < fs->aheads + STREAM_AHEAD_COUNT; other++)
		ahead = other->until_ms < ahead->until_ms ? other : ahead;
	drop(fs, ahead);
	*ahead = (struct stream_ahead){
		.log = log.id, .position = position, .until_ms = uv_now(fs->poll.loop) + AHEAD_MS};
	struct stream_request *request = last->sequential ? create(fs, log.id, position,
	                                                           (uint32_t)MIN(last->size, log.stream_end - position))
	                                                  : NULL;
	const int rc = request == NULL ? -ENOMEM : service_read(fs->service, &request->read, read_answered, request);
	if (rc < 0) {
		free(request);
		return;
	}
	request->ahead = true;
	request->ready = rc == SERVICE_DONE;
	if (!request->ready)
		wait_for_service(&request->wait, fs, NULL);
	ahead->request = request;
	timer_set(&fs->timers, &ahead->timer, ahead->until_ms, expire);
}

/* Takes what was read ahead from a position, if that is of use. *sequential: a large read has ended there. */
static struct stream_request *take_ahead(struct fs *fs, const struct service_log *log, uint64_t position,
                                         bool *sequential)
{
	struct stream_ahead *ahead = fs->aheads, *const end = ahead + STREAM_AHEAD_COUNT;
	while (ahead < end && (ahead->until_ms == 0 || ahead->log != log->id || ahead->position != position))
		ahead++;
	*sequential = ahead < end;
	if (ahead == end)
		return NULL;
	struct stream_request *request = ahead->request;
	const bool failed = request != NULL && request->ready &&
	                    (request->read.status != 0 || request->read.data_size == 0);
	if (failed || position < log->stream_begin)
		request = NULL;
	else
		ahead->request = NULL;
	drop(fs, ahead);
	return request;
}

/* ---- Answering ---- */

static void end(struct stream_request *request)
{
	if (request->found == request->size && request->size >= AHEAD_SIZE_MIN &&
	    !stream_cache_serves(request->fs, request->size))
		read_ahead(request, request->read.position);
	free(request->joined);
	free(request);
}

/* Takes a piece. Returns true when the request is answered. */
static bool take(struct stream_request *request)
{
	const struct service_read *read = &request->read;
	uint32_t left = request->size - request->found;
	int status = read->status;
	const uint32_t size = MIN(read->data_size, left); /* more may have been read ahead */

	if (request->fetch_size > 0 && status == 0)
		stream_cache_add(request->fs, read);
	/* Damage beyond the caller's bytes must not fail its read. */
	if (request->fetch_size > left && status == -EIO) {
		request->fetch_size = 0;
		return false;
	}
	if (status == 0 && request->joined == NULL && size == left) {
		reply_data(request->req, read->data, size); /* mostly: one piece is all of it */
		request->found = size;
		request->read.position += size;
		return true;
	}
	if (status == 0 && request->joined == NULL) {
		request->joined = malloc(request->size);
		status = request->joined == NULL ? -ENOMEM : 0;
	}
	if (status == 0 && size == 0 && request->paged)
		status = -EIO;
	/* What follows bytes that were found is answered to the read that begins there. */
	if (status != 0 && (request->found == 0 || request->paged)) {
		reply_error(request->req, status);
		return true;
	}
	if (status == 0) {
		if (size > 0)
			memcpy(request->joined + request->found, read->data, size);
		request->found += size;
		request->read.position += size;
	}
	if (status != 0 || read->data_size == 0 || request->found == request->size) {
		reply_data(request->req, request->joined, request->found);
		return true;
	}
	return false;
}

static void step(struct stream_request *request)
{
	struct service *service = request->fs->service;
	bool answered = false;
	while (!answered) {
		struct service_read *read = &request->read;
		read->size = MAX(request->size - request->found, request->fetch_size);
		read->user = access_requester(request->fs, request->req);
		int rc = service_read(service, read, read_answered, request);
		if (rc == SERVICE_PENDING) {
			wait_for_service(&request->wait, request->fs, request->req);
			return;
		}
		if (rc < 0)
			read->status = rc;
		answered = take(request);
		if (rc == SERVICE_DONE)
			service_read_end(service, read);
	}
	end(request);
}

/* Goes on with the service's answer. */
static void resume(struct stream_request *request)
{
	bool answered = request->req == NULL || take(request);
	service_read_end(request->fs->service, &request->read);
	if (answered)
		end(request);
	else
		step(request);
}

static void read_answered(struct service_read *read, void *arg)
{
	struct stream_request *request = arg;
	(void)read;
	request->req = wait_end(&request->wait);
	if (request->ahead)
		request->ready = true;
	else
		resume(request);
}

static void take_turn(struct turn_task *task)
{
	struct stream_request *request = CONTAINER_OF(task, struct stream_request, task);
	if (request->waits)
		request->req = wait_end(&request->wait);
	if (request->ready)
		resume(request);
	else if (request->req != NULL)
		step(request);
	else
		end(request);
}

static void begin(struct fs *fs, fuse_req_t req, const struct service_log *log, uint64_t position, uint32_t size,
                  bool paged)
{
	bool sequential;
	struct stream_request *request = take_ahead(fs, log, position, &sequential);
	uint32_t fetch_size = 0;
	const bool is_cached = request == NULL && stream_cache_serves(fs, size);
	const void *const bytes = is_cached ? stream_cache_find(fs, log, position, size, &fetch_size) : NULL;
	if (bytes != NULL) {
		reply_data(req, bytes, size);
		return;
	}
	if (request == NULL)
		request = create(fs, log->id, position, size);
	if (request == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	const bool ahead = request->ahead;
	request->ahead = false;
	request->req = req;
	request->size = size;
	request->fetch_size = fetch_size;
	request->sequential = sequential;
	request->paged = paged;
	request->task.run = take_turn;
	if (ahead && !request->ready) {
		wait_attach(&request->wait, req);
	} else if (!turn_run(&request->task, TURN_BULK)) {
		request->waits = true;
		wait_for_service(&request->wait, fs, req);
	}
}

bool stream_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	file->fh = stream_inode_open(fs, req, node, file->flags);
	file->direct_io = !file->keep_cache; /* the file grows, and position 0 is another one after a trim */
	file->noflush = 1;
	const bool opened = reply_open(req, file);
	if (!opened)
		stream_inode_close(fs, node, file->fh);
	return opened;
}

bool stream_is_paged(const struct fuse_file_info *file)
{
	/* The kernel names a lock owner only where it reads for a process directly. */
	return file->lock_owner == 0;
}

void stream_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                 const struct fuse_file_info *file)
{
	struct service_log log;
	if (logs_of(fs, node, &log) != 0) {
		reply_error(req, -EIDRM);
		return;
	}
	if (position >= 0)
		stream_inode_read(fs, &log, node, (uint64_t)position, size, file);
	const uint64_t base = node_log_number(&fs->keep, node);
	uint64_t length = log.stream_end > base ? log.stream_end - base : 0;
	/* Past the end that is known the service says when it knows more. */
	if (!settle_done(fs) && position >= 0 && (uint64_t)position >= length)
		length = (uint64_t)position + size;
	if (size == 0 || position < 0 || (uint64_t)position >= length) {
		reply_data(req, NULL, 0);
		return;
	}
	if (fs->draining) {
		reply_error(req, -ESHUTDOWN);
		return;
	}
	begin(fs, req, &log, base + (uint64_t)position,
	      (uint32_t)MIN(MIN(size, SERVICE_READ_SIZE_MAX), length - (uint64_t)position), stream_is_paged(file));
}
