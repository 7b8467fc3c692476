/* A pass: the leader moves a log's beginning up to a cut, and keeps each key's current value in its companion
 * (machine/kept.h). It runs one pass at a time, and reads a little in each turn of the event loop.
 *
 *   IDLE --> STARTING --> SCANNING --> COPYING <--> PROPOSING --> IDLE
 *                             ^------- next round -------'
 *
 * Its input is the companion's old part and then the log. A scan finds the newest record of each key (newest.h). Then
 * the pass reads the input again, in *steps*. A step is an entry with the copies of the records that stay, and then one
 * that trims what was read. Any state can lead to IDLE: at an error, or when the leader, the log's settings or its
 * beginning change.
 *
 * With more keys than the table holds, the steps stop at the first record that the scan could not judge, and another
 * round scans the rest. So a pass always reaches its cut, and copies no record twice.
 *
 * Logs take turns. A pass that has run for PASS_SLICE_MS *pauses* while it scans or between two steps, if another log
 * is waiting. It keeps its table, so it loses no work.
 *
 * A record is dropped only if the pass has read a later one with its key. A tombstone stays until it has been its key's
 * only record for PASS_TOMBSTONE_S, so a consumer of an older value has that long to learn of the removal.
 *
 * On a full disk a step's copies are moves (storage/storage.h), since their originals go with the next entry. */
#ifndef CLOG_CLUSTER_KEYS_PASS_H
#define CLOG_CLUSTER_KEYS_PASS_H

#include "cluster/keys/newest.h"
#include "service/service.h"

struct catalog_row;
struct cluster;
struct log_frame;

#ifndef CLOG_SIMULATED
#define PASS_STEP_SIZE (512U << 10) /* a compaction step ends once it has copied this many bytes */
#define PASS_TOMBSTONE_S 86400U
#define PASS_ROOM_MS 30000U /* how long a compaction waits for disk space before it gives up */
#define PASS_SLICE_MS 2000U
#else /* The simulator (mutant.h) runs for seconds, and has few records. */
#define PASS_STEP_SIZE 256U
#define PASS_TOMBSTONE_S 1U
#define PASS_ROOM_MS 1000U
#define PASS_SLICE_MS 1U
#endif
#define PASS_PAUSED_MAX 64U              /* the most compaction passes that may be paused */
#define PASS_PAUSED_SIZE_MAX (96U << 20) /* memory of all paused passes; one that exceeds it runs on */

enum pass_state { PASS_IDLE, PASS_STARTING, PASS_SCANNING, PASS_COPYING, PASS_PROPOSING, PASS_STATES };

/* Where a compaction pass is in its input: first the hidden log of kept records, then the log itself. */
struct pass_place {
	uint32_t source;
	uint64_t offset, position;
	uint64_t number; /* the record's index in the whole input, from 0 */
};

/* One run of compaction over a log. pass.c asserts these invariants at each change of state:
 *
 * - It has a table of keys (`newest`) from the first scan until it ends. Each round begins with an empty one.
 * - It has a frame only within a step. Only the move to IDLE may happen during a read.
 * - forgotten <= log.first_offset <= cut <= horizon, and `at` is within the part of its source that the state reads.
 * - The steps have judged each record before `at` exactly once, and none that the round's scan had no room for.
 *
 * And at each trim: it removes no record that is unjudged, or whose copy has not been proposed. */
struct pass {
	enum pass_state state;
	bool reading; /* `read` is pending; this can outlast a pass that was given up */
	struct service_read read;
	uint64_t term;
	struct service_log log;    /* the log's expected state; the pass advances its first offset */
	struct service_log copies; /* the hidden log of kept records, as it was when the pass began */
	uint64_t cut, turn, forgotten;
	uint64_t horizon; /* the offset up to which it scans the log for newer values (plan.h) */
	bool whole; /* it reads all kept records, and does not resume an interrupted pass */
	bool distinct; /* no two kept records have the same key */
	struct newest newest;
	struct pass_place at;    /* the next record to read */
	struct pass_place round; /* where the current scan began */
	struct pass_place part;  /* the start of the last part (SERVICE_PART_SIZE) that copying has reached */
	/* Offsets in the log itself, also for records that are read from their copies. */
	uint64_t noted_end;  /* the scan has noted the records below this offset */
	uint64_t copied_end; /* the records below this offset have been copied or dropped */
	uint64_t hiding_end; /* a kept tombstone below this offset may still hide a kept older value */
	/* The expiry of current values, if the log has expire_keys. */
	bool expiring;
	uint64_t start;  /* records below this offset have expired, and are dropped */
	uint64_t excess; /* the bytes by which the log still exceeds its retention */
	/* The current step, which proposes a frame of copies and then trims their originals. */
	struct log_frame *frame;      /* the copies of the records that stay; NULL: none */
	struct pass_place first_copy; /* where the original of the frame's first copy is */
	uint64_t entry;               /* the previous step's last entry, which must be applied first */
	uint64_t room_ms;             /* when the step gives up waiting for disk space; 0: it is not waiting */
	/* Sharing the leader's time with the passes of other logs. */
	uint64_t slice_ms; /* when its time slice ends */
	bool yields;       /* another log is waiting, so the pass pauses as soon as it can */
	struct pass *next; /* the next in the list of paused passes */
	/* Figures for the event log_compacted. */
	uint64_t scan_count, read_count, copy_count, begun_ms;
};

/* Whether this member can compact logs now: it is a ready leader, and its catalog is intact. */
bool pass_may_run(const struct cluster *cluster);
/* Whether a compaction of that log is running or paused. */
bool pass_has(const struct cluster *cluster, uint32_t log);
/* The offset that compaction must not pass: the lowest of the log's readers with `keep`, or UINT64_MAX. */
uint64_t pass_limit(const struct cluster *cluster, uint32_t log);
/* Starts compacting a log up to `cut`; no trim of it may be pending. Does nothing if an old pass's read is pending. */
void pass_begin(struct cluster *cluster, const struct catalog_row *row, uint64_t cut);
/* Whether a compaction may go on: the term, the log's first offset and its settings are unchanged. */
bool pass_is_intact(const struct cluster *cluster, const struct pass *pass);
/* Does one short step of the running compaction. Call it in each turn of the event loop. */
void pass_turn(struct cluster *cluster);
/* Wakes the event loop for the running compaction if its last step is now applied, or with `look` in any case. */
void pass_advance(struct cluster *cluster, bool look);
/* Proposes to empty a log's hidden log of kept records, if it has one. Call it once a trim has passed all those
 * records. Returns as propose_entry. */
int pass_drop_copies(struct cluster *cluster, const struct catalog_row *row);
void pass_finish(struct cluster *cluster);

/* ---- turns.c: paused passes ---- */

/* Whether a log can start compacting now. If not, the running pass will pause once its time slice is over. */
bool turns_ask(struct cluster *cluster);
/* Resumes a log's paused compaction, if it has one and turns_ask allows it. Returns whether it did. */
bool turns_continue(struct cluster *cluster, uint32_t log);
/* Drops the paused compactions that are outdated, and pauses the running one if it has to yield. */
void turns_advance(struct cluster *cluster);
void turns_finish(struct cluster *cluster);

/* ---- sieve.c: which records stay ---- */

/* Notes the key of the record at pass->at, during the scan for each key's newest record. */
void sieve_note(struct pass *pass, const struct service_record *original);
/* Adds a record's copy to the compaction's frame if the record stays. alone_s: as in kept_origin. 0 or -ENOMEM. */
int sieve_take(struct cluster *cluster, const struct service_record *original, const void *value, uint32_t alone_s);

#endif
