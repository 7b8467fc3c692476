#include "tests/sim/damage/aim.h"

#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define BLACKOUT_US (60 * (uint64_t)WORLD_MS) /* from the first member that loses power to the last */
#define LULL_US (20 * (uint64_t)WORLD_MS)     /* before that */
#define TRIM_US (6 * (uint64_t)WORLD_MS)      /* between the last trims before a blackout */
#define TRIMS 80U
#define TRIM_APPENDS 1U
#define ALONE_APPENDS 3U /* at a leader that is cut off before a strike */

void aim_init(struct sim *sim)
{
	static const enum aim_kind kinds[] = {AIM_STRIKES, AIM_STRIKES,  AIM_STRIKES, AIM_STRIKES, AIM_STRIKES,
	                                      AIM_STRIKES, AIM_BLACKOUT, AIM_PAIR,    AIM_RELAPSE, AIM_RELAPSE};
	const struct sim_options *options = &sim->options;
	if (options->aim == AIM_BY_SEED ? options->seed % 3 != 2 : options->aim == AIM_NEVER)
		return;
	sim->aim.kind = kinds[world_between(&sim->world, 0, sizeof kinds / sizeof kinds[0] - 1)];
	sim->aim.large = world_chance(&sim->world, sim->aim.kind == AIM_BLACKOUT ? 600 : 100);
	sim->counts.events[SIM_AIMED]++;
}

void aim_finish(struct sim *sim)
{
	for (unsigned i = 0; i < NET_NODES_MAX; i++)
		memory_disk_destroy(sim->aim.seen[i].past);
	relapse_finish(sim);
}

uint64_t aim_faults(struct sim *sim, uint64_t drawn)
{
	const uint64_t brief = FAULT_BIT(FAULT_LOSS) | FAULT_BIT(FAULT_DUPLICATE) | FAULT_BIT(FAULT_DISORDER) |
	                       FAULT_BIT(FAULT_DELAY) | FAULT_BIT(FAULT_CUT) | FAULT_BIT(FAULT_POWER) |
	                       FAULT_BIT(FAULT_KILL) | FAULT_BIT(FAULT_MIDST) | FAULT_BIT(FAULT_TRANSFER) |
	                       FAULT_BIT(FAULT_TRIM) | FAULT_BIT(FAULT_DRIFT);
	if (sim->aim.kind == AIM_NONE)
		return drawn & ~FAULT_BIT(FAULT_STRIKE);
	if (sim->aim.kind == AIM_STRIKES)
		return (drawn & (brief | FAULT_BIT(FAULT_JOIN))) | FAULT_BIT(FAULT_STRIKE) | FAULT_BIT(FAULT_TRANSFER);
	/* A trim would mostly delete the segment first. */
	if (sim->aim.kind == AIM_RELAPSE)
		return (drawn & brief & ~(world_chance(&sim->world, 700) ? FAULT_BIT(FAULT_TRIM) : 0)) |
		       FAULT_BIT(FAULT_STRIKE);
	/* Most blackouts should meet a cluster that has a leader. */
	if (sim->aim.kind == AIM_BLACKOUT && world_chance(&sim->world, 700))
		drawn &= FAULT_BIT(FAULT_DUPLICATE) | FAULT_BIT(FAULT_DRIFT);
	return (drawn & brief) | FAULT_BIT(FAULT_AWAY) | (sim->aim.large ? FAULT_BIT(FAULT_TRIM) : 0);
}

uint32_t aim_record_size_max(struct sim *sim)
{
	if (sim->aim.blacks_out)
		return 4 * MEMORY_SECTOR_SIZE;
	if (sim->aim.large && sim->aim.kind == AIM_BLACKOUT)
		return MIN(CHECK_RECORD_SIZE_MAX, sim->segment_size / 3);
	return world_chance(&sim->world, sim->aim.large ? 800 : 50) ? CHECK_RECORD_SIZE_MAX : 300;
}

/* ---- Strikes ---- */

