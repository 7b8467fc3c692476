/* goals: deadlines for liveness. Each reader, log and member has a clock of its own, which only its own progress sets
 * back. So a busy one cannot excuse a starved one. */
#ifndef CLOG_TESTS_SIM_GOALS_H
#define CLOG_TESTS_SIM_GOALS_H

#include "tests/sim/check.h"
#include "tests/sim/net.h"
#include "tests/sim/world.h"

#define GOALS_TICK_US (100 * (uint64_t)WORLD_MS) /* between two looks at a goal */
constexpr uint64_t GOALS_SCRUB_US = 10 * (uint64_t)WORLD_SECOND; /* more than a scrub rests between two passes */

struct goal {
	uint64_t progress;  /* the most so far */
	uint64_t waited_us; /* since that grew, while the goal was open */
};

struct scrub_goal {
	uint64_t position; /* look_scrubbed at the last tick */
	unsigned passes;   /* that have begun while the goal was open */
};

struct goals {
	const char *stage; /* the name of the trial, or "settling" */
	uint64_t bound_us; /* for which a goal may wait */
	struct goal health, command, space;
	struct goal logs[CHECK_LOGS_MAX];
	struct goal readers[CHECK_READERS_MAX];
	struct goal members[NET_NODES_MAX];
	struct scrub_goal scrubs[NET_NODES_MAX];
};

/* Sets all clocks to zero. */
void goals_start(struct sim *sim, const char *stage, uint64_t bound_us);
/* Call it at each tick at which the goal is open. Breaks the world with that sentence if the goal has waited for too
 * long without more progress. */
void goals_wait(struct sim *sim, struct goal *goal, uint64_t progress, const char *format, ...)
	__attribute__((format(printf, 4, 5)));
/* Grows as the members lack fewer of the records that they fetch for a snapshot. Packs are tiny here, and each takes
 * its syncs, so that may last longer than the bound. */
uint64_t goals_fetch_progress(const struct sim *sim);
/* Call it at each tick at which a member waits for its scrub to reach a file. The scrub pauses after each file, and a
 * pass leaves out those that are newer than itself, so with hundreds of files that takes longer than the bound.
 * Each step up to the end of the next pass therefore leaves the member's goal at least GOALS_SCRUB_US. Returns whether
 * there was such a step. */
bool goals_scrub(struct sim *sim, unsigned node, uint64_t position);
/* Waits for each reader that check_reader_lags names. True if there is none. */
bool goals_readers(struct sim *sim, unsigned nodes, uint64_t entry);
/* Waits for passes to compact the log up to the offset. True if they have. */
bool goals_pass(struct sim *sim, uint32_t log, uint64_t offset);
/* A disk may be too slow for the load, so no deadline shows that reclaim starves. This counts the chores that overtake
 * it instead. */
void goals_chore_begins(struct node *node, const struct log_job *job);

#endif
