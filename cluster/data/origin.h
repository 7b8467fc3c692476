/* Which cluster a log belongs to.
 *
 * A cluster's id is that of the member that founded it, below 2^48. `clog recover` turns a log into that of another
 * cluster, with a new id: in the top 16 bits how often the log was recovered, then 24 random bits, and in the low 24
 * bits those of the founder. So a member can tell a cluster that was recovered from a log like its own from one that
 * has nothing to do with it. */
#ifndef CLOG_CLUSTER_ORIGIN_H
#define CLOG_CLUSTER_ORIGIN_H

#include "cluster/machine.h"

/* The id of the cluster that a recovery makes of a log of this cluster. */
uint64_t origin_recovered(uint64_t cluster, uint64_t random);
/* Whether a recovery made the cluster. */
bool origin_is_recovered(uint64_t cluster);
/* Whether the first cluster was made by recovering a log of the second, once or more often. */
bool origin_follows(uint64_t cluster, uint64_t older);

/* One side of a connection, or of a message. */
struct origin_side {
	uint64_t cluster; /* by its log; not 0 */
	bool known;       /* it is in the configuration that the member who asks goes by */
};
/* Whether a member and another one are in the same cluster. A new member receives the log from its beginning: until it
 * has got to the recovery it goes by the older id, and is not in its own configuration. */
bool origin_agrees(struct origin_side self, struct origin_side other);

/* What a log's entries make of the machine, in a log that may be open read-only, without a member around it. *damaged:
 * some entries could not be read, and the machine lacks them. The machine was made by machine_init, and is the caller's to
 * finish, also after an error: -EBADMSG, -ENOMEM, or the disk's error. Blocks. */
int origin_machine(struct log *log, struct machine *machine, bool *damaged, struct clog_error *err);
/* Replaces a machine with the log's checkpoint, if that is ahead of it, and not past the last entry. Blocks. */
bool origin_checkpoint(struct log *log, uint64_t last, struct machine *machine);
/* Copies a table's logs, by id, for the caller to free. NULL: no memory. */
struct service_log *origin_logs(const struct catalog *table);

#endif
