/* Encodes producers, little-endian (docs/internals/formats.md): their session rows in frames, and their table. The
 * table has a head, then the rows, least recently used first, each followed by its results. */
#include "cluster/machine/producers.h"

#include "cluster/machine/input.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <string.h>

/* Set in both numbers of a session row to mark it as a producer's. No session's id has this bit, nor does the sequence
 * of a dead letter (CATALOG_ASIDE). */
#define MARK ((uint64_t)1 << 63)

struct head {
	uint64_t last_id, dropped, count;
};

struct row {
	uint64_t id;
	uint32_t log, epoch, known, count;
	uint32_t sequence; /* the first result's sequence number */
} __attribute__((packed));

struct result {
	uint64_t offset;
	uint32_t count;
} __attribute__((packed));

static_assert(sizeof(struct head) +
                              PRODUCERS_MAX * (sizeof(struct row) + SERVICE_PRODUCER_BATCHES * sizeof(struct result)) ==
                      PRODUCERS_SIZE_MAX,
              "no gaps");

struct log_session producers_to_session(const struct service_producer *producer, uint32_t count)
{
	return (struct log_session){MARK | producer->id, MARK | (uint64_t)producer->epoch << 32 | producer->sequence,
	                            count};
}

bool producers_of_session(const struct log_session *row, struct service_producer *producer)
{
	*producer = (struct service_producer){row->session & INT64_MAX, row->sequence >> 32 & INT16_MAX,
	                                      row->sequence & INT32_MAX};
	const struct log_session again = producers_to_session(producer, row->count);
	return producer->id != 0 && again.session == row->session && again.sequence == row->sequence;
}

size_t producers_encode(const struct producers *table, unsigned char *data)
{
	const struct head head = {htole64(table->last_id), htole64(table->dropped), htole64(table->count)};
	unsigned char *at = mempcpy(data, &head, sizeof head);
	const struct producers_row *from = table->rows;
	for (uint32_t i = 0; i < table->count; i++) {
		from = &table->rows[from->newer];
		const struct row row = {htole64(from->id),    htole32(from->log),   htole32(from->epoch),
		                        htole32(from->known), htole32(from->count), htole32(from->results[0].sequence)};
		at = mempcpy(at, &row, sizeof row);
		for (uint32_t k = 0; k < from->count; k++) {
			const struct result result = {htole64(from->results[k].offset),
			                              htole32(from->results[k].count)};
			at = mempcpy(at, &result, sizeof result);
		}
	}
	return (size_t)(at - data);
}

static bool take_results(struct input *input, struct producers_row *row, uint32_t sequence)
{
	for (struct producers_result *to = row->results; to < row->results + row->count; to++) {
		struct result result;
		if (!input_take(input, &result, sizeof result))
			return false;
		*to = (struct producers_result){le64toh(result.offset), sequence, le32toh(result.count)};
		if (to->offset >= LOG_RUN_VOID || to->count == 0 || to->count > SERVICE_BATCH_COUNT_MAX)
			return false;
		sequence = (sequence + to->count) & INT32_MAX;
	}
	return true;
}

static bool take_row(struct input *input, struct producers *table)
{
	struct row row;
	if (!input_take(input, &row, sizeof row) || le32toh(row.epoch) > INT16_MAX ||
	    le32toh(row.sequence) > INT32_MAX || row.count == 0 || le32toh(row.count) > SERVICE_PRODUCER_BATCHES)
		return false;
	struct producers_row to = {.id = le64toh(row.id),
	                           .log = le32toh(row.log),
	                           .epoch = (uint16_t)le32toh(row.epoch),
	                           .count = (uint16_t)le32toh(row.count),
	                           .known = le32toh(row.known)};
	if (to.id == 0 || to.id > INT64_MAX || to.known > INT32_MAX || producers_find(table, to.id, to.log) != NULL ||
	    !take_results(input, &to, le32toh(row.sequence)))
		return false;
	producers_put(table, &to);
	return true;
}

int producers_decode(struct producers *table, const void *data, size_t size)
{
	struct input input = {data, size};
	struct head head;
	if (!input_take(&input, &head, sizeof head))
		return -EBADMSG;
	const uint64_t count = le64toh(head.count);
	table->last_id = le64toh(head.last_id);
	table->dropped = le64toh(head.dropped);
	if (count > PRODUCERS_MAX || table->last_id > INT64_MAX || table->dropped > table->last_id)
		return -EBADMSG;
	if (producers_reserve(table, (uint32_t)count) != 0)
		return -ENOMEM;
	while (table->count < count)
		if (!take_row(&input, table))
			return -EBADMSG;
	return producers_active(table) ? (int)(size - input.left) : -EBADMSG;
}
