/* Checks the end of a life: damage is repaired, dead records are deleted, and every member accepts appends. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/check.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

/* Whether what one has lost can be had from another, who has neither trimmed it nor lost it too. */
static bool others_have_it(const struct sim *sim, const struct node *node)
{
	uint64_t entry = look_first_damage(node->cluster);
	for (unsigned i = 0; i < sim->node_count; i++) {
		const struct node *other = &sim->nodes[i];
		struct log_stat stat;
		if (other == node || !node_up(other) || !check_has_log(other))
			continue;
		log_stat(look_log(other->cluster), &stat);
		if (stat.first_entry <= entry && log_durable(look_log(other->cluster)) >= entry &&
		    !look_lost(other->cluster, entry))
			return true;
	}
	return false;
}

static bool others_trimmed_it(const struct sim *sim, const struct node *node)
{
	for (const struct node *other = sim->nodes; other < sim->nodes + sim->node_count; other++) {
		struct log_tail base;
		if (other == node || !node_up(other) || !check_has_log(other))
			continue;
		log_base(look_log(other->cluster), &base);
		if (base.entry >= look_last_damage(node->cluster))
			return true;
	}
	return false;
}

static bool logs_settled(struct node *node, const char **why)
{
	const struct check *check = &node->sim->check;
	for (uint32_t id = 0; id < check->log_count; id++) {
		const struct check_log *log = &check->logs[id];
		struct service_log shown;
		*why = "a member does not show the logs that exist";
		if ((service_log(node->service, id, &shown) == 0) != (log->removed == 0 && log->owner == NULL))
			return false;
		if (log->removed != 0 || log->owner != NULL)
			continue;
		*why = "a member does not show what is compacted";
		if (!keys_shown(check, &shown))
			return false;
		*why = "a member does not show the settings of a log";
		if (!check_same_settings(log, &shown))
			return false;
		*why = "a compacted log stays at its cap, although few of its bytes are current values";
		if (log->cap != 0)
			return false;
		*why = "a member does not show all records";
		if (shown.next_offset != log->next_offset)
			return false;
		*why = "a member shows what was trimmed";
		if (shown.first_offset < parts_floor(log, log->trimmed))
			return false;
	}
	*why = "a member does not show the readers as they are";
	if (!check_readers_shown(node))
		return false;
	/* A member finds rot when it scrubs, or when somebody reads there. */
	struct service_read read;
	*why = "a live record is not repaired";
	if (schedule_damaged(node) && check_unreadable(node, &read)) {
		if (node->door.scrub_ms == 0)
			client_read(node, &read);
		return false;
	}
	*why = "a member keeps dead records";
	return check_reclaimed(node);
}

/* Whether a leader without Kafka has to hand over. Clocks that disagree, and damage that stays, may prevent it. */
static bool has_broker_to_lead(const struct sim *sim)
{
	for (const struct node *node = sim->nodes; node < sim->nodes + sim->node_count; node++)
		if (host_serves_kafka(node) && node_up(node) && check_votes(node) && !look_damaged(node->cluster) &&
		    !excuses_far_from_any(node))
			return true;
	return false;
}

bool check_is_well(const struct node *node)
{
	const char *health = trial_health(node);
	if (strcmp(health, "clock_far") == 0)
		return excuses_far_from_most(node);
	if (strcmp(health, "queue_stopped") == 0)
		return agenda_at_limit(node->sim);
	if (strcmp(health, "kafka") == 0)
		return !has_broker_to_lead(node->sim);
	return strcmp(health, "ok") == 0 || (strcmp(health, "damaged") == 0 && look_damaged(node->cluster));
}

bool check_recovered(struct sim *sim, const struct service_member *member, const char **why)
{
	struct node *node = check_find(sim, member->id);
	*why = "a member of the configuration is not there";
	if (node == NULL || !node_up(node))
		return false;
	if (member->role == SERVICE_SPARE)
		return true;
	*why = "a member is on probation";
	if (look_probation(node->cluster))
		return false;
	*why = "a flawed file is not repaired";
	if (schedule_flawed(node))
		return false;
	*why = "the scrub does not find damage";
	if (node->door.scrub_ms != 0 && schedule_damaged(node) && !look_damaged(node->cluster) && !check_whole(node))
		return false;
	*why = "damage is not mended";
	if ((catalog_active(&sim->check.machine.logs) || others_have_it(sim, node)) && look_damaged(node->cluster))
		return false;
	*why = "a member stays damaged by entries that the others have trimmed";
	return strcmp(trial_health(node), "damaged") != 0 || !others_trimmed_it(sim, node);
}

static bool member_settled(struct sim *sim, const struct service_member *member, const char **why)
{
	struct node *node = check_find(sim, member->id);
	struct log_tail tail;
	if (!check_recovered(sim, member, why))
		return false;
	if (member->role == SERVICE_SPARE)
		return true;
	log_tail(look_log(node->cluster), &tail);
	*why = "a member has not all that is committed, or more";
	if (tail.entry != sim->check.last || look_commit(node->cluster) != sim->check.last)
		return false;
	*why = "a member counts appends that nobody waits for";
	uint64_t count, size;
	look_queue(node->cluster, &count, &size);
	if (count != 0 || size != 0)
		return false;
	*why = "a member has not made all durable";
	if (log_durable(look_log(node->cluster)) != sim->check.last)
		return false;
	return logs_settled(node, why);
}

bool check_answered(struct sim *sim)
{
	check_deadlines(sim);
	return sim->check.settled == sim->check.append_count;
}

