/* read: Read of clog.v1.Clog, which is service_read. */
#include "net/rpc/methods/read.h"

#include "net/rpc/methods/methods.h"
#include "net/rpc/methods/record.h"
#include "proto/clog.pb-c.h"

#include <errno.h>

void read_stop(struct call *call)
{
	struct read *read = call->state;
	if (read != NULL && read->watching)
		service_unwatch(call->rpc->service, &read->watch);
	if (read != NULL)
		read->watching = false;
}

/* ---- Waiting for what the leader has ---- */

static void on_more(void *arg)
{
	read_serve(arg);
}

static void on_end(struct service_command *command, void *arg)
{
	struct call *call = arg;
	struct read *read = call->state;
	read->waits = false;
	read->told_end = true;
	/* A log that ends before has no more to wait for. */
	if (read->least_offset > command->next_offset)
		read->least_offset = command->next_offset;
	if (!call->done && command->status != 0)
		call_fail(call, command->status);
	else if (!call->done)
		read_serve(call);
	call_release(call);
}

/* Whether the log is here as far as is asked. If not, it is asked for or waited for. */
static bool is_here(struct call *call)
{
	struct read *read = call->state;
	struct service_log log;
	/* If the log was removed, the read says so. */
	if (service_log(call->rpc->service, call->log.id, &log) != 0 || log.next_offset >= read->least_offset)
		return true;
	if (!read->told_end) {
		read->command = (struct service_command){.kind = SERVICE_END, .log = call->log.id};
		read->command.user = gate_user(&call->caller);
		int rc = service_command(call->rpc->service, &read->command, on_end, call);
		read->waits = rc == SERVICE_PENDING;
		if (rc < 0)
			call_fail(call, rc);
		else
			call_keep(call);
	} else if (!read->watching) {
		read->watching = true;
		service_watch_log(call->rpc->service, &read->watch, call->log.id, on_more, call);
	}
	return false;
}

/* ---- Reading ---- */

static void give(struct call *call)
{
	const struct read *own = call->state;
	const struct service_read *read = &own->read;
	struct service_record record = read->record;
	if (read->kind == SERVICE_KEY_STAT && read->data == NULL)
		record = (struct service_record){
			.offset = record.offset, .time_ns = record.time_ns, .size = record.size};
	Clog__V1__ReadResponse response = CLOG__V1__READ_RESPONSE__INIT;
	if (read->kind == SERVICE_RANGE) {
		range_reply(call, read, own->attributes);
		return;
	}
	response.has_value = read->kind == SERVICE_KEY_STAT && read->data != NULL;
	const bool with_value = read->kind == SERVICE_RECORD || read->kind == SERVICE_KEY || response.has_value;
	response.as_of = service_read_is_by_key(read->kind) ? read->as_of : 0;
	response.log_id = read->log;
	response.absent = read->status == -ENOENT;
	if (!service_read_gives_bytes(read->kind) && !response.absent) {
		service_record_store(&record, with_value);
		response.offset = record.offset;
		response.entry = record.entry;
		response.term = record.term;
		response.time_ns = record.time_ns;
		response.size = record.size;
		response.crc32c = record.crc32c;
		response.attributes = (ProtobufCBinaryData){record.attributes.size, (uint8_t *)record.attributes.data};
	}
	if (service_read_finds_position(read->kind)) {
		response.position = read->record_position;
	} else if ((with_value || service_read_gives_bytes(read->kind)) && !response.absent) {
		response.data.data = (uint8_t *)read->data;
		response.data.len = with_value ? record.size : read->data_size;
	}
	call_reply(call, &response.base);
	call_succeed(call);
}

/* A read is answered. Where there is no room for it any more, it is to be made again: true. */
static bool take(struct call *call, int status)
{
	if (call->done)
		return false;
	const bool kept = call_may_keep(call);
	struct read *read = call->state;
	if (read->read.kind == SERVICE_RANGE && !call->request.has_agent && hold_delays_read(call->rpc, call->log.id)) {
		call_wait(call, &call->rpc->delayed);
		return false;
	}
	read->read.status = status;
	call->unconfirmed = !read->read.fresh || read->read.refresh.freshness != SERVICE_CONFIRMED;
	if (status != 0 && !(status == -ENOENT && service_read_is_by_key(read->read.kind)))
		call_fail(call, status);
	else if (kept)
		read->give(call);
	return !call->done;
}

