#include "net/kafka/groups/coordinator.h"

#include "base/error/error.h"
#include "net/kafka/records/records.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

uint64_t listener_now(const struct kafka *kafka)
{
	return uv_now(kafka->loop);
}

bool listener_stopping(const struct kafka *kafka)
{
	return kafka->done != NULL;
}

bool listener_leads(const struct kafka *kafka)
{
	struct service_state state;
	service_state(kafka->service, &state);
	return state.leader == state.self && state.leader != 0;
}

bool listener_is_cut_off(const struct kafka *kafka)
{
	struct service_state state;
	service_state(kafka->service, &state);
	return state.leader == 0 && state.voters_away > 0 && 2 * state.voters_away >= state.voters;
}

bool listener_is_starting(struct kafka *kafka)
{
	struct service_state state;
	if (listener_now(kafka) >= kafka->starting_ms)
		return false;
	service_state(kafka->service, &state);
	if (state.leader != 0 &&
	    (state.leader == state.self || service_kafka_address(kafka->service, state.leader) != NULL))
		kafka->starting_ms = 0;
	return kafka->starting_ms != 0 && !listener_is_cut_off(kafka);
}

const char *kafka_address(const struct kafka *kafka)
{
	return kafka->acceptor.address;
}

static void on_finished(void *arg)
{
	struct kafka *kafka = arg;
	void (*done)(void *arg) = kafka->done;
	void *done_arg = kafka->done_arg;
	free(kafka);
	if (done != NULL)
		done(done_arg);
}

static void on_closed(uv_handle_t *timer)
{
	struct kafka *kafka = timer->data;
	acceptor_finish(&kafka->acceptor, on_finished, kafka);
}

static void close_the_rest(struct kafka *kafka)
{
	produce_finish(kafka);
	coordinator_finish(kafka);
	uv_close((uv_handle_t *)&kafka->timer, on_closed);
}

static void on_tick(uv_timer_t *timer)
{
	struct kafka *kafka = timer->data;
	/* The certificate may have been renewed. */
	if (!listener_stopping(kafka) && listener_now(kafka) - kafka->advertised_ms >= COORDINATOR_IDLE_MS)
		advertise_check(kafka);
	produce_follow_leader(kafka);
	const bool has_groups = coordinator_tick(kafka);
	conn_tick_all(kafka);
	if (kafka->connections != NULL)
		return;
	assert(kafka->unread_size == 0 && kafka->hidden == NULL && STAILQ_EMPTY(&kafka->stalled));
	if (listener_stopping(kafka)) {
		close_the_rest(kafka);
	} else if (!kafka->acceptor.tcp.waiting && !has_groups) {
		produce_finish(kafka);
		uv_timer_start(timer, on_tick, COORDINATOR_IDLE_MS, COORDINATOR_IDLE_MS);
	}
}

void listener_wake(void *arg)
{
	struct kafka *kafka = arg;
	if (uv_timer_get_repeat(&kafka->timer) != KAFKA_TICK_MS)
		uv_timer_start(&kafka->timer, on_tick, KAFKA_TICK_MS, KAFKA_TICK_MS);
}

void kafka_stop(struct kafka *kafka, void (*done)(void *arg), void *arg)
{
	kafka->done = done;
	kafka->done_arg = arg;
	acceptor_stop(&kafka->acceptor);
	uv_timer_start(&kafka->timer, on_tick, 0, KAFKA_TICK_MS);
}

int kafka_start(struct kafka **kafka, uv_loop_t *loop, const struct kafka_options *options, struct clog_error *err)
{
	struct kafka *made = calloc(1, sizeof *made);
	if (made == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	made->loop = loop;
	made->service = options->service;
	made->options = *options;
	service_set_roster_format(made->service, group_read);
	uv_update_time(loop);
	made->starting_ms = uv_now(loop) + KAFKA_START_MS;
	STAILQ_INIT(&made->stalled);
	uv_timer_init(loop, &made->timer);
	made->timer.data = made;
	const int rc = acceptor_start(&made->acceptor, loop, &conn_protocol, &options->acceptor, made, err);
	if (rc != 0) {
		close_the_rest(made);
		return rc;
	}
	advertise_start(made);
	uv_timer_start(&made->timer, on_tick, COORDINATOR_IDLE_MS, COORDINATOR_IDLE_MS);
	*kafka = made;
	return 0;
}
