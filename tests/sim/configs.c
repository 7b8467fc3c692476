#include "tests/sim/configs.h"

#include "cluster/state.h"
#include "tests/sim/sim.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* 0: it is not set. */
static uint64_t value_of(const char *text, size_t size, unsigned which)
{
	struct service_configs configs;
	service_configs_decode(&configs, text, size);
	const char *const value = configs.values[SERVICE_CONFIG_COMPRESSION + which];
	return value != NULL ? strtoull(value, NULL, 10) : 0;
}

void configs_take(struct sim *sim, const struct control *control)
{
	uint64_t *const truth = sim->configs.truth[control->log];
	unsigned changed = 0;
	for (unsigned i = 0; i < CONFIGS_USED; i++) {
		const uint64_t value = value_of(control->value, control->value_size, i);
		if (value != 0 && value % CHECK_LOGS_MAX != control->log)
			world_break(&sim->world, "log %u gets a config of another log", control->log);
		changed += value != truth[i];
		truth[i] = value;
		sim->configs.committed = sim->configs.committed || value == sim->configs.value;
	}
	pairs_use(sim, control->log, FEATURE_CONFIGS);
	if (changed != 1)
		world_break(&sim->world, "a change of one config of log %u changes %u", control->log, changed);
}

/* A member that has applied exactly the committed entries shows exactly the committed configs. */
static void check_shown(struct node *node)
{
	struct sim *sim = node->sim;
	struct service_log log;
	if (node->cluster->applied.entry != sim->check.last || node->cluster->logs.served.lost)
		return;
	for (uint32_t id = 0; id < sim->check.log_count; id++)
		for (unsigned i = 0; i < CONFIGS_USED && service_log(node->service, id, &log) == 0; i++)
			if (value_of(log.configs, service_configs_size(log.configs), i) != sim->configs.truth[id][i])
				world_break(&sim->world, "%s shows configs of log %u that are not the committed ones",
				            node->name, id);
}

static void on_answered(struct service_command *command, void *arg)
{
	struct sim *sim = arg;
	struct configs *configs = &sim->configs;
	const bool sets = command->status == 0 && configs->text[0] != '\0';
	if (sets && !node_mute(configs->node) && !cluster_detached(configs->node->cluster) &&
	    configs->node->cluster->applied.entry <= sim->check.last && !configs->committed)
		world_break(&sim->world, "%s confirms a config that is not committed", configs->node->name);
	configs->node = NULL;
}

static void change(struct sim *sim, struct node *node)
{
	struct configs *configs = &sim->configs;
	const uint32_t log = schedule_log(node);
	const uint64_t config = SERVICE_CONFIG_COMPRESSION + world_between(&sim->world, 0, CONFIGS_USED - 1);
	const char *values[SERVICE_CONFIGS] = {0};
	char value[SERVICE_CONFIG_SIZE_MAX];
	configs->value = (configs->value / CHECK_LOGS_MAX + 1) * CHECK_LOGS_MAX + log;
	configs->committed = false;
	snprintf(value, sizeof value, "%" PRIu64, configs->value);
	values[config] = world_chance(&sim->world, 750) ? value : NULL;
	service_configs_encode(values, configs->text);
	configs->command = (struct service_command){
		.kind = SERVICE_CONFIGURE,
		.log = log,
		.configure = {configs->text, SERVICE_CONFIGS_ALL & ~SERVICE_CONFIG_BIT(config)}};
	configs->life = node->life;
	configs->node = service_command(node->service, &configs->command, on_answered, sim) == SERVICE_PENDING ? node
	                                                                                                       : NULL;
	node_after(node);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	const struct node *out = sim->configs.node;
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		check_shown(node);
	if (node != NULL && (out == NULL || !node_up(out) || out->life != sim->configs.life))
		change(sim, node);
	world_after(&sim->world, world_between(&sim->world, 1, WORLD_SECOND), fire, sim, token);
}

void configs_start(struct sim *sim)
{
	if (features_on(sim, FEATURE_CONFIGS))
		world_after(&sim->world, world_between(&sim->world, 0, 10 * WORLD_SECOND), fire, sim, 0);
}
