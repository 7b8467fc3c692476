/* hold: HoldReader of clog.v1.Clog, which wraps service_hold. A hold outlives the short calls that renew it, so a
 * client can have more holds than a connection has streams. */
#include "net/rpc/methods/methods.h"

#include "base/chain/chain.h"
#include "proto/clog.pb-c.h"
#include "service/readers/queue.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>

#define WAIT_MS 250u   /* how long a call waits for a grant or a commit before it is answered */
#define LAPSE_MS 1000u /* a hold is dropped this long after its last call */
#define STOP_MS 1500U  /* a client without a renewal stops handing out records after 1 s; this adds a margin */
#define TOO_OLD(times) "this client is too old to honor " times "; upgrade the client (or use --jobs 1 as a workaround)"

struct hold {
	struct service_hold hold; /* must be first: it is the key in rpc->hold_tree */
	struct rpc *rpc;
	struct hold *next, **place;
	struct call *call;             /* the call that waits for an answer, or NULL; its state points here */
	struct connection *connection; /* that of the last call; NULL if it has closed */
	uint64_t called_ms;
	uint64_t grant, acknowledged, progress, handled_from; /* copied from the last request, like the flags below */
	bool release, stay, lazy, pauses, pages;
	bool too_old; /* the client would run jobs early, so it must take no further record */
};

static int compare(const void *left, const void *right)
{
	const struct service_hold *a = left, *b = right;
	if (a->reader != b->reader)
		return a->reader < b->reader ? -1 : 1;
	return (a->token > b->token) - (a->token < b->token);
}

static void drop(struct hold *hold)
{
	/* Unless the client has released the hold, keep its lease: it may be continuing at another member. */
	service_release(hold->rpc->service, &hold->hold, !hold->release || hold->stay);
	tdelete(hold, &hold->rpc->hold_tree, compare);
	CHAIN_LEAVE(hold, next, place);
	free(hold);
}

/* Fills response->handled with a page of the ranges that workers have acknowledged; the caller frees it. Returns
 * -ENOMEM, or -EOVERFLOW if there are more pages and the client cannot fetch them: it would run finished jobs again. */
static int list_handled(struct hold *hold, uint64_t at, Clog__V1__HoldResponse *response)
{
	struct service *service = hold->rpc->service;
	uint64_t end;
	if (service_hold_unhandled(service, &hold->hold, at, &end) == at && end == UINT64_MAX)
		return 0;
	response->handled = malloc(sizeof *response->handled * 2 * SERVICE_MARKS_MAX);
	if (response->handled == NULL)
		return -ENOMEM;
	for (; at != UINT64_MAX && response->n_handled / 2 < SERVICE_MARKS_MAX; at = end) {
		const uint64_t unhandled = service_hold_unhandled(service, &hold->hold, at, &end);
		if (unhandled == at)
			continue;
		response->handled[response->n_handled++] = at;
		response->handled[response->n_handled++] = unhandled;
	}
	response->handled_next = at != UINT64_MAX ? at : 0;
	return response->handled_next == 0 || hold->pages ? 0 : -EOVERFLOW;
}

/* Whether to tell an old client, which ignores `paused`, that it does not hold the paused reader: only that stops it.
 * On an empty log the hold serves as a lock, so the client keeps it. */
static bool must_stop(const struct hold *hold)
{
	struct service_log log;
	return hold->hold.paused && !hold->pauses && service_log(hold->rpc->service, hold->call->log.id, &log) == 0 &&
	       log.first_offset < log.next_offset;
}

