/* connection: the bytes of a client, from a channel to nghttp2 and back, and how long it may stay. A connection is
 * destroyed by the callbacks of its channel and by the timer, never while nghttp2 is at work on it. */
#include "net/rpc/private.h"

#include "base/chain/chain.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "net/rpc/methods/methods.h"

#include <stdlib.h>
#include <string.h>

/* ---- Sending ---- */

static void leave(struct connection *connection)
{
	if (connection->leaving)
		return;
	connection->leaving = true;
	connection->leave_ms = rpc_now(connection->rpc);
}

static void send_all(struct connection *connection)
{
	if (connection->session == NULL)
		return;
	calls_go_on(connection);
	if (framing_send(connection->session, connection->channel) != 0)
		leave(connection);
	connection_count(connection);
	calls_more(connection);
	service_share_decline(&connection->share);
	connection_count(connection);
	if (!nghttp2_session_want_read(connection->session) && !nghttp2_session_want_write(connection->session))
		leave(connection);
	if (connection->leaving && channel_backlog(connection->channel) == 0)
		connection_destroy(connection);
}

void connection_soon(struct connection *connection)
{
	channel_soon(connection->channel);
}

void connection_check(struct connection *connection, int result)
{
	if (result != NGHTTP2_ERR_NOMEM)
		return;
	leave(connection);
	connection_soon(connection);
}

/* ---- Memory ---- */

void connection_count(struct connection *connection)
{
	struct channel *channel = connection->channel;
	/* What the client's window holds back does not reach the channel. */
	const bool flows = connection->output_size > 0 && nghttp2_session_want_write(connection->session);
	service_share_hold(&connection->share,
	                   connection->output_capacity + channel_memory(channel, flows ? connection->output_size : 0));
	service_share_moved(&connection->share, channel_sent(channel));
	const bool throttled = service_share_is_overdrawn(&connection->share);
	if (connection->throttled && !throttled)
		connection_soon(connection);
	connection->throttled = throttled;
	channel_throttle(channel, throttled);
}

static void on_flushed(void *arg)
{
	connection_count(arg);
}

static void on_turn(void *arg)
{
	connection_soon(arg);
}

static bool on_evicted(void *arg)
{
	struct connection *connection = arg;
	if (connection->output_size == 0 && channel_backlog(connection->channel) == 0)
		return false;
	connection->evicted = true;
	connection_soon(connection);
	return true;
}

static const struct service_share_ops share_ops = {.wake = on_turn, .evict = on_evicted};

/* ---- Limits ---- */

static void report(const struct connection *connection, const char *reason)
{
	const struct acceptor_client *client = &connection->client;
	char principal[AUTH_TEXT_SIZE];
	if (acceptor_may_report(client->acceptor))
		observe_event(OBSERVE_WARNING, "rpc_refused", OBSERVE_TEXT("address", client->address),
		              OBSERVE_TEXT("principal", auth_text(&client->principal, principal)),
		              OBSERVE_TEXT("reason", reason));
}

static void tell(const struct connection *connection, enum observe_refusal refusal, const char *reason)
{
	observe_refused_connection(OBSERVE_GRPC, refusal);
	report(connection, reason);
}

void connection_refuse(struct connection *connection, uint32_t error, const char *reason)
{
	nghttp2_session *session = connection->session;
	if (connection->leaving)
		return;
	tell(connection, OBSERVE_MALFORMED, reason);
	/* The first one has the reason; the second one sees to it that nothing follows. */
	nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session), error,
	                      (const uint8_t *)reason, strlen(reason));
	nghttp2_session_terminate_session(session, error);
	leave(connection);
	connection_soon(connection);
}

/* Uses an allowance that grows again with time. Returns whether it was there. */
static bool spend(struct allowance *allowance, uint64_t now_ms, uint32_t max, uint32_t per_s)
{
	const uint64_t forgiven = (now_ms - allowance->since_ms) * per_s / 1000;
	if (forgiven > 0) {
		allowance->used -= forgiven < allowance->used ? (uint32_t)forgiven : allowance->used;
		allowance->since_ms = now_ms;
	}
	return ++allowance->used <= max;
}

