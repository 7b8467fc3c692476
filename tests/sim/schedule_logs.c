/* Lives with many logs. From some moment on logs are created, emptied, removed and created again. One of them is busy
 * and is trimmed often, so that the records of the quiet ones are left in dead segments and have to be archived. */
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

static const char *const names[] = {SERVICE_DEFAULT_LOG_NAME, "a", "ab", "b", "m", "z"};
#define NAME_COUNT (sizeof names / sizeof names[0])
#define BULKY 3u /* the quiet log that fills most of each pack: when it is emptied, packs are merged */

/* The default log stands in for one that the node does not know. */
static struct service_log find(const struct node *node, uint64_t name)
{
	struct service_log log;
	return service_log_find(node->service, names[name], &log) == 0 ? log : client_sees(node, SERVICE_DEFAULT_LOG);
}

uint32_t schedule_log(struct node *node)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	if (!sim->many)
		return SERVICE_DEFAULT_LOG;
	/* It may be removed, or not be known there yet. */
	if (!sim->schedule.calm && world_chance(world, 30))
		return (uint32_t)world_between(world, 0, sim->check.log_count - 1);
	if (!world_chance(world, sim->schedule.quiet))
		return find(node, sim->schedule.busy_log).id;
	return find(node, world_chance(world, 700) ? BULKY : world_between(world, 0, NAME_COUNT - 1)).id;
}

static void trim(struct node *node, uint32_t id, uint64_t offset)
{
	const uint64_t keep_ns = node->sim->schedule.keep_ns;
	struct service_command command = {.kind = SERVICE_TRIM, .log = id, .offset = offset};
	if (keep_ns != 0)
		command = (struct service_command){.kind = SERVICE_RETAIN, .log = id, .retain.time_ns = keep_ns};
	client_ask(node, NULL, &command);
}

static void remove_log(struct node *node, struct service_log log)
{
	struct sim *sim = node->sim;
	if (log.id == SERVICE_DEFAULT_LOG)
		return;
	/* Seldom, or no key would grow old. */
	if (log.compact && world_chance(&sim->world, 300))
		client_ask(node, NULL, &(struct service_command){.kind = SERVICE_COMPACT, .log = log.id});
	trim(node, log.id, log.next_offset);
	client_ask(node, NULL, &(struct service_command){.kind = SERVICE_REMOVE_LOG, .log = log.id});
	/* An append races with it. */
	if (world_chance(&sim->world, 300))
		client_give(node, NULL, check_new_append(sim, node, log.id, SERVICE_ANYWHERE));
}

static void act(struct node *node)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	const uint64_t name = sim->check.log_count == 1 ? BULKY : world_between(world, 1, NAME_COUNT - 1);
	const uint64_t dice = sim->check.log_count < 3 ? 0 : world_between(world, 0, 99);
	const struct service_log busy = find(node, sim->schedule.busy_log);
	const struct service_log any = find(node, world_between(world, 0, NAME_COUNT - 1));
	if (dice < 30 && sim->check.log_count < CHECK_LOGS_MAX / 2)
		client_ask(node, NULL, &(struct service_command){.kind = SERVICE_CREATE_LOG, .name = names[name]});
	else if (dice < 40)
		client_ask(node, NULL, &(struct service_command){.kind = SERVICE_FIND_LOG, .name = names[name]});
	else if (dice < 47)
		remove_log(node, any);
	else if (dice < 57)
		trim(node, any.id, world_between(world, 0, any.next_offset));
	else if (dice < 60)
		remove_log(node, find(node, BULKY));
	else if (busy.next_offset > 5)
		trim(node, busy.id, busy.next_offset - world_between(world, 0, 5));
	node_after(node);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		act(node);
	/* A reader comes to the damage while the trouble lasts. */
	struct service_read read;
	if (node != NULL && node_up(node) && schedule_damaged(node) && world_chance(world, 300) &&
	    check_unreadable(node, &read))
		client_read(node, &read);
	/* As one kind of fault among many, rot would seldom meet an archive. */
	if (schedule_happens(sim, FAULT_ROT) && sim->counts.events[SIM_ARCHIVED] > 0 && world_chance(world, 100))
		schedule_rot(sim);
	/* A member falls behind the others' first segments. */
	if (node != NULL && schedule_happens(sim, FAULT_PARTITION) && world_chance(world, 25)) {
		world_trace(world, "%s is isolated", node->name);
		sim_count(sim, FAULT_PARTITION);
		schedule_isolate(sim, node->index, world_between(world, 2, 10) * WORLD_SECOND);
	}
	world_after(world, world_between(world, 1, 600 * WORLD_MS), fire, sim, token);
}

