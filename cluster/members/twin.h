/* Detects a duplicate: another process that runs as this member, on a copy of the data folder. The other members admit
 * the one that came first, and tell both (greet.c).
 *
 * The refused process *shuts itself out* until it is restarted: if it took over whenever the first one pauses, each
 * would acknowledge entries that the other lacks. But a refusal may also be caused by this member's own previous run,
 * whose connection is not yet known to be dead. So only a known copy at another address gives up at once. Any other
 * process does so when the refusals last longer than it takes to notice a dead connection. */
#ifndef CLOG_CLUSTER_MEMBERS_TWIN_H
#define CLOG_CLUSTER_MEMBERS_TWIN_H

#include "service/service.h"

struct cluster;

#define TWIN_OUTLIVED_MS 3000u /* refusals for this long prove a live duplicate; exceeds TRANSPORT_TWIN_MS */

struct twin_seen {
	uint64_t heard_ms, told_ms;            /* when a peer last reported the duplicate, and an event last did */
	uint64_t first_refused_ms, refused_ms; /* the first and the last in the latest series of refusals */
	bool shut_out;                         /* this process is the duplicate, and ignores the cluster */
	char address[SERVICE_ADDRESS_SIZE];
};

/* Handles a peer's report that it has refused a duplicate of this member, which listens at `address`. */
void twin_told(struct cluster *cluster, const char *address, size_t size);
/* Handles a peer's refusal of this process as a duplicate of the one at `address`. May shut this process out. */
void twin_refused(struct cluster *cluster, const char *address);
/* The address of the process that also claims to be this member. Empty if none was seen lately, unless shut out. */
const char *twin_address(const struct cluster *cluster);

#endif
