/* packed: a record with its value and attributes as one run of bytes, in this process's byte order. */
#ifndef CLOG_CMD_SEARCH_PACKED_H
#define CLOG_CMD_SEARCH_PACKED_H

#include "service/service.h"

#include <string.h>

/* Followed by the value, its newline if it has one, and the attributes. It may lie at any address. */
struct packed_head {
	uint64_t offset, entry, time_ns;
	uint32_t size;
	uint32_t attributes_size : 31;
	uint32_t newline : 1;
};

#define PACKED_SIZE_MAX (sizeof(struct packed_head) + SERVICE_RECORD_SIZE_MAX + 1 + SERVICE_ATTRIBUTES_SIZE_MAX)

static inline size_t packed_size(const struct service_record *record)
{
	return sizeof(struct packed_head) + record->size + record->newline + record->attributes.size;
}

/* Writes packed_size bytes. `data` has the value and its newline, as in the answer to a read. */
static inline void packed_put(char *to, const struct service_record *record, const void *data)
{
	const struct packed_head head = {record->offset, record->entry,           record->time_ns,
	                                 record->size,   record->attributes.size, record->newline};
	to = mempcpy(mempcpy(to, &head, sizeof head), data, record->size + record->newline);
	if (record->attributes.size > 0)
		memcpy(to, record->attributes.data, record->attributes.size);
}

/* Describes the record at `from`, without its term and checksum, and returns its value. Both borrow those bytes. */
static inline const char *packed_take(const char *from, struct service_record *record)
{
	struct packed_head head;
	const char *const data = from + sizeof head;
	memcpy(&head, from, sizeof head);
	*record = (struct service_record){.offset = head.offset,
	                                  .entry = head.entry,
	                                  .time_ns = head.time_ns,
	                                  .size = head.size,
	                                  .attributes = {data + head.size + head.newline, head.attributes_size},
	                                  .newline = head.newline};
	return data;
}

#endif
