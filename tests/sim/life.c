#include <stdlib.h>
#include <string.h>

#include "tests/sim/queue/jobs.h"
#include "tests/sim/queue/letters.h"
#include "tests/sim/queue/waiting.h"
#include "tests/sim/sim.h"

void sim_count(struct sim *sim, enum fault fault)
{
	sim->counts.faults[fault]++;
}

bool sim_checks(const struct sim *sim, enum sim_check check)
{
	return !(sim->options.skipped & 1u << check);
}

const char *sim_check_name(unsigned i)
{
	static const char *const names[SIM_CHECK_COUNT + 1] = {
		[SIM_CHECK_PROGRESS] = "progress", [SIM_CHECK_HEALTH] = "health", [SIM_CHECK_LOOP] = "loop"};
	return names[i];
}

struct node *sim_any_up(struct sim *sim)
{
	unsigned first = (unsigned)world_between(&sim->world, 0, sim->node_count - 1);
	for (unsigned i = 0; i < sim->node_count; i++) {
		struct node *node = &sim->nodes[(first + i) % sim->node_count];
		if (node_up(node) && !node->stopping)
			return node;
	}
	return NULL;
}

/* How large a cluster is in the end, and how many of it vote. */
static void draw_size(struct sim *sim)
{
	static const unsigned sizes[] = {1, 2, 3, 3, 3, 3, 4, 5, 5, 7};
	struct world *world = &sim->world;
	unsigned drawn = sizes[world_between(world, 0, sizeof sizes / sizeof sizes[0] - 1)];
	const bool aimed = sim->aim.kind != AIM_NONE;
	if (aimed && (drawn < 3 || drawn > 5 || sim->aim.kind == AIM_PAIR))
		drawn = 3;
	drawn += sim->aim.kind == AIM_RELAPSE && drawn == 3; /* one joins late */
	sim->node_count = sim->options.members != 0 ? sim->options.members : drawn;
	sim->voters = aimed || world_chance(world, 700) ? sim->node_count
	                                                : (unsigned)world_between(world, 1, sim->node_count);
	sim->voters = sim->voters > SERVICE_VOTERS_MAX ? SERVICE_VOTERS_MAX : sim->voters;
	sim->segment_size = LOG_SEGMENT_SIZE_MIN * (uint32_t)world_between(world, 1, 3);
	sim->deadline_ms = (uint32_t)world_between(world, 1000, 6000);
}

void sim_add(struct sim_counts *total, const struct sim_counts *counts)
{
	total->seeds += counts->seeds;
	total->steps += counts->steps;
	total->virtual_us += counts->virtual_us;
	total->commits += counts->commits;
	total->records += counts->records;
	total->acknowledged += counts->acknowledged;
	total->refused += counts->refused;
	total->unknown += counts->unknown;
	total->elections += counts->elections;
	total->reads += counts->reads;
	total->lives += counts->lives;
	total->failures += counts->failures;
	for (unsigned i = 0; i < FAULT_COUNT; i++) {
		total->faults[i] += counts->faults[i];
		total->trials[i] += counts->trials[i];
	}
	shares_add(&total->shares, &counts->shares);
	for (unsigned i = 0; i < WAITS_CALLERS_MAX; i++)
		total->waits[i] += counts->waits[i];
	for (unsigned i = 0; i < SIM_EVENT_COUNT; i++)
		total->events[i] += counts->events[i];
	for (unsigned i = 0; i < FEATURE_COUNT; i++)
		for (unsigned k = 0; k < FEATURE_COUNT; k++)
			total->pairs[i][k] += counts->pairs[i][k];
}

static void begin(struct sim *sim)
{
	sim->many = features_many_logs(&sim->options);
	sim->features.on = features_draw(&sim->options);
	aim_init(sim);
	draw_size(sim);
	net_init(sim);
	check_init(sim);
	for (unsigned i = 0; i < sim->node_count; i++)
		node_init(&sim->nodes[i], sim, i);
	schedule_start(sim);
	schedule_logs_start(sim);
	client_start(sim);
	holder_start(sim);
	worker_start(sim);
	jobs_start(sim);
	letters_start(sim);
	producer_start(sim);
	coordinator_start(sim);
	configs_start(sim);
	keys_life_start(sim);
	lockers_start(sim);
	space_start(sim);
	operator_start(sim);
	refusals_start(sim);
	backups_start(sim);
	waiting_start(sim);
	ids_start(sim);
}

static void end(struct sim *sim)
{
	sim->counts.seeds = 1;
	sim->counts.steps = sim->world.steps;
	sim->counts.virtual_us = sim->world.now_us;
	sim->counts.records = sim->check.next_serial;
	sim->counts.failures = world_broken(&sim->world);
	for (unsigned i = 0; i < NET_NODES_MAX; i++)
		node_finish(&sim->nodes[i]);
	aim_finish(sim);
	net_finish(sim);
	refusals_finish(sim);
	keys_life_finish(sim);
	excuses_finish(sim);
	check_finish(sim);
	world_finish(&sim->world);
}

bool sim_live(const struct sim_options *options, struct sim_counts *counts, struct clog_error *broken,
              uint64_t *broken_us, uint64_t *hash)
{
	struct sim *sim = world_allocate(NULL, sizeof *sim);
	memset(sim, 0, sizeof *sim);
	sim->options = *options;
	mutant_switch(options->mutant);
	world_init(&sim->world, options->seed, options->traced);
	begin(sim);
	while (!sim->over && !world_broken(&sim->world) && world_step(&sim->world))
		continue;
	*broken = sim->world.broken;
	*broken_us = sim->world.now_us;
	*hash = sim->world.hash;
	end(sim);
	shares_weigh(&sim->counts.shares);
	sim_add(counts, &sim->counts);
	free(sim);
	return broken->code == 0;
}
