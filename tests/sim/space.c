#include "tests/sim/space.h"

#include <inttypes.h>
#include <sys/param.h>

#include "cluster/machine/control.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define CAP_MIN 500U /* bytes */
#define CAP_MAX 60000U

static uint64_t history_size(const struct check_log *log)
{
	return log->stream_size - check_position(log, log->first_offset);
}

/* Whether the log is at its cap, although passes could free more than half of it. */
static bool awaits_pass(const struct sim *sim, uint32_t id)
{
	const struct check_log *log = &sim->check.logs[id];
	const uint64_t kept = check_kept(sim, id);
	uint64_t needed = 0;
	if (!log->era.compact || history_size(log) < log->cap)
		return false;
	const uint64_t cut = MAX(log->first_offset, MIN(kept, log->next_offset - 1));
	for (uint64_t at = log->era.start; at < log->next_offset; at++) {
		const struct check_record *record = &log->records[at];
		if (at >= cut || record->key == 0 || keys_last_below(log, record->key, cut) == at)
			needed += record->size;
	}
	return needed < log->cap / 2;
}

static void set_cap(struct node *node, uint32_t id, uint64_t cap)
{
	client_command(node, &(struct service_command){
				     .kind = SERVICE_RETAIN, .log = id, .retain.cap = cap, .kept = SERVICE_RETAIN_ALL});
}

/* It goes on for ever, since a command from the time of trouble may come late. */
static void fire_cap(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	struct node *node = sim_any_up(sim);
	const bool calm = sim->schedule.calm;
	world_after(world, world_between(world, 1, (calm ? 1 : 5) * (uint64_t)WORLD_SECOND), fire_cap, sim, token);
	for (uint32_t id = 0; calm && node != NULL && node_up(node) && id < sim->check.log_count; id++)
		if (sim->check.logs[id].cap != 0 && sim->check.logs[id].removed == 0 && !awaits_pass(sim, id))
			set_cap(node, id, SERVICE_CAP_NONE);
	if (node == NULL || calm || sim->schedule.hushed)
		return;
	const uint32_t id = schedule_log(node);
	const uint64_t cap = world_between(world, CAP_MIN, world_chance(world, 500) ? CAP_MAX / 8 : CAP_MAX);
	set_cap(node, id, world_chance(world, 150) ? SERVICE_CAP_NONE : cap);
}

static void fire_compression(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL && (!sim->space.compresses || world_chance(world, 30)))
		client_command(node, &(struct service_command){.kind = SERVICE_COMPRESS, .on = !sim->space.compresses});
	world_after(world, world_between(world, 1, 2 * (uint64_t)WORLD_SECOND), fire_compression, sim, token);
}

void space_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (features_on(sim, FEATURE_COMPRESSION))
		world_after(world, world_between(world, 0, 3 * (uint64_t)WORLD_SECOND), fire_compression, sim, 0);
	if (features_on(sim, FEATURE_CAP))
		world_after(world, world_between(world, 0, 3 * (uint64_t)WORLD_SECOND), fire_cap, sim, 0);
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
	bool right = state.compresses == sim->space.compresses;
	for (uint32_t id = 0; right && id < sim->check.log_count; id++)
		right = service_log(node->service, id, &shown) != 0 || shown.cap == sim->check.logs[id].cap;
	if (!right)
		world_break(&sim->world, "at entry %" PRIu64 " %s shows compression or a cap wrongly", applied,
		            node->name);
}

void space_check_placed(const struct check_append *append)
{
	const struct check_log *log = &append->sim->check.logs[append->log];
	const uint64_t size = history_size(log);
	if (log->cap != 0 && size >= log->cap && (append->session.id != 0 || append->stream != NULL || append->id.used))
		world_break(&append->sim->world, "append %" PRIu64 " is committed to a log that has %" PRIu64
		            " bytes, with a cap of %" PRIu64, append->number, size, log->cap);
}

bool space_may_refuse(const struct node *node, uint32_t log, uint64_t sent_us)
{
	node->sim->counts.events[SIM_CAPPED]++;
	/* A trim can change the size that a member serves between two entries, which the excuses do not notice. */
	const struct service_log served = look_served(node->cluster, log);
	return check_lags(node->sim) || excuses_rule_since(node, log, EXCUSES_AT_CAP, sent_us) ||
	       (served.cap != 0 && service_log_size(&served) >= served.cap);
}
