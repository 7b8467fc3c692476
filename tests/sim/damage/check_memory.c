/* What Raft needs of a member's memory. Both rules are judged after every step, so a broken one shows at once, and not
 * only in the rare life in which an election then goes wrong.
 *
 * 1. A member that has had a committed entry on its disk keeps it, through every start, cut and snapshot. Only on
 *    probation may it lack one.
 * 2. A member stands or leads only by the last committed change of members in its log, or a later one. And unless
 *    damage keeps entries out of its state, Raft has the same members as that state. */
#include <inttypes.h>
#include <sys/param.h>

#include "log/scrub.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

static void check_entries_kept(struct node *node)
{
	struct sim *sim = node->sim;
	const struct log *log = look_log(node->cluster);
	const uint64_t last = MIN(log_durable(log), sim->check.last);
	if (log_durable(log) < node->kept && !look_probation(node->cluster) && !look_installs(node->cluster))
		world_break(&sim->world,
		            "%s had the committed entry %" PRIu64 " on its disk, now ends at %" PRIu64
		            ", and is not on probation",
		            node->name, node->kept, log_durable(log));
	if (last > node->kept && look_log_noted(node->cluster) && !look_installs(node->cluster) &&
	    log_term(log, last) == sim->check.entries[last].term)
		node->kept = last;
}

/* The last committed entry in the member's log. An old copy may end with entries that a leader has replaced since. */
static uint64_t last_committed(const struct node *node)
{
	const struct log *log = look_log(node->cluster);
	struct log_tail base;
	log_base(log, &base);
	uint64_t last = MIN(node->kept, log_durable(log));
	while (node->copied && last > base.entry && log_term(log, last) != node->sim->check.entries[last].term)
		last--;
	return last;
}

static void check_members_known(struct node *node)
{
	struct sim *sim = node->sim;
	const uint64_t in_raft = look_raft_members(node->cluster),
		       in_state = look_machine(node->cluster)->members.entry;
	const uint64_t last = last_committed(node);
	const uint64_t committed = last == 0 ? 0 : sim->check.entries[last].members_entry;
	if (in_raft < committed && (look_leads(node->cluster) || look_stands(node->cluster)))
		world_break(&sim->world,
		            "%s stands or leads by the members of entry %" PRIu64 ", and its log has those of %" PRIu64,
		            node->name, in_raft, committed);
	if (in_raft != in_state && !look_lacks_entries(node->cluster) && !look_installs(node->cluster))
		world_break(&sim->world, "%s has the members of entry %" PRIu64 ", and its Raft those of %" PRIu64,
		            node->name, in_state, in_raft);
}

void check_memory(struct node *node)
{
	check_entries_kept(node);
	check_members_known(node);
}

void check_memory_opened(struct node *node)
{
	if (node->opened_entry > 0 && node->opened_entry < node->overwritten && !look_probation(node->cluster))
		world_break(&node->sim->world, "%s does not notice that it has forgotten entries", node->name);
	node->overwritten = 0;
	/* guarantees.md: "A power cut causes no probation, unless the disk has also damaged data". */
	const bool proves = node->rotted && log_last_write(look_log(node->cluster)).damaged;
	node->copied = node->copied || ((node->lossy || proves) && look_probation(node->cluster));
	if (look_probation(node->cluster) && !node->copied && !node->was_on_probation)
		world_break(&node->sim->world,
		            "%s starts on probation, and its data folder is no copy and has lost nothing", node->name);
}
