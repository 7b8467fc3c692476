/* records: translates records and their attributes between libclog's callers and the service. */
#include "client/lib/private.h"

#include <errno.h>
#include <stdio.h>

#define ATTRIBUTES_OVERHEAD 4u /* the message's extra bytes for each record, in a batch with attributes */

static_assert(CLOG_HEADERS_MAX == SERVICE_HEADERS_MAX, "all headers fit");
static_assert(CLOG_ANYWHERE == SERVICE_ANYWHERE, "it is passed on");

/* ---- Appending ---- */

static int append(struct clog_log *log, struct service_target to, const struct service_batch *batch,
                  uint64_t *first_offset, int *repeated)
{
	struct service_append answer;
	const int status = lib_append(log, to, batch, &answer);
	if (status == 0 && first_offset != NULL)
		*first_offset = answer.first_offset;
	if (status == 0 && repeated != NULL)
		*repeated = answer.repeated;
	return status;
}

static int append_one(struct clog_log *log, uint64_t expected, const void *data, size_t size, uint64_t *offset)
{
	const uint32_t size_32 = (uint32_t)size;
	lib_forget_cause(log);
	if (size > CLOG_RECORD_SIZE_MAX)
		return -EMSGSIZE;
	const struct service_batch batch = {.data = data, .sizes = &size_32, .count = 1};
	return append(log, (struct service_target){.expected = expected}, &batch, offset, NULL);
}

int clog_append(struct clog_log *log, const void *data, size_t size, uint64_t *offset)
{
	return append_one(log, SERVICE_ANYWHERE, data, size, offset);
}

int clog_append_at(struct clog_log *log, uint64_t expected, const void *data, size_t size)
{
	lib_forget_cause(log);
	return expected == SERVICE_ANYWHERE && size <= CLOG_RECORD_SIZE_MAX
	               ? -ENXIO
	               : append_one(log, expected, data, size, NULL);
}

struct service_bytes lib_bytes(struct clog_bytes bytes)
{
	return (struct service_bytes){bytes.data, bytes.size < UINT32_MAX ? (uint32_t)bytes.size : UINT32_MAX};
}

int lib_attributes(struct service_attributes *attributes, const struct clog_attributes *from)
{
	int rc = from->flags > CLOG_NEWLINE ? -EINVAL : 0;
	service_attributes_init(attributes);
	attributes->key = lib_bytes(from->key);
	attributes->time_ns = from->time_ns;
	attributes->null = from->flags & CLOG_NULL_VALUE;
	attributes->newline = from->flags & CLOG_NEWLINE;
	for (size_t i = 0; i < from->header_count && rc == 0; i++)
		rc = service_attributes_add(attributes, lib_bytes(from->headers[i].name),
		                            lib_bytes(from->headers[i].value));
	return rc;
}

static int add(struct service_builder *builder, struct clog_bytes value, const struct clog_attributes *from)
{
	struct service_attributes attributes;
	if (from == NULL)
		return service_builder_add(builder, value.data, value.size, NULL);
	const int rc = (from->flags & CLOG_NULL_VALUE) != 0 && value.size > 0 ? -EINVAL
	                                                                      : lib_attributes(&attributes, from);
	return rc != 0 ? rc : service_builder_add(builder, value.data, value.size, &attributes);
}

static int append_batch(struct clog_log *log, struct service_target to, const struct clog_bytes *records,
                        const struct clog_attributes *attributes, size_t count, uint64_t *first_offset, int *repeated)
{
	struct service_builder builder = {0};
	int status = count == 0 || count > CLOG_BATCH_COUNT_MAX ? -EINVAL : 0;
	for (size_t i = 0; i < count && status == 0; i++) {
		status = add(&builder, records[i], attributes != NULL ? &attributes[i] : NULL);
		const size_t overhead = builder.attributes.size > 0 ? count * ATTRIBUTES_OVERHEAD : 0;
		if (status == 0 && count > 1 &&
		    builder.data.size + builder.attributes.size + overhead > CLOG_BATCH_SIZE_MAX)
			status = -EMSGSIZE;
	}
	clog_error_set(&log->cause, status, "%s",
	               status == -E2BIG || status == -EDOM ? refusal_of(status)->sentence : "");
	if (status == 0)
		status = append(log, to, &builder.batch, first_offset, repeated);
	service_builder_finish(&builder);
	return status;
}

int clog_append_with(struct clog_log *log, uint64_t expected, const struct clog_bytes *records,
                     const struct clog_attributes *attributes, size_t count, uint64_t *first_offset)
{
	const struct service_target to = {.expected = expected};
	return append_batch(log, to, records, attributes, count, first_offset, NULL);
}

int clog_append_once(struct clog_log *log, struct clog_bytes id, const struct clog_bytes *records,
                     const struct clog_attributes *attributes, size_t count, uint64_t *first_offset, int *repeated)
{
	const struct service_id service_id = {.text = lib_bytes(id)};
	const struct service_target to = {.expected = SERVICE_ANYWHERE, .id = &service_id};
	if (service_id_fits(id.size))
		return append_batch(log, to, records, attributes, count, first_offset, repeated);
	return clog_error_set(&log->cause, -EINVAL, "%s", SERVICE_ID_INVALID);
}

int clog_append_many(struct clog_log *log, const struct clog_bytes *records, size_t count, uint64_t *first_offset)
{
	return clog_append_with(log, CLOG_ANYWHERE, records, NULL, count, first_offset);
}

/* ---- Reading ---- */

void lib_give(struct clog_log *log, const struct service_record *found, const void *data, struct clog_record *record)
{
	*record = (struct clog_record){found->offset, found->term, found->time_ns, data, found->size};
	log->encoded = found->attributes;
}

const struct clog_attributes *clog_read_attributes(struct clog_log *log)
{
	struct service_attributes from;
	if (service_attributes_decode(&from, log->encoded) != 0) /* cannot fail: members store only valid attributes */
		service_attributes_init(&from);
	for (uint32_t i = 0; i < from.header_count; i++) {
		const struct service_header *const header = &from.headers[i];
		log->headers[i] = (struct clog_header){{header->name.data, header->name.size},
		                                       {header->value.data, header->value.size}};
	}
	log->attributes = (struct clog_attributes){.key = {from.key.data, from.key.size},
	                                           .headers = log->headers,
	                                           .header_count = from.header_count,
	                                           .time_ns = from.time_ns,
	                                           .flags = (from.null ? CLOG_NULL_VALUE : 0u) |
	                                                    (from.newline ? CLOG_NEWLINE : 0u)};
	return &log->attributes;
}
