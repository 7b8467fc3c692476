#include "tests/sim/hunt.h"

#include <inttypes.h>
#include <stdio.h>

void hunt_prepare(const struct mutant *mutant, struct sim_options *options)
{
	options->mutant = mutant;
	if (options->logs == SIM_BY_SEED)
		options->logs = mutant->keys ? SIM_KEYED_LOGS : mutant->many ? SIM_MANY_LOGS : SIM_ONE_LOG;
	if (options->aim == AIM_BY_SEED)
		options->aim = mutant->aimed ? AIM_ALWAYS : AIM_NEVER;
	options->forced |= mutant->needs;
	options->features_forced |= mutant->features;
	if (mutant->alone) {
		options->faults = mutant->needs;
		options->skipped |= 1u << SIM_CHECK_PROGRESS;
	}
}

/* Lives through the seed without the mutant, and reports a failure like any other. */
static bool fails_without(struct runner_options runner, uint64_t seed)
{
	struct runner_result result;
	runner.sim.mutant = NULL;
	runner.first = seed;
	runner.count = runner.processes = 1;
	runner.quiet = false;
	runner_run(&runner, &result);
	return result.failures > 0;
}

static bool hunt(struct runner_options runner, const struct mutant *mutant)
{
	struct runner_result result;
	runner.count = mutant->bound < runner.count ? mutant->bound : runner.count;
	runner.stops = runner.quiet = true;
	hunt_prepare(mutant, &runner.sim);
	runner_run(&runner, &result);
	if (result.failures == 0) {
		printf("%-22s NOT CAUGHT in %" PRIu64 " seeds (%s)\n", mutant->name, runner.count, mutant->what);
		return false;
	}
	if (fails_without(runner, result.failed_seed)) {
		printf("%-22s REAL FAULT: seed %" PRIu64 " also fails without it\n", mutant->name, result.failed_seed);
		return false;
	}
	printf("%-22s caught by seed %" PRIu64 ", bound %" PRIu64 " (%s): %s\n", mutant->name, result.failed_seed,
	       mutant->bound, mutant->what, result.sentence);
	return true;
}

unsigned hunt_all(const struct runner_options *runner, const struct mutant *only)
{
	unsigned hunted = 0, failed = 0;
	for (size_t i = 0; i < mutant_count; i++) {
		if (only != NULL ? only != &mutants[i] : mutants[i].bound == 0)
			continue;
		hunted++;
		failed += !hunt(*runner, &mutants[i]);
	}
	printf("%u passed, %u failed\n", hunted - failed, failed);
	return failed;
}
