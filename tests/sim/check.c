#include "tests/sim/check.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/queue/letters.h"
#include "tests/sim/look.h"
#include "tests/sim/sim.h"

void check_init(struct sim *sim)
{
	struct check *check = &sim->check;
	memset(check, 0, sizeof *check);
	machine_init(&check->machine);
	check->logs[check->log_count++] = (struct check_log){.name = SERVICE_DEFAULT_LOG_NAME};
	for (uint32_t id = 0; id < CHECK_LOGS_MAX; id++)
		check->logs[id].least_kept = UINT64_MAX;
	check->bytes = world_allocate(NULL, CHECK_RECORD_SIZE_MAX);
}

void check_finish(struct sim *sim)
{
	struct check *check = &sim->check;
	for (uint64_t i = 0; i < check->append_count; i++)
		free(check->appends[i]);
	free(check->appends);
	free(check->entries);
	for (uint32_t id = 0; id < CHECK_LOGS_MAX; id++)
		free(check->logs[id].records);
	for (uint32_t id = 0; id < CHECK_READERS_MAX; id++)
		free(check->readers[id].jobs);
	free(check->leaders);
	free(check->bytes);
	check_settings_finish(check);
	check_producers_finish(check);
	machine_finish(&check->machine);
}

/* ---- Appends ---- */

static struct check_append *add(struct sim *sim, struct node *node, uint32_t log, uint64_t expected)
{
	struct check *check = &sim->check;
	struct world *world = &sim->world;
	if (check->append_count == check->append_capacity) {
		check->append_capacity = 2 * check->append_capacity + 256;
		check->appends = world_allocate(check->appends, check->append_capacity * sizeof(struct check_append *));
	}
	struct check_append *append = world_allocate(NULL, sizeof *append);
	*append = (struct check_append){.sim = sim,
	                                .number = check->append_count,
	                                .node = node,
	                                .life = node->life,
	                                .expected = expected,
	                                .log = log,
	                                .floor = check->logs[log].acknowledged,
	                                .sure = sim->schedule.mild && check_has_log(node),
	                                .sent_us = world->now_us,
	                                .lone_term = look_alone(node->cluster) ? look_term(node->cluster) : 0,
	                                .deadline_us = node_now_us(node) + sim->deadline_ms * (uint64_t)WORLD_MS -
	                                               node->paused_us};
	check->appends[check->append_count++] = append;
	append->of = append;
	append->alive = 1;
	return append;
}

struct check_append *check_again(struct sim *sim, struct node *node, struct check_append *of)
{
	struct check_append *append = add(sim, node, of->log, of->expected);
	append->of = of;
	of->alive++;
	append->session = of->session;
	append->opening_us = of->opening_us;
	append->sequence = of->sequence;
	append->producer = of->producer;
	append->count = of->count;
	memcpy(append->sizes, of->sizes, sizeof append->sizes);
	append->sure = false;
	return append;
}

struct check_append *check_new_append(struct sim *sim, struct node *node, uint32_t log, uint64_t expected)
{
	struct world *world = &sim->world;
	struct check_append *append = add(sim, node, log, expected);
	append->count = world_chance(world, 700) ? 1 : (uint32_t)world_between(world, 1, CHECK_COUNT_MAX);
	for (uint32_t i = 0; i < append->count; i++)
		append->sizes[i] = (uint32_t)world_between(world, CHECK_RECORD_SIZE_MIN, aim_record_size_max(sim));
	return append;
}

/* ---- The truth ---- */

static uint64_t hash_of(const void *data, size_t size)
{
	const unsigned char *bytes = data;
	uint64_t hash = size, word;
	for (; size >= sizeof word; size -= sizeof word, bytes += sizeof word) {
		memcpy(&word, bytes, sizeof word);
		hash = (hash ^ word) * 0x9fb21c651e98df25u;
		hash ^= hash >> 32;
	}
	return hash;
}

