#include "cluster/state.h"

#include "base/observe/observe.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

/* A CONTROL_COMMITS entry that is being built: new offsets and states of consumer groups' readers. */
struct proposal {
	const char *name;
	uint32_t count, created, last_id;
	int failure; /* the error of proposing a reader's removal, which is an entry of its own */
	size_t texts_size;
	size_t shared_size; /* the bytes that `texts` may add to the readers' shared_metadata */
	struct commits_row rows[COMMITS_ROWS_MAX];
	char texts[COMMITS_ROWS_MAX * CONTROL_COMMIT_SIZE];
};

static void begin_proposal(struct proposal *proposal, const char *name)
{
	proposal->name = name;
	proposal->count = proposal->created = proposal->last_id = 0;
	proposal->failure = 0;
	proposal->texts_size = proposal->shared_size = 0;
}

static void add_row(struct proposal *proposal, struct commits_row row)
{
	proposal->rows[proposal->count++] = commits_swap(row);
	if (row.flags & COMMITS_CREATES) {
		proposal->created++;
		proposal->last_id = row.reader;
	}
}

/* Whether the entry still has room for one more row with the largest metadata. */
static bool has_room(const struct proposal *proposal)
{
	return (proposal->count + 1) * sizeof proposal->rows[0] + proposal->texts_size + SERVICE_METADATA_SIZE_MAX <
	       sizeof proposal->texts;
}

/* Proposes the collected rows as one entry, if there are any, and empties the proposal. Returns as propose_entry. */
static int propose(struct cluster *cluster, struct proposal *proposal)
{
	const struct control control = {.type = CONTROL_COMMITS,
	                                .key = proposal->name,
	                                .key_size = proposal->created > 0 ? strlen(proposal->name) : 0,
	                                .value = proposal->rows,
	                                .value_size = proposal->count * sizeof proposal->rows[0],
	                                .texts = proposal->texts,
	                                .texts_size = proposal->texts_size};
	begin_proposal(proposal, proposal->name);
	if (control.value_size == 0)
		return 0;
	cluster->readers.groups.watching = true;
	/* Any consumer may commit, so commits must not use up the disk space that is reserved for trims. */
	const size_t size = CONTROL_SIZE + control.key_size + control.value_size + control.texts_size;
	const int rc = room_admit(cluster, (uint32_t)size);
	return rc == 0 ? propose_control(cluster, &control) : rc;
}

/* ---- Commits ---- */

static int plan_new(struct cluster *cluster, struct proposal *proposal, struct commits_row row)
{
	row.reader = readers_free_id(&cluster->machine.logs.readers, proposal->created, proposal->last_id);
	row.flags |= COMMITS_CREATES;
	if (row.reader == 0)
		return -EMLINK;
	add_row(proposal, row);
	return 0;
}

static int plan_change(struct cluster *cluster, struct proposal *proposal, struct commits_row row,
                       struct readers_row *old)
{
	const bool held = old->holder == READERS_GROUP, holds = row.flags & COMMITS_HOLDS;
	const bool moves = (row.offset != SERVICE_COMMIT_NO_OFFSET && row.offset != old->reader.offset) ||
	                   (row.flags & COMMITS_METADATA);
	/* Kafka's fetch requests name no group, so pausing a reader can only keep a group from starting to use it. */
	if (!held && ((holds && old->reader.paused) || !lease_is_free(cluster, old, old->holder)))
		return -EBUSY;
	/* A grant from this term tells the periodic sweep that the group has been seen since the election. */
	const bool renews = holds ? !held || old->grant <= cluster->ready_entry : old->idle_hours > 0;
	if (!moves && (!renews || catalog_level(&cluster->machine.logs) < SERVICE_GROUP_LEVEL))
		return 0;
	/* On a full disk, moves are rate-limited but not refused outright: retention may be waiting for this reader. */
	if (room_is_scarce(cluster) && !lease_spends_reserve(cluster, old))
		return moves ? -ENOSPC : 0;
	row.reader = old->reader.id;
	row.offset = moves ? row.offset : old->reader.offset;
	add_row(proposal, row);
	return 0;
}

/* Plans a SERVICE_COMMIT_RESET: removes the reader if service_reader_resets allows that, and else keeps its offset. */
static int plan_reset(struct cluster *cluster, struct proposal *proposal, struct commits_row row,
                      struct readers_row *old)
{
	const struct service_reader *reader = &old->reader;
	const struct catalog_row *log = catalog_row(&cluster->machine.logs, row.log);
	const uint64_t first = log != NULL ? service_log_start(&log->log) : 0;
	if (!service_reader_resets(reader)) {
		row.offset = MAX(reader->offset, first);
		return plan_change(cluster, proposal, row, old);
	}
	if (old->holder != READERS_GROUP && !lease_is_free(cluster, old, old->holder))
		return -EBUSY;
	proposal->failure = propose_control(
		cluster, &(struct control){.type = CONTROL_REMOVE_READER, .log = row.log, .reader = reader->id});
	return 0;
}

