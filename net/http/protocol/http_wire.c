/* http_wire: the connections: their bytes, from a channel to requests, and of answers back. A connection is destroyed by the
 * callbacks of its channel and by the timer, never in the midst of a request. */
#include "net/http/protocol/protocol.h"

#include "base/chain/chain.h"
#include "base/error/error.h"
#include "base/observe/observe.h"
#include "base/turn/turn.h"
#include "net/http/records/records.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* ---- Their ends ---- */

static void destroy(struct http_connection *connection)
{
	if (connection->request != NULL)
		http_request_end(connection->request);
	CHAIN_LEAVE(connection, next, place);
	service_share_finish(&connection->share);
	const bool whole = connection->leaving && !connection->broken && channel_backlog(connection->channel) == 0;
	if (connection->unmeasured && !whole)
		channel_reset(connection->channel);
	else
		channel_destroy(connection->channel);
	acceptor_leave(&connection->client);
	free(connection->kept);
	free(connection);
}

/* Destroys one that is to end. */
static void settle(struct http_connection *connection)
{
	if (connection->ending || (connection->leaving && channel_backlog(connection->channel) == 0))
		destroy(connection);
	else if (connection->leaving)
		channel_tell_drained(connection->channel);
}

void http_wire_wake(struct http_connection *connection)
{
	channel_soon(connection->channel);
}

void http_wire_leave(struct http_connection *connection)
{
	connection->leaving = true;
	channel_soon(connection->channel);
}

/* ---- Memory ---- */

static size_t unwritten_size(const struct http_connection *connection)
{
	return connection->request != NULL ? connection->request->out_size - connection->request->out_sent : 0;
}

void http_wire_count(struct http_connection *connection)
{
	const struct http_request *request = connection->request;
	size_t size = channel_memory(connection->channel, unwritten_size(connection));
	if (request != NULL)
		size += request->out_capacity + (request->cursor.borrowed ? request->cursor.read.memory_size : 0);
	service_share_hold(&connection->share, size);
	service_share_moved(&connection->share, channel_sent(connection->channel));
	channel_throttle(connection->channel, service_share_is_overdrawn(&connection->share));
}

static void on_flushed(void *arg)
{
	http_wire_count(arg);
}

static void on_woken(void *arg)
{
	http_wire_wake(arg);
}

static bool on_evicted(void *arg)
{
	struct http_connection *connection = arg;
	if (channel_backlog(connection->channel) == 0 || connection->ending)
		return false;
	observe_refused_connection(OBSERVE_HTTP, OBSERVE_CROWDED);
	connection->ending = true;
	http_wire_wake(connection);
	return true;
}

static const struct service_share_ops share_ops = {.wake = on_woken, .evict = on_evicted};

/* Frees the buffer of an answer that has nothing to write for now. A busy one keeps a buffer of the usual size. */
static void release_out(struct http_request *request, bool busy)
{
	if (request == NULL || request->out_sent < request->out_size ||
	    request->out_capacity <= (busy ? 2 * HTTP_FILL_SIZE : SERVICE_SHARE_SMALL_SIZE))
		return;
	free(request->out);
	request->out = NULL;
	request->out_sent = request->out_size = request->out_capacity = 0;
}

/* ---- Reading ---- */

/* Where a request ends is not known: what follows is passed over until it is answered. */
static void lose(struct http_request *request, int status, int code, const char *sentence)
{
	request->lost = true;
	request->deadline_ms = 0;
	if (!request->answered)
		HTTP_ERROR(request, code, .sentence = sentence, .status = status,
		           .advice = status == 431 ? "send fewer or shorter headers" : NULL);
}

static void begin(struct http_request *request, struct http_lines *lines)
{
	static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
	http_head_take(request, lines);
	if (request->answered || request->connection->queued)
		return;
	if (request->whole)
		http_request_run(request);
	else if (!request->old && http_parse_lists(lines, "expect", "100-continue"))
		http_wire_write(request->connection, go_on, sizeof go_on - 1);
}

