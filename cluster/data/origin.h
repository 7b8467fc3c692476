/* Which cluster a log belongs to. */
#ifndef CLOG_CLUSTER_DATA_ORIGIN_H
#define CLOG_CLUSTER_DATA_ORIGIN_H

#include "cluster/machine/machine.h"
#include "cluster/machine/names.h"

/* One side of a connection, or of a message. */
struct origin_side {
	uint64_t cluster; /* by its log; not 0 */
	bool known;       /* it is in the configuration that the member who asks goes by */
};
/* Whether a member and another one are in the same cluster. A new member receives the log from its beginning: until it
 * has got to the recovery it goes by the older id, and is not in its own configuration. */
bool origin_agrees(struct origin_side self, struct origin_side other);

/* What a log's entries make of the machine, in a log that may be open read-only, without a member around it. *damaged:
 * some entries could not be read, and the machine lacks them. The machine was made by machine_init, and is the caller's
 * to finish, also after an error: -EBADMSG, -ENOMEM, or the disk's error. Blocks. */
int origin_machine(struct log *log, struct machine *machine, bool *damaged, struct clog_error *err);
/* Replaces a machine with the encoded state at an entry, if that is ahead of it, and not past the last entry. */
bool origin_skip_to(struct machine *machine, uint64_t last, uint64_t entry, const void *state, size_t size);
/* The same with the log's checkpoint. Blocks. */
bool origin_checkpoint(struct log *log, uint64_t last, struct machine *machine);
/* Appends an entry of one item to such a log, as log_append. Its time is raised to that of the last one. */
int origin_append(struct log *log, const struct log_header *header, const void *data, size_t size,
                  struct clog_error *err);
/* Copies a table's logs, by id, for the caller to free. NULL: no memory. */
struct service_log *origin_logs(const struct catalog *table);

#endif
