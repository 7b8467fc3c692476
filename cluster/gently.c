#include "cluster/gently.h"

#include <pthread.h>
#include <sched.h>
#include <stdint.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <uv.h>

/* A long time slice lets other threads preempt the low-priority one (Linux 6.12 on); niceness alone does not. */
#define SLICE_NS 100000000U

/* The kernel's struct sched_attr, which not every C library declares. */
struct schedule {
	uint32_t size, policy;
	uint64_t flags;
	int32_t niceness;
	uint32_t priority;
	uint64_t slice_ns, deadline_ns, period_ns;
};

/* The process's one low-priority thread. Only the caller that holds `lock` may give it work. */
static struct {
	pthread_mutex_t lock;
	bool started;
	uv_sem_t wanted, done;
	void (*run)(void *arg);
	void *arg;
} gentle = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void *serve(void *arg)
{
	const struct schedule schedule = {sizeof schedule, SCHED_BATCH, .niceness = GENTLY_NICENESS,
	                                  .slice_ns = SLICE_NS};
	(void)syscall(SYS_sched_setattr, 0, &schedule, 0);
	for (;;) {
		uv_sem_wait(&gentle.wanted);
		gentle.run(gentle.arg);
		uv_sem_post(&gentle.done);
	}
	return arg;
}

static bool start(void)
{
	pthread_t thread;
	return uv_sem_init(&gentle.wanted, 0) == 0 && uv_sem_init(&gentle.done, 0) == 0 &&
	       pthread_create(&thread, NULL, serve, NULL) == 0 && pthread_detach(thread) == 0;
}

void gently_run(void (*run)(void *arg), void *arg)
{
	pthread_mutex_lock(&gentle.lock);
	gentle.started = gentle.started || start();
	gentle.run = run;
	gentle.arg = arg;
	if (gentle.started) {
		uv_sem_post(&gentle.wanted);
		uv_sem_wait(&gentle.done);
	} else {
		run(arg);
	}
	pthread_mutex_unlock(&gentle.lock);
}
