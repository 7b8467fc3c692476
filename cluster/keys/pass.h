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
 * A record goes only if the pass has read a later one with its key. A tombstone goes once it has been its key's only
 * record for PASS_TOMBSTONE_S, so that a consumer who has read an older value has that long to learn of the removal.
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
#define PASS_STEP_SIZE (512U << 10)  /* bytes of copies from which on a step ends */
#define PASS_TOMBSTONE_S 86400U
#define PASS_ROOM_MS 30000U /* for which it waits for room on the disk, before other logs get their turn */
#define PASS_SLICE_MS 2000U
#else                       /* A simulation (mutant.h) has seconds, and few records. */
#define PASS_STEP_SIZE 256U
#define PASS_TOMBSTONE_S 1U
#define PASS_ROOM_MS 1000U
#define PASS_SLICE_MS 1U
#endif
#define PASS_PAUSED_MAX 64U              /* paused passes, */
#define PASS_PAUSED_SIZE_MAX (96U << 20) /* and bytes of their tables. A pass that does not fit runs on */

enum pass_state { PASS_IDLE, PASS_STARTING, PASS_SCANNING, PASS_COPYING, PASS_PROPOSING, PASS_STATES };

/* A place in the companion or in the log. */
struct pass_place {
	uint32_t source;
	uint64_t offset, position;
	uint64_t number; /* of the record in the input */
};

/* Invariants, which pass.c asserts at each move:
 *
 * - It has a table (`newest`) from the first scan until it ends. Each round begins with an empty one.
 * - It has a frame only within a step. Only the move to IDLE may happen during a read.
 * - forgotten <= log.first_offset <= cut <= horizon, and `at` is within the part of its source that the state reads.
 * - The steps have judged each record before `at` exactly once, and none that the round's scan had no room for.
 *
 * And at each trim: it removes no record that is unjudged, or whose copy has not been proposed. */
struct pass {
	enum pass_state state;
	bool reading; /* the read is under way, also that of a pass that was given up */
	struct service_read read;
	uint64_t term;
	struct service_log log;    /* as the machine must have it; the pass moves its beginning */
	struct service_log copies; /* the companion, when the pass began */
	uint64_t cut, turn, forgotten;
	uint64_t horizon; /* up to which it scans the log (plan.h) */
	bool whole; /* it reads all kept records, and does not resume an interrupted pass */
	bool distinct; /* no two kept records have the same key */
	struct newest newest;
	struct pass_place at;    /* what it reads next */
	struct pass_place round; /* where the round began */
	struct pass_place part;  /* where the last part begins that the steps have reached */
	/* Original offsets. */
	uint64_t noted_end;  /* the scan has come so far */
	uint64_t copied_end; /* those below it are dealt with */
	uint64_t hiding_end; /* a kept tombstone below it may hide a kept value */
	/* Expiry, under expire_keys. */
	bool expiring;
	uint64_t start;  /* records below it go */
	uint64_t excess; /* bytes beyond the retention */
	/* The step. */
	struct log_frame *frame;      /* its copies; NULL: none */
	struct pass_place first_copy; /* where the original of the first one is */
	uint64_t entry;               /* of the step before, which must be applied first */
	uint64_t room_ms;             /* when it gives up waiting for room; 0: it has not begun to */
	/* Taking turns. */
	uint64_t slice_ms; /* when its turn is over */
	bool yields;       /* it pauses as soon as it can */
	struct pass *next; /* among the paused ones */
	/* For the event. */
	uint64_t scan_count, read_count, copy_count, begun_ms;
};

/* Whether this member can make passes now. */
bool pass_may_run(const struct cluster *cluster);
/* Whether a pass of that log is running or paused. */
bool pass_has(const struct cluster *cluster, uint32_t log);
/* The lowest place of a log's readers with `keep`, or UINT64_MAX. */
uint64_t pass_limit(const struct cluster *cluster, uint32_t log);
/* Begins a pass of a served log, which the machine has alike. It may do nothing, if an old read is still under way. */
void pass_begin(struct cluster *cluster, const struct catalog_row *row, uint64_t cut);
/* Whether all that a pass relies on is as it was. */
bool pass_is_intact(const struct cluster *cluster, const struct pass *pass);
/* Does the work of one turn of the event loop. */
void pass_turn(struct cluster *cluster);
/* Asks for a turn if the step before has been applied; or, at a look, if the pass waits for anything. */
void pass_advance(struct cluster *cluster, bool look);
/* Proposes to empty the companion, if there is one, of a log that is trimmed past all its kept records. Returns as
 * propose_entry. */
int pass_drop_copies(struct cluster *cluster, const struct catalog_row *row);
void pass_finish(struct cluster *cluster);

/* ---- turns.c: paused passes ---- */

/* A log waits for its turn. Returns whether it can have it now; otherwise the running pass pauses after its slice. */
bool turns_ask(struct cluster *cluster);
/* The same for a log that may have a paused pass. Returns whether it has continued that. */
bool turns_continue(struct cluster *cluster, uint32_t log);
/* Drops the paused passes that are not intact, and pauses the running one if that is due. */
void turns_advance(struct cluster *cluster);
void turns_finish(struct cluster *cluster);

/* ---- sieve.c: which records stay ---- */

/* Notes the record that the scan is at. */
void sieve_note(struct pass *pass, const struct service_record *original);
/* Adds a copy of a record to the step if it stays. alone_s is from its origin, or 0. -ENOMEM. */
int sieve_take(struct cluster *cluster, const struct service_record *original, const void *value, uint32_t alone_s);

#endif
