/* range: the answer to Read with many records, by their entries. */
#include "net/rpc/private.h"

#include "proto/clog.pb-c.h"

#include <errno.h>
#include <stdlib.h>

/* Room for a range of so many records, each of which may have an entry of its own. */
struct range {
	size_t count; /* records */
	size_t entry_count;
	Clog__V1__Entry *entries;
	Clog__V1__Entry **places;
	ProtobufCBinaryData *values, *attributes;
	uint32_t *checksums;
};

static void finish(struct range *range)
{
	free(range->entries);
	free(range->places);
	free(range->values);
	free(range->attributes);
	free(range->checksums);
}

static int init(struct range *range, const struct service_read *read)
{
	struct service_record record;
	const void *data;
	size_t count = 0;
	for (uint32_t position = 0; service_read_next(read, &position, &record, &data);)
		count++;
	*range = (struct range){.entries = calloc(count + 1, sizeof *range->entries),
	                        .places = calloc(count + 1, sizeof *range->places),
	                        .values = calloc(count + 1, sizeof *range->values),
	                        .attributes = calloc(count + 1, sizeof *range->attributes),
	                        .checksums = calloc(count + 1, sizeof *range->checksums)};
	return range->entries != NULL && range->places != NULL && range->values != NULL && range->attributes != NULL &&
	                       range->checksums != NULL
	               ? 0
	               : -ENOMEM;
}

static void begin_entry(struct range *range, const struct service_record *record)
{
	Clog__V1__Entry *const entry = range->places[range->entry_count] = &range->entries[range->entry_count];
	clog__v1__entry__init(entry);
	entry->entry = record->entry;
	entry->term = record->term;
	entry->time_ns = record->time_ns;
	entry->first_offset = record->offset;
	entry->values = &range->values[range->count];
	entry->attributes = &range->attributes[range->count];
	entry->crc32c = &range->checksums[range->count];
	range->entry_count++;
}

static void add(struct range *range, const struct service_record *record, const void *data)
{
	if (range->entry_count == 0 || range->entries[range->entry_count - 1].entry != record->entry)
		begin_entry(range, record);
	Clog__V1__Entry *const entry = &range->entries[range->entry_count - 1];
	entry->n_values++;
	entry->n_crc32c++;
	range->values[range->count] = (ProtobufCBinaryData){.data = (uint8_t *)data, .len = record->size};
	if (entry->n_attributes > 0 || record->attributes.size > 0)
		entry->n_attributes = entry->n_values;
	range->attributes[range->count] = (ProtobufCBinaryData){record->attributes.size,
	                                                        (uint8_t *)record->attributes.data};
	range->checksums[range->count++] = record->crc32c;
}

void range_reply(struct call *call, const struct service_read *read, bool attributes)
{
	Clog__V1__ReadResponse response = CLOG__V1__READ_RESPONSE__INIT;
	struct service_record record;
	struct range range;
	const void *data;
	if (init(&range, read) == 0) {
		for (uint32_t position = 0;
		     service_read_next(read, &position, &record, &data) && (attributes || record.attributes.size == 0);)
			add(&range, &record, data);
		if (range.count == 0 && read->data_size > 0)
			call_refuse(call, -EPROTONOSUPPORT,
			            "the record has a key, headers or other attributes, which this client would lose: "
			            "upgrade it");
		response.entries = range.places;
		response.n_entries = range.entry_count;
		call_reply(call, &response.base);
		call_finish(call, STATUS_OK, NULL);
	} else {
		call_fail(call, -ENOMEM);
	}
	finish(&range);
}
