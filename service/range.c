/* Encodes and decodes the answer to SERVICE_RANGE, and converts between stored records and their values.
 *
 * A range has the layout that log_read_next reads, so that a member passes it on uncopied. Each record is the numbers
 * at the head of struct service_record, and the stored bytes; with HAS_ATTRIBUTES in its size, also the size of its
 * attributes (4) and these. Zeros or other bytes fill it up to a multiple of 8. */
#include "service/service.h"

#include <string.h>

#define HEAD_SIZE offsetof(struct service_record, attributes)
#define HAS_ATTRIBUTES (1u << 31)
#define CRC32C_POLYNOMIAL 0x82f63b78u

/* These turn the CRC-32C of some bytes into that of the same bytes plus a newline, and back. */
static uint32_t crc_with_newline(uint32_t crc)
{
	crc = ~crc ^ '\n';
	for (int bit = 0; bit < 8; bit++)
		crc = crc >> 1 ^ (-(crc & 1) & CRC32C_POLYNOMIAL);
	return ~crc;
}

static uint32_t crc_without_newline(uint32_t crc)
{
	crc = ~crc;
	for (int bit = 0; bit < 8; bit++)
		crc = crc << 1 ^ (-(crc >> 31) & (CRC32C_POLYNOMIAL << 1 | 1));
	return ~(crc ^ '\n');
}

void service_record_show(struct service_record *record, struct service_bytes attributes, bool checksummed)
{
	record->attributes = attributes;
	record->newline = record->size > 0 && service_attributes_newline(attributes);
	record->size -= record->newline;
	if (record->newline && checksummed)
		record->crc32c = crc_without_newline(record->crc32c);
}

void service_record_store(struct service_record *record, bool checksummed)
{
	record->size += record->newline;
	if (record->newline && checksummed)
		record->crc32c = crc_with_newline(record->crc32c);
	record->newline = false;
}

static size_t padded_size(uint32_t size)
{
	return HEAD_SIZE + (((size_t)size + 7) & ~(size_t)7);
}

size_t service_range_size(uint32_t size)
{
	return padded_size(size);
}

size_t service_range_put(void *to, const struct service_record *record, const void *data)
{
	const struct service_bytes attributes = record->attributes;
	if (attributes.size == 0 && to != NULL && record->size > 0) {
		memmove(mempcpy(to, record, HEAD_SIZE), data, record->size);
		return padded_size(record->size);
	}
	const bool newline = service_attributes_newline(attributes);
	struct service_record stored = *record;
	stored.size += newline;
	const size_t size = service_range_size(stored.size + (attributes.size > 0 ? 4 + attributes.size : 0));
	if (to == NULL)
		return size;
	stored.size |= attributes.size > 0 ? HAS_ATTRIBUTES : 0;
	stored.crc32c = newline ? crc_with_newline(stored.crc32c) : stored.crc32c;
	char *at = mempcpy(to, &stored, HEAD_SIZE);
	if (record->size > 0)
		at = (char *)memmove(at, data, record->size) + record->size;
	if (newline)
		*at++ = '\n';
	if (attributes.size > 0)
		memmove(mempcpy(at, &attributes.size, 4), attributes.data, attributes.size);
	return size;
}

bool service_read_next(const struct service_read *read, uint32_t *position, struct service_record *record,
                       const void **data)
{
	if (*position >= read->data_size)
		return false;
	const char *const bytes = (const char *)read->data + *position + HEAD_SIZE;
	struct service_bytes attributes = {0};
	uint32_t size;
	memcpy(&size, bytes - HEAD_SIZE + offsetof(struct service_record, size), sizeof size);
	memcpy(record, bytes - HEAD_SIZE, HEAD_SIZE);
	*data = bytes;
	if ((size & HAS_ATTRIBUTES) == 0) {
		record->attributes = attributes;
		record->newline = false;
		*position += (uint32_t)padded_size(size);
		return true;
	}
	record->size = size & ~HAS_ATTRIBUTES;
	memcpy(&attributes.size, bytes + record->size, 4);
	attributes.data = bytes + record->size + 4;
	*position += (uint32_t)padded_size(record->size + 4 + attributes.size);
	service_record_show(record, attributes, true);
	return true;
}
