#include "net/rpc/private.h"

#include "base/chain/chain.h"
#include "base/turn/turn.h"
#include "net/rpc/methods/methods.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* ---- Its life ---- */

int call_create(struct connection *connection, int32_t stream)
{
	static_assert(sizeof(struct call) < RECYCLER_STEP * (RECYCLER_SIZES - 1), "calls are recycled");
	struct call *call = recycler_malloc(sizeof *call, &connection->rpc->recycler);
	if (call == NULL)
		return -ENOMEM;
	memset(call, 0, offsetof(struct call, caller));
	call->rpc = connection->rpc;
	call->connection = connection;
	call->stream = stream;
	call->uses = 1;
	gate_init(&call->caller, "grpc", call->rpc->service, call->rpc->auth, &connection->client.principal,
	          connection->client.address);
	CHAIN_JOIN(connection->calls, call, next, place);
	connection->call_count++;
	call->rpc->call_count++;
	nghttp2_session_set_stream_user_data(connection->session, stream, call);
	return 0;
}

void call_keep(struct call *call)
{
	call->uses++;
}

void call_release(struct call *call)
{
	struct rpc *rpc = call->rpc;
	if (--call->uses > 0)
		return;
	if (call->state != NULL && call->method->state_size > 0) {
		if (call->method->finish != NULL)
			call->method->finish(call);
		recycler_free(call->state, &rpc->recycler);
	}
	pool_release(&call->charge);
	pool_release(&call->input_charge);
	recycler_free(call->saved, &rpc->recycler);
	free(call->message);
	free(call->log.command);
	recycler_free(call, &rpc->recycler);
	rpc->call_count--;
	rpc_end(rpc);
}

void call_wait(struct call *call, struct call **list)
{
	call_leave(call);
	CHAIN_JOIN(*list, call, waiting_next, waiting_place);
}

void call_leave(struct call *call)
{
	CHAIN_LEAVE(call, waiting_next, waiting_place);
}

static void set_deadline(struct call *call)
{
	struct rpc *rpc = call->rpc;
	call->deadline_ms = rpc_now(rpc) + (call->request.timed ? call->request.timeout_ms : call->method->timeout_ms);
	CHAIN_JOIN(rpc->timed, call, timed_next, timed_place);
}

/* Nothing is taken in and waited for any more. */
static void stop(struct call *call)
{
	call->done = true;
	CHAIN_LEAVE(call, timed_next, timed_place);
	if (call->method != NULL && call->method->stop != NULL)
		call->method->stop(call);
	call_leave(call);
	framing_finish(&call->input);
	call_count_input(call);
}

void call_closed(struct call *call)
{
	struct connection *connection = call->connection;
	if (!call->done)
		stop(call);
	CHAIN_LEAVE(call, next, place);
	connection->output_size -= call->output_end - call->output_begin;
	connection->output_capacity -= call->output_capacity;
	connection->call_count--;
	call->connection = NULL;
	recycler_free(call->output, &call->rpc->recycler);
	call->output = NULL;
	call_release(call);
}

/* ---- Answering ---- */

#define NV(text_name, text_value)                                                                                      \
	{                                                                                                              \
		.name = (uint8_t *)(text_name), .value = (uint8_t *)(text_value), .namelen = strlen(text_name),        \
		.valuelen = strlen(text_value)                                                                         \
	}
/* The same for literals, which nghttp2 need not copy. */
#define LITERAL(text_name, text_value)                                                                                 \
	{                                                                                                              \
		(uint8_t *)(text_name), (uint8_t *)(text_value), sizeof(text_name) - 1, sizeof(text_value) - 1,        \
			NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE                                   \
	}
#define UNCONFIRMED LITERAL("clog-unconfirmed", "true")
#define FIELDS_MAX 11

