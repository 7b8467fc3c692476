/* excuses: when a fault, or an entry that is not committed yet, lifts a promise.
 *
 * 1. An excuse concerns only the members, logs and entries that its cause has touched, and ends with that cause. No
 *    check asks whether a kind of fault has ever happened in a life.
 * 2. A leader decides when it proposes an entry, and the checker judges at the commit. So causes are noted after each
 *    step of a member, as the last entry that they may have shaped.
 * 3. A member's own belief, such as that it lacks room, excuses it only while its disk gives it cause.
 * 4. A check that accepts an excuse counts its cases (shares.h).
 *
 * The causes, what each excuses, and for how long:
 * - A full disk: refusals, and the entries that a leader proposes meanwhile, until the member has room again. It must
 *   notice that within EXCUSES_ROOM_US of its next attempt to prepare a segment.
 * - A full disk or a cap that urges a pass: that log's lost jobs, history and parts, until the pass is over.
 * - Damage, or failed reads: that member's errors and the entries that it had, until it is whole again.
 * - A start, a snapshot, damage, or a full table of sessions: that member's loss of the evicted sessions that were open
 *   then, for ever.
 * - A snapshot that waits for archived records: timeouts of appends at that member, until shortly after the wait.
 * - A leap of the leader's clock: the times of earlier records, for ever. A job may be early only as the manual says.
 * - A trim or a move that is not committed yet: the records that it concerns, until shortly after its commit.
 *
 *   excuses.c    room, damage, rosters and settings      proposals.c  changes of readers that are not committed yet
 *   clocks.c     wrong clocks                            durable.c    lost disks */
#ifndef CLOG_TESTS_SIM_EXCUSES_EXCUSES_H
#define CLOG_TESTS_SIM_EXCUSES_EXCUSES_H

#include "cluster/machine/dedup.h"
#include "service/levels.h"
#include "tests/sim/check.h"
#include "tests/sim/net.h"
#include "tests/sim/queue/shifts.h"

#define EXCUSES_ROOM_US (5 * (uint64_t)WORLD_SECOND)  /* after which a member must have noticed that it has room */
#define EXCUSES_STALE_US (3 * (uint64_t)WORLD_SECOND) /* for which a deposed leader or a failed lookup may last */
#define EXCUSES_SKEW_NS UINT64_C(2000000000)          /* by which right clocks differ at most */
#define EXCUSES_GRACE_US (DEDUP_GRACE_MS * (uint64_t)WORLD_MS * 9 / 10) /* which has not passed by any clock */

/* A condition that comes and goes. */
struct spell {
	bool holds;
	uint64_t until_us; /* when it last held; 0: it never has */
};

/* Settings of a log for which a member refuses some appends or trims. */
enum excuses_rule { EXCUSES_AT_CAP, EXCUSES_COMPACT, EXCUSES_AGE, EXCUSES_RULES };

/* Why a leader's pass may take more than usual. The reason lasts until that pass is over. */
enum excuses_urge {
	EXCUSES_OVERTAKES, /* a full disk or the cap has stopped the log's writers, and readers are in the way */
	EXCUSES_FILLING,   /* the disk is about to stop them */
	EXCUSES_NEAR_CAP,  /* the cap is */
	EXCUSES_RETAINS,   /* the log has a retention */
	EXCUSES_URGES
};

/* A member whose disk has lost entries, and the last one that it had. */
struct excuses_loss {
	uint64_t member, entry;
	struct log_term *terms; /* of its log then */
	size_t term_count;
};

/* What is noted of a member. */
struct excuses_node {
	uint64_t term;                /* in which it last led */
	uint64_t cramped_until_us;    /* it may lack room until then */
	uint64_t fired_us;            /* when its disk failed a call; 0: it has not since it was opened */
	bool lacks_room, doubts_room; /* as look.h has them; the doubt is from a time when it had cause */
	bool starves;                 /* its current write may fail for lack of room */
	struct spell leads;
	struct spell settled;                /* it leads, and the grace of its election may be over */
	struct spell short_of_room, filling; /* as leader */
	struct spell blind;                  /* it cannot read some records */
	struct spell broken;                 /* its state lacks entries */
	struct spell harmed;                 /* its disk has damage, or fails */
	struct spell fetches;                /* a snapshot waits for archived records */
	struct spell rules[CHECK_LOGS_MAX][EXCUSES_RULES];
	struct spell below[SERVICE_LEVEL_MAX + 1]; /* that level */
	bool urges[CHECK_LOGS_MAX][EXCUSES_URGES];
	uint64_t applied, entry;        /* its last ones at the last look */
	uint64_t clock_set_us, session; /* the same */
	uint64_t evicted_us;            /* when it last found that its session had made room for another */
	uint64_t elected_us;            /* when it became the leader, if it leads */
	uint64_t seen_term;             /* at the last look; 0: it has just started */
	uint64_t sessions_entry;        /* it may have forgotten the evicted sessions up to this one */
	uint64_t rosters_entry;         /* it may miss the rosters of the notes up to this one */
	uint64_t unkept_entry;          /* it has had cause to delete the notes up to this one */
};

