/* The names of members, and the ids of clusters.
 *
 * A cluster's id is that of the member that founded it, below 2^48. `clog recover` turns a log into that of another
 * cluster, with a new id: in the top 16 bits how often the log was recovered, then 24 random bits, and in the low 24
 * bits those of the founder. So a member can tell a cluster that was recovered from a log like its own from one that
 * has nothing to do with it. */
#ifndef CLOG_CLUSTER_MACHINE_NAMES_H
#define CLOG_CLUSTER_MACHINE_NAMES_H

#include <stdbool.h>
#include <stdint.h>

/* True for [A-Za-z0-9._-], 1 to 63 of them, the first no dot. */
bool identity_name_ok(const char *name);

/* The id of the cluster that a recovery makes of a log of this cluster. */
uint64_t origin_recovered(uint64_t cluster, uint64_t random);
/* Whether a recovery made the cluster. */
bool origin_is_recovered(uint64_t cluster);
/* Whether the first cluster was made by recovering a log of the second, once or more often. */
bool origin_follows(uint64_t cluster, uint64_t older);

#endif
