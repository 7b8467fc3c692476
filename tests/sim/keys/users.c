/* Users who read and change keys at any member, and an operator who sets the flags and asks for passes. The other
 * clients, readers and workers use the same logs. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define OUT_MAX 12U     /* reads and changes at a time */
#define AGAIN_US 500000 /* until a pass is asked for again */

static unsigned any_key(struct sim *sim)
{
	/* Often the first ones, so that changes meet. */
	return (unsigned)world_between(&sim->world, 1, world_chance(&sim->world, 500) ? 3 : sim->keys.count);
}

/* A log that is compacted; else the default one. */
static uint32_t any_compacted(struct sim *sim)
{
	uint32_t found = SERVICE_DEFAULT_LOG;
	for (uint32_t id = 0, count = 0; id < sim->check.log_count; id++)
		if (sim->check.logs[id].era.compact && sim->check.logs[id].removed == 0 &&
		    world_between(&sim->world, 0, count++) == 0)
			found = id;
	return found;
}

void keys_dress(struct check_append *append)
{
	struct sim *sim = append->sim;
	/* With a member away the level cannot rise, and appends after the trouble must succeed. */
	if (sim->keys.count == 0 ||
	    (sim->schedule.calm && !sim->trial.begun && catalog_level(&sim->check.machine.logs) < SERVICE_KEYS_LEVEL))
		return;
	if (sim->trial.space.filling && append->log == sim->trial.space.log)
		append->key_count = sim->trial.space.way == TRIAL_BY_PASS ? 2 : 0;
	else if (sim->check.logs[append->log].compact_asked && (sim->schedule.calm || world_chance(&sim->world, 950)))
		append->key_count = sim->keys.count / 2;
	else if (catalog_level(&sim->check.machine.logs) >= SERVICE_KEYS_LEVEL && world_chance(&sim->world, 700))
		append->key_count = sim->keys.count / 2;
}

/* ---- Reads ---- */

static void audited(struct keys_read *asked, int status);

static void end_read(struct keys_read *asked, int status, bool answered)
{
	struct node *node = asked->node;
	if (!node_mute(node))
		keys_check_read(asked, status);
	if (asked->audits)
		audited(asked, node_mute(node) ? -ESHUTDOWN : status);
	if (asked->locker != NULL)
		lockers_take_read(asked->locker, &asked->read, node_mute(node) ? -ESHUTDOWN : status);
	if (answered)
		service_read_end(node->service, &asked->read);
	node->sim->keys.out--;
	free(asked);
}

static void on_read(struct service_read *read, void *arg)
{
	end_read(arg, read->status, true);
}

void keys_read(struct node *node, struct keys_read wanted)
{
	struct keys_read *asked = world_allocate(NULL, sizeof *asked);
	*asked = wanted;
	asked->node = node;
	asked->since = wanted.read.fresh ? node->sim->check.applied : look_applied(node->cluster);
	asked->read.key = keys_name(asked->key, asked->names[0]);
	asked->read.prefix = keys_name(asked->prefix, asked->names[1]);
	node->sim->keys.out++;
	const int rc = service_read(node->service, &asked->read, on_read, asked);
	if (rc != SERVICE_PENDING)
		end_read(asked, rc == SERVICE_DONE ? asked->read.status : rc, rc == SERVICE_DONE);
}

static void read_by_key(struct node *node, uint32_t log)
{
	struct world *world = &node->sim->world;
	struct keys_read asked = {.read = {.kind = SERVICE_KEY, .log = log, .fresh = world_chance(world, 600)}};
	asked.key = any_key(node->sim);
	if (world_chance(world, 250)) {
		asked.read.kind = SERVICE_KEY_STAT;
	} else if (world_chance(world, 300)) {
		asked.read.kind = SERVICE_KEYS;
		asked.read.size = (uint32_t)world_between(world, 1, 600);
		asked.key *= world_chance(world, 400);
		asked.prefix = (unsigned)world_between(world, 0, 3);
	}
	keys_read(node, asked);
}

