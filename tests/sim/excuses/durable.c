/* Whether an entry is on a majority of the disks. A member that has lost it to a fault still counts, but only if it had
 * that very entry, and only while it cannot do harm: it is gone, down, or on probation. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

void excuses_lose(struct node *node, uint64_t entry)
{
	struct excuses *excuses = &node->sim->excuses;
	const struct log_term *terms = node->durable_terms;
	const size_t count = node_up(node) ? log_terms(look_log(node->cluster), &terms) : node->durable_term_count;
	struct excuses_loss loss = {node->id, entry, world_allocate(NULL, (count + 1) * sizeof *terms), count};
	if (count > 0)
		memcpy(loss.terms, terms, count * sizeof *terms);
	excuses->losses = world_allocate(excuses->losses, (excuses->loss_count + 1) * sizeof *excuses->losses);
	excuses->losses[excuses->loss_count++] = loss;
}

void excuses_regain(struct sim *sim, uint64_t member)
{
	struct excuses *excuses = &sim->excuses;
	for (size_t i = excuses->loss_count; i-- > 0;) {
		if (member != 0 && excuses->losses[i].member != member)
			continue;
		free(excuses->losses[i].terms);
		excuses->losses[i] = excuses->losses[--excuses->loss_count];
	}
}

static bool is_lost(const struct sim *sim, uint64_t member, uint64_t entry)
{
	for (size_t i = 0; i < sim->excuses.loss_count; i++) {
		const struct excuses_loss *loss = &sim->excuses.losses[i];
		if (loss->member == member && entry <= loss->entry &&
		    check_term_of(loss->terms, loss->term_count, entry) == sim->check.entries[entry].term)
			return true;
	}
	return false;
}

/* A running member that is not on probation must still have the entry, although damage may hide its term. */
static bool may_lack(const struct node *node, uint64_t entry)
{
	return node == NULL || !node_up(node) || look_probation(node->cluster) ||
	       log_durable(look_log(node->cluster)) >= entry;
}

/* Whether a crash of everything would leave the entry on the member's disk. */
static bool holds(struct sim *sim, const struct node *node, uint64_t entry)
{
	uint64_t term = sim->check.entries[entry].term;
	if (!node_up(node))
		return node->durable >= entry &&
		       (entry < node->first_entry ||
		        check_term_of(node->durable_terms, node->durable_term_count, entry) == term);
	struct log_stat stat;
	struct log *log = look_log(node->cluster);
	log_stat(log, &stat);
	return log_durable(log) >= entry && (entry < stat.first_entry || log_term(log, entry) == term);
}

/* Sets *excused if a voter may have lost the entry. */
static bool majority(struct sim *sim, const struct service_member *members, size_t count, uint64_t entry, bool *excused)
{
	unsigned voters = 0, holders = 0;
	for (size_t i = 0; i < count; i++) {
		if (members[i].role != SERVICE_VOTER)
			continue;
		const struct node *node = check_find(sim, members[i].id);
		const bool lost = is_lost(sim, members[i].id, entry) && may_lack(node, entry);
		voters++;
		holders += lost || (node != NULL && holds(sim, node, entry));
		*excused = *excused || lost;
	}
	return 2 * holders > voters;
}

/* The configuration in force is the newest that the leader has; a leader may be one that nobody has heard of yet, or
 * one that leads no more by what it has just committed. */
static bool majority_of_any_leader(struct sim *sim, uint64_t entry, bool *excused)
{
	for (unsigned i = 0; i < sim->node_count; i++) {
		const struct node *node = &sim->nodes[i];
		struct service_member members[SERVICE_MEMBERS_MAX];
		/* A leader that died may have told of a commit by a configuration that nobody else has. */
		if (!node_up(node) && node->last_commit >= entry &&
		    majority(sim, node->last_members, node->last_count, entry, excused))
			return true;
		if (!node_up(node) || (!look_leads(node->cluster) && look_commit(node->cluster) < entry))
			continue;
		if (majority(sim, members, service_members(node->service, members, SERVICE_MEMBERS_MAX), entry,
		             excused))
			return true;
		/* It may have begun a change by what it has just committed. */
		const struct machine_members *before = &look_machine(node->cluster)->before;
		if (majority(sim, before->members, before->count, entry, excused))
			return true;
	}
	return false;
}

bool check_durable(struct sim *sim, uint64_t entry, enum share share)
{
	const struct machine_members *members = &sim->check.machine.members, *before = &sim->check.machine.before;
	bool excused = false;
	const bool durable = majority(sim, members->members, members->count, entry, &excused) ||
	                     majority(sim, before->members, before->count, entry, &excused) ||
	                     majority_of_any_leader(sim, entry, &excused);
	shares_judge(sim, share, excused);
	return durable;
}
