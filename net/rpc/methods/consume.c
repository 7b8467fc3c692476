/* consume: Consume and ConsumeStream. Records are read one after the other, as fast as the client takes them. */
#include "net/rpc/methods/consume.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "net/rpc/methods/methods.h"
#include "net/rpc/methods/record.h"

#include <errno.h>
#include <string.h>

#define RANGE_SIZE (64u << 10) /* bytes that a stream reads at once */

/* One append wakes all followers of its log, so each reads in its connection's turn. */
static void on_more(void *arg)
{
	struct call *call = arg;
	if (call->done)
		return;
	call->wants_room = true;
	connection_soon(call->connection);
}

/* Returns true when it has only begun to watch: there may be more already. */
static bool await_more(struct call *call)
{
	struct consume *consume = call->state;
	if (consume->watching)
		return false;
	consume->watching = true;
	service_watch_log(call->rpc->service, &consume->watch, call->log.id, on_more, call);
	return true;
}

void consume_stop(struct call *call)
{
	struct consume *consume = call->state;
	if (consume != NULL && consume->watching)
		service_unwatch(call->rpc->service, &consume->watch);
	if (consume == NULL)
		return;
	consume->watching = false;
	if (call->done)
		consume->cursor.share = NULL; /* a fetch may outlive the connection */
}

/* ---- The end of the log, as the leader knows it ---- */

static void on_end(struct service_command *command, void *arg)
{
	struct call *call = arg;
	struct consume *consume = call->state;
	consume->waits = false;
	if (!call->done && command->status != 0) {
		call_fail(call, command->status);
	} else if (!call->done && command->next_offset <= consume->cursor.offset) {
		call_fail(call, -ENOENT);
	} else if (!call->done) {
		consume->awaited = true;
		await_more(call);
		consume_serve(call);
	}
	call_release(call);
}

static void ask_end(struct call *call)
{
	struct consume *consume = call->state;
	consume->command = (struct service_command){.kind = SERVICE_END, .log = call->log.id};
	consume->command.user = gate_user(&call->caller);
	int rc = service_command(call->rpc->service, &consume->command, on_end, call);
	if (rc < 0) {
		call_fail(call, rc);
		return;
	}
	consume->waits = true;
	call_keep(call);
}

/* ---- Records ---- */

static void give(struct call *call)
{
	struct consume *consume = call->state;
	struct record_message message;
	Log__V1__ConsumeResponse response = LOG__V1__CONSUME_RESPONSE__INIT;
	const int rc = record_describe(&message, &consume->cursor.record, consume->cursor.data);
	if (rc != 0)
		call_fail(call, rc);
	response.record = &message.record;
	consume->cursor.offset++;
	call_reply(call, &response.base);
	consume->credit--;
	if (consume->moved != NULL && !call->done)
		consume->moved(call, true);
	if (!consume->streams)
		call_succeed(call);
}

/* A read has failed. Returns whether another one is worth trying now. */
static bool recover(struct call *call, int status)
{
	struct consume *consume = call->state;
	service_cursor_drop(&consume->cursor);
	if (status == -ESTALE && consume->skips && service_cursor_skip(&consume->cursor) > 0) {
		consume->moved(call, false);
		return true;
	}
	if (status == -ETIMEDOUT && consume->streams)
		return await_more(call); /* it is not known yet whether there is such a record */
	if (status != -ENOENT)
		call_fail(call, status);
	else if (consume->streams || consume->awaited)
		return await_more(call);
	else
		ask_end(call);
	return false;
}

static void on_fetched(void *arg)
{
	struct call *call = arg;
	struct consume *consume = call->state;
	consume->waits = false;
	consume_serve(call);
	call_release(call);
}

void consume_start(struct call *call, uint64_t offset)
{
	struct consume *consume = call->state;
	consume->cursor = (struct service_cursor){.service = call->rpc->service,
	                                          .log = call->log.id,
	                                          .range_size = RANGE_SIZE,
	                                          .offset = offset,
	                                          .kept = consume->skips,
	                                          .cb = on_fetched,
	                                          .arg = call,
	                                          .share = &call->connection->share};
}

void consume_serve(struct call *call)
{
	struct consume *consume = call->state;
	while (!call->done && !consume->waits && consume->credit > 0 && call_room(call)) {
		const int rc = service_cursor_peek(&consume->cursor, consume->credit);
		if (rc == SERVICE_PENDING) {
			consume->waits = true;
			call_keep(call);
		} else if (rc == SERVICE_CURSOR_NO_ROOM) {
			call->wants_room = true;
			break;
		} else if (rc < 0 && !recover(call, rc)) {
			break;
		}
		/* A range is sent whole, so that a call that waits for room keeps no buffer. */
		while (consume->credit > 0 && service_cursor_peek(&consume->cursor, 0) == SERVICE_DONE)
			give(call);
		connection_count(call->connection);
	}
	service_cursor_drop(&consume->cursor);
}

/* ---- The methods ---- */

static void begin(struct call *call)
{
	struct consume *consume = call->state;
	consume->streams = call->method == &consume_stream;
}

static bool take_since(struct call *call, const Log__V1__ConsumeRequest *request)
{
	struct consume *consume = call->state;
	struct clog_error err = {0};
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	if (request->offset != 0)
		call_refuse(call, -EINVAL, "'offset' and 'since' cannot be used together");
	else if (service_parse_when(request->since, strlen(request->since), now_ns, &consume->cursor.since_ns, &err) !=
	         0)
		call_refuse(call, -EINVAL, err.text);
	consume->cursor.seeks = true;
	return !call->done;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct consume *consume = call->state;
	const Log__V1__ConsumeRequest *request = call_unpack(call, &log__v1__consume_request__descriptor, data, size);
	if (request == NULL || !lookup_log(call, request->log, request->log_id))
		return false;
	consume_start(call, request->offset);
	if (request->since[0] != '\0' && (!take_since(call, request) || !lookup_synced(call)))
		return false;
	consume->credit = consume->streams ? UINT64_MAX : 1;
	consume_serve(call);
	return true;
}

/* One that reads has its answer soon. */
static void drain(struct call *call)
{
	const struct consume *consume = call->state;
	if (consume->streams || consume->watching)
		call_fail(call, -ESHUTDOWN);
}

/* What both have alike. */
#define CONSUME                                                                                                        \
	.action = AUTH_READ, .state_size = sizeof(struct consume), .begin = begin, .message = message,                 \
	.more = consume_serve, .drain = drain, .stop = consume_stop, .leave = METHOD_LOG

const struct method consume_one = {.path = "/log.v1.Log/Consume", .timeout_ms = RPC_ANSWER_MS, CONSUME};
const struct method consume_stream = {.path = "/log.v1.Log/ConsumeStream", .lasts = true, CONSUME};
