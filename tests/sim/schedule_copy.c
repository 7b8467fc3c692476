/* Disks that are copied: put back from an old copy, which has forgotten what came later, or moved as they are. */
#include <stdio.h>

#include "tests/cluster/crashes.h"
#include "tests/sim/look.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sim.h"

#define OPERATOR_NS UINT64_C(2000000000)

/* As a snapshot of a disk in use has it. */
static void copy(struct node *node)
{
	memory_disk_destroy(node->old);
	node->old = memory_disk_clone(node->memory);
	crashes_any(node->old, &node->sim->world.dice);
	world_trace(&node->sim->world, "%s's disk is copied", node->name);
}

/* Sometimes the copy runs already, beside the original. The others keep it out (cluster/transport/greet.c), so that
 * nobody hears it, but it makes its own of what it has. It takes the place after the members', once in a life. */
static void run_copy(struct node *node)
{
	struct sim *sim = node->sim;
	struct node *copy = &sim->nodes[sim->node_count];
	if (sim->node_count == NET_NODES_MAX || copy->original != NULL || !world_chance(&sim->world, 500))
		return;
	node_init(copy, sim, sim->node_count);
	snprintf(copy->name, sizeof copy->name, "%s", node->name);
	copy->original = node;
	copy->copied = true;
	/* The folder lacks the notes of rosters that its original has had to delete. */
	sim->excuses.nodes[copy->index].rosters_entry = sim->excuses.nodes[node->index].rosters_entry;
	node_change_disk(copy, node->old);
	node->old = NULL;
	memory_disk_recreate_files(copy->memory);
	world_trace(&sim->world, "a copy of %s runs beside it", node->name);
	node_open(copy);
}

/* It ends, and leaves what it has. */
static void end_copy(struct node *node)
{
	struct node *copy = &node->sim->nodes[node->sim->node_count];
	if (node->old != NULL || node->sim->node_count == NET_NODES_MAX || copy->original != node || copy->away)
		return;
	node_die(copy, NODE_POWER);
	copy->away = true;
	node->old = memory_disk_clone(copy->memory);
}

static void restore(struct node *node)
{
	struct world *world = &node->sim->world;
	node_die(node, NODE_POWER);
	world_trace(world, "%s's disk is put back from an old copy", node->name);
	node_change_disk(node, node->old);
	node->old = NULL;
	memory_disk_recreate_files(node->memory);
	node->copied = true;
	schedule_mark_damaged(node, 0);
	sim_count(node->sim, FAULT_RESTORE);
}

/* cluster/data/birth.h has what tells each way from a chown, and what cannot. */
static void overwrite(struct node *node)
{
	struct world *world = &node->sim->world;
	const enum memory_copier last = node->clock_set_us != 0 ? MEMORY_CP
	                                : node->chowned         ? MEMORY_RSYNC
	                                                        : MEMORY_RSYNC_INPLACE;
	const enum memory_copier copier = (enum memory_copier)world_between(world, MEMORY_CP, last);
	const bool deletes = world_chance(world, 500);
	node_die(node, world_chance(world, 500) ? NODE_POWER : NODE_KILLED);
	world_trace(world, "an old copy is put back over %s's files, by copier %d%s", node->name, copier,
	            deletes ? ", deleting others" : "");
	struct memory_disk *memory = memory_disk_clone(node->memory);
	const uint64_t durable = node->durable;
	node_change_disk(node, memory);
	node->overwritten = durable;
	/* An operator takes a moment for that. */
	node->time_shift_ns += OPERATOR_NS;
	memory_disk_put_back(memory, node->old, copier, deletes);
	node->time_shift_ns -= OPERATOR_NS;
	memory_disk_destroy(node->old);
	node->old = NULL;
	node->copied = true;
	node->mixed = node->rotted = !deletes;
	schedule_mark_damaged(node, 0);
	sim_count(node->sim, FAULT_OVERWRITE);
}

/* What the copy lacks is on the leader alone, which goes away just when the copy comes back. */
static void fire_restore(void *arg, uint64_t in_place)
{
	struct node *node = arg;
	struct sim *sim = node->sim;
	end_copy(node);
	if (sim->schedule.calm || node->old == NULL || !schedule_may_harm(node))
		return;
	if (in_place)
		overwrite(node);
	else
		restore(node);
	for (unsigned i = 0; i < sim->node_count; i++)
		if (node_up(&sim->nodes[i]) && look_leads(sim->nodes[i].cluster))
			node_die(&sim->nodes[i], NODE_KILLED);
}

static void copy_and_put_back(struct sim *sim, bool in_place)
{
	struct world *world = &sim->world;
	struct node *node = schedule_victim(sim);
	size_t size;
	if (node == NULL || !node_up(node) || look_leads(node->cluster))
		return;
	/* operate/disasters.md: timestamps reveal no copy of a member that has "had a full disk at every start". */
	if (memory_disk_bytes(node->memory, NODE_DATA "/birth", &size) == NULL ||
	    memory_disk_bytes(node->memory, NODE_DATA "/stamps", &size) == NULL)
		return;
	/* Meanwhile the leader and this one are a majority, with as few others as that takes. */
	uint64_t us = world_between(world, 50 * WORLD_MS, 3 * WORLD_SECOND);
	unsigned away = sim->node_count - sim->node_count / 2 - 1;
	for (unsigned i = 0; i < sim->node_count && away > 0; i++) {
		struct node *other = &sim->nodes[i];
		if (other == node || !node_up(other) || look_leads(other->cluster))
			continue;
		schedule_isolate(sim, i, us);
		away--;
	}
	copy(node);
	if (!in_place)
		run_copy(node);
	world_after(world, us, fire_restore, node, in_place);
}

void schedule_restore(struct sim *sim)
{
	copy_and_put_back(sim, false);
}

void schedule_overwrite(struct sim *sim)
{
	copy_and_put_back(sim, true);
}

void schedule_chown(struct sim *sim)
{
	struct node *node = &sim->nodes[world_between(&sim->world, 0, sim->node_count - 1)];
	/* After a chown, a file looks like a copy if the clock was set back between its creation and its last write. */
	if (node->copied || schedule_happens(sim, FAULT_CLOCK))
		return;
	sim_count(sim, FAULT_CHOWN);
	world_trace(&sim->world, "%s's files get another owner", node->name);
	node->chowned = true;
	memory_disk_chown(node->memory);
	if (world_chance(&sim->world, 500))
		node_stop(node);
}

static void move(struct node *node)
{
	struct world *world = &node->sim->world;
	node_die(node, world_chance(world, 500) ? NODE_POWER : NODE_KILLED);
	world_trace(world, "%s's files are moved to a new disk", node->name);
	memory_disk_recreate_files(node->memory);
	node->copied = true;
}

void schedule_move(struct sim *sim)
{
	struct world *world = &sim->world;
	unsigned only = (unsigned)world_between(world, 0, sim->node_count - 1);
	bool all = world_chance(world, 400);
	/* Who is gone for ever could not vote. */
	if (sim->schedule.damaged != 0 || sim->schedule.shrinks)
		return;
	sim_count(sim, FAULT_MOVE);
	for (unsigned i = 0; i < sim->node_count; i++)
		if ((all || i == only) && sim->nodes[i].id != 0)
			move(&sim->nodes[i]);
}
