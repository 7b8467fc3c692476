/* What a record may carry besides its value: a key, headers and the producer's time. A part of service.h.
 *
 * Attributes travel and are stored encoded (docs/internals/formats.md). Only the interfaces decode them. A record
 * without any has an encoding of 0 bytes, and costs nothing. */
#ifndef CLOG_SERVICE_ATTRIBUTES_H
#define CLOG_SERVICE_ATTRIBUTES_H

#include <stddef.h>
#include <stdint.h>

#define SERVICE_ATTRIBUTES_SIZE_MAX (64u << 10) /* bytes of a record's attributes, encoded */
#define SERVICE_HEADERS_MAX 64u                 /* of a record */

/* Borrowed bytes. NULL data means null, which differs from empty. */
struct service_bytes {
	const void *data;
	uint32_t size;
};

/* Names may repeat, and keep their order. Only the value can be null. */
struct service_header {
	struct service_bytes name, value;
};

/* Decoded attributes. Headers past header_count are never read, so they need no initialisation. */
struct service_attributes {
	/* Joined views (stream, follow, pending, parts, since) show a newline after the value. It counts in stream
	 * positions and towards SERVICE_RECORD_SIZE_MAX. Views of single records never show it. */
	bool newline;
	bool null;        /* the value is null, not just empty: a tombstone. Excludes newline */
	uint64_t time_ns; /* the producer's, since 1970; 0: none */
	struct service_bytes key;
	uint32_t header_count;
	struct service_header headers[SERVICE_HEADERS_MAX];
};

/* Initialises the attributes as empty: no key, headers, time or flags. */
void service_attributes_init(struct service_attributes *attributes);
/* Adds a header. -E2BIG if there are SERVICE_HEADERS_MAX. */
int service_attributes_add(struct service_attributes *attributes, struct service_bytes name,
                           struct service_bytes value);
/* The size of the encoded attributes, 0 if they are empty. -E2BIG above SERVICE_ATTRIBUTES_SIZE_MAX. */
int service_attributes_size(const struct service_attributes *attributes);
/* Encodes the attributes at `to`, which has room for service_attributes_size bytes. That must not be an error. */
void service_attributes_encode(const struct service_attributes *attributes, void *to);
/* Decodes attributes. The result points into the encoded bytes. -EBADMSG if these are malformed. */
int service_attributes_decode(struct service_attributes *attributes, struct service_bytes encoded);
/* The key in encoded attributes, or null if it is missing or malformed. *null says whether the value is null. */
struct service_bytes service_attributes_key(struct service_bytes encoded, bool *null);
/* Reads the flag `newline` from encoded attributes, without decoding the rest. */
bool service_attributes_newline(struct service_bytes encoded);
/* Reads only the producer's time from encoded attributes. Returns `otherwise_ns` if they have no time. */
uint64_t service_attributes_time(struct service_bytes encoded, uint64_t otherwise_ns);

#endif
