/* work: Work of log.v1.Log, which wraps service_take. One call has any number of takes from one reader, as long as its
 * client answers HTTP/2 pings. When a call breaks, its receipts stay valid for the rest of the lease, so that another
 * call can resume them. If none does, their records count as failed only if the client caused the break. */
#include "net/rpc/methods/work.h"

#include "net/rpc/methods/methods.h"

#include <errno.h>
#include <string.h>
#include <sys/random.h>

#define RANGE_SIZE (64u << 10)               /* bytes of records fetched in one read */
#define TOKEN_MASK ((UINT64_C(1) << 53) - 1) /* tokens must fit exactly into a JavaScript number */

/* ---- Messages ---- */

static struct work_action action_of(const Log__V1__WorkRequest *request)
{
	struct work_action action = {.kind = request->action_case, .answered = request->confirm};
	service_failure_copy(action.word.reason, request->reason, strlen(request->reason));
	if (action.kind == ACTION(OK) || action.kind == ACTION(WORKING)) {
		action.has_word = true;
		action.answered = action.kind == ACTION(OK);
		action.word.kind = action.kind == ACTION(OK) ? SERVICE_WORD_OK : SERVICE_WORD_WORKING;
	} else if (action.kind == ACTION(FAILED)) {
		action.word.kind = request->final ? SERVICE_WORD_FAIL : SERVICE_WORD_RETRY;
		action.word.pause_ns = request->final ? 0 : request->pause_ns;
		action.has_word = request->confirm || request->final || request->pause_ns != 0 ||
		                  action.word.reason[0] != '\0';
	} else {
		action.word.kind = SERVICE_WORD_RELEASE;
		action.word.pause_ns = request->pause_ns;
		action.has_word = (request->confirm || request->pause_ns != 0) && action.kind == ACTION(UNSEEN) &&
		                  request->unseen->attempt != 0;
		action.answered = action.has_word && request->confirm;
	}
	return action;
}

/* Whether the request sets a field that does not apply to its action. */
static bool has_stray_field(const Log__V1__WorkRequest *request)
{
	if (request->action_case == ACTION(FAILED))
		return false;
	if (request->action_case == ACTION(UNSEEN) && request->unseen->attempt != 0 && request->pause_ns != 0)
		return request->final;
	return request->reason[0] != '\0' || request->pause_ns != 0 || request->final;
}

static void act_on_receipt(struct call *call, const Log__V1__WorkRequest *request)
{
	const struct work *work = call->state;
	const struct work_action action = action_of(request);
	const Log__V1__Receipt *receipt = request->ok; /* `ok` is in a union with the other actions */
	const struct service_take take = {.token = receipt->token,
	                                  .offset = receipt->offset,
	                                  .attempt = receipt->attempt,
	                                  .proof = receipt->origin != 0 ? SERVICE_PROOF_FULL : work->proof};
	struct job *job = work_jobs_find(call, take.token);
	const bool own = job != NULL && job->call == call;
	if (take.token == 0 || (take.attempt == 0 && action.kind != ACTION(UNSEEN)))
		call_refuse(call, -EINVAL,
		            "invalid receipt: missing 'token' or 'attempt'; send the receipt back unchanged");
	else if (receipt->origin != 0 && receipt->origin != work->origin)
		work_jobs_refuse(call, &take);
	else if (take.attempt == 0 && own)
		work_jobs_act(job, &action);
	else if (own && job->seen && job->take.offset == take.offset && job->take.attempt == take.attempt)
		work_jobs_act(job, &action);
	else if (own)
		work_jobs_refuse(call, &take);
	else if (take.attempt != 0 && action.kind != ACTION(LEAVE))
		work_jobs_begin(call, &take, &action);
}

static void ask(struct call *call, const Log__V1__WorkRequest *request)
{
	struct work *work = call->state;
	struct service_take take = {.token = request->token, .at_once = request->at_once};
	for (uint32_t i = 0; i < request->take && !call->done; i++) {
		if (request->token == 0)
			take.token = work->token = work->token % TOKEN_MASK + 1;
		work_jobs_begin(call, &take, &(struct work_action){0});
	}
}

static void on_fetched(void *arg)
{
	work_jobs_send(arg);
	call_release(arg);
}

