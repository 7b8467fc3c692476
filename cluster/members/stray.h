/* Keeps a cluster of one from taking the place of the cluster that its machine belongs to, as when a founder starts on
 * an empty disk, or a member is restored or recovered while the others still run.
 *
 * 1. A cluster of one becomes *stray* when a member of another cluster calls it by its own name. A caller too old to
 *    say the name counts too, since it has a member at this address. A larger cluster ignores all calls.
 * 2. A restored or recovered cluster is meant to replace one that cannot go on. So it becomes stray only if the caller
 *    knows a leader. The same goes for any other cluster whose log does not show that it was founded empty.
 * 3. A stray member refuses appends, reads, changes and new members. It still answers a backup.
 * 4. It stays stray, also after a restart and while the other cluster is silent. Otherwise an outage of that cluster
 *    would send its clients here. Only SERVICE_OVERRIDE ends the state, and that cluster's calls are then ignored.
 * 5. A new, restored or recovered folder *listens* for a call before it serves. Requests and new members wait for
 *    that. The vote's flag `listens` makes a member that stops meanwhile listen again.
 *
 * The interfaces learn of both states from service_is_stray and service_is_listening. The file `stray` is written on
 * the loop, which happens only when the state changes, and delays no heartbeat because there is no other member. */
#ifndef CLOG_CLUSTER_MEMBERS_STRAY_H
#define CLOG_CLUSTER_MEMBERS_STRAY_H

#include "cluster/cluster.h"
#include "cluster/data/stray_file.h"

struct stray {
	struct stray_file file;
	bool is_saved; /* false while a full disk keeps `file.other` only in memory */
};

/* At startup, before the vote is saved: loads the state, and decides whether to listen. Blocks. */
[[nodiscard]] int stray_start(struct cluster *cluster, struct clog_error *err);
[[nodiscard]] bool stray_listens(const struct cluster *cluster);
/* Ends the listening once the host has listened for long enough. */
void stray_look(struct cluster *cluster);
/* Carries out SERVICE_OVERRIDE, and sets *other to the cluster that it overrides, or 0. Returns 0, -ENOSPC, or
 * -ECONNABORTED if the member has failed over it, which has answered all commands. Blocks. */
[[nodiscard]] int stray_override(struct cluster *cluster, uint64_t *other);
/* What this member tells those that it greets. */
[[nodiscard]] enum cluster_standing stray_standing(const struct cluster *cluster);

#endif
