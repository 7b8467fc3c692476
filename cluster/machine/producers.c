#include "cluster/machine/producers.h"

#include "cluster/mutant.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define FIRST_CAPACITY 16u
#define SEQUENCE_MASK 0x7fffffffu
#define KNOWN_MAX (1u << 30) /* sequence numbers wrap around: half of them count as past, the others as future */
#define ID_TIME_MAX_NS ((uint64_t)1 << 62) /* caps the time in ids, so that a wrong clock cannot use them up */
#define ID_STEP_MAX (1u << 20)

/* ---- Rows ---- */

/* The hash is seeded with the table's address, because clients choose their ids and could otherwise force collisions.
 * Nothing depends on the order of the buckets. */
static uint32_t *bucket_of(const struct producers *table, uint64_t id, uint32_t log)
{
	const uint64_t golden = 0x9e3779b97f4a7c15u;
	const uint64_t hash = (id ^ (uintptr_t)table->rows) * golden;
	return &table->buckets[(((hash ^ hash >> 32) + log) * golden >> 32) & (table->capacity - 1)];
}

static uint32_t place_of(const struct producers *table, uint64_t id, uint32_t log)
{
	uint32_t place = table->count == 0 ? 0 : *bucket_of(table, id, log);
	while (place != 0 && (table->rows[place].id != id || table->rows[place].log != log))
		place = table->rows[place].next;
	return place;
}

const struct producers_row *producers_find(const struct producers *table, uint64_t id, uint32_t log)
{
	const uint32_t place = place_of(table, id, log);
	return place == 0 ? NULL : &table->rows[place];
}

static void remove_row(struct producers *table, uint32_t place)
{
	struct producers_row *row = &table->rows[place];
	uint32_t *link = bucket_of(table, row->id, row->log);
	while (*link != place)
		link = &table->rows[*link].next;
	*link = row->next;
	table->rows[row->older].newer = row->newer;
	table->rows[row->newer].older = row->older;
	row->next = table->free;
	table->free = place;
	table->count--;
}

/* Removes a row, and records in `dropped` that its producer lost one. An id that was never issued does not count. */
static void drop_row(struct producers *table, uint32_t place)
{
	const uint64_t id = table->rows[place].id;
	if (id > table->dropped && id <= table->last_id)
		table->dropped = id;
	remove_row(table, place);
}

void producers_put(struct producers *table, const struct producers_row *row)
{
	uint32_t place = place_of(table, row->id, row->log);
	if (place != 0)
		remove_row(table, place);
	else if (table->count == table->capacity)
		drop_row(table, table->rows[0].newer);
	/* If the free list is empty, the rows in use are exactly 1 to `count`. */
	place = table->free != 0 ? table->free : table->count + 1;
	struct producers_row *to = &table->rows[place];
	uint32_t *bucket = bucket_of(table, row->id, row->log);
	table->free = table->free != 0 ? to->next : 0;
	*to = *row;
	to->next = *bucket;
	to->older = table->rows[0].older;
	to->newer = 0;
	*bucket = table->rows[0].older = table->rows[to->older].newer = place;
	table->count++;
	table->highest = MAX(table->highest, row->id);
}

int producers_reserve(struct producers *table, uint32_t count)
{
	if (count <= table->capacity)
		return 0;
	struct producers larger = {.capacity = FIRST_CAPACITY, .last_id = table->last_id, .dropped = table->dropped};
	while (larger.capacity < count)
		larger.capacity *= 2;
	larger.rows = calloc(larger.capacity + 1, sizeof *larger.rows);
	larger.buckets = calloc(larger.capacity, sizeof *larger.buckets);
	if (larger.rows == NULL || larger.buckets == NULL) {
		producers_finish(&larger);
		return -ENOMEM;
	}
	for (uint32_t place = 0; larger.count < table->count;) {
		place = table->rows[place].newer;
		producers_put(&larger, &table->rows[place]);
	}
	producers_finish(table);
	*table = larger;
	return 0;
}

void producers_finish(struct producers *table)
{
	free(table->rows);
	free(table->buckets);
	*table = (struct producers){0};
}