static void on_read(struct service_read *asked, void *arg)
{
	struct call *call = arg;
	struct read *read = call->state;
	read->waits = false;
	const bool again = take(call, asked->status);
	service_read_end(call->rpc->service, asked);
	if (again)
		read_serve(call);
	call_release(call);
}

void read_serve(struct call *call)
{
	struct read *read = call->state;
	if (call->done || read->waits || !is_here(call) || !call_may_read(call))
		return;
	read_stop(call);
	read->read.user = gate_user(&call->caller);
	int rc = service_read(call->rpc->service, &read->read, on_read, call);
	if (rc == SERVICE_PENDING) {
		read->waits = true;
		call_keep(call);
		return;
	}
	take(call, rc < 0 ? rc : read->read.status);
	if (rc == SERVICE_DONE)
		service_read_end(call->rpc->service, &read->read);
}

void read_tick(struct rpc *rpc)
{
	for (struct call *call = rpc->delayed, *next; call != NULL; call = next) {
		next = call->waiting_next;
		if (hold_delays_read(rpc, call->log.id))
			continue;
		call_leave(call);
		read_serve(call);
	}
}

/* ---- The method ---- */

bool read_save_keys(struct call *call)
{
	struct service_read *read = &((struct read *)call->state)->read;
	if (read->key.size > SERVICE_ATTRIBUTES_SIZE_MAX || read->prefix.size > SERVICE_ATTRIBUTES_SIZE_MAX)
		call_fail(call, -E2BIG);
	return !call->done && call_save(call, (struct service_bytes *[]){&read->key, &read->prefix}, 2);
}

/* Whether the call's method serves that kind, which may be any number. */
static bool serves(const struct call *call, enum service_read_kind kind)
{
	if (kind == SERVICE_KEY || kind == SERVICE_KEY_STAT)
		return call->method == &read_compacted;
	if (kind == SERVICE_BLOCK || service_read_finds_position(kind))
		return call->method != &read_one;
	return service_read_is_basic(kind);
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct read *read = call->state;
	const Clog__V1__ReadRequest *request = call_unpack(call, &clog__v1__read_request__descriptor, data, size);
	if (request == NULL)
		return true;
	if (!serves(call, request->kind)) {
		call_refuse(call, -EINVAL, "invalid request: unsupported value for 'kind'");
	} else if (request->kind != SERVICE_STAT && request->kind != SERVICE_RECORD &&
	           request->size > SERVICE_READ_SIZE_MAX) {
		call_refuse(call, -EINVAL, "read size too large (at most 1048576 bytes)");
	} else if (!lookup_log(call, request->log, request->log_id)) {
		return false;
	} else {
		read->read.log = call->log.id;
		read->read.kind = (enum service_read_kind)request->kind;
		read->read.offset = request->offset;
		read->read.position = request->position;
		read->read.size = request->kind == SERVICE_KEY_STAT ? request->value_size : request->size;
		read->read.time_ns = request->time_ns;
		read->read.fresh = !service_read_is_by_key(request->kind) || !request->stale;
		read->read.kept = request->kept && (request->kind == SERVICE_RANGE || request->kind == SERVICE_SEEK);
		read->least_offset = request->least_offset;
		read->attributes = request->attributes;
		read->give = give;
		if (service_read_is_by_key(request->kind))
			read->read.key = record_bytes(request->key, true);
		if (!service_read_is_by_key(request->kind) || read_save_keys(call))
			read_serve(call);
	}
	return true;
}

void read_more(struct call *call)
{
	const struct read *read = call->state;
	if (read->give != NULL)
		read_serve(call);
}

/* One that does not wait for more records has its answer soon. */
void read_drain(struct call *call)
{
	const struct read *read = call->state;
	if (read->watching)
		call_fail(call, -ESHUTDOWN);
}

const struct method read_one = {.path = "/clog.v1.Clog/Read", .message = message, READ_METHOD};
const struct method read_from = {.path = "/clog.v1.Clog/ReadFrom", .message = message, READ_METHOD};
const struct method read_compacted = {.path = "/clog.v1.Clog/ReadCompacted", .message = message, READ_METHOD};