static void read_kept(struct node *node, uint32_t id)
{
	struct world *world = &node->sim->world;
	const struct check_log *log = &node->sim->check.logs[id];
	const struct service_log shown = client_sees(node, id);
	const uint64_t start = service_log_start(&shown);
	struct service_read read = {.kind = SERVICE_RANGE, .log = id, .kept = true};
	read.offset = world_between(world, start - (start > 0), shown.first_offset + 1);
	read.size = (uint32_t)world_between(world, 1, 20000);
	if (read.offset < log->next_offset && world_chance(world, 200)) {
		read.kind = SERVICE_SEEK;
		read.time_ns = log->records[read.offset].time_ns + world_between(world, 0, 1);
	}
	keys_read(node, (struct keys_read){.read = read});
}

/* ---- Changes ---- */

static void end_change(struct keys_change *call, int status)
{
	call->node->sim->keys.out--;
	keys_check_answer(call, status);
}

static void on_change(struct service_key_change *change, void *arg)
{
	end_change(arg, change->status);
}

/* Mostly the version that the key has, or had a moment ago. */
static uint64_t any_condition(struct sim *sim, uint32_t id, unsigned key)
{
	const struct check_log *log = &sim->check.logs[id];
	const uint64_t dice = world_between(&sim->world, 0, 99);
	if (dice < 45)
		return dice < 30 ? SERVICE_VERSION_ANY : dice < 38 ? SERVICE_VERSION_SOME : SERVICE_VERSION_NONE;
	return keys_version(log, key, 0, dice < 90 ? log->next_offset : keys_last_below(log, key, log->next_offset));
}

static uint32_t any_size(struct sim *sim, enum service_key_action action)
{
	uint32_t size = 0;
	if (action == SERVICE_KEY_PUT && !world_chance(&sim->world, 50))
		size = (uint32_t)world_between(&sim->world, 1,
		                               world_chance(&sim->world, 100) ? KEYS_VALUE_SIZE_MAX : 60);
	if (action == SERVICE_KEY_APPEND)
		size = (uint32_t)world_between(&sim->world, 2, 20);
	return size;
}

static struct keys_change *new_change(struct node *node, uint32_t log, enum service_key_action action, uint32_t size)
{
	struct sim *sim = node->sim;
	struct keys_life *keys = &sim->keys;
	struct keys_change *call = world_allocate(NULL, sizeof *call + size);
	*call = (struct keys_change){.change = {.action = action, .log = log, .value = {call->value, size}},
	                             .node = node,
	                             .since = sim->check.applied,
	                             .sent_us = sim->world.now_us};
	dice_fill(&sim->world.dice, call->value, size);
	if (keys->change_count == keys->change_capacity) {
		keys->change_capacity = 2 * keys->change_capacity + 256;
		keys->changes = world_allocate(keys->changes, keys->change_capacity * sizeof(struct keys_change *));
	}
	return keys->changes[keys->change_count++] = call;
}

static void give_change(struct keys_change *call)
{
	struct node *node = call->node;
	struct service_key_change *change = &call->change;
	world_trace(&node->sim->world, "change %d of key %u (%" PRId64 ") to key %u (%" PRId64 ") at %s, log %u",
	            (int)change->action, call->key, (int64_t)change->version, call->to, (int64_t)change->to_version,
	            node->name, change->log);
	node->sim->keys.out++;
	const int rc = service_key_change(node->service, change, on_change, call);
	if (rc != SERVICE_PENDING)
		end_change(call, rc == SERVICE_DONE ? change->status : rc);
}

static void send_change(struct node *node, uint32_t log, unsigned key)
{
	static const enum service_key_action actions[] = {SERVICE_KEY_PUT, SERVICE_KEY_PUT, SERVICE_KEY_APPEND,
	                                                  SERVICE_KEY_REMOVE, SERVICE_KEY_RENAME};
	struct sim *sim = node->sim;
	const enum service_key_action action = actions[world_between(&sim->world, 0, 4)];
	struct keys_change *call = new_change(node, log, action, any_size(sim, action));
	struct service_key_change *change = &call->change;
	call->key = key;
	change->key = keys_name(key, call->names[0]);
	change->version = any_condition(sim, log, key);
	if (change->action == SERVICE_KEY_RENAME) {
		call->to = any_key(sim) | 1;
		call->to = call->to != key ? call->to : key == 1 ? 3 : 1;
		change->to = keys_name(call->to, call->names[1]);
		change->to_version = any_condition(sim, log, call->to);
	}
	give_change(call);
}

