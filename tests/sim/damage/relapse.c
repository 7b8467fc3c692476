/* A *relapse*: a disk loses the writes that have replaced cut entries, so that these are back in a sealed segment.
 *
 * The leader is cut off with records that never commit, and its log is cut when it returns. Once that segment is
 * sealed, pages of it get their old bytes, and its index may go too. Then that member is asked to lead, and a new one
 * joins. */
#include <string.h>
#include <sys/param.h>

#include "log/state.h"
#include "log/writing/job.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

constexpr uint64_t LOOK_US = 20 * (uint64_t)WORLD_MS;
constexpr uint64_t ALONE_US = 1200 * (uint64_t)WORLD_MS; /* enough for the others to elect a leader */
constexpr uint64_t JOIN_US = 500 * (uint64_t)WORLD_MS;   /* at most, from the transfer until the new member starts */
constexpr unsigned ALONE_APPENDS = 3;

static void forget(struct relapse *relapse)
{
	memory_disk_destroy(relapse->before);
	relapse->before = nullptr;
	relapse->node = nullptr;
}

void relapse_finish(struct sim *sim)
{
	forget(&sim->aim.relapse);
}

static void admit(struct sim *sim, uint64_t most_us)
{
	struct node *node = sim->aim.relapse.newcomer;
	sim->aim.relapse.newcomer = nullptr;
	if (node == nullptr)
		return;
	node->away = false;
	node_open_later(node, world_between(&sim->world, 1, most_us));
}

void relapse_end(struct sim *sim)
{
	admit(sim, JOIN_US);
}

void relapse_cuts(struct node *node)
{
	struct relapse *relapse = &node->sim->aim.relapse;
	const struct log_job *job = node->write;
	const bool truncates = job != nullptr && job->kind == JOB_TRUNCATE && !node->write_ran;
	if (!truncates || relapse->node != nullptr || node->sim->schedule.calm)
		return;
	relapse->node = node;
	relapse->before = memory_disk_clone(node->memory);
	relapse->store = job->segment->base.entry + 1;
	relapse->begin = job->mark.position;
	relapse->end = job->store_size;
}

static void isolate_leader(struct sim *sim)
{
	for (struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++) {
		if (!node_up(node) || !look_leads(node->cluster) || look_voters(node->cluster) < 3)
			continue;
		schedule_isolate(sim, node->index, ALONE_US);
		for (unsigned i = 0; i < ALONE_APPENDS && node_up(node) && !node->stopping; i++)
			client_append(node, SERVICE_ANYWHERE);
		sim->aim.relapse.isolate_us = sim->world.now_us + 2 * ALONE_US;
		return;
	}
}

/* Gives the first page of the cut, or all of them, their old bytes. Returns false if the store has others by now. */
static bool bring_back(const struct relapse *relapse, const char *path)
{
	struct node *node = relapse->node;
	struct world *world = &node->sim->world;
	size_t old_size, size;
	const unsigned char *old = memory_disk_bytes(relapse->before, path, &old_size);
	const unsigned char *now = memory_disk_bytes(node->memory, path, &size);
	const size_t from = relapse->begin - relapse->begin % MEMORY_PAGE_SIZE;
	const size_t last = world_chance(world, 700) ? relapse->begin + 1 : relapse->end;
	if (old == nullptr || now == nullptr)
		return false;
	const size_t to = MIN(roundup(last, MEMORY_PAGE_SIZE), MIN(old_size, size));
	if (from >= to || memcmp(old + from, now + from, to - from) == 0)
		return false;
	world_trace(world, "%s: %s has its bytes from before the cut at %zu again, from %zu to %zu", node->name, path,
	            relapse->begin, from, to);
	memory_disk_poke(node->memory, path, from, old + from, to - from);
	return true;
}

static void strike(struct relapse *relapse)
{
	struct node *node = relapse->node;
	struct sim *sim = node->sim;
	char path[PATH_MAX];
	const bool has_copies = schedule_has_copies(node);
	segment_path(path, NODE_DATA "/log", relapse->store, LOG_SUFFIX_STORE);
	if (!bring_back(relapse, path))
		return;
	sim_count(sim, FAULT_STRIKE);
	sim->counts.events[SIM_RELAPSE]++;
	schedule_mark_damaged(node, log_durable(look_log(node->cluster)));
	node->rotted = true;
	relapse->heir = node;
	if (world_chance(&sim->world, 400))
		return;
	node_die(node, NODE_POWER);
	if (!has_copies || world_chance(&sim->world, 700))
		return;
	struct log_disk *disk = memory_disk_door(node->memory);
	segment_path(path, NODE_DATA "/log", relapse->store, LOG_SUFFIX_INDEX);
	world_trace(&sim->world, "%s: %s goes missing", node->name, path);
	disk->remove(disk, path);
	memory_disk_settle(node->memory);
}

/* Fills the segment that was cut, and strikes once it is sealed and committed. */
static void await_seal(struct relapse *relapse)
{
	struct node *node = relapse->node;
	if (!node_up(node) || node->stopping)
		return;
	const struct log_segment *segment = log_segment_of(look_log(node->cluster), relapse->store);
	if (segment == nullptr || segment->base.entry + 1 != relapse->store) {
		forget(relapse);
	} else if (!segment->sealed || segment->end.entry > look_applied(node->cluster)) {
		client_append(node, SERVICE_ANYWHERE);
	} else if (!node->troubled && !host_rewrites(node) && schedule_may_harm(node)) {
		strike(relapse);
		forget(relapse);
	}
}

static void promote(struct sim *sim)
{
	struct node *heir = sim->aim.relapse.heir;
	if (!node_up(heir) || heir->stopping || sim->schedule.commands > 0)
		return;
	sim->aim.relapse.heir = nullptr;
	sim->counts.events[SIM_RELAPSE_JOINED] += sim->aim.relapse.newcomer != nullptr;
	sim->schedule.commands++;
	client_command(heir, &(struct service_command){.kind = SERVICE_TRANSFER, .member = heir->id});
	admit(sim, JOIN_US);
}

static void fire_look(void *arg, uint64_t)
{
	struct sim *sim = arg;
	struct relapse *relapse = &sim->aim.relapse;
	if (sim->schedule.calm)
		return;
	world_after(&sim->world, LOOK_US, fire_look, sim, 0);
	if (relapse->heir != nullptr)
		promote(sim);
	else if (relapse->node != nullptr)
		await_seal(relapse);
	else if (sim->schedule.damaged == 0 && sim->world.now_us >= relapse->isolate_us)
		isolate_leader(sim);
}

void relapse_start(struct sim *sim)
{
	if (sim->node_count > 3) {
		sim->aim.relapse.newcomer = &sim->nodes[sim->node_count - 1];
		sim->aim.relapse.newcomer->away = true;
	}
	world_after(&sim->world, LOOK_US, fire_look, sim, 0);
}
