/* reading: reads, from all servers in turn. Those by key go to the leader, which any other member would ask. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>

#define TAG_DATA (7u << 3 | 2) /* of ReadResponse's data */
#define REQUEST_SIZE (FRAMING_HEAD_SIZE + 64u + CLIENT_LOG_SIZE) /* bytes, besides a key and a prefix */

struct reading {
	struct task task; /* first */
	struct service_read *read;
	Clog__V1__ReadResponse *response; /* has the data */
	void *range;                      /* or this, of a SERVICE_RANGE or SERVICE_KEYS */
	void *job;                        /* or this, of a record that came with its take */
	bool stale;                       /* it is by key, and the server need not ask the leader */
	unsigned char body[];
};

static void done(struct task *task, int status);

#define KIND(method, feature, size, at_leader)                                                                         \
	{                                                                                                              \
		.exchange = {.path = (method), .older = (feature), .answer_size_max = (size), .ended = task_ended},    \
		.leader = (at_leader), .reads = true, .done = done                                                     \
	}

/* The oldest method that cannot mistake the read. */
static const struct task_kind *kind_of(const struct service_read *read)
{
	static const struct task_kind kinds[] = {
		KIND("/clog.v1.Clog/Read", NULL, CLIENT_ANSWER_SIZE_MAX, false),
		KIND("/clog.v1.Clog/ReadFrom", SERVICE_FEATURE_LOGS, CLIENT_ANSWER_SIZE_MAX, false),
		KIND("/clog.v1.Clog/ReadCompacted", SERVICE_FEATURE_KEYS, FRAMING_SIZE_MAX, false),
		KIND("/clog.v1.Clog/ReadCompacted", SERVICE_FEATURE_KEYS, FRAMING_SIZE_MAX, true),
		KIND("/log.v1.Log/ListKeys", SERVICE_FEATURE_KEYS, FRAMING_SIZE_MAX, true)};
	if (service_read_is_by_key(read->kind))
		return &kinds[read->kind == SERVICE_KEYS ? 4 : 3];
	if (read->kept)
		return &kinds[2];
	return &kinds[read->log != SERVICE_DEFAULT_LOG || !service_read_is_basic(read->kind)];
}

static size_t pack(const struct service_read *read, struct service_log *log, bool stale, unsigned char *body)
{
	Clog__V1__ReadRequest request = CLOG__V1__READ_REQUEST__INIT;
	request.kind = (uint32_t)read->kind;
	request.offset = read->kind == SERVICE_STREAM ? 0 : read->offset;
	request.position = read->kind == SERVICE_STREAM || read->kind == SERVICE_LOCATE ? read->position : 0;
	request.time_ns = read->kind == SERVICE_SEEK ? read->time_ns : 0;
	request.size = service_read_gives_bytes(read->kind) || read->kind == SERVICE_RANGE ? read->size : 0;
	request.value_size = read->kind == SERVICE_KEY_STAT ? read->size : 0;
	request.attributes = read->kind == SERVICE_RANGE;
	request.kept = read->kept;
	request.stale = stale;
	if (service_read_is_by_key(read->kind))
		request.key = (ProtobufCBinaryData){read->key.size, (uint8_t *)read->key.data};
	request.least_offset = !service_read_is_by_key(read->kind) || stale ? log->next_offset : 0;
	request.log_id = log->id;
	if (read->log != SERVICE_DEFAULT_LOG)
		request.log = log->name;
	return clog__v1__read_request__pack(&request, body);
}

static void begin(struct reading *reading, struct client *client, struct service_log *log)
{
	const struct service_read *read = reading->read;
	const size_t size = (read->kind == SERVICE_KEYS ? listing_pack : pack)(read, log, reading->stale,
	                                                                       reading->body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, reading->body);
	reading->task.body = reading->body;
	reading->task.body_size = FRAMING_HEAD_SIZE + size;
	reading->task.user = &read->user;
	reading->task.cause = reading->read->cause;
	task_begin(&reading->task, client, kind_of(read));
}

static bool has_value(const struct service_read *read, const Clog__V1__ReadResponse *response)
{
	return read->kind == SERVICE_RECORD || read->kind == SERVICE_KEY ||
	       (read->kind == SERVICE_KEY_STAT && response->has_value);
}

static bool matches(const struct service_read *read, const Clog__V1__ReadResponse *response)
{
	switch (read->kind) {
	case SERVICE_RECORD:
		return response->offset == read->offset && response->data.len == response->size;
	case SERVICE_KEY:
	case SERVICE_KEY_STAT:
		return response->absent || (response->offset < response->as_of &&
		                            (!has_value(read, response) || response->data.len == response->size));
	case SERVICE_LOCATE:
		return response->position <= read->position && read->position - response->position < response->size;
	default:
		return read->kind == SERVICE_SEEK || response->offset == read->offset;
	}
}

