/* The level at which a cluster begins. A cluster that has never run has no older version to go back to, so its first
 * member raises it before it starts Raft. That holds for a new cluster and for a restored one. */
#ifndef CLOG_CLUSTER_DATA_FIRST_LEVEL_H
#define CLOG_CLUSTER_DATA_FIRST_LEVEL_H

#include "cluster/data/identity.h"
#include "cluster/machine/machine.h"

/* Whether the member has a log, and has never taken part in an election. */
bool first_level_is_due(const struct log *log, const struct vote *vote);
/* Appends the entries that raise the cluster to a level, durably, if the member with that id is its founder and only
 * member. A higher level stays, and so does any level on a full disk or with a damaged log. After a crash a second call
 * finishes the work. `machine` is the one that the log's state_cb encodes; the caller must load it again afterwards.
 * -ENOMEM or the disk's error, with a sentence. Blocks. */
int first_level_set(struct log *log, struct machine *machine, uint64_t member, uint32_t level, struct clog_error *err);

#endif
