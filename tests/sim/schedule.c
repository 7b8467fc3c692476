#include "tests/sim/schedule.h"

#include <errno.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define FILLED_SEGMENT_SIZE (128u << 10)
#define LASTING_US (15 * (uint64_t)WORLD_SECOND) /* between two faults that last long */

bool schedule_happens(const struct sim *sim, enum fault fault)
{
	return sim->schedule.faults & FAULT_BIT(fault);
}

bool schedule_may_last(struct sim *sim)
{
	if (sim->world.now_us < sim->schedule.lasting_us)
		return false;
	sim->schedule.lasting_us = sim->world.now_us + LASTING_US;
	return true;
}

/* ---- Links ---- */

static void fire_mend_link(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct net_link *link = &sim->net.links[token / NET_NODES_MAX][token % NET_NODES_MAX];
	if (sim->schedule.calm)
		return;
	link->cut = false;
	link->slow_us = 0;
}

/* Has a link carry nothing, or be slow, for a while. */
static void trouble_link(struct sim *sim, unsigned from, unsigned to, uint64_t slow_us, uint64_t us)
{
	struct net_link *link = &sim->net.links[from][to];
	link->cut = slow_us == 0;
	link->slow_us = slow_us;
	world_after(&sim->world, us, fire_mend_link, sim, from * NET_NODES_MAX + to);
}

void schedule_isolate(struct sim *sim, unsigned index, uint64_t us)
{
	for (unsigned i = 0; i < sim->node_count; i++) {
		trouble_link(sim, index, i, 0, us);
		trouble_link(sim, i, index, 0, us);
	}
}

static void delay(struct sim *sim)
{
	struct world *world = &sim->world;
	unsigned from = (unsigned)world_between(world, 0, sim->node_count - 1);
	unsigned to = (unsigned)world_between(world, 0, sim->node_count - 1);
	const uint64_t lasts_us = world_between(world, 100 * WORLD_MS, 3 * WORLD_SECOND);
	trouble_link(sim, from, to, world_between(world, 10 * WORLD_MS, WORLD_SECOND), lasts_us);
	sim_count(sim, FAULT_DELAY);
}

void schedule_trim(struct node *node, bool all)
{
	struct sim *sim = node->sim;
	sim_count(sim, FAULT_TRIM);
	/* One record stays: what goes in the very step that commits it, no checker has seen. */
	const uint32_t log = schedule_log(node);
	const uint64_t next_offset = client_sees(node, log).next_offset, high = next_offset - (next_offset > 0);
	uint64_t low = all || world_chance(&sim->world, 400) ? high : 0;
	uint64_t offset = world_between(&sim->world, low, high);
	client_command(node, &(struct service_command){.kind = SERVICE_TRIM, .log = log, .offset = offset});
}

static void trim(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		schedule_trim(node, false);
}

static void fire_trim(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (!sim->schedule.calm)
		trim(sim);
}

/* One whose answers are not heard trims what it is given all the same. */
static void trim_later(struct sim *sim)
{
	struct world *world = &sim->world;
	if (schedule_happens(sim, FAULT_TRIM) && world_chance(world, 500))
		world_after(world, world_between(world, 0, 2 * WORLD_SECOND), fire_trim, sim, 0);
}

static void cut(struct sim *sim)
{
	struct world *world = &sim->world;
	unsigned from = (unsigned)world_between(world, 0, sim->node_count - 1);
	unsigned to = (unsigned)world_between(world, 0, sim->node_count - 1);
	world_trace(world, "the link from n%u to n%u is cut", from, to);
	trouble_link(sim, from, to, 0, world_between(world, 100 * WORLD_MS, 5 * WORLD_SECOND));
	sim_count(sim, FAULT_CUT);
	trim_later(sim);
}

static void cut_one_way(struct sim *sim)
{
	struct world *world = &sim->world;
	const unsigned index = (unsigned)world_between(world, 0, sim->node_count - 1);
	const uint64_t us = world_between(world, 3, 15) * WORLD_SECOND;
	const bool inward = world_chance(world, 500);
	if (!schedule_may_last(sim))
		return;
	world_trace(world, "n%u %s", index, inward ? "hears nobody" : "is heard by nobody");
	for (unsigned i = 0; i < sim->node_count; i++)
		trouble_link(sim, inward ? i : index, inward ? index : i, 0, us);
	sim_count(sim, FAULT_ONE_WAY);
}

