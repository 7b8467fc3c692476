/* Batches: gathering their records, and checking them on their way to an implementation. */
#include "service/service.h"

#include "service/readers/due.h"

#include <errno.h>
#include <string.h>

/* Reserves memory for one more record. Buffers may move even on failure, so the batch's pointers are updated. */
static bool reserve(struct service_builder *builder, size_t size, size_t attributes_size, bool attributed)
{
	struct service_batch *batch = &builder->batch;
	/* When the first record with attributes comes, all earlier records need an entry in attribute_sizes too. */
	const size_t lacking = builder->sizes.size - builder->attribute_sizes.size + sizeof(uint32_t);
	const bool room = buffer_reserve(&builder->data, size) == 0 &&
	                  buffer_reserve(&builder->sizes, sizeof(uint32_t)) == 0 &&
	                  (!attributed || (buffer_reserve(&builder->attribute_sizes, lacking) == 0 &&
	                                   buffer_reserve(&builder->attributes, attributes_size) == 0));
	batch->data = builder->data.data;
	batch->sizes = builder->sizes.data;
	if (batch->attribute_sizes != NULL || (room && attributed)) {
		batch->attributes = builder->attributes.data;
		batch->attribute_sizes = builder->attribute_sizes.data;
	}
	return room;
}

static void add_attributes(struct service_builder *builder, const struct service_attributes *attributes, uint32_t size)
{
	if (builder->attribute_sizes.size == 0)
		memset(builder->attribute_sizes.data, 0, builder->sizes.size);
	builder->attribute_sizes.size = builder->sizes.size;
	buffer_add(&builder->attribute_sizes, &size, sizeof size);
	if (size > 0)
		service_attributes_encode(attributes, buffer_end(&builder->attributes));
	builder->attributes.size += size;
}

/* Whether a due time is malformed does not depend on the time of the append. */
static bool has_malformed_due(const struct service_attributes *attributes)
{
	struct service_due due;
	return service_due_read(&due, attributes, 0, NULL) < 0;
}

int service_builder_add(struct service_builder *builder, const void *value, size_t size,
                        const struct service_attributes *attributes)
{
	struct service_batch *batch = &builder->batch;
	const int encoded = attributes != NULL ? service_attributes_size(attributes) : 0;
	if (encoded < 0)
		return encoded;
	if (size > SERVICE_RECORD_SIZE_MAX - (encoded > 0 && attributes->newline) ||
	    batch->count == SERVICE_BATCH_COUNT_MAX ||
	    builder->data.size + builder->attributes.size + size + (size_t)encoded > SERVICE_BATCH_SIZE_MAX)
		return -EMSGSIZE;
	const bool attributed = encoded > 0 || batch->attribute_sizes != NULL;
	if (attributes != NULL && has_malformed_due(attributes))
		return -EDOM;
	if (!reserve(builder, size, (size_t)encoded, attributed))
		return -ENOMEM;
	if (attributed)
		add_attributes(builder, attributes, (uint32_t)encoded);
	buffer_add(&builder->data, value, size);
	buffer_add(&builder->sizes, &(uint32_t){(uint32_t)size}, sizeof(uint32_t));
	batch->count++;
	return 0;
}

void service_builder_clear(struct service_builder *builder)
{
	builder->batch = (struct service_batch){0};
	builder->data.size = builder->sizes.size = builder->attributes.size = builder->attribute_sizes.size = 0;
}

void service_builder_finish(struct service_builder *builder)
{
	buffer_finish(&builder->data);
	buffer_finish(&builder->sizes);
	buffer_finish(&builder->attributes);
	buffer_finish(&builder->attribute_sizes);
	*builder = (struct service_builder){0};
}

static int check_attributes(const struct service_batch *batch)
{
	struct service_attributes attributes;
	const char *at = batch->attributes;
	for (uint32_t i = 0; i < batch->count; i++) {
		const uint32_t size = batch->attribute_sizes[i];
		if (size == 0)
			continue;
		if (size > SERVICE_ATTRIBUTES_SIZE_MAX)
			return -E2BIG;
		if (service_attributes_decode(&attributes, (struct service_bytes){at, size}) != 0 ||
		    (attributes.null && batch->sizes[i] > 0))
			return -EINVAL;
		if (attributes.newline && batch->sizes[i] == SERVICE_RECORD_SIZE_MAX)
			return -EMSGSIZE;
		if (has_malformed_due(&attributes))
			return -EDOM;
		at += size;
	}
	return 0;
}

static bool id_is_valid(const struct service_target *target)
{
	return service_id_fits(target->id->text.size) && target->id->scope.size <= SERVICE_ID_PRINCIPAL_SIZE &&
	       target->session == NULL && target->producer == NULL && target->expected == SERVICE_ANYWHERE &&
	       (target->locks[0] | target->locks[1]) == 0;
}

int service_append_to(struct service *service, struct service_append *append, const struct service_target *target,
                      const struct service_batch *batch, service_append_cb cb, void *arg)
{
	const struct service_session *session = target->session;
	*append = (struct service_append){.log = target->log, .expected = target->expected, .cb = cb, .arg = arg};
	append->patience = target->patience;
	append->user = &target->user;
	append->id = target->id;
	append->by_key = target->by_key && target->expected != SERVICE_ANYWHERE;
	memcpy(append->locks, target->locks, sizeof append->locks);
	if (session != NULL) {
		if (session->id == 0 || session->key == 0 || target->sequence == 0 ||
		    target->sequence > UINT64_MAX - batch->count)
			return -EINVAL;
		append->session = session->id;
		append->session_key = session->key;
		append->sequence = target->sequence;
	}
	if (target->producer != NULL) {
		append->producer = *target->producer;
		if (session != NULL || target->expected != SERVICE_ANYWHERE || append->producer.id == 0 ||
		    append->producer.id > INT64_MAX || append->producer.epoch > INT16_MAX ||
		    append->producer.sequence > INT32_MAX || (target->locks[0] | target->locks[1]) != 0)
			return -EINVAL;
	}
	if (batch->count == 0 || batch->count > SERVICE_BATCH_COUNT_MAX || (target->id != NULL && !id_is_valid(target)))
		return -EINVAL;
	for (uint32_t i = 0; i < batch->count; i++)
		if (batch->sizes[i] > SERVICE_RECORD_SIZE_MAX)
			return -EMSGSIZE;
	const int rc = batch->attribute_sizes != NULL ? check_attributes(batch) : 0;
	return rc != 0 ? rc : service->ops->append(service, append, batch);
}

bool service_batch_has_keys(const struct service_batch *batch)
{
	const char *at = batch->attributes;
	bool null;
	for (uint32_t i = 0; i < batch->count; at += batch->attribute_sizes[i++])
		if (batch->attribute_sizes == NULL ||
		    service_attributes_key((struct service_bytes){at, batch->attribute_sizes[i]}, &null).data == NULL)
			return false;
	return true;
}
