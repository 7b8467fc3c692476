#include "tests/sim/hunt.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cluster/raft/shim.h"
#include "tests/sim/mutants.h"

const struct mutant *mutant_find(const char *name)
{
	for (size_t i = 0; i < mutant_count; i++)
		if (strcmp(mutants[i].name, name) == 0)
			return &mutants[i];
	return NULL;
}

void mutant_switch_on(const struct mutant *mutant, struct sim_options *options)
{
	options->ignored_sync = mutant->ignored_sync;
	if (options->logs == SIM_BY_SEED)
		options->logs = mutant->keys ? SIM_KEYED_LOGS : mutant->many ? SIM_MANY_LOGS : SIM_ONE_LOG;
	options->cut = mutant->cut;
	options->lost_ending = mutant->lost_ending;
	options->no_resize = mutant->no_resize;
	options->forced |= mutant->needs;
	if (mutant->alone) {
		options->faults = mutant->needs;
		options->skipped |= 1u << SIM_CHECK_PROGRESS;
	}
	shims_off = mutant->shims_off;
	cluster_mutant = mutant->mutation;
}

void mutant_switch_off(struct sim_options *options)
{
	static const struct mutant none = {0};
	mutant_switch_on(&none, options);
}

static void run(struct runner_options *runner, const struct mutant *mutant, struct runner_result *result)
{
	runner->stops = runner->quiet = true;
	runner->mutant = mutant;
	if (mutant != NULL)
		mutant_switch_on(mutant, &runner->sim);
	runner_run(runner, result);
	mutant_switch_off(&runner->sim);
}

/* Tries at most *left seeds, and takes those that it needed off. */
static bool hunt(const struct runner_options *options, const struct mutant *mutant, uint64_t *left)
{
	struct runner_options runner = *options;
	struct runner_result result;
	runner.count = mutant->bound < runner.count ? mutant->bound : runner.count;
	runner.count = *left < runner.count ? *left : runner.count;
	run(&runner, mutant, &result);
	*left -= result.failures > 0 ? result.failed_seed - runner.first + 1 : runner.count;
	if (result.failures > 0)
		printf("%-22s caught by seed %" PRIu64 ", bound %" PRIu64 " (%s): %s\n", mutant->name,
		       result.failed_seed, mutant->bound, mutant->what, result.sentence);
	else
		printf("%-22s NOT CAUGHT in %" PRIu64 " seeds (%s)\n", mutant->name, runner.count, mutant->what);
	fflush(stdout);
	return result.failures > 0;
}

unsigned hunt_all(const struct runner_options *runner, const struct mutant *only)
{
	unsigned hunted = 0, missed = 0;
	for (size_t i = 0; i < mutant_count; i++) {
		if (mutants[i].bound == 0 || (only != NULL && only != &mutants[i]))
			continue;
		hunted++;
		missed += !hunt(runner, &mutants[i], &(uint64_t){UINT64_MAX});
	}
	printf("mutants: %u caught, %u not caught\n", hunted - missed, missed);
	return missed;
}

static bool catches(const struct runner_options *options, const struct mutant *mutant, uint64_t *left)
{
	struct runner_options runner = *options;
	struct runner_result with, without;
	runner.first = mutant->seed;
	runner.count = runner.processes = 1;
	run(&runner, mutant, &with);
	run(&runner, NULL, &without);
	if (without.failures > 0)
		printf("%s: seed %" PRIu64 " fails without it, too: %s\n", mutant->name, mutant->seed,
		       without.sentence);
	if (with.failures > 0 || without.failures > 0)
		return without.failures == 0;
	printf("%s: seed %" PRIu64 " does not catch it any more\n", mutant->name, mutant->seed);
	return hunt(options, mutant, left);
}

unsigned hunt_again(const struct runner_options *runner)
{
	unsigned hunted = 0, missed = 0;
	uint64_t left = HUNT_SEEDS_MAX;
	for (size_t i = 0; i < mutant_count; i++) {
		if (mutants[i].bound == 0)
			continue;
		hunted++;
		missed += !catches(runner, &mutants[i], &left);
	}
	printf("mutants: %u caught, %u not caught\n", hunted - missed, missed);
	if (left < HUNT_SEEDS_MAX)
		printf("seeds have moved: `dev/sim --record` writes the new ones into tests/sim/mutants*\n");
	return missed;
}
