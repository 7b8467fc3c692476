/* sim: a simulation: some members, the links between them, their clients, a schedule of faults, and the checker.
 *
 * A life of it is: members join one another; clients append and read while the schedule makes trouble; the trouble
 * stops; all members must come to the same end; a trial (trial.h) checks their progress under one lasting fault. One seed says it all. */
#ifndef CLOG_TESTS_SIM_SIM_H
#define CLOG_TESTS_SIM_SIM_H

#include "tests/mutants/mutants.h"
#include "tests/sim/check.h"
#include "tests/sim/client.h"
#include "tests/sim/configs.h"
#include "tests/sim/coordinator.h"
#include "tests/sim/damage/aim.h"
#include "tests/sim/excuses/excuses.h"
#include "tests/sim/excuses/shares.h"
#include "tests/sim/faults.h"
#include "tests/sim/features/features.h"
#include "tests/sim/features/ids.h"
#include "tests/sim/goals.h"
#include "tests/sim/holder.h"
#include "tests/sim/keys/keys.h"
#include "tests/sim/keys/lockers.h"
#include "tests/sim/net.h"
#include "tests/sim/node.h"
#include "tests/sim/producer.h"
#include "tests/sim/queue/worker.h"
#include "tests/sim/schedule.h"
#include "tests/sim/space.h"
#include "tests/sim/trial.h"
#include "tests/sim/world.h"

#define SIM_CLIENTS_MAX 6

/* What must happen often enough for lives with many logs to prove something. */
enum sim_event {
	SIM_RAISED,    /* the cluster's level */
	SIM_EARLY,     /* a leader has sent an early result */
	SIM_CREATED,   /* a log */
	SIM_REMOVED,   /* a log */
	SIM_VOID,      /* a record was committed after its log's removal */
	SIM_EXPIRED,   /* a log was trimmed by its retention */
	SIM_ARCHIVED,  /* a pack was made of a segment */
	SIM_MERGED,    /* of other packs */
	SIM_REPAIRED,  /* of another member's records, in place of lost ones */
	SIM_FETCHED,   /* of the leader's, for its base */
	SIM_INSTALLED, /* a base with an archive */
	SIM_PACK_ROT,
	SIM_NEAR_ROT, /* of frames that only the near mark covers */
	SIM_NEAR_LOST,
	SIM_GRANTED,   /* a reader, to a process */
	SIM_LAPSED,    /* a lease, and another process got the reader */
	SIM_HUNG,      /* a holder, until it lost its reader */
	SIM_SKIPPED,   /* records that a reader had not handled, by a trim */
	SIM_ADVANCED,  /* a reader's place */
	SIM_KEPT,      /* retention stopped at a reader's place */
	SIM_COMMITTED, /* a group's offset */
	SIM_IDLED,     /* a group's reader, until it was removed */
	SIM_ROSTER_STORED,
	SIM_ROSTER_RENEWED, /* the same one was written again */
	SIM_WORKED,         /* a worker has acknowledged the record at its reader's place */
	SIM_PASSED,         /* or one above it */
	SIM_FAILED,         /* an attempt */
	SIM_RESUMED,        /* a take, under its token */
	SIM_POSTPONED,      /* a worker's pause was confirmed */
	SIM_RELEASED,       /* the time of a `release` was */
	SIM_SLIP,           /* a new one was committed */
	SIM_SLIP_COPIED,
	SIM_SLIPPED, /* a failed mark has made way for its slip */
	SIM_AGENDA_TRIMMED,
	SIM_AGENDA_REMOVED, /* since it was empty */
	SIM_WOKEN,          /* one job */
	SIM_WOKEN_ALL,
	SIM_LISTED,  /* a waiting job */
	SIM_RESCUED, /* one has become a dead letter before retention took it */
	SIM_LATE_OK,
	SIM_SKIPPED_ONE, /* by an operator */
	SIM_SET_ASIDE,
	SIM_REDRIVEN,       /* a dead letter went back */
	SIM_MOVED_PAST,     /* a reader was moved forward while records above its place were acknowledged */
	SIM_PRODUCED,       /* a producer's batch was committed */
	SIM_REPEATED,       /* one that was acknowledged got its offset again */
	SIM_TOO_OLD,        /* one was refused as older than what is remembered, */
	SIM_GAP,            /* for a gap, */
	SIM_FENCED,         /* or for its epoch */
	SIM_EVICTED,        /* so many other rows were used that a producer's may be gone */
	SIM_COMPACTED,      /* a pass has moved a log's beginning */
	SIM_SELF_BEGUN,     /* further than anybody has asked */
	SIM_RECOPIED,       /* a copy was copied */
	SIM_FORGOTTEN,      /* a tombstone was dropped */
	SIM_KEY_EXPIRED,    /* a trim has dropped kept records */
	SIM_KEPT_VALUE,     /* a key's value was read from its copy */
	SIM_GAP_READ,       /* a read with `kept` has passed a gap */
	SIM_SWAPPED,        /* a change that names a version has succeeded */
	SIM_CONFLICT,       /* one was refused for its condition */
	SIM_RENAMED,        /* a key */
	SIM_COMPRESSED,     /* a pack was written beside compressed ones */
	SIM_CAPPED,         /* an append was refused for its log's cap */
	SIM_PART_TRIMMED,   /* a trim has stopped at the beginning of a part */
	SIM_PART_COMPACTED, /* a pass has */
	SIM_INCREMENTED,    /* a counter, under a lock */
	SIM_LOCK_BUSY,
	SIM_LOCK_RESUMED,
	SIM_LOCK_LOST,
	SIM_LOCK_TOKEN, /* a fencing token was compared with that of another holder */
	SIM_LOCK_BROKEN,
	SIM_LOCK_FENCED, /* a change was refused for its lock */
	SIM_IDENTIFIED,  /* an append with an id was committed */
	SIM_ID_REPEATED, /* one was answered as a repeat */
	SIM_ID_EXPIRED,  /* one was committed again, after its receipt had gone */
	SIM_AIMED,       /* a life */
	SIM_PAST_MARK,   /* a strike has damaged a member's last write */
	SIM_LOST_WRITE,
	SIM_MISDIRECTED,
	SIM_RELAPSE,         /* lost writes have brought cut entries back into a sealed segment, */
	SIM_RELAPSE_JOINED,  /* and then a member has joined */
	SIM_PAIR_ROT,        /* two of three members had rot in different records, and the third stayed away */
	SIM_BLACKOUT,        /* all members have lost power, and a minority stayed away */
	SIM_BLACKOUT_TORN,   /* and it tore a frame */
	SIM_BLACKOUT_REUSED, /* in a store that was reused */
	SIM_EVENT_COUNT
};

