/* follow: a file that blocks for what is appended from its opening on.
 *
 * A handle serves one read at a time, in the order of arrival, and its position moves only when the kernel has taken
 * the bytes: so of several who read by one handle each byte goes to one, and none is lost with a read that a signal
 * ended. The position in the joined stream is what is kept as the value.
 *
 * The follow of a named reader waits in the same way, and gets its bytes from a cursor. */
#include "fs/files/cursor.h"

#include "base/chain/chain.h"
#include "fs/caller/splicing.h"
#include "fs/core/raw.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

struct follow_handle {
	struct handle handle;
	struct service_watch watch;
	struct cursor cursor;                /* of a named reader */
	struct wait_queue reads;             /* of follow_reads */
	struct follow_read *asked;           /* the one that the service is reading for; NULL for none */
	struct wait asking;                  /* for that answer of the service */
	struct follow_handle *next, **place; /* in fs->follows */
	struct splicing splicing;
	bool warned; /* of a pipe that may be locked */
};

struct follow_read {
	struct service_read read;
	struct wait wait;
	struct follow_handle *handle;
	uint64_t number, position;
	uint32_t size;
	size_t pipe_size; /* of a pipe that it may lock with earlier answers inside; else 0 */
	bool nonblocking;
};

static bool is_named(const struct follow_handle *handle)
{
	return handle->handle.type != &handle_follow;
}

/* Whether a read would be answered now: with bytes, or with the news that the log was removed or the right revoked. Without
 * the right it gives up its named reader; it asks for it again once the right is back. */
static bool has_more(struct follow_handle *handle)
{
	struct service_log log;
	if (service_is_stray(handle->handle.fs->service) || access_is_revoked(&handle->handle)) {
		if (is_named(handle))
			cursor_finish(&handle->cursor);
		return true;
	}
	if (is_named(handle))
		return cursor_ready(&handle->cursor);
	if (logs_of(handle->handle.fs, handle->handle.kept->node, &log) != 0)
		return settle_done(handle->handle.fs);
	return handle->handle.kept->value < log.stream_end;
}

static void changed(void *arg);

/* Takes the handle into the list of those that are open, and watches its log. */
static void begin(struct follow_handle *handle)
{
	struct fs *fs = handle->handle.fs;
	TAILQ_INIT(&handle->reads);
	CHAIN_JOIN(fs->follows, handle, next, place);
	service_watch_log(fs->service, &handle->watch, node_log(&fs->keep, handle->handle.kept->node), changed, handle);
	if (is_named(handle)) {
		cursor_init(&handle->cursor, &handle->handle, changed);
		has_more(handle); /* asks for the reader */
	}
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	(void)bytes, (void)size;
	begin((struct follow_handle *)handle);
	return 0;
}

static void finish(struct handle *any)
{
	struct follow_handle *handle = (struct follow_handle *)any;
	service_unwatch(any->fs->service, &handle->watch);
	if (is_named(handle))
		cursor_finish(&handle->cursor);
	CHAIN_LEAVE(handle, next, place);
}

const struct handle_type handle_follow = {
	.kind = HANDLE_FOLLOW, .size = sizeof(struct follow_handle), .finish = finish, .load = load};
const struct handle_type handle_reader = {
	.kind = HANDLE_READER, .size = sizeof(struct follow_handle), .finish = finish, .load = load};
const struct handle_type handle_seekable_reader = {
	.kind = HANDLE_SEEKABLE_READER, .size = sizeof(struct follow_handle), .finish = finish, .load = load};

static void open_again(struct fs *fs, fuse_req_t req, const struct settle *settle)
{
	struct fuse_file_info file = settle->file;
	follow_open(fs, req, settle->node, &file);
}

void follow_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	struct service_log log;
	if (settle_first(fs, req, &(struct settle){.again = open_again, .node = node, .file = *file}))
		return;
	if (logs_of(fs, node, &log) != 0) {
		reply_error(req, -ESTALE);
		return;
	}
	const struct handle_type *type = node_is_of_reader(node) ? &handle_seekable_reader : &handle_follow;
	struct follow_handle *handle = handle_create(req, type, node, access_caller(req));
	if (handle == NULL)
		return;
	if (is_named(handle))
		handle->handle.kept->pid = (uint32_t)caller_process(fuse_req_ctx(req)->pid);
	else
		handle->handle.kept->value = log.stream_end;
	begin(handle);
	file->direct_io = 1;
	file->nonseekable = !is_named(handle);
	file->noflush = 1;
	handle_open(req, file, &handle->handle);
}

