#include "net/rpc/private.h"

#include "base/error/error.h"
#include "base/observe/observe.h"
#include "net/rpc/methods/methods.h"

#include <errno.h>
#include <stdlib.h>

uint64_t rpc_now(const struct rpc *rpc)
{
	return uv_now(rpc->loop);
}

bool rpc_stopping(const struct rpc *rpc)
{
	return rpc->done != NULL;
}

const char *rpc_address(const struct rpc *rpc)
{
	return rpc->acceptor.address;
}

/* ---- Its end ---- */

static void on_finished(void *arg)
{
	struct rpc *rpc = arg;
	void (*done)(void *arg) = rpc->done;
	void *done_arg = rpc->done_arg;
	http2_finish(rpc);
	arena_finish(&rpc->arena);
	free(rpc);
	if (done != NULL)
		done(done_arg);
}

static void on_closed(uv_handle_t *timer)
{
	struct rpc *rpc = timer->data;
	acceptor_finish(&rpc->acceptor, on_finished, rpc);
}

static void close_handles(struct rpc *rpc)
{
	rpc->closed = true;
	hold_tick(rpc, UINT64_MAX);
	uv_close((uv_handle_t *)&rpc->timer, on_closed);
}

void rpc_end(struct rpc *rpc)
{
	if (rpc_stopping(rpc) && !rpc->closed && rpc->connections == NULL && rpc->call_count == 0 && !rpc->awaits_room)
		close_handles(rpc);
}

void rpc_stop(struct rpc *rpc, void (*done)(void *arg), void *arg)
{
	rpc->done = done;
	rpc->done_arg = arg;
	acceptor_stop(&rpc->acceptor);
	for (struct connection *connection = rpc->connections; connection != NULL; connection = connection->next)
		connection_drain(connection);
	rpc_end(rpc);
}

/* ---- Listening ---- */

/* What was done too often to tell of each time. */
static void tell_counts(struct rpc *rpc)
{
	if (rpc->refusals > 0)
		observe_event(OBSERVE_WARNING, "rpc_crowded", OBSERVE_NUMBER("refused", rpc->refusals),
		              OBSERVE_NUMBER("connections", rpc->acceptor.connection_count));
	rpc->refusals = 0;
}

static void on_tick(uv_timer_t *timer)
{
	struct rpc *rpc = timer->data;
	const uint64_t now_ms = rpc_now(rpc);
	calls_tick(rpc, now_ms);
	produce_tick(rpc, now_ms);
	hold_tick(rpc, now_ms);
	read_tick(rpc);
	subscribe_tick(rpc, now_ms);
	work_tick(rpc, now_ms);
	lock_tick(rpc, now_ms);
	health_tick(rpc);
	watch_tick(rpc);
	connections_tick(rpc, now_ms);
	if (now_ms >= rpc->tell_ms) {
		rpc->tell_ms = now_ms + RPC_TELL_MS;
		tell_counts(rpc);
		recycler_empty(&rpc->recycler); /* so that the sizes it keeps follow the load */
		if (rpc->acceptor.tcp.stream == NULL && rpc->connections == NULL && rpc->call_count == 0 &&
		    rpc->holds == NULL && !rpc->awaits_room && !rpc->acceptor.local.waiting)
			uv_timer_stop(timer);
	}
	rpc_end(rpc);
}

void rpc_wake(void *arg)
{
	struct rpc *rpc = arg;
	if (!uv_is_active((uv_handle_t *)&rpc->timer))
		uv_timer_start(&rpc->timer, on_tick, RPC_TICK_MS, RPC_TICK_MS);
}

int rpc_listen_locally(struct rpc *rpc, const char *member, const char *folder)
{
	return acceptor_listen_locally(&rpc->acceptor, member, folder);
}

int rpc_start(struct rpc **made, uv_loop_t *loop, const struct rpc_options *options, struct clog_error *err)
{
	struct rpc *rpc = calloc(1, sizeof *rpc);
	if (rpc == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	rpc->loop = loop;
	rpc->service = options->service;
	rpc->mount_caveats = options->mount_caveats;
	rpc->report = options->report;
	rpc->auth = options->acceptor.auth;
	calls_init(rpc);
	if (http2_init(rpc) != 0 || arena_init(&rpc->arena) != 0) {
		on_finished(rpc);
		return clog_error_set(err, -ENOMEM, "out of memory");
	}
	uv_timer_init(loop, &rpc->timer);
	rpc->timer.data = rpc;
	const int rc = acceptor_start(&rpc->acceptor, loop, &connection_protocol, &options->acceptor, rpc, err);
	if (rc != 0) {
		close_handles(rpc);
		return rc;
	}
	rpc_wake(rpc);
	*made = rpc;
	return 0;
}