/* What happened, of one life or of many. */
struct sim_counts {
	uint64_t seeds, steps, virtual_us, commits, records, acknowledged, refused, unknown, elections, reads, lives,
		failures;
	uint64_t faults[FAULT_COUNT];
	uint64_t events[SIM_EVENT_COUNT];
	uint64_t pairs[FEATURE_COUNT][FEATURE_COUNT]; /* lives in which two features have met */
	uint64_t trials[FAULT_COUNT];      /* that were passed */
	uint64_t waits[WAITS_CALLERS_MAX]; /* for the disk on the event loop, by caller */
	struct shares shares;
};

enum sim_logs { SIM_BY_SEED, SIM_ONE_LOG, SIM_MANY_LOGS, SIM_KEYED_LOGS };

/* Groups of checks that can be skipped. */
enum sim_check {
	SIM_CHECK_PROGRESS, /* there is no trial then */
	SIM_CHECK_HEALTH,
	SIM_CHECK_LOOP, /* the event loop does not wait for the disk */
	SIM_CHECK_COUNT
};

struct sim_options {
	uint64_t seed;
	uint64_t faults;  /* the kinds that may happen, as FAULT_BIT */
	uint64_t forced;  /* those that every life has, whatever its seed draws */
	uint64_t skipped; /* bits 1 << enum sim_check */
	unsigned members; /* 0: the seed says */
	enum sim_logs logs;
	enum aim_choice aim;
	uint64_t features_off, features_forced; /* as FEATURE_BIT; the seed decides about the others */
	bool traced;
	const struct mutant *mutant; /* NULL: none */
};

struct sim {
	struct world world;
	struct sim_options options;
	struct sim_counts counts;
	struct net net;
	struct node nodes[NET_NODES_MAX];
	unsigned node_count;
	uint32_t segment_size, deadline_ms;
	unsigned voters;
	bool many;  /* logs are created in this life */
	struct features features;
	struct keys_life keys;
	struct locker lockers[LOCKERS_MAX];
	unsigned locker_count;
	struct space_life space;
	struct client clients[SIM_CLIENTS_MAX];
	unsigned client_count;
	struct holder holders[HOLDERS_MAX];
	unsigned holder_count;
	struct coordinator coordinator;
	struct configs configs;
	struct worker workers[WORKERS_MAX];
	unsigned worker_count;
	struct producer producers[PRODUCER_COUNT_MAX];
	struct ids_life ids;
	struct schedule schedule;
	struct aim aim;
	struct trial trial;
	struct goals goals;
	struct check check;
	struct excuses excuses;
	unsigned stage; /* of settling */
	uint64_t settle_by_us;
	uint64_t settle_worked; /* SIM_WORKED and SIM_COMPACTED at the last look */
	uint64_t probes; /* the appends from here on are those that ask for progress */
	bool over;
};

/* Lives through a seed. Returns whether every promise was kept; if not, the sentence and when it was. */
bool sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
              uint64_t *broken_us, uint64_t *hash);
void sim_add(struct sim_counts *total, const struct sim_counts *counts);

/* ---- settle.c ---- */

/* The trouble has stopped: waits until all have come to the same end, appends once more everywhere, waits again, and
 * checks. */
void settle_start(struct sim *sim);
/* For a replay: where each member stands. */
void settle_trace(struct sim *sim);

/* ---- life.c ---- */

/* A fault has happened. */
void sim_count(struct sim *sim, enum fault fault);
bool sim_checks(const struct sim *sim, enum sim_check check);
/* The name of check i, or NULL for SIM_CHECK_COUNT. */
const char *sim_check_name(unsigned i);
/* A node that is up, by the dice; NULL when there is none. */
struct node *sim_any_up(struct sim *sim);

#endif
