/* range: many records in the answer to one read. */
#include "client/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* As service_range_put, for one of an entry's records. */
static size_t put(void *to, const Clog__V1__Entry *entry, size_t i)
{
	struct service_record record = {.offset = entry->first_offset + i,
	                                .entry = entry->entry,
	                                .term = entry->term,
	                                .time_ns = entry->time_ns,
	                                .size = (uint32_t)entry->values[i].len,
	                                .crc32c = entry->crc32c[i]};
	if (entry->n_attributes > 0)
		record.attributes = (struct service_bytes){entry->attributes[i].data,
		                                           (uint32_t)entry->attributes[i].len};
	return service_range_put(to, &record, entry->values[i].data);
}

/* What the records take in the answer. 0: they are none that were asked for. */
static size_t measure(const struct service_read *read, const Clog__V1__ReadResponse *response)
{
	uint64_t offset = read->offset;
	size_t size = 0;
	for (size_t i = 0; i < response->n_entries; i++) {
		const Clog__V1__Entry *const entry = response->entries[i];
		if (entry->first_offset != offset || entry->n_values == 0 || entry->n_crc32c != entry->n_values ||
		    (entry->n_attributes != 0 && entry->n_attributes != entry->n_values))
			return 0;
		for (size_t j = 0; j < entry->n_values; j++) {
			if (entry->values[j].len > SERVICE_RECORD_SIZE_MAX)
				return 0;
			size += put(NULL, entry, j);
		}
		offset += entry->n_values;
	}
	return size;
}

int range_take(struct service_read *read, const Clog__V1__ReadResponse *response, void **range)
{
	const size_t size = measure(read, response);
	if (size == 0 || size > UINT32_MAX)
		return -EPROTO;
	unsigned char *at = *range = calloc(1, size);
	if (at == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < response->n_entries; i++)
		for (size_t j = 0; j < response->entries[i]->n_values; j++)
			at += put(at, response->entries[i], j);
	read->data = *range;
	read->data_size = (uint32_t)size;
	return 0;
}
