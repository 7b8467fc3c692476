/* keys: GetKey and ListKeys. */
#include "net/rpc/methods/methods.h"

#include "net/rpc/methods/read.h"
#include "net/rpc/methods/record.h"
#include "service/keys.h"

#include <errno.h>
#include <stdlib.h>

#define PAGE_SIZE (256u << 10) /* the default size of a listing, in bytes */
#define LISTED_KEY_SIZE 512u   /* bytes fetched per requested key; longer keys make a page shorter */

/* ---- GetKey ---- */

static void give_value(struct call *call)
{
	const struct service_read *read = &((const struct read *)call->state)->read;
	Log__V1__GetKeyResponse response = LOG__V1__GET_KEY_RESPONSE__INIT;
	struct record_message message;
	if (read->status == -ENOENT) {
		call_refuse_as(call, REFUSAL_NO_SUCH_KEY, NULL);
		return;
	}
	const int rc = record_describe(&message, &read->record, read->data);
	if (rc != 0) {
		call_fail(call, rc);
		return;
	}
	response.record = &message.record;
	response.tag = service_key_tag(read->record.offset, read->record.time_ns);
	response.as_of = read->as_of;
	call_reply(call, &response.base);
	call_succeed(call);
}

static bool get(struct call *call, const void *data, size_t size)
{
	struct read *read = call->state;
	const Log__V1__GetKeyRequest *request = call_unpack(call, &log__v1__get_key_request__descriptor, data, size);
	if (request == NULL || !lookup_log(call, request->log, request->log_id))
		return false;
	read->read.kind = SERVICE_KEY;
	read->read.log = call->log.id;
	read->read.key = record_bytes(request->key, true);
	read->read.fresh = !request->stale;
	read->least_offset = request->stale ? request->least_offset : 0;
	read->give = give_value;
	if (read_save_keys(call))
		read_serve(call);
	return true;
}

/* ---- ListKeys ---- */

static void give_keys(struct call *call)
{
	const struct read *own = call->state;
	const struct service_read *read = &own->read;
	Log__V1__ListKeysResponse response = LOG__V1__LIST_KEYS_RESPONSE__INIT;
	struct service_key key;
	uint32_t position = 0;
	while (response.n_keys < own->limit && service_keys_next(read, &position, &key))
		response.n_keys++;
	response.more = read->more || position < read->data_size;
	response.as_of = read->as_of;
	response.key_count = read->key_count;
	const size_t places_size = response.n_keys * sizeof(uint64_t); /* aligns the rows after the pointers */
	response.keys = malloc(1 + places_size + response.n_keys * sizeof(Log__V1__KeyInfo));
	if (response.keys == NULL) {
		call_fail(call, -ENOMEM);
		return;
	}
	Log__V1__KeyInfo *row = (void *)((char *)response.keys + places_size);
	position = 0;
	for (size_t i = 0; i < response.n_keys && service_keys_next(read, &position, &key); i++, row++) {
		log__v1__key_info__init(row);
		row->key = (ProtobufCBinaryData){key.name.size, (uint8_t *)key.name.data};
		row->version = key.version;
		row->time_ns = key.time_ns;
		row->tag = service_key_tag(key.version, key.time_ns);
		row->size = key.size;
		response.keys[i] = row;
	}
	call_reply(call, &response.base);
	call_succeed(call);
	free(response.keys);
}

static bool list(struct call *call, const void *data, size_t size)
{
	struct read *read = call->state;
	const Log__V1__ListKeysRequest *request = call_unpack(call, &log__v1__list_keys_request__descriptor, data,
	                                                      size);
	if (request == NULL)
		return true;
	if (request->size > SERVICE_READ_SIZE_MAX) {
		call_refuse(call, -EINVAL, "page size too large (at most 1048576 bytes)");
		return true;
	}
	if (!lookup_log(call, request->log, request->log_id))
		return false;
	read->read.kind = SERVICE_KEYS;
	read->read.log = call->log.id;
	read->read.key = record_bytes(request->after, request->start_case == LOG__V1__LIST_KEYS_REQUEST__START_AFTER);
	read->read.prefix = record_bytes(request->prefix, true);
	read->read.fresh = !request->stale;
	read->least_offset = request->stale ? request->least_offset : 0;
	read->limit = request->limit != 0 ? request->limit : UINT32_MAX;
	read->read.size = request->size != 0                          ? request->size
	                  : read->limit < PAGE_SIZE / LISTED_KEY_SIZE ? read->limit * LISTED_KEY_SIZE
	                                                              : PAGE_SIZE;
	read->give = give_keys;
	if (read_save_keys(call))
		read_serve(call);
	return true;
}

const struct method keys_get = {.path = "/log.v1.Log/GetKey", .message = get, READ_METHOD};
const struct method keys_list = {.path = "/log.v1.Log/ListKeys", .message = list, READ_METHOD};
