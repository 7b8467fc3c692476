/* Keeping no more records than a log's limits allow (expiry.c). storage/storage.h tells how the space comes back.
 *
 * The leader proposes a trim of what is past a limit, and all members trim by that entry.
 *
 * By size, at level 1, whole segments go, and the last one stays. Among many logs, a log keeps its newest records that
 * have so many bytes, and up to an eighth more.
 *
 * By age each record goes, with all before it: never sooner than the limit says, and at the latest when it is a quarter
 * older, or two seconds where that is more. The age is what the leader has seen (core/age.h), so that no clock can be
 * wrong about it. What was there when the leader started goes by the records' times once its clock has been steady
 * for CLUSTER_CLOCK_STEADY_MS (core/clock.h), or when the leader has had it for as long as the limit.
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
	struct age age;          /* of entries: its offsets are their numbers */
	uint64_t start_entry;    /* later ones came after the start */
	uint64_t told_steady_ms; /* the clock's steady_ms at the last event retention_waits */
	struct catalog_row only; /* the log of level 1 */
	uint32_t turn;           /* the place in the table of the log that is looked at next */
	uint32_t left;           /* logs that this look may still search */
	/* The search for a log's first record to keep: it lies from low to high. */
	struct log_read read; /* viewed, except at level 1 */
	bool out;
	struct service_log log;
	uint64_t low, high;
	struct control trim; /* what is known to be past so far */
	bool overdue;        /* a record is too old to wait for the rest of its part */
};

/* Whether some log has a limit. */
bool expiry_wanted(const struct cluster *cluster);
void expiry_start(struct cluster *cluster);
/* Notes how old entries are. As leader: proposes to trim what is past each log's limits. */
void expiry_look(struct cluster *cluster);
/* Whether a record of that log is past the log's limits, and the first one that readers with `keep` hold back. */
bool expiry_awaits(struct cluster *cluster, uint32_t log, const struct service_record *record);

#endif