static void reply(struct hold *hold)
{
	Clog__V1__HoldResponse response = CLOG__V1__HOLD_RESPONSE__INIT;
	struct call *call = hold->call;
	if (call == NULL)
		return;
	if (hold->hold.status != 0) {
		call_fail_reader(call, hold->hold.status);
		return;
	}
	service_hold_check(hold->rpc->service, &hold->hold);
	response.held = hold->hold.held && !hold->release && !hold->too_old && !must_stop(hold);
	response.paused = hold->hold.paused;
	response.for_takes = service_reader_needs_takes(hold->rpc->service, hold->hold.reader);
	struct service_reader reader = {0};
	service_reader(hold->rpc->service, hold->hold.reader, &reader);
	response.delay_ns = reader.delivery.delay_ns;
	response.waiting = reader.waiting;
	response.grant = hold->hold.grant;
	response.offset = hold->hold.offset;
	const bool is_new = response.grant != hold->grant;
	const int rc = response.held && (is_new || hold->handled_from != 0)
	                       ? list_handled(hold, is_new ? response.offset : hold->handled_from, &response)
	                       : 0;
	if (rc == -EOVERFLOW)
		call_refuse(call, -EINVAL,
		            "the reader has more unfinished jobs than this client can track; upgrade the client");
	else if (rc != 0)
		call_fail(call, rc);
	call_reply(call, &response.base);
	call_succeed(call);
	free(response.handled);
}

static void answer(struct hold *hold)
{
	reply(hold);
	if (hold->release || hold->hold.status != 0)
		drop(hold);
}

static void on_change(struct service_hold *state, void *arg)
{
	struct hold *hold = arg;
	if (state->status == 0 && state->grant != 0 && state->grant == hold->grant &&
	    state->offset < hold->acknowledged) {
		if (hold->call != NULL)
			service_acknowledge(hold->rpc->service, state, hold->acknowledged);
		if (hold->call != NULL && !hold->lazy)
			service_commit_place(hold->rpc->service, state);
	} else {
		answer(hold);
	}
}

static int create(struct hold **made, struct rpc *rpc, const struct service_hold *key)
{
	struct hold *hold = malloc(sizeof *hold);
	if (hold == NULL)
		return -ENOMEM;
	*hold = (struct hold){.hold = *key, .rpc = rpc};
	const int rc = tsearch(hold, &rpc->hold_tree, compare) == NULL
	                       ? -ENOMEM
	                       : service_hold(rpc->service, &hold->hold, on_change, hold);
	if (rc != 0) {
		tdelete(hold, &rpc->hold_tree, compare);
		free(hold);
		return rc;
	}
	CHAIN_JOIN(rpc->holds, hold, next, place);
	*made = hold;
	return 0;
}

/* Whether the client has a record in hand, or an acknowledgement that may still be committed. `hold` may be NULL. */
static bool is_finishing(const struct hold *hold, const Clog__V1__HoldRequest *request, uint64_t committed)
{
	const bool superseded = hold != NULL && hold->hold.grant != 0 && hold->hold.grant != request->grant;
	return request->grant != 0 && !superseded && (request->busy || request->acknowledged > committed);
}

/* Whether the reader is a work queue, as its settings show, whose jobs may have due times. */
static bool has_timed_jobs(const struct service_log *log, const struct service_reader *reader)
{
	return log->has_due && service_delivery_settings(&reader->delivery) != 0;
}

/* Says why the caller must not hold the reader, or returns NULL. Old versions of `clog read --exec` ask for a hold
 * although only takes obey the reader's times: before 0.4.0 they cannot see a delay, and before 0.5.0 due times. Their
 * requests look like those of every other holder of their version. */
static const char *why_too_old(const struct call *call, const Clog__V1__HoldRequest *request,
                               const struct service_reader *reader)
{
	struct service_log log;
	if (request->release || call->request.has_agent)
		return NULL;
	if (!request->pauses && reader->delivery.delay_ns != 0)
		return TOO_OLD("the reader's delay setting");
	if (!request->pages && service_log(call->rpc->service, reader->log, &log) == 0 && has_timed_jobs(&log, reader))
		return TOO_OLD("the due times of this queue's jobs");
	return NULL;
}

/* The saver of 0.8.0 does not set `saves`. It is the only holder of that version that reports no progress: the others
 * do so before they hand out their first record. */
static bool is_saver(const struct call *call, const Clog__V1__HoldRequest *request)
{
	return request->saves || (!call->request.has_agent && request->progress == 0);
}

