/* The format level at which a cluster begins. A new or restored cluster has no older version to go back to, so its
 * first member raises the level before it starts Raft. That is the highest level, unless --level or an older member
 * among those that bootstrap the cluster requires a lower one. */
#ifndef CLOG_CLUSTER_DATA_FIRST_LEVEL_H
#define CLOG_CLUSTER_DATA_FIRST_LEVEL_H

#include "cluster/data/identity.h"
#include "cluster/machine/machine.h"

struct first_level {
	uint64_t member; /* this member's id */
	uint32_t level;
	bool ids; /* turn append ids on, unless the cluster was restored: then its backup decides */
};

/* Whether the first level may still be set: the member has a log, but has never taken part in an election. */
bool first_level_is_due(const struct log *log, const struct vote *vote);
/* Durably appends the entries that raise the cluster to the level, if the member is its founder and only member. Does
 * nothing if the level is already as high, the disk is full or the log is damaged. After a crash a second call finishes
 * the work. `machine` is the one that the log's state_cb encodes; the caller must reload it afterwards. Fails with
 * -ENOMEM or the disk's error, and a message. Blocks. */
int first_level_set(struct log *log, struct machine *machine, const struct first_level *first, struct clog_error *err);

#endif