static void divide(struct sim *sim)
{
	struct world *world = &sim->world;
	unsigned side = (unsigned)world_between(world, 1, (1u << sim->node_count) - 1);
	uint64_t us = world_between(world, 200 * WORLD_MS, 8 * WORLD_SECOND);
	bool one_way = world_chance(world, 250);
	world_trace(world, "the members are divided by %x%s", side, one_way ? ", one way" : "");
	for (unsigned from = 0; from < sim->node_count; from++)
		for (unsigned to = 0; to < sim->node_count; to++)
			if (((side >> from) & 1) != ((side >> to) & 1) && !(one_way && ((side >> from) & 1)))
				trouble_link(sim, from, to, 0, us);
	sim_count(sim, FAULT_PARTITION);
	if (one_way)
		trim_later(sim);
}

/* ---- Machines ---- */

static void lose_power(struct sim *sim)
{
	struct world *world = &sim->world;
	/* Sometimes they all do. */
	unsigned count = world_chance(world, 100) ? sim->node_count : 1;
	for (unsigned i = 0; i < count; i++) {
		struct node *node = count > 1 ? &sim->nodes[i] : sim_any_up(sim);
		if (node != NULL && node_up(node)) {
			sim_count(sim, FAULT_POWER);
			node_die(node, NODE_POWER);
		}
	}
}

static void kill_process(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node == NULL)
		return;
	sim_count(sim, FAULT_KILL);
	node_die(node, NODE_KILLED);
}

static void lose_power_in_midst(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node != NULL && !node->troubled)
		node_arm(node, (unsigned)world_between(&sim->world, 1, 25), true);
}

static void stop(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node == NULL)
		return;
	sim_count(sim, FAULT_STOP);
	node_stop(node);
}

static void pause_process(struct sim *sim)
{
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	if (node == NULL || node->paused_until_us > world->now_us)
		return;
	uint64_t us = world_between(world, 10 * WORLD_MS, 3 * WORLD_SECOND);
	sim_count(sim, FAULT_PAUSE);
	node->paused_until_us = world->now_us + us;
	node->paused_us += us;
	world_trace(world, "%s is paused", node->name);
}

static void fail_disk(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node == NULL || node->troubled)
		return;
	sim_count(sim, FAULT_ERROR);
	node_arm(node, (unsigned)world_between(&sim->world, 1, 40), false);
}

static void slow_disk(struct sim *sim)
{
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	if (node == NULL)
		return;
	sim_count(sim, FAULT_SLOW);
	node->slow_until_us = world->now_us + world_between(world, 100 * WORLD_MS, 4 * WORLD_SECOND);
	world_trace(world, "%s has a slow disk", node->name);
}

/* ---- Commands ---- */

static const struct service_member *any_member(struct sim *sim)
{
	const struct machine_members *members = &sim->check.machine.members;
	return members->count == 0 ? NULL : &members->members[world_between(&sim->world, 0, members->count - 1)];
}

/* Whoever leads is in trouble. */
static void fire_blow(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	for (unsigned i = 0; i < sim->node_count; i++) {
		struct node *node = &sim->nodes[i];
		if (!node_up(node) || !look_leads(node->cluster) || sim->schedule.calm)
			continue;
		if (schedule_happens(sim, FAULT_CUT) && world_chance(world, 500)) {
			uint64_t us = world_between(world, 100 * WORLD_MS, 3 * WORLD_SECOND);
			for (unsigned to = 0; to < sim->node_count; to++)
				trouble_link(sim, i, to, 0, us);
			sim_count(sim, FAULT_CUT);
		} else if (schedule_happens(sim, FAULT_KILL)) {
			sim_count(sim, FAULT_KILL);
			node_die(node, NODE_KILLED);
		} else if (schedule_happens(sim, FAULT_POWER)) {
			sim_count(sim, FAULT_POWER);
			node_die(node, NODE_POWER);
		}
	}
}

void schedule_blow(struct sim *sim, uint64_t most_us)
{
	world_after(&sim->world, world_between(&sim->world, 0, most_us), fire_blow, sim, 0);
}

/* Asks for a change of the members, one at a time. */
static void change(struct sim *sim, enum fault fault, struct service_command command)
{
	struct node *node = sim_any_up(sim);
	const struct service_member *member = any_member(sim);
	if (node == NULL || member == NULL || sim->schedule.commands > 0)
		return;
	command.member = member->id;
	sim_count(sim, fault);
	sim->schedule.commands++;
	world_trace(&sim->world, "%s is asked to %s %s", node->name, fault_name(fault), member->name);
	client_command(node, &command);
	/* The moment when the change is in few logs is short. */
	uint64_t most_us = (world_chance(&sim->world, 500) ? 3 : 50) * WORLD_MS;
	if (world_chance(&sim->world, 500))
		schedule_blow(sim, most_us);
}

static void remove_member(struct sim *sim)
{
	if (sim->schedule.shrinks)
		change(sim, FAULT_REMOVE, (struct service_command){.kind = SERVICE_REMOVE});
}