static ssize_t take_head(struct http_connection *connection, const char *data, size_t size)
{
	char text[HTTP_HEADER_SIZE_MAX];
	struct http_lines lines;
	struct clog_error err = {0};
	ssize_t taken = http_parse_end(data, size, &err);
	if (taken == 0)
		return 0;
	struct http_request *request = http_request_create(connection);
	if (request == NULL)
		return -ENOMEM;
	if (taken > 0) {
		memcpy(text, data, (size_t)taken);
		const int rc = http_parse_lines(&lines, text, (size_t)taken, &err);
		taken = rc == 0 ? taken : rc;
	}
	if (taken > 0)
		begin(request, &lines);
	else
		lose(request, taken == -EMSGSIZE ? 431 : 400, (int)taken, err.text);
	if (connection->queued) {
		http_request_end(request);
		channel_pause(connection->channel, true);
		return 0;
	}
	return taken > 0 ? taken : (ssize_t)size;
}

/* All of a request's body has come. */
static void complete(struct http_request *request)
{
	if (!request->answered) {
		http_request_run(request);
		return;
	}
	request->whole = true;
	http_wire_wake(request->connection);
}

static ssize_t take_chunks(struct http_request *request, const char *data, size_t size)
{
	struct clog_error err = {0};
	const char *piece;
	size_t piece_size;
	const ssize_t taken = http_chunks_take(&request->chunks, data, size, &piece, &piece_size, &err);
	if (taken < 0) {
		lose(request, 400, -EINVAL, err.text);
		return (ssize_t)size;
	}
	if (piece_size > 0 && !http_request_take(request, piece, piece_size))
		return -EMSGSIZE;
	if (request->chunks.state == HTTP_CHUNKS_DONE)
		complete(request);
	return taken;
}

static ssize_t take_body(struct http_request *request, const char *data, size_t size)
{
	if (request->in_chunks && !request->lost)
		return take_chunks(request, data, size);
	if (!request->lost && request->announced < size)
		size = request->announced;
	if (!http_request_take(request, data, size))
		return -EMSGSIZE;
	request->announced -= request->lost ? 0 : size;
	if (!request->lost && request->announced == 0)
		complete(request);
	return (ssize_t)size;
}

/* Takes what can be taken of bytes now, and gives how many. */
static size_t take(struct http_connection *connection, const char *data, size_t size)
{
	ssize_t taken = 1;
	size_t at = 0;
	while (at < size && taken > 0 && !connection->leaving && !connection->ending && !connection->queued) {
		struct http_request *request = connection->request;
		taken = request == NULL      ? take_head(connection, data + at, size - at)
		        : request->websocket ? http_websocket_take(request, data + at, size - at)
		        : !request->whole    ? take_body(request, data + at, size - at)
		                             : 0;
		at += taken > 0 ? (size_t)taken : 0;
	}
	connection->ending |= taken < 0;
	return at;
}

static int keep(struct http_connection *connection, const char *data, size_t size)
{
	if (size > connection->kept_capacity - connection->kept_size) {
		const size_t capacity = connection->kept_size + size;
		char *kept = realloc(connection->kept, capacity);
		if (kept == NULL)
			return -ENOMEM;
		connection->kept = kept;
		connection->kept_capacity = capacity;
	}
	memcpy(connection->kept + connection->kept_size, data, size);
	connection->kept_size += size;
	return 0;
}

static void take_kept(struct http_connection *connection)
{
	const size_t taken = take(connection, connection->kept, connection->kept_size);
	connection->kept_size -= taken;
	memmove(connection->kept, connection->kept + taken, connection->kept_size);
	if (connection->kept_size > HTTP_EARLY_SIZE_MAX)
		connection->ending = true;
	if (connection->kept_size > 0)
		return;
	free(connection->kept);
	connection->kept = NULL;
	connection->kept_capacity = 0;
}

static void on_bytes(void *arg, const void *data, size_t size)
{
	struct http_connection *connection = arg;
	const size_t taken = connection->kept_size == 0 ? take(connection, data, size) : 0;
	const bool waited = connection->kept_size > 0;
	if (connection->leaving || connection->ending) {
		settle(connection);
		return;
	}
	/* A request's headers have begun to come. */
	if (taken < size && !waited && connection->request == NULL)
		connection->deadline_ms = uv_now(connection->http->loop) + HTTP_HEADER_MS;
	if (taken < size && keep(connection, (const char *)data + taken, size - taken) != 0)
		connection->ending = true;
	else if (connection->kept_size > 0 && (waited || connection->kept_size > HTTP_EARLY_SIZE_MAX))
		take_kept(connection);
	settle(connection);
}

