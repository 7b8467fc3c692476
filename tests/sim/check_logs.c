/* Which logs exist and where they begin, by the checker's own account, held against what members show, answer and
 * keep. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "cluster/machine/control.h"
#include "log/writing/job.h"
#include "tests/sim/look.h"
#include "tests/sim/queue/letters.h"
#include "tests/sim/sim.h"

uint64_t check_position(const struct check_log *log, uint64_t offset)
{
	return offset < log->next_offset ? log->records[offset].position : log->stream_size;
}

uint64_t check_end_at(const struct check_log *log, uint64_t entry)
{
	uint64_t offset = log->next_offset;
	while (offset > 0 && log->records[offset - 1].entry > entry)
		offset--;
	return offset;
}

bool check_has_flag(const struct check_log *log, enum service_command_kind kind)
{
	return log->flags >> service_command_row(kind)->bit & 1;
}

bool check_same_settings(const struct check_log *log, const struct service_log *shown)
{
	return service_log_flags(shown) == log->flags && shown->retain_bytes == log->retain_bytes &&
	       shown->retain_ns == log->retain_ns && shown->cap == log->cap;
}

/* schedule_clock.c judges ages. */
bool check_retention_allows(const struct check_log *log, uint64_t offset)
{
	return log->retain_ns != 0 ||
	       (log->retain_bytes != 0 && log->stream_size - check_position(log, offset) >= log->retain_bytes);
}

static bool outlives(const struct check_log *log, uint64_t entry)
{
	return log->removed == 0 || log->removed > entry;
}

/* Whether one log has had the name all the time since an entry. */
static bool is_taken(const struct check *check, const char *name, uint64_t since)
{
	for (uint32_t id = 0; id < check->log_count; id++) {
		const struct check_log *log = &check->logs[id];
		if (strcmp(log->name, name) == 0 && log->created <= since && log->removed == 0)
			return true;
	}
	return false;
}

uint64_t check_seen_us(const struct sim *sim, uint64_t entry)
{
	return entry == 0 ? 0 : sim->check.entries[entry < sim->check.last ? entry : sim->check.last].seen_us;
}

bool check_lags(const struct sim *sim)
{
	return sim->schedule.damaged != 0 && sim->check.applied > sim->check.last;
}

/* ---- The truth ---- */

static void take_create(struct sim *sim, const struct control *control)
{
	struct check *check = &sim->check;
	struct check_log *log = &check->logs[control->log];
	memcpy(log->name, control->key, control->key_size);
	if (control->log != check->log_count || is_taken(check, log->name, check->last))
		world_break(&sim->world, "log %u is created as %s: its id or its name is taken", control->log,
		            log->name);
	log->created = check->last;
	check->log_count++;
	sim->counts.events[SIM_CREATED]++;
}

static void take_trim(struct sim *sim, const struct control *control)
{
	struct check_log *log = &sim->check.logs[control->log];
	const uint64_t position = check_position(log, control->offset);
	/* A trim of kept records alone has no position. */
	if (control->type != CONTROL_TRIM && (control->offset > log->first_offset || log->companion == NULL) &&
	    control->position != position)
		world_break(&sim->world, "log %u is to begin at %" PRIu64 ", with a wrong position", control->log,
		            control->offset);
	if (control->type == CONTROL_LEVEL && control->offset != log->first_offset)
		world_break(&sim->world, "raising the level moves the log's beginning to %" PRIu64, control->offset);
	if (control->type == CONTROL_TRIM_LOG && control->offset > log->trim_asked) {
		sim->counts.events[SIM_EXPIRED]++;
		if (!check_retention_allows(log, control->offset))
			world_break(&sim->world, "log %u is trimmed to %" PRIu64 " without reason", control->log,
			            control->offset);
		if (control->offset > check_kept(sim, control->log))
			world_break(&sim->world, "retention trims log %u to %" PRIu64 ", past a reader with keep",
			            control->log, control->offset);
		letters_check_expiry(sim, control->log, control->offset);
		sim->counts.events[SIM_KEPT] += control->offset == check_kept(sim, control->log);
	}
	check_skipped(sim, control->log, control->offset, false);
	if (control->offset > log->first_offset)
		log->first_offset = control->offset;
	keys_take_trim(sim, log, control->offset);
	check_places_follow(sim, control->log, control->offset, false);
}

