/* A member of another cluster, by whatever mistake, sends something to one of this. */
#include "tests/sim/look.h"
#include "tests/sim/schedule.h"
#include "tests/sim/sim.h"

/* It also calls. That must stop no larger cluster, and no member of another name. A stray member would need an
 * operator, so tests/cluster/members/test_stray.c has the calls that do stop one. */
static void call(struct sim *sim, struct node *node, uint64_t cluster)
{
	const char *const wanted = look_alone(node->cluster) ? "alien" : cluster_name(node->cluster);
	cluster_called(node->cluster, &(struct cluster_call){cluster, "alien", wanted, CLUSTER_LED});
	if (service_is_stray(cluster_service(node->cluster)))
		world_break(&sim->world, "a call for '%s' has stopped %s", wanted, node->name);
}

void schedule_alien(struct sim *sim)
{
	static const enum message_type types[] = {MESSAGE_APPEND, MESSAGE_VOTE, MESSAGE_REMOVED};
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	if (node == NULL || look_machine(node->cluster)->cluster == 0)
		return;
	struct message message = {.type = types[world_between(world, 0, 2)], .start = 1, .number = 1};
	message.from = world_between(world, 1, UINT32_MAX);
	message.cluster = world_between(world, 1, UINT32_MAX);
	message.term = look_term(node->cluster) + world_between(world, 1, 4);
	if (message.type == MESSAGE_APPEND)
		message.append = (struct message_append){.commit = UINT32_MAX};
	if (message.type == MESSAGE_VOTE)
		message.vote = (struct message_vote){
			.last_entry = UINT32_MAX, .last_term = message.term, .disrupt = true};
	if (message.type == MESSAGE_REMOVED)
		message.configuration = UINT32_MAX;
	sim_count(sim, FAULT_ALIEN);
	world_trace(world, "%s hears of another cluster", node->name);
	host_receive(node, &message);
	if (node_up(node))
		call(sim, node, message.cluster);
}
