/* room: a call's memory: its unpacked request and the saved parts of that, backpressure on its output, and the order in
 * which calls resume once there is space again. */
#include "net/rpc/private.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

void *call_unpack(struct call *call, const ProtobufCMessageDescriptor *type, const void *data, size_t size)
{
	void *const request = arena_unpack(&call->rpc->arena, type, data, size);
	if (request == NULL) {
		char message[RPC_MESSAGE_SIZE];
		snprintf(message, sizeof message, "malformed request: not a valid %s", type->short_name);
		call_refuse(call, -EINVAL, message);
	}
	return request;
}

bool call_save(struct call *call, struct service_bytes *const *fields, size_t count)
{
	size_t size = 1;
	assert(call->saved == NULL && !call->done);
	for (size_t i = 0; i < count; i++)
		size += fields[i]->size;
	char *at = call->saved = recycler_malloc(size, &call->rpc->recycler);
	if (at == NULL) {
		call_fail(call, -ENOMEM);
		return false;
	}
	call->saved_size = size;
	for (size_t i = 0; i < count; i++) {
		if (fields[i]->data != NULL)
			fields[i]->data = memcpy(at, fields[i]->data, fields[i]->size);
		at += fields[i]->size;
	}
	return true;
}

static size_t output_size_max(const struct connection *connection)
{
	return connection->throttled ? CHANNEL_THROTTLED_SIZE : RPC_OUTPUT_SIZE;
}

bool call_room(struct call *call)
{
	const bool room = call->connection->output_size < output_size_max(call->connection);
	call->wants_room |= !room;
	return room;
}

bool call_may_read(struct call *call)
{
	const bool may = call_room(call) && service_share_ask(&call->connection->share, SERVICE_TURN_SIZE);
	call->wants_room |= !may;
	return may;
}

bool call_may_keep(struct call *call)
{
	return service_share_keep(&call->connection->share) && call_room(call);
}

/* Calls method->more for each call that waits for output space and has a stream id from `first` to `last`. */
static void tell_more(struct connection *connection, int32_t first, int32_t last)
{
	for (struct call *call = connection->calls; call != NULL; call = call->next) {
		if (call->stream < first || call->stream > last || !call->wants_room || call->done ||
		    call->method->more == NULL)
			continue;
		call->wants_room = false;
		call->method->more(call);
	}
}

void calls_more(struct connection *connection)
{
	const int32_t served = connection->served_stream;
	if (connection->output_size >= output_size_max(connection) / 2)
		return;
	/* Round robin: the list has the highest stream first, so start below the one served last. */
	tell_more(connection, 0, served - 1);
	tell_more(connection, served, INT32_MAX);
}