static void take_remove(struct sim *sim, uint32_t id)
{
	struct check_log *log = &sim->check.logs[id];
	if (log->first_offset < log->next_offset)
		world_break(&sim->world, "log %u is removed with live records", id);
	keys_take_removal(sim, log);
	log->removed = sim->check.last;
	for (uint32_t reader = 1; reader < CHECK_READERS_MAX; reader++)
		if (sim->check.readers[reader].log == id)
			agenda_drop(sim, &sim->check.readers[reader]);
	sim->counts.events[SIM_REMOVED]++;
}

static void take_retention(struct check_log *log, const struct control *control)
{
	log->retain_bytes = control->retain_bytes;
	log->retain_ns = control->retain_ns;
}

static void take_settings(struct sim *sim, const struct control *control)
{
	struct check_log *log = &sim->check.logs[control->log];
	if (control->type == CONTROL_LOG_FLAG)
		log->flags = (log->flags & ~(1U << control->flag)) | (unsigned)control->on << control->flag;
	for (uint32_t id = 0; control->type == CONTROL_RAISE && id < sim->check.log_count; id++)
		if (features_on(sim, FEATURE_LEVELS))
			pairs_use(sim, id, FEATURE_LEVELS);
	space_take(sim, control);
	refusals_take(sim, control);
}

void check_logs_take(struct sim *sim, const struct log_frame *frame)
{
	struct catalog_change change;
	struct control control;
	coordinator_check_note(sim, frame);
	catalog_change_of(frame, &change);
	if (change.header.type != LOG_CONTROL || control_decode(change.data, change.size, &control) != 0)
		return;
	world_trace(&sim->world, "  it is command %d for log %u, offset %" PRIu64, (int)control.type, control.log,
	            control.offset);
	if (ids_take_control(sim, &control))
		return;
	sim->counts.events[SIM_RAISED] += control.type == CONTROL_LEVEL;
	if (control.log < CHECK_LOGS_MAX)
		take_settings(sim, &control);
	if (control.log >= CHECK_LOGS_MAX)
		world_break(&sim->world, "a command names log %u, and not so many were asked for", control.log);
	else if (agenda_take_control(sim, &control) || keys_take_control(sim, &control, change.header.time_ns))
		return;
	else if (control.type == CONTROL_CREATE_LOG)
		take_create(sim, &control);
	else if (control.type == CONTROL_REMOVE_LOG)
		take_remove(sim, control.log);
	else if (control.type == CONTROL_TRIM || control.type == CONTROL_TRIM_LOG || control.type == CONTROL_LEVEL)
		take_trim(sim, &control);
	else if (control.type == CONTROL_RETAIN || control.type == CONTROL_RETAIN_LOG)
		take_retention(&sim->check.logs[control.log], &control);
	else if (control.type == CONTROL_CONFIGS)
		configs_take(sim, &control);
	else if (control.type == CONTROL_SETTING)
		sim->trial.command_entries += control.key_size == strlen(TRIAL_KEY);
	else
		check_readers_take(sim, &control);
}

/* ---- A member ---- */

static void check_shown(struct node *node, uint32_t id, uint64_t applied)
{
	const struct check_log *log = &node->sim->check.logs[id];
	struct service_log shown = {0};
	const bool shows = service_log(node->service, id, &shown) == 0;
	bool right = shows == (log->owner == NULL && log->created <= applied && outlives(log, applied));
	if (right && shows)
		right = strcmp(shown.name, log->name) == 0 && shown.first_offset <= log->first_offset &&
		        shown.next_offset == check_end_at(log, applied) &&
		        shown.compact == keys_era(log, applied).compact &&
		        shown.stream_begin == check_position(log, shown.first_offset) &&
		        shown.stream_end == check_position(log, shown.next_offset);
	if (!right)
		world_break(&node->sim->world,
		            "at entry %" PRIu64 " %s shows log %u wrongly: \"%s\" from %" PRIu64 " to %" PRIu64
		            "; it is alive from %" PRIu64 " to %" PRIu64,
		            applied, node->name, id, shown.name, shown.first_offset, shown.next_offset,
		            log->first_offset, check_end_at(log, applied));
}

/* Whether the member has its base from a leader that has lost this record to a fault, and so could not send it.
 * The leader may have repaired its archive since its last answer. */
