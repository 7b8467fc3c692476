/* Any bytes as a server's answer to the read of a range or of keys. What is taken has consecutive records, rising
 * ones with `kept`, or rising keys, all within its memory.
 *
 * The input: the message. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>

#include "client/private.h"
#include "service/keys.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take_range(const uint8_t *data, size_t size, bool kept)
{
	struct service_read read = {.kind = SERVICE_RANGE, .kept = kept};
	struct service_record record;
	const void *value;
	void *range = NULL;
	uint64_t end, offset = 0;
	const int rc = range_take(&read, data, size, &range, &end);
	assert(rc == 0 || rc == -EPROTO);
	for (uint32_t position = 0; rc == 0 && service_read_next(&read, &position, &record, &value);
	     offset = record.offset + 1)
		assert((kept ? record.offset >= offset : record.offset == offset) && position <= read.data_size);
	assert(rc != 0 || (offset == end && end > 0));
	free(range);
}

static void take_listing(const uint8_t *data, size_t size)
{
	struct service_read read = {.kind = SERVICE_KEYS};
	struct service_key key;
	void *listing = NULL;
	const int rc = listing_take(&read, data, size, &listing);
	assert(rc == 0 || rc == -EPROTO);
	assert(rc != 0 || !read.more || read.data_size > 0);
	for (uint32_t position = 0; rc == 0 && service_keys_next(&read, &position, &key);)
		assert(key.name.size <= SERVICE_ATTRIBUTES_SIZE_MAX && position <= read.data_size);
	free(listing);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	take_range(data, size, false);
	take_range(data, size, true);
	take_listing(data, size);
	return 0;
}
