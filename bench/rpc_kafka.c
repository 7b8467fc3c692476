/* Kafka's protocol, on the topic `log` with one partition or on `many` with link->outstanding.
 *
 * An idempotent producer has five requests of 8,192 records in flight. With many partitions a request has batches of
 * 128 records, about the 16 KiB of Java's client, for the next 64 of them. A consumer has one Fetch for all partitions
 * in flight. */
#include "bench/rpc.h"

#include <isa-l/crc.h>
#include <stdlib.h>
#include <string.h>

#define IN_FLIGHT 5u
#define REQUEST_RECORDS 8192u
#define BATCH_RECORDS 128u
#define PARTITIONS_MAX 10000u
#define BUFFER_SIZE (32u << 20)
enum { PRODUCE = 0, FETCH = 1, INIT_PRODUCER_ID = 22 };

/* Of the one connection. */
static unsigned char request[BUFFER_SIZE], answer[BUFFER_SIZE], records[BUFFER_SIZE];
static size_t answer_size, records_size;
static uint64_t producer, begin_ns[IN_FLIGHT], asked, answered, batches;
static uint64_t places[PARTITIONS_MAX]; /* each partition's next sequence or offset */

static unsigned char *put(unsigned char *at, size_t size, uint64_t value)
{
	for (size_t i = 0; i < size; i++)
		at[i] = (unsigned char)(value >> 8 * (size - 1 - i));
	return at + size;
}

static uint64_t load(const unsigned char *at, size_t size)
{
	uint64_t value = 0;
	for (size_t i = 0; i < size; i++)
		value = value << 8 | at[i];
	return value;
}

static unsigned char *put_varint(unsigned char *at, uint64_t value)
{
	for (value *= 2; value >= 0x80; value >>= 7)
		*at++ = (unsigned char)(value | 0x80);
	*at++ = (unsigned char)value;
	return at;
}

static unsigned char *put_header(unsigned key, unsigned version)
{
	return put(put(put(put(request + 4, 2, key), 2, version), 4, asked), 2, 0);
}

static unsigned char *put_topic(unsigned char *at, const struct link *link, unsigned partitions)
{
	const char *name = link->outstanding == 1 ? "log" : "many";
	return put(mempcpy(put(put(at, 4, 1), 2, strlen(name)), name, strlen(name)), 4, partitions);
}

static void send_request(struct link *link, const unsigned char *end)
{
	put(request, 4, (uint64_t)(end - request) - 4);
	begin_ns[asked++ % IN_FLIGHT] = times_now_ns();
	channel_write(link->channel, request, (size_t)(end - request));
}

/* Calls take with the body of each answer that is complete. */
static void take_answers(struct link *link, const unsigned char *data, size_t size,
                         void (*take)(struct link *link, const unsigned char *body))
{
	if (size > sizeof answer - answer_size)
		run_fail("an answer is too large");
	memcpy(answer + answer_size, data, size);
	answer_size += size;
	for (size_t whole; answer_size >= 4 && answer_size >= (whole = 4 + load(answer, 4));) {
		take(link, answer + 8);
		answered++;
		answer_size -= whole;
		memmove(answer, answer + whole, answer_size);
	}
}

/* Moves to the first partition of an answer's one topic. */
static const unsigned char *skip_topic(const unsigned char *at, uint64_t *partitions)
{
	at += 6 + load(at + 4, 2);
	*partitions = load(at, 4);
	return at + 4;
}

static void check(const unsigned char *error)
{
	if (load(error, 2) != 0)
		run_fail("Kafka's error %u", (unsigned)load(error, 2));
}

static enum after closed(struct link *link)
{
	return AFTER_FAIL;
}

/* ---- Producing ---- */

static unsigned batch_records(const struct link *link)
{
	return link->outstanding < REQUEST_RECORDS / BATCH_RECORDS ? REQUEST_RECORDS : BATCH_RECORDS;
}

