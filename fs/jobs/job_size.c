/* job_size: raises the size that the kernel assumes for a take or pending file, before a write is served.
 *
 * The write may move the position past that size, where sendfile(2) would find the end. Storing a byte in the page
 * cache at a huge position raises the size until the next fstat(2). But storing waits for the lock of the byte's page,
 * which a reader holds while it waits for the loop. So a thread does it, and in a random page: a thread that waited
 * there during a hand-over or a SIGKILL would never end. A hung disk could block a thread of libuv's pool. */
#include "fs/jobs/job_source.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#define WRITE_SIZE_MAX 65536U /* of a write that is copied to wait: far more than any valid reply has */

struct raising {
	struct wait wait;
	pthread_t thread;
	uv_async_t done;
	struct fuse_session *session;
	struct job *job; /* valid until the write is answered */
	struct write write;
	char data[];
};

static void *store(void *arg)
{
	struct raising *const raising = arg;
	struct fuse_bufvec byte = FUSE_BUFVEC_INIT(1);
	const off_t position = (off_t)(JOB_FAR_SIZE + ((uint64_t)arc4random() << 16));
	byte.buf[0].mem = &(char){0};
	fuse_lowlevel_notify_store(raising->session, raising->write.node, position, &byte, 0);
	uv_async_send(&raising->done);
	return NULL;
}

static void serve(uv_handle_t *done)
{
	struct raising *const raising = done->data;
	struct fs *const fs = raising->wait.fs;
	if (wait_end(&raising->wait) != NULL) {
		fuse_req_interrupt_func(raising->write.req, NULL, NULL);
		raising->job->raised = true;
		job_write(fs, &raising->write);
	}
	free(raising);
}

static void stored(uv_async_t *done)
{
	pthread_join(((struct raising *)done->data)->thread, NULL);
	uv_close((uv_handle_t *)done, serve);
}

static bool start_thread(struct raising *raising)
{
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	const int error = pthread_create(&raising->thread, NULL, store, raising);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return error == 0;
}

bool job_size_raises(struct job *job, const struct write *write, uint64_t position)
{
	struct fs *const fs = job->handle.fs;
	if (job->raised || position >= job_kept(job)->size || (job_kept(job)->flags & JOB_DONE) || fs->draining)
		return false;
	struct raising *const raising = write->size <= WRITE_SIZE_MAX ? malloc(sizeof *raising + write->size) : NULL;
	if (raising == NULL)
		return false;
	*raising = (struct raising){.done.data = raising, .session = fs->session, .job = job, .write = *write};
	raising->write.data = memcpy(raising->data, write->data, write->size);
	wait_for_service(&raising->wait, fs, write->req);
	uv_async_init(fs->poll.loop, &raising->done, stored); /* the loop has its eventfd already */
	if (!start_thread(raising))
		uv_close((uv_handle_t *)&raising->done, serve);
	return true;
}
