/* Prints the tables of all of Kafka's requests as JSON, for tests/system/lib/kafka_tables.py. "advertised" counts
 * versions, from the oldest on. */
#include "net/kafka/private.h"

#include <stdio.h>

/* NOLINTNEXTLINE(misc-no-recursion): as deep as the tables */
static void print_schema(const struct schema *schema)
{
	static const char *const types[] = {"", "int8", "int16", "int32", "int64", "string", "bytes", "array", "uuid"};
	if (schema == NULL) {
		printf("null");
		return;
	}
	printf("{\"plain\":%d,\"fields\":[", schema->plain);
	for (const struct schema_field *field = schema->fields; field->type != SCHEMA_END; field++) {
		printf("%s{\"name\":\"%s\",\"type\":\"%s\",\"since\":%d,\"before\":%d,\"nullable\":%d,\"items\":",
		       field > schema->fields ? "," : "", field->label, types[field->type], field->since,
		       field->before != 0 ? field->before : SCHEMA_NEVER, field->nullable);
		print_schema(field->items);
		printf("}");
	}
	printf("]}");
}

static void print_api(const struct api *api, bool advertised)
{
	printf("%s\"%s\":{\"key\":%d,\"oldest\":%d,\"newest\":%d,\"flexible\":%d,\"advertised\":%d,\"Request\":",
	       api == apis[0] ? "{" : ",\n", api->name, api->key, api->oldest, api->newest, api->flexible,
	       advertised ? api->newest + 1 - api->unlisted - api->oldest : 0);
	print_schema(api->request);
	printf(",\"Response\":");
	print_schema(api->response);
	printf("}");
}

int main(void)
{
	for (size_t i = 0; apis[i] != NULL; i++)
		print_api(apis[i], true);
	for (size_t i = 0; lacking_at(i) != NULL; i++)
		print_api(lacking_at(i), false);
	printf("}\n");
	return 0;
}
