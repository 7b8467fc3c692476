#include "tests/sim/coordinator.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/readers/groups.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

#define CREATED_MAX (CHECK_READERS_MAX / 4)

/* ---- The truth ---- */

static void take_row(struct sim *sim, struct commits_row row, bool own)
{
	struct check_reader *reader = &sim->check.readers[row.reader];
	world_trace(&sim->world, "  reader %u of a group is at %" PRIu64 ", flags %u, idle for %u hours", row.reader,
	            row.offset, row.flags, row.idle_hours);
	if (row.flags & COMMITS_CREATES) {
		*reader = (struct check_reader){
			.log = row.log, .placed = sim->check.last, .of_group = true, .own = own};
		sim->coordinator.created++;
	}
	if (row.idle_hours != 0 &&
	    (row.idle_hours != reader->idle_hours + 1 || !reader->of_group || reader->holder != 0))
		world_break(&sim->world, "reader %u is idle for %u hours, after %u", row.reader, row.idle_hours,
		            reader->idle_hours);
	if (row.offset < reader->offset) {
		check_moved(sim, reader);
		agenda_drop(sim, reader);
		reader->offset = reader->handled = row.offset;
		reader->placed = sim->check.last;
	}
	sim->counts.events[SIM_COMMITTED] += row.offset > reader->offset;
	check_advance(reader, row.offset);
	reader->idle_hours = row.idle_hours;
	reader->holder = row.flags & COMMITS_HOLDS ? READERS_GROUP : 0;
	reader->for_workers = false;
}

void coordinator_check_commits(struct sim *sim, const struct control *control)
{
	for (size_t i = 0; i < commits_count(control); i++) {
		const struct commits_row row = commits_row_of(control, i);
		if (row.reader >= CHECK_READERS_MAX)
			world_break(&sim->world, "a group has reader %u, and not so many were asked for", row.reader);
		else
			take_row(sim, row, control->key_size == 1 && control->key[0] == 'g');
	}
}

void coordinator_check_expiry(struct sim *sim, uint32_t id)
{
	const struct check_reader *reader = &sim->check.readers[id];
	/* The members' monotonic clocks run a little fast or slow. */
	const uint64_t least_us = (uint64_t)GROUPS_IDLE_HOURS_MAX * GROUPS_HOUR_MS * WORLD_MS * 4 / 5;
	if (reader->reset)
		return;
	sim->counts.events[SIM_IDLED]++;
	if (reader->idle_hours <= GROUPS_IDLE_HOURS_MAX || sim->world.now_us < reader->used_us + least_us)
		world_break(&sim->world, "reader %u expires early", id);
}

/* ---- Committing ---- */

static bool has_members(void *arg, const char *name)
{
	const struct sim *sim = arg;
	return sim->coordinator.has_members && !sim->schedule.calm && !sim->schedule.hushed;
}

/* Metadata names the offset that it was committed with, so it shows wherever it has outlived that one. */
static void check_metadata(struct sim *sim, const struct node *node, uint32_t log)
{
	struct service_reader shown;
	if (service_reader_find(node->service, log, "g", &shown) == 0 && shown.metadata != NULL &&
	    strtoull(shown.metadata, NULL, 10) != shown.offset)
		world_break(&sim->world, "%s has reader %u at %" PRIu64 ", with the metadata %.20s", node->name,
		            shown.id, shown.offset, shown.metadata);
}

static void check_stored(struct sim *sim, const struct service_commit *row)
{
	const struct coordinator *coordinator = &sim->coordinator;
	struct service_reader shown;
	if (service_reader_find(coordinator->node->service, row->log, "g", &shown) != 0)
		return;
	struct check_reader *reader = &sim->check.readers[shown.id];
	/* After SERVICE_COMMIT_RESET there must be none. */
	if (shown.offset != row->offset || !shown.of_group)
		world_break(&sim->world, "%s has committed %" PRIu64 " for reader %u, and shows %" PRIu64,
		            coordinator->node->name, row->offset, shown.id, shown.offset);
	if (strcmp(shown.metadata != NULL ? shown.metadata : "", row->metadata != NULL ? row->metadata : "") != 0)
		world_break(&sim->world, "%s shows other metadata for reader %u than it has committed",
		            coordinator->node->name, shown.id);
	/* A deposed leader may confirm an offset that is stored already. That is no use of the reader. */
	if (reader->idle_hours == 0)
		reader->used_us = coordinator->sent_us;
}