void connection_chatter(struct connection *connection, bool ping)
{
	/* gRPC's clients know the reason by that name, and ping less often then (A8). */
	if (!spend(&connection->chatter, rpc_now(connection->rpc), RPC_CHATTER_MAX, RPC_CHATTER_PER_S))
		connection_refuse(connection, NGHTTP2_ENHANCE_YOUR_CALM,
		                  ping ? "too_many_pings"
		                       : "the client sent too many HTTP/2 frames without making a request");
}

void connection_reset(struct connection *connection)
{
	if (!spend(&connection->resets, rpc_now(connection->rpc), RPC_RESETS_MAX, RPC_RESETS_PER_S))
		connection_refuse(connection, NGHTTP2_ENHANCE_YOUR_CALM, "the client reset too many streams");
}

bool connection_slow(struct connection *connection, uint64_t now_ms)
{
	if (now_ms >= connection->gauged_ms + CHANNEL_SLOW_MS) {
		int32_t upload = 0;
		for (const struct call *call = connection->calls; call != NULL; call = call->next)
			upload = !call->taken && !call->paused && !framing_empty(&call->input) ? call->stream : upload;
		const bool uploads = upload != 0 && upload == connection->upload &&
		                     connection->used_ms >= connection->gauged_ms;
		if (uploads || channel_delivery(connection->channel) == CHANNEL_SLOW)
			connection->slow_ms = now_ms;
		connection->upload = upload;
		connection->gauged_ms = now_ms;
	}
	return connection->slow_ms != 0 && now_ms < connection->slow_ms + CHANNEL_STUCK_MS;
}

bool connection_silent(struct connection *connection, uint64_t now_ms)
{
	/* The ping may still be on its way, or its answer may wait for its turn. */
	if ((connection_slow(connection, now_ms) || channel_is_waiting(connection->channel)) && connection->probed)
		connection->probed_ms = now_ms;
	if (!connection->probed && now_ms >= connection->probed_ms + RPC_PING_MS) {
		connection->probed = nghttp2_submit_ping(connection->session, NGHTTP2_FLAG_NONE, NULL) == 0;
		connection->probed_ms = now_ms;
		connection_soon(connection);
	}
	return connection->probed && now_ms >= connection->probed_ms + RPC_PONG_MS;
}

/* ---- Its channel ---- */

static void on_opened(void *arg)
{
	struct connection *connection = arg;
	if (!acceptor_identify(&connection->client, connection->channel))
		return;
	if (http2_start(connection) != 0) {
		connection_destroy(connection);
		return;
	}
	if (rpc_stopping(connection->rpc))
		connection_drain(connection);
	/* Our SETTINGS wait for the client's first bytes: before an answer in HTTP/1 they would make it unreadable. */
}

static void on_bytes(void *arg, const void *data, size_t size)
{
	struct connection *connection = arg;
	if (connection->leaving)
		return;
	connection->used_ms = rpc_now(connection->rpc);
	connection->probed = false;
	const ssize_t taken = nghttp2_session_mem_recv(connection->session, data, size);
	if (taken < 0) {
		tell(connection, OBSERVE_MALFORMED, nghttp2_strerror((int)taken));
		leave(connection);
	}
	connection_soon(connection);
}

static void on_soon(void *arg)
{
	struct connection *connection = arg;
	if (!connection->evicted) {
		send_all(connection);
		return;
	}
	tell(connection, OBSERVE_CROWDED, SERVICE_EVICTED);
	connection_destroy(connection);
}

static void on_over(void *arg, int status, const char *sentence)
{
	struct connection *connection = arg;
	if (!acceptor_refuse_failed(&connection->client, status, sentence))
		connection_destroy(connection);
}

static const struct channel_ops channel_ops = {.opened = on_opened,
                                               .bytes = on_bytes,
                                               .soon = on_soon,
                                               .drained = on_soon,
                                               .flushed = on_flushed,
                                               .closed = on_over,
                                               .not_http = CHANNEL_NOT_HTTP("--grpc")};

/* ---- Its life ---- */

