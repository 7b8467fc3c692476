#include "service/readers/slip.h"

#include <assert.h>
#include <endian.h>
#include <string.h>

/* The fixed part of an encoded slip, little-endian. The reason's bytes follow it. */
struct stored_slip {
	uint64_t offset, since_ns, pause_ns;
	uint32_t failures;
	uint8_t cause;
} __attribute__((packed));

static_assert(sizeof(struct stored_slip) == SERVICE_SLIP_SIZE, "no gaps");

const char *service_cause_name(enum service_cause cause)
{
	return !service_cause_puts_off(cause) ? "retry" : cause == SERVICE_CAUSE_RELEASE ? "release" : "due";
}

size_t service_slip_encode(const struct service_slip *slip, unsigned char data[SERVICE_SLIP_SIZE_MAX])
{
	const struct stored_slip stored = {htole64(slip->offset), htole64(slip->since_ns), htole64(slip->pause_ns),
	                                   htole32(slip->failures), (uint8_t)slip->cause};
	assert(slip->reason_size < SERVICE_FAILURE_SIZE);
	memcpy(data, &stored, sizeof stored);
	if (slip->reason_size > 0)
		memcpy(data + sizeof stored, slip->reason, slip->reason_size);
	return sizeof stored + slip->reason_size;
}

bool service_slip_decode(struct service_slip *slip, const void *data, size_t size)
{
	struct stored_slip stored;
	if (size < sizeof stored || size > SERVICE_SLIP_SIZE_MAX)
		return false;
	memcpy(&stored, data, sizeof stored);
	*slip = (struct service_slip){.offset = le64toh(stored.offset),
	                              .since_ns = le64toh(stored.since_ns),
	                              .pause_ns = le64toh(stored.pause_ns),
	                              .failures = le32toh(stored.failures),
	                              .cause = (enum service_cause)stored.cause,
	                              .reason = (const char *)data + sizeof stored,
	                              .reason_size = size - sizeof stored};
	return stored.cause < SERVICE_CAUSES && (slip->failures > 0 || service_cause_puts_off(slip->cause));
}