static bool stores_offset(const struct service_commit *commit)
{
	return commit->offset < SERVICE_COMMIT_RESET;
}

/* Adds a row that commits an offset, with its metadata, to the proposal. `old` is NULL for a new reader. */
static int plan_offset(struct cluster *cluster, struct proposal *proposal, struct commits_row row,
                       struct readers_row *old, const char *metadata)
{
	const char *const before = old != NULL && old->reader.metadata != NULL ? old->reader.metadata : "";
	const size_t size = strlen(metadata), shared = readers_shared_size(metadata);
	const size_t added = shared - MIN(shared, readers_shared_size(before));
	if (size > SERVICE_METADATA_SIZE_MAX ||
	    cluster->machine.logs.readers.shared_metadata + proposal->shared_size + added >
	            SERVICE_METADATA_SHARED_SIZE)
		return -EMSGSIZE;
	if (strcmp(metadata, old != NULL && old->reader.offset == row.offset ? before : "") != 0)
		row.flags |= COMMITS_METADATA;
	const int rc = old != NULL ? plan_change(cluster, proposal, row, old) : plan_new(cluster, proposal, row);
	if (rc == 0 && (row.flags & COMMITS_METADATA)) {
		memcpy(proposal->texts + proposal->texts_size, metadata, size + 1);
		proposal->texts_size += size + 1;
		proposal->shared_size += added;
	}
	return rc;
}

/* Adds the change that one row of a group's commit asks for to the proposal. Returns that row's status. */
static int plan(struct cluster *cluster, struct proposal *proposal, const struct service_commit *commit, bool holds)
{
	const struct catalog *table = &cluster->machine.logs;
	const struct commits_row row = {
		.log = commit->log, .offset = commit->offset, .flags = holds ? COMMITS_HOLDS : 0};
	struct readers_row *old = readers_named(&table->readers, commit->log, proposal->name, strlen(proposal->name));
	if (stores_offset(commit))
		return plan_offset(cluster, proposal, row, old, commit->metadata != NULL ? commit->metadata : "");
	if (old == NULL)
		return 0;
	if (commit->offset == SERVICE_COMMIT_RESET)
		return plan_reset(cluster, proposal, row, old);
	return plan_change(cluster, proposal, row, old);
}

/* Sets an error in each invalid row of a commit. Returns whether a valid row that stores an offset is left. */
static bool screen(const struct cluster *cluster, struct service_command *command)
{
	const struct catalog *table = &cluster->machine.logs;
	struct commits_logs logs = {0};
	struct log_tail tail;
	bool stores = false;
	log_tail(cluster->log, &tail);
	for (size_t i = 0; i < command->commit.count; i++) {
		struct service_commit *commit = &command->commit.rows[i];
		const struct catalog_row *row = catalog_offered(table, commit->log);
		const bool has_offset = stores_offset(commit);
		if (commit->status != 0)
			continue;
		if (table->lost)
			commit->status = -EUCLEAN;
		else if (row == NULL && commit->log != SERVICE_DEFAULT_LOG)
			commit->status = -EIDRM;
		else if (has_offset && commit->offset > (row != NULL ? row->log.next_offset : tail.next_offset))
			commit->status = -ERANGE;
		else if (!commits_logs_add(&logs, commit->log))
			commit->status = -EINVAL;
		stores = stores || (commit->status == 0 && has_offset);
	}
	return stores;
}

static void refuse_rows(struct service_command *command, size_t first, size_t end, int status)
{
	for (size_t i = first; i < end; i++)
		if (command->commit.rows[i].status == 0 && command->commit.rows[i].offset != SERVICE_COMMIT_NO_OFFSET)
			command->commit.rows[i].status = status;
}

/* Whether the commit moves a reader that has moved too recently for a full disk's last reserve. The commit then waits,
 * which slows its consumer. */
static bool comes_too_soon(struct cluster *cluster, const struct service_command *command)
{
	for (size_t i = 0; i < command->commit.count; i++) {
		const struct service_commit *commit = &command->commit.rows[i];
		const struct readers_row *row = readers_named(&cluster->machine.logs.readers, commit->log,
		                                              command->name, strlen(command->name));
		if (row != NULL && stores_offset(commit) && commit->offset != row->reader.offset &&
		    cluster_now(cluster) < row->full_ms)
			return true;
	}
	return false;
}

