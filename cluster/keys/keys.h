/* Compacted logs, and their keys (service/keys.h). machine/kept.h has the replicated state; all else is in memory.
 *
 *   plan.c      the leader decides when a log needs a pass, and how far (plan.h)
 *   estimate.c  it finds out how much room a pass would make (estimate.h)
 *   pass.c      it makes one (pass.h); sieve.c chooses the records that stay
 *   turns.c     it pauses a long pass, so that other logs get their turn
 *   newest.c    finds the newest record of each key, for a pass (newest.h)
 *   guard.c     it judges appends with a condition on their keys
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

struct batch;

struct keys {
	struct plans plans;
	struct estimate estimate;
	struct pass pass;
	struct pass *paused; /* a list */
	struct indexes indexes;
	LIST_HEAD(, gaps_read) gaps_reads; /* under way */
	LIST_HEAD(, find) finds;           /* likewise */
	struct guard_slot *slots;          /* NULL until the first condition */
	uint64_t guard_epoch;
};

/* Bytes that a pass or an index reads in one turn of the event loop. */
#define KEYS_READ_SIZE (128U << 10)

/* Looks at what only time brings about. */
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

/* ---- guard.c ---- */

/* As leader: whether a record with a key of the batch may exist at or above its expected offset, among the entries or
 * the gathered batches. */
bool guard_objects(struct cluster *cluster, const struct batch *batch);
/* Notes the keys of a batch that has just been given its offsets. */
void guard_note(struct cluster *cluster, const struct batch *batch);
/* The same two for a single record that the leader appends by itself. It notes the key right after the proposal. */
bool guard_objects_to_key(struct cluster *cluster, uint32_t log, struct service_bytes key, uint64_t expected);
void guard_note_key(struct cluster *cluster, uint32_t log, struct service_bytes key);
/* What was noted may never become an entry, or be cut from the log. */
void guard_forget(struct cluster *cluster);
void guard_finish(struct cluster *cluster);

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
	guard_finish(cluster);
}

#endif