static void on_accepted(void *owner, void *arg, struct channel *channel)
{
	struct rpc *rpc = owner;
	struct connection *connection = arg;
	connection->rpc = rpc;
	connection->channel = channel;
	service_share_init(&connection->share, rpc->service, SERVICE_ANSWERS, &share_ops, connection);
	connection->used_ms = connection->allowed_ms = rpc_now(rpc);
	CHAIN_JOIN(rpc->connections, connection, next, place);
}

static void on_refused(void *arg, enum observe_refusal refusal, const char *reason)
{
	struct connection *connection = arg;
	if (refusal == OBSERVE_CROWDED)
		connection->rpc->refusals++; /* for the event rpc_crowded */
	else
		report(connection, reason);
	connection_destroy(connection);
}

const struct acceptor_protocol connection_protocol = {
	.name = "gRPC",
	.key = "grpc",
	.label = OBSERVE_GRPC,
	.silence_ms = RPC_SILENCE_MS,
	.connections = {"grpc_connections", "too many gRPC connections (at most 4,096)", -EAGAIN,
                        POOL_SIZES(RPC_CONNECTIONS_MAX)},
	.overflow_max = RPC_OVERFLOW_MAX,
	.connection_size = sizeof(struct connection),
	.ops = &channel_ops,
	.wake = rpc_wake,
	.accepted = on_accepted,
	.refused = on_refused,
};

void connection_destroy(struct connection *connection)
{
	while (connection->calls != NULL)
		call_closed(connection->calls);
	if (connection->holds)
		hold_forget(connection);
	CHAIN_LEAVE(connection, next, place);
	acceptor_leave(&connection->client);
	service_share_finish(&connection->share);
	nghttp2_session_del(connection->session);
	channel_destroy(connection->channel);
	free(connection);
}

void connection_drain(struct connection *connection)
{
	if (connection->session == NULL || connection->told)
		return;
	connection->told = true;
	nghttp2_submit_shutdown_notice(connection->session);
	for (struct call *call = connection->calls, *next; call != NULL; call = next) {
		next = call->next;
		if (!call->done && call->method != NULL && call->method->drain != NULL)
			call->method->drain(call);
	}
	connection_soon(connection);
}

/* The client has had the time to see the notice: what comes from now on is not taken. */
static void go_away(struct connection *connection)
{
	if (connection->gone)
		return;
	connection->told = connection->gone = true;
	nghttp2_submit_goaway(connection->session, NGHTTP2_FLAG_NONE,
	                      nghttp2_session_get_last_proc_stream_id(connection->session), NGHTTP2_NO_ERROR, NULL, 0);
	connection_soon(connection);
}

int connection_claim(struct connection *connection, const struct pool_user *user)
{
	const int rc = acceptor_claim(&connection->client, user);
	service_share_assign(&connection->share, user);
	if (rc != 0) {
		connection->rpc->refusals++;
		go_away(connection);
	}
	return rc;
}

static void tick(struct connection *connection, uint64_t now_ms)
{
	const struct rpc *rpc = connection->rpc;
	if (connection->leaving && now_ms > connection->leave_ms + 1000) {
		connection_destroy(connection);
	} else if (connection->leaving) {
		connection_soon(connection); /* its GOAWAY may not be written yet; send_all ends it afterwards */
	} else if (rpc_stopping(rpc) && now_ms > rpc->acceptor.stop_ms + ACCEPTOR_DRAIN_MS) {
		connection_destroy(connection);
	} else if (rpc_stopping(rpc) && connection->session == NULL) {
		connection_destroy(connection);
	} else if (rpc_stopping(rpc) && now_ms >= rpc->acceptor.stop_ms + 2 * RPC_TICK_MS) {
		go_away(connection);
	} else if (connection->call_count == 0 && now_ms > connection->used_ms + RPC_IDLE_MS) {
		go_away(connection);
	}
}

void connections_tick(struct rpc *rpc, uint64_t now_ms)
{
	for (struct connection *connection = rpc->connections, *next; connection != NULL; connection = next) {
		next = connection->next;
		allow_again(connection, now_ms);
		if (connection->throttled)
			connection_count(connection);
		tick(connection, now_ms);
	}
	acceptor_tick(&rpc->acceptor);
	service_budget_look(rpc->service, SERVICE_ANSWERS, now_ms);
}
