/* consume: Consume and ConsumeStream. Records are read one after the other, as fast as the client takes them. */
#include "net/rpc/consume.h"

#include "base/error/error.h"
#include "proto/log.pb-c.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define RANGE_SIZE (64u << 10) /* bytes that a stream reads at once */

static void on_more(void *arg)
{
	consume_serve(arg);
}

/* Returns true when it has only begun to watch: there may be more already. */
static bool await_more(struct call *call)
{
	struct consume *consume = call->state;
	if (consume->watching)
		return false;
	consume->watching = true;
	service_watch_log(call->rpc->service, &consume->watch, call->log.id, on_more, call);
	return true;
}

void consume_stop(struct call *call)
{
	struct consume *consume = call->state;
	if (consume != NULL && consume->watching)
		service_unwatch(call->rpc->service, &consume->watch);
	if (consume != NULL)
		consume->watching = false;
}

/* ---- The end of the log, as the leader knows it ---- */

static void on_end(struct service_command *command, void *arg)
{
	struct call *call = arg;
	struct consume *consume = call->state;
	consume->waits = false;
	if (!call->done && command->status != 0) {
		call_fail(call, command->status);
	} else if (!call->done && command->value <= consume->offset) {
		call_fail(call, -ENOENT);
	} else if (!call->done) {
		consume->awaited = true;
		await_more(call);
		consume_serve(call);
	}
	call_release(call);
}

static void ask_end(struct call *call)
{
	struct consume *consume = call->state;
	consume->command = (struct service_command){.kind = SERVICE_END, .log = call->log.id};
	int rc = service_command(call->rpc->service, &consume->command, on_end, call);
	if (rc < 0) {
		call_fail(call, rc);
		return;
	}
	consume->waits = true;
	call_keep(call);
}

/* ---- Records ---- */

static void give_record(struct call *call, const struct service_record *found, const void *data, size_t size)
{
	struct consume *consume = call->state;
	Log__V1__Record record = LOG__V1__RECORD__INIT;
	Log__V1__ConsumeResponse response = LOG__V1__CONSUME_RESPONSE__INIT;
	response.record = &record;
	record.value.data = (uint8_t *)data;
	record.value.len = size;
	record.offset = consume->offset;
	record.term = found->term;
	record.time_ns = found->time_ns;
	record.crc32c = found->crc32c;
	call_reply(call, &response.base);
	consume->offset++;
	consume->credit--;
	consume->last_size = (uint32_t)size;
	if (!consume->streams)
		call_finish(call, STATUS_OK, NULL);
}

static void give(struct call *call)
{
	struct consume *consume = call->state;
	const struct service_read *read = &consume->read;
	struct service_record record;
	const void *data;
	if (read->kind == SERVICE_SEEK)
		consume->offset = read->record.offset;
	else if (read->kind == SERVICE_RANGE)
		for (uint32_t at = 0; consume->credit > 0 && service_read_next(read, &at, &record, &data);)
			give_record(call, &record, data, record.size);
	else if (consume->credit > 0)
		give_record(call, &read->record, read->data, read->data_size);
	consume->seeks = consume->damaged = false;
}

/* Whether a read that failed is worth another. */
static bool recover(struct call *call, int status)
{
	struct consume *consume = call->state;
	struct service_log log;
	if (status == -EIO && consume->read.kind == SERVICE_RANGE) {
		consume->damaged = true;
		return true;
	}
	if (status != -ESTALE || !consume->skips || service_log(call->rpc->service, call->log.id, &log) != 0 ||
	    log.first_offset <= consume->offset)
		return false;
	consume->offset = consume->skipped_to = log.first_offset;
	return true;
}

/* A read is answered. Returns whether the next one may be asked for. */
static bool take(struct call *call, int status)
{
	const struct consume *consume = call->state;
	if (call->done)
		return false;
	if (status == 0 && !call_room(call))
		return false; /* it is read again, when there is */
	if (status == 0)
		give(call);
	else if (recover(call, status))
		return true;
	else if (status == -ETIMEDOUT && consume->streams)
		return await_more(call); /* it is not known yet whether there is such a record */
	else if (status != -ENOENT)
		call_fail(call, status);
	else if (consume->streams || consume->awaited)
		return await_more(call);
	else
		ask_end(call);
	return status == 0 && !call->done;
}