static void renew(struct call *call, const Clog__V1__HoldRequest *request, const struct service_reader *reader)
{
	struct service_hold key = {
		.reader = request->reader_id, .token = request->token, .saves = is_saver(call, request)};
	if (!allow_verdict(call, gate_hold(&call->caller, call->log.name, &key)))
		return;
	key.user = gate_user(&call->caller);
	gate_worker(&call->caller, request->pid, &key.worker);
	struct hold *const *found = tfind(&key, &call->rpc->hold_tree, compare);
	struct hold *hold = found != NULL ? *found : NULL;
	const char *const refusal = why_too_old(call, request, reader);
	/* Let an old client finish its record first, or that job would run twice. */
	if (refusal != NULL && !is_finishing(hold, request, reader->offset)) {
		call_refuse(call, -EINVAL, refusal);
		return;
	}
	const int rc = hold != NULL ? 0 : create(&hold, call->rpc, &key);
	if (hold == NULL) {
		call_fail(call, rc);
		return;
	}
	reply(hold); /* finish any earlier call, which the client has abandoned */
	call->state = hold;
	hold->hold.worker = key.worker; /* the client may have a new credential */
	hold->call = call;
	hold->connection = call->connection;
	call->connection->holds = true;
	hold->called_ms = rpc_now(call->rpc);
	hold->grant = request->grant;
	hold->acknowledged = request->acknowledged;
	hold->release = request->release;
	hold->stay = request->stay;
	hold->lazy = request->lazy;
	hold->pauses = request->pauses;
	hold->pages = request->pages;
	hold->too_old = refusal != NULL;
	hold->handled_from = request->handled_from;
	if (request->progress != hold->progress && hold->hold.status == 0)
		service_hold_busy(call->rpc->service, &hold->hold, request->busy);
	hold->progress = request->progress;
	if (found != NULL)
		on_change(&hold->hold, hold);
}

void hold_tick(struct rpc *rpc, uint64_t now_ms)
{
	for (struct hold *hold = rpc->holds, *next; hold != NULL; hold = next) {
		next = hold->next;
		const bool slow = hold->connection != NULL && connection_slow(hold->connection, now_ms);
		if (now_ms >= hold->called_ms + LAPSE_MS + (slow ? RPC_SLOW_MS : 0)) {
			reply(hold);
			drop(hold);
		} else if (now_ms >= hold->called_ms + WAIT_MS) {
			answer(hold);
		}
	}
}

void hold_forget(const struct connection *connection)
{
	for (struct hold *hold = connection->rpc->holds; hold != NULL; hold = hold->next)
		hold->connection = hold->connection == connection ? NULL : hold->connection;
}

bool hold_delays_read(struct rpc *rpc, uint32_t id)
{
	struct service_reader reader = {0};
	struct service_log log;
	if (service_log(rpc->service, id, &log) != 0 || !log.has_due)
		return false;
	struct first_due *first = &rpc->first_dues[id % SERVICE_LOG_SLOTS];
	if (first->until_ms == 0 || first->log != id)
		*first = (struct first_due){.log = id, .until_ms = rpc_now(rpc) + STOP_MS};
	while (rpc_now(rpc) < first->until_ms && service_reader_next(rpc->service, id, reader.name, &reader))
		if (reader.held && has_timed_jobs(&log, &reader))
			return true;
	return false;
}

static bool message(struct call *call, const void *data, size_t size)
{
	const Clog__V1__HoldRequest *request = arena_unpack(&call->rpc->arena, &clog__v1__hold_request__descriptor,
	                                                    data, size);
	struct service_reader reader;
	if (request == NULL || request->token == 0 || request->reader_id == 0)
		call_refuse(call, -EINVAL, "malformed request: expected a HoldRequest with 'reader_id' and 'token'");
	else if (!lookup_log(call, request->log, 0) || !lookup_reader(call, "", request->reader_id, &reader))
		return false;
	else
		renew(call, request, &reader);
	return true;
}

static void detach(struct call *call)
{
	struct hold *hold = call->state;
	if (hold != NULL)
		hold->call = NULL;
	call->state = NULL;
}

const struct method hold_reader = {.path = "/clog.v1.Clog/HoldReader",
                                   .leave = METHOD_LOG,
                                   .action = AUTH_CONSUME,
                                   .message = message,
                                   .stop = detach};