static bool inherits_hole(const struct node *node, uint32_t id, uint64_t offset)
{
	const struct node *leader = check_find(node->sim, look_leader(node->cluster));
	struct log_span record = {.log = id, .offset = offset, .next_offset = offset + 1};
	const bool installs = node->write != NULL && node->write->kind == JOB_INSTALL;
	if (!installs || leader == NULL || !node_up(leader))
		return false;
	const bool has_cause = schedule_damaged(leader) || waits_outage(leader);
	const bool just_repaired = node->sim->world.now_us < leader->repaired_us + WORLD_SECOND;
	if (has_cause && log_archive_lacks(look_log(leader->cluster), &record))
		return true;
	if (!look_was_refused(node->cluster))
		return false;
	/* That repair may have been the last one that it needed. */
	return has_cause ? excuses_unreadable(leader) || just_repaired
	                 : just_repaired && leader->whole_us >= leader->repaired_us && leader->repaired_us > 0;
}

/* Moves a span's beginning past the records that packs have, even if the member holds them for damaged. */
static void pass_packed(const struct log *log, struct log_span *span)
{
	size_t count;
	const struct archive_piece *piece = archive_pieces_from(&log->archive, span->log, span->offset, &count);
	for (; count > 0 && piece->span.offset <= span->offset; piece++, count--)
		span->offset = piece->span.next_offset;
}

static void check_archived(struct node *node, uint32_t id, uint64_t base)
{
	const struct check_log *log = &node->sim->check.logs[id];
	struct log_span span = {.log = id, .offset = log->first_offset, .next_offset = check_end_at(log, base)};
	if (waits_outage(node))
		pass_packed(look_log(node->cluster), &span);
	if (!log_archive_lacks(look_log(node->cluster), &span))
		return;
	/* That is damage like any other, and must be repaired by the end. */
	if (inherits_hole(node, id, span.offset)) {
		node->rotted = true;
		schedule_mark_damaged(node, 0);
	} else {
		world_break(&node->sim->world,
		            "%s begins after entry %" PRIu64 ", and its archive lacks %" PRIu64 " to %" PRIu64
		            " of log %u",
		            node->name, base, span.offset, span.next_offset, id);
	}
}

void check_logs(struct node *node)
{
	struct check *check = &node->sim->check;
	const uint64_t applied = look_applied(node->cluster);
	struct log_tail base;
	check->applied = applied > check->applied ? applied : check->applied;
	if (!catalog_active(&check->machine.logs))
		return;
	log_base(look_log(node->cluster), &base);
	const bool lags = check_lags(node->sim), lost = node->rotted && look_logs_lost(node->cluster);
	const bool harmed = schedule_damaged(node) || faulty_disk_fired(node->faulty);
	const bool shows = applied != node->logs_checked && shares_judge(node->sim, SHARE_LOGS_SHOWN, lags || lost);
	const bool archives = base.entry != node->base_checked &&
	                      shares_judge(node->sim, SHARE_ARCHIVED, lags || harmed);
	for (uint32_t id = 0; id < check->log_count && shows; id++)
		check_shown(node, id, applied);
	for (uint32_t id = 0; id < check->log_count && archives; id++)
		check_archived(node, id, base.entry);
	if (shows)
		space_check_shown(node, applied);
	if (lags)
		return;
	node->logs_checked = applied;
	node->base_checked = base.entry;
}

/* Reads do not show known damage in a pack while a segment has the same records. And one that is under way may
 * have begun with a pack that was replaced since. */
bool check_archive_whole(const struct node *node)
{
	const struct log *log = look_log(node->cluster);
	struct log_span span;
	struct log_archive_stat archive;
	struct log_stat stat;
	struct log_tail base;
	log_archive_stat(log, &archive);
	log_stat(log, &stat);
	log_base(log, &base);
	/* A start deletes provisional packs, so the damaged records that these have replaced would be lacking again. */
	if (log_archive_provisional(log) != 0)
		return false;
	/* A segment that is about to be deleted still stands in for a lost pack. */
	if (archive.unreadable > 0 && base.next_offset < stat.first_offset)
		return false;
	for (size_t i = 0; i < node->read_count; i++)
		if (node->reads[i]->pack != NULL)
			return false;
	for (uint32_t id = 0; log_archive_first(log, id, &span); id = span.log + 1)
		if (log_archive_lacks(log, &span))
			return false;
	return true;
}