static void set_role(struct sim *sim)
{
	enum service_role role = (enum service_role)world_between(&sim->world, SERVICE_VOTER, SERVICE_SPARE);
	if (sim->schedule.shrinks)
		change(sim, FAULT_ROLE, (struct service_command){.kind = SERVICE_SET_ROLE, .role = role});
}

static void transfer(struct sim *sim)
{
	change(sim, FAULT_TRANSFER, (struct service_command){.kind = SERVICE_TRANSFER});
}

static void retain(struct sim *sim)
{
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	struct service_command command = {.kind = SERVICE_RETAIN, .retain.bytes = world_between(world, 20000, 200000)};
	if (node == NULL)
		return;
	command.retain.bytes *= features_on(sim, FEATURE_BYTES);
	if (world_chance(world, 100) && features_on(sim, FEATURE_AGE))
		command.retain.time_ns = world_between(world, 1, 20) * 1000000000u;
	if (sim->schedule.keep_ns != 0)
		command = (struct service_command){.kind = SERVICE_RETAIN, .retain.time_ns = sim->schedule.keep_ns};
	command.log = schedule_log(node);
	if (sim->many)
		command.retain.bytes /= 10;
	sim_count(sim, FAULT_RETAIN);
	client_command(node, &command);
}

/* ---- When ---- */

/* Those of the kinds that happen at moments; the others last. */
static void (*const troubles[FAULT_COUNT])(struct sim *sim) = {
	[FAULT_DELAY] = delay,
	[FAULT_CUT] = cut,
	[FAULT_PARTITION] = divide,
	[FAULT_POWER] = lose_power,
	[FAULT_KILL] = kill_process,
	[FAULT_MIDST] = lose_power_in_midst,
	[FAULT_STOP] = stop,
	[FAULT_PAUSE] = pause_process,
	[FAULT_ERROR] = fail_disk,
	[FAULT_FULL] = schedule_full,
	[FAULT_SLOW] = slow_disk,
	[FAULT_ROT] = schedule_rot,
	[FAULT_CLOCK] = schedule_clock,
	[FAULT_REMOVE] = remove_member,
	[FAULT_REPLACE] = schedule_replace,
	[FAULT_ROLE] = set_role,
	[FAULT_TRANSFER] = transfer,
	[FAULT_TRIM] = trim,
	[FAULT_RETAIN] = retain,
	[FAULT_ALIEN] = schedule_alien,
	[FAULT_RESTORE] = schedule_restore,
	[FAULT_MOVE] = schedule_move,
	[FAULT_TIGHT] = schedule_tight,
	[FAULT_FLAW] = schedule_flaw,
	[FAULT_OVERWRITE] = schedule_overwrite,
	[FAULT_CHOWN] = schedule_chown,
	[FAULT_UNREADABLE] = schedule_unreadable,
	[FAULT_MISSING] = schedule_missing,
	[FAULT_HANG] = schedule_hang,
	[FAULT_CRAWL] = schedule_crawl,
	[FAULT_ONE_WAY] = cut_one_way,
	[FAULT_NARROW] = narrow_trouble,
	[FAULT_OUTAGE] = schedule_outage,
};

/* Which kind is next: those that are turned off have their turns, too, so that the others keep theirs. */
static enum fault draw_trouble(struct schedule *schedule)
{
	unsigned first = (unsigned)dice_below(&schedule->dice, FAULT_COUNT);
	for (unsigned i = 0; i < FAULT_COUNT; i++) {
		enum fault fault = (enum fault)((first + i) % FAULT_COUNT);
		if ((schedule->drawn & FAULT_BIT(fault)) && troubles[fault] != NULL)
			return fault;
	}
	return FAULT_COUNT;
}

static void fire_trouble(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	struct schedule *schedule = &sim->schedule;
	if (schedule->calm)
		return;
	uint64_t pause_us = 1 + dice_below(&schedule->dice, 2 * schedule->pause_us);
	uint64_t seed = dice_next(&schedule->dice);
	enum fault fault = draw_trouble(schedule);
	if (fault < FAULT_COUNT && schedule_happens(sim, fault)) {
		struct dice dice = world->dice;
		dice_init(&world->dice, seed);
		troubles[fault](sim);
		world->dice = dice;
	}
	world_after(world, pause_us, fire_trouble, sim, token);
}

void schedule_heal(struct sim *sim)
{
	net_heal(sim);
	for (unsigned i = 0; i < sim->node_count; i++) {
		struct node *node = &sim->nodes[i];
		waits_end(node);
		node->slow_until_us = 0;
		node->full = false;
		memory_disk_set_room(node->memory, UINT64_MAX);
		memory_disk_set_capacity(node->memory, UINT64_MAX);
		memory_disk_set_resident(node->memory, SIZE_MAX, UINT32_MAX);
		if (!faulty_disk_fired(node->faulty))
			node_disarm(node);
	}
}