/* A connection that may have to wait keeps its input, so read little of it. */
static size_t input_room(void *arg)
{
	return acceptor_is_overflow(arg) ? HTTP_QUEUED_READ_SIZE : CHANNEL_INPUT_SIZE;
}

/* Begins the request of a connection that the acceptor has admitted after a wait. */
static void resume(struct http_connection *connection)
{
	connection->queued = false;
	connection->deadline_ms = uv_now(connection->http->loop) + HTTP_HEADER_MS;
	channel_pause(connection->channel, false);
	take_kept(connection);
}

/* ---- Writing ---- */

void http_wire_write(struct http_connection *connection, const void *data, size_t size)
{
	connection->written += size;
	channel_write(connection->channel, data, size);
}

static void write_piece(struct http_connection *connection, struct http_request *request)
{
	const unsigned char *piece = request->out + request->out_sent;
	const size_t left = request->out_size - request->out_sent;
	const size_t size = left < HTTP_PIECE_SIZE || request->websocket ? left : HTTP_PIECE_SIZE;
	if (request->websocket)
		http_websocket_text(connection, piece, size);
	else
		http_wire_write(connection, piece, size);
	request->out_sent += size;
}

static void done(struct http_connection *connection, struct http_request *request)
{
	const uint64_t now_ms = uv_now(connection->http->loop);
	const bool close = request->close || (connection->ended && connection->kept_size == 0);
	if (!request->whole) {
		/* Who is still sending is heard out for a moment, or the answer might be lost with the connection. */
		if (request->deadline_ms == 0 || request->deadline_ms > now_ms + HTTP_LINGER_MS)
			request->deadline_ms = now_ms + HTTP_LINGER_MS;
		channel_shut(connection->channel);
		return;
	}
	if (request->websocket) {
		http_websocket_close(request, request->close_code);
		return;
	}
	http_request_end(request);
	connection->deadline_ms = now_ms + (connection->kept_size > 0 ? HTTP_HEADER_MS : HTTP_IDLE_MS);
	if (close)
		http_wire_leave(connection);
}

/* Writes of the answer what there is and what the channel takes. True: it is done, and the next request has its turn. */
static bool write_some(struct http_connection *connection)
{
	struct http_request *request = connection->request;
	if (request != NULL && request->websocket)
		http_websocket_turn(request);
	while (request != NULL && request->answered && !request->closed && !request->pending && !connection->ending &&
	       !channel_busy(connection->channel)) {
		if (request->out_sent == request->out_size && request->more != NULL) {
			request->out_sent = request->out_size = 0;
			request->more(request);
		}
		if (request->out_sent < request->out_size && !request->pending) {
			write_piece(connection, request);
		} else if (request->more != NULL || request->pending) {
			return false;
		} else if (!connection->ending) {
			done(connection, request);
			return connection->request == NULL;
		}
	}
	return false;
}

/* The channel takes more. */
static void on_turn(void *arg)
{
	struct http_connection *connection = arg;
	if (connection->queued && !acceptor_is_overflow(&connection->client))
		resume(connection);
	struct http_request *request = connection->request;
	if (request != NULL && request->retry != NULL && !request->answered && !connection->ending) {
		void (*retry)(struct http_request * request) = request->retry;
		request->retry = NULL;
		retry(request);
	}
	while (!connection->leaving && write_some(connection) && connection->kept_size > 0) {
		take_kept(connection);
		if (!turn_has_time()) {
			http_wire_wake(connection);
			break;
		}
	}
	release_out(connection->request, channel_busy(connection->channel));
	service_share_decline(&connection->share);
	http_wire_count(connection);
	connection->ending |= connection->ended && connection->request == NULL && !connection->leaving;
	settle(connection);
}

/* ---- Their lives ---- */

static void on_opened(void *arg)
{
	struct http_connection *connection = arg;
	connection->deadline_ms = uv_now(connection->http->loop) + HTTP_HEADER_MS;
	acceptor_welcome(arg);
}

/* The client sends no more: what it has asked for whole is answered. */
static void on_ended(void *arg)
{
	struct http_connection *connection = arg;
	const struct http_request *request = connection->request;
	connection->ended = true;
	if (request == NULL || !request->whole || request->websocket || request->watching ||
	    ((request->consumer != NULL || request->target.route->step == HTTP_STEP_TAKE) && !request->answered))
		connection->ending = true;
	settle(connection);
}

