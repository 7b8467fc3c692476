/* Any bytes as a line of JSON with a record. What is taken fits. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "cmd/tool/record_json.h"

#define CAPACITY 64u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct clog_error err = {0};
	uint32_t record_size = UINT32_MAX;
	/* Copies of just their sizes, so that a byte past an end is found. */
	char *const line = malloc(size + 1);
	unsigned char *const record = malloc(CAPACITY);
	assert(line != NULL && record != NULL);
	memcpy(line, data, size);
	const int rc = record_json_read(line, size, record, CAPACITY, &record_size, &err);
	assert(rc == 0 || rc == -EINVAL || rc == -ENOBUFS);
	assert(rc != 0 || record_size <= CAPACITY);
	assert(rc != -EINVAL || err.text[0] != '\0');
	free(line);
	free(record);
	return 0;
}
