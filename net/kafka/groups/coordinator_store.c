/* Keeps the rosters in the cluster equal to the groups in the table. One *save* at a time stores all changes.
 *
 * A group whose roster does not fit continues without one, so that it can drain a full disk. The save is retried
 * later.
 *
 * Without a roster, a group looks empty to `clog group`, and its members must join the next coordinator as new ones.
 * That happens if the group was too large to store, if the roster was lost to damage or a full disk, if the only voter
 * crashed while it started, or if a member that is too old to store groups became the leader. */
#include "net/kafka/groups/coordinator.h"

#include "base/chain/chain.h"
#include "service/readers/rosters.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct coordinator_save {
	struct kafka *kafka; /* NULL if the save was abandoned */
	struct service_command command;
	struct service_roster rows[]; /* each row owns its name and data */
};

/* Only a leader has groups, or a save in progress. */
static void assert_invariants(const struct coordinator *coordinator)
{
	assert(coordinator->table.term != 0 || (coordinator->table.count == 0 && coordinator->save == NULL));
	assert(coordinator->saved + (coordinator->save != NULL) <= coordinator->saves);
}

/* ---- Waiting ---- */

static void on_woken(struct request *request)
{
	struct coordinator_wait *wait = request->state;
	const struct coordinator *coordinator = request->kafka->coordinator;
	const bool saved = wait->term == coordinator->table.term && wait->save <= coordinator->saved;
	CHAIN_LEAVE(wait, next, place);
	wait->then(request, saved ? KAFKA_OK : KAFKA_NOT_COORDINATOR);
}

void coordinator_await(struct request *request, void (*then)(struct request *request, int16_t code))
{
	struct coordinator *coordinator = request->kafka->coordinator;
	struct coordinator_wait *wait = request->state;
	*wait = (struct coordinator_wait){.request = request,
	                                  .term = coordinator->table.term,
	                                  .save = coordinator->saves + coordinator->table.unsaved,
	                                  .then = then};
	if (wait->save <= coordinator->saved) {
		then(request, KAFKA_OK);
		return;
	}
	CHAIN_JOIN(coordinator->waits, wait, next, place);
	request_wait(request, UINT64_MAX, on_woken);
}

static void wake(const struct coordinator *coordinator, uint64_t save)
{
	for (const struct coordinator_wait *wait = coordinator->waits; wait != NULL; wait = wait->next)
		if (wait->save <= save)
			request_wake(wait->request);
}

/* ---- Saving ---- */

static void destroy(struct coordinator_save *save)
{
	for (size_t i = 0; i < save->command.rosters.count; i++) {
		free((void *)save->rows[i].name);
		free((void *)save->rows[i].data);
	}
	free(save);
}

static void tell_unstored(struct group *group, int status)
{
	if (group->refusal != status)
		observe_event(OBSERVE_WARNING, "group_not_stored", OBSERVE_TEXT("group", group->name),
		              OBSERVE_TEXT("reason", status == -ENOSPC ? "the disk is full"
		                                                       : "the group's member metadata and partition "
		                                                         "assignments are too large to store"));
	group->refusal = status;
}

/* Frees the save. After a failure its groups are saved again with the next tick. */
static void finish(struct coordinator *coordinator, struct coordinator_save *save, int status)
{
	for (size_t i = 0; i < save->command.rosters.count; i++) {
		struct group *group = group_find(&coordinator->table, save->rows[i].name);
		if (group != NULL && status != 0)
			group->unsaved = true;
		else if (group != NULL && save->rows[i].status != 0)
			tell_unstored(group, save->rows[i].status);
		else if (group != NULL && save->rows[i].size > 0)
			group->refusal = 0;
	}
	coordinator->table.unsaved = coordinator->table.unsaved || status != 0;
	coordinator->save = NULL;
	destroy(save);
}

static void on_saved(struct service_command *command, void *arg)
{
	struct coordinator_save *save = arg;
	struct kafka *kafka = save->kafka;
	const int status = command->status;
	if (kafka == NULL) {
		destroy(save);
		return;
	}
	assert(save == kafka->coordinator->save);
	finish(kafka->coordinator, save, status);
	if (status != 0)
		return;
	kafka->coordinator->saved = kafka->coordinator->saves;
	wake(kafka->coordinator, kafka->coordinator->saved);
	coordinator_save(kafka);
}

