/* The logs that a member serves. machine/catalog.h has their replicated table.
 *   served.c           that table as of the last applied entry, which users see
 *   reads.c            reads by offset       seek.c   finding a time
 *   ahead.c            decompresses blocks before they are read (ahead.h)
 *   timeline.c         the index of producers' times (timeline.h)
 *   border.c           where a log may begin after a trim or compaction
 *   letters.c          the entry of a dead letter, and a dead-letter log's tracker (letters.h)
 *   groups_rosters.c   stores the rosters of consumer groups in the Raft log (groups_rosters.h) */
#ifndef CLOG_CLUSTER_LOGS_LOGS_H
#define CLOG_CLUSTER_LOGS_LOGS_H

#include "cluster/logs/ahead.h"
#include "cluster/logs/groups_rosters.h"
#include "cluster/logs/letters.h"
#include "cluster/logs/timeline.h"
#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"

struct step;

struct logs {
	struct catalog served; /* the logs and readers as of the last applied entry */
	struct groups_rosters rosters;
	struct timeline timeline;
	struct ahead_read ahead[AHEAD_READS_MAX];
	struct record_read *free_reads;
	unsigned free_count;
	unsigned disk_reads;                            /* users' reads that are running on other threads */
	struct record_read *queued_reads, *last_queued; /* users' reads that wait for a free thread */
	struct record_read *waiting_reads; /* reads that wait to learn whether their record is committed or trimmed */
	uint64_t failed_trim;              /* the offset of a served_trim_only to try again after a chore; 0: none */
	struct log_tail opened;            /* the log's end at startup, lowered by later truncations */
	uint64_t told_offset;              /* the applied end of the Raft log when watchers were last woken */
	uint64_t told_first;               /* the default log's first offset when watchers were last woken */
	uint64_t told_settings, told_logs; /* the entries that had last changed settings and logs at that wake-up */
	bool told_known, told_settled;     /* force_known and reads_settled at that wake-up */
};

/* ---- served.c ---- */

/* False if damage hides an applied entry that may have had records of any log, so that its end may be further. */
bool served_knows_ends(const struct cluster *cluster);
/* Fills in a log's state as of the last applied entry. False if no log has this id. */
bool served_log(const struct cluster *cluster, uint32_t id, struct service_log *log);
/* The errno for an unknown log id: -EIDRM if removed, -EHOSTUNREACH if it may be too new, -EUCLEAN after damage. */
int served_absence(const struct cluster *cluster, uint32_t id);
/* 0 if a process at this member can use the reader; else -ESHUTDOWN, -EHOSTUNREACH or -EIDRM. */
int served_reader_status(const struct cluster *cluster, uint32_t reader);
bool served_at_op(struct service *service, uint32_t slot, struct service_log *log);
const struct service_log *served_named_op(struct service *service, const char *name);
const struct service_reader *served_reader_op(struct service *service, uint32_t id);
const struct service_reader *served_reader_from_op(struct service *service, uint32_t log, const char *name, bool after);
/* Whether reads must go through a log's view: the cluster has many logs, even if this member has not applied that entry
 * yet. */
bool served_by_views(const struct cluster *cluster);
/* Copies the state machine's catalog, which must be at the applied entry, to the one that users see. -ENOMEM. */
int served_load(struct cluster *cluster);
/* Returns the entry up to which startup may apply the log: `commit`, or a later one that the previous process had
 * already applied (cluster_host.applied). Blocks. */
uint64_t served_resume(struct cluster *cluster, uint64_t commit, const struct log_tail *tail);
/* Applies a committed entry to the catalog that users see. -ENOMEM. */
int served_apply(struct cluster *cluster, struct step *step);
/* Trims the only log of a cluster at level 1 to `offset`, but not past the applied records. May block. */
void served_trim_only(struct cluster *cluster, uint64_t offset);
/* Drops the records that are trimmed according to `table`, also from the archive. That is a catalog of committed
 * entries: this member's own, or a newer one from another member. */
void served_trim(struct cluster *cluster, const struct catalog *table);

/* ---- reads.c ---- */

/* Implement service_read and service_read_end for reads by offset or time. */
int reads_begin(struct cluster *cluster, struct service_read *asked);
void reads_end(struct cluster *cluster, struct service_read *asked);
/* Starts a read of the member's own, as service_read; it may read hidden logs. Zero all but the read's arguments. */
int reads_own(struct cluster *cluster, struct service_read *read, service_read_cb cb, void *arg);
/* Retries the reads that wait for a free thread, or for a block that is being read ahead. */
void reads_resume(struct cluster *cluster);
/* Records the log's end at startup. Reads below it wait until it is known which entries are committed. */
void reads_open(struct cluster *cluster);
/* Lowers the log's end as recorded at startup, after a truncation. */
void reads_cut(struct cluster *cluster);
/* Whether all entries that the log had at startup have been applied or truncated. */
bool reads_settled(const struct cluster *cluster);
/* Answers the reads that waited to learn whether their record is committed, once that is known or they time out. */
void reads_answer(struct cluster *cluster);
/* Fails all waiting reads with -ESHUTDOWN, because the member is stopping. */
void reads_stop(struct cluster *cluster);
/* Wakes the service's watchers if records, logs or settings have changed since the last call. */
void reads_tell_more(struct cluster *cluster);
/* Frees the pool of reusable reads, and any reads that still wait. */
void reads_finish(struct cluster *cluster);

/* ---- seek.c ---- */

/* Finds a log's first record at or after a time (SERVICE_SEEK). Returns as service_read. */
int seek_op(struct cluster *cluster, struct service_read *asked);

/* ---- border.c ---- */

/* Sets control->position to the byte position of the record at control->offset, so that no other member has to look it
 * up. VERDICT_IGNORE if the record is not applied yet, VERDICT_WAIT while it is read, or -EIO. */
int border_find_position(struct cluster *cluster, struct control *control, const struct service_log *log);
/* If the log has whole_parts set, moves a trim's offset and position back to the beginning of their part, unless the
 * trim empties the log. VERDICT_WAIT, -EIO. */
int border_round(struct cluster *cluster, struct control *trim, const struct service_log *log);
/* Whether the log's size cap would block its writers before a whole part can be trimmed. */
bool border_is_beyond_cap(const struct service_log *log);
/* Logs a warning that a trim splits a part although the log has whole_parts set. */
void border_report_cut(const struct service_log *log, uint64_t offset);
/* Proposes to trim a log to the control's offset, or as near to it as whole parts allow. `found` says that the control
 * already has its position. -EIO if that cannot be read; otherwise as propose_entry. May block. */
int border_trim(struct cluster *cluster, struct control *control, const struct service_log *log, bool found);

#endif
