#include "net/kafka/coordinator.h"

#include "base/error/error.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#define LISTEN_BACKLOG 1024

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

const char *kafka_address(const struct kafka *kafka)
{
	return kafka->address;
}

static void handle_gone(void *arg)
{
	struct kafka *kafka = arg;
	void (*done)(void *arg) = kafka->done;
	void *done_arg = kafka->done_arg;
	if (--kafka->open_handles > 0)
		return;
	tls_context_unref(kafka->options.tls);
	free(kafka);
	if (done != NULL)
		done(done_arg);
}

static void on_closed(uv_handle_t *handle)
{
	handle_gone(handle->data);
}

static void close_the_rest(struct kafka *kafka)
{
	produce_finish(kafka);
	coordinator_finish(kafka);
	uv_close((uv_handle_t *)&kafka->timer, on_closed);
	channels_destroy(kafka->channels, handle_gone, kafka);
}

static void on_tick(uv_timer_t *timer)
{
	struct kafka *kafka = timer->data;
	if (kafka->accept_again && !listener_stopping(kafka))
		conn_accept(kafka);
	produce_resume(kafka);
	const bool has_groups = coordinator_tick(kafka);
	conn_tick_all(kafka);
	if (kafka->connections != NULL)
		return;
	if (listener_stopping(kafka)) {
		close_the_rest(kafka);
	} else if (!kafka->accept_again && !has_groups) {
		produce_finish(kafka);
		uv_timer_start(timer, on_tick, COORDINATOR_IDLE_MS, COORDINATOR_IDLE_MS);
	}
}

static void on_connection(uv_stream_t *listener, int status)
{
	struct kafka *kafka = listener->data;
	if (uv_timer_get_repeat(&kafka->timer) != KAFKA_TICK_MS)
		uv_timer_start(&kafka->timer, on_tick, KAFKA_TICK_MS, KAFKA_TICK_MS);
	if (status == 0)
		conn_accept(kafka);
}

void kafka_stop(struct kafka *kafka, void (*done)(void *arg), void *arg)
{
	kafka->done = done;
	kafka->done_arg = arg;
	kafka->stop_ms = listener_now(kafka);
	uv_close((uv_handle_t *)&kafka->listener, on_closed);
	uv_timer_start(&kafka->timer, on_tick, 0, KAFKA_TICK_MS);
}

static int listen_at(struct kafka *kafka, const struct kafka_options *options, struct clog_error *err)
{
	struct sockaddr_storage address;
	char bound[CHANNEL_ADDRESS_SIZE];
	const int rc = channel_listen(&kafka->listener, "Kafka", options->listen, options->tls != NULL, LISTEN_BACKLOG,
	                              on_connection, &address, err);
	if (rc < 0)
		return rc;
	const bool widened = rc == 1;
	if (widened)
		observe_event(OBSERVE_INFO, "listening_everywhere", OBSERVE_TEXT("kafka", options->listen),
		              OBSERVE_TEXT("reason", CHANNEL_WIDENED));
	channel_address_text((struct sockaddr *)&address, bound);
	snprintf(kafka->address, sizeof kafka->address, "%s",
	         options->address != NULL ? options->address
	         : widened                ? options->listen
	                                  : bound);
	return 0;
}

int kafka_start(struct kafka **kafka, uv_loop_t *loop, const struct kafka_options *options, struct clog_error *err)
{
	struct kafka *made = calloc(1, sizeof *made);
	if (made == NULL || channels_create(&made->channels, loop, KAFKA_SILENCE_MS, NULL) != 0) {
		free(made);
		return clog_error_set(err, -ENOMEM, "no memory");
	}
	made->loop = loop;
	made->service = options->service;
	made->options = *options;
	made->options.tls = options->tls != NULL ? tls_context_ref(options->tls) : NULL;
	made->stalled_last = &made->stalled;
	uv_tcp_init(loop, &made->listener);
	uv_timer_init(loop, &made->timer);
	made->listener.data = made->timer.data = made;
	made->open_handles = 3;
	const int rc = listen_at(made, options, err);
	if (rc != 0) {
		uv_close((uv_handle_t *)&made->listener, on_closed);
		close_the_rest(made);
		return rc;
	}
	uv_timer_start(&made->timer, on_tick, COORDINATOR_IDLE_MS, COORDINATOR_IDLE_MS);
	*kafka = made;
	return 0;
}
