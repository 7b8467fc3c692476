/* work: Work of log.v1.Log, which is service_take. One call has any number of takes from one reader, as long as its client answers
 * HTTP/2 pings. When a call breaks, its records stay with their receipts for the rest of the lease, so that another call can go on.
 * If none does, they count as failed only if the client was the cause. */
#include "net/rpc/private.h"

#include "base/chain/chain.h"
#include "net/rpc/record.h"
#include "service/cursor.h"
#include "service/queue.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define TAKES_MAX 4096u                      /* of one call */
#define RANGE_SIZE (64u << 10)               /* bytes that are read at once */
#define TOKEN_MASK ((UINT64_C(1) << 53) - 1) /* JavaScript's numbers keep these bits */
#define EVENT(name) LOG__V1__WORK_RESPONSE__EVENT__##name
#define ACTION(name) LOG__V1__WORK_REQUEST__ACTION_##name

struct job {
	struct service_take take; /* first: the key */
	struct call *call;
	struct job *next, **place;
	struct job *unsent_next, **unsent_place; /* while its record is still to be sent */
	bool seen;                               /* the client has its record */
	Log__V1__WorkRequest__ActionCase action; /* to be done once it is resumed */
};

struct work {
	uint32_t reader; /* 0 before the first message */
	uint32_t origin; /* of its receipts */
	enum service_proof proof; /* of a receipt without that, by what the call names */
	struct job *jobs, *unsent, **unsent_last;
	uint32_t count, unsent_count;
	struct service_cursor cursor;
	struct service_worker worker;
	uint64_t token;  /* the last one that was made up here */
	uint64_t led_ms; /* when the member last had a leader */
	bool refusals, encoded, relays, draining;
	bool slow; /* its link is */
	bool hung; /* the client's machine has a ping, and the client does not answer it */
};

/* ---- Jobs ---- */

static int compare(const void *left, const void *right)
{
	const struct service_take *a = left, *b = right;
	if (a->reader != b->reader)
		return a->reader < b->reader ? -1 : 1;
	return (a->token > b->token) - (a->token < b->token);
}

static struct job *find(struct call *call, uint64_t token)
{
	const struct work *work = call->state;
	const struct service_take key = {.reader = work->reader, .token = token};
	struct job *const *found = tfind(&key, &call->rpc->job_tree, compare);
	return found != NULL ? *found : NULL;
}

static void leave_unsent(struct job *job)
{
	struct work *work = job->call->state;
	if (job->unsent_place == NULL)
		return;
	if (job->unsent_next == NULL)
		work->unsent_last = job->unsent_place;
	CHAIN_LEAVE(job, unsent_next, unsent_place);
	work->unsent_count--;
}

static void end(struct job *job, enum service_take_end how)
{
	struct work *work = job->call->state;
	service_take_end(job->call->rpc->service, &job->take, job->seen ? how : SERVICE_TAKE_UNSEEN);
	tdelete(job, &job->call->rpc->job_tree, compare);
	leave_unsent(job);
	CHAIN_LEAVE(job, next, place);
	work->count--;
	free(job);
}

/* ---- Answers ---- */

/* May finish the call, and so end all its jobs. */
static void reply(struct call *call, const struct service_take *take, Log__V1__WorkResponse response)
{
	Log__V1__Receipt receipt = LOG__V1__RECEIPT__INIT;
	receipt.token = take->token;
	receipt.offset = take->offset;
	receipt.attempt = take->attempt;
	receipt.origin = ((const struct work *)call->state)->origin;
	response.receipt = &receipt;
	call_reply(call, &response.base);
}

static void report_end(struct call *call, const struct service_take *take, int status)
{
	const struct work *work = call->state;
	Log__V1__WorkResponse response = LOG__V1__WORK_RESPONSE__INIT;
	if (status == 0) {
		response.event = EVENT(ACKNOWLEDGED);
	} else if (status == -ECANCELED) {
		response.event = EVENT(LOST);
	} else if (service_unknown(status)) {
		response.event = EVENT(UNKNOWN);
	} else if (status == -ENODATA) {
		response.event = EVENT(EMPTY);
	} else if (work->refusals && (status == -ENOSPC || status == -EAGAIN || status == -EPROTONOSUPPORT)) {
		response.event = EVENT(REFUSED);
		response.error = (char *)service_error(status)->name;
	} else {
		call_refuse(call, status, status == -EIDRM ? "the reader was removed" : status_sentence(status));
		return;
	}
	reply(call, take, response);
}

static void send_record(struct job *job)
{
	struct work *work = job->call->state;
	struct service_record found = work->cursor.record;
	struct record_message message;
	Log__V1__WorkResponse response = LOG__V1__WORK_RESPONSE__INIT;
	if (work->encoded) {
		service_record_store(&found, true);
		response.encoded_attributes = (ProtobufCBinaryData){found.attributes.size,
		                                                    (uint8_t *)found.attributes.data};
		found.attributes.size = 0;
	}
	const int rc = record_describe(&message, &found, work->cursor.data);
	if (rc != 0) {
		call_fail(job->call, rc);
		return;
	}
	response.record = &message.record;
	response.entry = found.entry;
	leave_unsent(job);
	job->seen = true;
	job->take.delayed = work->slow;
	reply(job->call, &job->take, response);
}

