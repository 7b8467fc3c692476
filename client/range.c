/* range: decodes the answer to a read of many records by hand, because protobuf-c would allocate for every value. */
#include "client/private.h"

#include "base/buffer/buffer.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

/* The tags of ReadResponse's entries, and of Entry's fields (proto/clog.proto). */
enum {
	TAG_ENTRIES = 8 << 3 | 2,
	TAG_ENTRY = 1 << 3,
	TAG_TERM = 2 << 3,
	TAG_TIME = 3 << 3,
	TAG_FIRST_OFFSET = 4 << 3,
	TAG_VALUE = 5 << 3 | 2,
	TAG_CHECKSUMS = 6 << 3 | 2,
	TAG_ATTRIBUTES = 7 << 3 | 2,
};
#define ATTRIBUTES_OVERHEAD 16u /* the most bytes of framing that a record's attributes add to a range */

struct entry {
	const unsigned char *begin, *end;
	struct service_record first;
	size_t count, attributes_count;
	struct framing_field checksums;
	size_t size; /* the most bytes that its records take in the decoded range */
};

/* Scans an entry's protobuf fields, to count its records and their size. False if they are malformed. */
static bool measure(struct entry *entry)
{
	struct framing_field field;
	for (const unsigned char *at = entry->begin; at < entry->end;) {
		if (!framing_take_field(&at, entry->end, &field))
			return false;
		if (field.tag == TAG_VALUE) {
			if (field.number > SERVICE_RECORD_SIZE_MAX)
				return false;
			entry->count++;
			entry->size += service_range_size((uint32_t)field.number);
		} else if (field.tag == TAG_ATTRIBUTES) {
			entry->attributes_count++;
			entry->size += field.number + ATTRIBUTES_OVERHEAD;
		} else if (field.tag == TAG_CHECKSUMS) {
			entry->checksums = field;
		} else if (field.tag == TAG_ENTRY) {
			entry->first.entry = field.number;
		} else if (field.tag == TAG_TERM) {
			entry->first.term = field.number;
		} else if (field.tag == TAG_TIME) {
			entry->first.time_ns = field.number;
		} else if (field.tag == TAG_FIRST_OFFSET) {
			entry->first.offset = field.number;
		}
	}
	return entry->count > 0 && entry->checksums.number == entry->count * sizeof(uint32_t) &&
	       (entry->attributes_count == 0 || entry->attributes_count == entry->count);
}

/* Advances to the next protobuf field with the tag, and returns its bytes. measure has checked that it exists. */
static struct service_bytes next_field(const unsigned char **at, const unsigned char *end, unsigned tag)
{
	struct framing_field field = {0};
	while (framing_take_field(at, end, &field) && field.tag != tag)
		;
	return (struct service_bytes){field.data, (uint32_t)field.number};
}

/* Writes the entry's records at `to`, in the layout of a range, and returns how many bytes they take. */
static size_t put(unsigned char *to, const struct entry *entry)
{
	const unsigned char *values = entry->begin, *attributes = entry->begin;
	struct service_record record = entry->first;
	size_t size = 0;
	for (size_t i = 0; i < entry->count; i++, record.offset++) {
		const struct service_bytes value = next_field(&values, entry->end, TAG_VALUE);
		uint32_t checksum;
		memcpy(&checksum, entry->checksums.data + i * sizeof checksum, sizeof checksum);
		record.size = value.size;
		record.crc32c = le32toh(checksum);
		if (entry->attributes_count > 0)
			record.attributes = next_field(&attributes, entry->end, TAG_ATTRIBUTES);
		size += service_range_put(to + size, &record, value.data);
	}
	return size;
}

int range_take(struct service_read *read, const unsigned char *data, size_t size, void **range, uint64_t *next_offset)
{
	const unsigned char *const end = data + size;
	struct buffer records = {.data = *range};
	*next_offset = read->offset;
	for (struct framing_field field; data < end;) {
		if (!framing_take_field(&data, end, &field))
			return -EPROTO;
		if (field.tag != TAG_ENTRIES)
			continue;
		struct entry entry = {.begin = field.data, .end = data};
		if (!measure(&entry) || entry.first.offset > UINT64_MAX - entry.count ||
		    (read->kept ? entry.first.offset < *next_offset : entry.first.offset != *next_offset))
			return -EPROTO;
		/* Reserve memory for the remaining entries too, by estimate, so that the buffer seldom grows twice. */
		if (entry.size > records.capacity - records.size &&
		    buffer_reserve(&records, entry.size + (size_t)(end - data) * 3 / 2) != 0)
			return -ENOMEM;
		*range = records.data;
		records.size += put(buffer_end(&records), &entry);
		*next_offset = entry.first.offset + entry.count;
	}
	read->data = *range;
	read->data_size = (uint32_t)records.size;
	return records.size > 0 ? 0 : -EPROTO;
}
