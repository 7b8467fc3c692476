/* Finds out which cluster a log belongs to, and reads and appends to a log without a running member. */
#ifndef CLOG_CLUSTER_DATA_ORIGIN_H
#define CLOG_CLUSTER_DATA_ORIGIN_H

#include "cluster/machine/machine.h"
#include "cluster/machine/names.h"

/* The member at one end of a connection or of a message. */
struct origin_side {
	uint64_t cluster; /* the cluster id according to that member's log; never 0 */
	bool known;       /* that member is in the configuration of the member that makes the check */
};
/* Whether this member and another belong to the same cluster. Their cluster ids may differ after `clog recover`: a new
 * member receives the log from its beginning, so until it reaches the recovery's entry it has the older id, and is not
 * in its own configuration. */
bool origin_agrees(struct origin_side self, struct origin_side other);

/* Rebuilds the state machine from a log, which may be read-only, without a running member. Sets *damaged if some
 * entries were unreadable and are missing from the machine. The caller calls machine_init before and machine_finish
 * afterwards, even after an error: -EBADMSG, -ENOMEM, or the disk's error. Blocks. */
int origin_machine(struct log *log, struct machine *machine, bool *damaged, struct clog_error *err);
/* Replaces a machine with the encoded state at `entry`, if that entry is ahead of the machine and not past `last`.
 * Returns whether it did. */
bool origin_skip_to(struct machine *machine, uint64_t last, uint64_t entry, const void *state, size_t size);
/* As origin_skip_to, with the state in the log's checkpoint. Blocks. */
bool origin_checkpoint(struct log *log, uint64_t last, struct machine *machine);
/* Appends an entry with one item, as log_append does. The entry's time is never earlier than the previous entry's. */
int origin_append(struct log *log, const struct log_header *header, const void *data, size_t size,
                  struct clog_error *err);
/* Trims every log in the archive to its first offset in the catalog, and drops the logs that were removed. */
void origin_trim_archive(struct log *log, const struct catalog *table);
/* Whether the first record of the span that the archive lacks is not in the segments either. */
bool origin_lacks(struct log *log, struct log_span span);
/* Returns a copy of the catalog's logs, sorted by id, which the caller frees. NULL if out of memory. */
struct service_log *origin_logs(const struct catalog *table);

#endif
