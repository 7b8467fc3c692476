#include "net/rpc/methods/work.h"

#include "base/chain/chain.h"
#include "net/rpc/methods/record.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>

#define EVENT(name) LOG__V1__WORK_RESPONSE__EVENT__##name

static const struct work_action no_action;

/* ---- Jobs ---- */

static int compare(const void *left, const void *right)
{
	const struct service_take *a = left, *b = right;
	if (a->reader != b->reader)
		return a->reader < b->reader ? -1 : 1;
	return (a->token > b->token) - (a->token < b->token);
}

struct job *work_jobs_find(struct call *call, uint64_t token)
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

void work_jobs_end(struct job *job, enum service_take_end how)
{
	struct work *work = job->call->state;
	service_take_end(job->call->rpc->service, &job->take, job->seen ? how : SERVICE_TAKE_UNSENT);
	tdelete(job, &job->call->rpc->job_tree, compare);
	leave_unsent(job);
	CHAIN_LEAVE(job, next, place);
	work->count--;
	free(job);
}

/* ---- Answers ---- */

/* Sends a response with the take's receipt. May finish the call, and so free all its jobs. */
static void reply(struct call *call, const struct service_take *take, Log__V1__WorkResponse response)
{
	Log__V1__Receipt receipt = LOG__V1__RECEIPT__INIT;
	receipt.token = take->token;
	receipt.offset = take->offset;
	receipt.attempt = take->attempt;
	receipt.origin = ((const struct work *)call->state)->origin;
	response.receipt = &receipt;
	response.confirms = response.puts_off = true;
	call_reply(call, &response.base);
}

/* Tells the client how a take has ended. after_ok means that `status` is the result of an `ok`. */
static void report_end(struct call *call, const struct service_take *take, int status, bool after_ok)
{
	const struct work *work = call->state;
	Log__V1__WorkResponse response = LOG__V1__WORK_RESPONSE__INIT;
	if (status == 0) {
		response.event = after_ok ? EVENT(ACKNOWLEDGED) : EVENT(HANDED_BACK);
	} else if (status == -ECANCELED) {
		response.event = EVENT(LOST);
		response.ok_may_pass = !after_ok;
	} else if (service_unknown(status)) {
		response.event = EVENT(UNKNOWN);
	} else if (status == -ENODATA) {
		response.event = EVENT(EMPTY);
	} else if (work->refusals && (status == -ENOSPC || status == -EAGAIN || status == -EPROTONOSUPPORT)) {
		response.event = EVENT(REFUSED);
		response.error = (char *)refusal_of(status)->errno_name;
	} else {
		call_fail_reader(call, status);
		return;
	}
	reply(call, take, response);
}

