/* produce: Produce and ProduceStream. The records that have come are appended as one batch; while it is on its way to disk
 * the next ones gather. They are acknowledged in their order. */
#include "net/rpc/methods/methods.h"

#include "base/observe/observe.h"
#include "net/rpc/methods/batch.h"

#include <errno.h>
#include <string.h>

/* Records on their way through the service. */
struct sent {
	struct service_append append;
	struct call *call;
	struct sent *next;
	uint32_t count;
	size_t size;
	bool answered_once, under_session, has_id;
	bool answered;
};

struct produce {
	struct batch batch; /* what gathers */
	/* What is under way, in order. */
	struct sent *first, **last;
	uint32_t under_way, sessions_under_way;
	size_t under_way_size;
	int failure;             /* with which the call ends once what was sent before is answered */
	const char *sentence;    /* that says more of it; NULL: none */
	bool all;                /* the client sends no more */
	uint64_t blocked_ms;     /* since when there is no room in the service's queue; 0: there is */
	struct trace_scope span; /* of what gathers, since it was first to be appended */
};

/* What the client is told of a record that is not acknowledged. */
static void fail(struct call *call, int error, const char *sentence)
{
	call->outcome = service_unknown(error) ? "unknown" : "refused";
	call_refuse(call, error, sentence);
}

/* Ends the call where nothing is under way any more that comes before its end. */
static void settle(struct call *call)
{
	const struct produce *produce = call->state;
	if (call->done || produce->first != NULL)
		return;
	if (produce->failure != 0)
		fail(call, produce->failure, produce->sentence);
	else if (produce->all && batch_count(&produce->batch) == 0)
		call_succeed(call);
}

/* Whether no more records are taken in for now. */
static bool is_full(struct call *call)
{
	const struct produce *produce = call->state;
	return produce->failure != 0 || produce->under_way >= RPC_PIPELINE_COUNT ||
	       produce->under_way_size >= RPC_PIPELINE_SIZE || produce->sessions_under_way >= SERVICE_SESSION_BATCHES ||
	       produce->blocked_ms != 0 || !call_room(call);
}

/* ---- Answers ---- */

/* Ends the span of records that are answered with a status. */
static void end_span(const struct call *call, const struct trace_scope *scope, uint32_t count, uint64_t offset,
                     int status)
{
	if (scope->context.sampled)
		trace_add(&(struct trace_span){
			.scope = *scope,
			.kind = TRACE_SERVER,
			.name = call->method->path + 1,
			.attributes = {TRACE_TEXT("rpc.system", "grpc"), TRACE_TEXT("rpc.service", "log.v1.Log"),
		                       TRACE_TEXT("rpc.method", strrchr(call->method->path, '/') + 1),
		                       TRACE_NUMBER("rpc.grpc.status_code",
		                                    status == 0 ? STATUS_OK : status_of(status)),
		                       TRACE_NUMBER("clog.records", count),
		                       status == 0 ? TRACE_NUMBER("clog.offset", offset)
		                                   : TRACE_TEXT("error.type", strerrorname_np(-status))},
			.error = status == 0 ? NULL : status_sentence(status)});
}

static void acknowledge(struct call *call, const struct sent *sent)
{
	Log__V1__ProduceResponse response = LOG__V1__PRODUCE_RESPONSE__INIT;
	const uint32_t count = sent->answered_once ? 1 : sent->count;
	struct service_log log;
	if (call->method != &produce_one && call->method != &produce_stream &&
	    service_log(call->rpc->service, call->log.id, &log) == 0) {
		response.next_offset = log.next_offset;
		response.stream_end = log.stream_end;
	}
	if (sent->has_id) {
		struct service_state state;
		service_state(call->rpc->service, &state);
		response.repeated = sent->append.repeated;
		response.id_window_s = state.id_window_ms / 1000;
	}
	for (uint32_t i = 0; i < count; i++) {
		response.offset = sent->append.first_offset + i;
		call_reply(call, &response.base);
	}
}

/* The first that is under way is answered. */
static void take_answer(struct call *call, const struct sent *sent)
{
	const int status = sent->append.status;
	if (status == 0)
		acknowledge(call, sent);
	else if (status == -EEXIST && ((const struct produce *)call->state)->batch.by_key)
		fail(call, status,
		     "conditional append refused: a key in this request may have changed since 'expected_offset'; read "
		     "the keys again");
	else
		fail(call, status,
		     status == -EINVAL ? "cannot append: the session key is wrong, or the sequence number was already "
		                         "used for a different record"
		                       : NULL);
}

