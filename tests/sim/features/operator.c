/* An operator who changes the settings of the logs that everybody else uses. Compaction has its own in keys/users.c,
 * and caps and compression in space.c. */
#include "tests/sim/sim.h"

#define MS_NS UINT64_C(1000000)

static const enum feature mine[] = {FEATURE_BYTES, FEATURE_AGE, FEATURE_WHOLE_PARTS, FEATURE_APPEND_TIME,
                                    FEATURE_LEVELS, FEATURE_AGENDA};

static struct service_command draw_command(struct world *world, enum feature feature, uint32_t log)
{
	const bool on = world_chance(world, 750);
	switch (feature) {
	case FEATURE_BYTES:
		return (struct service_command){.kind = SERVICE_RETAIN,
		                                .log = log,
		                                .retain.bytes = on ? world_between(world, 500, 40000) : 0,
		                                .kept = SERVICE_RETAIN_AGE};
	case FEATURE_AGE:
		return (struct service_command){.kind = SERVICE_RETAIN,
		                                .log = log,
		                                .retain.time_ns = on ? world_between(world, 1000, 12000) * MS_NS : 0,
		                                .kept = SERVICE_RETAIN_BYTES};
	case FEATURE_WHOLE_PARTS:
		return (struct service_command){.kind = SERVICE_WHOLE_PARTS, .log = log, .on = on};
	case FEATURE_APPEND_TIME:
		return (struct service_command){.kind = SERVICE_APPEND_TIME, .log = log, .on = on};
	case FEATURE_AGENDA:
		return (struct service_command){.kind = SERVICE_RAISE, .level = on ? 1 : SERVICE_AGENDA_LEVEL};
	default:
		return (struct service_command){.kind = SERVICE_RAISE,
		                                .level = world_between(world, 1, SERVICE_LEVEL_MAX)};
	}
}

static void fire(void *arg, uint64_t feature)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL) {
		const struct service_command command = draw_command(&sim->world, feature, schedule_log(node));
		/* With keep_ns the checker relies on that one retention. */
		if (command.kind != SERVICE_RETAIN || sim->schedule.keep_ns == 0)
			client_command(node, &command);
	}
	world_after(&sim->world, world_between(&sim->world, 1, 6 * (uint64_t)WORLD_SECOND), fire, sim, feature);
}

void operator_start(struct sim *sim)
{
	for (size_t i = 0; sim->many && i < sizeof mine / sizeof mine[0]; i++)
		if (features_on(sim, mine[i]))
			world_after(&sim->world, world_between(&sim->world, 0, sim->schedule.end_us / 3), fire, sim,
			            mine[i]);
}
