#include "base/trace/private.h"

#include <stdlib.h>
#include <string.h>

/* The resource attributes from the settings, plus the six that fill_resource adds. */
#define RESOURCE_MAX (TRACE_VALUES_MAX + 6)

struct resource {
	Otlp__Attribute attributes[RESOURCE_MAX], *list[RESOURCE_MAX];
	Otlp__Value values[RESOURCE_MAX];
	size_t count;
};

/* Adds a resource attribute, unless one with that name exists: the first value wins. */
static void tell(struct resource *resource, const char *name, const char *value)
{
	for (size_t i = 0; i < resource->count; i++)
		if (strcmp(resource->attributes[i].key, name) == 0)
			return;
	const size_t at = resource->count++;
	resource->values[at] = (Otlp__Value)OTLP__VALUE__INIT;
	resource->values[at].value_case = OTLP__VALUE__VALUE_TEXT;
	resource->values[at].text = (char *)value;
	resource->attributes[at] = (Otlp__Attribute)OTLP__ATTRIBUTE__INIT;
	resource->attributes[at].key = (char *)name;
	resource->attributes[at].value = &resource->values[at];
	resource->list[at] = &resource->attributes[at];
}

static void fill_resource(struct resource *resource, const struct trace_settings *settings, const char *instance)
{
	resource->count = 0;
	tell(resource, "service.name", settings->service);
	for (size_t i = 0; i < settings->resource.count; i++)
		tell(resource, settings->resource.all[i].name, settings->resource.all[i].value);
	tell(resource, "service.instance.id", instance);
	tell(resource, "service.version", CLOG_VERSION);
	tell(resource, "telemetry.sdk.name", "clog");
	tell(resource, "telemetry.sdk.language", "c");
	tell(resource, "telemetry.sdk.version", CLOG_VERSION);
}

bool body_encode(const struct trace_settings *settings, const char *instance, const struct encoded *spans, size_t count,
                 struct encoded *body)
{
	struct resource resource;
	Otlp__Resource own = OTLP__RESOURCE__INIT;
	Otlp__Scope scope = OTLP__SCOPE__INIT;
	Otlp__ScopeSpans scope_spans = OTLP__SCOPE_SPANS__INIT, *scope_list = &scope_spans;
	Otlp__ResourceSpans resource_spans = OTLP__RESOURCE_SPANS__INIT, *resource_list = &resource_spans;
	Otlp__Request request = OTLP__REQUEST__INIT;
	ProtobufCBinaryData *const list = calloc(count, sizeof *list);
	if (list == NULL)
		return false;
	for (size_t i = 0; i < count; i++)
		list[i] = (ProtobufCBinaryData){.len = spans[i].size, .data = spans[i].bytes};
	fill_resource(&resource, settings, instance);
	own.n_attributes = resource.count;
	own.attributes = resource.list;
	scope.name = (char *)"clog";
	scope.version = (char *)CLOG_VERSION;
	scope_spans.scope = &scope;
	scope_spans.n_spans = count;
	scope_spans.spans = list;
	resource_spans.resource = &own;
	resource_spans.n_scope_spans = 1;
	resource_spans.scope_spans = &scope_list;
	request.n_resource_spans = 1;
	request.resource_spans = &resource_list;
	body->size = otlp__request__get_packed_size(&request);
	body->bytes = malloc(body->size);
	if (body->bytes != NULL)
		otlp__request__pack(&request, body->bytes);
	free(list);
	return body->bytes != NULL;
}