void work_jobs_refuse(struct call *call, const struct service_take *take)
{
	report_end(call, take, -ECANCELED, true);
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

/* Replaces a take whose record was trimmed or revoked before it was sent, so that the worker gets another record. */
static void take_again(struct job *job)
{
	struct call *call = job->call;
	struct service_take take = job->take;
	take.attempt = 0;
	work_jobs_end(job, SERVICE_TAKE_UNSEEN);
	work_jobs_begin(call, &take, &no_action);
}

void work_jobs_send(struct call *call)
{
	struct work *work = call->state;
	while (!call->done && !work->denied && work->unsent != NULL && call_room(call)) {
		const bool waited = work->cursor.waiting;
		work->cursor.offset = work->unsent->take.offset;
		const bool revoked = work->unsent->take.state == SERVICE_TAKE_OVER;
		const int rc = revoked ? -ESTALE : service_cursor_peek(&work->cursor, work->unsent_count);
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

bool work_jobs_is_pending(const struct job *job)
{
	return job->take.state == SERVICE_TAKE_CONFIRMING || job->action.kind != ACTION(_NOT_SET);
}

void work_jobs_conclude(struct call *call)
{
	const struct work *work = call->state;
	if (!call->told_ended && !work->draining)
		return;
	for (const struct job *job = work->jobs; job != NULL; job = job->next)
		if (work_jobs_is_pending(job))
			return;
	if (call->told_ended)
		call_succeed(call);
	else if (!work->denied || (!call->done && allow_call(call)))
		call_fail(call, -ESHUTDOWN);
}

/* ---- Takes ---- */

static int say(struct job *job, const struct service_word *word)
{
	job->said_ok = word->kind == SERVICE_WORD_OK;
	return service_take_say(job->call->rpc->service, &job->take, word);
}

void work_jobs_act(struct job *job, const struct work_action *action)
{
	const bool in_hand = job->take.state == SERVICE_TAKE_IN_HAND;
	if (job->seen && job->take.state == SERVICE_TAKE_WAITING && action->kind != ACTION(LEAVE)) {
		if (!job->action.answered)
			job->action = *action;
	} else if (action->has_word) {
		if (in_hand)
			say(job, &action->word);
		if (in_hand && !action->answered && action->kind != ACTION(WORKING))
			work_jobs_end(job, SERVICE_TAKE_STAY); /* the reply is still committed */
	} else if (action->kind == ACTION(FAILED)) {
		work_jobs_end(job, SERVICE_TAKE_FAILED);
	} else if (action->kind == ACTION(UNSEEN)) {
		work_jobs_end(job, SERVICE_TAKE_UNSEEN);
	} else if (action->kind == ACTION(LEAVE)) {
		work_jobs_end(job, SERVICE_TAKE_STAY);
	}
}

static void resumed(struct job *job)
{
	const struct work_action action = job->action;
	const struct service_take take = job->take;
	struct call *call = job->call;
	Log__V1__WorkResponse response = LOG__V1__WORK_RESPONSE__INIT;
	response.event = EVENT(RESUMED);
	job->action = no_action;
	work_jobs_act(job, &action);
	reply(call, &take, response);
}

/* Reports the end of a take, and frees its job. If it could not be resumed, a deferred `ok` is tried as a late one. */
static void over(struct job *job)
{
	const struct service_take take = job->take;
	const struct work_action action = job->action;
	struct call *call = job->call;
	job->action = no_action;
	const int status = action.kind == ACTION(OK) ? say(job, &action.word) : take.status;
	if (job->take.state == SERVICE_TAKE_CONFIRMING)
		return;
	const bool after_ok = job->said_ok;
	work_jobs_end(job, SERVICE_TAKE_STAY);
	report_end(call, &take, status, after_ok);
}

static void on_take(struct service_take *take, void *arg)
{
	struct job *job = arg;
	struct call *call = job->call;
	struct work *work = call->state;
	if (take->state == SERVICE_TAKE_OVER && take->status == -ECANCELED && !job->seen) {
		/* The worker may have left a blocked call and got the record elsewhere. Asking would take it away. */
		if (job->unsent_place == NULL || call_room(call))
			take_again(job);
	} else if (take->state == SERVICE_TAKE_OVER) {
		over(job);
	} else if (job->seen) {
		resumed(job);
	} else {
		CHAIN_JOIN(*work->unsent_last, job, unsent_next, unsent_place);
		work->unsent_last = &job->unsent_next;
		work->unsent_count++;
		take->delayed = true;
		work_jobs_send(call);
	}
	work_jobs_conclude(call);
}

void work_jobs_begin(struct call *call, const struct service_take *take, const struct work_action *action)
{
	struct work *work = call->state;
	const bool says_ok = action->kind == ACTION(OK);
	struct job *job = work_jobs_find(call, take->token);
	/* The client has abandoned one of the two calls, and this request may be a late one of that call. clog's own
	 * client answers the end of its live call by resuming its jobs. Other clients may use both calls. */
	if (job != NULL && job->call != call && !job->call->request.has_agent)
		call_refuse_as(job->call, REFUSAL_CALL_ENDED,
		               "another call has taken over a job of this one; retry the call");
	else if (job != NULL)
		work_jobs_end(job, SERVICE_TAKE_STAY);
	job = work->count < WORK_TAKES_MAX ? malloc(sizeof *job) : NULL;
	if (job == NULL) {
		report_end(call, take, work->count < WORK_TAKES_MAX ? -ENOMEM : -EAGAIN, says_ok);
		return;
	}
	*job = (struct job){.take = *take, .call = call, .seen = take->attempt != 0, .action = *action};
	job->take.reader = work->reader;
	job->take.user = gate_user(&call->caller);
	job->take.worker = work->worker;
	job->take.delayed = !job->seen || work->slow;
	const int rc = tsearch(job, &call->rpc->job_tree, compare) == NULL
	                       ? -ENOMEM
	                       : service_take(call->rpc->service, &job->take, on_take, job);
	if (rc != 0) {
		tdelete(job, &call->rpc->job_tree, compare);
		free(job);
		report_end(call, take, rc, says_ok);
		return;
	}
	CHAIN_JOIN(work->jobs, job, next, place);
	work->count++;
}
