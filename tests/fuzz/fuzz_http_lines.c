/* Any bytes as gzip, as lines and as JSON to be split. Each record that comes of them is exactly one line. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "net/http/protocol/http_gzip.h"
#include "service/service.h"
#include "tests/net/http/steps.h"

#define PLAIN_SIZE_MAX 100000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void split(bool json, const uint8_t *data, size_t size)
{
	struct service_builder builder = {0};
	struct clog_error err = {0};
	char *const text = calloc(size + 1, 1);
	assert(text != NULL);
	if (size > 0)
		memcpy(text, data, size);
	const int rc = steps_lines(json, text, size, 1 + size % 7, &(unsigned){0}, &builder, &err);
	assert(rc == 0 || (err.code == rc && err.text[0] != '\0'));
	const char *record = builder.batch.data;
	for (uint32_t i = 0; i < builder.batch.count; record += builder.batch.sizes[i++])
		assert(memchr(record, '\n', builder.batch.sizes[i]) == record + builder.batch.sizes[i] - 1);
	if (rc == 0 && !json && size > 0)
		assert(builder.data.size == size + (data[size - 1] != '\n') &&
		       memcmp(builder.data.data, data, size) == 0);
	service_builder_finish(&builder);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buffer plain = {0};
	const int rc = http_gzip_unpack(data, size, PLAIN_SIZE_MAX, &plain, NULL);
	assert(plain.size <= PLAIN_SIZE_MAX + (rc != 0));
	buffer_finish(&plain);
	split(false, data, size);
	split(true, data, size);
	return 0;
}