static void on_closed(void *arg, int status, const char *sentence)
{
	if (!acceptor_refuse_failed(arg, status, sentence))
		destroy(arg);
}

static const struct channel_ops channel_ops = {.opened = on_opened,
                                               .bytes = on_bytes,
                                               .soon = on_turn,
                                               .drained = on_turn,
                                               .flushed = on_flushed,
                                               .room = input_room,
                                               .ended = on_ended,
                                               .closed = on_closed};

static void on_accepted(void *owner, void *arg, struct channel *channel)
{
	struct http *http = owner;
	struct http_connection *connection = arg;
	connection->channel = channel;
	connection->http = http;
	service_share_init(&connection->share, http->service, SERVICE_ANSWERS, &share_ops, connection);
	connection->moved_ms = uv_now(http->loop);
	CHAIN_JOIN(http->connections, connection, next, place);
}

static void on_refused(void *arg, enum observe_refusal refusal, const char *reason)
{
	struct http_connection *connection = arg;
	const struct acceptor_client *client = &connection->client;
	struct http_request *request = connection->queued ? http_request_create(connection) : NULL;
	if (request != NULL) {
		http_answer_refusal(request, REFUSAL_LIMIT_REACHED, reason);
		write_some(connection);
	}
	if ((refusal == OBSERVE_UNTRUSTED || refusal == OBSERVE_MALFORMED) && acceptor_may_report(client->acceptor))
		observe_event(OBSERVE_WARNING, "http_refused", OBSERVE_TEXT("address", client->address),
		              OBSERVE_TEXT("reason", reason));
	destroy(arg);
}

const struct acceptor_protocol http_wire_protocol = {
	.name = "HTTP",
	.key = "http",
	.label = OBSERVE_HTTP,
	.silence_ms = HTTP_STALL_MS,
	.connections = {"http_connections", "too many HTTP connections (at most 4,096)", -EAGAIN,
                        POOL_SIZES(HTTP_CONNECTIONS_MAX)},
	.overflow_max = HTTP_QUEUED_MAX,
	.keeps_unidentified = true,
	.connection_size = sizeof(struct http_connection),
	.ops = &channel_ops,
	.accepted = on_accepted,
	.refused = on_refused,
	.admitted = on_woken, /* connections are short, and many clients do not try again */
};

/* Whether the client takes nothing of what waits for it. */
static bool is_stalled(struct http_connection *connection, uint64_t now_ms)
{
	const size_t backlog = channel_backlog(connection->channel);
	const uint64_t moved = connection->written - backlog;
	if (backlog == 0 || moved != connection->moved)
		connection->moved_ms = now_ms;
	connection->moved = moved;
	return now_ms - connection->moved_ms >= HTTP_STALL_MS;
}

static bool is_late(const struct http_connection *connection, uint64_t now_ms)
{
	const struct http *http = connection->http;
	const uint64_t deadline_ms = connection->request != NULL ? connection->request->deadline_ms
	                                                         : connection->deadline_ms;
	const bool is_our_turn = connection->queued || channel_is_waiting(connection->channel);
	return (deadline_ms != 0 && now_ms >= deadline_ms && !is_our_turn) ||
	       (http->stopping && now_ms >= http->acceptor.stop_ms + ACCEPTOR_DRAIN_MS);
}

void http_wire_look(struct http_connection *connection, uint64_t now_ms)
{
	struct http_request *request = connection->request;
	connection->leaving |= connection->http->stopping && request == NULL;
	if (request != NULL && !request->answered && !request->whole && is_late(connection, now_ms))
		lose(request, 408, -ETIME, "timed out waiting for the request body");
	else if (is_late(connection, now_ms) || is_stalled(connection, now_ms))
		connection->ending = true;
	else if (request != NULL && request->answered && request->more != NULL)
		http_allow_again(request, now_ms);
	else if (request != NULL && request->poll != NULL)
		request->poll(request);
	request = connection->request;
	if (request != NULL && request->watching && now_ms - request->beat_ms >= HTTP_BEAT_MS)
		http_tail_beat(request);
	settle(connection);
}
