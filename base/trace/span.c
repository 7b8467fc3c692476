#include "base/trace/private.h"

#include "base/clock/clock.h"

#include <stdlib.h>
#include <string.h>

#define STATUS_ERROR 2u

/* Storage for the parts that a span's protobuf message points to. */
struct parts {
	Otlp__Attribute attributes[TRACE_ATTRIBUTES_MAX], *attribute_list[TRACE_ATTRIBUTES_MAX];
	Otlp__Value values[TRACE_ATTRIBUTES_MAX];
	Otlp__Link links[TRACE_LINKS_MAX], *link_list[TRACE_LINKS_MAX];
	Otlp__Status status;
};

static ProtobufCBinaryData bytes(const unsigned char *data, size_t size)
{
	return (ProtobufCBinaryData){.len = size, .data = (uint8_t *)data};
}

static void fill_attributes(const struct trace_span *span, struct parts *parts, Otlp__Span *message)
{
	size_t count = 0;
	for (; count < TRACE_ATTRIBUTES_MAX && span->attributes[count].key != NULL; count++) {
		const struct trace_attribute *const attribute = &span->attributes[count];
		parts->values[count] = (Otlp__Value)OTLP__VALUE__INIT;
		if (attribute->text != NULL) {
			parts->values[count].value_case = OTLP__VALUE__VALUE_TEXT;
			parts->values[count].text = (char *)attribute->text;
		} else {
			parts->values[count].value_case = OTLP__VALUE__VALUE_NUMBER;
			parts->values[count].number = attribute->number;
		}
		parts->attributes[count] = (Otlp__Attribute)OTLP__ATTRIBUTE__INIT;
		parts->attributes[count].key = (char *)attribute->key;
		parts->attributes[count].value = &parts->values[count];
		parts->attribute_list[count] = &parts->attributes[count];
	}
	message->n_attributes = count;
	message->attributes = parts->attribute_list;
}

static void fill_links(const struct trace_span *span, struct parts *parts, Otlp__Span *message)
{
	const size_t count = span->link_count < TRACE_LINKS_MAX ? span->link_count : TRACE_LINKS_MAX;
	for (size_t i = 0; i < count; i++) {
		parts->links[i] = (Otlp__Link)OTLP__LINK__INIT;
		parts->links[i].trace_id = bytes(span->links[i].trace, TRACE_ID_SIZE);
		parts->links[i].span_id = bytes(span->links[i].span, TRACE_SPAN_SIZE);
		parts->link_list[i] = &parts->links[i];
	}
	message->n_links = count;
	message->links = parts->link_list;
	message->dropped_links = (uint32_t)(span->link_count - count);
}

void trace_add(const struct trace_span *span)
{
	static const unsigned char none[TRACE_SPAN_SIZE];
	const struct trace_scope *const scope = &span->scope;
	Otlp__Span message = OTLP__SPAN__INIT;
	struct parts parts;
	if (!scope->context.sampled || !trace_on())
		return;
	if (!queue_has_room()) {
		queue_lose(1);
		return;
	}
	message.trace_id = bytes(scope->context.trace, TRACE_ID_SIZE);
	message.span_id = bytes(scope->context.span, TRACE_SPAN_SIZE);
	if (memcmp(scope->parent, none, sizeof none) != 0)
		message.parent_span_id = bytes(scope->parent, TRACE_SPAN_SIZE);
	message.name = (char *)span->name;
	message.kind = span->kind;
	message.start_ns = scope->begun_ns;
	message.end_ns = span->ended_ns != 0 ? span->ended_ns : clock_ns(CLOCK_REALTIME);
	/* The clock may have been set back during the span. */
	if (message.end_ns < message.start_ns)
		message.end_ns = message.start_ns;
	fill_attributes(span, &parts, &message);
	fill_links(span, &parts, &message);
	if (span->error != NULL) {
		parts.status = (Otlp__Status)OTLP__STATUS__INIT;
		parts.status.code = STATUS_ERROR;
		parts.status.message = (char *)span->error;
		message.status = &parts.status;
	}
	struct encoded encoded = {.size = otlp__span__get_packed_size(&message)};
	encoded.bytes = malloc(encoded.size);
	if (encoded.bytes == NULL) {
		queue_lose(1);
		return;
	}
	otlp__span__pack(&message, encoded.bytes);
	queue_add(encoded);
}