/* Raises the cluster's level for the rows' metadata. If it cannot, drops the metadata and keeps the offsets. */
static int prepare_metadata(struct cluster *cluster, struct service_command *command)
{
	struct service_commit *const rows = command->commit.rows;
	uint64_t member;
	bool needed = false;
	for (size_t i = 0; i < command->commit.count; i++)
		needed = needed || (rows[i].status == 0 && stores_offset(&rows[i]) && !rows[i].incidental &&
		                    rows[i].metadata != NULL && rows[i].metadata[0] != '\0');
	const int rc = needed ? propose_level(cluster, SERVICE_METADATA_LEVEL, &member) : 0;
	if (rc != 0 && rc != -ENOSPC && rc != -EPROTONOSUPPORT && rc != -EIO)
		return rc;
	for (size_t i = 0; i < command->commit.count && cluster->machine.logs.level < SERVICE_METADATA_LEVEL; i++)
		rows[i].metadata = NULL;
	return 0;
}

/* Proposes a group's commit and sets each row's status. VERDICT_WAIT: try again later. Otherwise as propose_entry. */
static int decide(struct cluster *cluster, struct service_command *command, uint64_t *member)
{
	struct proposal proposal;
	if (room_is_scarce(cluster) && comes_too_soon(cluster, command))
		return VERDICT_WAIT;
	const bool raises = screen(cluster, command) && catalog_level(&cluster->machine.logs) < SERVICE_GROUP_LEVEL;
	int rc = raises ? propose_level(cluster, SERVICE_GROUP_LEVEL, member) : 0;
	if (rc == -ENOSPC || rc == -EPROTONOSUPPORT || rc == -EIO) {
		refuse_rows(command, 0, command->commit.count, rc);
		rc = 0;
	}
	if (rc == 0)
		rc = prepare_metadata(cluster, command);
	begin_proposal(&proposal, command->name);
	for (size_t i = 0, first = 0; rc == 0 && i < command->commit.count; i++) {
		struct service_commit *commit = &command->commit.rows[i];
		if (commit->status == 0)
			commit->status = plan(cluster, &proposal, commit, command->commit.holds);
		if (proposal.failure != 0)
			return proposal.failure;
		if (has_room(&proposal) && i + 1 < command->commit.count)
			continue;
		rc = propose(cluster, &proposal);
		if (rc == -ENOSPC) {
			refuse_rows(command, first, i + 1, rc);
			rc = 0;
		}
		first = i + 1;
	}
	return rc;
}

void groups_add(struct cluster *cluster, struct service_command *command)
{
	request_move(cluster, command, COMMAND_LOCAL);
	cluster->readers.groups.busy = true;
}

/* Decides a group's command, and has it answered after the commit. False if it and the later commands must wait. */
static bool take(struct cluster *cluster, struct service_command *command)
{
	uint64_t member = 0;
	const int rc = command->kind == SERVICE_ROSTERS ? groups_rosters_store(cluster, command)
	                                                : decide(cluster, command, &member);
	/* A member that has failed has already answered all its commands, so `command` may be gone. */
	if (propose_check(cluster, rc) == VERDICT_WAIT || cluster->failure != 0)
		return false;
	request_move(cluster, command, COMMAND_PROPOSED);
	/* A refusal, too, may rest on entries that are not committed yet. */
	if (rc == 0)
		request_promise(cluster, &(struct request){.number = command->transit.number,
		                                           .value = member,
		                                           .entry = cluster->machine.entry});
	else
		command->transit.deadline_ms = 0;
	return true;
}

bool groups_advance(struct cluster *cluster)
{
	struct groups *groups = &cluster->readers.groups;
	struct service_command *waiting[POOL_CAPACITY(COMMANDS_MAX)];
	size_t count = 0;
	bool over = false;
	propose_check(cluster, groups_rosters_renew(cluster));
	if (!groups->busy || cluster->failure != 0)
		return false;
	groups->busy = false;
	for (struct service_command *command = cluster->requests.commands; command; command = command->transit.next) {
		if (!request_is_local(command))
			continue;
		groups->busy = true;
		const uint64_t term = command->kind == SERVICE_COMMIT ? command->commit.term : command->rosters.term;
		if (!cluster_leads(cluster) || term != core_term(cluster->core))
			command->transit.deadline_ms = 0;
		else if (command->transit.state == COMMAND_LOCAL && count < POOL_CAPACITY(COMMANDS_MAX))
			waiting[count++] = command;
		over = over || command->transit.deadline_ms == 0;
	}
	for (size_t i = 0; i < count && cluster_ready(cluster); i++)
		if (!take(cluster, waiting[i]))
			break;
	return over;
}

/* ---- Sweeps ---- */

static bool has_members(const struct cluster *cluster, const struct readers_row *row)
{
	const struct service *service = &cluster->service;
	return service->has_members != NULL && service->has_members(service->coordinator, row->reader.name);
}

/* Releases a reader whose group has no members, or updates its idle hours. rejoined: groups have had time to come back
 * since the election. hour: another hour has passed. */