/* Which append a record is of, and which of its records; NULL when it is none that anybody sent. */
static const struct check_append *recognize(const struct check *check, const unsigned char *data, uint32_t size,
                                            uint32_t *i)
{
	uint32_t magic;
	uint64_t number;
	if (size < CHECK_RECORD_SIZE_MIN)
		return NULL;
	memcpy(&magic, data, sizeof magic);
	memcpy(i, data + 4, sizeof *i);
	memcpy(&number, data + 8, sizeof number);
	if (magic != CHECK_MAGIC || number >= check->append_count)
		return NULL;
	const struct check_append *append = check->appends[number];
	if (*i >= append->count || append->sizes[*i] != size)
		return NULL;
	check_fill(append, *i, check->bytes);
	return memcmp(check->bytes, data, size) == 0 ? append : NULL;
}

/* The first record of an append has come to stand at the end of the truth. */
static void place(struct sim *sim, struct check_append *append)
{
	struct check *check = &sim->check;
	struct world *world = &sim->world;
	uint64_t offset = check->logs[append->log].next_offset;
	if (append->stream != NULL)
		check_producer_placed(append);
	if (append->id.used)
		ids_check_placed(append);
	if (append->placed && !check_is_loose(append))
		world_break(world, "append %" PRIu64 " is in the log twice: at %" PRIu64 " and at %" PRIu64,
		            append->number, append->place, offset);
	if (append->alive == 0 || append->wrong)
		world_break(world, "append %" PRIu64 " was refused (%d), and is committed at %" PRIu64, append->number,
		            append->status, offset);
	if (offset < append->floor)
		world_break(world,
		            "append %" PRIu64 " is committed at %" PRIu64 ", and was sent when all below %" PRIu64
		            " were acknowledged",
		            append->number, offset, append->floor);
	check_condition(append, offset);
	space_check_placed(append);
	if (append->stream != NULL || append->attributed)
		pairs_use(sim, append->log, append->stream != NULL ? FEATURE_PRODUCERS : FEATURE_ATTRIBUTES);
	if (append->due_time.ns != 0)
		pairs_use(sim, append->log, FEATURE_DUE);
	append->node->committed_us = world->now_us;
	append->placed = true;
	append->place = offset;
}

void check_add_record(struct sim *sim, struct check_log *log, const struct log_frame *frame, uint32_t item,
                      struct check_record record)
{
	const void *data;
	if (log->next_offset == log->record_capacity) {
		log->record_capacity = 2 * log->record_capacity + 1024;
		log->records = world_allocate(log->records, log->record_capacity * sizeof *log->records);
	}
	log_frame_item(frame, item, &data, &record.size);
	record.entry = log_frame_header(frame)->entry;
	record.position = log->stream_size;
	record.time_ns = log_frame_header(frame)->time_ns;
	record.seen_us = sim->world.now_us;
	log->records[log->next_offset++] = record;
	log->stream_size += record.size;
	keys_store(sim, log, frame, item);
	pairs_note(sim, log);
}

/* It goes to the end of the log that it was sent to, whatever the frame's runs say; to a removed log it is void. Only a
 * producer's, or one with an id, may be void otherwise. */
static void take_record(struct sim *sim, const struct log_frame *frame, uint32_t item, struct check_append *append,
                        uint32_t i)
{
	const struct log_run *run = check_run(frame, item);
	struct check_log *log = &sim->check.logs[append->log];
	sim->check.next_serial++;
	sim->check.stream_size += append->sizes[i];
	sim->check.last_sent_us = append->sent_us;
	if (log->removed != 0) {
		sim->counts.events[SIM_VOID]++;
		return;
	}
	if (run != NULL && run->offset == LOG_RUN_VOID && (append->stream != NULL || append->id.used))
		return;
	if (i == 0)
		place(sim, append);
	check_add_record(sim, log, frame, item,
	                 (struct check_record){.append = append->number, .i = i, .due_time = times_due(append, i)});
}