/* Keeps a copy of the member's disk, from which a later strike may bring back a page. */
static void remember(struct node *node)
{
	struct aim_seen *seen = &node->sim->aim.seen[node->index];
	if (node->sim->aim.kind != AIM_STRIKES || node->sim->schedule.calm)
		return;
	memory_disk_destroy(seen->past);
	seen->past = memory_disk_clone(node->memory);
}

static bool relapses(const struct sim *sim)
{
	return sim->aim.kind == AIM_RELAPSE && schedule_happens(sim, FAULT_STRIKE);
}

void aim_cuts(struct node *node)
{
	remember(node);
	if (relapses(node->sim))
		relapse_cuts(node);
}

static bool may_strike(const struct node *node)
{
	const struct schedule *schedule = &node->sim->schedule;
	return !schedule->calm && schedule->damaged == 0 && node_up(node) && !node->troubled && schedule_may_harm(node);
}

static void fire_strike(void *arg, uint64_t target)
{
	struct node *node = arg;
	struct sim *sim = node->sim;
	sim->aim.pending = false;
	if (!may_strike(node))
		return;
	node_die(node, NODE_POWER);
	if (!strike_disk(node, (enum aim_target)target))
		return;
	sim_count(sim, FAULT_STRIKE);
	/* The good copy goes away too. */
	if (world_chance(&sim->world, 500))
		schedule_blow(sim, 0);
}

static void fire_append(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (node_up(node) && !node->stopping)
		client_append(node, SERVICE_ANYWHERE);
}

static void fire_isolate(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node->sim->schedule.calm)
		schedule_isolate(node->sim, node->index, WORLD_SECOND);
}

/* Schedules a strike within that time. A leader may first be cut off, so that its last entries are never committed. */
static void plan_strike(struct node *node, enum aim_target target, uint64_t most_us)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	const uint64_t us = world_between(world, 0, most_us);
	sim->aim.pending = true;
	world_after(world, us, fire_strike, node, world_chance(world, 150) ? AIM_METADATA : target);
	if (target == AIM_LAST_WRITE || !look_leads(node->cluster) || !world_chance(world, 700))
		return;
	const uint64_t alone_us = world_between(world, 0, us);
	world_after(world, alone_us, fire_isolate, node, 0);
	for (unsigned i = 0; i < ALONE_APPENDS; i++)
		world_after(world, world_between(world, alone_us, us), fire_append, node, 0);
}

/* Each member will lose power at one of its disk's next calls, most often just before a sync, and the leader last. */
static void fire_blackout(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	world_trace(&sim->world, "the blackout begins");
	for (struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++) {
		if (!node_up(node) || node->troubled)
			continue;
		node_arm(node, (unsigned)world_between(&sim->world, 1, 4), true);
		if (world_chance(&sim->world, 800))
			faulty_disk_fail(node->faulty, FAULTY_SYNC, 1 + look_leads(node->cluster), -EIO, FAULTY_ONWARD);
		for (unsigned i = 0; i < ALONE_APPENDS; i++)
			world_after(&sim->world, world_between(&sim->world, 0, BLACKOUT_US / 2), fire_append, node, 0);
	}
}

/* Stops the trims, so that the members' next syncs are those of appends. */
static void fire_lull(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (!sim->aim.blacks_out)
		world_after(&sim->world, LULL_US, fire_blackout, sim, 0);
	sim->aim.blacks_out = true;
}

/* The blackout comes a little early if a member has just begun to write in a reused store. */
static void look_for_reuse(struct node *node)
{
	struct sim *sim = node->sim;
	bool torn, reused;
	if (!sim->aim.large || sim->aim.blacks_out || sim->world.now_us + TRIMS * TRIM_US < sim->schedule.end_us)
		return;
	strike_survey(node, &torn, &reused);
	if (reused)
		fire_lull(sim, 0);
}

