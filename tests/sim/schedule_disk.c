#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sim.h"

/* ---- Full disks ---- */

static void fire_room(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (node->sim->schedule.calm)
		return;
	node->full = false;
	memory_disk_set_room(node->memory, UINT64_MAX);
}

void schedule_fill(struct node *node)
{
	struct world *world = &node->sim->world;
	sim_count(node->sim, FAULT_FULL);
	world_trace(world, "%s has a full disk", node->name);
	node->full = true;
	/* Mostly the reserve is met in time; sometimes somebody else takes the last byte. */
	if (world_chance(world, 200))
		memory_disk_set_room(node->memory, 0);
}

void schedule_full(struct sim *sim)
{
	struct world *world = &sim->world;
	struct node *node = &sim->nodes[world_between(world, 0, sim->node_count - 1)];
	if (node->full)
		return;
	schedule_fill(node);
	world_after(world, world_between(world, 500 * WORLD_MS, 5 * WORLD_SECOND), fire_room, node, 0);
}

void schedule_limit(struct node *node, uint64_t size)
{
	sim_count(node->sim, FAULT_TIGHT);
	world_trace(&node->sim->world, "%s's disk has %" PRIu64 " bytes left", node->name, size);
	memory_disk_set_capacity(node->memory, memory_disk_used(node->memory) + size);
}

static void fire_unlimit(void *arg, uint64_t token)
{
	struct node *node = arg;
	if (!node->sim->schedule.calm)
		memory_disk_set_capacity(node->memory, UINT64_MAX);
}

void schedule_tight(struct sim *sim)
{
	struct world *world = &sim->world;
	const uint64_t only = world_between(world, 0, sim->node_count - 1);
	const uint64_t us = world_between(world, 1, 10) * WORLD_SECOND;
	const bool all = world_chance(world, 300);
	for (unsigned i = 0; i < sim->node_count; i++) {
		if (!all && i != only)
			continue;
		schedule_limit(&sim->nodes[i],
		               world_chance(world, 300) ? 0 : world_between(world, 0, 4 * (uint64_t)sim->segment_size));
		world_after(world, us, fire_unlimit, &sim->nodes[i], 0);
	}
}

/* ---- Hung and crawling disks ---- */

void schedule_hang(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	if (node != NULL && schedule_may_last(sim))
		waits_hang(node, world_between(&sim->world, 1, 12) * WORLD_SECOND);
}

void schedule_crawl(struct sim *sim)
{
	struct world *world = &sim->world;
	const uint64_t only = world_between(world, 0, sim->node_count - 1);
	const uint64_t sync_us = world_between(world, 300, 2500) * WORLD_MS;
	const uint64_t us = world_between(world, 2, 8) * WORLD_SECOND;
	const bool all = world_chance(world, 300);
	if (!schedule_may_last(sim))
		return;
	for (unsigned i = 0; i < sim->node_count; i++)
		if (all || i == only)
			waits_crawl(&sim->nodes[i], sync_us, us);
}

/* It harms nothing, so it may befall any member, also the only one. */
void schedule_outage(struct sim *sim)
{
	static const char *const files[] = {"/log/", "/log/", ".store", ".store", ".pack", ".index"};
	struct node *node = sim_any_up(sim);
	const char *which = files[world_between(&sim->world, 0, sizeof files / sizeof files[0] - 1)];
	if (node != NULL && !waits_outage(node) && schedule_may_last(sim))
		waits_fail_reads(node, which, world_between(&sim->world, 1, 15) * WORLD_SECOND);
}

/* ---- Damage ---- */

void schedule_mark_damaged(struct node *node, uint64_t durable)
{
	struct schedule *schedule = &node->sim->schedule;
	uint64_t last = node->sim->check.last;
	excuses_lose(node, node_up(node) ? log_durable(look_log(node->cluster)) : node->durable);
	schedule->damaged |= 1u << node->index;
	schedule->damaged_last[node->index] = durable > last ? durable : last;
}

bool schedule_damaged(const struct node *node)
{
	return node->sim->schedule.damaged & (1u << node->index);
}

/* Whether a majority of these voters stays unharmed if one more is harmed. */
static bool bears_harm(struct sim *sim, const struct machine_members *members)
{
	unsigned voters = 0, damaged = 0;
	for (size_t i = 0; i < members->count; i++) {
		if (members->members[i].role != SERVICE_VOTER)
			continue;
		const struct node *node = check_find(sim, members->members[i].id);
		voters++;
		damaged += node == NULL || schedule_damaged(node) || node->copied;
	}
	for (unsigned i = 0; i < sim->node_count; i++)
		damaged += schedule_damaged(&sim->nodes[i]) && !check_is_member(&sim->nodes[i]);
	return 2 * (damaged + 1) < voters;
}

