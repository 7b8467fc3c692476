#include "net/kafka/records/batch.h"

#include "base/channel/framing.h"
#include "net/kafka/codes.h"
#include "net/kafka/records/codec.h"
#include "net/kafka/schema.h"

#include <errno.h>
#include <isa-l/crc.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

/* The positions of the fields in a batch's header. */
enum {
	AT_OFFSET = 0,
	AT_LENGTH = 8,
	AT_LEADER_EPOCH = 12,
	AT_MAGIC = 16,
	AT_FLAGS = 21,
	AT_LAST_DELTA = 23,
	AT_FIRST_TIME = 27,
	AT_LATEST_TIME = 35,
	AT_PRODUCER = 43,
	AT_EPOCH = 51,
	AT_SEQUENCE = 53,
	AT_COUNT = 57,
};
enum { MAGIC = 2, CODEC_MASK = 7, APPEND_TIME = 8, TRANSACTIONAL = 16, CONTROL = 32 };

#define MS_NS 1000000u

uint32_t batch_checksum(const unsigned char *batch, size_t size)
{
	/* The library's pointer is not const, but it changes nothing. */
	return ~crc32_iscsi((unsigned char *)batch + AT_FLAGS, (int)(size - AT_FLAGS), UINT32_MAX);
}

/* ---- Unpacking ---- */

/* A cursor over records. Once `flawed` is set, reads return only zeros and nulls. */
struct input {
	const unsigned char *at, *end;
	bool flawed;
};

static int64_t take_varint(struct input *input)
{
	uint64_t value;
	if (!input->flawed && framing_take_varint(&input->at, input->end, &value))
		return (int64_t)(value >> 1 ^ -(value & 1));
	input->flawed = true;
	return 0;
}

static struct service_bytes take_bytes(struct input *input)
{
	const int64_t size = take_varint(input);
	input->flawed = input->flawed || size < -1 || size > input->end - input->at;
	if (input->flawed || size == -1)
		return (struct service_bytes){0};
	input->at += size;
	return (struct service_bytes){input->at - size, (uint32_t)size};
}

static int16_t refuse(struct batch_unpacker *unpacker, int16_t code, const char *flaw)
{
	unpacker->flaw = flaw;
	return code;
}

/* Refuses the batch or record because the builder or a codec returned `status`. */
static int16_t refuse_for(struct batch_unpacker *unpacker, int status)
{
	if (status == -EBADMSG)
		return refuse(unpacker, KAFKA_CORRUPT_MESSAGE, "cannot decompress the record batch");
	if (status == -EOPNOTSUPP)
		return refuse(unpacker, KAFKA_UNSUPPORTED_COMPRESSION_TYPE,
		              "the record batch uses an unknown compression codec");
	return refuse(unpacker, codes_of(status), refusal_of(status)->sentence);
}

static int16_t unpack_record(struct batch_unpacker *unpacker, struct service_bytes bytes, int64_t first_ms)
{
	struct service_attributes attributes;
	int64_t time_ms;
	int rc = 0;
	if (bytes.size == 0)
		return refuse(unpacker, KAFKA_INVALID_RECORD, "a record in the batch is truncated");
	/* A record's first byte is unused. */
	struct input input = {(const unsigned char *)bytes.data + 1, (const unsigned char *)bytes.data + bytes.size};
	service_attributes_init(&attributes);
	const bool overflows = ckd_add(&time_ms, first_ms, take_varint(&input));
	take_varint(&input); /* the offset delta */
	attributes.key = take_bytes(&input);
	const struct service_bytes value = take_bytes(&input);
	int64_t headers = take_varint(&input);
	for (; headers > 0 && rc == 0 && !input.flawed; headers--) {
		const struct service_bytes name = take_bytes(&input);
		rc = service_attributes_add(&attributes, name, take_bytes(&input));
		input.flawed = input.flawed || name.data == NULL;
	}
	if (rc == 0 && (input.flawed || headers != 0 || input.at != input.end))
		return refuse(unpacker, KAFKA_INVALID_RECORD, "a record in the batch is malformed");
	if (overflows || (time_ms != -1 && ckd_mul(&attributes.time_ns, time_ms, MS_NS)))
		return refuse(unpacker, KAFKA_INVALID_TIMESTAMP,
		              "invalid record timestamp: the year must be between 1970 and 2554");
	/* A time_ns of 0 means no timestamp, so store the epoch as 1 ns. */
	attributes.time_ns += time_ms == 0;
	attributes.null = value.data == NULL;
	attributes.newline = !attributes.null &&
	                     (value.size == 0 || ((const char *)value.data)[value.size - 1] != '\n');
	if (rc == 0 && unpacker->needs_keys && attributes.key.data == NULL)
		rc = -ENODATA;
	if (rc == 0)
		rc = service_builder_add(&unpacker->records, value.data, value.size, &attributes);
	if (rc != 0)
		return refuse_for(unpacker, rc);
	return KAFKA_OK;
}