static void on_appended(struct service_append *append, void *arg)
{
	struct sent *sent = arg;
	struct call *call = sent->call;
	struct produce *produce = call->state;
	sent->answered = true;
	call_keep(call);
	while ((sent = produce->first) != NULL && sent->answered) {
		produce->first = sent->next;
		if (produce->first == NULL)
			produce->last = &produce->first;
		produce->under_way -= sent->count;
		produce->under_way_size -= sent->size;
		produce->sessions_under_way -= sent->under_session;
		end_span(call, &sent->append.span, sent->count, sent->append.first_offset, sent->append.status);
		if (!call->done)
			take_answer(call, sent);
		recycler_free(sent, &call->rpc->recycler);
		call_release(call);
	}
	settle(call);
	if (!call->done && call->paused && !is_full(call))
		call_resume(call);
	call_release(call);
}

/* ---- Appending ---- */

static struct sent *make_sent(struct call *call)
{
	const struct produce *produce = call->state;
	struct sent *sent = recycler_calloc(1, sizeof *sent, &call->rpc->recycler);
	if (sent == NULL)
		return NULL;
	sent->call = call;
	sent->count = batch_count(&produce->batch);
	sent->size = batch_size(&produce->batch);
	sent->answered_once = produce->batch.answered_once;
	sent->has_id = produce->batch.id_size > 0;
	sent->under_session = produce->batch.session.id != 0;
	return sent;
}

static void on_room(void *arg);

static void block(struct call *call)
{
	struct produce *produce = call->state;
	struct rpc *rpc = call->rpc;
	if (produce->blocked_ms == 0)
		produce->blocked_ms = rpc_now(rpc) + 1;
	call_wait(call, &rpc->blocked);
	call_pause(call);
	if (rpc->awaits_room)
		return;
	rpc->awaits_room = true;
	service_ready(rpc->service, on_room, rpc);
}

/* Appends what is gathered. Where there is no room it stays. */
static void append(struct call *call)
{
	struct produce *produce = call->state;
	if (batch_count(&produce->batch) == 0 || produce->failure != 0)
		return;
	if (!produce->span.context.sampled)
		produce->span = trace_enter(&call->request.trace);
	struct sent *sent = make_sent(call);
	int rc = sent == NULL
	                 ? -ENOMEM
	                 : batch_append(&produce->batch, &call->caller, &call->user, &sent->append, on_appended, sent);
	if (rc == -EAGAIN) {
		recycler_free(sent, &call->rpc->recycler);
		block(call);
		return;
	}
	produce->blocked_ms = 0;
	const struct trace_scope span = produce->span;
	produce->span = (struct trace_scope){0};
	/* It is in the service's hands, or there is no hope for it. */
	batch_clear(&produce->batch);
	if (rc == -EMSGSIZE)
		observe_refused_appends(rc, 1);
	if (rc < 0) {
		end_span(call, &span, 0, 0, rc);
		recycler_free(sent, &call->rpc->recycler);
		produce->failure = rc;
		settle(call);
		return;
	}
	sent->append.span = span;
	call_keep(call);
	*produce->last = sent;
	produce->last = &sent->next;
	produce->under_way += sent->count;
	produce->under_way_size += sent->size;
	produce->sessions_under_way += sent->under_session;
}

static void try_again(struct call *call)
{
	const struct produce *produce = call->state;
	call_keep(call);
	call_leave(call);
	append(call);
	if (!call->done && produce->blocked_ms == 0 && !is_full(call))
		call_resume(call);
	call_release(call);
}

static void on_room(void *arg)
{
	struct rpc *rpc = arg;
	struct call *round = rpc->blocked;
	rpc->awaits_room = false;
	/* Those that are blocked anew are in the next round. */
	rpc->blocked = NULL;
	if (round != NULL)
		round->waiting_place = &round;
	while (round != NULL)
		try_again(round);
	rpc_end(rpc);
}

void produce_tick(struct rpc *rpc, uint64_t now_ms)
{
	for (struct call *call = rpc->blocked, *next; call != NULL; call = next) {
		struct produce *produce = call->state;
		next = call->waiting_next;
		if (now_ms < produce->blocked_ms + RPC_ROOM_MS)
			continue;
		call_leave(call);
		end_span(call, &produce->span, batch_count(&produce->batch), 0, -EAGAIN);
		produce->span = (struct trace_scope){0};
		batch_clear(&produce->batch);
		produce->failure = -EAGAIN;
		settle(call);
	}
}

/* ---- The methods ---- */

/* Turns to the request's log. A lookup that may end the call waits until all requests before it are answered. */
static bool change_log(struct call *call, const Log__V1__ProduceRequest *request)
{
	const struct produce *produce = call->state;
	if (produce->first == NULL)
		return lookup_log(call, request->log, request->log_id);
	if (!lookup_here(call, request->log, request->log_id))
		call_pause(call);
	return !call->paused;
}

