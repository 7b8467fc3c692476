/* Detects a duplicate: another process that runs as this member, on a copy of the data folder. The other members admit
 * the one that came first, and tell both (greet.c).
 *
 * The refused process *shuts itself out* until it is restarted: if it took over whenever the first one pauses, each
 * would acknowledge entries that the other lacks.
 *
 * But a refusal may also be caused by this member's own previous run, whose last bytes are still arriving. While the
 * other process is not known to live (challenge.c), this one is only *contested*: it waits, for however long, and dials
 * again. An older member reports a duplicate without that knowledge. So only a known copy at another address gives up
 * at the first report. Any other process does so when the reports last longer than it takes to notice a silent
 * connection. */
#ifndef CLOG_CLUSTER_MEMBERS_TWIN_H
#define CLOG_CLUSTER_MEMBERS_TWIN_H

#include "service/service.h"

struct cluster;

#define TWIN_OUTLIVED_MS 3000u /* refusals for this long shut a process out; exceeds TRANSPORT_TWIN_MS */

struct twin_seen {
	uint64_t heard_ms, told_ms;            /* when a peer last reported the duplicate, and an event last did */
	uint64_t first_refused_ms, refused_ms; /* the first and the last in the latest series of refusals */
	bool shut_out;                         /* this process is the duplicate, and ignores the cluster */
	char address[SERVICE_ADDRESS_SIZE];
	uint64_t contested_ms;             /* when a peer last made this process wait */
	char waits_for[SERVICE_NAME_SIZE]; /* that peer; empty once it has admitted this process */
};

/* Handles a peer's report that it has refused a duplicate of this member, which listens at `address`. */
void twin_told(struct cluster *cluster, const char *address, size_t size);
/* Handles a peer's refusal of this process as a duplicate of the one at `address`. May shut this process out. */
void twin_refused(struct cluster *cluster, const char *address);
/* Handles the news that the peer `name` makes this process wait, or has stopped doing so. */
void twin_contested(struct cluster *cluster, const char *name, bool waits);
/* The name of a peer that makes this process wait, or NULL. */
const char *twin_waits_for(const struct cluster *cluster);
/* The address of the process that also claims to be this member. Empty if none was seen lately, unless shut out. */
const char *twin_address(const struct cluster *cluster);

#endif
