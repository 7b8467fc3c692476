/* lock: Lock of clog.v1.Clog, which wraps service_lock. One call has any number of locks, in any logs, as long as its
 * client answers HTTP/2 pings. When a call breaks, its locks stay for the rest of their lease, so that another call can
 * resume them. */
#include "net/rpc/methods/methods.h"

#include "base/chain/chain.h"
#include "proto/clog.pb-c.h"
#include "service/locks.h"

#include <errno.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#define ACTION(name) CLOG__V1__LOCK_REQUEST__ACTION__##name
#define EVENT(name) CLOG__V1__LOCK_RESPONSE__EVENT__##name

/* A lock that a call holds or waits for. */
struct claim {
	struct service_lock lock; /* must be first: it is the key in rpc->lock_tree */
	struct call *call;
	struct claim *next, **place;
	char machine[SERVICE_MACHINE_SIZE];
	char key[];
};

/* The state of a Lock call. call->log has no name, so the call itself needs only the right to lock in some log. */
struct locker {
	struct claim *claims;
	uint64_t clock;                    /* the client's clock value in its last request, echoed in responses */
	uint64_t judged_ms;                /* when the rights on its locks were last checked */
	char asked[SERVICE_LOG_NAME_SIZE]; /* storage for the name of a log that is being looked up at the leader */
};

/* ---- Claims ---- */

static int compare(const void *left, const void *right)
{
	const struct service_lock *a = left, *b = right;
	return (a->token > b->token) - (a->token < b->token);
}

static struct claim *find(struct rpc *rpc, uint64_t token)
{
	struct claim *const *found = tfind(&(struct service_lock){.token = token}, &rpc->lock_tree, compare);
	return found != NULL ? *found : NULL;
}

static void end(struct claim *claim, bool stay)
{
	struct rpc *rpc = claim->call->rpc;
	service_unlock(rpc->service, &claim->lock, stay);
	tdelete(claim, &rpc->lock_tree, compare);
	CHAIN_LEAVE(claim, next, place);
	free(claim);
}

static void end_all(struct call *call, bool stay)
{
	const struct locker *locker = call->state;
	for (struct claim *claim = locker != NULL ? locker->claims : NULL, *next; claim != NULL; claim = next) {
		next = claim->next;
		end(claim, stay);
	}
}

/* ---- Answers. Each function may finish the call, and so free all its claims ---- */

static void reply(struct call *call, Clog__V1__LockResponse *response)
{
	response->clock = ((const struct locker *)call->state)->clock;
	response->lease_ms = service_locks_lease_ms(call->rpc->service);
	call_reply(call, &response->base);
}

static void report_end(struct call *call, uint64_t token, int status)
{
	char reason[POOL_REASON_SIZE];
	Clog__V1__LockResponse response = CLOG__V1__LOCK_RESPONSE__INIT;
	response.event = EVENT(ENDED);
	response.token = token;
	response.error = (char *)strerrorname_np(-status);
	if (gate_limit(&call->caller, status, reason) != NULL)
		response.reason = reason;
	if (status == -ESHUTDOWN) /* fail the whole call, so that the client continues at another member */
		call_fail(call, status);
	else
		reply(call, &response);
}

/* Revokes a lock, and tells its client. The lock stays until its lease ends, so that the client has time to hear. */
static void take_away(struct claim *claim, int status)
{
	struct call *call = claim->call;
	const uint64_t token = claim->lock.token;
	end(claim, true);
	report_end(call, token, status);
}

static void on_change(struct service_lock *lock, void *arg)
{
	struct claim *claim = arg;
	Clog__V1__LockResponse response = CLOG__V1__LOCK_RESPONSE__INIT;
	response.event = EVENT(HELD);
	response.token = lock->token;
	response.grant = lock->grant;
	response.since_ns = lock->since_ns;
	response.log_end = lock->log_end;
	if (lock->state == SERVICE_LOCK_HELD)
		reply(claim->call, &response);
	else if (lock->state == SERVICE_LOCK_OVER)
		take_away(claim, lock->status);
}

/* ---- Requests ---- */

static int create(struct claim **made, struct call *call, const Clog__V1__LockRequest *request, uint32_t log)
{
	struct locker *locker = call->state;
	struct rpc *rpc = call->rpc;
	struct claim *claim = calloc(1, sizeof *claim + request->key.len);
	if (claim == NULL)
		return -ENOMEM;
	if (request->key.len > 0)
		memcpy(claim->key, request->key.data, request->key.len);
	service_machine_copy(claim->machine, request->machine.data, request->machine.len);
	claim->call = call;
	claim->lock = (struct service_lock){.log = log,
	                                    .key = {claim->key, (uint32_t)request->key.len},
	                                    .mode = (enum service_lock_mode)request->mode,
	                                    .token = request->token,
	                                    .machine = strcmp(claim->machine, service_machine()) != 0 ? claim->machine
	                                                                                              : NULL,
	                                    .user = gate_user(&call->caller),
	                                    .waits = request->wait,
	                                    .grant = request->grant,
	                                    .since_ns = request->since_ns};
	gate_worker(&call->caller, request->pid, &claim->lock.holder);
	const int rc = tsearch(claim, &rpc->lock_tree, compare) == NULL
	                       ? -ENOMEM
	                       : service_lock(rpc->service, &claim->lock, on_change, claim);
	if (rc != 0) {
		tdelete(claim, &rpc->lock_tree, compare);
		free(claim);
		return rc;
	}
	CHAIN_JOIN(locker->claims, claim, next, place);
	*made = claim;
	return 0;
}

