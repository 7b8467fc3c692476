/* The leader's side of consumer groups (service/readers/readers.h): it decides SERVICE_COMMIT and SERVICE_ROSTERS
 * (logs/groups_rosters.h), and sweeps the readers once a second. A sweep releases the readers of groups without
 * members, counts their idle hours (machine/commits.h), and removes those that have expired. */
#ifndef CLOG_CLUSTER_READERS_GROUPS_H
#define CLOG_CLUSTER_READERS_GROUPS_H

#include "cluster/machine/commits.h"

struct cluster;

#ifndef CLOG_SIMULATED
#define GROUPS_HOUR_MS 3600000u
#define GROUPS_IDLE_HOURS_MAX (7u * 24u) /* a reader that is idle for longer is removed */
#define GROUPS_REJOIN 30u                /* election timeouts for which a new leader waits for the members of groups */
#else                                    /* In a simulation (mutant.h) readers expire, too. */
#define GROUPS_HOUR_MS 2000u
#define GROUPS_IDLE_HOURS_MAX 2u
#define GROUPS_REJOIN 4u
#endif
#define GROUPS_SWEEP_MS 1000u
#define GROUPS_REMOVALS_MAX 64u /* in one sweep */

struct groups {
	bool busy;                  /* some of the member's commands may be commits */
	bool watching;              /* there may be readers that groups created or hold */
	uint64_t term;              /* to which the times belong */
	uint64_t since_ms;          /* when this leader began to sweep */
	uint64_t sweep_ms, hour_ms; /* when the next sweep is due, and the next hour is over */
};

/* Takes over a command for which request_is_local holds, and which has just joined the member's commands. */
void groups_add(struct cluster *cluster, struct service_command *command);
/* Decides the commands that wait, oldest first. Gives those whose term is over the deadline 0, and returns whether
 * there are any. */
bool groups_advance(struct cluster *cluster);
/* Describes the group that holds a reader, as far as the leader knows it. */
struct service_holder groups_holder(const struct cluster *cluster, uint32_t reader);
/* Whether groups_look has anything to do as time passes. */
bool groups_busy(const struct cluster *cluster);
void groups_look(struct cluster *cluster);

#endif