/* Ends the call with an error once the requests before this one are answered. Returns false, for message. */
static bool refuse(struct call *call, int error, const char *sentence)
{
	struct produce *produce = call->state;
	append(call);
	if (produce->failure == 0) {
		produce->failure = error;
		produce->sentence = sentence;
	}
	call_pause(call);
	settle(call);
	return false;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct produce *produce = call->state;
	const Log__V1__ProduceRequest *request = arena_unpack(&call->rpc->arena, &log__v1__produce_request__descriptor,
	                                                      data, size);
	const char *wrong = request == NULL ? "malformed request: not a valid ProduceRequest" : batch_check(request);
	if (wrong != NULL)
		return refuse(call, -EINVAL, wrong);
	const bool same_log = lookup_same(call, request->log, request->log_id);
	if (batch_count(&produce->batch) > 0 && !(same_log && batch_fits(&produce->batch, request)))
		append(call);
	if (!call->done && is_full(call))
		call_pause(call);
	if (call->done || call->paused || !(same_log || change_log(call, request)))
		return false;
	produce->batch.log = call->log.id;
	produce->batch.by_key = call->method == &produce_by_key || (call->method == &produce_fenced && request->by_key);
	/* Its refusal tells that a key has changed. */
	if (produce->batch.by_key && !allow_action(call, AUTH_READ))
		return false;
	const int rc = batch_add(&produce->batch, request);
	if (rc == -EMSGSIZE) {
		const struct trace_scope span = trace_enter(&call->request.trace);
		end_span(call, &span, 0, 0, rc);
		observe_refused_appends(rc, 1);
	}
	return rc == 0 || refuse(call, rc, NULL);
}

/* Counts the batch as input. An empty one keeps its memory for the next records, unless that is short. */
static void gap(struct call *call)
{
	struct produce *produce = call->state;
	append(call);
	const size_t plenty_size = RPC_INPUT_SIZE_MAX / 8 + call->rpc->call_count * RPC_CALL_SIZE;
	if (batch_count(&produce->batch) == 0 &&
	    (call->rpc->input.total > plenty_size || call->connection->input_size > RPC_CONNECTION_INPUT_SIZE_MAX / 4))
		batch_finish(&produce->batch);
	call->kept_size = batch_memory(&produce->batch);
}

static void ended(struct call *call)
{
	struct produce *produce = call->state;
	produce->all = true;
	if (batch_count(&produce->batch) == 0)
		batch_finish(&produce->batch); /* now, so that the next call gets the same blocks */
	settle(call);
}

static void more(struct call *call)
{
	if (call->paused && !is_full(call))
		call_resume(call);
}

/* What has been taken in is answered first. */
static void drain(struct call *call)
{
	struct produce *produce = call->state;
	if (!call->method->client_streams)
		return;
	if (produce->failure == 0)
		produce->failure = -ESHUTDOWN;
	call_pause(call);
	settle(call);
}

/* Of a record that is under way nobody knows what becomes of it. */
static void stop(struct call *call)
{
	struct produce *produce = call->state;
	if (call->status != STATUS_OK && call->outcome == NULL)
		call->outcome = produce != NULL && produce->first != NULL ? "unknown" : "refused";
	if (produce != NULL)
		batch_finish(&produce->batch); /* it is not counted any more */
}

static void begin(struct call *call)
{
	struct produce *produce = call->state;
	batch_clear(&produce->batch);
	produce->last = &produce->first;
}

/* What all have alike. */
#define PRODUCE                                                                                                        \
	.action = AUTH_PRODUCE, .state_size = sizeof(struct produce), .begin = begin, .message = message, .gap = gap,  \
	.ended = ended, .more = more, .leave = METHOD_LOG, .drain = drain, .stop = stop

const struct method produce_one = {.path = "/log.v1.Log/Produce", PRODUCE};
const struct method produce_to = {.path = "/log.v1.Log/ProduceTo", PRODUCE};
const struct method produce_attributed = {.path = "/log.v1.Log/ProduceAttributed", PRODUCE};
const struct method produce_by_key = {.path = "/log.v1.Log/ProduceByKey", PRODUCE};
const struct method produce_fenced = {.path = "/log.v1.Log/ProduceFenced", PRODUCE};
const struct method produce_once = {.path = "/log.v1.Log/ProduceOnce", PRODUCE};
const struct method produce_stream = {
	.path = "/log.v1.Log/ProduceStream", .client_streams = true, .lasts = true, PRODUCE};
