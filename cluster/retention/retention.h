/* Retention: trims logs to their limits of size and age (expiry.c). storage/storage.h says how the space comes back,
 * and excess.h reports the readers that keep records past these limits.
 *
 * The leader proposes a trim of the records that are past a limit, and all members trim by that entry.
 *
 * By size: a log keeps its newest records up to the limit, and up to an eighth more. A cluster at level 1 drops whole
 * segments instead, but never the last one.
 *
 * By age: a record is trimmed, with all before it, never early, and late by at most a quarter of the limit or two
 * seconds, whichever is more. The leader measures ages with its monotonic clock (core/age.h). Records from before its
 * start are judged by their timestamps once its wall clock has been steady for CLUSTER_CLOCK_STEADY_MS (core/clock.h).
 * In any case they are trimmed when the leader has had them for as long as the limit.
 *
 * Under whole_parts a trim stops at the beginning of a part. Parts also end by the records' times (logs/border.c), so
 * a record may get twice as old as the limit. Where a wrong clock has given the times, the first part is cut once it
 * is four times as old. */
#ifndef CLOG_CLUSTER_RETENTION_RETENTION_H
#define CLOG_CLUSTER_RETENTION_RETENTION_H

#include "cluster/core/age.h"
#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"

struct cluster;

struct expiry {
	struct age age;          /* when this member applied its entries, by their numbers */
	uint64_t start_entry;    /* the last entry that was applied when the member started */
	uint64_t told_steady_ms; /* the clock's steady_ms when the event retention_waits was last emitted */
	struct catalog_row only; /* stands in for the only log's row while the cluster is at level 1 */
	uint32_t turn;           /* the index in the catalog of the next log to check */
	uint32_t left;           /* how many more logs may be searched in this tick */
	/* The running bisection for a log's first record to keep, which lies from `low` to `high`. */
	struct log_read read; /* reads the log's own view, except at level 1 */
	bool out;
	struct service_log log;
	uint64_t low, high;
	struct control trim; /* a trim of the records that are so far known to be past the limit */
	bool overdue;        /* a record is so old that the trim must not wait for its whole part */
	bool late;           /* but the next one seems young only because this member has applied it late */
};

/* Whether some log has a retention by size or age. */
bool expiry_wanted(const struct cluster *cluster);
void expiry_start(struct cluster *cluster);
/* The periodic check: notes the age of entries, and as leader proposes to trim each log to its limits. */
void expiry_look(struct cluster *cluster);
/* Whether retention waits for just this record: it is past the limits, and the first that a `keep` reader needs. */
bool expiry_awaits(struct cluster *cluster, uint32_t log, const struct service_record *record);

#endif