/* Each entry here is the last one that a leader has proposed under that cause. */
struct excuses {
	struct excuses_node nodes[NET_NODES_MAX];
	uint64_t commit;       /* the highest at any member */
	uint64_t hidden_entry; /* the last one that damage has hidden from the checker */
	uint64_t filling_entry, blind_entry;
	uint64_t capped_entries[CHECK_LOGS_MAX];
	uint64_t roster_entry; /* it had no room while it stored a roster */
	uint64_t evict_entry;  /* it ends a session, to make room for another */
	uint64_t urged_entries[CHECK_LOGS_MAX][EXCUSES_URGES];
	uint64_t trimmed[CHECK_LOGS_MAX]; /* the highest first offset that a leader has proposed */
	/* The leaders' clock *leaps* if a leader's is set, or if a leader with another time follows. */
	uint64_t shift_ns; /* of the last leader's */
	uint64_t back_entry; /* the last one before a leap back */
	size_t leap_count;
	struct shifts shifts;
	uint64_t still_entry; /* times stood still, since the clock was behind them */
	struct excuses_loss *losses;
	size_t loss_count;
};

void excuses_finish(struct sim *sim);
/* A step of the member is over, or has given an answer; the member is about to die. */
void excuses_look(struct node *node);
void excuses_dies(struct node *node);
/* An outage has made one of its reads fail. Until then, the outage has hidden nothing from it. */
void excuses_meets_outage(const struct node *node);
/* Its disk is damaged or replaced, and may have lost the entries up to this one. */
void excuses_lose(struct node *node, uint64_t entry);
/* The member is whole again, which ends that excuse. 0 ends it for all. */
void excuses_regain(struct sim *sim, uint64_t member);

/* ---- Room ---- */

/* Whether the member's disk is limited, or was so lately that the member need not have recovered. */
bool excuses_cramped(const struct node *node);
/* Whether a write may fail. The reserve prevents that, unless it is taken away or an install needs more. */
bool excuses_starves(const struct node *node);
/* Whether the others commit faster than this member's crawling disk can write. reference/health.md: "If its lag grows,
 * its disk or network is too slow". */
bool excuses_outrun(const struct node *node);
/* Whether a leader has been short of room since then. */
bool excuses_short_since(const struct sim *sim, uint64_t us);
/* When the entry being judged was proposed: whether the leader had no room for a roster, whether its disk was about to
 * refuse records, and whether the log was at its cap. */
bool excuses_roster_refused(const struct sim *sim);
bool excuses_filling(const struct sim *sim);
bool excuses_capped(const struct sim *sim, uint32_t log);
/* Whether the entry being judged is of a pass with that urge; or the log has had such a pass since an entry. */
bool excuses_urged(const struct sim *sim, const struct check_log *log, enum excuses_urge urge);
bool excuses_urged_since(const struct sim *sim, const struct check_log *log, enum excuses_urge urge, uint64_t entry);

/* ---- Damage ---- */

/* Whether damage hides an entry from the checker that some member holds for committed. */
bool excuses_hidden(const struct sim *sim);
/* Whether a read may fail at the member; and whether the member may report damage. */
bool excuses_unreadable(const struct node *node);
bool excuses_harmed(const struct node *node);
/* Whether the member was damaged when a read began that times out now. operate/disks.md: until the repair, "reads
 * fail". */
bool excuses_read_waited(const struct node *node);
/* Whether a leader has met unreadable records since then; or had when it proposed the entry being judged. */
bool excuses_blind_since(const struct sim *sim, uint64_t us);
bool excuses_blind(const struct sim *sim);
/* Whether damage has kept entries out of the state of that member, or of a leader, since then. */
bool excuses_broken_since(const struct node *node, uint64_t us);
/* Whether the member may miss the roster that this entry has stored (service/readers/rosters.h). */
bool excuses_roster(const struct node *node, uint64_t entry);
/* From now on it may miss all that are in its log. */
void excuses_lose_rosters(struct node *node);

/* ---- Clocks ---- */

/* Whether the leaders' clock has leapt back since the entry was proposed. */
bool excuses_set_back(const struct sim *sim, uint64_t entry);
/* Whether it has leapt back since, or the times of entries have stood still. */
bool excuses_mistimed(const struct sim *sim, uint64_t entry);
/* Whether a voter's clock is far from the member's: any voter's, or one that a majority agrees with. */
bool excuses_far_from_any(const struct node *node);
bool excuses_far_from_most(const struct node *node);

/* ---- Settings and commands ---- */

/* Whether that member, or a leader, has gone by the rule since then; or by a level below this one. */
bool excuses_rule_since(const struct node *node, uint32_t log, enum excuses_rule rule, uint64_t us);
bool excuses_below_since(const struct node *node, unsigned level, uint64_t us);
/* Whether the member has lately applied no entries, because a snapshot waited for archived records. */
bool excuses_fetching(const struct node *node);
/* Whether the member has lost its own session to a newer one since then. */
bool excuses_evicted_since(const struct node *node, uint64_t us);
/* Whether a leader since then may have forgotten a client's evicted session; and whether one has led for so long that
 * it need not accept the batches of old ones. */
bool excuses_forgotten_since(const struct sim *sim, uint64_t session, uint64_t us);
bool excuses_settled_since(const struct sim *sim, uint64_t us);
/* Whether a leader has proposed to trim or compact the record. */
bool excuses_trimmed(const struct sim *sim, uint32_t log, uint64_t offset);
/* Whether a proposed entry was still open at that time, or a leader may have gone by the state before it. */
bool excuses_open_at(const struct sim *sim, uint64_t entry, uint64_t us);

/* ---- Within this folder ---- */

static inline void excuses_raise(uint64_t *mark, uint64_t value)
{
	*mark = value > *mark ? value : *mark;
}

/* The member leads, and its log ends with that entry; it has proposed the frame. */
void excuses_look_at_clock(struct node *node, uint64_t entry);
void excuses_take_proposal(const struct node *node, const struct log_frame *frame);

#endif
