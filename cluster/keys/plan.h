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
 * redrive does not, so a dead-letter log gets its SERVICE_REDRIVE_READER before a pass. */
#ifndef CLOG_CLUSTER_KEYS_PLAN_H
#define CLOG_CLUSTER_KEYS_PLAN_H

#include <stdint.h>

struct catalog_estimate;
struct catalog_row;
struct cluster;
struct control;
struct service_state;

#ifndef CLOG_SIMULATED
#define PLAN_HISTORY_MS 3600000U
#define PLAN_WEIGHT_MIN (1U << 20) /* bytes */
#define PLAN_LOOK_MS 5000U         /* between two looks at a log, and two tries of a pass that fails */
#define PLAN_GRACE_MS 10000U       /* that readers get to catch up, once appends are refused */
#else /* A simulation (mutant.h) has seconds, and few records. */
#define PLAN_HISTORY_MS 1000U
#define PLAN_WEIGHT_MIN 1024U
#define PLAN_LOOK_MS 300U
#define PLAN_GRACE_MS 600U
#endif
#define PLAN_RECORD_WEIGHT 64U /* bytes that a record counts for besides its value */

/* Each log's plan is in its served row (struct catalog_plan). */
struct plans {
	uint32_t turn;  /* the place in the table of the log that is looked at next */
	uint32_t stuck; /* a log whose last pass has failed, if its plan still says so */
};

/* As leader: looks at the compacted logs, and begins a pass that is due. */
void plan_look(struct cluster *cluster);
/* A retention that spares current values would trim a log to this offset. */
void plan_offer(struct cluster *cluster, uint32_t log, uint64_t offset);
/* How far the pass of a served log may go by the places that its readers have now. */
uint64_t plan_limit(const struct cluster *cluster, uint32_t log);
/* The *horizon* of a pass with that cut: the records below it replace older ones, even those that stay in the history.
 * It is the cut, the end of what was the last record, or the log's end. */
uint64_t plan_horizon(const struct catalog_row *row, uint64_t cut);
/* An estimate has ended. */
void plan_take_estimate(struct cluster *cluster, uint32_t log, const struct catalog_estimate *estimate,
                        uint64_t begun_ms);
/* A pass has ended: with 0 and the first offset that it has left, or with an error. */
void plan_conclude(struct cluster *cluster, uint32_t log, int status, uint64_t first_offset);
/* Sets `uncompacted` and its status. */
void plan_report(const struct cluster *cluster, struct service_state *state);

/* As leader: decides CONTROL_COMPACT, as command_take does. */
int plan_take(struct cluster *cluster, const struct control *control, uint64_t *value);

#endif