bool check_reclaimed(const struct node *node)
{
	const struct check *check = &node->sim->check;
	const struct log *kept = look_log(node->cluster);
	struct log_tail base;
	struct log_span span;
	uint64_t alive = 0;
	if (!catalog_active(&check->machine.logs) && look_damaged(node->cluster))
		return true;
	for (uint32_t id = 0; id < check->log_count; id++) {
		const struct check_log *log = &check->logs[id];
		alive += log->stream_size - check_position(log, log->first_offset);
		if (log_archive_first(kept, id, &span) && span.log == id && span.offset < log->first_offset)
			return false;
	}
	log_base(kept, &base);
	/* reference/storage.md: "space is freed in whole segments". Here an entry can be larger than a segment. */
	const uint64_t segment = node->sim->segment_size;
	const uint64_t first = base.entry < check->last ? check->entries[base.entry + 1].size : 0;
	return log_archive_provisional(kept) == 0 &&
	       check->stream_size - base.stream_size <= 2 * alive + 2 * segment + (first > segment ? first : segment);
}

/* Moves a read's offset past the records that it gets. False when it gets none. With `tells` the log notes damage. */
static bool read_on(struct node *node, struct log_read *read, bool tells)
{
	struct log *log = look_log(node->cluster);
	struct log_record record;
	const void *data;
	if (log_read_begin(log, read) != 0)
		return false;
	log_read_run(read, true);
	const bool good = read->status == 0;
	read->status = tells ? read->status : 0;
	read->unreadable = tells && read->unreadable;
	if (log_read_end(log, read) != 0)
		look_tell_failed_read(node->cluster, read);
	for (uint32_t at = 0; good && log_read_next(read, &at, &record, &data);)
		read->offset++;
	return good;
}

bool check_unreadable(struct node *node, struct service_read *found)
{
	const struct check *check = &node->sim->check;
	struct log_read read = {.kind = LOG_READ_RANGE, .viewed = true, .attributes = true, .size = LOG_READ_SIZE_MAX};
	bool good = true;
	waits_leave_loop(node);
	node->waits.checker_reads = true;
	look_drop_unpacked(node->cluster);
	for (uint32_t id = 0; good && catalog_active(&check->machine.logs) && id < check->log_count; id++) {
		const struct service_log shown = look_served(node->cluster, id);
		read.log = id;
		read.offset = shown.first_offset;
		/* No user can read an agenda or receipts, so this stands in for a scrub that would take a day. */
		const bool tells = check_is_internal(&check->logs[id]) && node->sim->schedule.calm &&
		                   node->door.scrub_ms == 0;
		while (good && read.offset < shown.next_offset)
			good = read_on(node, &read, tells);
	}
	*found = (struct service_read){.kind = SERVICE_RANGE, .log = read.log, .offset = read.offset};
	const struct check_log *log = &check->logs[read.log];
	/* Users come to a companion's records only through its owner. */
	if (!good && log->owner != NULL && !check_is_internal(log) && read.offset < log->next_offset)
		*found = (struct service_read){.kind = SERVICE_RANGE,
		                               .log = (uint32_t)(log->owner - check->logs),
		                               .offset = log->records[read.offset].origin,
		                               .kept = true};
	/* Nor can they read a copy that a trim has overtaken, so this stands in for the scrub again. */
	if (found->kept && node->sim->schedule.calm && node->door.scrub_ms == 0) {
		const struct service_log owner = look_served(node->cluster, found->log);
		if (found->offset < service_log_start(&owner))
			read_on(node, &read, true);
	}
	log_read_finish(&read);
	node->waits.checker_reads = false;
	waits_enter_loop(node);
	return !good;
}

/* ---- Answers ---- */

bool check_absence(const struct node *node, uint32_t id, int status)
{
	if (status == -EUCLEAN)
		return node->rotted && look_logs_lost(node->cluster);
	const struct check_log *log = &node->sim->check.logs[id];
	return log->removed != 0 || log->owner != NULL || check_lags(node->sim);
}

