/* The names of members, and the ids of clusters.
 *
 * A cluster's id is that of the member that founded it, below 2^48. `clog recover` turns a log into that of another
 * cluster, with a new id: the top 16 bits count the recoveries, 24 random bits follow, and the low 24 bits are the
 * founder's. So a member can tell a cluster that was recovered from its own cluster's log from an unrelated one. */
#ifndef CLOG_CLUSTER_MACHINE_NAMES_H
#define CLOG_CLUSTER_MACHINE_NAMES_H

#include <stdint.h>

/* Whether a name has 1 to 63 characters of [A-Za-z0-9._-], and does not begin with a dot. */
bool identity_name_ok(const char *name);

/* The new id that `clog recover` gives to a cluster with this id. */
uint64_t origin_recovered(uint64_t cluster, uint64_t random);
/* Whether `clog recover` created the cluster with this id. */
bool origin_is_recovered(uint64_t cluster);
/* Whether `cluster` descends from `older` through one or more recoveries. */
bool origin_follows(uint64_t cluster, uint64_t older);

#endif
