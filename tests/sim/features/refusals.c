/* An entry does not say who has asked for it. So in the end the checker looks for a call that explains it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/machine/control.h"
#include "service/readers/letters.h"
#include "tests/sim/sim.h"

#define FAR_OFFSET (UINT64_C(1) << 40)
#define HOUR_NS UINT64_C(3600000000000)

/* A committed command. */
struct refusals_effect {
	struct control control; /* its pointers are not valid */
	char name[16];          /* of what it creates */
	uint64_t entry;
};

/* ---- Calls and their effects ---- */

size_t refusals_ask(struct sim *sim, const struct service_command *command)
{
	struct features *features = &sim->features;
	if (features->call_count % 256 == 0)
		features->calls = world_allocate(features->calls,
		                                 (features->call_count + 256) * sizeof *features->calls);
	features->calls[features->call_count] = (struct refusals_call){.command = *command, .since = sim->check.last};
	return features->call_count++;
}

void refusals_answer(struct sim *sim, size_t number, int status)
{
	/* After -EIDRM the subject has gone, together with whatever an earlier try has done to it. */
	if (status != -ETIMEDOUT && status != -ECONNABORTED && status != -EIDRM)
		sim->features.calls[number].refusal = status;
}

/* A redrive creates and moves its own reader. */
static bool is_users(const struct check *check, const struct control *control)
{
	switch (control->type) {
	case CONTROL_CREATE_READER:
		return control->key_size != strlen(SERVICE_REDRIVE_READER);
	case CONTROL_MOVE_READER:
		return strcmp(check->readers[control->reader % CHECK_READERS_MAX].name, SERVICE_REDRIVE_READER) != 0;
	case CONTROL_CREATE_LOG:
	case CONTROL_REMOVE_LOG:
	case CONTROL_RETAIN:
	case CONTROL_RETAIN_LOG:
	case CONTROL_LOG_FLAG:
	case CONTROL_COMPANION:
	case CONTROL_READER_FLAG:
	case CONTROL_DELIVERY:
	case CONTROL_SKIP:
	case CONTROL_COMPRESS:
		return true;
	default:
		return false;
	}
}

void refusals_take(struct sim *sim, const struct control *control)
{
	struct features *features = &sim->features;
	const unsigned level = catalog_level(&sim->check.machine.logs);
	/* A member needs the catalog to get past damage that nobody can repair. */
	const bool judged = control->type == CONTROL_LEVEL && shares_judge(sim, SHARE_LEVEL, excuses_blind(sim));
	if (level > features_level(sim) && (level > CATALOG_LEVEL || judged))
		world_break(&sim->world, "the level rises to %u, and no command that succeeds needs that", level);
	if (!is_users(&sim->check, control))
		return;
	if (features->effect_count % 256 == 0)
		features->effects = world_allocate(features->effects,
		                                   (features->effect_count + 256) * sizeof *features->effects);
	struct refusals_effect *effect = &features->effects[features->effect_count++];
	*effect = (struct refusals_effect){.control = *control, .entry = sim->check.last};
	if (control->key_size > 0 && control->key_size < sizeof effect->name)
		memcpy(effect->name, control->key, control->key_size);
}

static bool same_retention(const struct service_command *command, const struct control *control)
{
	return ((command->kept & SERVICE_RETAIN_BYTES) || command->retain.bytes == control->retain_bytes) &&
	       ((command->kept & SERVICE_RETAIN_AGE) || command->retain.time_ns == control->retain_ns) &&
	       (control->cap == 0 || command->retain.cap == control->cap);
}

static bool explains(const struct service_command *command, const struct refusals_effect *effect)
{
	const struct control *control = &effect->control;
	const struct service_command_row *row = service_command_row(command->kind);
	if (control->type == CONTROL_CREATE_LOG)
		return command->kind == SERVICE_CREATE_LOG && strcmp(command->name, effect->name) == 0;
	if (command->log != control->log)
		return false;
	if (control->type == CONTROL_CREATE_READER)
		return command->kind == SERVICE_CREATE_READER && strcmp(command->name, effect->name) == 0;
	if (command->reader != control->reader)
		return false;
	switch (control->type) {
	case CONTROL_REMOVE_LOG:
		return command->kind == SERVICE_REMOVE_LOG;
	case CONTROL_RETAIN:
	case CONTROL_RETAIN_LOG:
		if (command->kind == SERVICE_COMPACT) /* switching it off lifts the limits */
			return !command->on && control->retain_bytes == 0 && control->retain_ns == 0;
		return command->kind == SERVICE_RETAIN && same_retention(command, control);
	case CONTROL_COMPANION:
		return command->kind == SERVICE_COMPACT && command->on;
	case CONTROL_MOVE_READER:
		return command->kind == SERVICE_MOVE_READER && command->offset == control->offset;
	case CONTROL_SKIP:
		return command->kind == SERVICE_SKIP && command->offset == control->offset;
	case CONTROL_DELIVERY:
		return command->kind == SERVICE_DELIVERY && check_same_delivery(&command->delivery, &control->delivery);
	case CONTROL_COMPRESS:
		return command->kind == SERVICE_COMPRESS && command->on == control->on;
	default:
		return row->flag != NULL && row->bit == control->flag && command->on == control->on;
	}
}