void call_submit_status(struct call *call)
{
	char code[12], message[3 * RPC_MESSAGE_SIZE];
	nghttp2_nv fields[FIELDS_MAX];
	size_t count = 0;
	if (call->answered && call->status == STATUS_OK && !call->unconfirmed) {
		static const nghttp2_nv ok = LITERAL("grpc-status", "0");
		connection_check(call->connection,
		                 nghttp2_submit_trailer(call->connection->session, call->stream, &ok, 1));
		return;
	}
	snprintf(code, sizeof code, "%d", (int)call->status);
	status_encode(call->message != NULL ? call->message : "", message, sizeof message);
	if (!call->answered) {
		fields[count++] = (nghttp2_nv)NV(":status", "200");
		fields[count++] = (nghttp2_nv)NV("content-type", "application/grpc");
	}
	fields[count++] = (nghttp2_nv)NV("grpc-status", code);
	if (message[0] != '\0')
		fields[count++] = (nghttp2_nv)NV("grpc-message", message);
	if (call->outcome != NULL)
		fields[count++] = (nghttp2_nv)NV("clog-outcome", call->outcome);
	if (call->refusal != REFUSAL_NONE)
		fields[count++] = (nghttp2_nv)NV("clog-refusal", refusal_row(call->refusal)->name);
	if (call->error != 0)
		fields[count++] = (nghttp2_nv)NV("clog-errno", strerrorname_np(-call->error));
	/* clog's client takes the last errno that it knows. Before 0.4.0 it does not know EDQUOT, and would take
	 * the bare status for "busy" and hold back its appends to all logs. For any other client without a user-agent,
	 * the true errno is both the first and the last. */
	if (call->error == -EDQUOT && !call->request.has_agent) {
		fields[count++] = (nghttp2_nv)NV("clog-errno", "ENOSPC");
		fields[count++] = (nghttp2_nv)NV("clog-errno", "EDQUOT");
	}
	if (call->unconfirmed)
		fields[count++] = (nghttp2_nv)UNCONFIRMED;
	if (call->accept_encoding != NULL && !call->answered)
		fields[count++] = (nghttp2_nv)NV("grpc-accept-encoding", call->accept_encoding);
	nghttp2_session *session = call->connection->session;
	if (call->answered)
		connection_check(call->connection, nghttp2_submit_trailer(session, call->stream, fields, count));
	else
		connection_check(call->connection, nghttp2_submit_response(session, call->stream, fields, count, NULL));
	call->answered = true;
}

/* Something has been added to what is to be sent: data, or the status. */
static void push(struct call *call)
{
	static const nghttp2_nv fields[] = {LITERAL(":status", "200"), LITERAL("content-type", "application/grpc"),
	                                    UNCONFIRMED};
	const nghttp2_data_provider provider = {.source.ptr = call, .read_callback = call_send};
	nghttp2_session *session = call->connection->session;
	if (!call->answered && call->done && call->output_end == call->output_begin) {
		call_submit_status(call);
	} else if (!call->answered) {
		call->answered = true;
		connection_check(call->connection,
		                 nghttp2_submit_response(session, call->stream, fields,
		                                         sizeof fields / sizeof fields[0] - !call->unconfirmed,
		                                         &provider));
	} else if (call->deferred) {
		call->deferred = false;
		connection_check(call->connection, nghttp2_session_resume_data(session, call->stream));
	}
	connection_soon(call->connection);
}

/* Gives room for size bytes behind what waits; NULL without memory. */
static unsigned char *extend(struct call *call, size_t size)
{
	if (call->output_end + size > call->output_capacity && call->output_begin > 0) {
		memmove(call->output, call->output + call->output_begin, call->output_end - call->output_begin);
		call->output_end -= call->output_begin;
		call->output_begin = 0;
	}
	if (call->output_end + size > call->output_capacity) {
		const size_t capacity = call->output_end + size + MIN(call->output_end + size, RPC_OUTPUT_SIZE / 4);
		unsigned char *grown = recycler_realloc(call->output, capacity, &call->rpc->recycler);
		if (grown == NULL)
			return NULL;
		call->output = grown;
		call->connection->output_capacity += capacity - call->output_capacity;
		call->output_capacity = capacity;
	}
	return call->output + call->output_end;
}

unsigned char *call_reply_begin(struct call *call, size_t size)
{
	if (!call->done && !service_share_fits(&call->connection->share, size))
		call_refuse_answer(call);
	unsigned char *head = call->done ? NULL : extend(call, FRAMING_HEAD_SIZE + size);
	if (head == NULL)
		call_fail(call, -ENOMEM);
	return head != NULL ? head + FRAMING_HEAD_SIZE : NULL;
}

void call_reply_end(struct call *call, size_t size)
{
	framing_head((uint32_t)size, call->output + call->output_end);
	call->output_end += FRAMING_HEAD_SIZE + size;
	call->connection->output_size += FRAMING_HEAD_SIZE + size;
	call->connection->served_stream = call->stream;
	if (size > SERVICE_SHARE_SMALL_SIZE)
		connection_count(call->connection);
	push(call);
}

