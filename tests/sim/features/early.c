#include "tests/sim/features/early.h"

#include <inttypes.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

bool early_is_unknown_to(const struct node *node)
{
	return node->index == 1 && node->sim->options.seed % 7 == 3;
}

static struct early_witness *witness_of(struct node *node)
{
	struct early_witness *witness = &node->early;
	if (witness->life != node->life)
		*witness = (struct early_witness){.life = node->life,
		                                  .justified = look_commit(node->cluster),
		                                  .id = node->id,
		                                  .applied = witness->id == node->id ? witness->applied : 0};
	return witness;
}

/* The leader and this follower both have the entry, in its term. */
static void justify(struct early_witness *witness, struct early_mark offered)
{
	if (offered.term == witness->acknowledged.term)
		witness->justified = MAX(witness->justified, MIN(offered.entry, witness->acknowledged.entry));
}

static bool is_of_last_round(const struct early_witness *witness, const struct message *message)
{
	return message->term == witness->asked.term && message->round == witness->round;
}

void early_check_sent(struct node *from, const struct node *to, const struct message *message)
{
	struct sim *sim = from->sim;
	struct early_witness *witness = witness_of(from);
	const bool early = message->type == MESSAGE_RESULT && message->early;
	witness->start = message->start;
	sim->counts.events[SIM_EARLY] += early;
	if (early && to != NULL && early_is_unknown_to(to))
		world_break(&sim->world, "%s sends an early result to %s, which cannot read it", from->name, to->name);
	if (message->type == MESSAGE_APPEND_RESULT && message->append_result.rejected == 0 &&
	    !message->append_result.stale) {
		witness->acknowledged = (struct early_mark){message->term, message->append_result.last_entry};
		justify(witness, witness->offered);
	}
	if (message->type == MESSAGE_ECHO_RESULT && is_of_last_round(witness, message) &&
	    message->durable < witness->asked.entry && from->old == NULL && sim->excuses.loss_count == 0 &&
	    !excuses_harmed(from))
		world_break(&sim->world, "%s tells its leader that it lacks entry %" PRIu64 ", which it has applied",
		            from->name, witness->asked.entry);
}

void early_note_received(struct node *node, const struct message *message)
{
	struct early_witness *witness = witness_of(node);
	const struct early_mark result = {message->term, message->result.entry};
	if (message->type == MESSAGE_ECHO && message->term >= witness->asked.term &&
	    (message->term > witness->asked.term || message->round > witness->round)) {
		witness->asked = (struct early_mark){message->term, witness->applied};
		witness->round = message->round;
	}
	if (message->type == MESSAGE_APPEND)
		witness->justified = MAX(witness->justified, message->append.commit);
	if (message->type == MESSAGE_INSTALL)
		witness->justified = MAX(witness->justified, message->install.base.entry);
	if (message->type == MESSAGE_RESULT && !message->early && message->result.entry_term != 0)
		witness->justified = MAX(witness->justified, result.entry);
	if (message->type != MESSAGE_RESULT || !message->early || message->result.number >> 32 != witness->start)
		return;
	justify(witness, result);
	if (result.term > witness->offered.term ||
	    (result.term == witness->offered.term && result.entry > witness->offered.entry))
		witness->offered = result;
}

/* The newest leader knows what each follower may have committed, so that reads wait for it. A sole voter's do not. */
static void check_leader(const struct node *leader)
{
	struct sim *sim = leader->sim;
	const struct cluster *cluster = leader->cluster;
	const bool alone = look_machine(cluster)->members.count == 1;
	if (sim->check.last <= look_commit(cluster) || look_term(cluster) != sim->check.entries[sim->check.last].term ||
	    check_lags(sim))
		return;
	for (size_t i = 0; i < sim->check.leader_count; i++)
		if (sim->check.leaders[i].term > look_term(cluster))
			return;
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++) {
		const uint64_t commit = node_up(node) ? look_commit(node->cluster) : 0;
		if (commit > MAX(look_commit(cluster), alone ? 0 : look_open(cluster, node->id)))
			world_break(&sim->world, "a read at %s can miss entry %" PRIu64 ", which %s has committed",
			            leader->name, commit, node->name);
	}
}

void early_check_member(struct node *node)
{
	struct early_witness *witness = witness_of(node);
	const uint64_t commit = look_commit(node->cluster);
	const bool leads = look_leads(node->cluster);
	struct log_tail base;
	if (leads)
		check_leader(node);
	if (leads || witness->led)
		witness->justified = MAX(witness->justified, commit);
	/* A leader changes the members only after the last change is committed, so a later one is its word, too. */
	witness->justified = MAX(witness->justified, look_machine(node->cluster)->before.entry);
	if (commit > witness->justified)
		world_break(&node->sim->world,
		            "%s commits entry %" PRIu64
		            " without a leader's word, or an early result and its own answer",
		            node->name, commit);
	witness->led = leads;
	/* A snapshot counts as applied before it is on the disk. */
	log_base(look_log(node->cluster), &base);
	if (look_applied(node->cluster) > base.entry)
		witness->applied = MAX(witness->applied, look_applied(node->cluster));
}
