/* What a restore does about the records that are past their log's retention. A backup's folder gathers them run after
 * run, and the restored cluster would trim them at once.
 *
 * These functions change at most the state in memory, never the backup. A record that cannot be read counts as expired
 * only if a later one has expired. */
#ifndef CLOG_CMD_BACKUP_BACKUP_RETENTION_H
#define CLOG_CMD_BACKUP_BACKUP_RETENTION_H

#include "cmd/backup/backup.h"

/* Removes all logs' retentions and caps. A compacted log without limits would keep only an hour of history, so it gets
 * an age of 100 years instead, and loses expire_keys. */
int backup_retention_remove(struct backup_state *state, struct clog_error *err);

/* The earliest time at which the backup can have been taken: that of its newest record. It ignores times in the future,
 * which a wrong clock has given, and by which all other records would seem old. */
uint64_t backup_retention_moment_ns(const struct backup_state *state);
/* Trims a folder's logs, before they are read, as retention would have at moment_ns, and lists on stderr what that
 * leaves out. A fragment follows the retention of the log that it came from. Compacted logs and streams stay whole,
 * since they hold only what the cluster had. So do jobs that retention would first turn into dead letters. */
int backup_retention_trim(struct backup_reader *reader, uint64_t moment_ns, struct clog_error *err);
/* Whether backup_retention_trim would leave out any record. */
bool backup_retention_would_trim(const struct backup_reader *reader, uint64_t moment_ns);

/* Warns on stderr if a cluster that starts now will trim records of this backup, which `restored` holds. */
void backup_retention_warn(const struct backup_reader *reader, struct log *restored);

#endif
