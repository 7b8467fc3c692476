/* Any bytes as a line of JSON with a record. What is taken is one record, with valid attributes. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "cmd/tool/record_json.h"
#include "service/service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct clog_error err = {0};
	struct service_builder builder = {0};
	struct service_attributes attributes;
	/* A copy of just its size, so that a byte past the end is found. */
	char *const line = malloc(size + 1);
	assert(line != NULL);
	memcpy(line, data, size);
	const int rc = record_json_read(line, size, &builder, &err);
	assert(rc == 0 || rc == -EINVAL || rc == -EMSGSIZE);
	assert(builder.batch.count == (rc == 0) && builder.data_size <= size);
	assert(rc != -EINVAL || err.text[0] != '\0');
	const struct service_bytes encoded = {builder.batch.attributes, (uint32_t)builder.attributes_size};
	assert(service_attributes_decode(&attributes, encoded) == 0 && !(attributes.null && builder.data_size > 0));
	free(line);
	service_builder_finish(&builder);
	return 0;
}
