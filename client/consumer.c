/* consumer: blocking calls over a hold. The loop belongs to whoever has the lock: a call, or between calls the keeper thread. */
#include "client/client.h"

#include "service/cursor.h"
#include "service/readers.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <uv.h>

#define RANGE_SIZE (256u << 10) /* bytes that are read at once */
#define KEEP_MS 100u            /* between two turns of the keeper */
#define TURN_MS 5u              /* a call gives the loop a turn if it has had none for so long */
#define AGAIN_MS 100u           /* after a read that failed */

struct client_consumer {
	uv_loop_t *loop;
	struct service *service;
	struct service_hold hold;
	struct service_watch watch;
	uv_timer_t timer;
	pthread_t keeper;
	uv_mutex_t lock;
	uv_cond_t stop;
	bool stopping, late;
	uint64_t turned_ms, again_ms;
	uint64_t end;
	uint64_t grant; /* that the next two belong to */
	struct service_cursor cursor;
	uint64_t acknowledged; /* 0: nothing was */
};

/* ---- The loop ---- */

static void turn(struct client_consumer *consumer)
{
	uv_update_time(consumer->loop);
	if (uv_now(consumer->loop) < consumer->turned_ms + TURN_MS)
		return;
	uv_run(consumer->loop, UV_RUN_NOWAIT);
	uv_run(consumer->loop, UV_RUN_NOWAIT); /* sends the calls that answers have led to */
	consumer->turned_ms = uv_now(consumer->loop);
}

static void *keep(void *arg)
{
	struct client_consumer *consumer = arg;
	uv_mutex_lock(&consumer->lock);
	while (!consumer->stopping) {
		turn(consumer);
		uv_cond_timedwait(&consumer->stop, &consumer->lock, KEEP_MS * UINT64_C(1000000));
	}
	uv_mutex_unlock(&consumer->lock);
	return NULL;
}

/* News may come from a timer, after which the loop would wait. */
static void wake(void *arg)
{
	const struct client_consumer *consumer = arg;
	uv_stop(consumer->loop);
}

static void on_hold(struct service_hold *hold, void *arg)
{
	wake(arg);
}

static void on_time(uv_timer_t *timer)
{
	struct client_consumer *consumer = timer->data;
	consumer->late = true;
	wake(consumer);
}

static void enter(struct client_consumer *consumer)
{
	uv_mutex_lock(&consumer->lock);
	consumer->late = false;
	turn(consumer);
}

/* Waits for news. False once the call's time is over. */
static bool await(struct client_consumer *consumer, int timeout_ms)
{
	if (consumer->late)
		return false;
	if (timeout_ms >= 0 && !uv_is_active((uv_handle_t *)&consumer->timer))
		uv_timer_start(&consumer->timer, on_time, (uint64_t)timeout_ms, 0);
	uv_run(consumer->loop, UV_RUN_ONCE);
	return true;
}

static int leave(struct client_consumer *consumer, int status)
{
	uv_timer_stop(&consumer->timer);
	uv_mutex_unlock(&consumer->lock);
	return status;
}

/* ---- Records ---- */

/* Starts a fetch where one is due. Returns as service_cursor_peek does, or -ESTALE with record->offset after a trim. */
static int fetch(struct client_consumer *consumer, struct service_record *record)
{
	struct service_cursor *cursor = &consumer->cursor;
	struct service_log log;
	if (service_log(consumer->service, cursor->log, &log) != 0)
		return -EIDRM;
	if (service_cursor_skip(cursor) > 0) {
		record->offset = cursor->offset;
		return -ESTALE;
	}
	if (log.next_offset <= cursor->offset || uv_now(consumer->loop) < consumer->again_ms)
		return -EAGAIN;
	return service_cursor_peek(cursor, UINT64_MAX);
}

/* Gives the next record. -EAGAIN: it is not here yet. */
static int take(struct client_consumer *consumer, struct service_record *record, const void **data)
{
	struct service_cursor *cursor = &consumer->cursor;
	int rc = service_cursor_peek(cursor, 0);
	const bool passing = rc == -EHOSTUNREACH || rc == -ESTALE || rc == -ENOENT;
	if (passing)
		consumer->again_ms = uv_now(consumer->loop) + AGAIN_MS;
	if (passing || rc == SERVICE_CURSOR_EMPTY)
		rc = fetch(consumer, record);
	if (rc != SERVICE_DONE) {
		service_cursor_drop(cursor);
		return rc == SERVICE_PENDING ? -EAGAIN : rc;
	}
	*record = cursor->record;
	*data = cursor->data;
	cursor->offset++;
	return 0;
}