/* The frame's only record must be a copy of the one that it sets aside, or sends back. */
static void take_dead_letter(struct sim *sim, const struct log_frame *frame, const struct marks_change *aside)
{
	struct check *check = &sim->check;
	const struct log_header *header = log_frame_header(frame);
	struct check_record record;
	struct check_log *log = &check->logs[letters_take(sim, frame, aside, &record)];
	const void *data;
	uint32_t size;
	log_frame_item(frame, 0, &data, &size);
	if (header->count != 1 || size != record.size || memcmp(data, check_bytes(check, &record), size) != 0)
		world_break(&sim->world, "entry %" PRIu64 " sets another record aside than it says", header->entry);
	check->next_serial++;
	check->stream_size += size;
	check->last_sent_us = 0;
	check_add_record(sim, log, frame, 0, letters_copy_of(&record));
	letters_check_key(sim, log, &record);
}

const struct log_run *check_run(const struct log_frame *frame, uint32_t item)
{
	const struct log_run *run;
	if (log_frame_runs(frame, &run) == 0)
		return NULL;
	for (; item >= run->count; run++)
		item -= run->count;
	return run;
}

static void take_records(struct sim *sim, const struct log_frame *frame)
{
	struct check *check = &sim->check;
	const struct log_header *header = log_frame_header(frame);
	const struct check_append *append = NULL;
	const void *data;
	uint32_t size, i = 0, next = 0;
	if (header->first_offset != check->next_serial || header->stream_size != check->stream_size)
		world_break(&sim->world,
		            "entry %" PRIu64 " begins at offset %" PRIu64 ", and the one before ends at %" PRIu64,
		            header->entry, header->first_offset, check->next_serial);
	for (uint32_t item = 0; item < header->count && !world_broken(&sim->world); item++) {
		log_frame_item(frame, item, &data, &size);
		const struct check_append *found = recognize(check, data, size, &i);
		bool goes_on = append != NULL && next < append->count;
		if (!goes_on && (ids_take_item(sim, frame, item) || agenda_take_item(sim, frame, item) ||
		                 keys_take_item(sim, frame, item, found != NULL)))
			continue;
		if (found == NULL || i != (goes_on ? next : 0) || (goes_on && found != append)) {
			world_break(&sim->world, "the record at %" PRIu64 " is none that was to be there",
			            check->next_serial);
			return;
		}
		append = found;
		next = i + 1;
		take_record(sim, frame, item, check->appends[append->number], i);
	}
	if (append != NULL && next < append->count)
		world_break(&sim->world,
		            "append %" PRIu64 " is committed in part: entry %" PRIu64 " has %u of %u records",
		            append->number, header->entry, next, append->count);
	ids_check_frame(sim);
	keys_check_changes(sim);
}

/* The entry is committed, and no member had it so before. */
static void take(struct node *node, const struct log_frame *frame, uint64_t hash)
{
	struct sim *sim = node->sim;
	struct check *check = &sim->check;
	const struct log_header *header = log_frame_header(frame);
	if (check->last + 2 > check->entry_capacity) {
		check->entry_capacity = 2 * check->entry_capacity + 1024;
		check->entries = world_allocate(check->entries, check->entry_capacity * sizeof *check->entries);
		check->entries[0] = (struct check_entry){0};
	}
	if (header->term < check->entries[check->last].term)
		world_break(&sim->world, "entry %" PRIu64 " has term %" PRIu64 ", the one before %" PRIu64,
		            header->entry, header->term, check->entries[check->last].term);
	check->entries[++check->last] = (struct check_entry){.hash = hash,
	                                                     .term = header->term,
	                                                     .time_ns = header->time_ns,
	                                                     .seen_us = sim->world.now_us,
	                                                     .seen_late = header->entry <= sim->excuses.hidden_entry};
	world_mix(&sim->world, hash);
	sim->counts.commits++;
	world_trace(&sim->world, "entry %" PRIu64 " of term %" PRIu64 " is committed: %u records from %" PRIu64,
	            header->entry, header->term, header->count, header->first_offset);
	struct catalog_change change;
	catalog_change_of(frame, &change);
	if (change.aside.reader != 0)
		take_dead_letter(sim, frame, &change.aside);
	else if (header->type == LOG_RECORDS)
		take_records(sim, frame);
	int rc = machine_apply(&check->machine, frame);
	check->entries[check->last].members_entry = check->machine.members.entry;
	check->entries[check->last].size = header->size;
	check_logs_take(sim, frame);
	check_settings_taken(sim);
	check_clocks(sim, frame);
	if (!check_durable(sim, check->last, SHARE_COMMIT_DURABLE))
		world_break(&sim->world, "%s holds entry %" PRIu64 " for committed, and it is durable on no majority",
		            node->name, header->entry);
	if (rc != 0)
		world_break(&sim->world, "%s commits entry %" PRIu64 ", and the machine does not take it: %d",
		            node->name, header->entry, rc);
}

