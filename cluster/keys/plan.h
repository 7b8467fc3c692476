/* When the leader compacts a log, and up to which *cut*. No cut passes the log's last record or a reader with `keep`.
 *
 *   reason                                 cut                                   when
 *   SERVICE_COMPACT_NOW                    as far as asked, but nothing that a   at once
 *                                          named reader lacks
 *   the retention, without expire_keys     where it would trim                   once the history outweighs the kept
 *                                                                                records, or the age calls for it
 *   no retention, or one with expire_keys  records older than PLAN_HISTORY_MS,   once they outweigh the kept records
 *                                          and none that a named reader lacks    and PLAN_WEIGHT_MIN
 *   the same, near the cap                 the same, but of any age              also once they exceed the room left
 *   the same, on a disk that is filling    the same, but of any age              at an eighth of the kept records
 *   the retention, with expire_keys        none: only kept records expire        once they are too many bytes, or the
 *                                                                                age calls for it
 *   the cap or the disk refuses appends    all that no named reader lacks        if that makes room (estimate.h)
 *   the same, for PLAN_GRACE_MS            past as few readers as possible       if only that makes room, and much
 *
 * Under whole_parts a cut moves back to the beginning of its part, unless writers wait and no whole part can go.
 *
 * An age calls for a pass four times within its limit. Kafka's groups read kept records, so they hold up no pass. A
 * redrive does not, so a dead-letter log gets its SERVICE_REDRIVE_READER before a pass.
 *
 * Since a pass waits until the history outweighs the kept records, compaction writes at most as much as clients
 * append, except when an age, a command or a lack of space triggers it. A reader below the log's first offset holds
 * a pass up like any other. Passes work on a full disk, and resume after an election. A pass stops at a damaged
 * record, because skipping it could bring back an older value of its key.
 *
 *   a pass overtakes readers         at the cap                                     on a full disk
 *   only if that frees               a sixteenth of the cap, and ends below it      a segment (64 MiB)
 *   only if they lag by more than    a sixteenth of the cap                         4 MiB */
#ifndef CLOG_CLUSTER_KEYS_PLAN_H
#define CLOG_CLUSTER_KEYS_PLAN_H

#include <stdint.h>

struct catalog_estimate;
struct catalog_row;
struct cluster;
struct control;
struct service_log;
struct service_state;

#ifndef CLOG_SIMULATED
#define PLAN_HISTORY_MS 3600000U
#define PLAN_WEIGHT_MIN (1U << 20) /* bytes of history below which a compaction is not worth it */
#define PLAN_LOOK_MS 5000U         /* between two checks of a log, and two tries of a failing compaction */
#define PLAN_GRACE_MS 10000U       /* how long readers get to catch up, once a log refuses appends */
#else                              /* The simulator (mutant.h) runs for seconds, and has few records. */
#define PLAN_HISTORY_MS 1000U
#define PLAN_WEIGHT_MIN 1024U
#define PLAN_LOOK_MS 300U
#define PLAN_GRACE_MS 600U
#endif
#define PLAN_RECORD_WEIGHT 64U /* bytes that a record counts for besides its value */

/* The state of compaction planning that all logs share. Each log's own plan is in its row (struct catalog_plan). */
struct plans {
	uint32_t turn;  /* the index in the catalog of the next log to check */
	uint32_t stuck; /* the id of a log whose last compaction failed; its plan says if that still holds */
};

/* As leader: checks the compacted logs, and starts a compaction that is due. */
void plan_look(struct cluster *cluster);
/* Retention would trim a compacted log to this offset: plans a compaction up to there instead, if it is worth it. */
void plan_offer(struct cluster *cluster, uint32_t log, uint64_t offset);
/* The offset up to which a log may be compacted, given its readers' current offsets. */
uint64_t plan_limit(const struct cluster *cluster, uint32_t log);
/* The offset up to which a compaction to `cut` scans for newer values, which may lie among the records that it leaves
 * alone. It is the cut, one past it if the cut was at the last record, or the log's end. */
uint64_t plan_horizon(const struct catalog_row *row, uint64_t cut);
/* With whole_parts, lowers the offset *cut to the beginning of its part. Returns as border_find_position. */
int plan_spare_part(struct cluster *cluster, const struct service_log *log, uint64_t *cut);
/* Stores a finished estimate of the space that compacting a log would free, and delays the next estimate. */
void plan_take_estimate(struct cluster *cluster, uint32_t log, const struct catalog_estimate *estimate,
                        uint64_t begun_ms);
/* Updates a log's plan after a compaction has ended: with 0 and the log's new first offset, or with an error. */
void plan_conclude(struct cluster *cluster, uint32_t log, int status, uint64_t first_offset);
/* If the last compaction of some log has failed, sets state->uncompacted and state->compaction_status. */
void plan_report(const struct cluster *cluster, struct service_state *state);

/* As leader: plans the compaction that a CONTROL_COMPACT asks for; *value is its end. Returns as command_take. */
int plan_take(struct cluster *cluster, const struct control *control, uint64_t *value);

#endif