static void on_committed(struct service_command *command, void *arg)
{
	struct sim *sim = arg;
	struct coordinator *coordinator = &sim->coordinator;
	const bool stored = command->status == 0 && strcmp(command->name, "g") == 0 && !node_mute(coordinator->node);
	for (size_t i = 0; stored && i < command->commit.count; i++)
		if (command->commit.rows[i].status == 0 && command->commit.rows[i].offset != SERVICE_COMMIT_NO_OFFSET)
			check_stored(sim, &command->commit.rows[i]);
	coordinator->node = NULL;
}

static struct service_commit draw_row(struct node *node, const char *name)
{
	struct sim *sim = node->sim;
	struct service_commit row = {.log = schedule_log(node), .offset = SERVICE_COMMIT_NO_OFFSET};
	struct service_reader reader;
	const bool exists = service_reader_find(node->service, row.log, name, &reader) == 0;
	if (sim->coordinator.created < CREATED_MAX && world_chance(&sim->world, 800))
		row.offset = world_between(&sim->world, 0, client_sees(node, row.log).next_offset + 1);
	if (exists && strcmp(name, "g") == 0 && world_chance(&sim->world, 20)) {
		row.offset = SERVICE_COMMIT_RESET;
		sim->check.readers[reader.id].reset = true;
	}
	return row;
}

/* It draws nothing, and so leaves each seed's schedule alone. Some texts need the room that all readers share. */
static void add_metadata(struct service_commit *row, uint64_t salt, char text[COORDINATOR_METADATA_SIZE])
{
	if (salt % 3 == 0)
		return;
	snprintf(text, COORDINATOR_METADATA_SIZE, "%0*" PRIu64, (int)(salt % COORDINATOR_METADATA_SIZE), row->offset);
	row->metadata = text;
	row->incidental = true;
}

static void commit(struct sim *sim, struct node *node)
{
	struct coordinator *coordinator = &sim->coordinator;
	struct service_command *command = &coordinator->command;
	struct service_state state;
	service_state(node->service, &state);
	*command = (struct service_command){.kind = SERVICE_COMMIT,
	                                    .name = world_chance(&sim->world, 600) ? "g" : "r",
	                                    .commit.holds = coordinator->has_members,
	                                    .commit.term = state.term,
	                                    .commit.rows = coordinator->rows};
	command->commit.count = world_between(&sim->world, 1, COORDINATOR_ROWS_MAX);
	for (size_t i = 0; i < command->commit.count; i++) {
		coordinator->rows[i] = draw_row(node, command->name);
		if (coordinator->rows[i].offset < SERVICE_COMMIT_RESET)
			add_metadata(&coordinator->rows[i], sim->world.now_us + i, coordinator->texts[i]);
		for (unsigned k = 0; k < sim->node_count; k++)
			if (node_up(&sim->nodes[k]))
				check_metadata(sim, &sim->nodes[k], coordinator->rows[i].log);
	}
	coordinator->life = node->life;
	coordinator->sent_us = sim->world.now_us;
	service_coordinate(node->service, has_members, sim);
	coordinator->node = service_command(node->service, command, on_committed, sim) == SERVICE_PENDING ? node : NULL;
	node_after(node);
}

struct node *coordinator_find(struct sim *sim)
{
	struct node *node = sim_any_up(sim);
	for (unsigned i = 0; i < 4 && node != NULL && !look_leads(node->cluster); i++)
		node = sim_any_up(sim);
	return node;
}

static void fire(void *arg, uint64_t token)
{
	struct sim *sim = arg;
	struct world *world = &sim->world;
	struct coordinator *coordinator = &sim->coordinator;
	if (sim->schedule.calm || sim->schedule.hushed)
		return;
	const struct node *out = coordinator->node;
	struct node *node = coordinator_find(sim);
	if (node != NULL && (out == NULL || !node_up(out) || out->life != coordinator->life))
		commit(sim, node);
	coordinator->has_members ^= world_chance(world, 100);
	const bool rests = !coordinator->has_members && world_chance(world, 100);
	world_after(world, world_between(world, 1, rests ? 15 * WORLD_SECOND : 500 * WORLD_MS), fire, sim, token);
}

void coordinator_start(struct sim *sim)
{
	struct world *world = &sim->world;
	coordinator_start_rosters(sim);
	if (features_on(sim, FEATURE_GROUPS))
		world_after(world, world_between(world, 0, 5 * WORLD_SECOND), fire, sim, 0);
}
