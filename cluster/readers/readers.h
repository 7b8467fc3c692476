/* Named readers in a member. machine/readers.h has their replicated rows, and queue/ their workers.
 *   hold.c       this member's processes that hold a reader or wait for it, in a table (claims.h)
 *   lease.c      as leader: who gets a reader, and for how long (lease.h)
 *   stranded.c   consumers at a member that is behind on a full disk (stranded.h)
 *   groups.c     the readers of consumer groups (groups.h)
 *   redrive.c    sends dead letters back to their log (redrive.h)
 *   skipped.c    reports the records that trims take from readers */
#ifndef CLOG_CLUSTER_READERS_READERS_H
#define CLOG_CLUSTER_READERS_READERS_H

#include "cluster/readers/groups.h"
#include "cluster/readers/lease.h"
#include "cluster/readers/redrive.h"

struct reading {
	struct holds holds;
	struct lease lease;
	struct groups groups;
	struct redrive redrive;
	uint64_t skipped_ms; /* when to next check for skipped records that no event has reported; 0: never */
};

/* ---- skipped.c ---- */

/* Counts and reports the unread records that the last applied command has trimmed away from readers. */
void skipped_follow(struct cluster *cluster);
/* Whether some skipped records are not reported yet. */
bool skipped_busy(const struct cluster *cluster);
/* Emits events for the readers with unreported skipped records, within the rate limits. */
void skipped_look(struct cluster *cluster);

#endif