/* Sets the call up from its first request. Returns false if the call is finished, or waits for the leader. */
static bool start(struct call *call, const Log__V1__WorkRequest *request)
{
	struct work *work = call->state;
	struct service_reader reader;
	if (!lookup_log(call, request->log, 0) || (request->reader_id == 0 && !lookup_synced(call)) ||
	    !lookup_reader(call, request->reader, request->reader_id, &reader))
		return false;
	if (service_take_right(call->rpc->service) != SERVICE_RIGHT_CONSUME && !lookup_synced(call))
		return false; /* this member may not know yet that the level was raised */
	if (!allow_verdict(call, gate_take(&call->caller, call->log.name)))
		return false;
	if (getrandom(&work->token, sizeof work->token, 0) < 0) {
		call_fail(call, -errno);
		return false;
	}
	work->reader = reader.id;
	work->origin = service_origin(call->rpc->service, reader.id);
	work->proof = request->reader_id == 0      ? SERVICE_PROOF_NONE
	              : call->request.cluster == 0 ? SERVICE_PROOF_READER
	                                           : SERVICE_PROOF_FULL;
	work->relays = request->relays;
	work->refusals = request->refusals;
	work->encoded = request->encoded;
	work->led_ms = rpc_now(call->rpc);
	work->cursor = (struct service_cursor){.service = call->rpc->service,
	                                       .log = call->log.id,
	                                       .range_size = RANGE_SIZE,
	                                       .cb = on_fetched,
	                                       .arg = call,
	                                       .share = &call->connection->share};
	gate_worker(&call->caller, 0, &work->worker);
	call_wait(call, &call->rpc->working);
	return true;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct work *work = call->state;
	if (work->draining || !call_room(call)) {
		call_pause(call);
		return false;
	}
	const Log__V1__WorkRequest *request = call_unpack(call, &log__v1__work_request__descriptor, data, size);
	if (request == NULL)
		return true;
	if (request->take > (request->token != 0 ? 1 : WORK_TAKES_MAX)) {
		call_refuse(call, -EINVAL,
		            "invalid request: 'take' must be at most 4096 (at most 1 if 'token' is set)");
	} else if (has_stray_field(request)) {
		call_refuse(call, -EINVAL,
		            "invalid request: 'final', 'pause_ns' or 'reason' is set but does not apply to the "
		            "requested action");
	} else if (work->reader != 0 || start(call, request)) {
		if (request->pid != 0)
			work->worker.pid = request->pid;
		if (request->action_case != ACTION(_NOT_SET))
			act_on_receipt(call, request);
		ask(call, request);
		return true;
	}
	return false;
}

/* ---- The method ---- */

/* Marks the takes as delayed while the connection is slow, so that transfer time does not count against the worker. */
static void note_slow(struct work *work, bool slow)
{
	for (struct job *job = work->jobs; job != NULL && slow != work->slow; job = job->next)
		job->take.delayed = slow || !job->seen;
	work->slow = slow;
}

void work_tick(struct rpc *rpc, uint64_t now_ms)
{
	struct service_state state;
	if (rpc->working == NULL)
		return;
	service_state(rpc->service, &state);
	for (struct call *call = rpc->working, *next; call != NULL; call = next) {
		struct work *work = call->state;
		next = call->waiting_next;
		if (state.leader != 0)
			work->led_ms = now_ms;
		note_slow(work, connection_slow(call->connection, now_ms));
		const bool silent = connection_silent(call->connection, now_ms);
		work->hung = silent && channel_delivery(call->connection->channel) == CHANNEL_PROMPT;
		if (silent)
			call_refuse_as(call, REFUSAL_CALL_ENDED,
			               "the client did not answer a keepalive ping; retry the call");
		else if (now_ms >= work->led_ms + RPC_UNHELD_MS)
			call_refuse(call, -EHOSTUNREACH, "this member cannot reach a leader; retry the call");
		else
			work_jobs_conclude(call);
	}
}

static void begin(struct call *call)
{
	struct work *work = call->state;
	work->unsent_last = &work->unsent;
}

static void more(struct call *call)
{
	work_jobs_send(call);
	if (!call->log.waits)
		call_resume(call);
}

/* The client has closed its side of the stream, so ends the takes for which it has sent no action. */
static void ended(struct call *call)
{
	struct work *work = call->state;
	for (struct job *job = work->jobs, *next; job != NULL; job = next) {
		next = job->next;
		if (!work_jobs_is_pending(job))
			work_jobs_end(job, work->relays ? SERVICE_TAKE_UNSEEN : SERVICE_TAKE_FAILED);
	}
	work_jobs_conclude(call);
}

static void drain(struct call *call)
{
	struct work *work = call->state;
	work->draining = true;
	work_jobs_conclude(call);
}

/* An `ok` that is cut off has an unknown outcome, even if the client goes on with a renewed token. So the call may
 * drain until its right is checked once more. */
static bool denied(struct call *call)
{
	struct work *work = call->state;
	if (work->denied)
		return false;
	work->denied = true;
	drain(call);
	return true;
}

static void stop(struct call *call)
{
	struct work *work = call->state;
	if (work == NULL)
		return;
	/* No error means that the client has cancelled the call or closed the connection. */
	const bool vanished = (call->error == 0 || call->error == -EACCES || work->hung) && !work->relays &&
	                      !rpc_stopping(call->rpc);
	for (struct job *job = work->jobs, *next; job != NULL; job = next) {
		next = job->next;
		work_jobs_end(job, vanished ? SERVICE_TAKE_VANISHED : SERVICE_TAKE_STAY);
	}
	work->cursor.share = NULL; /* a fetch may outlive the connection */
}

const struct method work_queue = {.path = "/log.v1.Log/Work",
                                  .leave = METHOD_LOG,
                                  .action = AUTH_CONSUME,
                                  .client_streams = true,
                                  .lasts = true,
                                  .state_size = sizeof(struct work),
                                  .begin = begin,
                                  .message = message,
                                  .ended = ended,
                                  .more = more,
                                  .drain = drain,
                                  .denied = denied,
                                  .stop = stop};
