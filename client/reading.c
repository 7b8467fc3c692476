/* reading: reads, from all servers in turn. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>

#define TAG_DATA (7u << 3 | 2) /* of ReadResponse's data */

struct reading {
	struct task task; /* first */
	struct service_read *read;
	Clog__V1__ReadResponse *response; /* has the data */
	void *range;                      /* or this, of a SERVICE_RANGE */
	void *job;                        /* or this, of a record that came with its take */
	unsigned char body[FRAMING_HEAD_SIZE + 64 + CLIENT_LOG_SIZE];
};

static void done(struct task *task, int status);

static const struct task_kind kind = {
	.exchange = {.path = "/clog.v1.Clog/Read", .answer_size_max = CLIENT_ANSWER_SIZE_MAX, .ended = task_ended},
	.reads = true,
	.done = done};
static const struct task_kind named_kind = {.exchange = {.path = "/clog.v1.Clog/ReadFrom",
                                                         .older = CLIENT_ONE_LOG,
                                                         .answer_size_max = CLIENT_ANSWER_SIZE_MAX,
                                                         .ended = task_ended},
                                            .reads = true,
                                            .done = done};

static void lay_out(struct reading *reading, const struct service_read *read, struct service_log *log)
{
	Clog__V1__ReadRequest request = CLOG__V1__READ_REQUEST__INIT;
	request.kind = (uint32_t)read->kind;
	request.offset = read->kind == SERVICE_STREAM ? 0 : read->offset;
	request.position = read->kind == SERVICE_STREAM || read->kind == SERVICE_LOCATE ? read->position : 0;
	request.time_ns = read->kind == SERVICE_SEEK ? read->time_ns : 0;
	request.size = read->kind == SERVICE_STREAM || read->kind == SERVICE_RANGE ? read->size : 0;
	request.attributes = read->kind == SERVICE_RANGE;
	request.least_offset = log->next_offset;
	request.log_id = log->id;
	if (log->id != SERVICE_DEFAULT_LOG)
		request.log = log->name;
	const size_t size = clog__v1__read_request__pack(&request, reading->body + FRAMING_HEAD_SIZE);
	framing_head((uint32_t)size, reading->body);
	reading->task.body = reading->body;
	reading->task.body_size = FRAMING_HEAD_SIZE + size;
}

static bool matches(const struct service_read *read, const Clog__V1__ReadResponse *response)
{
	switch (read->kind) {
	case SERVICE_RECORD:
		return response->offset == read->offset && response->data.len == response->size;
	case SERVICE_LOCATE:
		return response->position <= read->position && read->position - response->position < response->size;
	default:
		return read->kind == SERVICE_SEEK || response->offset == read->offset;
	}
}

/* Its bytes stay where they have arrived. */
static int take_stream(struct service_read *read, const unsigned char *at, const unsigned char *end)
{
	read->data_size = 0;
	for (struct framing_field field; at < end;) {
		if (!framing_take_field(&at, end, &field) || (field.tag == TAG_DATA && field.number > read->size))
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
	if (read->kind == SERVICE_STREAM)
		return take_stream(read, data, data + size);
	const Clog__V1__ReadResponse *response = reading->response = clog__v1__read_response__unpack(NULL, size, data);
	if (response == NULL)
		return -EPROTO;
	if (!matches(read, response))
		return -EPROTO;
	read->record = (struct service_record){.offset = response->offset,
	                                       .entry = response->entry,
	                                       .term = response->term,
	                                       .time_ns = response->time_ns,
	                                       .size = response->size,
	                                       .crc32c = response->crc32c};
	service_record_show(&read->record,
	                    (struct service_bytes){response->attributes.data, (uint32_t)response->attributes.len},
	                    read->kind == SERVICE_RECORD);
	*reach = response->offset + (read->kind != SERVICE_SEEK);
	read->record_position = response->position;
	read->data = response->data.data;
	read->data_size = read->kind == SERVICE_RECORD ? read->record.size : (uint32_t)response->data.len;
	return 0;
}

static void done(struct task *task, int status)
{
	struct reading *reading = (struct reading *)task;
	struct service_read *read = reading->read;
	struct client *client = task->exchange.client;
	uint64_t reach = 0;
	if (status == 0)
		status = take(reading, &reach);
	if (read->kind != SERVICE_STREAM)
		exchange_finish(&task->exchange);
	read->status = status;
	if (status == 0 && reach > 0)
		view_learn(client, read->log, reach - 1);
	read->cb(read, read->arg);
}

int reading_read(struct service *service, struct service_read *read)
{
	struct client *client = client_of(service);
	if (client_refusal(client) != 0)
		return client_refusal(client);
	if (client->task_count >= CLIENT_TASKS_MAX)
		return -EAGAIN;
	struct service_log log;
	if (service_log(service, read->log, &log) != 0)
		return -EIDRM;
	struct reading *reading = calloc(1, sizeof *reading);
	if (reading == NULL)
		return -ENOMEM;
	reading->read = read;
	read->state = reading;
	if (takes_read(client, read, &reading->job))
		return SERVICE_DONE;
	lay_out(reading, read, &log);
	task_begin(&reading->task, client,
	           log.id == SERVICE_DEFAULT_LOG && read->kind <= SERVICE_RANGE ? &kind : &named_kind);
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