const struct keys_change *keys_put(struct node *node, uint32_t log, unsigned key, struct service_bytes value,
                                   uint64_t lock)
{
	struct keys_change *call = new_change(node, log, SERVICE_KEY_PUT, value.size);
	memcpy(call->value, value.data, value.size);
	call->key = key;
	call->change.key = keys_name(key, call->names[0]);
	call->change.version = SERVICE_VERSION_ANY;
	call->change.lock = lock;
	give_change(call);
	return call;
}

/* Often several users want the same key at the same moment. */
static void change_key(struct node *node, uint32_t log)
{
	struct sim *sim = node->sim;
	const unsigned key = any_key(sim);
	send_change(node, log, key);
	while (world_chance(&sim->world, 300)) {
		struct node *other = world_chance(&sim->world, 500) ? node : sim_any_up(sim);
		if (other == NULL || !node_up(other) || node_asleep(other))
			return;
		send_change(other, log, key);
		node_after(other);
	}
}

static void use(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	world_after(world, world_between(world, 1, 2 * sim->keys.pause_us), use, sim, token);
	struct node *node = sim_any_up(sim);
	if (node == NULL || node_asleep(node) || sim->keys.out >= OUT_MAX)
		return;
	const uint32_t log = world_chance(world, 50) ? schedule_log(node) : any_compacted(sim);
	const uint64_t dice = world_between(world, 0, 99);
	if (dice < 40)
		change_key(node, log);
	else if (dice < 75)
		read_by_key(node, log);
	else
		read_kept(node, log);
	node_after(node);
}

/* ---- The operator ---- */

static struct service_command draw_command(struct node *node)
{
	struct sim *sim = node->sim;
	struct world *world = &sim->world;
	struct service_command command = {.kind = SERVICE_COMPACT, .log = any_compacted(sim)};
	const struct check_log *log = &sim->check.logs[command.log];
	const uint64_t dice = log->era.compact ? world_between(world, 0, 99) : 0;
	if (dice < 10) {
		command.log = schedule_log(node);
		command.on = true;
	} else if (dice < 25 && features_on(sim, FEATURE_EXPIRE_KEYS)) {
		command.kind = SERVICE_EXPIRE_KEYS;
		command.on = world_chance(world, 700);
	} else if (dice < 40 && log->expire_keys && sim->schedule.keep_ns == 0) {
		command.kind = SERVICE_TRIM;
		command.offset = world_between(world, log->era.start, log->first_offset);
	} else if (dice < 50 && features_on(sim, FEATURE_BYTES) && sim->schedule.keep_ns == 0) {
		command.kind = SERVICE_RETAIN;
		command.retain.bytes = world_chance(world, 500) ? 0 : world_between(world, 500, 20000);
	} else if (dice < 50 || dice >= 55) {
		command.kind = SERVICE_COMPACT_NOW;
		command.offset = world_between(world, log->first_offset, log->next_offset + 5);
	}
	return command;
}

static void operate(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	struct node *node = sim_any_up(sim);
	if (node != NULL) {
		const struct service_command command = draw_command(node);
		client_command(node, &command);
	}
	world_after(&sim->world, world_between(&sim->world, 1, 1500 * (uint64_t)WORLD_MS), operate, sim, token);
}

bool keys_compacted(struct sim *sim, struct node *node, uint32_t id, uint64_t offset)
{
	struct check_log *log = &sim->check.logs[id];
	uint64_t cut = MIN(offset, MIN(log->next_offset - (log->next_offset > 0), check_kept(sim, id)));
	for (uint32_t reader = 1; reader < CHECK_READERS_MAX; reader++)
		if (check_loses(sim, reader, id, true))
			cut = MIN(cut, sim->check.readers[reader].offset);
	if (log->removed != 0 || !log->era.compact || log->first_offset >= parts_floor(log, cut))
		return true;
	if (node != NULL && node_up(node) && sim->world.now_us >= log->pass_asked_us + AGAIN_US)
		client_command(node,
		               &(struct service_command){.kind = SERVICE_COMPACT_NOW, .log = id, .offset = offset});
	return false;
}

/* ---- Once the trouble is over ---- */

static void audited(struct keys_read *asked, int status)
{
	struct keys_audit *audit = &asked->node->sim->keys.audits[asked->node->index];
	struct service_record record;
	const void *data;
	audit->waiting = false;
	for (uint32_t at = 0; asked->read.kept && status == 0 && service_read_next(&asked->read, &at, &record, &data);)
		audit->offset = record.offset + 1;
	audit->key += !asked->read.kept && (status == 0 || status == -ENOENT);
}