bool check_settled(struct sim *sim, const char **why)
{
	const struct machine_members *members = &sim->check.machine.members;
	*why = "an append is not answered";
	if (!check_answered(sim))
		return false;
	*why = "nothing was ever committed";
	if (members->count == 0)
		return false;
	for (size_t i = 0; i < members->count; i++)
		if (!member_settled(sim, &members->members[i], why))
			return false;
	*why = "a reader does not get to the end of its log";
	for (uint32_t id = 1; id < CHECK_READERS_MAX; id++)
		if (check_reader_lags(sim, id, UINT32_MAX, sim->check.last))
			return false;
	const uint64_t last = sim->check.last;
	if (!agenda_settled(sim, why) || !keys_settled(sim, why) || sim->check.last != last)
		return false;
	*why = "a member does not say ok";
	for (size_t i = 0; i < members->count && sim_checks(sim, SIM_CHECK_HEALTH); i++)
		if (!check_is_well(check_find(sim, members->members[i].id)))
			return false;
	return true;
}

/* ---- At the end ---- */

static void on_read(struct service_read *read, void *arg)
{
	bool *answered = arg;
	*answered = true;
}

/* Reads as a user would. Returns how many records, or bytes of the stream, it got. */
static uint64_t read_once(struct node *node, struct service_read read, uint64_t floor)
{
	struct service_record record;
	const void *data;
	bool answered = false;
	uint64_t got = 0;
	int rc = service_read(node->service, &read, on_read, &answered);
	if (rc == SERVICE_PENDING)
		host_drain_reads(node);
	if (answered != (rc == SERVICE_PENDING)) {
		world_break(&node->sim->world, "%s does not answer a read once", node->name);
		look_fail(node->cluster);
	}
	check_read(node, &read, rc >= 0 ? read.status : rc, floor);
	if (rc < 0)
		return 0;
	if (read.status == 0 && read.kind != SERVICE_RANGE)
		got = read.kind == SERVICE_STREAM ? read.data_size : 1;
	else if (read.status == 0)
		for (uint32_t at = 0; service_read_next(&read, &at, &record, &data);)
			got++;
	service_read_end(node->service, &read);
	return got;
}

static void read_log(struct node *node, uint32_t id, enum service_read_kind kind)
{
	struct sim *sim = node->sim;
	const struct check_log *log = &sim->check.logs[id];
	const bool stream = kind == SERVICE_STREAM;
	const uint64_t end = stream ? log->stream_size : log->next_offset;
	uint64_t at = stream ? check_position(log, log->first_offset) : kind == SERVICE_RANGE ? log->first_offset : 0;
	while (at < end && !world_broken(&sim->world)) {
		const struct service_read read = {.kind = kind, .log = id, .offset = at, .position = at, .size = 7001};
		const uint64_t got = read_once(node, read, end);
		const bool alive = at >= (stream ? check_position(log, log->first_offset) : log->first_offset);
		if (got == 0 && alive && catalog_active(&sim->check.machine.logs))
			world_break(&sim->world, "at the end %s cannot read (kind %d) log %u at %" PRIu64, node->name,
			            (int)kind, id, at);
		at += got > 0 ? got : 1;
	}
}

static void read_all(struct node *node)
{
	const struct check *check = &node->sim->check;
	for (uint32_t id = 0; id < check->log_count; id++) {
		if (check->logs[id].owner != NULL)
			continue;
		read_log(node, id, SERVICE_RECORD);
		if (!catalog_active(&check->machine.logs))
			continue;
		read_log(node, id, SERVICE_RANGE);
		read_log(node, id, SERVICE_STREAM);
	}
}

static void same_machine(struct node *node)
{
	struct sim *sim = node->sim;
	const struct machine *machine = look_machine(node->cluster);
	/* One that is about to join, or proposes something just now, stands elsewhere. */
	if (machine->entry != sim->check.machine.entry || look_damaged(node->cluster))
		return;
	static unsigned char images[2 * (size_t)MACHINE_SIZE_MAX];
	size_t ours = machine_encode(&sim->check.machine, images);
	size_t size = machine_encode(machine, images + MACHINE_SIZE_MAX);
	if (size != ours || memcmp(images, images + MACHINE_SIZE_MAX, size) != 0)
		world_break(&sim->world, "%s has another machine than its log gives", node->name);
}

static void check_node(struct node *node)
{
	struct sim *sim = node->sim;
	shares_judge(sim, SHARE_HEALTH,
	             excuses_far_from_most(node) || look_damaged(node->cluster) ||
	                     strcmp(trial_health(node), "ok") != 0);
	const bool whole = check_whole(node);
	if (shares_judge(sim, SHARE_WHOLE, schedule_damaged(node)) && !whole)
		world_break(&sim->world, "%s cannot read all of its log", node->name);
	read_all(node);
	same_machine(node);
}

void check_finally(struct sim *sim)
{
	const struct machine_members *members = &sim->check.machine.members;
	for (size_t i = 0; i < members->count && !world_broken(&sim->world); i++)
		if (members->members[i].role != SERVICE_SPARE)
			check_node(check_find(sim, members->members[i].id));
	for (uint64_t i = 0; i < sim->check.append_count; i++) {
		const struct check_append *append = sim->check.appends[i];
		if (append->fate == CHECK_DONE &&
		    (append->of->placed ? !check_is_at(append, append->first_offset) : !append->of->unseen))
			world_break(&sim->world, "append %" PRIu64 " is not where it was acknowledged", i);
		if (append->of->alive == 0 && append->of->placed)
			world_break(&sim->world, "append %" PRIu64 " was refused, and is there", i);
		check_producer_finally(append);
	}
	keys_check_finally(sim);
	refusals_check_finally(sim);
}