/* Requests a lock, replacing any that this member has under the same token. An UNLOCK does so too and then releases it,
 * because the lock may have been taken through another member. Returns 0, or the error that ends the lock. */
static int take_over(struct call *call, const Clog__V1__LockRequest *request, const char *name)
{
	struct claim *claim = find(call->rpc, request->token);
	struct service_log log;
	if (service_log_find(call->rpc->service, name, &log) != 0 ||
	    (request->log_id != 0 && request->log_id != log.id))
		return -EIDRM;
	if (claim != NULL && claim->lock.log != log.id)
		return -EINVAL;
	if (claim != NULL && claim->call == call)
		end(claim, true);
	else if (claim != NULL)
		take_away(claim, -ENOLCK);
	const int rc = create(&claim, call, request, log.id);
	if (rc == 0 && request->action == ACTION(UNLOCK))
		end(claim, false);
	return rc;
}

/* Checks the right to lock in a log. -EACCES affects only one lock; a revoked token, and any other
 * refusal, finishes the call. */
static int judge(struct call *call, const char *name)
{
	const int rc = gate_check(&call->caller, GATE_LOCK, name);
	if (rc == -EACCES && !gate_token_has_ended(&call->caller))
		return rc;
	return allow_verdict(call, rc) ? 0 : -ECANCELED;
}

/* Handles LOCK, or UNLOCK of a lock that this call lacks. Returns false if the call is done or awaits the leader. */
static bool ask(struct call *call, const Clog__V1__LockRequest *request)
{
	struct locker *locker = call->state;
	const char *const name = lookup_or_default(request->log);
	int rc = judge(call, name);
	if (rc == 0)
		rc = take_over(call, request, name);
	/* Ask the leader: the log may be so new that this member does not know it yet. */
	if (rc == -EIDRM && !lookup_current(call, memcpy(locker->asked, name, strlen(name) + 1)))
		return false;
	call->log.current = false;
	if (rc != 0 && request->action == ACTION(LOCK))
		report_end(call, request->token, rc);
	return true;
}

static const char *flaw_of(const Clog__V1__LockRequest *request)
{
	if ((unsigned)request->action > ACTION(CHECK) || (unsigned)request->mode > SERVICE_LOCK_CREATION)
		return "unknown lock action or mode";
	if (request->token == 0 && request->action != ACTION(CHECK))
		return "missing lock token: expected a random non-zero number";
	if (request->key.len > SERVICE_LOCK_KEY_MAX)
		return "the lock's key is too long (at most 255 bytes)";
	return lookup_flaw(lookup_or_default(request->log));
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct locker *locker = call->state;
	if (!call_room(call)) {
		call_pause(call);
		return false;
	}
	const Clog__V1__LockRequest *request = call_unpack(call, &clog__v1__lock_request__descriptor, data, size);
	if (request == NULL)
		return true;
	const char *const flaw = flaw_of(request);
	if (flaw != NULL) {
		call_refuse(call, -EINVAL, flaw);
		return true;
	}
	locker->clock = request->clock;
	struct claim *claim = find(call->rpc, request->token);
	if (request->action == ACTION(CHECK))
		reply(call, &(Clog__V1__LockResponse)CLOG__V1__LOCK_RESPONSE__INIT);
	else if (request->action != ACTION(LOCK) && claim != NULL && claim->call == call)
		end(claim, request->action == ACTION(LEAVE));
	else if (request->action != ACTION(LEAVE))
		return ask(call, request);
	return true;
}

/* ---- The method ---- */

static void judge_again(struct call *call)
{
	const struct locker *locker = call->state;
	struct service_log log;
	for (struct claim *claim = locker->claims, *next; claim != NULL && !call->done; claim = next) {
		next = claim->next;
		if (service_log(call->rpc->service, claim->lock.log, &log) == 0 && judge(call, log.name) == -EACCES)
			take_away(claim, -EACCES);
	}
}

void lock_tick(struct rpc *rpc, uint64_t now_ms)
{
	for (struct call *call = rpc->locking, *next; call != NULL; call = next) {
		struct locker *locker = call->state;
		next = call->waiting_next;
		if (connection_silent(call->connection, now_ms)) {
			call_refuse_as(call, REFUSAL_CALL_ENDED,
			               "the client did not answer a keepalive ping; retry the call");
		} else if (now_ms >= locker->judged_ms + RPC_ALLOW_MS) {
			locker->judged_ms = now_ms;
			judge_again(call);
		}
	}
}

static void begin(struct call *call)
{
	call_wait(call, &call->rpc->locking);
}

static void more(struct call *call)
{
	if (!call->log.waits)
		call_resume(call);
}

/* The client has closed its side of the stream: releases all its locks. */
static void ended(struct call *call)
{
	end_all(call, false);
	call_succeed(call);
}

static void stop(struct call *call)
{
	end_all(call, true);
}

const struct method lock_keys = {.path = "/clog.v1.Clog/Lock",
                                 .leave = METHOD_LOG,
                                 .action = GATE_LOCK,
                                 .client_streams = true,
                                 .lasts = true,
                                 .state_size = sizeof(struct locker),
                                 .begin = begin,
                                 .message = message,
                                 .ended = ended,
                                 .more = more,
                                 .drain = call_shut_down,
                                 .stop = stop};