/* ---- A member's log ---- */

static void compare(struct node *node, uint64_t entry, const struct log_frame *frame)
{
	struct check *check = &node->sim->check;
	size_t size;
	const void *bytes = log_frame_bytes(frame, &size);
	uint64_t hash = hash_of(bytes, size);
	if (entry == check->last + 1)
		take(node, frame, hash);
	else if (entry > check->last)
		world_break(&node->sim->world, "%s has entry %" PRIu64 " committed, and nobody has entry %" PRIu64,
		            node->name, entry, check->last + 1);
	else if (check->entries[entry].hash != hash)
		world_break(&node->sim->world,
		            "%s has entry %" PRIu64 " committed with term %" PRIu64
		            ", and it was committed with term %" PRIu64 " and other bytes",
		            node->name, entry, log_frame_header(frame)->term, check->entries[entry].term);
}

bool check_entry(struct node *node, uint64_t entry)
{
	struct log *log = look_log(node->cluster);
	struct log_frame *frame = log_pending_frame(log, entry);
	if (frame != NULL) {
		compare(node, entry, frame);
		return true;
	}
	struct clog_error err;
	waits_leave_loop(node);
	node->waits.checker_reads = true;
	int rc = log_read_frame(log, entry, &frame, &err);
	/* The call that the disk was to fail may have been this one. */
	if (rc == -EIO && node->troubled)
		rc = log_read_frame(log, entry, &frame, &err);
	node->waits.checker_reads = false;
	waits_enter_loop(node);
	if (rc == 0) {
		compare(node, entry, frame);
		log_frame_unref(frame);
		return true;
	}
	if (!(schedule_damaged(node) || node->rotted || excuses_unreadable(node)))
		world_break(&node->sim->world, "%s holds entry %" PRIu64 " for committed, and cannot read it: %d, %s",
		            node->name, entry, rc, err.text);
	return false;
}

struct check_leader *check_leader_of(struct sim *sim, uint64_t term)
{
	for (size_t i = sim->check.leader_count; i-- > 0;)
		if (sim->check.leaders[i].term == term)
			return &sim->check.leaders[i];
	return NULL;
}

static void check_leader(struct node *node)
{
	struct check *check = &node->sim->check;
	uint64_t term = look_term(node->cluster);
	const struct check_leader *known = check_leader_of(node->sim, term);
	if (known != NULL && known->member != node->id)
		world_break(&node->sim->world, "two members lead in term %" PRIu64 ": %" PRIx64 " and %" PRIx64, term,
		            known->member, node->id);
	if (known != NULL)
		return;
	if (check->leader_count == check->leader_capacity) {
		check->leader_capacity = 2 * check->leader_capacity + 64;
		check->leaders = world_allocate(check->leaders, check->leader_capacity * sizeof *check->leaders);
	}
	check->leaders[check->leader_count++] = (struct check_leader){term, node->id, node->index};
	node->sim->counts.elections++;
	node->sim->trial.elected_us = node->sim->world.now_us;
	world_trace(&node->sim->world, "%s leads in term %" PRIu64, node->name, term);
}

