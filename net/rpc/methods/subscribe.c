/* subscribe: ConsumeReader. The call holds a named reader until that is moved or taken over, and as long as its client
 * answers HTTP/2 pings. */
#include "net/rpc/methods/consume.h"

#include "base/buffer/buffer.h"
#include "net/rpc/methods/methods.h"
#include "proto/log.pb-c.h"

#include <errno.h>
#include <sys/param.h>
#include <sys/random.h>

#define WINDOW 100u    /* the default limit on unacknowledged records */
#define RUNS_MAX 4096u /* the most runs of unacknowledged records that a call remembers */

/* Records with consecutive offsets. Compaction, trims and workers leave gaps between such runs. */
struct run {
	uint64_t offset, count;
};

struct subscription {
	struct consume consume; /* must be first */
	struct service_hold hold;
	uint64_t grant, acknowledged;
	uint64_t healthy_ms; /* the last time it held the reader or, before the first grant, had a leader */
	struct buffer runs;  /* of struct run: the records that were sent and are not acknowledged */
	uint64_t in_hand;    /* the number of those records */
	uint32_t window;
	bool holding;
	bool busy; /* the client has unacknowledged records */
};

/* Counts a record that was sent. Past RUNS_MAX it joins the last run despite a gap. An acknowledgement within that run
 * then counts for too many records, which widens the window but never stalls the call. */
static void note_sent(struct call *call, uint64_t offset)
{
	struct subscription *own = call->state;
	const size_t count = own->runs.size / sizeof(struct run);
	struct run *last = count > 0 ? (struct run *)own->runs.data + count - 1 : NULL;
	if (last != NULL && (last->offset + last->count == offset || count == RUNS_MAX))
		last->count++;
	else if (buffer_add(&own->runs, &(struct run){offset, 1}, sizeof(struct run)) != 0)
		call_fail(call, -ENOMEM);
	own->in_hand++;
}

/* Stops counting the sent records that the client has acknowledged. */
static void note_acknowledged(struct subscription *own)
{
	struct run *const runs = own->runs.data;
	size_t done = 0;
	for (size_t i = 0; i < own->runs.size / sizeof *runs && runs[i].offset < own->acknowledged; i++) {
		const uint64_t count = MIN(runs[i].count, own->acknowledged - runs[i].offset);
		runs[i] = (struct run){runs[i].offset + count, runs[i].count - count};
		own->in_hand -= count;
		done += runs[i].count == 0;
	}
	own->runs.size -= done * sizeof *runs;
	if (done > 0)
		memmove(runs, runs + done, own->runs.size);
}

/* Moves the cursor past the records that workers have acknowledged. */
static void pass_handled(struct call *call)
{
	struct subscription *own = call->state;
	struct service_cursor *cursor = &own->consume.cursor;
	uint64_t end;
	cursor->offset = service_hold_unhandled(call->rpc->service, &own->hold, cursor->offset, &end);
}

static void set_busy(struct call *call, bool busy)
{
	struct subscription *own = call->state;
	own->busy = busy;
	service_hold_busy(call->rpc->service, &own->hold, busy);
}

static void on_moved(struct call *call, bool sent)
{
	const struct subscription *own = call->state;
	if (sent && !own->busy)
		set_busy(call, true);
	pass_handled(call);
	if (sent)
		note_sent(call, own->consume.cursor.record.offset);
}

static void advance(struct call *call)
{
	struct subscription *own = call->state;
	if (own->hold.held)
		pass_handled(call);
	const bool sends = own->hold.held && !own->hold.paused && !call->told_ended && own->in_hand < own->window;
	own->consume.credit = sends ? own->window - own->in_hand : 0;
	if (call->told_ended && own->hold.offset < own->acknowledged)
		service_commit_place(call->rpc->service, &own->hold);
	if (call->told_ended && own->hold.offset >= own->acknowledged)
		call_succeed(call);
	else
		consume_serve(call);
}