static unsigned char *put_batch(unsigned char *at, unsigned partition, unsigned count)
{
	const uint64_t time_ms = 1700000000000;
	at = put(put(at, 4, partition), 4, 61 + records_size);
	unsigned char *const checked = put(put(put(put(at, 8, 0), 4, 49 + records_size), 4, UINT32_MAX), 1, 2) + 4;
	at = put(put(put(put(checked, 2, 0), 4, count - 1), 8, time_ms), 8, time_ms);
	at = put(put(put(put(at, 8, producer), 2, 0), 4, places[partition] & INT32_MAX), 4, count);
	at = mempcpy(at, records, records_size);
	put(checked - 4, 4, ~crc32_iscsi(checked, (int)(at - checked), UINT32_MAX));
	places[partition] += count;
	return at;
}

static void produce(struct link *link)
{
	const unsigned count = batch_records(link);
	unsigned char *at = put(put(put(put_header(PRODUCE, 3), 2, UINT16_MAX), 2, UINT16_MAX), 4, 30000);
	at = put_topic(at, link, REQUEST_RECORDS / count);
	for (unsigned i = 0; i < REQUEST_RECORDS / count; i++)
		at = put_batch(at, (unsigned)(batches++ % link->outstanding), count);
	send_request(link, at);
}

static void start_producer(struct link *link)
{
	for (unsigned i = 0; i < IN_FLIGHT; i++)
		produce(link);
}

static void open_producer(struct link *link)
{
	const size_t size = link->run->record_size;
	unsigned char *at = records, head[24] = {0};
	if (link->run->link_count > 1 || link->outstanding > PARTITIONS_MAX || size > 1024)
		run_fail("Kafka gets one connection, at most 10,000 partitions, and records of at most 1 KiB");
	for (unsigned i = 0; i < batch_records(link); i++) {
		unsigned char *end = put_varint(put(put_varint(head + 2, i), 1, 1), size); /* the 1 is a null key */
		at = mempcpy(put_varint(at, (size_t)(end - head) + size + 1), head, (size_t)(end - head));
		at = put((unsigned char *)memset(at, 'x', size) + size, 1, 0);
	}
	records_size = (size_t)(at - records);
	send_request(link, put(put(put_header(INIT_PRODUCER_ID, 0), 2, UINT16_MAX), 4, 0));
}

static void take_produced(struct link *link, const unsigned char *at)
{
	uint64_t partitions;
	if (producer == 0) {
		check(at + 4);
		producer = load(at + 6, 8);
		run_ready(link);
		return;
	}
	for (at = skip_topic(at, &partitions); partitions > 0; partitions--, at += 22)
		check(at + 4);
	run_count(link->run, REQUEST_RECORDS, begin_ns[answered % IN_FLIGHT], times_now_ns());
	produce(link);
}

static void bytes_producer(struct link *link, const unsigned char *data, size_t size)
{
	take_answers(link, data, size, take_produced);
}

const struct protocol kafka_producer = {
	.open = open_producer, .start = start_producer, .bytes = bytes_producer, .closed = closed};

/* ---- Consuming ---- */

/* With the usual limits: 50 MiB, and 1 MiB for a partition. */
static void fetch(struct link *link)
{
	unsigned char *at = put(put(put(put(put(put_header(FETCH, 4), 4, UINT32_MAX), 4, 500), 4, 1), 4, 50 << 20), 1,
	                        0);
	at = put_topic(at, link, link->outstanding);
	for (unsigned i = 0; i < link->outstanding && i < PARTITIONS_MAX; i++)
		at = put(put(put(at, 4, i), 8, places[i]), 4, 1 << 20);
	send_request(link, at);
}

static void take_fetched(struct link *link, const unsigned char *at)
{
	uint64_t partitions, count = 0;
	for (at = skip_topic(at + 4, &partitions); partitions > 0; partitions--) {
		const uint64_t partition = load(at, 4) % PARTITIONS_MAX;
		const unsigned char *const end = at + 30 + load(at + 26, 4);
		check(at + 4);
		for (at += 30; at < end; at += 12 + load(at + 8, 4)) {
			places[partition] += load(at + 57, 4);
			count += load(at + 57, 4);
		}
	}
	if (count == 0)
		run_fail("the topic has too few records");
	run_count(link->run, count, 0, times_now_ns());
	fetch(link);
}

static void bytes_consumer(struct link *link, const unsigned char *data, size_t size)
{
	take_answers(link, data, size, take_fetched);
}

const struct protocol kafka_consumer = {
	.counts = true, .open = run_ready, .start = fetch, .bytes = bytes_consumer, .closed = closed};