static int try_next(struct client_consumer *consumer, struct service_record *record, const void **data)
{
	const struct service_hold *hold = &consumer->hold;
	if (!hold->held)
		return hold->status != 0 ? hold->status : -EAGAIN;
	if (hold->grant != consumer->grant) {
		consumer->grant = hold->grant;
		consumer->cursor.offset = hold->offset;
		consumer->acknowledged = 0;
	}
	return consumer->cursor.offset >= consumer->end ? -ENOENT : take(consumer, record, data);
}

int client_consumer_next(struct client_consumer *consumer, int timeout_ms, struct service_record *record,
                         const void **data)
{
	int rc;
	enter(consumer);
	do
		rc = try_next(consumer, record, data);
	while (rc == -EAGAIN && await(consumer, timeout_ms));
	return leave(consumer, rc);
}

void client_consumer_repeat(struct client_consumer *consumer)
{
	consumer->cursor.offset--;
}

void client_consumer_acknowledge(struct client_consumer *consumer)
{
	uv_mutex_lock(&consumer->lock);
	uv_update_time(consumer->loop);
	consumer->acknowledged = consumer->cursor.offset;
	if (consumer->grant == consumer->hold.grant)
		service_acknowledge(consumer->service, &consumer->hold, consumer->cursor.offset);
	uv_mutex_unlock(&consumer->lock);
}

static int try_commit(const struct client_consumer *consumer)
{
	const struct service_hold *hold = &consumer->hold;
	if (hold->offset >= consumer->acknowledged)
		return 0;
	return hold->status != 0 ? hold->status : hold->grant != consumer->grant ? -ECANCELED : -ETIMEDOUT;
}

int client_consumer_commit(struct client_consumer *consumer, int timeout_ms)
{
	int rc;
	enter(consumer);
	do
		rc = try_commit(consumer);
	while (rc == -ETIMEDOUT && await(consumer, timeout_ms));
	return leave(consumer, rc);
}

/* ---- Open and close ---- */

static void destroy(struct client_consumer *consumer)
{
	uv_cond_destroy(&consumer->stop);
	uv_mutex_destroy(&consumer->lock);
	free(consumer);
}

static void on_closed(uv_handle_t *timer)
{
	destroy(timer->data);
}

static void finish(struct client_consumer *consumer)
{
	service_unwatch(consumer->service, &consumer->watch);
	service_release(consumer->service, &consumer->hold, false);
	while (consumer->cursor.waiting)
		uv_run(consumer->loop, UV_RUN_ONCE);
	service_cursor_drop(&consumer->cursor);
	uv_close((uv_handle_t *)&consumer->timer, on_closed);
}

static int start_keeper(struct client_consumer *consumer)
{
	sigset_t all, before;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	const int rc = -pthread_create(&consumer->keeper, NULL, keep, consumer);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return rc;
}

int client_consumer_open(struct client_consumer **made, struct uv_loop_s *loop, struct service *service,
                         const struct service_reader *reader, uint64_t end)
{
	struct client_consumer *consumer = malloc(sizeof *consumer);
	if (consumer == NULL)
		return -ENOMEM;
	*consumer = (struct client_consumer){.loop = loop,
	                                     .service = service,
	                                     .hold.reader = reader->id,
	                                     .timer.data = consumer,
	                                     .lock = PTHREAD_MUTEX_INITIALIZER,
	                                     .end = end};
	consumer->cursor = (struct service_cursor){
		.service = service, .log = reader->log, .range_size = RANGE_SIZE, .cb = wake, .arg = consumer};
	int rc = getrandom(&consumer->hold.token, sizeof consumer->hold.token, 0) < 0 ? -errno
	                                                                              : uv_cond_init(&consumer->stop);
	if (rc != 0) {
		free(consumer);
		return rc;
	}
	uv_update_time(loop);
	rc = service_hold(service, &consumer->hold, on_hold, consumer);
	if (rc != 0) {
		destroy(consumer);
		return rc;
	}
	uv_timer_init(loop, &consumer->timer);
	service_watch(service, &consumer->watch, wake, consumer);
	rc = start_keeper(consumer);
	if (rc != 0)
		finish(consumer);
	else
		*made = consumer;
	return rc;
}

void client_consumer_close(struct client_consumer *consumer)
{
	uv_mutex_lock(&consumer->lock);
	consumer->stopping = true;
	uv_cond_signal(&consumer->stop);
	uv_mutex_unlock(&consumer->lock);
	pthread_join(consumer->keeper, NULL);
	finish(consumer);
}
