/* How much space compaction would free in a log that is full. Sizes alone cannot tell a queue of unique jobs from
 * the history of one key, so the leader reads the log: one log at a time, and a little in each turn of the event loop.
 *
 *   IDLE --> NOTING_LOG --> NOTING_KEPT --> COUNTING --> FREEING --> IDLE
 *
 * It notes each key's last offset, and then adds up the replaced records in order. The result is three cuts, in the
 * log's plan (struct catalog_estimate). Keys that do not fit in the table count as never replaced. */
#ifndef CLOG_CLUSTER_KEYS_ESTIMATE_H
#define CLOG_CLUSTER_KEYS_ESTIMATE_H

#include "cluster/keys/table.h"
#include "cluster/machine/catalog.h"

struct cluster;

#define ESTIMATE_TABLE_SIZE_MAX (64U << 20) /* the most memory for an estimate's table of keys */
#define ESTIMATE_NONE UINT64_MAX            /* in place of an offset: no compaction would free that much */

/* How many bytes a compaction must free for each of the three offsets in struct catalog_estimate. None is 0. */
struct estimate_goal {
	uint64_t useful, least, ample;
	uint64_t lag; /* `least` and `ample` never overtake a reader that lags by at most this many bytes */
	bool on_disk; /* count a record's attributes and PLAN_RECORD_WEIGHT too, not just its value */
};

/* The leader's running estimate of how much space compacting a log would free. All zeros at first. */
struct estimate {
	enum { ESTIMATE_IDLE, ESTIMATE_NOTING_LOG, ESTIMATE_NOTING_KEPT, ESTIMATE_COUNTING, ESTIMATE_FREEING } state;
	bool reading;
	struct service_read read;
	uint64_t term, begun_ms;
	struct service_log log; /* the log's state when the estimate began */
	struct estimate_goal goal;
	struct table table;
	bool incomplete;      /* a key did not fit in the table, or a record could not be read */
	uint64_t offset, end; /* the range of offsets that the current state has yet to read */
	uint64_t lag;         /* the bytes from the record being counted to the log's end */
	uint64_t freed;
	struct catalog_estimate result;
};

/* Starts estimating how much space compacting a log would free, unless an estimate is running. The result goes to
 * plan_take_estimate. There is none if the leader or the log's first offset changes meanwhile. */
void estimate_begin(struct cluster *cluster, const struct service_log *log, const struct estimate_goal *goal);
/* Does one short step of the running estimate, if there is one. Call it in each turn of the event loop. */
void estimate_turn(struct cluster *cluster);
void estimate_finish(struct cluster *cluster);

#endif