struct service_producer batch_producer(struct service_bytes batch)
{
	const unsigned char *const head = batch.data;
	const int64_t id = batch.size >= BATCH_HEAD_SIZE ? schema_load(head + AT_PRODUCER, 8) : 0;
	/* Some clients without idempotence leave these fields 0, and no producer has that id. */
	if (id <= 0)
		return (struct service_producer){0};
	return (struct service_producer){(uint64_t)id, (uint16_t)schema_load(head + AT_EPOCH, 2),
	                                 (uint32_t)schema_load(head + AT_SEQUENCE, 4)};
}

static int16_t check_head(struct batch_unpacker *unpacker, const unsigned char *head, uint32_t size)
{
	if (size > AT_MAGIC && head[AT_MAGIC] != MAGIC)
		return refuse(unpacker, KAFKA_UNSUPPORTED_FOR_MESSAGE_FORMAT,
		              "unsupported message format: the client must use format v2 (Kafka 0.11 or later)");
	if (size < BATCH_HEAD_SIZE || schema_load(head + AT_LENGTH, 4) != size - AT_LEADER_EPOCH)
		return refuse(unpacker, KAFKA_INVALID_RECORD,
		              "a produce request must contain exactly one record batch per partition");
	if ((uint32_t)schema_load(head + BATCH_CHECKSUM_AT, 4) != batch_checksum(head, size))
		return refuse(unpacker, KAFKA_CORRUPT_MESSAGE, "the record batch is corrupt (checksum mismatch)");
	if (schema_load(head + AT_FLAGS, 2) & (TRANSACTIONAL | CONTROL))
		return refuse(unpacker, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
		              "clog does not support transactions");
	unpacker->producer = batch_producer((struct service_bytes){head, size});
	if (unpacker->producer.epoch > INT16_MAX || unpacker->producer.sequence > INT32_MAX)
		return refuse(unpacker, KAFKA_INVALID_RECORD, "the producer's epoch or sequence number is negative");
	return KAFKA_OK;
}

static int decompress(struct batch_unpacker *unpacker, unsigned codec, struct service_bytes *records)
{
	size_t size = unpacker->size_max != 0 ? unpacker->size_max : SERVICE_BATCH_SIZE_MAX;
	if (records->size > size && size < SERVICE_BATCH_SIZE_MAX)
		return -EMSGSIZE;
	if (codec == CODEC_NONE)
		return 0;
	if (unpacker->plain == NULL)
		unpacker->plain = malloc(size);
	const int rc = unpacker->plain == NULL ? -ENOMEM : codec_decompress(codec, *records, unpacker->plain, &size);
	*records = (struct service_bytes){unpacker->plain, (uint32_t)size};
	return rc;
}

/* Continues after an invalid record, so that the answer can list the others too. */
static int16_t unpack_records(struct batch_unpacker *unpacker, struct service_bytes records, int64_t first_ms)
{
	struct input input = {records.data, (const unsigned char *)records.data + records.size};
	int16_t code = KAFKA_OK;
	for (int32_t i = 0; input.at < input.end && !input.flawed && unpacker->fault_count < BATCH_FAULTS_MAX; i++) {
		const int16_t own = unpack_record(unpacker, take_bytes(&input), first_ms);
		if (own == KAFKA_OK)
			continue;
		if (code == KAFKA_OK)
			code = own;
		unpacker->faults[unpacker->fault_count++] = (struct batch_fault){i, unpacker->flaw};
	}
	unpacker->flaw = unpacker->faults[0].flaw;
	return code;
}

int16_t batch_unpack(struct batch_unpacker *unpacker, struct service_bytes batch)
{
	const unsigned char *const head = batch.data;
	service_builder_clear(&unpacker->records);
	unpacker->producer = (struct service_producer){0};
	unpacker->fault_count = 0;
	unpacker->is_over = false;
	int16_t code = check_head(unpacker, head, batch.size);
	if (code != KAFKA_OK)
		return code;
	struct service_bytes records = {head + BATCH_HEAD_SIZE, batch.size - BATCH_HEAD_SIZE};
	const unsigned codec = head[AT_FLAGS + 1] & CODEC_MASK;
	const int rc = decompress(unpacker, codec, &records);
	unpacker->is_over = rc == -EMSGSIZE && unpacker->size_max != 0 && unpacker->size_max < SERVICE_BATCH_SIZE_MAX;
	if (rc != 0)
		return refuse_for(unpacker, rc);
	const int64_t count = schema_load(head + AT_COUNT, 4);
	code = unpack_records(unpacker, records, schema_load(head + AT_FIRST_TIME, 8));
	if (code == KAFKA_OK && (count == 0 || count != unpacker->records.batch.count))
		return refuse(unpacker, KAFKA_INVALID_RECORD, "the record batch is empty or its record count is wrong");
	return code;
}