static struct follow_read *first_read(const struct follow_handle *handle)
{
	struct wait *wait = TAILQ_FIRST(&handle->reads);
	return wait != NULL ? CONTAINER_OF(wait, struct follow_read, wait) : NULL;
}

/* Frees a read; its request is answered. */
static void end(struct follow_read *read)
{
	struct follow_handle *handle = read->handle;
	wait_end(&read->wait);
	free(read);
	handle_destroy(&handle->handle);
}

/* One that the service is reading for goes when that has answered. */
static void aborted(struct wait *wait)
{
	struct follow_read *read = CONTAINER_OF(wait, struct follow_read, wait);
	if (read->handle->asked != read)
		end(read);
}

/* Most programs take EINTR as a reason to read again. */
static const struct wait_type read_wait = {.ending = WAIT_IS_OPEN_ENDED, .timeout_error = -EINTR, .aborted = aborted};

/* Answers with what the service has given. */
static void answer(struct follow_read *read, int status)
{
	struct follow_handle *handle = read->handle;
	struct service_log log;
	fuse_req_t req = wait_take(&read->wait);
	if (req == NULL)
		return;
	if (status == 0) {
		struct keep_file *kept = handle->handle.kept;
		keep_advance(kept, &kept->value, read->number, kept->value + read->read.data_size, 0);
		if (!reply_data(req, read->read.data, read->read.data_size))
			keep_retract(kept, &kept->value, read->number);
		return;
	}
	reply_error(req, status);
	/* What was trimmed is told once; then it goes on with what is kept. */
	if (status == -ESTALE && logs_of(handle->handle.fs, handle->handle.kept->node, &log) == 0 &&
	    handle->handle.kept->value < log.stream_begin)
		handle->handle.kept->value = log.stream_begin;
}

static void taken(struct follow_read *read, int status, bool held)
{
	struct follow_handle *handle = read->handle;
	struct fs *fs = handle->handle.fs;
	if (is_named(handle))
		status = cursor_fill(&handle->cursor, &read->read, status);
	if (!is_named(handle) || status != 0)
		answer(read, status);
	if (held)
		service_read_end(fs->service, &read->read);
	handle->asked = NULL;
	wait_end(&handle->asking);
	if (read->wait.req == NULL)
		end(read);
}

static void serve(struct follow_handle *handle);

static void read_answered(struct service_read *service_read, void *arg)
{
	struct follow_read *read = arg;
	struct follow_handle *handle = read->handle;
	handle_keep(&handle->handle);
	taken(read, service_read->status, true);
	serve(handle);
	handle_destroy(&handle->handle);
}

/* Reads for those who wait, as far as there is more. The caller keeps the handle. */
static void serve(struct follow_handle *handle)
{
	struct fs *fs = handle->handle.fs;
	struct follow_read *read;
	while (handle->asked == NULL && (read = first_read(handle)) != NULL) {
		int rc = is_named(handle) ? cursor_seek(&handle->cursor, read->number, read->position, read->pipe_size)
		                          : 0;
		if (rc == 0 && !has_more(handle))
			break;
		/* It may have waited for long: whether it may still read is asked now. */
		if (rc == 0 && service_is_stray(fs->service))
			rc = -ESHUTDOWN;
		if (rc == 0)
			rc = access_ask(fs, handle->handle.opener, handle->handle.kept->node, false);
		if (rc != 0) {
			reply_error(wait_take(&read->wait), rc);
			end(read);
			continue;
		}
		read->read = (struct service_read){.kind = SERVICE_STREAM,
		                                   .log = node_log(&fs->keep, handle->handle.kept->node),
		                                   .position = handle->handle.kept->value,
		                                   .size = read->size};
		if (is_named(handle) && !cursor_needs(&handle->cursor, read->size, &read->read)) {
			if (cursor_answer(&handle->cursor, &read->wait, read->number, read->size))
				end(read);
			continue;
		}
		handle->asked = read;
		wait_for_service(&handle->asking, fs, NULL);
		read->read.user = access_user(fs, handle->handle.opener.uid);
		rc = service_read(fs->service, &read->read, read_answered, read);
		if (rc != SERVICE_PENDING)
			taken(read, rc < 0 ? rc : read->read.status, rc == SERVICE_DONE);
	}
	while (handle->asked == NULL && (read = first_read(handle)) != NULL && read->nonblocking) {
		reply_error(wait_take(&read->wait), -EAGAIN);
		end(read);
	}
}

