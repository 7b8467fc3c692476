/* Any bytes as a slip, which a leader reads from an agenda. One that is taken must encode to the same bytes, and its
 * reason must become a text.
 *
 * The input: the bytes. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "service/readers/slip.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	unsigned char again[SERVICE_SLIP_SIZE_MAX];
	char reason[SERVICE_FAILURE_SIZE];
	struct service_slip slip;
	if (!service_slip_decode(&slip, data, size))
		return 0;
	assert(service_slip_encode(&slip, again) == size && memcmp(again, data, size) == 0);
	service_failure_copy(reason, slip.reason, slip.reason_size);
	assert(memchr(reason, '\0', sizeof reason) != NULL && strchr(reason, '\n') == NULL);
	return 0;
}