void batch_unpacker_finish(struct batch_unpacker *unpacker)
{
	service_builder_finish(&unpacker->records);
	free(unpacker->plain);
	unpacker->plain = NULL;
}

/* ---- Packing ---- */

static uint64_t zigzag(int64_t value)
{
	return (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0);
}

static size_t varint_size(int64_t value)
{
	return (size_t)(70 - __builtin_clzll(zigzag(value) | 1)) / 7;
}

static size_t bytes_size(struct service_bytes bytes)
{
	return varint_size(bytes.size) + bytes.size;
}

static unsigned char *put_varint(unsigned char *to, int64_t value)
{
	return framing_put_varint(to, zigzag(value));
}

static unsigned char *put_bytes(unsigned char *to, struct service_bytes bytes)
{
	return bytes.data == NULL ? put_varint(to, -1) : mempcpy(put_varint(to, bytes.size), bytes.data, bytes.size);
}

static int reserve(struct batch_packer *packer, size_t size, size_t size_max)
{
	if (size > size_max)
		return -ENOBUFS;
	if (size <= packer->capacity)
		return 0;
	/* Grow generously: each realloc may copy, while unused pages cost nothing. */
	const size_t capacity = size < (1U << 15) ? 8 * size : size <= packer->most ? packer->most : 2 * size;
	unsigned char *data = realloc(packer->data, capacity);
	if (data == NULL)
		return -ENOMEM;
	packer->data = data;
	packer->capacity = capacity;
	return 0;
}

int batch_pack(struct batch_packer *packer, const struct service_record *record, const void *data, size_t size_max)
{
	struct service_attributes attributes;
	if (service_attributes_decode(&attributes, record->attributes) != 0)
		return -EBADMSG;
	const struct service_bytes value = attributes.null ? (struct service_bytes){0}
	                                                   : (struct service_bytes){data, record->size};
	const bool has_own = attributes.time_ns != 0 && !packer->append_time;
	const int64_t time_ms = (int64_t)((has_own ? attributes.time_ns : record->time_ns) / MS_NS);
	const bool opens = packer->count == 0 || (packer->append_time && time_ms != packer->first_ms);
	const int64_t delta_ms = opens ? 0 : time_ms - packer->first_ms;
	const int64_t delta = opens ? 0 : (int64_t)(record->offset - packer->first_offset);
	if (delta > INT32_MAX)
		return -ENOBUFS;
	size_t size = 1 + varint_size(delta_ms) + varint_size(delta) + bytes_size(attributes.key) + bytes_size(value) +
	              varint_size(attributes.header_count);
	for (uint32_t i = 0; i < attributes.header_count; i++)
		size += bytes_size(attributes.headers[i].name) + bytes_size(attributes.headers[i].value);
	const size_t begin = packer->size + (opens ? BATCH_HEAD_SIZE : 0);
	const int rc = reserve(packer, begin + varint_size((int64_t)size) + size, size_max);
	if (rc != 0)
		return rc;
	if (opens) {
		batch_close(packer);
		packer->begin = packer->size;
		packer->first_ms = packer->latest_ms = time_ms;
		packer->first_offset = record->offset;
	}
	unsigned char *to = put_varint(packer->data + begin, (int64_t)size);
	*to++ = 0;
	to = put_varint(put_varint(to, delta_ms), delta);
	to = put_varint(put_bytes(put_bytes(to, attributes.key), value), attributes.header_count);
	for (uint32_t i = 0; i < attributes.header_count; i++)
		to = put_bytes(put_bytes(to, attributes.headers[i].name), attributes.headers[i].value);
	packer->latest_ms = time_ms > packer->latest_ms ? time_ms : packer->latest_ms;
	packer->last_offset = record->offset;
	packer->count++;
	packer->size = (size_t)(to - packer->data);
	return 0;
}

void batch_close(struct batch_packer *packer)
{
	if (packer->count == 0)
		return;
	unsigned char *const head = packer->data + packer->begin;
	const size_t size = packer->size - packer->begin;
	schema_store(head + AT_OFFSET, 8, (int64_t)packer->first_offset);
	schema_store(head + AT_LENGTH, 4, (int64_t)size - AT_LEADER_EPOCH);
	schema_store(head + AT_LEADER_EPOCH, 4, -1);
	head[AT_MAGIC] = MAGIC;
	schema_store(head + AT_FLAGS, 2, packer->append_time ? APPEND_TIME : 0);
	schema_store(head + AT_LAST_DELTA, 4, (int64_t)(packer->last_offset - packer->first_offset));
	schema_store(head + AT_FIRST_TIME, 8, packer->first_ms);
	schema_store(head + AT_LATEST_TIME, 8, packer->latest_ms);
	memset(head + AT_PRODUCER, 0xff, AT_COUNT - AT_PRODUCER);
	schema_store(head + AT_COUNT, 4, packer->count);
	schema_store(head + BATCH_CHECKSUM_AT, 4, batch_checksum(head, size));
	packer->count = 0;
}