static void begin_job(struct call *call, const struct service_take *take, Log__V1__WorkRequest__ActionCase action);

/* A trim has taken the record before it was sent: the worker gets another one. */
static void take_again(struct job *job)
{
	struct call *call = job->call;
	struct service_take take = job->take;
	take.attempt = 0;
	end(job, SERVICE_TAKE_UNSEEN);
	begin_job(call, &take, ACTION(_NOT_SET));
}

static void send_records(struct call *call)
{
	struct work *work = call->state;
	while (!call->done && work->unsent != NULL && call_room(call)) {
		const bool waited = work->cursor.waiting;
		work->cursor.offset = work->unsent->take.offset;
		const int rc = service_cursor_peek(&work->cursor, work->unsent_count);
		if (rc == SERVICE_PENDING && !waited)
			call_keep(call);
		call->wants_room |= rc == SERVICE_CURSOR_NO_ROOM;
		if (rc == SERVICE_PENDING || rc == SERVICE_CURSOR_NO_ROOM)
			break;
		if (rc == SERVICE_DONE)
			send_record(work->unsent);
		else if (rc == -ESTALE)
			take_again(work->unsent);
		else
			call_fail(call, rc);
		connection_count(call->connection);
	}
	service_cursor_drop(&work->cursor);
}

static void on_fetched(void *arg)
{
	send_records(arg);
	call_release(arg);
}

/* Finishes a call that is about to end, once no acknowledgement is under way. */
static void conclude(struct call *call)
{
	const struct work *work = call->state;
	if (!call->told_ended && !work->draining)
		return;
	for (const struct job *job = work->jobs; job != NULL; job = job->next)
		if (job->take.state == SERVICE_TAKE_CONFIRMING || job->action != ACTION(_NOT_SET))
			return;
	if (call->told_ended)
		call_finish(call, STATUS_OK, NULL);
	else
		call_fail(call, -ESHUTDOWN);
}

/* ---- Takes ---- */

static void act(struct job *job, Log__V1__WorkRequest__ActionCase action)
{
	struct service *service = job->call->rpc->service;
	const bool in_hand = job->take.state == SERVICE_TAKE_IN_HAND;
	if (job->seen && job->take.state == SERVICE_TAKE_WAITING && action != ACTION(LEAVE))
		job->action = job->action == ACTION(OK) ? job->action : action;
	else if (action == ACTION(OK) && in_hand)
		service_take_ok(service, &job->take);
	else if (action == ACTION(WORKING) && in_hand)
		service_take_working(service, &job->take);
	else if (action == ACTION(FAILED))
		end(job, SERVICE_TAKE_FAILED);
	else if (action == ACTION(UNSEEN))
		end(job, SERVICE_TAKE_UNSEEN);
	else if (action == ACTION(LEAVE))
		end(job, SERVICE_TAKE_STAY);
}

static void resumed(struct job *job)
{
	const Log__V1__WorkRequest__ActionCase action = job->action;
	const struct service_take take = job->take;
	struct call *call = job->call;
	Log__V1__WorkResponse response = LOG__V1__WORK_RESPONSE__INIT;
	response.event = EVENT(RESUMED);
	job->action = ACTION(_NOT_SET);
	act(job, action);
	reply(call, &take, response);
}

static void on_take(struct service_take *take, void *arg)
{
	struct job *job = arg;
	struct call *call = job->call;
	struct work *work = call->state;
	if (take->state == SERVICE_TAKE_OVER && take->status == -ECANCELED && !job->seen) {
		take_again(job);
	} else if (take->state == SERVICE_TAKE_OVER) {
		const struct service_take over = *take;
		end(job, SERVICE_TAKE_STAY);
		report_end(call, &over, over.status);
	} else if (job->seen) {
		resumed(job);
	} else {
		CHAIN_JOIN(*work->unsent_last, job, unsent_next, unsent_place);
		work->unsent_last = &job->unsent_next;
		work->unsent_count++;
		take->delayed = true;
		send_records(call);
	}
	conclude(call);
}

static void begin_job(struct call *call, const struct service_take *take, Log__V1__WorkRequest__ActionCase action)
{
	struct work *work = call->state;
	struct job *job = find(call, take->token);
	if (job != NULL) /* its client has given up the call that has it, though this member may not know yet */
		end(job, SERVICE_TAKE_STAY);
	job = work->count < TAKES_MAX ? malloc(sizeof *job) : NULL;
	if (job == NULL) {
		report_end(call, take, work->count < TAKES_MAX ? -ENOMEM : -EAGAIN);
		return;
	}
	*job = (struct job){.take = *take, .call = call, .seen = take->attempt != 0, .action = action};
	job->take.reader = work->reader;
	job->take.worker = work->worker;
	job->take.delayed = !job->seen || work->slow;
	const int rc = tsearch(job, &call->rpc->job_tree, compare) == NULL
	                       ? -ENOMEM
	                       : service_take(call->rpc->service, &job->take, on_take, job);
	if (rc != 0) {
		tdelete(job, &call->rpc->job_tree, compare);
		free(job);
		report_end(call, take, rc);
		return;
	}
	CHAIN_JOIN(work->jobs, job, next, place);
	work->count++;
}

