#include "tests/sim/holder.h"

#include <inttypes.h>

#include "tests/sim/sim.h"

bool holder_asks(const struct holder *holder)
{
	return holder->node != NULL && node_up(holder->node) && holder->node->life == holder->life;
}

/* ---- Asking for a reader ---- */

static void on_hold(struct service_hold *hold, void *arg)
{
	struct holder *holder = arg;
	if (node_mute(holder->node))
		return;
	world_trace(&holder->sim->world, "%s tells %" PRIx64 " of reader %u: %s, grant %" PRIu64 ", at %" PRIu64 ", %d",
	            holder->node->name, hold->token, hold->reader, hold->held ? "held" : "not held", hold->grant,
	            hold->offset, hold->status);
	if (holder->hung_us != 0 && !hold->held)
		holder->lost_grant = holder->grant;
	if (hold->grant != holder->grant) {
		holder->grant = hold->grant;
		holder->offset = holder->place = hold->offset;
		holder->sim->counts.events[SIM_GRANTED]++;
		holder->hung_us = 0;
	}
	check_hold(holder);
	holder->place = hold->offset;
}

/* With stay the process goes on elsewhere, under the same token. */
static void release(struct holder *holder, bool stay)
{
	struct node *node = holder_asks(holder) ? holder->node : NULL;
	holder->node = NULL;
	if (!stay)
		holder->hold.token = 0;
	if (node == NULL)
		return;
	service_release(node->service, &holder->hold, stay);
	node_after(node);
}

static void ask(struct holder *holder, struct node *node, uint32_t id)
{
	struct service_reader reader;
	if (!node_up(node) || service_reader(node->service, id, &reader) != 0)
		return;
	if (holder->hold.token == 0 || holder->hold.reader != id)
		holder->hold.token = dice_next(&holder->sim->world.dice) | 1;
	holder->hold = (struct service_hold){.reader = id, .token = holder->hold.token};
	holder->hold.worker.pid = (uint32_t)holder->hold.token;
	holder->grant = holder->place = holder->hung_us = 0;
	holder->log = reader.log;
	holder->life = node->life;
	if (service_hold(node->service, &holder->hold, on_hold, holder) == 0)
		holder->node = node;
	node_after(node);
}

void holder_move(struct holder *holder, struct node *node, uint32_t reader)
{
	release(holder, false);
	ask(holder, node, reader);
}

uint32_t holder_any_reader(struct sim *sim)
{
	uint32_t found = 0;
	for (uint32_t id = 1; id < CHECK_READERS_MAX && (found == 0 || world_chance(&sim->world, 500)); id++)
		if (check_reader_exists(sim, id) && !sim->check.readers[id].own &&
		    !(sim->trial.space.filling && sim->check.readers[id].log == sim->trial.space.log))
			found = id;
	return found;
}

bool holder_knows(const struct node *node, uint32_t id)
{
	struct service_reader reader;
	return service_reader(node->service, id, &reader) == 0;
}

/* ---- Their turns ---- */

static void handle(struct holder *holder)
{
	struct sim *sim = holder->sim;
	struct node *node = holder->node;
	const struct service_log log = client_sees(node, holder->log);
	const uint64_t start = service_log_start(&log); /* a holder also handles the records that compaction has kept */
	const uint64_t first = holder->offset > start ? holder->offset : start;
	if (log.next_offset <= holder->offset || check_lags(sim))
		return;
	const bool all = sim->schedule.calm || world_chance(&sim->world, 500);
	holder->offset = all ? log.next_offset : world_between(&sim->world, first, log.next_offset);
	check_handled(holder, first);
	service_acknowledge(node->service, &holder->hold, holder->offset);
	node_after(node);
}

