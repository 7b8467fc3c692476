/* Any bytes as a record's attributes: what is taken lies within them, and its own encoding is no longer and stays the
 * same. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "service/attributes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static unsigned char first[SERVICE_ATTRIBUTES_SIZE_MAX], second[SERVICE_ATTRIBUTES_SIZE_MAX];
	const struct service_bytes given = {data, (uint32_t)size};
	struct service_attributes attributes;
	int rc = service_attributes_decode(&attributes, given);
	assert(rc == 0 || rc == -EBADMSG);
	if (rc != 0)
		return 0;
	assert(attributes.newline == service_attributes_newline(given) && !(attributes.newline && attributes.null));
	const int encoded = service_attributes_size(&attributes);
	assert(encoded >= 0 && (size_t)encoded <= size);
	service_attributes_encode(&attributes, first);
	rc = service_attributes_decode(&attributes, (struct service_bytes){first, (uint32_t)encoded});
	assert(rc == 0 && service_attributes_size(&attributes) == encoded);
	service_attributes_encode(&attributes, second);
	assert(memcmp(first, second, (size_t)encoded) == 0);
	return 0;
}
