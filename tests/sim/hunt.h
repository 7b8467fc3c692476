/* hunt: shows that the simulator finds what is wrong, by a search for a seed that catches each mutant. */
#ifndef CLOG_TESTS_SIM_HUNT_H
#define CLOG_TESTS_SIM_HUNT_H

#include "tests/sim/runner.h"

/* Gives lives the mutant, and the logs and faults that its row asks for. */
void hunt_prepare(const struct mutant *mutant, struct sim_options *options);
/* Looks for the first seed that fails with each mutant, or only that one, as far as its bound, and runner.count seeds,
 * go. If that seed also fails without the mutant, it has found a real fault: that is reported, and the hunt fails.
 * Returns how many hunts failed. */
unsigned hunt_all(const struct runner_options *runner, const struct mutant *only);

#endif
