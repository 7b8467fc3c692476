/* Leaps of the leaders' clock, and members whose clocks disagree. */
#include <stdlib.h>
#include <sys/param.h>

#include "cluster/core/clock.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

void excuses_look_at_clock(struct node *node, uint64_t entry)
{
	struct sim *sim = node->sim;
	struct excuses *excuses = &sim->excuses;
	struct excuses_node *noted = &excuses->nodes[node->index];
	struct log_tail tail;
	const bool right = node->time_shift_ns <= EXCUSES_SKEW_NS && excuses->shift_ns <= EXCUSES_SKEW_NS;
	const bool ahead = (int64_t)(node->time_shift_ns - excuses->shift_ns) > 0;
	const bool set = noted->leads.holds && node->clock_set_us != noted->clock_set_us;
	if (node->time_shift_ns != excuses->shift_ns && (set || !right)) {
		excuses->leap_count++;
		if (!ahead)
			excuses_raise(&excuses->back_entry, entry);
	}
	excuses->shift_ns = node->time_shift_ns;
	noted->clock_set_us = node->clock_set_us;
	log_tail(look_log(node->cluster), &tail);
	if (excuses->leap_count > 0 && tail.time_ns > node->door.time_ns(&node->door))
		excuses_raise(&excuses->still_entry, entry);
}

bool excuses_set_back(const struct sim *sim, uint64_t entry)
{
	return entry <= sim->excuses.back_entry && sim->excuses.back_entry != 0;
}

bool excuses_mistimed(const struct sim *sim, uint64_t entry)
{
	return excuses_set_back(sim, entry) || entry <= sim->excuses.still_entry;
}

/* Members compare their clocks by messages, which take their time. */
static bool may_be_far(const struct node *a, const struct node *b)
{
	return (uint64_t)llabs((int64_t)(a->time_shift_ns - b->time_shift_ns)) > CLOCK_FAR_NS - EXCUSES_SKEW_NS;
}

static bool may_agree(const struct node *a, const struct node *b)
{
	return (uint64_t)llabs((int64_t)(a->time_shift_ns - b->time_shift_ns)) < CLOCK_FAR_NS + EXCUSES_SKEW_NS;
}

bool excuses_far_from_any(const struct node *node)
{
	for (const struct node *other = node->sim->nodes; other < node->sim->nodes + node->sim->node_count; other++)
		if ((check_votes(other) || !check_has_log(node)) && may_be_far(node, other))
			return true;
	return false;
}

bool excuses_far_from_most(const struct node *node)
{
	const struct sim *sim = node->sim;
	/* A spare gets no entries, so it goes by the voters of an earlier time. */
	if (!check_has_log(node))
		return excuses_far_from_any(node);
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++) {
		size_t agree = 0;
		for (unsigned i = 0; i < sim->node_count; i++)
			agree += check_votes(&sim->nodes[i]) && may_agree(&sim->nodes[i], other);
		if (check_votes(other) && may_be_far(node, other) &&
		    2 * agree > machine_voters(&sim->check.machine.members))
			return true;
	}
	return false;
}
