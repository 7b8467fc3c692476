#include "tests/sim/queue/shifts.h"

#include <stdlib.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define MS_NS INT64_C(1000000)
#define ROUNDING_NS (3 * MS_NS)

uint64_t shifts_true_ns(uint64_t us)
{
	return WORLD_START_NS + us * 1000U;
}

/* A leader goes by its own clock, unless it has not noticed a step yet, or the majority's time is far from it. */
static int64_t shift_of(struct node *node)
{
	const int64_t own_ns = (int64_t)(node->door.time_ns(&node->door) - shifts_true_ns(node_now_us(node)));
	const int64_t skew_ms = look_clock_skew_ms(node->cluster);
	const int64_t ns = (skew_ms + (int64_t)node->door.now_ms(&node->door)) * MS_NS -
	                   (int64_t)shifts_true_ns(node_now_us(node));
	if (skew_ms == 0 || llabs(ns - own_ns) <= ROUNDING_NS)
		return own_ns;
	if (node->sim->counts.faults[FAULT_CLOCK] == 0)
		world_break(&node->sim->world, "%s runs its jobs by another time than its clock shows", node->name);
	return ns + ROUNDING_NS;
}

void shifts_look(struct node *node, uint64_t term)
{
	struct shifts *shifts = &node->sim->excuses.shifts;
	const struct shift now = {term, node_now_us(node), shift_of(node)};
	size_t i = shifts->count;
	while (i > 0 && shifts->rows[i - 1].term != now.term)
		i--;
	if (i > 0)
		shifts->rows[i - 1].until_us = now.until_us;
	if (i > 0 && llabs(shifts->rows[i - 1].ns - now.ns) <= ROUNDING_NS)
		return;
	shifts->rows = world_allocate(shifts->rows, (shifts->count + 1) * sizeof *shifts->rows);
	shifts->rows[shifts->count++] = now;
}

struct shifts_range shifts_since(const struct sim *sim, uint64_t us, uint64_t first_term, uint64_t last_term)
{
	const struct shifts *shifts = &sim->excuses.shifts;
	struct shifts_range range = {INT64_MAX, INT64_MIN};
	for (size_t i = 0; i < shifts->count; i++) {
		const struct shift *shift = &shifts->rows[i];
		if (shift->until_us >= us && shift->term >= first_term && shift->term <= last_term)
			range = (struct shifts_range){MIN(range.low_ns, shift->ns), MAX(range.high_ns, shift->ns)};
	}
	return range;
}

uint64_t shifts_shown_ns(const struct sim *sim, uint64_t term)
{
	const struct shifts *shifts = &sim->excuses.shifts;
	uint64_t ns = 0;
	for (size_t i = 0; i < shifts->count; i++) {
		const struct shift *shift = &shifts->rows[i];
		if (shift->term == term)
			ns = MAX(ns, shifts_true_ns(shift->until_us) + (uint64_t)(shift->ns + ROUNDING_NS));
	}
	return ns;
}
