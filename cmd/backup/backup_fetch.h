/* Reading one log's records from a cluster into a backup. */
#ifndef CLOG_CMD_BACKUP_BACKUP_FETCH_H
#define CLOG_CMD_BACKUP_BACKUP_FETCH_H

#include "cmd/backup/backup.h"

struct remote;

#define BACKUP_FAILURES_MAX 6U /* one after the other, each of which takes a client 10 s at most */

struct backup_fetch {
	struct remote *remote;
	struct backup backup;
	struct clog_error *err;
	uint64_t last_entry; /* records of later entries are left out */
	uint64_t count;      /* records that were copied */
};

/* Whether a call with this status may succeed next time: under another leader, say. */
bool backup_fetch_passes(int status);
/* Compares a record of the backup with that of its origin: 0, -EEXIST when that is another one, or the status of the
 * read. Of a record without a term, only the time is known. */
int backup_fetch_compare(struct backup_fetch *fetch, const struct fill_record *item);
/* Finds where a record of the cluster begins in its log's stream. Returns 0, or the status of the read. */
int backup_fetch_position(struct backup_fetch *fetch, uint32_t log, uint64_t offset, uint64_t *position);
/* Copies records from the end of a log of the backup up to an offset. Returns CLOG_OK, CLOG_FAILED with a sentence, or
 * the negative status of the read that failed; after -EIO the very next record is damaged. */
int backup_fetch_records(struct backup_fetch *fetch, const struct service_log *log, uint64_t end);
/* Narrows a span of a cluster's log, which begins with a damaged record, to the damaged ones there. Returns 0, or the
 * status of a read: -EPROTONOSUPPORT from members of the first version. */
int backup_fetch_damage(struct backup_fetch *fetch, struct log_span *span);
/* Adds copies of a cluster's log's records, kept ones included, to a companion, from *offset up to the end, and moves
 * *offset. Returns as backup_fetch_records; after -EIO the first record from *offset on is damaged. */
int backup_fetch_kept(struct backup_fetch *fetch, uint32_t log, const struct service_log *companion, uint64_t *offset,
                      uint64_t end);
/* Then moves *offset past the damage, at most to the end. Returns 0, or the status of a read. */
int backup_fetch_kept_damage(struct backup_fetch *fetch, uint32_t log, uint64_t *offset, uint64_t end);

#endif