/* See splicing_guess_pipe. */
static size_t guess_pipe(struct follow_handle *handle, size_t size, uint64_t position)
{
	struct fs *fs = handle->handle.fs;
	char path[FS_PATH_SIZE];
	const size_t pipe_size = splicing_guess_pipe(&handle->splicing, (size_t)getpagesize(), size, position);
	if (pipe_size > 0 && !handle->warned) {
		handle->warned = true;
		logs_path(fs, handle->handle.kept->node, path);
		refusals_note(&fs->refusals, handle->handle.opener.uid, path,
		              "a program seems to use splice(2) or sendfile(2), which can hold records back in its "
		              "pipe until more arrive; use one that calls read(2), such as dd");
	}
	return pipe_size;
}

void follow_read(struct fs *fs, fuse_req_t req, size_t size, off_t position, const struct fuse_file_info *file)
{
	struct follow_handle *handle = handle_of(fs, file);
	const enum guess_answer splices = splicing_is_call(fs, req, file);
	/* A read for the page cache, as by sendfile(2), is no acknowledgement. After EINVAL programs use read(2). */
	if ((is_named(handle) && file->lock_owner == 0) || splices == GUESS_YES) {
		reply_error(req, -EINVAL);
		return;
	}
	if (!is_named(handle))
		keep_retract(handle->handle.kept, &handle->handle.kept->value, raw_number(fs));
	/* serve() refuses the first read that must not wait, once that has acknowledged. */
	if (fs->draining || size == 0 || (!TAILQ_EMPTY(&handle->reads) && (file->flags & O_NONBLOCK))) {
		reply_error(req, fs->draining ? -ESHUTDOWN : size == 0 ? 0 : -EAGAIN);
		return;
	}
	struct follow_read *read = calloc(1, sizeof *read);
	if (read == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	read->handle = handle;
	read->number = raw_number(fs);
	read->position = (uint64_t)position;
	read->pipe_size = splices == GUESS_UNKNOWN ? guess_pipe(handle, size, read->position) : 0;
	read->nonblocking = file->flags & O_NONBLOCK;
	read->size = size < SERVICE_READ_SIZE_MAX ? (uint32_t)size : SERVICE_READ_SIZE_MAX;
	handle_keep(&handle->handle); /* the read's own */
	handle_keep(&handle->handle);
	wait_begin(&read->wait, fs, &read_wait);
	wait_join(&read->wait, &handle->reads);
	wait_attach(&read->wait, req);
	serve(handle);
	handle_destroy(&handle->handle);
}

void follow_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file)
{
	struct follow_handle *handle = handle_of(fs, file);
	if (raw_poller(fs) != 0)
		handle->handle.kept->poller = raw_poller(fs);
	const bool again = is_named(handle) && cursor_poll(&handle->cursor, fuse_req_ctx(req)->pid);
	reply_poll(req, has_more(handle) || again || fs->draining ? POLLIN | POLLRDNORM : 0);
}

static void wake(struct follow_handle *handle)
{
	struct keep_file *kept = handle->handle.kept;
	if (kept->poller != 0 && raw_wake(handle->handle.fs, kept->poller))
		kept->poller = 0;
}

void follow_wake_all(struct fs *fs)
{
	for (struct follow_handle *handle = fs->follows; handle != NULL; handle = handle->next)
		wake(handle);
}

static void changed(void *arg)
{
	struct follow_handle *handle = arg;
	if (handle->handle.fs->closing)
		return;
	const bool more = has_more(handle);
	if (is_named(handle) && TAILQ_EMPTY(&handle->reads) && handle->asked == NULL)
		cursor_unattended(&handle->cursor, more);
	/* A process that polls for a reader that it has lost must poll again, and so show that it is not hung. */
	if (!more && (!is_named(handle) || handle->cursor.hold.held))
		return;
	handle_keep(&handle->handle);
	serve(handle);
	wake(handle);
	handle_destroy(&handle->handle);
}