static bool is_right(const struct node *node, const struct service_command *command, int status, uint64_t since)
{
	const struct check *check = &node->sim->check;
	const struct check_log *log = &check->logs[command->log];
	if (status == -EIDRM && command->reader != 0 && !check_reader_exists(node->sim, command->reader))
		return true;
	if (status == -EIDRM || status == -EUCLEAN)
		return check_absence(node, command->log, status);
	if (status == 0 && log->owner != NULL)
		return false;
	if (command->kind == SERVICE_COMPACT_NOW)
		return keys_pass_answer_is_right(node, command, status, since);
	if (command->kind == SERVICE_REMOVE_LOG)
		return status == 0 ? log->removed != 0 : status != -ENOTEMPTY || log->next_offset > 0;
	if (command->kind == SERVICE_RAISE)
		return status == 0 ? command->cluster_level >= command->level &&
		                             command->cluster_level <= catalog_level(&check->machine.logs)
		                   : status != -EINVAL;
	if (command->kind == SERVICE_TRIM)
		return status == 0 ? log->era.start >= parts_floor(log, command->offset)
		                   : status != -EINVAL && (status != -EPERM ||
		                                           excuses_rule_since(node, command->log, EXCUSES_COMPACT,
		                                                              check_seen_us(node->sim, since)));
	if (command->kind != SERVICE_CREATE_LOG && command->kind != SERVICE_FIND_LOG)
		return true;
	if (status != 0 && status != -EEXIST)
		return status != -ENOENT || !is_taken(check, command->name, since);
	if (command->value >= check->log_count)
		return false;
	log = &check->logs[command->value];
	if (command->kind == SERVICE_CREATE_LOG && status == 0 && log->created <= since)
		return false;
	/* A cluster of one with damaged metadata "may still show a log that was removed" (storage.md). */
	const bool misses_removal = command->kind == SERVICE_FIND_LOG && node->rotted &&
	                            look_logs_lost(node->cluster) &&
	                            machine_is_only_voter(&check->machine.members, node->id);
	return strcmp(log->name, command->name) == 0 && (outlives(log, since) || misses_removal);
}

void check_logs_answer(struct node *node, const struct service_command *command, int status, uint64_t since)
{
	check_member(node);
	if (shares_judge(node->sim, SHARE_COMMAND, check_lags(node->sim)) && !is_right(node, command, status, since))
		world_break(&node->sim->world,
		            "%s answers command %d for log %u with %d and %" PRIu64 ", without reason", node->name,
		            (int)command->kind, command->log, status, command->value);
}

/* ---- A record's bytes and attributes, which follow from its append's number ---- */

void check_fill(const struct check_append *append, uint32_t i, unsigned char *data)
{
	struct dice dice;
	const uint32_t magic = CHECK_MAGIC;
	memcpy(data, &magic, sizeof magic);
	memcpy(data + 4, &i, sizeof i);
	memcpy(data + 8, &append->number, sizeof append->number);
	dice_init(&dice, append->number * CHECK_COUNT_MAX + i);
	const uint32_t size = append->sizes[i] - 16;
	/* Whole stretches of appends stay random, so that some blocks do not shrink. */
	const bool shrinks = features_on(append->sim, FEATURE_COMPRESSION) && append->number / 64 % 4 != 0;
	const uint32_t random = shrinks ? size / 8 : size;
	dice_fill(&dice, data + 16, random);
	memset(data + 16 + random, 'x', size - random);
	if (check_has_newline(append, i))
		data[append->sizes[i] - 1] = '\n';
}

const unsigned char *check_bytes(const struct check *check, const struct check_record *record)
{
	if (record->bytes != NULL)
		return record->bytes;
	check_fill(check->appends[record->append], record->i, check->bytes);
	return check->bytes;
}

bool check_has_newline(const struct check_append *append, uint32_t i)
{
	return append->attributed && (append->number + i) % 4 == 1 && append->sizes[i] > CHECK_RECORD_SIZE_MIN;
}

struct service_bytes check_attributes(const struct check_append *append, uint32_t i,
                                      unsigned char code[CHECK_ATTRIBUTES_SIZE_MAX])
{
	static const char value[200];
	const uint64_t number = append->number + i;
	struct service_attributes attributes;
	unsigned char name[KEYS_NAME_SIZE_MAX];
	char due[SERVICE_DUE_SIZE];
	if (!append->attributed || (number % 4 == 0 && append->key_count == 0 && times_due(append, i).ns == 0))
		return (struct service_bytes){0};
	service_attributes_init(&attributes);
	if (append->key_count > 0)
		attributes.key = keys_name(2 + 2 * (unsigned)(number * number % 101 % append->key_count), name);
	attributes.newline = check_has_newline(append, i);
	attributes.time_ns = append->number * CHECK_COUNT_MAX + i + 1;
	if (!times_add_header(append, i, &attributes, due) && number % 4 == 2)
		service_attributes_add(&attributes, (struct service_bytes){&number, sizeof number},
		                       (struct service_bytes){value, number % sizeof value});
	service_attributes_encode(&attributes, code);
	return (struct service_bytes){code, (uint32_t)service_attributes_size(&attributes)};
}
