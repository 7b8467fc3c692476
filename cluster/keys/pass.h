/* A pass: the leader moves a log's beginning up to a cut, and keeps each key's current value in its companion
 * (machine/kept.h). It makes one pass at a time, and reads a little in each turn of the event loop.
 *
 *   IDLE --> SCANNING_LOG --> SCANNING_KEPT --> COPYING <--> PROPOSING --> IDLE
 *
 * The scans note each key's last offset. Then the pass reads the companion's old part and the log again, in *steps*. A
 * step is an entry with the copies of the records that stay, and then one that trims what was read. Any state can lead
 * to IDLE: at an error, or when the leader, the log's settings or its beginning change.
 *
 * A record goes only if the pass has read a later one with its key. So a table that is full loses nothing: it lowers
 * the cut, and keeps the records of keys that it lacks. A tombstone goes once it has been its key's only record for
 * PASS_TOMBSTONE_S, so that a consumer who has read an older value has that long to learn of the removal.
 *
 * On a full disk a step's copies are moves (retention/retention.h), since their originals go with the next entry. */
#ifndef CLOG_CLUSTER_KEYS_PASS_H
#define CLOG_CLUSTER_KEYS_PASS_H

#include "cluster/keys/table.h"
#include "service/service.h"

struct catalog_row;
struct cluster;
struct log_frame;

#ifndef CLOG_SIMULATED
#define PASS_KEYS_MAX (1U << 20)     /* in its table, */
#define PASS_STEP_SIZE (512U << 10)  /* bytes of copies from which on a step ends */
#define PASS_TOMBSTONE_S 86400U
#define PASS_ROOM_MS 30000U /* for which it waits for room on the disk, before other logs get their turn */
#else /* A simulation (mutant.h) has seconds, and few records. */
#define PASS_KEYS_MAX 8U
#define PASS_STEP_SIZE 256U
#define PASS_TOMBSTONE_S 1U
#define PASS_ROOM_MS 1000U
#endif
#define PASS_TABLE_SIZE_MAX (64U << 20) /* bytes of memory */

enum pass_state { PASS_IDLE, PASS_SCANNING_LOG, PASS_SCANNING_KEPT, PASS_COPYING, PASS_PROPOSING, PASS_STATES };

/* A place in the companion or in the log. */
struct pass_place {
	uint64_t offset, position;
};

struct pass {
	enum pass_state state;
	bool reading; /* the read is under way, also that of a pass that was given up */
	struct service_read read;
	uint64_t term;
	struct service_log log;    /* as the machine must have it; the pass moves its beginning */
	struct service_log copies; /* the companion, when the pass began */
	uint64_t cut, turn, forgotten;
	bool whole; /* it reads all kept records, and does not resume an interrupted pass */
	struct table table;
	/* What it reads: the log or the companion, from `at` up to `end`. */
	uint32_t source;
	struct pass_place at;
	uint64_t end;
	uint64_t copied_end; /* the original offsets below it are dealt with */
	/* Expiry, under expire_keys. */
	bool expiring;
	uint64_t start;  /* records below it go */
	uint64_t excess; /* bytes beyond the retention */
	/* The step. */
	struct log_frame *frame;      /* its copies; NULL: none */
	struct pass_place first_copy; /* where the original of the first one is */
	uint64_t entry;               /* of the step before, which must be applied first */
	uint64_t room_ms;             /* when it gives up waiting for room; 0: it has not begun to */
	/* For the event. */
	uint64_t read_count, copy_count, begun_ms;
};

/* Whether this member can make passes now. */
bool pass_may_run(const struct cluster *cluster);
/* Whether a pass of that log is under way. */
bool pass_has(const struct cluster *cluster, uint32_t log);
/* The lowest place of a log's readers with `keep`, or UINT64_MAX. */
uint64_t pass_limit(const struct cluster *cluster, uint32_t log);
/* Begins a pass of a served log, which the machine has alike. It may do nothing, if an old read is still under way. */
void pass_begin(struct cluster *cluster, const struct catalog_row *row, uint64_t cut);
/* Does the work of one turn. */
void pass_turn(struct cluster *cluster);
/* Asks for a turn if the step before has been applied; or, at a look, if the pass waits for anything. */
void pass_advance(struct cluster *cluster, bool look);
/* Proposes to empty the companion, if there is one, of a log that is trimmed past all its kept records. Returns as
 * entries_propose. */
int pass_drop_copies(struct cluster *cluster, const struct catalog_row *row);
void pass_finish(struct cluster *cluster);

/* ---- sieve.c: which records stay ---- */

/* Notes a record of the source in the table. Returns false if the scan of the log has to end before it. */
bool sieve_note(struct pass *pass, const struct service_record *original);
/* Adds a copy of a record to the step if it stays. alone_s is from its origin, or 0. -ENOMEM. */
int sieve_take(struct cluster *cluster, const struct service_record *original, const void *value, uint32_t alone_s);

#endif
