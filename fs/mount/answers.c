#include "fs/mount/answers.h"

#include <errno.h>
#include <liburing.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANSWERS_MAX 256u /* answers sent by one system call */

struct answer {
	struct fuse_out_header head;
	struct fuse_write_out written;
};

struct answers {
	uv_idle_t idle;   /* active while answers are queued; sends them in the loop's next turn */
	struct wait wait; /* delays a stop or a hand-over while answers are queued */
	struct io_uring ring;
	bool failed; /* a submission has failed, so the ring is not used again */
	unsigned count;
	struct answer answers[ANSWERS_MAX];
};

void answers_open(struct fs *fs)
{
	struct answers *batch = calloc(1, sizeof *batch);
	if (batch == NULL || io_uring_queue_init(ANSWERS_MAX, &batch->ring, 0) != 0) {
		free(batch);
		return;
	}
	uv_idle_init(fs->poll.loop, &batch->idle);
	batch->idle.data = fs;
	fs->batch = batch;
}

static void closed(uv_handle_t *idle)
{
	free(idle);
}

void answers_close(struct fs *fs)
{
	if (fs->batch == NULL)
		return;
	io_uring_queue_exit(&fs->batch->ring);
	uv_close((uv_handle_t *)&fs->batch->idle, closed);
	fs->batch = NULL;
}

/* Sends the queued answers through io_uring. Returns whether the kernel has received all of them. */
static bool submit(struct answers *batch, int device)
{
	for (unsigned i = 0; i < batch->count; i++) {
		struct io_uring_sqe *entry = io_uring_get_sqe(&batch->ring);
		if (entry == NULL)
			return false;
		io_uring_prep_write(entry, device, &batch->answers[i], sizeof batch->answers[i], 0);
	}
	const int submitted = io_uring_submit_and_wait(&batch->ring, batch->count);
	unsigned taken = 0;
	for (int i = 0; i < submitted; i++) {
		struct io_uring_cqe *result;
		int rc;
		do
			rc = io_uring_wait_cqe(&batch->ring, &result);
		while (rc == -EINTR);
		if (rc != 0)
			return false;
		taken += result->res > 0 || result->res == -ENOENT; /* ENOENT: the request is gone */
		io_uring_cqe_seen(&batch->ring, result);
	}
	return taken == batch->count;
}

static void flush(uv_idle_t *idle)
{
	struct fs *fs = idle->data;
	struct answers *batch = fs->batch;
	const int device = fuse_session_fd(fs->session);
	const bool alone = batch->count == 1;
	batch->failed = !alone && !submit(batch, device);
	/* Fall back to write(2). Repeating an answer is safe: the kernel refuses a duplicate with ENOENT. */
	for (unsigned i = 0; (alone || batch->failed) && i < batch->count; i++)
		if (write(device, &batch->answers[i], sizeof batch->answers[i]) < 0 && errno == ENODEV)
			break;
	batch->count = 0;
	uv_idle_stop(idle);
	wait_end(&batch->wait);
}

bool answers_add(struct fs *fs, const struct iovec *pieces, int count)
{
	struct answers *batch = fs->batch;
	/* With no other request in progress there is nothing to batch, so the answer goes out at once. */
	if (batch == NULL || batch->failed || (batch->count == 0 && waits_are_idle(fs)))
		return false;
	struct answer *answer = &batch->answers[batch->count];
	if (count != 2 || pieces[0].iov_len != sizeof answer->head || pieces[1].iov_len != sizeof answer->written)
		return false;
	memcpy(&answer->head, pieces[0].iov_base, sizeof answer->head);
	memcpy(&answer->written, pieces[1].iov_base, sizeof answer->written);
	if (batch->count++ == 0) {
		wait_for_service(&batch->wait, fs, NULL);
		uv_idle_start(&batch->idle, flush);
	}
	if (batch->count == ANSWERS_MAX)
		flush(&batch->idle);
	return true;
}
