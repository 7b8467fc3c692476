/* lane: threads that run blocking jobs for the loop. A lane with one thread runs and finishes its jobs in order. */
#ifndef CLOG_FS_SPOOL_LANE_H
#define CLOG_FS_SPOOL_LANE_H

#include <pthread.h>
#include <sys/queue.h>
#include <uv.h>

#define LANE_THREADS_MAX 4U

/* Part of its owner's struct, which stays in place until done() is called. */
struct lane_job {
	void (*work)(struct lane_job *job); /* on a thread; NULL: the job only waits for its turn */
	void (*done)(struct lane_job *job); /* on the loop, later; it may free the job */
	STAILQ_ENTRY(lane_job) link;
};
STAILQ_HEAD(lane_jobs, lane_job);

struct lane {
	unsigned job_count; /* that are not done yet; for the owner to read */
	/* Private. */
	uv_async_t wake;
	pthread_mutex_t mutex;
	pthread_cond_t has_work;
	struct lane_jobs waiting;
	struct lane_jobs finished;
	bool is_closing;
	pthread_t threads[LANE_THREADS_MAX];
	unsigned thread_count;
};

/* Starts up to so many threads. Fails only if it can start none. Call lane_close in any case. */
int lane_open(struct lane *lane, uv_loop_t *loop, unsigned thread_count);
void lane_add(struct lane *lane, struct lane_job *job);
/* Ends a lane that has no jobs. closed() gets a handle whose `data` is arg. */
void lane_close(struct lane *lane, uv_close_cb closed, void *arg);

#endif
