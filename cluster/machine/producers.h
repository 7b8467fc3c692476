/* The table of idempotent producers (service/append.h), a part of the machine: a row for each producer and log, with
 * the results of its last batches.
 *
 * The leader checks each batch against this table, and the entry records the result: a batch that must not be appended
 * has a void run (LOG_RUN_VOID). Members only record the batches whose runs are not void, so a table never refuses a
 * well-formed entry.
 *
 * A batch with a sequence above 0 and no row gets EILSEQ if its producer cannot have lost a row, since it has then
 * overtaken the first batch; otherwise ENOKEY. A frame of only void runs is dropped, and a majority confirms the
 * term instead. A member forwards one frame of producers at a time, so no batch overtakes another. A new id is the
 * time of day or the last id, whichever is higher, plus a random step, and ids that were never issued are accepted:
 * a recovery or a restore loses the last ids, while their clients may still run. */
#ifndef CLOG_CLUSTER_MACHINE_PRODUCERS_H
#define CLOG_CLUSTER_MACHINE_PRODUCERS_H

#include "log/views.h"
#include "service/service.h"

#define PRODUCERS_LEVEL 3u
#ifndef CLOG_SIMULATED
#define PRODUCERS_MAX 16384u /* rows; one more evicts the least recently used */
#else                        /* A small limit, so that simulations (mutant.h) also evict rows. */
#define PRODUCERS_MAX 16u
#endif

struct producers_result {
	uint64_t offset;
	uint32_t sequence, count;
};

struct producers_row {
	uint64_t id;
	uint32_t log;
	uint16_t epoch;
	uint16_t count;              /* entries in `results`; at least 1 */
	uint32_t known;              /* this many records before the next sequence number are known to be appended */
	uint32_t older, newer, next; /* row indexes: the LRU list, and the hash chain or free list */
	struct producers_result results[SERVICE_PRODUCER_BATCHES]; /* the last batches: oldest first, without gaps */
};

/* A zeroed struct is an empty table. It grows as rows are added. */
struct producers {
	struct producers_row *rows; /* rows start at index 1; rows[0] is the head of the circular LRU list */
	uint32_t *buckets;
	uint32_t count, capacity, free;
	uint64_t last_id; /* the last producer id that was issued */
	uint64_t dropped; /* no issued id above this one has ever lost a row */
	uint64_t highest; /* an upper bound of the rows' ids; not encoded */
};

/* A batch of `count` records that an idempotent producer sends to a log. */
struct producers_batch {
	struct service_producer producer;
	uint32_t log, count;
};

static inline bool producers_active(const struct producers *table)
{
	return table->count > 0 || table->last_id != 0;
}

void producers_finish(struct producers *table);
/* Grows the table to hold `count` rows in total. Fails with -ENOMEM. */
int producers_reserve(struct producers *table, uint32_t count);
/* Finds the row of a producer and log, or returns NULL. The row is valid until the table changes. */
const struct producers_row *producers_find(const struct producers *table, uint64_t id, uint32_t log);
/* Adds or replaces a row, as the most recently used. If the table is at its capacity, this evicts the least recently
 * used row. */
void producers_put(struct producers *table, const struct producers_row *row);
/* producers_remove_log drops one log's rows. producers_clear drops all rows, but keeps their memory. */
void producers_remove_log(struct producers *table, uint32_t log);
void producers_clear(struct producers *table);

/* Computes the next producer id from the wall clock and a random number; 0 if no id is left. */
uint64_t producers_free_id(const struct producers *table, uint64_t time_ns, uint64_t random);
/* Validate and apply an entry that issues the producer id `id`. */
bool producers_can_issue(const struct producers *table, uint64_t id);
void producers_issue(struct producers *table, uint64_t id);

#define PRODUCERS_NEW 1
/* Checks a batch against its producer's row, which may be NULL. Returns PRODUCERS_NEW if it must be appended, or 0 if
 * it is a duplicate of the batch at *offset. Otherwise -EALREADY, -EILSEQ, -EKEYREVOKED or -ENOKEY, as
 * service_append. */
int producers_judge(const struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t *offset);
/* Records that a batch was appended at `offset`. `row` is the producer's previous row or NULL, and may belong to
 * another table. */
void producers_note(struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t offset);

/* ---- producers_code.c ---- */

/* Encodes a producer's batch as a session row for a frame. */
struct log_session producers_to_session(const struct service_producer *producer, uint32_t count);
/* Returns whether a frame's session row belongs to a producer, and if so decodes that producer. */
bool producers_of_session(const struct log_session *row, struct service_producer *producer);

#define PRODUCERS_SIZE_MAX (24u + PRODUCERS_MAX * (28u + SERVICE_PRODUCER_BATCHES * 12u)) /* encoded bytes */

/* Encodes the table, and returns the size. */
size_t producers_encode(const struct producers *table, unsigned char *data);
/* Decodes a table from the start of `data` into an empty one, which the caller finishes even after an error. Returns
 * the bytes used, -EBADMSG or -ENOMEM. */
int producers_decode(struct producers *table, const void *data, size_t size);

#endif