void call_reply(struct call *call, const ProtobufCMessage *message)
{
	unsigned char *data = call_reply_begin(call, protobuf_c_message_get_packed_size(message));
	if (data != NULL)
		call_reply_end(call, protobuf_c_message_pack(message, data));
}

void call_finish(struct call *call, enum status status, enum refusal refusal, const char *message)
{
	if (call->done)
		return;
	call->status = status;
	call->refusal = refusal;
	if (status != STATUS_OK) /* without memory the status has to do */
		call->message = strndup(message != NULL ? message : refusal_row(refusal)->sentence,
		                        RPC_MESSAGE_SIZE - 1);
	stop(call);
	push(call);
}

/* ---- Beginning ---- */

/* The body of that answer. It is cut if the client's window is smaller. */
static ssize_t read_not_http(nghttp2_session *session, int32_t stream, uint8_t *data, size_t size, uint32_t *flags,
                             nghttp2_data_source *source, void *arg)
{
	static const char text[] = CHANNEL_NOT_HTTP("--grpc") "\n";
	size = size < sizeof text - 1 ? size : sizeof text - 1;
	memcpy(data, text, size);
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	return (ssize_t)size;
}

/* Answers what is no call of gRPC at all, as HTTP does. */
static void refuse_http(struct call *call, const char *status)
{
	const nghttp2_nv fields[] = {NV(":status", status)};
	const nghttp2_data_provider body = {.read_callback = read_not_http};
	stop(call);
	call->answered = true;
	connection_check(call->connection, nghttp2_submit_response(call->connection->session, call->stream, fields, 1,
	                                                           call->request.head ? NULL : &body));
	connection_soon(call->connection);
}

/* Whether the call is meant for this cluster; if not, it is finished. */
static bool is_ours(struct call *call)
{
	struct service_state state = {0};
	if (call->request.cluster != 0)
		service_state(call->rpc->service, &state);
	if (call->request.bad_cluster)
		call_refuse(call, -EINVAL, "invalid clog-cluster header: expected a cluster id in decimal");
	else if (state.cluster != call->request.cluster && state.cluster == 0)
		call_refuse(call, -EHOSTUNREACH, "this member has not joined a cluster yet");
	else if (state.cluster != call->request.cluster)
		call_fail(call, -EREMCHG);
	return !call->done;
}

void call_begin(struct call *call)
{
	const struct request *request = &call->request;
	const struct method *method = method_find(request->path);
	char message[RPC_MESSAGE_SIZE];
	if (request->size > REQUEST_HEADERS_SIZE_MAX) {
		static_assert(REQUEST_HEADERS_SIZE_MAX == 24576, "a sentence names it");
		call_finish(call, STATUS_RESOURCE_EXHAUSTED, REFUSAL_TOO_LARGE,
		            "request headers too large (at most 24576 bytes)");
	} else if (!request->post) {
		refuse_http(call, "405");
	} else if (!request->grpc) {
		refuse_http(call, "415");
	} else if (method == NULL) {
		snprintf(message, sizeof message, "unknown method '%.100s'", request->path);
		call_finish(call, STATUS_UNIMPLEMENTED, REFUSAL_UNKNOWN_METHOD, message);
	} else if (request->mistimed) {
		call_refuse(call, -EINVAL, "malformed grpc-timeout header");
	} else if (rpc_stopping(call->rpc) || !allow_despite_stray(call, method)) {
		call_fail(call, -ESHUTDOWN);
	} else if (call_admit(call) && is_ours(call)) {
		call->method = method;
		if (method == &watch_state)
			watch_lapse(call);
		if (!allow_call(call))
			return;
		if (request->timed || method->timeout_ms != 0)
			set_deadline(call);
		if (method->state_size > 0 &&
		    (call->state = recycler_calloc(1, method->state_size, &call->rpc->recycler)) == NULL)
			call_fail(call, -ENOMEM);
		else if (method->begin != NULL)
			method->begin(call);
	}
}

/* ---- Taking messages in ---- */

static void refuse_framing(struct call *call, int error, size_t size)
{
	char message[RPC_MESSAGE_SIZE];
	snprintf(message, sizeof message, "message too large (%zu bytes, at most %u)", size, FRAMING_SIZE_MAX);
	if (error == -EMSGSIZE)
		call_finish(call, STATUS_RESOURCE_EXHAUSTED, REFUSAL_TOO_LARGE, message);
	else
		call_finish(call, STATUS_INTERNAL, REFUSAL_INVALID_REQUEST,
		            "malformed gRPC message: the compressed flag must be 0 or 1");
}