static void on_read(struct service_read *read, void *arg)
{
	struct call *call = arg;
	struct consume *consume = call->state;
	consume->waits = false;
	bool more = take(call, read->status);
	service_read_end(call->rpc->service, read);
	if (more)
		consume_serve(call);
	call_release(call);
}

static void plan_read(struct consume *consume, uint32_t log)
{
	const size_t each = service_range_size(consume->last_size);
	consume->read = (struct service_read){.kind = SERVICE_RECORD, .log = log, .offset = consume->offset};
	if (consume->seeks) {
		consume->read.kind = SERVICE_SEEK;
		consume->read.time_ns = consume->since_ns;
	} else if (consume->streams && !consume->damaged) {
		consume->read.kind = SERVICE_RANGE;
		consume->read.size = consume->credit < RANGE_SIZE / each ? (uint32_t)(consume->credit * each)
		                                                         : RANGE_SIZE;
	}
}

void consume_serve(struct call *call)
{
	struct consume *consume = call->state;
	bool more = true;
	while (more && !call->done && !consume->waits && consume->credit > 0 && call_room(call)) {
		plan_read(consume, call->log.id);
		int rc = service_read(call->rpc->service, &consume->read, on_read, call);
		if (rc == SERVICE_PENDING) {
			consume->waits = true;
			call_keep(call);
			return;
		}
		more = take(call, rc < 0 ? rc : consume->read.status);
		if (rc == SERVICE_DONE)
			service_read_end(call->rpc->service, &consume->read);
	}
}

/* ---- The methods ---- */

static int begin(struct call *call)
{
	struct consume *consume = calloc(1, sizeof *consume);
	if (consume == NULL)
		return -ENOMEM;
	consume->streams = call->method == &consume_stream;
	call->state = consume;
	return 0;
}

static bool take_since(struct call *call, const Log__V1__ConsumeRequest *request)
{
	struct consume *consume = call->state;
	struct clog_error err = {0};
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	const uint64_t now_ns = (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
	if (request->offset != 0)
		call_refuse(call, -EINVAL, "offset and since both say where to begin");
	else if (service_parse_when(request->since, strlen(request->since), now_ns, &consume->since_ns, &err) != 0)
		call_refuse(call, -EINVAL, err.text);
	consume->seeks = true;
	return !call->done;
}

static bool message(struct call *call, const void *data, size_t size)
{
	struct consume *consume = call->state;
	const Log__V1__ConsumeRequest *request = arena_unpack(&call->rpc->arena, &log__v1__consume_request__descriptor,
	                                                      data, size);
	if (request == NULL) {
		call_refuse(call, -EINVAL, "this is no ConsumeRequest");
		return true;
	}
	if (!lookup_log(call, request->log, request->log_id))
		return false;
	if (request->since[0] != '\0' && (!take_since(call, request) || !lookup_synced(call)))
		return false;
	consume->offset = request->offset;
	consume->credit = UINT64_MAX;
	consume_serve(call);
	return true;
}

/* One that reads has its answer soon. */
static void drain(struct call *call)
{
	const struct consume *consume = call->state;
	if (consume->streams || consume->watching)
		call_fail(call, -ESHUTDOWN);
}

static void finish(struct call *call)
{
	free(call->state);
}

/* What both have alike. */
#define CONSUME                                                                                                        \
	.action = AUTH_CONSUME, .begin = begin, .message = message, .more = consume_serve, .drain = drain,             \
	.stop = consume_stop, .leave = METHOD_LOG, .finish = finish

const struct method consume_one = {.path = "/log.v1.Log/Consume", .timeout_ms = RPC_ANSWER_MS, CONSUME};
const struct method consume_stream = {.path = "/log.v1.Log/ConsumeStream", .lasts = true, CONSUME};
