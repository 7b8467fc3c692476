/* The encoding of attributes: a byte of flags, the time, the key, and headers up to the end. Sizes are LEB128. */
#include "service/attributes.h"

#include <errno.h>
#include <stdckdint.h>
#include <string.h>

enum { NEWLINE = 1, NULL_VALUE = 2, TIME_MS = 4, TIME_NS = 8, KEY = 16, KNOWN = 31 };

#define MS_NS 1000000u
#define SIZE_DIGITS_MAX 3u /* of 7 bits: enough for SERVICE_ATTRIBUTES_SIZE_MAX */

void service_attributes_init(struct service_attributes *attributes)
{
	attributes->newline = attributes->null = false;
	attributes->time_ns = 0;
	attributes->key = (struct service_bytes){0};
	attributes->header_count = 0;
}

int service_attributes_add(struct service_attributes *attributes, struct service_bytes name, struct service_bytes value)
{
	if (attributes->header_count == SERVICE_HEADERS_MAX)
		return -E2BIG;
	attributes->headers[attributes->header_count++] = (struct service_header){name, value};
	return 0;
}

static unsigned flags_of(const struct service_attributes *attributes)
{
	const unsigned time = attributes->time_ns == 0 ? 0 : attributes->time_ns % MS_NS == 0 ? TIME_MS : TIME_NS;
	return time | (attributes->newline ? NEWLINE : 0) | (attributes->null ? NULL_VALUE : 0) |
	       (attributes->key.data != NULL ? KEY : 0);
}

static unsigned time_size(unsigned flags)
{
	return flags & TIME_MS ? 6 : flags & TIME_NS ? 8 : 0;
}

/* A field that can be null stores its size plus one, and 0 for null. */
static uint64_t stored_size(struct service_bytes bytes, bool nullable)
{
	return bytes.data == NULL ? 0 : (uint64_t)bytes.size + nullable;
}

static uint64_t field_size(struct service_bytes bytes, bool nullable)
{
	uint64_t size = 1 + (bytes.data == NULL ? 0 : (uint64_t)bytes.size);
	for (uint64_t rest = stored_size(bytes, nullable) >> 7; rest != 0; rest >>= 7)
		size++;
	return size;
}

int service_attributes_size(const struct service_attributes *attributes)
{
	const unsigned flags = flags_of(attributes);
	if (flags == 0 && attributes->header_count == 0)
		return 0;
	uint64_t size = 1 + time_size(flags) + (flags & KEY ? field_size(attributes->key, false) : 0);
	for (uint32_t i = 0; i < attributes->header_count; i++)
		size += field_size(attributes->headers[i].name, false) + field_size(attributes->headers[i].value, true);
	return size <= SERVICE_ATTRIBUTES_SIZE_MAX ? (int)size : -E2BIG;
}

static unsigned char *put_field(unsigned char *to, struct service_bytes bytes, bool nullable)
{
	uint64_t size = stored_size(bytes, nullable);
	for (; size >= 0x80; size >>= 7)
		*to++ = (unsigned char)(size | 0x80);
	*to++ = (unsigned char)size;
	return bytes.data == NULL ? to : mempcpy(to, bytes.data, bytes.size);
}

void service_attributes_encode(const struct service_attributes *attributes, void *to)
{
	const unsigned flags = flags_of(attributes);
	const uint64_t time = flags & TIME_MS ? attributes->time_ns / MS_NS : attributes->time_ns;
	unsigned char *at = to;
	if (flags == 0 && attributes->header_count == 0)
		return;
	*at++ = (unsigned char)flags;
	for (unsigned i = 0; i < time_size(flags); i++)
		*at++ = (unsigned char)(time >> 8 * i);
	if (flags & KEY)
		at = put_field(at, attributes->key, false);
	for (uint32_t i = 0; i < attributes->header_count; i++)
		at = put_field(put_field(at, attributes->headers[i].name, false), attributes->headers[i].value, true);
}

static bool take_field(struct service_bytes encoded, uint32_t *at, bool nullable, struct service_bytes *bytes)
{
	const unsigned char *data = encoded.data;
	uint32_t size = 0;
	for (unsigned i = 0, more = 1; more; i++) {
		if (*at == encoded.size || i == SIZE_DIGITS_MAX)
			return false;
		more = data[*at] & 0x80;
		size |= (uint32_t)(data[(*at)++] & 0x7f) << 7 * i;
	}
	*bytes = nullable && size == 0 ? (struct service_bytes){0}
	                               : (struct service_bytes){data + *at, size - nullable};
	if (bytes->size > encoded.size - *at)
		return false;
	*at += bytes->size;
	return true;
}

int service_attributes_decode(struct service_attributes *attributes, struct service_bytes encoded)
{
	const unsigned char *data = encoded.data;
	service_attributes_init(attributes);
	if (encoded.size == 0)
		return 0;
	const unsigned flags = data[0];
	uint32_t at = 1 + time_size(flags);
	if (encoded.size > SERVICE_ATTRIBUTES_SIZE_MAX || encoded.size < at || flags > KNOWN ||
	    (flags & NEWLINE && flags & NULL_VALUE) || (flags & TIME_MS && flags & TIME_NS))
		return -EBADMSG;
	uint64_t time = 0;
	for (unsigned i = 0; i < time_size(flags); i++)
		time |= (uint64_t)data[1 + i] << 8 * i;
	if (ckd_mul(&attributes->time_ns, time, flags & TIME_MS ? MS_NS : 1) ||
	    (flags & KEY && !take_field(encoded, &at, false, &attributes->key)))
		return -EBADMSG;
	attributes->newline = flags & NEWLINE;
	attributes->null = flags & NULL_VALUE;
	while (at < encoded.size) {
		struct service_bytes name, value;
		if (!take_field(encoded, &at, false, &name) || !take_field(encoded, &at, true, &value) ||
		    service_attributes_add(attributes, name, value) != 0)
			return -EBADMSG;
	}
	return 0;
}

struct service_bytes service_attributes_key(struct service_bytes encoded, bool *null)
{
	const unsigned flags = encoded.size > 0 ? *(const unsigned char *)encoded.data : 0;
	uint32_t at = 1 + time_size(flags);
	struct service_bytes key;
	*null = flags & NULL_VALUE;
	return flags & KEY && at < encoded.size && take_field(encoded, &at, false, &key) ? key
	                                                                                 : (struct service_bytes){0};
}

bool service_attributes_newline(struct service_bytes encoded)
{
	return encoded.size > 0 && *(const unsigned char *)encoded.data & NEWLINE;
}

uint64_t service_attributes_time(struct service_bytes encoded, uint64_t otherwise_ns)
{
	const unsigned char *data = encoded.data;
	const unsigned size = encoded.size > 0 ? time_size(data[0]) : 0;
	uint64_t time = 0;
	for (unsigned i = 0; i < size && size < encoded.size; i++)
		time |= (uint64_t)data[1 + i] << 8 * i;
	return time == 0 ? otherwise_ns : data[0] & TIME_MS ? time * MS_NS : time;
}