void producers_clear(struct producers *table)
{
	while (table->count > 0)
		remove_row(table, table->rows[0].newer);
}

void producers_remove_log(struct producers *table, uint32_t log)
{
	for (uint32_t place = table->count == 0 ? 0 : table->rows[0].newer; place != 0;
	     place = table->rows[place].newer)
		if (table->rows[place].log == log)
			drop_row(table, place);
}

/* ---- Ids ---- */

/* A recovery, a restore or a copy of the data folder can make the cluster forget ids that clients still use. The time
 * keeps new ids above those; if the clock is behind, the random step makes a clash unlikely. */
uint64_t producers_free_id(const struct producers *table, uint64_t time_ns, uint64_t random)
{
	const uint64_t id = MAX(table->last_id, MIN(time_ns, ID_TIME_MAX_NS)) + 1 + random % ID_STEP_MAX;
	return producers_can_issue(table, id) ? id : 0;
}

bool producers_can_issue(const struct producers *table, uint64_t id)
{
	return id > table->last_id && id <= INT64_MAX;
}

void producers_issue(struct producers *table, uint64_t id)
{
	/* Remove rows of a client that invented this id, so that its batches are not taken for the new producer's. */
	for (uint32_t place = id > table->highest ? 0 : table->rows[0].newer; place != 0;
	     place = table->rows[place].newer)
		if (table->rows[place].id == id)
			remove_row(table, place);
	/* Lower ids came from another cluster, such as the one this was restored from, so their rows are lost. */
	if (table->last_id == 0)
		table->dropped = id - 1;
	table->last_id = id;
}

/* ---- Batches ---- */

static uint32_t next_sequence(const struct producers_row *row)
{
	const struct producers_result *last = &row->results[row->count - 1];
	return (last->sequence + last->count) & SEQUENCE_MASK;
}

int producers_judge(const struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t *offset)
{
	const struct service_producer *producer = &batch->producer;
	const int gap = MUTANT(GAP_APPENDED) ? PRODUCERS_NEW : -EILSEQ;
	if (row == NULL && producer->sequence == 0)
		return PRODUCERS_NEW;
	/* Clients take a batch's success as the success of all batches before it. If the producer cannot have lost a
	 * row, this batch has overtaken its first one. For any other producer, only the client knows whether it has. */
	if (row == NULL && producer->id > table->dropped && producer->id <= table->last_id)
		return gap;
	if (row == NULL)
		return producer->oldest || MUTANT(FORGOTTEN_APPENDED) ? PRODUCERS_NEW : -ENOKEY;
	if (producer->epoch < row->epoch)
		return -EKEYREVOKED;
	if (producer->epoch > row->epoch)
		return producer->sequence == 0 ? PRODUCERS_NEW : gap;
	const uint32_t behind = (next_sequence(row) - producer->sequence) & SEQUENCE_MASK;
	if (behind == 0)
		return PRODUCERS_NEW;
	for (uint32_t i = 0; i < row->count; i++) {
		if (row->results[i].sequence == producer->sequence && row->results[i].count == batch->count) {
			*offset = row->results[MUTANT(DUPLICATE_GETS_LAST) ? row->count - 1u : i].offset;
			return 0;
		}
	}
	/* Clients treat -EALREADY as success, so return it only if the whole batch is known to be appended. */
	return behind <= row->known && behind >= batch->count ? -EALREADY : gap;
}

void producers_note(struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t offset)
{
	const struct service_producer *producer = &batch->producer;
	struct producers_row after = {.id = producer->id, .log = batch->log, .epoch = producer->epoch};
	if (row != NULL && row->epoch == producer->epoch && next_sequence(row) == producer->sequence) {
		after.known = row->known;
		after.count = MIN(row->count, SERVICE_PRODUCER_BATCHES - 1);
		memcpy(after.results, row->results + row->count - after.count, after.count * sizeof *row->results);
	}
	after.known = MIN(after.known + batch->count, KNOWN_MAX);
	after.results[after.count++] = (struct producers_result){offset, producer->sequence, batch->count};
	producers_put(table, &after);
}
