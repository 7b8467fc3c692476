#include "tests/sim/space.h"

#include <inttypes.h>
#include <string.h>

#include "cluster/machine/control.h"
#include "tests/sim/sim.h"

#define CAPPED_NAME "c"
#define CAP_MIN 500U /* bytes */
#define CAP_MAX 8000U

bool space_choose(struct node *node, uint32_t *id)
{
	struct sim *sim = node->sim;
	struct service_log log;
	if (!sim->space.capped || sim->schedule.calm || !world_chance(&sim->world, 300) ||
	    service_log_find(node->service, CAPPED_NAME, &log) != 0)
		return false;
	*id = log.id;
	return true;
}

static struct service_command command_for_cap(struct node *node)
{
	struct world *world = &node->sim->world;
	struct service_log log;
	if (service_log_find(node->service, CAPPED_NAME, &log) != 0)
		return (struct service_command){.kind = SERVICE_CREATE_LOG, .name = CAPPED_NAME};
	if (log.cap != 0 && world_chance(world, 700))
		return (struct service_command){.kind = SERVICE_TRIM,
		                                .log = log.id,
		                                .offset = world_between(world, log.first_offset, log.next_offset)};
	return (struct service_command){
		.kind = SERVICE_RETAIN,
		.log = log.id,
		.retain.cap = world_chance(world, 100) ? SERVICE_CAP_NONE : world_between(world, CAP_MIN, CAP_MAX),
		.kept = SERVICE_RETAIN_ALL};
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL && sim->space.compressed && (!sim->space.compresses || world_chance(world, 30)))
		client_command(node, &(struct service_command){.kind = SERVICE_COMPRESS, .on = !sim->space.compresses});
	if (node != NULL && node_up(node) && sim->space.capped) {
		const struct service_command command = command_for_cap(node);
		client_command(node, &command);
	}
	world_after(world, world_between(world, 1, 2 * (uint64_t)WORLD_SECOND), fire, sim, token);
}

void space_start(struct sim *sim)
{
	const uint64_t seed = sim->options.seed;
	sim->space.compressed = sim->many && (sim->options.compressed || seed % 10 == 9);
	/* The checker does not model the early passes of a compacted log at its cap, and room is made by trims. */
	sim->space.capped = sim->many && !sim->keyed && sim->schedule.keep_ns == 0 && seed % 14 == 11;
	if (sim->space.compressed || sim->space.capped)
		world_after(&sim->world, world_between(&sim->world, 0, 3 * (uint64_t)WORLD_SECOND), fire, sim, 0);
}

/* ---- Checks ---- */

void space_take(struct sim *sim, const struct control *control)
{
	struct check_log *log = &sim->check.logs[control->log];
	if (control->type == CONTROL_COMPRESS)
		sim->space.compresses = control->on;
	else if (control->cap != 0)
		log->cap = control->cap == SERVICE_CAP_NONE ? 0 : control->cap;
	else
		return;
	sim->space.changed = sim->check.last;
}

void space_check_shown(const struct node *node, uint64_t applied)
{
	struct sim *sim = node->sim;
	struct service_state state;
	struct service_log shown;
	if (sim->space.changed == 0 || applied < sim->space.changed)
		return;
	service_state(node->service, &state);
	const bool has_log = service_log_find(node->service, CAPPED_NAME, &shown) == 0;
	if (state.compresses != sim->space.compresses || (has_log && shown.cap != sim->check.logs[shown.id].cap))
		world_break(&sim->world, "at entry %" PRIu64 " %s shows compression or a cap wrongly", applied,
		            node->name);
}

void space_check_placed(const struct check_append *append)
{
	const struct check_log *log = &append->sim->check.logs[append->log];
	const uint64_t size = log->stream_size - check_position(log, log->first_offset);
	if (log->cap != 0 && size >= log->cap && (append->session.id != 0 || append->stream != NULL))
		world_break(&append->sim->world, "append %" PRIu64 " is committed to a log that has %" PRIu64
		            " bytes, with a cap of %" PRIu64, append->number, size, log->cap);
}

bool space_may_refuse(const struct check_append *append)
{
	struct sim *sim = append->sim;
	const struct check_log *log = &sim->check.logs[append->log];
	sim->counts.events[SIM_CAPPED]++;
	return check_lags(sim) || (strcmp(log->name, CAPPED_NAME) == 0 && log->stream_size >= CAP_MIN);
}
