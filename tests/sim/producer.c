#include "tests/sim/producer.h"

#include <inttypes.h>
#include <string.h>

#include "tests/sim/sim.h"

static void on_id(struct service_command *command, void *arg)
{
	struct producer *producer = arg;
	producer->asking = false;
	if (command->status != 0 || node_mute(producer->node))
		return;
	check_producer_issued(producer->node, command->value);
	producer->id = command->value;
	producer->epoch = 0;
	memset(producer->last, 0, sizeof producer->last);
}

static void ask(struct producer *producer)
{
	producer->command = (struct service_command){.kind = SERVICE_NEW_PRODUCER};
	producer->life = producer->node->life;
	producer->asking = service_command(producer->node->service, &producer->command, on_id, producer) ==
	                   SERVICE_PENDING;
}

static void give(struct producer *producer, struct check_append *append)
{
	world_trace(&producer->sim->world, "producer %" PRIx64 " gives sequence %u of epoch %u", append->producer.id,
	            append->producer.sequence, append->producer.epoch);
	check_producer_gives(append);
	client_give(producer->node, NULL, append);
}

static void give_new(struct producer *producer, uint32_t log)
{
	struct check_append *last = producer->last[log];
	struct check_append *append = check_new_append(producer->sim, producer->node, log, SERVICE_ANYWHERE);
	append->sure = false;
	append->producer = (struct service_producer){producer->id, producer->epoch,
	                                             last == NULL ? 0 : last->producer.sequence + last->count};
	append->previous = last;
	producer->last[log] = append;
	give(producer, append);
}

static void give_again(struct producer *producer, struct check_append *of, bool oldest)
{
	struct check_append *append = check_again(producer->sim, producer->node, of);
	append->producer.oldest = oldest;
	give(producer, append);
}

/* Fills its pipeline for a log, or gives all of that again once the oldest batch in it has failed. */
static void produce(struct producer *producer, uint32_t log)
{
	struct world *world = &producer->sim->world;
	struct check_append *open[SERVICE_PRODUCER_BATCHES], *older = producer->last[log];
	unsigned count = 0;
	for (; older != NULL && !older->placed && count < SERVICE_PRODUCER_BATCHES; older = older->previous)
		open[count++] = older;
	if (count > 0 && open[count - 1]->latest->fate != CHECK_PENDING) {
		for (unsigned i = count; i-- > 0;)
			give_again(producer, open[i], i == count - 1);
		return;
	}
	while (count++ < SERVICE_PRODUCER_BATCHES && world_chance(world, 600))
		give_new(producer, log);
	older = world_chance(world, 300) ? producer->last[log] : NULL;
	while (older != NULL && world_chance(world, 700))
		older = older->previous;
	if (older != NULL)
		give_again(producer, older, false);
}

/* One of its old batches comes late. */
static void raise_epoch(struct producer *producer, uint32_t log)
{
	struct check_append *old = producer->last[log];
	producer->epoch++;
	memset(producer->last, 0, sizeof producer->last);
	give_new(producer, log);
	if (old != NULL)
		give_again(producer, old, false);
}

static void act(struct producer *producer)
{
	struct world *world = &producer->sim->world;
	if (producer->id == 0 || world_chance(world, producer->fickle))
		ask(producer);
	else if (world_chance(world, 15))
		raise_epoch(producer, schedule_log(producer->node));
	else
		do
			produce(producer, schedule_log(producer->node));
		while (world_chance(world, 300));
	node_after(producer->node);
}

static void fire(void *arg, uint64_t token)
{
	struct producer *producer = arg;
	struct sim *sim = producer->sim;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	world_after(&sim->world, world_between(&sim->world, 1, 2 * producer->pause_us), fire, producer, token);
	const bool stays = producer->node != NULL && node_up(producer->node);
	if (producer->asking && stays && producer->node->life == producer->life)
		return;
	producer->asking = false;
	if (!stays || world_chance(&sim->world, 50))
		producer->node = sim_any_up(sim);
	if (producer->node != NULL)
		act(producer);
}

void producer_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_PRODUCERS))
		return;
	const unsigned fickle = world_chance(world, 400) ? 100 : 5;
	for (uint64_t i = world_between(world, 1, PRODUCER_COUNT_MAX); i-- > 0;) {
		sim->producers[i] = (struct producer){
			.sim = sim, .fickle = fickle, .pause_us = world_between(world, 50, 500) * WORLD_MS};
		world_after(world, world_between(world, 1, 5 * WORLD_SECOND), fire, &sim->producers[i], 0);
	}
}
