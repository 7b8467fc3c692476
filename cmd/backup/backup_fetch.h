/* Reading one log's records from a cluster into a backup. */
#ifndef CLOG_CMD_BACKUP_BACKUP_FETCH_H
#define CLOG_CMD_BACKUP_BACKUP_FETCH_H

#include "cmd/backup/backup.h"

struct remote;

#define BACKUP_FAILURES_MAX 6U /* consecutive failures before giving up; each takes at most 10 s */

struct backup_fetch {
	struct remote *remote;
	struct backup backup;
	struct clog_error *err;
	uint64_t last_entry; /* records of later entries are left out */
	uint64_t count;      /* records that were copied */
};

/* Whether this status is transient, so that a retry may succeed, for example under a new leader. */
bool backup_fetch_passes(int status);
/* Compares a record of the backup with the cluster's at the same offset. Returns 0 if they match, -EEXIST if they
 * differ, or the status of a failed read. If the record's term is 0, only the times are compared. */
int backup_fetch_compare(struct backup_fetch *fetch, const struct fill_record *item);
/* Asks the cluster for a record's byte position in its log's stream. Returns 0, or the status of the read. */
int backup_fetch_position(struct backup_fetch *fetch, uint32_t log, uint64_t offset, uint64_t *position);
/* Copies the cluster's records from the end of the backup's log up to `end`. Returns CLOG_OK, CLOG_FAILED with a
 * message, or the negative status of a failed read. -EIO means that the next record to copy is damaged. */
int backup_fetch_records(struct backup_fetch *fetch, const struct service_log *log, uint64_t end);
/* Shortens a span that begins with a damaged record of the cluster to the consecutive damaged records at its start.
 * Returns 0, or the status of a read: -EPROTONOSUPPORT if the members run the first version. */
int backup_fetch_damage(struct backup_fetch *fetch, struct log_span *span);
/* Copies a log's records from *offset up to `end`, including kept ones, into a companion, and advances *offset. Returns
 * as backup_fetch_records. -EIO means that the first record at or after *offset is damaged. */
int backup_fetch_kept(struct backup_fetch *fetch, uint32_t log, const struct service_log *companion, uint64_t *offset,
                      uint64_t end);
/* After -EIO from backup_fetch_kept: moves *offset past the damage, at most to `end`. Returns 0 or a read's status. */
int backup_fetch_kept_damage(struct backup_fetch *fetch, uint32_t log, uint64_t *offset, uint64_t end);

#endif
