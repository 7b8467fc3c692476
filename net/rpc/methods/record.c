#include "net/rpc/methods/record.h"

static ProtobufCBinaryData field_of(struct service_bytes bytes)
{
	return (ProtobufCBinaryData){.len = bytes.size, .data = (uint8_t *)bytes.data};
}

struct service_bytes record_bytes(ProtobufCBinaryData field, bool present)
{
	if (!present)
		return (struct service_bytes){0};
	return (struct service_bytes){field.len > 0 ? (void *)field.data : "", (uint32_t)field.len};
}

static int describe_attributes(struct record_message *message, struct service_bytes encoded)
{
	struct service_attributes attributes;
	const int rc = service_attributes_decode(&attributes, encoded);
	if (rc != 0)
		return rc;
	Log__V1__Attributes *const to = message->record.attributes = &message->attributes;
	log__v1__attributes__init(to);
	if (attributes.key.data != NULL)
		to->keyed_case = LOG__V1__ATTRIBUTES__KEYED_KEY;
	to->key = field_of(attributes.key);
	to->time_ns = attributes.time_ns;
	to->null_value = attributes.null;
	to->newline = attributes.newline;
	to->headers = message->places;
	to->n_headers = attributes.header_count;
	for (uint32_t i = 0; i < attributes.header_count; i++) {
		Log__V1__Header *const header = message->places[i] = &message->headers[i];
		log__v1__header__init(header);
		header->name = field_of(attributes.headers[i].name);
		if (attributes.headers[i].value.data != NULL)
			header->valued_case = LOG__V1__HEADER__VALUED_VALUE;
		header->value = field_of(attributes.headers[i].value);
	}
	return 0;
}

int record_describe(struct record_message *message, const struct service_record *record, const void *value)
{
	Log__V1__Record *const to = &message->record;
	log__v1__record__init(to);
	to->value = field_of((struct service_bytes){value, record->size});
	to->offset = record->offset;
	to->term = record->term;
	to->time_ns = record->time_ns;
	to->crc32c = record->crc32c;
	return record->attributes.size > 0 ? describe_attributes(message, record->attributes) : 0;
}

int record_attributes(struct service_attributes *attributes, const Log__V1__Attributes *message)
{
	int rc = 0;
	service_attributes_init(attributes);
	attributes->key = record_bytes(message->key, message->keyed_case == LOG__V1__ATTRIBUTES__KEYED_KEY);
	attributes->time_ns = message->time_ns;
	attributes->null = message->null_value;
	attributes->newline = message->newline;
	for (size_t i = 0; i < message->n_headers && rc == 0; i++) {
		const Log__V1__Header *const header = message->headers[i];
		const bool valued = header->valued_case == LOG__V1__HEADER__VALUED_VALUE;
		rc = service_attributes_add(attributes, record_bytes(header->name, true),
		                            record_bytes(header->value, valued));
	}
	return rc;
}