/* Adds a row, which takes ownership of the bytes. False if out of memory. */
static bool add_row(struct coordinator_save *save, const char *name, struct service_bytes bytes)
{
	struct service_roster *row = &save->rows[save->command.rosters.count++];
	*row = (struct service_roster){.name = strdup(name), .data = bytes.data, .size = bytes.size};
	if (row->name != NULL)
		return true;
	free((void *)bytes.data);
	save->command.rosters.count--;
	return false;
}

/* Adds a row for each removed or changed group. Removals come first, to free space. False if out of memory. */
static bool add_rows(struct kafka *kafka, struct coordinator_save *save)
{
	const struct group_table *table = &kafka->coordinator->table;
	struct service_roster roster;
	for (uint32_t i = 0; service_roster(kafka->service, i, &roster); i++)
		if (group_find(table, roster.name) == NULL && !add_row(save, roster.name, (struct service_bytes){0}))
			return false;
	for (uint32_t i = 0; i < table->count; i++) {
		struct group *group = table->groups[i];
		struct service_bytes bytes;
		if (!group->unsaved)
			continue;
		const int rc = group_encode(group, &bytes);
		if (rc == -ENOMEM || !add_row(save, group->name, bytes))
			return false;
		group->unsaved = false;
		if (rc != 0)
			tell_unstored(group, rc);
	}
	return true;
}

/* Marks as unsaved the groups that a full disk has left without a roster. */
static void audit(struct kafka *kafka)
{
	struct group_table *table = &kafka->coordinator->table;
	struct service_roster roster;
	for (uint32_t i = 0; service_roster(kafka->service, i, &roster); i++) {
		struct group *group = group_find(table, roster.name);
		if (group != NULL)
			group->stored = true;
	}
	for (uint32_t i = 0; i < table->count; i++) {
		struct group *group = table->groups[i];
		if (!group->stored && group->refusal != -EMSGSIZE && group->generation > 0)
			group->unsaved = table->unsaved = true;
		group->stored = false;
	}
}

void coordinator_save(struct kafka *kafka)
{
	struct coordinator *coordinator = kafka->coordinator;
	struct group_table *table = &coordinator->table;
	assert_invariants(coordinator);
	if (coordinator->save != NULL || table->term == 0)
		return;
	if (listener_now(kafka) >= coordinator->audit_ms) {
		coordinator->audit_ms = listener_now(kafka) + COORDINATOR_AUDIT_MS;
		audit(kafka);
	}
	if (!table->unsaved)
		return;
	struct coordinator_save *save = malloc(sizeof *save +
	                                       (table->count + SERVICE_ROSTERS_MAX) * sizeof save->rows[0]);
	if (save == NULL)
		return;
	save->kafka = kafka;
	save->command = (struct service_command){.kind = SERVICE_ROSTERS, .rosters = {save->rows, 0, table->term}};
	const int rc = add_rows(kafka, save) ? service_command(kafka->service, &save->command, on_saved, save)
	                                     : -ENOMEM;
	if (rc != SERVICE_PENDING) {
		finish(coordinator, save, rc);
		return;
	}
	table->unsaved = false;
	coordinator->save = save;
	coordinator->saves++;
}

/* ---- Loading ---- */

void coordinator_detach(struct coordinator *coordinator)
{
	if (coordinator->save != NULL)
		coordinator->save->kafka = NULL;
	coordinator->save = NULL;
}

void coordinator_load(struct kafka *kafka)
{
	struct coordinator *coordinator = kafka->coordinator;
	struct service_roster roster;
	coordinator_detach(coordinator);
	wake(coordinator, UINT64_MAX);
	/* The first save confirms the inherited rosters, and removes the rosters that it cannot use. */
	coordinator->table.unsaved = true;
	for (uint32_t i = 0; coordinator->table.term != 0 && service_roster(kafka->service, i, &roster); i++) {
		const struct service_bytes bytes = {roster.data, roster.size};
		if (group_decode(&coordinator->table, roster.name, bytes, listener_now(kafka)) != 0)
			observe_event(OBSERVE_WARNING, "group_not_stored", OBSERVE_TEXT("group", roster.name),
			              OBSERVE_TEXT("reason", "cannot load the group's saved state"));
	}
	assert_invariants(coordinator);
}