/* Gives the next read of a member's audit. False if there is none left. */
static bool next_audit(const struct sim *sim, struct keys_audit *audit, struct service_read *read)
{
	for (; audit->log < sim->check.log_count; *audit = (struct keys_audit){.log = audit->log + 1}) {
		const struct check_log *log = &sim->check.logs[audit->log];
		*read = (struct service_read){.kind = SERVICE_RANGE, .log = audit->log, .size = 7001};
		read->offset = MAX(audit->offset, log->era.start);
		read->kept = log->removed == 0 && log->owner == NULL && read->offset < log->first_offset;
		if (read->kept)
			return true;
		read->kind = audit->key == 0 ? SERVICE_KEYS : SERVICE_KEY;
		read->fresh = audit->key == 0;
		if (log->removed == 0 && log->era.compact && audit->key <= sim->keys.count)
			return true;
	}
	return false;
}

/* Reads until a read waits or fails. Returns whether the audit is over. */
static bool audit_member(struct node *node)
{
	struct keys_audit *audit = &node->sim->keys.audits[node->index];
	struct keys_read asked = {.audits = true};
	while (!audit->waiting && node_up(node) && next_audit(node->sim, audit, &asked.read)) {
		const struct keys_audit before = *audit;
		asked.key = audit->key;
		audit->waiting = true;
		keys_read(node, asked);
		node_after(node);
		if (audit->key == before.key && audit->offset == before.offset)
			break;
	}
	return audit->log == node->sim->check.log_count;
}

void keys_audit_again(struct sim *sim)
{
	memset(sim->keys.audits, 0, sizeof sim->keys.audits);
	lockers_again(sim);
}

bool keys_settled(struct sim *sim, const char **why)
{
	bool done = true;
	if (sim->keys.count == 0)
		return true;
	*why = "a locker does not get its lock";
	if (!lockers_settled(sim))
		return false;
	*why = "a pass that was asked for does not finish";
	for (uint32_t id = 0; id < sim->check.log_count; id++)
		done = keys_compacted(sim, trial_any_member(sim), id, sim->check.logs[id].pass_asked) && done;
	if (!done)
		return false;
	*why = "a member cannot read all keys and kept records";
	for (unsigned i = 0; i < sim->node_count; i++)
		done = (!check_has_log(&sim->nodes[i]) || audit_member(&sim->nodes[i])) && done;
	*why = done ? "a read by key or a change is not answered" : *why;
	return done && sim->keys.out == 0;
}

void keys_life_start(struct sim *sim)
{
	struct world *world = &sim->world;
	if (!features_on(sim, FEATURE_COMPACT))
		return;
	sim->keys.count = (unsigned)world_between(world, 3, world_chance(world, 500) ? 7 : CHECK_KEYS_MAX - 1);
	if (features_on(sim, FEATURE_LOCKS)) /* a rename may go to the key after the last */
		sim->keys.count = MIN(sim->keys.count, LOCKERS_COUNTER - 2);
	sim->keys.cold = world_chance(world, 400) && schedule_happens(sim, FAULT_SLOW);
	sim->keys.blows = world_chance(world, 400) && !sim->schedule.mild ? 30 : 0;
	sim->keys.pause_us = world_between(world, 15, 100) * WORLD_MS;
	/* Only a clock that has been steady lets tombstones and old values expire. */
	if (sim->schedule.keep_ns == 0 && sim->schedule.steady_ms == 0)
		schedule_clocks_steady(sim, world_between(world, 100, 1000));
	const uint64_t begin_us = world_between(world, 0, 4 * (uint64_t)WORLD_SECOND);
	world_after(world, begin_us, operate, sim, 0);
	world_after(world, begin_us, use, sim, 0);
}

void keys_life_finish(struct sim *sim)
{
	for (size_t i = 0; i < sim->keys.change_count; i++)
		free(sim->keys.changes[i]);
	free(sim->keys.changes);
	for (struct check_log *log = sim->check.logs; log < sim->check.logs + CHECK_LOGS_MAX; log++) {
		for (uint64_t at = 0; at < log->next_offset; at++)
			free(log->records[at].bytes);
		free(log->eras);
	}
}
