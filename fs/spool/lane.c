#include "fs/spool/lane.h"

#include <assert.h>
#include <signal.h>

static void *run(void *arg)
{
	struct lane *const lane = arg;
	pthread_setname_np(pthread_self(), "spool");
	pthread_mutex_lock(&lane->mutex);
	while (!lane->is_closing) {
		struct lane_job *const job = STAILQ_FIRST(&lane->waiting);
		if (job == NULL) {
			pthread_cond_wait(&lane->has_work, &lane->mutex);
			continue;
		}
		STAILQ_REMOVE_HEAD(&lane->waiting, link);
		pthread_mutex_unlock(&lane->mutex);
		if (job->work != NULL)
			job->work(job);
		pthread_mutex_lock(&lane->mutex);
		STAILQ_INSERT_TAIL(&lane->finished, job, link);
		pthread_mutex_unlock(&lane->mutex);
		uv_async_send(&lane->wake);
		pthread_mutex_lock(&lane->mutex);
	}
	pthread_mutex_unlock(&lane->mutex);
	return NULL;
}

static void finish_jobs(uv_async_t *wake)
{
	struct lane *const lane = wake->data;
	struct lane_jobs jobs = STAILQ_HEAD_INITIALIZER(jobs);
	pthread_mutex_lock(&lane->mutex);
	STAILQ_CONCAT(&jobs, &lane->finished);
	pthread_mutex_unlock(&lane->mutex);
	for (struct lane_job *job = STAILQ_FIRST(&jobs), *next; job != NULL; job = next) {
		next = STAILQ_NEXT(job, link);
		lane->job_count--;
		job->done(job);
	}
}

int lane_open(struct lane *lane, uv_loop_t *loop, unsigned thread_count)
{
	sigset_t all;
	sigset_t before;
	int error = 0;
	assert(thread_count <= LANE_THREADS_MAX);
	*lane = (struct lane){.mutex = PTHREAD_MUTEX_INITIALIZER, .has_work = PTHREAD_COND_INITIALIZER};
	STAILQ_INIT(&lane->waiting);
	STAILQ_INIT(&lane->finished);
	uv_async_init(loop, &lane->wake, finish_jobs); /* it cannot fail: a loop has its eventfd from the start */
	lane->wake.data = lane;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	while (error == 0 && lane->thread_count < thread_count) {
		error = pthread_create(&lane->threads[lane->thread_count], NULL, run, lane);
		lane->thread_count += error == 0;
	}
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return lane->thread_count > 0 ? 0 : -error;
}

void lane_add(struct lane *lane, struct lane_job *job)
{
	lane->job_count++;
	pthread_mutex_lock(&lane->mutex);
	STAILQ_INSERT_TAIL(&lane->waiting, job, link);
	pthread_mutex_unlock(&lane->mutex);
	pthread_cond_signal(&lane->has_work);
}

void lane_close(struct lane *lane, uv_close_cb closed, void *arg)
{
	assert(lane->job_count == 0);
	pthread_mutex_lock(&lane->mutex);
	lane->is_closing = true;
	pthread_cond_broadcast(&lane->has_work);
	pthread_mutex_unlock(&lane->mutex);
	for (unsigned i = 0; i < lane->thread_count; i++)
		pthread_join(lane->threads[i], NULL);
	lane->wake.data = arg;
	uv_close((uv_handle_t *)&lane->wake, closed);
}
