/* Many logs in a member:
 *   catalog.c    their names and ends (catalog.h)
 *   served.c     the table as far as it is applied, which users see
 *   command.c    creating, removing and trimming logs, and raising the cluster's level
 *   change.c     changes of single settings: of a retention, of a delivery, and compression
 *   effect.c     notices that a command which is sent again has taken effect
 *   readers.c    their named readers (readers.h)       hold.c, lease.c   who holds these (lease.h)
 *   skipped.c    reports the records that they lose      groups.c   the readers of consumer groups (groups.h)
 *   survey.c     the activity of readers, for listings and metrics (survey.h)
 *   stranded.c   consumers at a member that is behind on a full disk (stranded.h)
 *   reads.c      reads       seek.c   finding a time       lookup.c   the member's own reads (lookup.h)
 *   ahead.c      decompresses blocks before they are read (ahead.h)
 *   redrive.c    sends dead letters back to their log (redrive.h)
 *   timeline.c   the index of producers' times (timeline.h) */
#ifndef CLOG_CLUSTER_LOGS_LOGS_H
#define CLOG_CLUSTER_LOGS_LOGS_H

#include "cluster/commands/survey.h"
#include "cluster/core/lookup.h"
#include "cluster/logs/ahead.h"
#include "cluster/logs/timeline.h"
#include "cluster/machine/catalog.h"
#include "cluster/machine/control.h"
#include "cluster/readers/groups.h"
#include "cluster/readers/lease.h"
#include "cluster/readers/redrive.h"

#include <errno.h>

struct message;
struct request;
struct step;

struct logs {
	struct catalog served;
	struct groups groups;
	struct holds holds;
	struct lease lease;
	struct lookups lookups;
	struct survey_note *notes; /* by reader modulo SERVICE_READER_SLOTS; NULL until one is needed */
	struct redrive redrive;
	struct timeline timeline;
	struct ahead_read ahead[AHEAD_READS_MAX];
	struct record_read *free_reads;
	unsigned free_count;
	unsigned disk_reads;                            /* of the service, with the host */
	struct record_read *queued_reads, *last_queued; /* wait to become one of those */
	struct record_read *waiting_reads; /* for what is committed of the log that the member had when it started: */
	struct log_tail opened;            /* that log's end; lower once that is cut off */
	unsigned reads_out;                /* with the host */
	uint64_t skipped_ms;               /* when to look for skipped records that no event has reported; 0: never */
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
/* Drops, also from the archive, what is dead by a table of committed entries: this member's, or one that is further
 * on. */
void served_trim(struct cluster *cluster, const struct catalog *table);

/* ---- command.c ---- */

/* The leader's refusals that are not meant for the caller as they are. The values are those on the wire: every version
 * answers -EINVAL to a control that it cannot decode, so commands above level 1 need another for a bad argument. */
enum refusal { REFUSAL_UNKNOWN_COMMAND = -EINVAL, REFUSAL_BAD_ARGUMENT = -ERANGE };

/* Makes the control of a command that is neither read-only nor about a member. */
struct control command_control(const struct service_command *command);
/* As leader: whether command_take is for this control. */
bool command_concerns(const struct cluster *cluster, const struct control *control);
/* Proposes it, or decides it by the table, and sets the promise's status, value and entry. Otherwise it returns a
 * verdict, or an error of entries_propose. */
int command_take(struct cluster *cluster, const struct message *message, struct control *control,
                 struct request *promise);
/* Proposes a control that fits the machine. As entries_propose. */
int command_propose(struct cluster *cluster, const struct control *control);
/* As leader: sees to it that the cluster has the level, also on a full disk. With -EPROTONOSUPPORT, *member is too old
 * or away. */
int command_prepare(struct cluster *cluster, uint32_t level, uint64_t *member);
/* Proposes to trim a log to the control's offset, or as near to it as whole parts allow. found: the control has the
 * position. -EIO where that cannot be read; else as entries_propose. May block. */
int command_trim(struct cluster *cluster, struct control *control, const struct service_log *log, bool found);
/* Completes the leader's answer with what is applied here. */
void command_finish(const struct cluster *cluster, struct service_command *command);

/* ---- effect.c ---- */

/* A control is applied here. NULL: this member has passed over entries. */
void effect_follow(struct cluster *cluster, const struct control *control);
/* Corrects a refusal that an earlier try of the command has made untrue, or may have. */
void effect_finish(const struct cluster *cluster, struct service_command *command);

/* ---- creation.c ---- */

/* As leader: these take a CONTROL_CREATE_LOG and a CONTROL_CONFIGS. They return 0, a refusal, or an error of
 * proposing. */
int creation_take(struct cluster *cluster, struct control *control, uint64_t *value);
int creation_configure(struct cluster *cluster, const struct control *control, uint64_t *value);

/* These three are for any command, and act on SERVICE_RETAIN and SERVICE_DELIVERY. The first fills in the kept settings
 * (-EINVAL as for service_delivery_merge), the second adds their bits to a request, the third takes the answer in. */
int change_begin(struct cluster *cluster, struct service_command *command);
void change_ask(const struct service_command *command, struct message_request *request);
void change_finish(struct cluster *cluster, struct service_command *command);
/* As leader: sets the switch for compression. Returns as command_prepare. */
int change_compression(struct cluster *cluster, const struct control *control, uint64_t *member);
/* As leader: whether change_take is for this control. It is then like command_take. */
bool change_concerns(const struct control *control);
int change_take(struct cluster *cluster, const struct message *message, struct control *control,
                struct request *promise);

/* ---- reads.c ---- */

int read_op(struct service *service, struct service_read *read);
void read_end_op(struct service *service, struct service_read *read);
/* As service_read, by offset or time, for a read that is all zeros but for its question. It also reads companions. */
int reads_own(struct cluster *cluster, struct service_read *read, service_read_cb cb, void *arg);
/* Gives the host a read that may block. When it is back, cluster_read_done calls `done` with the cluster. */
void reads_send(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* Runs a read that was begun. If it would block, this sends it to the host and returns false. */
bool reads_run(struct cluster *cluster, struct log_read *read, void (*done)(void *, struct log_read *));
/* Tries again the reads that wait for their turn at the disk, or for a block that is read ahead. */
void reads_resume(struct cluster *cluster);
/* A read of a live record has failed: what is damaged is repaired. */
void reads_failed(struct cluster *cluster, const struct log_read *read, int status);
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

/* ---- skipped.c ---- */

/* A command was applied; time has passed. */
void skipped_follow(struct cluster *cluster);
void skipped_look(struct cluster *cluster, uint64_t now_ms);

/* ---- seek.c ---- */

/* A read of SERVICE_SEEK, as service_read. */
int seek_op(struct cluster *cluster, struct service_read *asked);

#endif