static void age(struct cluster *cluster, struct proposal *proposal, const struct readers_row *row, bool rejoined,
                bool hour)
{
	struct commits_row next = {.reader = row->reader.id, .log = row->reader.log, .offset = row->reader.offset};
	if (row->holder == READERS_GROUP) {
		if ((rejoined || row->grant > cluster->ready_entry) && !has_members(cluster, row))
			add_row(proposal, next);
		return;
	}
	if (row->holder != 0 || !row->reader.of_group || (!hour && row->idle_hours == 0))
		return;
	if (!has_members(cluster, row))
		next.idle_hours = row->idle_hours + (hour && !row->reader.keep && !row->reader.paused &&
		                                     row->idle_hours <= GROUPS_IDLE_HOURS_MAX);
	if (next.idle_hours != row->idle_hours)
		add_row(proposal, next);
}

static int age_all(struct cluster *cluster, bool rejoined, bool hour)
{
	const struct readers *readers = &cluster->machine.logs.readers;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	struct proposal proposal;
	bool found = false;
	int rc = 0;
	begin_proposal(&proposal, "");
	for (uint32_t i = 0; rc == 0 && i < readers->count; i++) {
		struct readers_row *row = readers->rows[i];
		if (row->holder != READERS_GROUP)
			row->group_ns = 0;
		else if (row->group_ns == 0)
			row->group_ns = now_ns;
		found = found || row->reader.of_group || row->holder == READERS_GROUP;
		age(cluster, &proposal, row, rejoined, hour);
		if (proposal.count == COMMITS_ROWS_MAX)
			rc = propose(cluster, &proposal);
	}
	cluster->readers.groups.watching = found || rc != 0;
	return rc == 0 ? propose(cluster, &proposal) : rc;
}

/* Removes readers that were idle for too long. The count must exceed the limit, since its first hour is partial. */
static int remove_expired(struct cluster *cluster)
{
	const struct catalog *table = &cluster->machine.logs;
	int rc = 0;
	for (uint32_t i = table->readers.count, left = GROUPS_REMOVALS_MAX; rc == 0 && i > 0 && left > 0; i--) {
		const struct readers_row *row = table->readers.rows[i - 1];
		if (row->idle_hours <= GROUPS_IDLE_HOURS_MAX || row->reader.keep || row->reader.paused)
			continue;
		const struct service_reader reader = row->reader;
		rc = propose_control(
			cluster,
			&(struct control){.type = CONTROL_REMOVE_READER, .log = reader.log, .reader = reader.id});
		if (rc == 0)
			observe_event(OBSERVE_INFO, "reader_expired",
			              OBSERVE_TEXT("log", catalog_row(table, reader.log)->log.name),
			              OBSERVE_TEXT("reader", reader.name), OBSERVE_NUMBER("offset", reader.offset));
		left--;
	}
	return rc;
}

struct service_holder groups_holder(const struct cluster *cluster, uint32_t reader)
{
	const struct readers_row *row = readers_row(&cluster->machine.logs.readers, reader);
	const bool seen = row != NULL && row->group_ns != 0;
	return (struct service_holder){.member = cluster->leader,
	                               .since_ns = seen ? row->group_ns : cluster->host->time_ns(cluster->host),
	                               .worker.name = SERVICE_GROUP_WORKER};
}

bool groups_busy(const struct cluster *cluster)
{
	const struct groups *groups = &cluster->readers.groups;
	return cluster->machine.logs.level >= SERVICE_GROUP_LEVEL && cluster_leads(cluster) &&
	       (groups->watching || groups->term != cluster->term);
}

void groups_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	struct groups *groups = &cluster->readers.groups;
	if (!groups_busy(cluster) || !cluster_ready(cluster) || cluster->stopping || cluster->machine.logs.lost)
		return;
	if (groups->term != cluster->term) {
		groups->term = cluster->term;
		groups->watching = true;
		groups->since_ms = groups->sweep_ms = now_ms;
		groups->hour_ms = now_ms + GROUPS_HOUR_MS;
	}
	if (now_ms < groups->sweep_ms)
		return;
	/* On a full disk, only releasing readers is worth the reserve: count no idle hours, and remove no readers. */
	const bool full = room_is_short(cluster), hour = now_ms >= groups->hour_ms && !full;
	const bool rejoined = now_ms >= groups->since_ms + cluster_timeouts_ms(cluster, GROUPS_REJOIN);
	groups->sweep_ms = now_ms + GROUPS_SWEEP_MS;
	if (hour && !MUTANT(HOURS_FLY))
		groups->hour_ms = now_ms + GROUPS_HOUR_MS;
	int rc = age_all(cluster, rejoined, hour);
	if (rc == 0 && rejoined && !full)
		rc = remove_expired(cluster);
	propose_check(cluster, rc);
}
