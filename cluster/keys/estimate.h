/* How much room a pass would make, for a log that refuses appends. Sizes alone cannot tell a queue of unique jobs from
 * the history of one key, so the leader reads the log: one log at a time, and a little in each turn of the event loop.
 *
 *   IDLE --> NOTING_LOG --> NOTING_KEPT --> COUNTING --> IDLE
 *
 * It notes each key's last offset, and then adds up the replaced records in order. The result is three cuts, in the
 * log's plan (struct catalog_estimate). Keys that the table has no room for count as never replaced. */
#ifndef CLOG_CLUSTER_KEYS_ESTIMATE_H
#define CLOG_CLUSTER_KEYS_ESTIMATE_H

#include "cluster/keys/table.h"
#include "cluster/machine/catalog.h"

struct cluster;

#define ESTIMATE_TABLE_SIZE_MAX (64U << 20) /* bytes of memory */
#define ESTIMATE_NONE UINT64_MAX            /* as a cut: none frees that much */

/* Bytes to free, for each cut of struct catalog_estimate. None is 0. */
struct estimate_goal {
	uint64_t useful, least, ample;
	uint64_t lag; /* the last two cuts spare every reader that lags by no more bytes of values */
	bool on_disk; /* a record counts with its attributes and PLAN_RECORD_WEIGHT, not just its value */
};

/* All zeros at first. */
struct estimate {
	enum { ESTIMATE_IDLE, ESTIMATE_NOTING_LOG, ESTIMATE_NOTING_KEPT, ESTIMATE_COUNTING } state;
	bool reading;
	struct service_read read;
	uint64_t term, begun_ms;
	struct service_log log; /* when it began */
	struct estimate_goal goal;
	struct table table;
	bool incomplete;      /* a key did not fit, or a record could not be read */
	uint64_t offset, end; /* what this state has left to read */
	uint64_t lag;         /* bytes of the history that are left to count */
	uint64_t freed;
	struct catalog_estimate result;
};

/* Begins an estimate of a served log, unless one is under way. It ends with plan_take_estimate, or silently if the
 * leader or the log's beginning changes. */
void estimate_begin(struct cluster *cluster, const struct service_log *log, const struct estimate_goal *goal);
/* Does the work of one turn. */
void estimate_turn(struct cluster *cluster);
void estimate_finish(struct cluster *cluster);

#endif
