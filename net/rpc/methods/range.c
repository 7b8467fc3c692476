/* range: encodes the answer to a Read of many records, grouped by Raft entry. It writes directly into the call's
 * output, because protobuf-c would need arrays that describe every record, and would traverse them twice. */
#include "net/rpc/methods/methods.h"

#include "service/readers/letters.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

/* The tags of ReadResponse's entries, and of Entry's fields (proto/clog.proto). */
enum {
	TAG_ENTRIES = 8 << 3 | 2,
	TAG_ENTRY = 1 << 3, /* term, time and first offset have the next three field numbers */
	TAG_VALUE = 5 << 3 | 2,
	TAG_CHECKSUMS = 6 << 3 | 2,
	TAG_ATTRIBUTES = 7 << 3 | 2,
};
#define NUMBERS 4u
#define VARINT_SIZE_MAX 10u

/* A run of consecutive records with the same Raft entry and time. Records that compaction has kept share an entry, but
 * may differ in time and have gaps, and then form several runs. */
struct entry {
	uint64_t numbers[NUMBERS];
	uint32_t count;
	size_t values_size, attributes_size; /* encoded bytes; attributes_size is 0 if no record has any */
};

static size_t field_size(size_t size)
{
	return 1 + framing_varint_size(size) + size;
}

static unsigned char *put_field(unsigned char *at, unsigned tag, const void *data, size_t size)
{
	*at++ = (unsigned char)tag;
	at = framing_put_varint(at, size);
	return size > 0 ? mempcpy(at, data, size) : at;
}

/* Whether a record has no attributes from its producer, so that a client without support for them loses nothing. */
static bool is_plain(const struct service_record *record)
{
	struct service_attributes attributes;
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return false;
	service_letter_unlabel(&attributes);
	return service_attributes_size(&attributes) == 0;
}

/* Measures the run of records that begins at `position`. Returns false if no record there may be sent. */
static bool measure(struct entry *entry, const struct service_read *read, uint32_t position, bool attributes)
{
	struct service_record record;
	const void *data;
	size_t attributes_size = 0;
	bool any = false;
	*entry = (struct entry){0};
	while (service_read_next(read, &position, &record, &data) && (attributes || is_plain(&record))) {
		if (entry->count == 0)
			*entry = (struct entry){.numbers = {record.entry, record.term, record.time_ns, record.offset}};
		else if (record.entry != entry->numbers[0] || record.time_ns != entry->numbers[2] ||
		         record.offset != entry->numbers[3] + entry->count)
			break;
		entry->count++;
		entry->values_size += field_size(record.size);
		attributes_size += field_size(record.attributes.size);
		any |= record.attributes.size > 0;
	}
	entry->attributes_size = any && attributes ? attributes_size : 0;
	return entry->count > 0;
}

/* Encodes a measured run at `at`, and advances *position past its records. Returns the end of the output. */
static unsigned char *put_entry(unsigned char *at, const struct entry *entry, const struct service_read *read,
                                uint32_t *position)
{
	unsigned char head[NUMBERS * (1 + VARINT_SIZE_MAX)], *head_end = head;
	for (unsigned i = 0; i < NUMBERS; i++) {
		if (entry->numbers[i] == 0)
			continue;
		*head_end++ = (unsigned char)(TAG_ENTRY * (i + 1));
		head_end = framing_put_varint(head_end, entry->numbers[i]);
	}
	const size_t head_size = (size_t)(head_end - head), checksums_size = entry->count * sizeof(uint32_t);
	*at++ = TAG_ENTRIES;
	at = framing_put_varint(at,
	                        head_size + entry->values_size + field_size(checksums_size) + entry->attributes_size);
	unsigned char *values = mempcpy(at, head, head_size), *checksums = values + entry->values_size;
	*checksums++ = TAG_CHECKSUMS;
	checksums = framing_put_varint(checksums, checksums_size);
	at = checksums + checksums_size;
	for (uint32_t i = 0; i < entry->count; i++) {
		struct service_record record;
		const void *data;
		service_read_next(read, position, &record, &data);
		values = put_field(values, TAG_VALUE, data, record.size);
		checksums = mempcpy(checksums, &(uint32_t){htole32(record.crc32c)}, sizeof(uint32_t));
		if (entry->attributes_size > 0)
			at = put_field(at, TAG_ATTRIBUTES, record.attributes.data, record.attributes.size);
	}
	return at;
}

void range_reply(struct call *call, const struct service_read *read, bool attributes)
{
	struct entry entry;
	/* Each record has 40 bytes of overhead in the read, and at most 64 here: hence 8/5. */
	unsigned char *const begin = call_reply_begin(call, ((size_t)read->data_size + 4) / 5 * 8), *at = begin;
	if (begin == NULL)
		return;
	for (uint32_t position = 0; measure(&entry, read, position, attributes);)
		at = put_entry(at, &entry, read, &position);
	if (at == begin && read->data_size > 0) {
		call_refuse(call, -EPROTONOSUPPORT,
		            "this client is too old to read the record's key, headers or other attributes; upgrade the "
		            "client");
		return;
	}
	call_reply_end(call, (size_t)(at - begin));
	call_succeed(call);
}
