/* limits: counts calls and their input in the pools that all clients share, and words the refusals. */
#include "net/rpc/private.h"

#include <errno.h>

void calls_init(struct rpc *rpc)
{
	rpc->calls.rule = (struct pool_rule){"grpc_calls", "too many calls in progress (at most 24,576)", -EAGAIN,
	                                     POOL_SIZES(RPC_CALLS_MAX), .bytes = RPC_CALL_SIZE};
	rpc->input.rule = (struct pool_rule){"grpc_input",
	                                     "too much request data is waiting to be processed (at most 128 MiB)",
	                                     -EAGAIN, POOL_SIZES(RPC_INPUT_SIZE_MAX), .bytes = 1, .unseen = 1};
}

/* Finishes the call with the sentence of the pool that has just refused it. */
static void finish(struct call *call, enum status status)
{
	char reason[POOL_REASON_SIZE];
	call_finish(call, status, REFUSAL_LIMIT_REACHED, gate_limit(&call->caller, -EAGAIN, reason));
}

/* The same with the errno EAGAIN, which tells clog's client that it may try again. */
static void refuse(struct call *call, enum status status)
{
	call->error = -EAGAIN;
	finish(call, status);
}

bool call_admit(struct call *call)
{
	struct rpc *const rpc = call->rpc;
	call->user = gate_user(&call->caller);
	/* A connection's first calls always pass. They stay out of a full pool, or they would use its reserve. */
	const bool counts = call->connection->call_count > RPC_CALLS_SURE || pool_allows(&rpc->calls, &call->user, 1);
	if (connection_claim(call->connection, &call->user) != 0)
		refuse(call, STATUS_UNAVAILABLE);
	else if (counts && pool_take(&rpc->calls, &call->user, &call->charge, 1) != 0)
		refuse(call, STATUS_RESOURCE_EXHAUSTED);
	else if (pool_take(&rpc->input, &call->user, &call->input_charge, RPC_CALL_SIZE) != 0)
		refuse(call, STATUS_RESOURCE_EXHAUSTED);
	return !call->done;
}

bool call_count_input(struct call *call)
{
	struct pool *const pool = &call->rpc->input;
	const size_t size = call->done ? 0 : call->input.capacity + call->kept_size + call->saved_size;
	/* The service may still need the saved bytes of a call that is done. */
	const size_t before = call->input_charge.size, after = RPC_CALL_SIZE + (call->done ? call->saved_size : size);
	call->connection->input_size += size - call->input_size;
	call->input_size = size;
	if (before == 0)
		return true;
	if (after > before && !pool_allows(pool, &call->user, after - before))
		return false;
	if (after != before)
		pool_force(pool, &call->user, &call->input_charge, after);
	pool_fill(&call->input_charge, after - (call->done ? 0 : call->input.capacity - call->input.end));
	return true;
}

void call_check_input(struct call *call)
{
	if (!call_count_input(call)) {
		pool_refuse(&call->rpc->input, &call->user);
		finish(call, STATUS_RESOURCE_EXHAUSTED);
	} else if (call->connection->input_size > RPC_CONNECTION_INPUT_SIZE_MAX) {
		call_finish(call, STATUS_RESOURCE_EXHAUSTED, REFUSAL_LIMIT_REACHED,
		            "too much request data is waiting to be processed (at most 16 MiB per connection)");
	}
}

void call_refuse_answer(struct call *call)
{
	service_share_refuse(&call->connection->share);
	refuse(call, STATUS_RESOURCE_EXHAUSTED);
}