void aim_look(struct node *node)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	struct aim_seen *seen = &sim->aim.seen[node->index];
	const struct log *log = look_log(node->cluster);
	if (sim->aim.kind == AIM_BLACKOUT)
		look_for_reuse(node);
	if (sim->aim.kind != AIM_STRIKES || log_durable(log) == seen->durable)
		return;
	const struct aim_seen was = *seen;
	seen->durable = log_durable(log);
	seen->term = log_term(log, seen->durable);
	seen->members_entry = log_configuration(log, seen->durable);
	if (world_chance(world, 100))
		remember(node);
	if (sim->aim.pending || sim->schedule.damaged != 0 || !schedule_happens(sim, FAULT_STRIKE))
		return;
	if (seen->members_entry > was.members_entry && look_voters(node->cluster) >= 3 && world_chance(world, 250))
		plan_strike(node, AIM_MEMBERS, 300 * (uint64_t)WORLD_MS);
	else if (seen->term > was.term && may_strike(node) && world_chance(world, 300))
		plan_strike(node, AIM_TERM, (world_chance(world, 300) ? 5 : 300) * (uint64_t)WORLD_MS);
	else if (may_strike(node) && world_chance(world, 10))
		plan_strike(node, AIM_LAST_WRITE, (world_chance(world, 700) ? 5 : 100) * (uint64_t)WORLD_MS);
}

/* ---- The end of the trouble ---- */

/* Trims all but the last record, again and again, so that there is a store to reuse. */
static void fire_trim(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct node *node = sim_any_up(sim);
	if (!schedule_happens(sim, FAULT_TRIM) || sim->aim.blacks_out)
		return;
	world_after(&sim->world, TRIM_US, fire_trim, sim, 0);
	if (node == NULL)
		return;
	schedule_trim(node, true);
	/* A store is reused only if it is deleted just after a new segment has begun. */
	for (unsigned i = 0; i < TRIM_APPENDS; i++)
		fire_append(node, 0);
}

void aim_start(struct sim *sim)
{
	if (relapses(sim))
		relapse_start(sim);
	if (sim->aim.kind == AIM_BLACKOUT && sim->aim.large)
		world_after(&sim->world, sim->schedule.end_us - TRIMS * TRIM_US, fire_trim, sim, 0);
	if (sim->aim.kind == AIM_BLACKOUT)
		world_after(&sim->world, sim->schedule.end_us - BLACKOUT_US - LULL_US, fire_lull, sim, 0);
}

static void count_blackout(struct sim *sim)
{
	bool any_torn = false, any_reused = false;
	for (struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++) {
		bool torn, reused;
		strike_survey(node, &torn, &reused);
		any_torn = any_torn || torn;
		any_reused = any_reused || (torn && reused);
	}
	sim->counts.events[SIM_BLACKOUT]++;
	sim->counts.events[SIM_BLACKOUT_TORN] += any_torn;
	sim->counts.events[SIM_BLACKOUT_REUSED] += any_reused;
}

/* The two members that stay have all committed entries, so each has a good copy of the other's damaged record. */
static void rot_pair(struct sim *sim)
{
	struct node *away = &sim->nodes[world_between(&sim->world, 0, 2)];
	uint64_t entry = sim->check.last - MIN(sim->check.last, world_between(&sim->world, 0, 3));
	for (const struct node *node = sim->nodes; node < sim->nodes + 3; node++)
		if (node != away && (node->kept < sim->check.last || node->first_entry > 1))
			return;
	for (struct node *node = sim->nodes; node < sim->nodes + 3; node++) {
		if (node == away || !strike_record(node, &entry))
			continue;
		sim_count(sim, FAULT_ROT);
		entry--;
	}
	sim->counts.events[SIM_PAIR_ROT] += __builtin_popcount(sim->schedule.damaged) == 2;
	schedule_keep_away(away);
}

void aim_end(struct sim *sim)
{
	relapse_end(sim);
	if (sim->aim.kind != AIM_BLACKOUT && sim->aim.kind != AIM_PAIR)
		return;
	for (struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		node_die(node, NODE_POWER);
	sim->aim.ended = true;
	if (machine_voters(&sim->check.machine.members) < 3 || !schedule_happens(sim, FAULT_AWAY))
		return;
	if (sim->aim.kind == AIM_BLACKOUT)
		count_blackout(sim);
	else if (sim->node_count == 3)
		rot_pair(sim);
}
