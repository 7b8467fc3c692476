/* listing: converts a SERVICE_KEYS read to and from the messages of gRPC's ListKeys. */
#include "client/private.h"

#include "proto/log.pb-c.h"
#include "service/keys.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

size_t listing_pack(const struct service_read *read, struct service_log *log, bool stale, unsigned char *body)
{
	Log__V1__ListKeysRequest request;
	log__v1__list_keys_request__init(&request);
	request.log = log->name;
	request.log_id = log->id;
	request.prefix = (ProtobufCBinaryData){read->prefix.size, (uint8_t *)read->prefix.data};
	request.stale = stale;
	request.least_offset = stale ? log->next_offset : 0;
	if (read->key.data != NULL) {
		request.start_case = LOG__V1__LIST_KEYS_REQUEST__START_AFTER;
		request.after = (ProtobufCBinaryData){read->key.size, (uint8_t *)read->key.data};
	}
	request.size = MIN(MAX(read->size, 1), SERVICE_READ_SIZE_MAX);
	return log__v1__list_keys_request__pack(&request, body);
}

static bool follows(struct service_bytes before, struct service_bytes key)
{
	if (before.data == NULL)
		return true;
	const int order = memcmp(before.data, key.data, MIN(before.size, key.size));
	return order < 0 || (order == 0 && before.size < key.size);
}

/* Copies a page of keys. It must be in ascending order, so that a faulty server cannot make paging loop for ever. */
static int add_keys(const struct service_read *read, const Log__V1__ListKeysResponse *response, struct buffer *keys)
{
	struct service_bytes before = read->key;
	int rc = response->more && response->n_keys == 0 ? -EPROTO : 0;
	for (size_t i = 0; rc == 0 && i < response->n_keys; i++) {
		const Log__V1__KeyInfo *info = response->keys[i];
		const struct service_bytes name = {info->key.len > 0 ? (void *)info->key.data : "",
		                                   (uint32_t)info->key.len};
		if (name.size > SERVICE_ATTRIBUTES_SIZE_MAX || !follows(before, name))
			return -EPROTO;
		rc = service_keys_add(keys, &(struct service_key){name, info->version, info->time_ns, info->size});
		before = name;
	}
	return rc;
}

int listing_take(struct service_read *read, const unsigned char *data, size_t size, void **listing)
{
	Log__V1__ListKeysResponse *response = log__v1__list_keys_response__unpack(NULL, size, data);
	struct buffer keys = {0};
	if (response == NULL)
		return -EPROTO;
	const int rc = add_keys(read, response, &keys);
	read->data = *listing = keys.data;
	read->data_size = (uint32_t)keys.size;
	read->as_of = response->as_of;
	read->key_count = response->key_count;
	read->more = response->more;
	log__v1__list_keys_response__free_unpacked(response, NULL);
	return rc;
}
