/* The table of idempotent producers (service/append.h), a part of the machine: a row for each producer and log, with
 * the results of its last batches.
 *
 * The leader judges each batch by this table, and the entry has the verdict: a batch that is not to be appended has a
 * void run. Members only note the batches whose runs are not void, so a table never refuses a well-formed entry.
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
#else                        /* In a simulation (mutant.h) rows are evicted, too. */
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
	uint16_t count;              /* results, at least 1 */
	uint32_t known;              /* so many records before the next sequence are known to be appended */
	uint32_t older, newer, next; /* places of rows: by use, and in a bucket or among the free ones */
	struct producers_result results[SERVICE_PRODUCER_BATCHES]; /* oldest first, without gaps */
};

/* All zeros at first. Its memory grows with its rows. */
struct producers {
	struct producers_row *rows; /* from 1; rows[0] is both ends of the ring by use */
	uint32_t *buckets;
	uint32_t count, capacity, free;
	uint64_t last_id; /* that was issued */
	uint64_t dropped; /* no issued id above this one has ever lost a row */
	uint64_t highest; /* no row has a higher id. Not encoded */
};

/* A batch of a producer. */
struct producers_batch {
	struct service_producer producer;
	uint32_t log, count;
};

static inline bool producers_active(const struct producers *table)
{
	return table->count > 0 || table->last_id != 0;
}

void producers_finish(struct producers *table);
/* Makes room for that many rows in all. -ENOMEM. */
int producers_reserve(struct producers *table, uint32_t count);
/* NULL when there is none. Valid until the table changes. */
const struct producers_row *producers_find(const struct producers *table, uint64_t id, uint32_t log);
/* Adds or replaces a row, as the most recently used. If all reserved room is taken, the least recently used row
 * goes. */
void producers_put(struct producers *table, const struct producers_row *row);
/* Drops the rows of a log; drops all rows, and keeps their memory. */
void producers_remove_log(struct producers *table, uint32_t log);
void producers_clear(struct producers *table);

/* The id to issue next, by the time of day and a random number; 0 if none is left. */
uint64_t producers_free_id(const struct producers *table, uint64_t time_ns, uint64_t random);
/* Whether an entry may issue the id; and what that entry does. */
bool producers_can_issue(const struct producers *table, uint64_t id);
void producers_issue(struct producers *table, uint64_t id);

#define PRODUCERS_NEW 1
/* Judges a batch by its row, which is NULL if there is none. PRODUCERS_NEW: it is to be appended. 0: it was, at
 * *offset. Else -EALREADY, -EILSEQ, -EKEYREVOKED or -ENOKEY, as for service_append. */
int producers_judge(const struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t *offset);
/* Puts into the table what a row, or NULL, becomes when a batch is appended at the offset. The row may be another
 * table's. */
void producers_note(struct producers *table, const struct producers_row *row, const struct producers_batch *batch,
                    uint64_t offset);

/* ---- producers_code.c ---- */

/* The session row that stands for a batch in a frame. */
struct log_session producers_to_session(const struct service_producer *producer, uint32_t count);
/* Whether a session row is a producer's, and which. */
bool producers_of_session(const struct log_session *row, struct service_producer *producer);

#define PRODUCERS_SIZE_MAX (24u + PRODUCERS_MAX * (28u + SERVICE_PRODUCER_BATCHES * 12u)) /* bytes, encoded */

/* Returns the size. */
size_t producers_encode(const struct producers *table, unsigned char *data);
/* Decodes the table that the bytes begin with into an empty one, which the caller finishes also after an error. Returns
 * its size, -EBADMSG or -ENOMEM. */
int producers_decode(struct producers *table, const void *data, size_t size);

#endif