/* ---- Messages ---- */

static void settle(struct call *call, Log__V1__WorkRequest__ActionCase action, const Log__V1__Receipt *receipt)
{
	const struct work *work = call->state;
	const struct service_take take = {.token = receipt->token,
	                                  .offset = receipt->offset,
	                                  .attempt = receipt->attempt,
	                                  .proof = receipt->origin != 0 ? SERVICE_PROOF_FULL : work->proof};
	struct job *job = find(call, take.token);
	const bool own = job != NULL && job->call == call;
	if (take.token == 0 || (take.attempt == 0 && action != ACTION(UNSEEN)))
		call_refuse(call, -EINVAL, "a receipt needs a token and an attempt: send it as it came");
	else if (receipt->origin != 0 && receipt->origin != work->origin)
		report_end(call, &take, -ECANCELED);
	else if (take.attempt == 0 && own)
		act(job, action);
	else if (own && job->seen && job->take.offset == take.offset && job->take.attempt == take.attempt)
		act(job, action);
	else if (own)
		report_end(call, &take, -ECANCELED);
	else if (take.attempt != 0 && action != ACTION(LEAVE))
		begin_job(call, &take, action);
}

static void ask(struct call *call, const Log__V1__WorkRequest *request)
{
	struct work *work = call->state;
	struct service_take take = {.token = request->token, .at_once = request->at_once};
	for (uint32_t i = 0; i < request->take && !call->done; i++) {
		if (request->token == 0)
			take.token = work->token = work->token % TOKEN_MASK + 1;
		begin_job(call, &take, ACTION(_NOT_SET));
	}
}

/* False as for lookup_log. */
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
	const Log__V1__WorkRequest *request = arena_unpack(&call->rpc->arena, &log__v1__work_request__descriptor, data,
	                                                   size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no WorkRequest");
	} else if (request->take > (request->token != 0 ? 1 : TAKES_MAX)) {
		call_refuse(call, -EINVAL, "take is at most 4096, and at most 1 with a token");
	} else if (work->reader != 0 || start(call, request)) {
		if (request->pid != 0)
			work->worker.pid = request->pid;
		if (request->action_case != ACTION(_NOT_SET))
			settle(call, request->action_case, request->ok); /* all actions share one pointer */
		ask(call, request);
		return true;
	}
	return false;
}

/* ---- The method ---- */

/* The time that a record or its answer spends on a slow link is not the worker's. */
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
			call_refuse(call, -EHOSTUNREACH, "the client did not answer a ping: call again");
		else if (now_ms >= work->led_ms + RPC_UNHELD_MS)
			call_refuse(call, -EHOSTUNREACH, "this member has no leader: call again");
		else
			conclude(call);
	}
}

static int begin(struct call *call)
{
	struct work *work = call->state = calloc(1, sizeof *work);
	if (work == NULL)
		return -ENOMEM;
	work->unsent_last = &work->unsent;
	return 0;
}

static void more(struct call *call)
{
	send_records(call);
	if (!call->log.waits)
		call_resume(call);
}

/* The client has closed its side, so it will not settle what it still has. */
static void ended(struct call *call)
{
	struct work *work = call->state;
	for (struct job *job = work->jobs, *next; job != NULL; job = next) {
		next = job->next;
		if (job->take.state != SERVICE_TAKE_CONFIRMING && job->action == ACTION(_NOT_SET))
			end(job, work->relays ? SERVICE_TAKE_UNSEEN : SERVICE_TAKE_FAILED);
	}
	conclude(call);
}

static void drain(struct call *call)
{
	struct work *work = call->state;
	work->draining = true;
	conclude(call);
}

static void stop(struct call *call)
{
	struct work *work = call->state;
	if (work == NULL)
		return;
	/* Without an error, the client has cancelled the call or closed the connection. */
	const bool vanished = (call->error == 0 || call->error == -EACCES || work->hung) && !work->relays &&
	                      !rpc_stopping(call->rpc);
	for (struct job *job = work->jobs, *next; job != NULL; job = next) {
		next = job->next;
		end(job, vanished ? SERVICE_TAKE_VANISHED : SERVICE_TAKE_STAY);
	}
	if (work != NULL)
		work->cursor.share = NULL; /* a fetch may outlive the connection */
}

static void finish(struct call *call)
{
	free(call->state);
}

const struct method work_queue = {.path = "/log.v1.Log/Work",
                                  .leave = METHOD_LOG,
                                  .action = AUTH_CONSUME,
                                  .client_streams = true,
                                  .lasts = true,
                                  .begin = begin,
                                  .message = message,
                                  .ended = ended,
                                  .more = more,
                                  .drain = drain,
                                  .stop = stop,
                                  .finish = finish};