static void fire_calm(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	world_trace(&sim->world, "the trouble is over");
	sim->schedule.calm = true;
	aim_end(sim);
	schedule_heal(sim);
	settle_start(sim);
}

static void fire_look(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	check_deadlines(sim);
	schedule_look_after(sim);
	world_after(&sim->world, 200 * WORLD_MS, fire_look, sim, token);
}

void schedule_opens(struct node *node)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	node_disarm(node);
	memory_disk_set_resident(node->memory, sim->keys.cold && !sim->schedule.calm ? 0 : SIZE_MAX, UINT32_MAX);
	if (sim->schedule.calm || sim->check.last == 0)
		return;
	if (schedule_happens(sim, FAULT_SLOW) && world_chance(world, 300))
		memory_disk_set_resident(node->memory, world_between(world, 0, 3000), UINT32_MAX);
	if (schedule_happens(sim, FAULT_MIDST) && world_chance(world, 100))
		node_arm(node, (unsigned)world_between(world, 1, 30), true);
	else if (schedule_happens(sim, FAULT_ERROR) && world_chance(world, 50))
		node_arm(node, (unsigned)world_between(world, 1, 30), false);
}

void schedule_cuts(struct node *node)
{
	struct world *world = &node->sim->world;
	bool may = schedule_happens(node->sim, FAULT_MIDST) && !node->sim->schedule.calm && !node->troubled;
	aim_cuts(node);
	if (may && world_chance(world, 400))
		node_arm(node, (unsigned)world_between(world, 1, 8), true);
}

/* Each life knows some of the kinds: what one kind hides, another life without it shows. */
static void draw_faults(struct sim *sim)
{
	struct schedule *schedule = &sim->schedule;
	unsigned of_1000 = (unsigned)world_between(&sim->world, 100, 900);
	for (unsigned i = 0; i < FAULT_COUNT; i++)
		schedule->drawn |= world_chance(&sim->world, of_1000) ? FAULT_BIT(i) : 0;
	schedule->drawn = aim_faults(sim, schedule->drawn);
	schedule->mild = world_chance(&sim->world, 30) && sim->aim.kind == AIM_NONE;
	if (schedule->mild)
		schedule->drawn = FAULT_BIT(FAULT_LOSS);
	else
		schedule->drawn |= sim->options.forced;
	schedule->faults = schedule->drawn & sim->options.faults;
	schedule_clocks_start(sim);
	schedule_scrubs_start(sim);
}

void schedule_start(struct sim *sim)
{
	struct world *world = &sim->world;
	struct schedule *schedule = &sim->schedule;
	const bool aimed = sim->aim.kind != AIM_NONE;
	draw_faults(sim);
	dice_init(&schedule->dice, dice_next(&world->dice));
	schedule->shrinks = world_chance(world, 500) && !aimed;
	schedule->fills = world_chance(world, sim->options.forced & FAULT_BIT(FAULT_TIGHT) ? 800 : 250) &&
	                  schedule_happens(sim, FAULT_TIGHT) && schedule->keep_ns == 0;
	if (schedule->fills)
		sim->segment_size = FILLED_SEGMENT_SIZE;
	schedule->pause_us = world_between(world, 100, 2000) * WORLD_MS;
	schedule->end_us = (aimed ? world_between(world, 3, 9) : world_between(world, 10, 40)) * WORLD_SECOND;
	sim->deadline_ms += schedule->mild ? 4000 : 0;
	sim->net.loss = (unsigned)world_between(world, 1, schedule->mild ? 20 : 150) *
	                schedule_happens(sim, FAULT_LOSS);
	sim->net.duplicate = (unsigned)world_between(world, 1, 100) * schedule_happens(sim, FAULT_DUPLICATE);
	unsigned disorder_most = world_chance(world, 250) ? 400 : 100;
	sim->net.disorder = (unsigned)world_between(world, 1, disorder_most) * schedule_happens(sim, FAULT_DISORDER);
	node_open(&sim->nodes[0]);
	for (unsigned i = 1; i < sim->node_count; i++) {
		bool late = world_chance(world, 400) && schedule_happens(sim, FAULT_JOIN);
		if (late)
			sim_count(sim, FAULT_JOIN);
		const uint64_t most_us = late ? schedule->end_us : aimed ? 300 * WORLD_MS : 2 * WORLD_SECOND;
		node_open_later(&sim->nodes[i], world_between(world, 0, most_us));
	}
	aim_start(sim);
	world_after(world, world_between(world, 0, (aimed ? 2 : 8) * WORLD_SECOND), fire_trouble, sim, 0);
	world_after(world, schedule->end_us, fire_calm, sim, 0);
	world_after(world, 200 * WORLD_MS, fire_look, sim, 0);
}
