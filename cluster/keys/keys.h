/* Compacted logs, and their keys (service/keys.h). machine/kept.h has the replicated state; all else is in memory.
 *
 *   plan.c      the leader decides when a log needs a pass, and how far (plan.h)
 *   estimate.c  it finds out how much room a pass would make (estimate.h)
 *   pass.c      it makes one (pass.h); sieve.c chooses the records that stay
 *   turns.c     it pauses a long pass, so that other logs get their turn
 *   newest.c    finds the newest record of each key, for a pass (newest.h)
 *   gaps.c      reads that include kept records, whose offsets have gaps
 *   index.c     each member's index of a log's keys (index.h)
 *   find.c      reads by key
 *   table.c     a sorted table of keys, for estimates and indexes (table.h) */
#ifndef CLOG_CLUSTER_KEYS_KEYS_H
#define CLOG_CLUSTER_KEYS_KEYS_H

#include "cluster/keys/estimate.h"
#include "cluster/keys/index.h"
#include "cluster/keys/pass.h"
#include "cluster/keys/plan.h"

struct keys {
	struct plans plans;
	struct estimate estimate;
	struct pass pass;
	struct pass *paused; /* a list */
	struct indexes indexes;
	LIST_HEAD(, gaps_read) gaps_reads; /* under way */
	LIST_HEAD(, find) finds;           /* likewise */
};

/* Bytes that a pass or an index reads in one turn of the event loop. */
#define KEYS_READ_SIZE (128U << 10)

/* Whether keys_look has anything to watch. */
bool keys_busy(const struct cluster *cluster);

/* The periodic work: plans passes, and updates the indexes. */
static inline void keys_look(struct cluster *cluster)
{
	plan_look(cluster);
	pass_advance(cluster, true);
	index_look(cluster);
}

/* Does the work of one turn of the event loop. */
static inline void keys_turn(struct cluster *cluster)
{
	index_turn(cluster);
	estimate_turn(cluster);
	pass_turn(cluster);
}

/* ---- gaps.c ---- */

/* A RANGE or SEEK with `kept`, of a log that has a companion. As service_read. */
int gaps_op(struct cluster *cluster, struct service_read *asked);
#define GAPS_NO_COPY UINT64_MAX
/* The same for the member's own reads. *copy is a guess, or GAPS_NO_COPY: the offset in the companion of the record
 * that is asked for. A right guess saves the search. With the answer it is the offset of the first record's copy, which
 * those of the others follow, or GAPS_NO_COPY if they came from the log itself. It is borrowed until then. */
int gaps_read(struct cluster *cluster, struct service_read *asked, uint64_t *copy, service_read_cb cb, void *arg);
void gaps_finish(struct cluster *cluster);

/* ---- find.c ---- */

/* A read by key, as service_read and service_read_end. */
int find_op(struct cluster *cluster, struct service_read *asked);
void find_end(struct service_read *asked);
void find_finish(struct cluster *cluster);

/* Frees all that struct keys holds. */
static inline void keys_finish(struct cluster *cluster)
{
	estimate_finish(cluster);
	pass_finish(cluster);
	turns_finish(cluster);
	index_finish(cluster);
	find_finish(cluster);
	gaps_finish(cluster);
}

#endif
