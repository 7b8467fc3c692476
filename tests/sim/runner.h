/* runner: lives through many seeds, in processes of their own: one that dies of an assertion takes no other along. */
#ifndef CLOG_TESTS_SIM_RUNNER_H
#define CLOG_TESTS_SIM_RUNNER_H

#include "tests/sim/sim.h"

struct runner_options {
	struct sim_options sim; /* but for the seed */
	uint64_t first, count;
	unsigned processes;
	bool stops; /* at the first failure */
	bool quiet; /* tells nothing of failures */
	bool brief; /* does not search for the faults and features that they need */
	bool twice; /* each seed is lived through twice, and must give the same both times */
	bool digests; /* prints a digest of each seed's life */
};

struct runner_result {
	struct sim_counts counts;
	uint64_t failures;
	uint64_t failed_seed; /* the lowest */
	char sentence[CLOG_ERROR_TEXT_SIZE];
};

void runner_run(const struct runner_options *options, struct runner_result *result);
/* Turns off each kind of fault, and each feature, without which the life still fails. */
void runner_shrink(struct sim_options *options);
/* Lives through the first seed in this process, telling what happens. Returns whether every promise was kept. */
bool runner_trace(const struct runner_options *options);

#endif