/* Now and then a holder hangs with records in hand until it has lost its reader. Returns whether it does so now. */
static bool hangs(struct holder *holder)
{
	struct sim *sim = holder->sim;
	struct service *service = holder->node->service;
	struct service_reader reader;
	const bool may = !sim->schedule.calm && holder->hold.held && !holder->hold.paused &&
	                 holder->hold.reader != sim->trial.space.reader &&
	                 service_reader(service, holder->hold.reader, &reader) == 0 && reader.delivery.timeout_ns != 0;
	if (may && holder->hung_us != 0) {
		check_hung(holder, reader.delivery.timeout_ns / 1000);
		return true;
	}
	sim->counts.events[SIM_HUNG] += holder->hung_us != 0 && !holder->hold.held;
	holder->hung_us = may && world_chance(&sim->world, 300) ? sim->world.now_us : 0;
	holder->overdue_us = 0;
	service_hold_busy(service, &holder->hold, holder->hung_us != 0);
	node_after(holder->node);
	return holder->hung_us != 0;
}

static void fire(void *arg, uint64_t token)
{
	struct holder *holder = arg;
	struct sim *sim = holder->sim;
	struct world *world = &sim->world;
	const bool quiet = sim->schedule.hushed && !sim->schedule.calm;
	world_after(world, world_between(world, 1, 2 * holder->pause_us), fire, holder, token);
	if (quiet || (holder_asks(holder) && node_asleep(holder->node)))
		return;
	if (holder_asks(holder))
		check_label(holder->node, holder->hold.reader);
	if (holder_asks(holder) && hangs(holder))
		return;
	/* Among workers they come seldom, and leave the end to these. */
	if (sim->worker_count > 0 && (sim->trial.space.reader == 0 || holder->hold.reader != sim->trial.space.reader)) {
		if (sim->schedule.calm || world_chance(world, holder->hold.held ? 300 : 50))
			release(holder, false);
		if (!holder_asks(holder) && (sim->schedule.calm || world_chance(world, 970)))
			return;
	}
	if (!holder_asks(holder) || holder->hold.status != 0 || (!sim->schedule.calm && world_chance(world, 40))) {
		release(holder, world_chance(world, 500));
		struct node *node = sim_any_up(sim);
		if (node != NULL && !node_asleep(node))
			ask(holder, node, holder_any_reader(sim));
	} else if (holder->hold.held && !holder->hold.paused) {
		handle(holder);
	}
}

/* ---- What users do with readers ---- */

static void command(struct node *node)
{
	static const char *const names[] = {"r", "s"};
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	const uint32_t id = holder_any_reader(sim);
	const uint64_t dice = id == 0 ? 0 : world_between(world, 0, 99);
	struct service_command asked = {.log = sim->check.readers[id].log, .reader = id};
	if (dice < 15 && sim->check.readers_asked < CHECK_READERS_MAX / 2) {
		sim->check.readers_asked++;
		asked = (struct service_command){.kind = SERVICE_CREATE_READER, .log = schedule_log(node)};
		asked.name = names[world_between(world, 0, 1)];
	} else if (dice < 20) {
		asked.kind = SERVICE_REMOVE_READER;
	} else if (dice < 40 && (sim->worker_count == 0 || id % 2 == 0)) {
		asked.kind = SERVICE_MOVE_READER;
		asked.offset = world_between(world, 0, client_sees(node, asked.log).next_offset);
		/* Often it is past one record. */
		if (world_chance(world, 400) &&
		    sim->check.readers[id].offset < client_sees(node, asked.log).next_offset)
			asked.offset = sim->check.readers[id].offset + 1;
		check_move_asked(&sim->check.readers[id], asked.offset);
	} else {
		asked.kind = SERVICE_KEEP_READER;
		asked.on = features_on(sim, FEATURE_KEEP) && world_chance(world, 700);
	}
	if (asked.kind == SERVICE_CREATE_READER || holder_knows(node, id))
		client_command(node, &asked);
}

static void fire_command(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		command(node);
	world_after(&sim->world, world_between(&sim->world, 1, 3 * WORLD_SECOND), fire_command, sim, token);
}

void holder_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_READERS))
		return;
	sim->holder_count = (unsigned)world_between(world, 2, HOLDERS_MAX);
	for (unsigned i = 0; i < sim->holder_count; i++) {
		sim->holders[i] = (struct holder){.sim = sim, .pause_us = world_between(world, 100, 500) * WORLD_MS};
		world_after(world, world_between(world, 0, WORLD_SECOND), fire, &sim->holders[i], 0);
	}
	world_after(world, world_between(world, 0, 5 * WORLD_SECOND), fire_command, sim, 0);
}
