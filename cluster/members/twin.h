/* Another process that would be this member too, since it runs on a copy of the data folder. The other members admit
 * the one that came first, and tell both (greet.c).
 *
 * The one that they refuse *shuts itself out* until it is restarted: if it took over whenever the first one pauses,
 * each of the two would acknowledge entries that the other lacks. A refusal may also be owed to this member's own
 * previous life, whose connection is not known to be dead yet. So only a known copy at another address gives up at
 * once, and any other process when the refusals go on for longer than a dead connection counts. */
#ifndef CLOG_CLUSTER_MEMBERS_TWIN_H
#define CLOG_CLUSTER_MEMBERS_TWIN_H

#include "service/service.h"

struct cluster;

#define TWIN_OUTLIVED_MS 3000u /* more than TRANSPORT_TWIN_MS */

struct twin_seen {
	uint64_t heard_ms, told_ms;
	uint64_t first_refused_ms, refused_ms; /* of the latest series of refusals */
	bool shut_out;                         /* this process neither sends nor takes messages */
	char address[SERVICE_ADDRESS_SIZE];
};

/* A member has refused another process, which listens at that address. */
void twin_told(struct cluster *cluster, const char *address, size_t size);
/* A member has refused this process, in favour of the one at that address. */
void twin_refused(struct cluster *cluster, const char *address);
/* Where the other process listens; empty when this one is not shut out, and none was heard of lately. */
const char *twin_address(const struct cluster *cluster);

#endif
