/* Receipts, and the leader's table of them. A receipt says at which offset an append with an id was stored.
 *
 * Receipts leave the table in the order in which they came, so it is a queue with an index. They are numbered in that
 * order. A bucket of the index names its newest receipt, and each receipt links to the one before it in its bucket. A
 * link below the queue's front is simply not followed. So dropping receipts never touches the index, and the index
 * never grows: no step takes long enough to hold up the loop. */
#ifndef CLOG_CLUSTER_APPEND_RECEIPTS_H
#define CLOG_CLUSTER_APPEND_RECEIPTS_H

#include "base/pool/pool.h"
#include "service/service.h"

#define RECEIPT_SIZE 32U /* bytes of an encoded receipt (docs/internals/formats.md) */

struct receipt {
	uint64_t digest[2]; /* of the log's id, the principal, the id and the records */
	uint64_t offset;    /* of the first record */
	uint32_t caller;    /* service_id.caller; never 0 */
	uint32_t principal; /* a hash of its name, for its share of the table. The lowest bit is pool_user.owner */
};

/* Makes the receipt of an append, but for its offset. The digest is a format: every version must get the same. */
struct receipt receipt_make(const struct service_append *append, const struct service_batch *records);
/* The field `principal` for a name, and the id of its user in the table's pool. */
uint32_t receipt_principal(const char *name, bool is_owner);
uint64_t receipt_user(uint32_t principal);
void receipt_encode(const struct receipt *receipt, void *to);
struct receipt receipt_decode(const void *from);

#define RECEIPTS_CAPACITY (1U << 23) /* SERVICE_IDS_MAX and the reserves */

struct receipts_index;

/* A zeroed table is empty, and has no memory. */
struct receipts {
	uint64_t first, end; /* the numbers of the oldest receipt, and of the next one */
	struct pool pool;    /* counts each principal's receipts; its limit is lower if memory is small */
	size_t memory_limit; /* for which that was set */
	struct receipts_index *index;
};

/* Empties the table, frees its memory, and sets the number of the next receipt. */
void receipts_reset(struct receipts *table, uint64_t first);
/* The newest receipt with this one's digest, or NULL. It is valid until the table changes. */
const struct receipt *receipts_find(const struct receipts *table, const struct receipt *receipt);
/* Adjusts the table's limit if that on memory has changed. */
void receipts_follow_ceiling(struct receipts *table);
/* Returns 0 if the table has room for another receipt of this one's principal, else -ETOOMANYREFS. */
int receipts_admit(const struct receipts *table, const struct receipt *receipt);
/* Whether the ceiling has room for the table with so many more receipts. */
bool receipts_fit(const struct receipts *table, uint64_t more);
/* Adds a receipt, whatever its principal holds. -ENOMEM; -ETOOMANYREFS at twice RECEIPTS_CAPACITY. */
int receipts_add(struct receipts *table, const struct receipt *receipt);
/* Takes back the receipts from that number on. */
void receipts_cut(struct receipts *table, uint64_t end);
/* Drops the receipts below that number, which must not be above the table's end. */
void receipts_drop(struct receipts *table, uint64_t first);

#endif
