#include "cluster/machine/delivery_code.h"

#include "service/readers/queue.h"

#include <endian.h>
#include <string.h>

/* Lists the fields above SERVICE_QUEUE_LEVEL and up to `highest` in their encoded order, and returns their count. */
static size_t list_fields(unsigned highest, const struct service_delivery_field *fields[SERVICE_DELIVERY_ROWS])
{
	size_t count = 0;
	for (unsigned level = SERVICE_QUEUE_LEVEL + 1; level <= highest; level++)
		for (size_t i = 0; i < SERVICE_DELIVERY_ROWS; i++)
			if (service_delivery_fields[i].level == level)
				fields[count++] = &service_delivery_fields[i];
	return count;
}

size_t delivery_code_size(unsigned level)
{
	const struct service_delivery_field *fields[SERVICE_DELIVERY_ROWS];
	return list_fields(level, fields) * sizeof(uint64_t);
}

size_t delivery_code_encode(const struct service_delivery *delivery, unsigned level, unsigned char *data)
{
	const struct service_delivery_field *fields[SERVICE_DELIVERY_ROWS];
	const size_t count = list_fields(level, fields);
	for (size_t i = 0; i < count; i++) {
		const uint64_t stored = htole64(service_delivery_value(delivery, fields[i]));
		data = mempcpy(data, &stored, sizeof stored);
	}
	return count * sizeof(uint64_t);
}

bool delivery_code_decode(struct service_delivery *delivery, const void *data, size_t size)
{
	const struct service_delivery_field *fields[SERVICE_DELIVERY_ROWS];
	const size_t count = size / sizeof(uint64_t);
	if (size % sizeof(uint64_t) != 0 || count > list_fields(SERVICE_LEVEL_MAX, fields))
		return false;
	for (size_t i = 0; i < count; i++) {
		uint64_t stored;
		memcpy(&stored, (const char *)data + i * sizeof stored, sizeof stored);
		service_delivery_set(delivery, fields[i], le64toh(stored));
		if (service_delivery_value(delivery, fields[i]) != le64toh(stored))
			return false;
	}
	return true;
}
