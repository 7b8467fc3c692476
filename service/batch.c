/* Batches: gathering their records, and checking them on their way to an implementation. */
#include "service/service.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define FIRST_CAPACITY 256u

/* Makes room for `more` bytes after the `used` ones. Never leaves the data NULL. */
static bool reserve(struct service_buffer *buffer, size_t used, size_t more)
{
	size_t capacity = buffer->capacity > 0 ? buffer->capacity : FIRST_CAPACITY;
	while (capacity < used + more)
		capacity *= 2;
	void *data = capacity == buffer->capacity ? buffer->data : realloc(buffer->data, capacity);
	if (data != NULL)
		*buffer = (struct service_buffer){data, capacity};
	return data != NULL;
}

static bool add_attributes(struct service_builder *builder, const struct service_attributes *attributes, uint32_t size)
{
	struct service_batch *batch = &builder->batch;
	if (!reserve(&builder->attribute_sizes, batch->count * sizeof size, sizeof size) ||
	    !reserve(&builder->attributes, builder->attributes_size, size)) {
		batch->attribute_sizes = batch->attribute_sizes != NULL ? builder->attribute_sizes.data : NULL;
		return false;
	}
	uint32_t *sizes = builder->attribute_sizes.data;
	if (batch->attribute_sizes == NULL)
		memset(sizes, 0, batch->count * sizeof size);
	if (size > 0)
		service_attributes_encode(attributes, (char *)builder->attributes.data + builder->attributes_size);
	sizes[batch->count] = size;
	builder->attributes_size += size;
	batch->attributes = builder->attributes.data;
	batch->attribute_sizes = sizes;
	return true;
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
	    builder->data_size + builder->attributes_size + size + (size_t)encoded > SERVICE_BATCH_SIZE_MAX)
		return -EMSGSIZE;
	const bool room = reserve(&builder->data, builder->data_size, size) &&
	                  reserve(&builder->sizes, batch->count * sizeof(uint32_t), sizeof(uint32_t));
	batch->data = builder->data.data;
	batch->sizes = builder->sizes.data;
	if (!room || ((encoded > 0 || batch->attribute_sizes != NULL) &&
	              !add_attributes(builder, attributes, (uint32_t)encoded)))
		return -ENOMEM;
	if (size > 0)
		memcpy((char *)builder->data.data + builder->data_size, value, size);
	builder->data_size += size;
	((uint32_t *)builder->sizes.data)[batch->count++] = (uint32_t)size;
	return 0;
}

void service_builder_clear(struct service_builder *builder)
{
	builder->batch = (struct service_batch){0};
	builder->data_size = builder->attributes_size = 0;
}

void service_builder_finish(struct service_builder *builder)
{
	free(builder->data.data);
	free(builder->sizes.data);
	free(builder->attributes.data);
	free(builder->attribute_sizes.data);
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
		at += size;
	}
	return 0;
}

int service_append_to(struct service *service, struct service_append *append, const struct service_target *target,
                      const struct service_batch *batch, service_append_cb cb, void *arg)
{
	const struct service_session *session = target->session;
	*append = (struct service_append){.log = target->log, .expected = target->expected, .cb = cb, .arg = arg};
	append->patience = target->patience;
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
		    append->producer.sequence > INT32_MAX)
			return -EINVAL;
	}
	if (batch->count == 0 || batch->count > SERVICE_BATCH_COUNT_MAX)
		return -EINVAL;
	for (uint32_t i = 0; i < batch->count; i++)
		if (batch->sizes[i] > SERVICE_RECORD_SIZE_MAX)
			return -EMSGSIZE;
	const int rc = batch->attribute_sizes != NULL ? check_attributes(batch) : 0;
	return rc != 0 ? rc : service->ops->append(service, append, batch);
}
