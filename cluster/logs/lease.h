/* Who holds a named reader. A member sends the wishes of all its processes to the leader in one request, and the next request when
 * that is answered (hold.c). The leader makes one entry of what they change (lease.c).
 *
 * Holder and place are replicated; leases are not. The leader notes when it last heard of each holder, and a new leader starts all
 * leases anew. A member stops handing out records before the leader would give its reader away. Places do not rely on clocks: only
 * the present grant moves one. */
#ifndef CLOG_CLUSTER_LOGS_LEASE_H
#define CLOG_CLUSTER_LOGS_LEASE_H

#include "cluster/machine/readers.h"

struct cluster;

/* In election timeouts; a member renews after one. A deposed leader may answer for two more. */
#define LEASE_AT_LEADER 6u
#define LEASE_AT_MEMBER 4u

struct lease {
	uint64_t term, since_ms; /* when this leader began to count */
};

struct holds {
	struct hold_claim *first, *last;
	uint32_t count;
	bool due;    /* a claim may have something to ask */
	bool news;   /* or to be told, also while the request is out */
	bool out;    /* the request is */
	bool paused; /* the last one failed: the next waits for the next look */
	uint64_t sent_ms;
	struct service_command command;
	struct readers_place places[READERS_PLACES_MAX];
};

/* ---- lease.c ---- */

/* As leader: takes a member's CONTROL_PLACES. As entries_propose. */
int lease_take(struct cluster *cluster, const struct control *wishes);

/* ---- hold.c ---- */

int hold_op(struct service *service, struct service_hold *hold);
void hold_acknowledge_op(struct service *service, struct service_hold *hold, uint64_t offset);
void hold_release_op(struct service *service, struct service_hold *hold, bool stay);
/* Time has passed, or the member stops. */
void hold_look(struct cluster *cluster);
/* Tells the holders what has changed, and sends their wishes. */
void hold_advance(struct cluster *cluster);
void hold_finish(struct cluster *cluster);

#endif