/* A member lags; the last entry is a trim, which deletes packs; all restart, and no longer know that it is committed.
 * With a minority away, only the one that lags can help to commit it again, and needs a base first. */
enum finale { LAG, HUSH, TRIM, RESTART, FINALE_COUNT };
static const uint64_t finale_ms[FINALE_COUNT] = {8000, 1500, 1000, 1}; /* before the trouble ends */

static void fire_finale(void *arg, uint64_t stage)
{
	struct sim *sim = arg;
	struct node *node = sim_any_up(sim);
	sim->schedule.hushed = stage >= HUSH;
	if (node != NULL && stage == LAG)
		schedule_isolate(sim, node->index, finale_ms[LAG] * WORLD_MS);
	if (node != NULL && stage == TRIM) {
		const struct service_log log = find(node, BULKY);
		trim(node, log.id, world_between(&sim->world, log.next_offset / 2, log.next_offset));
		node_after(node);
	}
	for (unsigned i = 0; stage == RESTART && i < sim->node_count; i++)
		node_die(&sim->nodes[i], NODE_KILLED);
}

void schedule_logs_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!sim->many)
		return;
	sim->schedule.busy_log = (unsigned)world_between(world, 0, 2);
	sim->schedule.quiet = (unsigned)world_between(world, 30, 500);
	if (!sim->schedule.mild && world_chance(world, 500))
		sim->schedule.faults |= sim->options.faults & FAULT_BIT(FAULT_ROT);
	const uint64_t latest_us = world_chance(world, 500) ? 3 * (uint64_t)WORLD_SECOND : sim->schedule.end_us / 2;
	world_after(world, world_between(world, 0, latest_us), fire, sim, 0);
	if (!schedule_happens(sim, FAULT_AWAY) || sim->schedule.shrinks || world_chance(world, 300))
		return;
	for (unsigned stage = 0; stage < FINALE_COUNT; stage++)
		world_after(world, sim->schedule.end_us - finale_ms[stage] * WORLD_MS, fire_finale, sim, stage);
}

void schedule_packs(struct node *node, uint64_t base)
{
	struct sim *sim = node->sim;
	const bool refills = look_refills(node->cluster), merges = look_merges(node->cluster);
	sim->counts.events[base != 0 ? SIM_FETCHED : refills ? SIM_REPAIRED : merges ? SIM_MERGED : SIM_ARCHIVED]++;
	if (refills && base == 0)
		node->repaired_us = sim->world.now_us;
	struct log_archive_stat stat;
	log_archive_stat(look_log(node->cluster), &stat);
	sim->counts.events[SIM_COMPRESSED] += stat.plain_bytes > stat.bytes;
	world_trace(&sim->world, "%s writes a pack of %s", node->name,
	            refills  ? "another member's records"
	            : merges ? "packs"
	                     : "a segment");
	if (world_chance(&sim->world, 100))
		schedule_cuts(node);
}

void schedule_installs(struct node *node)
{
	struct log_span span;
	if (!log_archive_first(look_log(node->cluster), 0, &span))
		return;
	node->sim->counts.events[SIM_INSTALLED]++;
	schedule_cuts(node);
}
