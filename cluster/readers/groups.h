/* The leader's side of consumer groups (service/readers/readers.h): it decides SERVICE_COMMIT and SERVICE_ROSTERS
 * (logs/groups_rosters.h), and sweeps the readers once a second. A sweep releases the readers of groups without
 * members, counts their idle hours (machine/commits.h), and removes those that have expired. */
#ifndef CLOG_CLUSTER_READERS_GROUPS_H
#define CLOG_CLUSTER_READERS_GROUPS_H

#include "cluster/machine/commits.h"

struct cluster;

#ifndef CLOG_SIMULATED
#define GROUPS_HOUR_MS 3600000u
#define GROUPS_IDLE_HOURS_MAX (7u * 24u) /* a group's reader that is idle for longer is removed */
#define GROUPS_REJOIN 30u                /* election timeouts that a new leader gives groups to rejoin */
#else                                    /* In the simulator (mutant.h), readers must expire within seconds. */
#define GROUPS_HOUR_MS 2000u
#define GROUPS_IDLE_HOURS_MAX 2u
#define GROUPS_REJOIN 4u
#endif
#define GROUPS_SWEEP_MS 1000u
#define GROUPS_REMOVALS_MAX 64u /* the most expired readers that one periodic sweep removes */

struct groups {
	bool busy;                  /* the member may have commands of groups to decide */
	bool watching;              /* there may be readers that groups created or hold */
	uint64_t term;              /* the term in which the following times were set */
	uint64_t since_ms;          /* when this leader first checked the groups' readers */
	uint64_t sweep_ms, hour_ms; /* when the next check is due; when the next idle hour is counted */
};

/* Queues a group coordinator's command (request_is_local) for groups_advance. It must be in the list of commands. */
void groups_add(struct cluster *cluster, struct service_command *command);
/* Decides the waiting commands of consumer groups, oldest first. Sets the deadline of those from an ended term to 0,
 * and returns whether any command has that deadline. */
bool groups_advance(struct cluster *cluster);
/* Describes the group that holds a reader, as far as the leader knows it. */
struct service_holder groups_holder(const struct cluster *cluster, uint32_t reader);
/* Whether the periodic check groups_look has to run. */
bool groups_busy(const struct cluster *cluster);
void groups_look(struct cluster *cluster);

#endif
