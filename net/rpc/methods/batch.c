#include "net/rpc/methods/batch.h"

#include "net/rpc/methods/record.h"

#include <errno.h>

static bool is_false_null(const Log__V1__Record *record)
{
	const Log__V1__Attributes *const attributes = record->attributes;
	return attributes != NULL && attributes->null_value && (record->value.len > 0 || attributes->newline);
}

static bool is_conditional(const Log__V1__ProduceRequest *request)
{
	return request->condition_case == LOG__V1__PRODUCE_REQUEST__CONDITION_EXPECTED_OFFSET;
}

const char *batch_check(const Log__V1__ProduceRequest *request)
{
	bool false_null = request->record != NULL && is_false_null(request->record);
	if (request->record == NULL && request->n_values == 0 && request->n_records == 0)
		return "invalid request: no record to append";
	if (request->record != NULL && request->n_values > 0)
		return "invalid request: 'record' and 'values' cannot be used together";
	if (request->n_records > 0 && (request->record != NULL || request->n_values > 0))
		return "invalid request: 'records' cannot be used together with 'record' or 'values'";
	if (request->n_values + request->n_records > BATCH_VALUES_MAX)
		return "too many records in one request (at most 65536)";
	if (request->n_encoded_attributes > 0 && request->n_encoded_attributes != request->n_values)
		return "invalid request: 'encoded_attributes' and 'values' must have the same number of items";
	for (size_t i = 0; i < request->n_records; i++)
		false_null = false_null || is_false_null(request->records[i]);
	if (false_null)
		return "invalid request: 'null_value' cannot be used together with 'value' or 'newline'";
	if (request->n_locks > SERVICE_APPEND_LOCKS || (request->n_locks > 0 && request->locks[0] == 0) ||
	    (request->n_locks > 1 && request->locks[1] == 0))
		return "invalid request: 'locks' accepts at most two lock tokens, which must be non-zero";
	if (request->session == 0 && (request->session_key != 0 || request->sequence != 0))
		return "invalid request: 'session_key' and 'sequence' require 'session'";
	if (request->session != 0 && (request->session_key == 0 || request->sequence == 0))
		return "invalid request: 'session_key' and 'sequence' must be non-zero when 'session' is set";
	if (request->id.len > SERVICE_ID_SIZE_MAX || request->id_scope.len > SERVICE_ID_PRINCIPAL_SIZE)
		return SERVICE_ID_INVALID;
	if (request->id.len > 0 && (is_conditional(request) || request->session != 0 || request->n_locks > 0))
		return SERVICE_ID_EXCLUDES;
	return NULL;
}

static bool is_alone(const Log__V1__ProduceRequest *request)
{
	return is_conditional(request) || request->session != 0 || request->record == NULL || request->n_locks > 0 ||
	       request->id.len > 0;
}

bool batch_fits(const struct batch *batch, const Log__V1__ProduceRequest *request)
{
	return !batch->alone && !is_alone(request) && batch_count(batch) < BATCH_COUNT &&
	       batch_size(batch) + request->record->value.len <= BATCH_SIZE;
}

static int add_record(struct batch *batch, const Log__V1__Record *record)
{
	struct service_attributes attributes;
	const int rc = record->attributes != NULL ? record_attributes(&attributes, record->attributes) : 0;
	return rc != 0 ? rc
	               : service_builder_add(&batch->records, record->value.data, record->value.len,
	                                     record->attributes != NULL ? &attributes : NULL);
}

static int add_value(struct batch *batch, const Log__V1__ProduceRequest *request, size_t i)
{
	struct service_attributes attributes;
	const ProtobufCBinaryData *encoded = request->n_encoded_attributes > 0 ? &request->encoded_attributes[i] : NULL;
	if (encoded != NULL &&
	    service_attributes_decode(&attributes, (struct service_bytes){encoded->data, (uint32_t)encoded->len}) != 0)
		return -EINVAL;
	return service_builder_add(&batch->records, request->values[i].data, request->values[i].len,
	                           encoded != NULL ? &attributes : NULL);
}

static int add_id(struct batch *batch, const Log__V1__ProduceRequest *request)
{
	batch->id_size = (uint32_t)request->id.len;
	batch->id_caller = request->id_caller;
	const int rc = buffer_add(&batch->id, request->id.data, request->id.len);
	return rc == 0 ? buffer_add(&batch->id, request->id_scope.data, request->id_scope.len) : rc;
}

int batch_add(struct batch *batch, const Log__V1__ProduceRequest *request)
{
	int rc = request->record != NULL ? add_record(batch, request->record) : 0;
	for (size_t i = 0; i < request->n_records && rc == 0; i++)
		rc = add_record(batch, request->records[i]);
	for (size_t i = 0; i < request->n_values && rc == 0; i++)
		rc = add_value(batch, request, i);
	if (rc == 0 && request->id.len > 0)
		rc = add_id(batch, request);
	if (rc != 0) {
		if (is_alone(request))
			batch_clear(batch);
		return rc;
	}
	batch->alone = is_alone(request);
	batch->answered_once = request->record == NULL;
	if (is_conditional(request))
		batch->expected = request->expected_offset;
	batch->session = (struct service_session){.id = request->session, .key = request->session_key};
	batch->sequence = request->sequence;
	for (size_t i = 0; i < request->n_locks; i++)
		batch->locks[i] = request->locks[i];
	return 0;
}

int batch_append(const struct batch *batch, const struct gate_caller *caller, const struct pool_user *user,
                 struct service_append *append, service_append_cb cb, void *arg)
{
	struct service_id id;
	if (batch->id_size > 0) {
		gate_id(caller, (struct service_bytes){batch->id.data, batch->id_size}, &id);
		id.scope = (struct service_bytes){(const char *)batch->id.data + batch->id_size,
		                                  (uint32_t)batch->id.size - batch->id_size};
		id.caller = batch->id_caller;
	}
	const struct service_target target = {.log = batch->log,
	                                      .expected = batch->expected,
	                                      .session = batch->session.id != 0 ? &batch->session : NULL,
	                                      .sequence = batch->sequence,
	                                      .by_key = batch->by_key,
	                                      .locks = {batch->locks[0], batch->locks[1]},
	                                      .id = batch->id_size > 0 ? &id : NULL,
	                                      .user = *user};
	return service_append_to(caller->service, append, &target, &batch->records.batch, cb, arg);
}

void batch_clear(struct batch *batch)
{
	service_builder_clear(&batch->records);
	batch->alone = batch->answered_once = false;
	batch->expected = SERVICE_ANYWHERE;
	batch->session = (struct service_session){0};
	batch->locks[0] = batch->locks[1] = 0;
	batch->id.size = batch->id_size = 0;
}

void batch_finish(struct batch *batch)
{
	service_builder_finish(&batch->records);
	buffer_finish(&batch->id);
	*batch = (struct batch){.expected = SERVICE_ANYWHERE};
}
