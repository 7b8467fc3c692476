/* The attributes of a record follow from its append's number, as its bytes do. */
#include "tests/sim/check.h"

bool check_has_newline(const struct check_append *append, uint32_t i)
{
	return append->attributed && (append->number + i) % 4 == 1 && append->sizes[i] > CHECK_RECORD_SIZE_MIN;
}

struct service_bytes check_attributes(const struct check_append *append, uint32_t i,
                                      unsigned char code[CHECK_ATTRIBUTES_SIZE_MAX])
{
	static const char value[200];
	const uint64_t number = append->number + i;
	struct service_attributes attributes;
	if (!append->attributed || number % 4 == 0)
		return (struct service_bytes){0};
	service_attributes_init(&attributes);
	attributes.newline = check_has_newline(append, i);
	attributes.time_ns = append->number * CHECK_COUNT_MAX + i + 1;
	if (number % 4 == 2)
		service_attributes_add(&attributes, (struct service_bytes){&number, sizeof number},
		                       (struct service_bytes){value, number % sizeof value});
	service_attributes_encode(&attributes, code);
	return (struct service_bytes){code, (uint32_t)service_attributes_size(&attributes)};
}