static void refuse_compression(struct call *call)
{
	call->accept_encoding = "identity";
	if (call->request.encoded)
		call_finish(call, STATUS_UNIMPLEMENTED, REFUSAL_UNSUPPORTED, "compressed messages are not supported");
	else
		call_finish(call, STATUS_INTERNAL, REFUSAL_INVALID_REQUEST,
		            "the message is compressed, but grpc-encoding does not specify an algorithm");
}

/* The first message, when it is there and may be taken: 1. */
static int next(struct call *call, struct framing_message *message)
{
	int rc = framing_next(&call->input, message);
	if (rc < 0)
		refuse_framing(call, rc, message->size);
	else if (rc == 1 && message->compressed)
		refuse_compression(call);
	return call->done ? 0 : rc;
}

/* Gives the method the messages that are there. Of a client that sends one it is given when there is no more. */
static void take_messages(struct call *call)
{
	struct framing_message message;
	const struct method *method = call->method;
	if (!method->client_streams && !call->taken) {
		if (next(call, &message) == 1 && framing_exceeds(&call->input))
			call_finish(call, STATUS_INTERNAL, REFUSAL_INVALID_REQUEST,
			            "this method takes one request message, but the client sent more");
		if (call->done || !call->ended)
			return;
		if (next(call, &message) != 1) {
			if (!call->done)
				call_finish(call, STATUS_INTERNAL, REFUSAL_INVALID_REQUEST,
				            "the request message is missing or truncated");
			return;
		}
	}
	call_keep(call);
	while (!call->done && !call->paused && next(call, &message) == 1)
		if (method->message(call, message.data, message.size) && !call->done) {
			framing_take(&call->input);
			call->taken = true;
		}
	if (call->ended && framing_empty(&call->input))
		framing_finish(&call->input); /* now, so that the next call gets the same block */
	if (!call->done && method->gap != NULL)
		method->gap(call);
	if (!call->done)
		call_count_input(call);
	if (!call->done && call->ended && !call->paused && !call->told_ended) {
		call->told_ended = true;
		if (!framing_empty(&call->input))
			call_finish(call, STATUS_INTERNAL, REFUSAL_INVALID_REQUEST,
			            "the last request message is truncated");
		else if (method->ended != NULL)
			method->ended(call);
	}
	call_release(call);
}

/* Gives the client its window back. */
static void consume(struct call *call)
{
	if (call->connection == NULL)
		return;
	connection_check(call->connection,
	                 nghttp2_session_consume_stream(call->connection->session, call->stream, call->unconsumed));
	call->unconsumed = 0;
	connection_soon(call->connection);
}

void call_data(struct call *call, const void *data, size_t size)
{
	call->unconsumed += size;
	if (!call->done && framing_add(&call->input, data, size) != 0)
		call_fail(call, -ENOMEM);
	if (!call->done)
		call_check_input(call);
	if (!call->done && !call->paused)
		take_messages(call);
	if (call->done || !call->paused)
		consume(call);
}

/* One read may bring a hundred requests. Those for which the turn has no time are postponed, in their order. */
void call_end(struct call *call)
{
	struct connection *connection = call->connection;
	call->ended = true;
	if (call->done || call->paused)
		return;
	if (call->method->client_streams || (connection->postponed == NULL && turn_has_time())) {
		take_messages(call);
		return;
	}
	call_pause(call);
	call_wait(call, &connection->postponed);
	connection_soon(connection);
}

void calls_go_on(struct connection *connection)
{
	for (bool has_time = true; has_time && connection->postponed != NULL; has_time = turn_has_time()) {
		struct call *oldest = connection->postponed;
		while (oldest->waiting_next != NULL)
			oldest = oldest->waiting_next;
		call_leave(oldest);
		call_resume(oldest);
	}
	if (connection->postponed != NULL)
		connection_soon(connection);
}

void call_pause(struct call *call)
{
	call->paused = true;
}

void call_resume(struct call *call)
{
	if (!call->paused || call->done)
		return;
	call->paused = false;
	take_messages(call);
	if (!call->done && !call->paused)
		consume(call);
}

void calls_tick(struct rpc *rpc, uint64_t now_ms)
{
	for (struct call *call = rpc->timed, *after; call != NULL; call = after) {
		after = call->timed_next;
		if (now_ms >= call->deadline_ms)
			call_refuse(call, -ETIMEDOUT, "deadline exceeded");
	}
}