bool schedule_may_harm(const struct node *victim)
{
	struct sim *sim = victim->sim;
	if (sim->schedule.shrinks || !check_is_member(victim) || schedule_damaged(victim) || victim->copied ||
	    schedule_flawed(victim))
		return false;
	/* A promotion counts in elections before it is committed. */
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		if (node_up(node) && look_machine(node->cluster)->members.entry > sim->check.last &&
		    !bears_harm(sim, &look_machine(node->cluster)->members))
			return false;
	return bears_harm(sim, &sim->check.machine.members);
}

struct node *schedule_victim(struct sim *sim)
{
	struct node *node = &sim->nodes[world_between(&sim->world, 0, sim->node_count - 1)];
	return schedule_may_harm(node) ? node : NULL;
}

void schedule_replace(struct sim *sim)
{
	struct node *node = schedule_victim(sim);
	if (node == NULL)
		return;
	sim_count(sim, FAULT_REPLACE);
	node_wipe(node);
	schedule_mark_damaged(node, 0);
	if (!node->wanted)
		node_open_later(node, world_between(&sim->world, 1, 4000) * WORLD_MS);
}

/* ---- Looking after ---- */

/* A repair whose sync has failed can be read, but is not durable. The log still lists that damage, like that of
 * entries which are not committed yet. */
static bool awaits_repair(const struct node *node)
{
	const struct log *log = look_log(node->cluster);
	struct log_stat stat;
	log_stat(log, &stat);
	for (uint64_t entry = stat.first_entry; entry <= MAX(node->checked, log_durable(log)); entry++)
		if (log_is_damaged(log, entry))
			return true;
	return false;
}

/* A write into an unreadable page may have cost entries that are not committed yet, and which nobody has read since. */
static bool has_whole_end(struct node *node)
{
	struct log *log = look_log(node->cluster);
	struct log_frame *frame;
	bool whole = true;
	waits_leave_loop(node);
	node->waits.checker_reads = true;
	for (uint64_t entry = node->checked + 1; whole && entry <= log_durable(log); entry++) {
		whole = log_read_frame(log, entry, &frame, NULL) == 0;
		if (whole)
			log_frame_unref(frame);
	}
	node->waits.checker_reads = false;
	waits_enter_loop(node);
	return whole;
}

/* Until then the checker reads the damaged entries from memory. */
static bool is_on_disk(const struct node *node)
{
	return log_durable(look_log(node->cluster)) >= node->sim->schedule.damaged_last[node->index];
}

static void look_after(struct node *node)
{
	struct sim *sim = node->sim;
	if (node->copied && node_up(node) && !look_probation_saved(node->cluster))
		node->copied = false;
	/* A member outlives the failure of its disk if it is full, or if only chores fail: an operator restarts it. */
	if (sim->schedule.calm && node_up(node) && faulty_disk_fired(node->faulty) &&
	    (strcmp(trial_health(node), "full") == 0 || schedule_flawed(node)))
		node_die(node, NODE_KILLED);
	/* What was lost is there again, and replayed: the next damage may come. */
	if (schedule_damaged(node) && !node->copied && node_up(node) && check_votes(node) && !host_rewrites(node) &&
	    node->checked >= sim->schedule.damaged_last[node->index] && is_on_disk(node) && check_whole(node) &&
	    !awaits_repair(node) && has_whole_end(node) && check_archive_whole(node) &&
	    !look_logs_lost(node->cluster)) {
		world_trace(&sim->world, "%s is whole again", node->name);
		sim->schedule.damaged &= ~(1u << node->index);
		excuses_regain(sim, node->id);
		/* A page that nothing has needed so far must not add to the next fault. */
		memory_disk_unspoil(node->memory);
		node->whole_us = sim->world.now_us;
		node->lossy = node->rotted = node->mixed = false;
	}
	if (node->id != 0 && check_is_member(node)) {
		node->joined = true;
	} else if (node->joined && world_chance(&sim->world, 300)) {
		/* It was removed, and comes back as a new one. */
		node_wipe(node);
		if (!node->wanted)
			node_open_later(node, world_between(&sim->world, 1, 1000) * WORLD_MS);
	}
}

void schedule_look_after(struct sim *sim)
{
	for (unsigned i = 0; i < sim->node_count; i++)
		look_after(&sim->nodes[i]);
}