void check_member(struct node *node)
{
	struct sim *sim = node->sim;
	struct log_tail base;
	struct service_state state;
	struct service_log shown;
	if (look_leads(node->cluster))
		check_leader(node);
	excuses_look(node);
	uint64_t commit = look_commit(node->cluster);
	log_base(look_log(node->cluster), &base);
	if (node->checked < base.entry)
		node->checked = base.entry;
	while (node->checked < commit && !world_broken(&sim->world)) {
		/* What has rotted here and nobody else was seen to commit waits until another shows it, or it is mended. */
		if (!check_entry(node, node->checked + 1) &&
		    (!(schedule_damaged(node) || node->rotted) || node->checked + 1 > sim->check.last))
			break;
		node->checked++;
	}
	service_state(node->service, &state);
	service_log(node->service, SERVICE_DEFAULT_LOG, &shown);
	const struct check_log *log = &sim->check.logs[SERVICE_DEFAULT_LOG];
	bool behind = node->checked < commit;
	if (shown.next_offset < node->next_offset || (!behind && shown.next_offset > log->next_offset))
		world_break(&sim->world,
		            "%s shows %" PRIu64 " as the next offset, after %" PRIu64 ", and %" PRIu64 " are committed",
		            node->name, shown.next_offset, node->next_offset, log->next_offset);
	node->next_offset = shown.next_offset;
	if (sim_checks(sim, SIM_CHECK_HEALTH) && shares_judge(sim, SHARE_NOT_DAMAGED, excuses_harmed(node)) &&
	    state.condition == SERVICE_DAMAGED)
		world_break(&sim->world, "%s says that it is damaged, and nothing has rotted", node->name);
	check_settings(node, &state);
	check_logs(node);
}

/* Copies the terms of the member's log. Returns how many there are. */
static size_t copy_terms(const struct node *node, struct log_term **copy)
{
	const struct log_term *terms;
	size_t count = log_terms(look_log(node->cluster), &terms);
	*copy = world_allocate(*copy, (count + 1) * sizeof *terms);
	if (count > 0)
		memcpy(*copy, terms, count * sizeof *terms);
	return count;
}

void check_opened(struct node *node)
{
	struct log_tail tail;
	log_tail(look_log(node->cluster), &tail);
	node->opened_term_count = copy_terms(node, &node->opened_terms);
	node->opened_entry = tail.entry;
	check_memory_opened(node);
	node->checked = node->logs_checked = node->base_checked = 0;
	node->next_offset = 0;
}

void check_dies(struct node *node)
{
	struct log_stat stat;
	log_stat(look_log(node->cluster), &stat);
	excuses_dies(node);
	node->first_entry = stat.first_entry;
	node->durable = log_durable(look_log(node->cluster));
	node->log_noted = look_log_noted(node->cluster);
	node->durable_term_count = copy_terms(node, &node->durable_terms);
	node->last_count = service_members(node->service, node->last_members, SERVICE_MEMBERS_MAX);
	node->last_commit = look_commit(node->cluster);
	node->was_on_probation = look_probation_saved(node->cluster);
}

bool check_whole(struct node *node)
{
	struct log_stat stat;
	bool whole = true;
	log_stat(look_log(node->cluster), &stat);
	for (uint64_t entry = stat.first_entry; entry <= node->checked && !world_broken(&node->sim->world); entry++)
		whole = check_entry(node, entry) && whole;
	return whole && !check_unreadable(node, &(struct service_read){0});
}

static const struct service_member *member_of(const struct node *node)
{
	const struct machine_members *members = &node->sim->check.machine.members;
	for (size_t i = 0; i < members->count; i++)
		if (members->members[i].id == node->id)
			return &members->members[i];
	return NULL;
}

bool check_is_member(const struct node *node)
{
	return member_of(node) != NULL;
}

bool check_votes(const struct node *node)
{
	const struct service_member *member = member_of(node);
	return member != NULL && member->role == SERVICE_VOTER;
}

bool check_has_log(const struct node *node)
{
	const struct service_member *member = member_of(node);
	return member != NULL && member->role != SERVICE_SPARE;
}

struct node *check_find(struct sim *sim, uint64_t member)
{
	for (unsigned i = 0; i < sim->node_count; i++)
		if (sim->nodes[i].id == member)
			return &sim->nodes[i];
	return NULL;
}
