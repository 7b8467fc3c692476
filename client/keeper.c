#include "client/keeper.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <uv.h>

#define PERIOD_MS 100u /* how often the background thread runs the loop */
#define TURN_MS 5u   /* a call runs the loop first if it has not run for this long */

struct keeper {
	uv_loop_t *loop;
	uv_mutex_t lock;
	uv_cond_t stop;
	uv_timer_t timer;
	pthread_t thread;
	bool stopping, late;
	uint64_t turned_ms;
};

void keeper_flush(struct keeper *keeper)
{
	uv_run(keeper->loop, UV_RUN_NOWAIT);
	uv_run(keeper->loop, UV_RUN_NOWAIT); /* a second run sends the requests that the first run's answers caused */
	keeper->turned_ms = uv_now(keeper->loop);
}

static void turn(struct keeper *keeper)
{
	uv_update_time(keeper->loop);
	if (uv_now(keeper->loop) >= keeper->turned_ms + TURN_MS)
		keeper_flush(keeper);
}

static void *run_thread(void *arg)
{
	struct keeper *keeper = arg;
	uv_mutex_lock(&keeper->lock);
	while (!keeper->stopping) {
		turn(keeper);
		uv_cond_timedwait(&keeper->stop, &keeper->lock, PERIOD_MS * UINT64_C(1000000));
	}
	uv_mutex_unlock(&keeper->lock);
	return NULL;
}

/* Stops the loop, which would otherwise block in its poll after a timer's callback has woken the caller. */
void keeper_wake(void *keeper)
{
	uv_stop(((struct keeper *)keeper)->loop);
}

static void on_time(uv_timer_t *timer)
{
	struct keeper *keeper = timer->data;
	keeper->late = true;
	keeper_wake(keeper);
}

void keeper_lock(struct keeper *keeper)
{
	uv_mutex_lock(&keeper->lock);
	uv_update_time(keeper->loop);
}

void keeper_enter(struct keeper *keeper)
{
	uv_mutex_lock(&keeper->lock);
	keeper->late = false;
	turn(keeper);
}

bool keeper_await(struct keeper *keeper, int timeout_ms)
{
	if (keeper->late)
		return false;
	if (timeout_ms >= 0 && !uv_is_active((uv_handle_t *)&keeper->timer))
		uv_timer_start(&keeper->timer, on_time, (uint64_t)timeout_ms, 0);
	uv_run(keeper->loop, UV_RUN_ONCE);
	return true;
}

int keeper_leave(struct keeper *keeper, int status)
{
	uv_timer_stop(&keeper->timer);
	uv_mutex_unlock(&keeper->lock);
	return status;
}

struct keeper *keeper_create(uv_loop_t *loop)
{
	struct keeper *keeper = malloc(sizeof *keeper);
	if (keeper == NULL)
		return NULL;
	*keeper = (struct keeper){.loop = loop, .lock = PTHREAD_MUTEX_INITIALIZER, .timer.data = keeper};
	if (uv_cond_init(&keeper->stop) != 0) {
		free(keeper);
		return NULL;
	}
	uv_timer_init(loop, &keeper->timer);
	uv_update_time(loop);
	return keeper;
}

static void on_closed(uv_handle_t *timer)
{
	struct keeper *keeper = timer->data;
	uv_cond_destroy(&keeper->stop);
	uv_mutex_destroy(&keeper->lock);
	free(keeper);
}

void keeper_destroy(struct keeper *keeper)
{
	uv_close((uv_handle_t *)&keeper->timer, on_closed);
}

int keeper_start(struct keeper *keeper)
{
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	const int rc = -pthread_create(&keeper->thread, NULL, run_thread, keeper);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rc;
}

void keeper_stop(struct keeper *keeper)
{
	uv_mutex_lock(&keeper->lock);
	keeper->stopping = true;
	uv_cond_signal(&keeper->stop);
	uv_mutex_unlock(&keeper->lock);
	pthread_join(keeper->thread, NULL);
}