static void on_hold(struct service_hold *hold, void *arg)
{
	struct call *call = arg;
	struct subscription *own = call->state;
	if (own->grant == 0) {
		own->grant = hold->grant;
		own->acknowledged = hold->offset;
		consume_start(call, hold->offset);
	}
	if (hold->status != 0)
		call_fail_reader(call, hold->status);
	else if (hold->grant != own->grant)
		call_finish(call, STATUS_ABORTED, REFUSAL_CALL_ENDED,
		            "the reader was moved to another offset or taken over by another consumer; retry the call");
	else
		advance(call);
}

static bool subscribe(struct call *call, const Log__V1__ConsumeReaderRequest *request)
{
	struct subscription *own = call->state;
	struct service_reader reader;
	if (!lookup_log(call, request->log, 0) || !lookup_synced(call) ||
	    !lookup_reader(call, request->reader, 0, &reader))
		return false;
	own->consume.streams = own->consume.skips = true;
	own->window = request->window != 0 ? request->window : WINDOW;
	own->healthy_ms = rpc_now(call->rpc);
	own->consume.moved = on_moved;
	own->hold.reader = reader.id;
	own->hold.user = gate_user(&call->caller);
	gate_worker(&call->caller, 0, &own->hold.worker);
	const int rc = getrandom(&own->hold.token, sizeof own->hold.token, 0) < 0
	                       ? -errno
	                       : service_hold(call->rpc->service, &own->hold, on_hold, call);
	own->holding = rc == 0;
	if (own->holding)
		call_wait(call, &call->rpc->subscribed);
	else
		call_fail_reader(call, rc);
	return true;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct subscription *own = call->state;
	const Log__V1__ConsumeReaderRequest *request = call_unpack(call, &log__v1__consume_reader_request__descriptor,
	                                                           data, size);
	if (request == NULL)
		return true;
	if (request->next_offset > own->consume.cursor.offset) {
		call_refuse(
			call, -EINVAL,
			"invalid 'next_offset': cannot acknowledge a record that has not been delivered on this call");
	} else if (!own->holding) {
		return subscribe(call, request);
	} else if (request->next_offset > own->acknowledged) {
		own->acknowledged = request->next_offset;
		service_acknowledge(call->rpc->service, &own->hold, own->acknowledged);
		note_acknowledged(own);
		set_busy(call, own->in_hand > 0);
	}
	return true;
}

void subscribe_tick(struct rpc *rpc, uint64_t now_ms)
{
	struct service_state state;
	if (rpc->subscribed == NULL)
		return;
	service_state(rpc->service, &state);
	for (struct call *call = rpc->subscribed, *next; call != NULL; call = next) {
		struct subscription *own = call->state;
		next = call->waiting_next;
		if (own->grant != 0 ? own->hold.held || own->hold.delayed : state.leader != 0)
			own->healthy_ms = now_ms;
		if (connection_silent(call->connection, now_ms))
			call_finish(call, STATUS_ABORTED, REFUSAL_CALL_ENDED,
			            "the call was ended because the client did not answer a keepalive ping");
		else if (now_ms >= own->healthy_ms + RPC_UNHELD_MS)
			call_refuse_as(call, REFUSAL_CALL_ENDED,
			               "this member could not renew the consumer's lock on the reader; retry the call");
	}
}

static void stop(struct call *call)
{
	struct subscription *own = call->state;
	consume_stop(call);
	if (own != NULL && own->holding)
		service_release(call->rpc->service, &own->hold, false);
	if (own != NULL)
		buffer_finish(&own->runs);
}

const struct method subscribe_reader = {.path = "/log.v1.Log/ConsumeReader",
                                        .leave = METHOD_LOG,
                                        .action = AUTH_CONSUME,
                                        .client_streams = true,
                                        .lasts = true,
                                        .state_size = sizeof(struct subscription),
                                        .message = message,
                                        .gap = advance,
                                        .ended = advance,
                                        .more = consume_serve,
                                        .drain = call_shut_down,
                                        .stop = stop};
