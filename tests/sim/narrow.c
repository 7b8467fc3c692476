#include "tests/sim/narrow.h"

#include <string.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define TICK_US (100 * (uint64_t)WORLD_MS)
#define LARGE_SIZE ((uint64_t)CHECK_COUNT_MAX * CHECK_RECORD_SIZE_MAX)
#define FEED_TICKS 15u  /* in which workers get their records */
#define AFTER_TICKS 40u /* after the append's deadline, in which a loss would show */

static void fire_widen(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (!sim->schedule.calm)
		net_narrow(sim, (unsigned)token / NET_NODES_MAX, token % NET_NODES_MAX, 0);
}

void narrow_trouble(struct sim *sim)
{
	struct world *world = &sim->world;
	const unsigned from = (unsigned)world_between(world, 0, sim->node_count - 1);
	const unsigned to = (unsigned)world_between(world, 0, sim->node_count - 1);
	sim_count(sim, FAULT_NARROW);
	net_narrow(sim, from, to, world_between(world, 2, 50));
	world_after(world, world_between(world, 1, 6) * WORLD_SECOND, fire_widen, sim, from * NET_NODES_MAX + to);
}

/* ---- The trial ---- */

void narrow_check_sent(const struct node *from, const struct node *to, const struct message *message)
{
	struct narrow *narrow = &from->sim->trial.narrow;
	bool *sent = &narrow->sent[from->index][to->index];
	const uint64_t rate = from->sim->net.links[from->index][to->index].rate;
	/* Only the parts of an append count as heartbeats. For a large answer, such as a list of waiting jobs,
	 * operate/sizing.md has: "a leader must deliver 32 KiB per election timeout". */
	if (narrow->on && message->type == MESSAGE_RESULT && rate != 0 && message->size > rate * CLUSTER_ELECTION_MS)
		narrow->excused = true;
	/* The leader has deleted entries whose acknowledgements are still on the link. A base restarts the stream. */
	if (message->type == MESSAGE_INSTALL) {
		*sent = false;
		if (narrow->on && rate != 0)
			narrow->snapshot = true;
	}
	if (!narrow->on || message->term != narrow->term || message->size < LARGE_SIZE ||
	    (message->type != MESSAGE_FORWARD && message->type != MESSAGE_APPEND))
		return;
	/* A member whose answer waits behind a snapshot forwards its batch again. */
	if (*sent && !narrow->snapshot)
		world_break(&from->sim->world, "trial narrow: %s sends an append twice", from->name);
	*sent = true;
}

bool narrow_keeps_leases(const struct sim *sim)
{
	return sim->trial.narrow.on && !sim->trial.narrow.snapshot;
}

void narrow_check_lapse(struct sim *sim, uint64_t token)
{
	/* The lease of a process that ended before the trial may run out during it. */
	if (!narrow_keeps_leases(sim) || sim->trial.narrow.ticks <= FEED_TICKS)
		return;
	for (unsigned i = 0; i < sim->holder_count; i++)
		if (holder_asks(&sim->holders[i]) && sim->holders[i].hold.token == token)
			world_break(&sim->world, "trial narrow: a holder loses its reader");
}

static struct node *find_leader(struct sim *sim)
{
	for (unsigned i = 0; i < sim->node_count; i++)
		if (node_up(&sim->nodes[i]) && look_leads(sim->nodes[i].cluster))
			return &sim->nodes[i];
	return NULL;
}

static void append(struct node *node, uint32_t count, uint32_t size)
{
	struct check_append *append = check_new_append(node->sim, node, schedule_log(node), SERVICE_ANYWHERE);
	append->sure = false;
	append->count = count;
	for (uint32_t i = 0; i < count; i++)
		append->sizes[i] = size;
	client_give(node, NULL, append);
	node_after(node);
}

/* One with a consumer that has something to lose, if there is one. */
static struct node *choose_follower(struct sim *sim, const struct node *leader)
{
	for (unsigned i = 0; i < sim->worker_count; i++)
		if (worker_asks(&sim->workers[i]) && sim->workers[i].node != leader &&
		    sim->workers[i].take.state == SERVICE_TAKE_IN_HAND)
			return sim->workers[i].node;
	for (unsigned i = 0; i < sim->holder_count; i++)
		if (check_holds(&sim->holders[i]) && sim->holders[i].node != leader)
			return sim->holders[i].node;
	return &sim->nodes[(leader->index + world_between(&sim->world, 1, sim->node_count - 1)) % sim->node_count];
}

/* Towards the leader, from it to one follower, or from it to all. */
static void burden(struct sim *sim, struct node *leader)
{
	struct world *world = &sim->world;
	const uint64_t rate = LARGE_SIZE * 100 / (sim->deadline_ms * world_between(world, 70, 90));
	const uint64_t way = world_between(world, 0, 2);
	struct node *other = choose_follower(sim, leader);
	world_trace(world, "the link %s %s is narrow", way == 0 ? "from" : "to", way == 2 ? "all" : other->name);
	sim_count(sim, FAULT_NARROW);
	if (way == 0)
		net_narrow(sim, other->index, leader->index, rate);
	for (unsigned i = 0; i < sim->node_count && way != 0; i++)
		if (way == 2 || i == other->index)
			net_narrow(sim, leader->index, i, rate);
	append(check_has_log(other) ? other : leader, CHECK_COUNT_MAX, CHECK_RECORD_SIZE_MAX);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct narrow *narrow = &sim->trial.narrow;
	struct node *leader = find_leader(sim);
	if (narrow->ticks <= FEED_TICKS && leader != NULL) {
		narrow->term = look_term(leader->cluster);
		/* A leader without Kafka hands over as soon as another member is fit (cluster/members/broker.c). */
		narrow->excused = excuses_far_from_most(leader) || strcmp(trial_health(leader), "kafka") == 0;
	}
	shares_judge(sim, SHARE_NARROW, narrow->excused || narrow->snapshot);
	if (leader == NULL || look_term(leader->cluster) != narrow->term) {
		if (!narrow->excused)
			world_break(&sim->world, "trial narrow: the leader loses its term");
		narrow->on = false;
		trial_end(sim);
		return;
	}
	if (narrow->ticks < FEED_TICKS - 5)
		append(leader, 1, CHECK_RECORD_SIZE_MIN);
	else if (narrow->ticks == FEED_TICKS)
		burden(sim, leader);
	narrow->on = ++narrow->ticks < FEED_TICKS + sim->deadline_ms * WORLD_MS / TICK_US + AFTER_TICKS;
	if (narrow->on)
		world_after(&sim->world, TICK_US, fire, sim, token);
	else
		trial_end(sim);
}

void narrow_trial(struct sim *sim)
{
	sim->trial.narrow.on = true;
	world_after(&sim->world, 0, fire, sim, 0);
}
