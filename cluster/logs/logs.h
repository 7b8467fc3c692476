/* The logs that a member serves. machine/catalog.h has their replicated table.
 *   served.c           that table as far as it is applied, which users see
 *   reads.c            reads by offset       seek.c   finding a time
 *   ahead.c            decompresses blocks before they are read (ahead.h)
 *   timeline.c         the index of producers' times (timeline.h)
 *   border.c           where a trim or a pass may make a log begin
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
	struct catalog served;
	struct groups_rosters rosters;
	struct timeline timeline;
	struct ahead_read ahead[AHEAD_READS_MAX];
	struct record_read *free_reads;
	unsigned free_count;
	unsigned disk_reads;                            /* of the service, with the host */
	struct record_read *queued_reads, *last_queued; /* wait to become one of those */
	struct record_read *waiting_reads; /* for what is committed of the log that the member had when it started: */
	struct log_tail opened;            /* that log's end; lower once that is cut off */
	uint64_t told_offset;              /* the next offset that who waits for more knows of */
	uint64_t told_first;               /* the default log's first offset, likewise */
	uint64_t told_settings, told_logs;
	bool told_known, told_settled;
};

/* ---- served.c ---- */

/* Gives a log as users see it. False when there is none. */
bool served_log(const struct cluster *cluster, uint32_t id, struct service_log *log);
/* Why there is none: -EIDRM; -EHOSTUNREACH for an id that this member has not come to; -EUCLEAN. */
int served_absence(const struct cluster *cluster, uint32_t id);
/* 0 if a process at this member can use the reader; else -ESHUTDOWN, -EHOSTUNREACH or -EIDRM. */
int served_reader_status(const struct cluster *cluster, uint32_t reader);
bool served_at_op(struct service *service, uint32_t slot, struct service_log *log);
const struct service_log *served_named_op(struct service *service, const char *name);
const struct service_reader *served_reader_op(struct service *service, uint32_t id);
const struct service_reader *served_reader_from_op(struct service *service, uint32_t log, const char *name, bool after);
/* Whether records have to be found through views: the cluster has many logs, though that may not be applied here
 * yet. */
bool served_by_views(const struct cluster *cluster);
/* The machine stands at what is applied: its table is served. -ENOMEM. */
int served_load(struct cluster *cluster);
/* The entry that a start applies up to: commit, or a later one of this log that the previous process had applied
 * (cluster_host.applied). Blocks. */
uint64_t served_resume(struct cluster *cluster, uint64_t commit, const struct log_tail *tail);
/* An entry is applied. -ENOMEM. */
int served_apply(struct cluster *cluster, struct step *step);
/* Trims the only log of a cluster at level 1, as far as it is applied. May block. */
void served_trim_only(struct cluster *cluster, uint64_t offset);
/* Drops, also from the archive, what is dead by a table of committed entries: this member's, or one that is further
 * on. */
void served_trim(struct cluster *cluster, const struct catalog *table);

/* ---- reads.c ---- */

/* As service_read and service_read_end, by offset or time. */
int reads_begin(struct cluster *cluster, struct service_read *asked);
void reads_end(struct cluster *cluster, struct service_read *asked);
/* As service_read, by offset or time, for a read that is all zeros but for its question. It also reads companions. */
int reads_own(struct cluster *cluster, struct service_read *read, service_read_cb cb, void *arg);
/* Tries again the reads that wait for their turn at the disk, or for a block that is read ahead. */
void reads_resume(struct cluster *cluster);
/* The member starts with the log that it has; or what was at its end was cut off. */
void reads_open(struct cluster *cluster);
void reads_cut(struct cluster *cluster);
/* Whether it is known what is committed of that log. */
bool reads_settled(const struct cluster *cluster);
/* Answers those that waited for it, as far as that is known now, or their time is up. */
void reads_answer(struct cluster *cluster);
/* Answers all that wait: the member stops. */
void reads_stop(struct cluster *cluster);
/* Tells those who wait for more, if there is. */
void reads_tell_more(struct cluster *cluster);
/* Frees what reads keep for reuse. */
void reads_finish(struct cluster *cluster);

/* ---- seek.c ---- */

/* A read of SERVICE_SEEK, as service_read. */
int seek_op(struct cluster *cluster, struct service_read *asked);

/* ---- border.c ---- */

/* Finds where the record at the control's offset begins in its stream, so that no other member has to. VERDICT_IGNORE
 * if it is not on disk yet, VERDICT_WAIT while it is read, -EIO. */
int border_find_position(struct cluster *cluster, struct control *control, const struct service_log *log);
/* Under whole_parts, moves a trim with its position back to where its part begins, unless it empties the log.
 * VERDICT_WAIT, -EIO. */
int border_round(struct cluster *cluster, struct control *trim, const struct service_log *log);
/* Whether the log's cap would stop its writers before a whole part can go. */
bool border_is_beyond_cap(const struct service_log *log);
/* Warns that a part is cut in spite of whole_parts. */
void border_report_cut(const struct service_log *log, uint64_t offset);
/* Proposes to trim a log to the control's offset, or as near to it as whole parts allow. found: the control has the
 * position. -EIO where that cannot be read; else as propose_entry. May block. */
int border_trim(struct cluster *cluster, struct control *control, const struct service_log *log, bool found);

#endif