static void check_effect(struct sim *sim, const struct refusals_effect *effect)
{
	const struct features *features = &sim->features;
	int refusal = 0;
	for (size_t i = 0; i < features->call_count && features->calls[i].since < effect->entry; i++) {
		if (!explains(&features->calls[i].command, effect))
			continue;
		refusal = features->calls[i].refusal;
		if (refusal == 0)
			return;
	}
	world_break(&sim->world, "entry %" PRIu64 " carries out command %d for log %u, which %s (%d)", effect->entry,
	            (int)effect->control.type, effect->control.log, refusal != 0 ? "was refused" : "nobody gave",
	            refusal);
}

void refusals_check_finally(struct sim *sim)
{
	for (size_t i = 0; i < sim->features.effect_count; i++)
		check_effect(sim, &sim->features.effects[i]);
}

void refusals_finish(struct sim *sim)
{
	free(sim->features.calls);
	free(sim->features.effects);
}

/* ---- Mistakes ---- */

struct mistake {
	struct service_command command;
	struct node *node;
};

/* A log that is removed, or else an id that no log has. */
static uint32_t absent_log(const struct sim *sim)
{
	for (uint32_t id = sim->check.log_count; id-- > 0;)
		if (sim->check.logs[id].removed != 0)
			return id;
	return CHECK_LOGS_MAX;
}

/* Most of them would need a higher level, if they were right. */
static struct service_command draw_mistake(struct node *node)
{
	struct sim *sim = node->sim;
	const uint32_t reader = holder_any_reader(sim), its_log = sim->check.readers[reader].log;
	const uint32_t log = schedule_log(node), absent = absent_log(sim);
	const struct service_command mistakes[] = {
		{.kind = SERVICE_CREATE_READER, .log = log, .name = "far%20away", .offset = FAR_OFFSET},
		{.kind = SERVICE_TRIM, .log = log, .offset = FAR_OFFSET},
		{.kind = SERVICE_RETAIN, .log = absent, .retain.cap = 1000},
		{.kind = SERVICE_COMPACT, .log = absent, .on = true},
		{.kind = SERVICE_CREATE_LOG, .name = SERVICE_DEFAULT_LOG_NAME},
		{.kind = SERVICE_SKIP, .log = its_log, .reader = reader, .offset = FAR_OFFSET},
		{.kind = SERVICE_WAKE, .log = its_log, .reader = reader, .offset = FAR_OFFSET},
		{.kind = SERVICE_MOVE_READER, .log = its_log, .reader = reader, .offset = FAR_OFFSET},
		{.kind = SERVICE_DELIVERY,
	         .log = its_log,
	         .reader = reader,
	         .delivery = {.attempts = 1, .dead_letter = absent, .delay_ns = HOUR_NS}},
	};
	return mistakes[world_between(&sim->world, 0, sizeof mistakes / sizeof mistakes[0] - 1)];
}

static void on_mistake(struct service_command *command, void *arg)
{
	struct mistake *mistake = arg;
	struct sim *sim = mistake->node->sim;
	if (command->status == 0)
		world_break(&sim->world, "%s accepts the wrong command %d", mistake->node->name, (int)command->kind);
	if (command->log < sim->check.log_count)
		pairs_use(sim, command->log, FEATURE_MISTAKES);
	free(mistake);
}

/* A mistake is not noted as a call, so it explains no entry, whatever its answer is. */
static void make_mistake(struct node *node)
{
	struct mistake *mistake = world_allocate(NULL, sizeof *mistake);
	*mistake = (struct mistake){draw_mistake(node), node};
	struct service_command *command = &mistake->command;
	const bool possible = service_command_row(command->kind)->subject != SERVICE_OF_READER ||
	                      holder_knows(node, command->reader);
	world_trace(&node->sim->world, "%s gets the wrong command %d", node->name, (int)command->kind);
	if (!possible || service_command(node->service, command, on_mistake, mistake) != SERVICE_PENDING)
		free(mistake);
	node_after(node);
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL)
		make_mistake(node);
	world_after(&sim->world, world_between(&sim->world, 1, 2 * (uint64_t)WORLD_SECOND), fire, sim, token);
}

void refusals_start(struct sim *sim)
{
	if (features_on(sim, FEATURE_MISTAKES))
		world_after(&sim->world, WORLD_SECOND, fire, sim, 0);
}
