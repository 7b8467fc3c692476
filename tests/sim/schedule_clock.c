/* Clocks that leap, by seconds, hours and years, and what must hold all the same. In some of the lives in which they
 * do, records are kept for a time, and trimmed by nothing else: none may go sooner. In the others a clock that runs
 * steadily counts soon, and the times of records must follow it. */
#include <inttypes.h>

#include "cluster/core/clock.h"
#include "cluster/machine/control.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define SECOND_NS UINT64_C(1000000000)
#define HOUR_NS (3600 * SECOND_NS)
#define YEAR_NS (365 * 24 * HOUR_NS)
#define DRIFT_MAX (NODE_TRUE_RATE / 20) /* a hundred times what NTP allows */

/* Only in lives without leases and due times, whose checks go by true time. */
static void let_drift(struct sim *sim, struct dice *dice)
{
	if (!schedule_happens(sim, FAULT_DRIFT) || schedule_happens(sim, FAULT_CLOCK) || sim->many)
		return;
	sim_count(sim, FAULT_DRIFT);
	for (unsigned i = 0; i < sim->node_count; i++)
		sim->nodes[i].rate = NODE_TRUE_RATE - DRIFT_MAX + dice_below(dice, 2 * DRIFT_MAX + 1);
}

void schedule_clocks_start(struct sim *sim)
{
	struct schedule *schedule = &sim->schedule;
	struct dice dice;
	/* Of its own: lives without this are what they were. */
	dice_init(&dice, sim->options.seed ^ 0xc10c);
	let_drift(sim, &dice);
	if (!schedule_happens(sim, FAULT_CLOCK))
		return;
	if (dice_below(&dice, 2) == 0 && features_on(sim, FEATURE_AGE)) {
		schedule->keep_ns = (2 + dice_below(&dice, 8)) * SECOND_NS;
		schedule->drawn |= FAULT_BIT(FAULT_RETAIN);
		schedule->drawn &= ~FAULT_BIT(FAULT_TRIM);
		schedule->faults = schedule->drawn & sim->options.faults;
		return;
	}
	schedule_clocks_steady(sim, 100 + dice_below(&dice, 3000));
}

void schedule_clocks_steady(struct sim *sim, uint64_t ms)
{
	sim->schedule.steady_ms = ms;
	for (unsigned i = 0; i < sim->node_count; i++)
		sim->nodes[i].door.clock_steady_ms = ms;
}

void schedule_clock(struct sim *sim)
{
	static const uint64_t most_ns[] = {90 * SECOND_NS, 10 * HOUR_NS, 10 * YEAR_NS};
	struct world *world = &sim->world;
	struct node *node = &sim->nodes[world_between(world, 0, sim->node_count - 1)];
	uint64_t ns = world_between(world, 0, most_ns[world_between(world, 0, 2)]);
	sim_count(sim, FAULT_CLOCK);
	/* Sometimes it is set right. */
	node->time_shift_ns = world_chance(world, 400) ? 0 : world_chance(world, 500) ? ns : 0 - ns;
	node->clock_set_us = world->now_us;
	world_trace(world, "%s has its clock %" PRId64 " s ahead", node->name,
	            (int64_t)node->time_shift_ns / (int64_t)SECOND_NS);
}

/* ---- What must hold ---- */

/* Nothing goes by its age sooner than it was to be kept. */
static void check_trim(struct sim *sim, const struct check_log *log, uint64_t offset)
{
	if (sim->schedule.keep_ns == 0 || log->receipts || offset == 0 || offset > log->next_offset ||
	    !shares_judge(sim, SHARE_AGE, sim->check.entries[log->records[offset - 1].entry].seen_late))
		return;
	uint64_t age_us = sim->world.now_us - log->records[offset - 1].seen_us;
	if (age_us * 1000 <= sim->schedule.keep_ns)
		world_break(&sim->world,
		            "the record at %" PRIu64 " is trimmed after %" PRIu64
		            " ms, and was to be kept for %" PRIu64,
		            offset - 1, age_us / 1000, sim->schedule.keep_ns / 1000000);
}

/* The last record of an entry was sent when its leader's clock had been steady for as long as it must be: its time is
 * of that clock, but for what it may stand still. */
static void check_time(struct sim *sim, const struct log_header *header)
{
	const struct check *check = &sim->check;
	const struct check_leader *leader = check_leader_of(sim, header->term);
	const struct node *node = leader != NULL ? check_find(sim, leader->member) : NULL;
	if (sim->schedule.steady_ms == 0)
		return;
	if (node == NULL || !node_up(node) || node_now_us(node) > sim->world.now_us) {
		shares_judge(sim, SHARE_ENTRY_TIME, true);
		return;
	}
	uint64_t sent_us = check->last_sent_us;
	uint64_t since_us = (look_clock_steady_ms(node->cluster) - node->base_ms) * WORLD_MS;
	uint64_t now_ns = node->door.time_ns((struct cluster_host *)&node->door);
	uint64_t waited_ns = (sim->world.now_us - sent_us) * 1000;
	/* It has not noticed yet, or did not at that time; or it was never set. */
	if (since_us < node->clock_set_us || sent_us < since_us + (sim->schedule.steady_ms + 1) * WORLD_MS ||
	    now_ns < CLOCK_SET_NS + waited_ns)
		return;
	shares_judge(sim, SHARE_ENTRY_TIME, false);
	if (header->time_ns + waited_ns < now_ns || header->time_ns > now_ns + CLOCK_HOLD_NS)
		world_break(&sim->world,
		            "entry %" PRIu64 " bears the time %" PRIu64
		            ", and its leader's steady clock shows %" PRIu64,
		            header->entry, header->time_ns, now_ns);
}

void check_clocks(struct sim *sim, const struct log_frame *frame)
{
	const struct log_header *header = log_frame_header(frame);
	struct control control;
	const void *data;
	uint32_t size;
	if (header->type == LOG_RECORDS && header->count > 0) {
		check_time(sim, header);
	} else if (header->type == LOG_CONTROL && header->count == 1) {
		log_frame_item(frame, 0, &data, &size);
		if (control_decode(data, size, &control) == 0 &&
		    (control.type == CONTROL_TRIM || control.type == CONTROL_TRIM_LOG))
			check_trim(sim, &sim->check.logs[control.log], control.offset);
	}
}
