/* Any bytes as a server's answer to the read of a range: what is taken has consecutive records, all within its memory.
 *
 * The input: the message. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>

#include "client/private.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service_read read = {.kind = SERVICE_RANGE};
	struct service_record record;
	const void *value;
	void *range = NULL;
	uint64_t end, offset = 0;
	const int rc = range_take(&read, data, size, &range, &end);
	assert(rc == 0 || rc == -EPROTO);
	for (uint32_t position = 0; rc == 0 && service_read_next(&read, &position, &record, &value); offset++)
		assert(record.offset == offset && position <= read.data_size);
	assert(rc != 0 || (offset == end && end > 0));
	free(range);
	return 0;
}