/* Its bytes stay where they have arrived. */
static int take_stream(struct service_read *read, const unsigned char *at, const unsigned char *end)
{
	const uint32_t most = read->kind == SERVICE_STREAM ? read->size : CLIENT_ANSWER_SIZE_MAX;
	read->data_size = 0;
	for (struct framing_field field; at < end;) {
		if (!framing_take_field(&at, end, &field) || (field.tag == TAG_DATA && field.number > most))
			return -EPROTO;
		if (field.tag == TAG_DATA) {
			read->data = field.data;
			read->data_size = (uint32_t)field.number;
		}
	}
	return 0;
}

/* Takes the answer in, and tells how far it shows the log to reach. What is not as it was asked for is none. */
static int take(struct reading *reading, uint64_t *reach)
{
	struct service_read *read = reading->read;
	const unsigned char *data;
	size_t size;
	int rc = exchange_answer(&reading->task.exchange, &data, &size);
	if (rc != 0)
		return rc;
	if (read->kind == SERVICE_RANGE)
		return range_take(read, data, size, &reading->range, reach);
	if (service_read_gives_bytes(read->kind))
		return take_stream(read, data, data + size);
	if (read->kind == SERVICE_KEYS) {
		rc = listing_take(read, data, size, &reading->range);
		*reach = read->as_of;
		return rc;
	}
	const Clog__V1__ReadResponse *response = reading->response = clog__v1__read_response__unpack(NULL, size, data);
	if (response == NULL)
		return -EPROTO;
	if (!matches(read, response))
		return -EPROTO;
	if (read->log == CLIENT_WATCHED_LOG && response->log_id != 0)
		read->log = response->log_id;
	read->record = (struct service_record){.offset = response->offset,
	                                       .entry = response->entry,
	                                       .term = response->term,
	                                       .time_ns = response->time_ns,
	                                       .size = response->size,
	                                       .crc32c = response->crc32c};
	const bool with_value = has_value(read, response);
	service_record_show(&read->record,
	                    (struct service_bytes){response->attributes.data, (uint32_t)response->attributes.len},
	                    with_value);
	*reach = service_read_is_by_key(read->kind) ? response->as_of : response->offset + (read->kind != SERVICE_SEEK);
	read->as_of = response->as_of;
	if (service_read_is_by_key(read->kind) && response->absent)
		return -ENOENT;
	read->record_position = response->position;
	if (with_value) {
		read->data = response->data.len > 0 ? (const void *)response->data.data : "";
		read->data_size = read->record.size;
	}
	return 0;
}

static void done(struct task *task, int status)
{
	struct reading *reading = (struct reading *)task;
	struct service_read *read = reading->read;
	struct client *client = task->exchange.client;
	struct service_log log;
	uint64_t reach = 0;
	/* The server may not have the flag yet that this client has seen. */
	if (status == -EMEDIUMTYPE && reading->stale && client_refusal(client) == 0 &&
	    service_log(&client->service, read->log, &log) == 0 && log.compact) {
		reading->stale = false;
		begin(reading, client, &log);
		return;
	}
	if (status == 0)
		status = take(reading, &reach);
	if (!service_read_gives_bytes(read->kind))
		exchange_finish(&task->exchange);
	read->status = status;
	if ((status == 0 || status == -ENOENT) && reach > 0)
		view_learn(client, read->log, reach - 1);
	read->cb(read, read->arg);
}

int reading_read(struct service *service, struct service_read *read)
{
	struct client *client = client_of(service);
	const int refusal = client_task_refusal(client, &read->user);
	if (refusal != 0)
		return refusal;
	struct service_log log;
	if (table_subject(client, read->log, &log) != 0)
		return -EIDRM;
	const bool by_key = service_read_is_by_key(read->kind);
	if (by_key && (read->key.size > SERVICE_ATTRIBUTES_SIZE_MAX || read->prefix.size > SERVICE_ATTRIBUTES_SIZE_MAX))
		return -E2BIG;
	const size_t keys_size = by_key ? read->key.size + read->prefix.size : 0;
	struct reading *reading = calloc(1, sizeof *reading + REQUEST_SIZE + keys_size);
	if (reading == NULL)
		return -ENOMEM;
	reading->read = read;
	read->state = reading;
	if (takes_read(client, read, &reading->job))
		return SERVICE_DONE;
	reading->stale = by_key && !read->fresh;
	begin(reading, client, &log);
	return SERVICE_PENDING;
}

void reading_end(struct service *service, struct service_read *read)
{
	struct reading *reading = read->state;
	if (reading == NULL)
		return;
	clog__v1__read_response__free_unpacked(reading->response, NULL);
	exchange_finish(&reading->task.exchange);
	free(reading->range);
	takes_read_end(reading->job);
	free(reading);
}
