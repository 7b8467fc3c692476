/* Compacted logs, and their keys (service/keys.h). machine/kept.h has the replicated state; all else is in memory.
 *
 *   plan.c      the leader decides when a log needs a pass, and how far (plan.h)
 *   estimate.c  estimates how much space a pass would free (estimate.h)
 *   pass.c      runs a pass (pass.h); sieve.c chooses the records that stay
 *   turns.c     pauses a long pass, so that other logs get their turn
 *   newest.c    finds the newest record of each key, for a pass (newest.h)
 *   leftover.c  checks whether a reader keeps a replaced value readable after a pass (leftover.h)
 *   gaps.c      reads that include kept records, whose offsets have gaps
 *   index.c     each member's index of a log's keys (index.h); index_room.c counts and frees their memory
 *   find.c      reads by key
 *   table.c     a sorted table of keys, for estimates and indexes (table.h)
 *
 * A long pass pauses because a small log at its cap must not wait for a large one. A pass compares whole keys before it
 * drops a record, so no hash collision can lose a value.
 *
 * Only the leader compacts, and its entries are replicated: independent members could disagree on tombstones, and
 * revive keys. A read by key fails without a leader, unless the caller accepts a stale value, because an old record is
 * still true, but an old value is wrong. */
#ifndef CLOG_CLUSTER_KEYS_KEYS_H
#define CLOG_CLUSTER_KEYS_KEYS_H

#include "cluster/keys/estimate.h"
#include "cluster/keys/index.h"
#include "cluster/keys/leftover.h"
#include "cluster/keys/pass.h"
#include "cluster/keys/plan.h"

struct keys {
	struct plans plans;
	struct estimate estimate;
	struct pass pass;
	struct pass *paused; /* a list of compaction passes that have paused for other logs */
	struct leftover leftover;
	struct indexes indexes;
	LIST_HEAD(, gaps_read) gaps_reads; /* the pending reads of compacted logs by offset or time */
	LIST_HEAD(, find) finds;           /* the pending reads by key */
};

/* Bytes that a compaction pass or an index of keys reads in one turn of the event loop. */
#define KEYS_READ_SIZE (128U << 10)

/* Whether the periodic check keys_look has to run. */
bool keys_busy(const struct cluster *cluster);

/* The periodic check: plans compaction passes, and updates the indexes of keys. */
static inline void keys_look(struct cluster *cluster)
{
	plan_look(cluster);
	pass_advance(cluster, true);
	index_look(cluster);
}

/* Does one short step of indexing, estimating, compacting and checking. Call it in each turn of the event loop. */
static inline void keys_turn(struct cluster *cluster)
{
	index_turn(cluster);
	estimate_turn(cluster);
	pass_turn(cluster);
	leftover_turn(cluster);
}

/* ---- gaps.c ---- */

#define GAPS_NO_COPY UINT64_MAX
/* A SERVICE_RANGE or SERVICE_SEEK that includes the records that compaction has kept. Returns as service_read.
 * `copy` is NULL, or a hint that saves a search: the likely offset of the wanted record in the hidden log of kept
 * records, or GAPS_NO_COPY. It must stay valid until the answer, which sets it to the first record's offset there (the
 * others follow it), or to GAPS_NO_COPY if they came from the log itself. */
int gaps_read(struct cluster *cluster, struct service_read *asked, uint64_t *copy, service_read_cb cb, void *arg);
void gaps_finish(struct cluster *cluster);

/* ---- find.c ---- */

/* Begin and end a read by key, as service_read and service_read_end do. */
int find_op(struct cluster *cluster, struct service_read *asked);
void find_end(struct service_read *asked);
void find_finish(struct cluster *cluster);

/* Frees the memory of all compaction passes, indexes and pending reads. */
static inline void keys_finish(struct cluster *cluster)
{
	estimate_finish(cluster);
	pass_finish(cluster);
	turns_finish(cluster);
	index_finish(cluster);
	find_finish(cluster);
	gaps_finish(cluster);
	leftover_finish(cluster);
}

#endif
