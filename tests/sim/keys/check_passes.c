/* Passes by the checker's own account. After each of their entries, so also wherever one is interrupted, no current
 * value and no record without a key is lost, and no removed key has come back. A pass spares readers and recent
 * history. */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "cluster/keys/pass.h"
#include "cluster/keys/plan.h"
#include "cluster/machine/control.h"
#include "tests/sim/sim.h"

#define MS_NS UINT64_C(1000000)

static uint32_t id_of(const struct sim *sim, const struct check_log *log)
{
	return (uint32_t)(log - sim->check.logs);
}

static bool is_alive(const struct check_log *log, uint64_t offset)
{
	return offset >= log->first_offset || (offset >= log->era.start && log->records[offset].copies > 0);
}

static bool has_older_alive(const struct check_log *log, uint64_t offset)
{
	do
		offset = log->records[offset].previous;
	while (offset != KEYS_NO_RECORD && !is_alive(log, offset));
	return offset != KEYS_NO_RECORD;
}

/* Whether a copy of a tombstone says that it has been alone for long enough. */
static bool is_due(const struct sim *sim, const struct check_record *copy, uint64_t time_ns)
{
	struct service_bytes attributes = copy->attributes;
	struct kept_origin origin;
	return kept_decode(&attributes, &origin) && origin.alone_s != 0 &&
	       (excuses_set_back(sim, copy->entry) || time_ns / MS_NS / 1000 > origin.alone_s + PASS_TOMBSTONE_S);
}

/* A read of a pass's new part misses a tombstone that the pass has left out, while the old part still has it. */
static bool is_left_out(const struct sim *sim, const struct check_log *log, uint64_t offset)
{
	const struct check_log *companion = log->companion;
	const struct check_record *last = &companion->records[companion->next_offset - 1];
	for (uint64_t at = companion->first_offset; last->origin > offset && at < companion->next_offset; at++)
		if (companion->records[at].origin == offset && is_due(sim, &companion->records[at], last->time_ns))
			return !has_older_alive(log, offset);
	return false;
}

bool keys_may_lack(const struct sim *sim, const struct check_log *log, uint64_t offset)
{
	const struct check_record *record = &log->records[offset];
	if (offset >= log->first_offset || record->key == 0)
		return offset < log->era.start;
	return offset < log->era.start || log->key_ends[record->key] != offset + 1 ||
	       (record->null && (!is_alive(log, offset) || is_left_out(sim, log, offset)));
}

/* ---- Copies ---- */

/* Whether the pass has taken an older record of the key from the log, too. Then it has missed this one in its scan. */
static bool has_copied_older(const struct check_log *log, const struct check_record *original)
{
	const struct check_log *companion = log->companion;
	for (uint64_t older = original->previous; original->key != 0 && older != KEYS_NO_RECORD;
	     older = log->records[older].previous) {
		uint64_t first_copy = 0;
		if (log->records[older].copies == 0)
			continue;
		while (companion->records[first_copy].origin != older)
			first_copy++;
		return first_copy >= companion->turn;
	}
	return false;
}

void keys_take_copy(struct sim *sim, struct check_log *companion)
{
	struct check_record *copy = &companion->records[companion->next_offset - 1];
	struct check_log *log = companion->owner;
	struct service_bytes attributes = copy->attributes;
	struct kept_origin origin;
	struct check_record *original = NULL;
	if (kept_decode(&attributes, &origin) && origin.offset < log->next_offset)
		original = &log->records[origin.offset];
	if (original == NULL || origin.time_ns != original->time_ns || !keys_same(attributes, original->attributes) ||
	    !keys_same((struct service_bytes){copy->bytes, copy->size},
	               (struct service_bytes){original->bytes, original->size})) {
		world_break(&sim->world, "the companion of log %u gets a record that is no true copy", id_of(sim, log));
		return;
	}
	world_trace(&sim->world, "  record %" PRIu64 " of log %u is copied to %" PRIu64, origin.offset, id_of(sim, log),
	            companion->next_offset - 1);
	if (origin.offset >= log->era.start && !is_alive(log, origin.offset))
		world_break(&sim->world, "record %" PRIu64 " of log %u is copied after it has gone", origin.offset,
		            id_of(sim, log));
	sim->counts.events[SIM_RECOPIED] += origin.offset < log->first_offset;
	if (companion->next_offset - 1 > companion->turn && copy[-1].origin >= origin.offset)
		world_break(&sim->world, "record %" PRIu64 " of log %u is copied out of order", origin.offset,
		            id_of(sim, log));
	if (has_copied_older(log, original))
		world_break(&sim->world, "a pass copies record %" PRIu64 " of log %u, and one that it replaces",
		            origin.offset, id_of(sim, log));
	if (world_chance(&sim->world, sim->keys.blows))
		schedule_blow(sim, 3 * (uint64_t)WORLD_MS);
	copy->origin = origin.offset;
	original->copies++;
}

/* ---- What a step may drop ---- */

/* The record has just gone. */
static void check_dropped(struct sim *sim, const struct check_log *log, uint64_t offset, bool due)
{
	const struct check_record *record = &log->records[offset];
	const char *fault = NULL;
	if (offset < log->era.start || is_alive(log, offset) ||
	    (record->key != 0 && log->key_ends[record->key] != offset + 1))
		return;
	if (!record->null || record->key == 0)
		fault = record->key == 0 ? "has no key" : "is a current value";
	else if (has_older_alive(log, offset))
		fault = "hides an older value";
	else if (!due)
		fault = "is a new tombstone";
	if (fault != NULL)
		world_break(&sim->world, "a pass drops record %" PRIu64 " of log %u, which %s", offset, id_of(sim, log),
		            fault);
	sim->counts.events[SIM_FORGOTTEN]++;
}

static void take_companion_step(struct sim *sim, struct check_log *companion, uint64_t offset, uint64_t time_ns)
{
	const uint64_t first = companion->first_offset;
	companion->first_offset = MAX(first, offset);
	for (uint64_t at = first; at < offset; at++)
		companion->owner->records[companion->records[at].origin].copies--;
	for (uint64_t at = first; at < offset; at++) {
		const struct check_record *copy = &companion->records[at];
		if (companion->owner->records[copy->origin].null)
			shares_judge(sim, SHARE_TOMBSTONE, excuses_set_back(sim, copy->entry));
		check_dropped(sim, companion->owner, copy->origin, is_due(sim, copy, time_ns));
	}
}

/* Only a user or a retention lets a pass take recent history, unless room is short. */
static void check_self_begun(struct sim *sim, const struct check_log *log, uint64_t cut, uint64_t time_ns)
{
	const uint32_t id = id_of(sim, log);
	if (cut <= log->pass_asked || (log->stream_size - check_position(log, cut) >= log->least_kept &&
	                               excuses_urged(sim, log, EXCUSES_RETAINS)))
		return;
	sim->counts.events[SIM_SELF_BEGUN]++;
	const struct check_record *last = &log->records[cut - 1];
	/* While times stood still, it got that of a clock that had been ahead, which says nothing about its age. */
	const bool is_from_future = last->time_ns > time_ns && excuses_mistimed(sim, last->entry);
	const bool excused = is_from_future || excuses_set_back(sim, last->entry) ||
	                     excuses_urged(sim, log, EXCUSES_FILLING);
	if (!excuses_urged(sim, log, EXCUSES_NEAR_CAP) && shares_judge(sim, SHARE_PASS_HISTORY, excused) &&
	    last->time_ns + PLAN_HISTORY_MS * MS_NS > time_ns)
		world_break(&sim->world, "a pass takes the history of log %u too early", id);
}

static void take_log_step(struct sim *sim, struct check_log *log, uint64_t cut, uint64_t time_ns)
{
	const uint32_t id = id_of(sim, log);
	const uint64_t first = log->first_offset;
	if (cut <= first)
		return;
	if (!log->era.compact || cut >= log->next_offset || cut > check_kept(sim, id))
		world_break(&sim->world, "a pass cuts log %u at %" PRIu64 ": past its flag, its last record or keep",
		            id, cut);
	check_self_begun(sim, log, cut, time_ns);
	check_skipped(sim, id, cut, true);
	log->first_offset = cut;
	keys_new_era(sim, log);
	check_places_follow(sim, id, cut, true);
	for (uint64_t at = first; at < cut; at++)
		check_dropped(sim, log, at, false);
	if (cut + 1 == log->next_offset && log->records[cut].key != 0 && !log->whole_parts_asked &&
	    has_older_alive(log, cut))
		world_break(&sim->world, "a pass of log %u keeps a value that the last record has replaced", id);
	sim->counts.events[SIM_COMPACTED]++;
}

/* ---- Commands ---- */

static void take_companion(struct sim *sim, const struct control *control)
{
	struct check *check = &sim->check;
	struct check_log *log = &check->logs[control->log];
	if (control->companion != check->log_count || check->log_count == CHECK_LOGS_MAX || log->companion != NULL) {
		world_break(&sim->world, "log %u gets a second companion, or one with a wrong id", control->log);
		return;
	}
	log->companion = &check->logs[check->log_count++];
	log->companion->owner = log;
	log->companion->created = check->last;
}

static void take_pass(struct sim *sim, const struct control *control, uint64_t time_ns)
{
	struct check_log *log = &sim->check.logs[control->log];
	if (control->offset > log->next_offset || control->position != check_position(log, control->offset))
		world_break(&sim->world, "a pass has log %u begin at a wrong place", control->log);
	else if (log->owner != NULL)
		take_companion_step(sim, log, control->offset, time_ns);
	else
		take_log_step(sim, log, control->offset, time_ns);
	struct check_log *companion = log->companion != NULL ? log->companion : log;
	companion->turn = control->turn;
	companion->stepped = companion->next_offset;
}

static void take_flag(struct sim *sim, const struct control *control)
{
	struct check_log *log = &sim->check.logs[control->log];
	const bool spared = log->era.compact && !log->expire_keys && log->era.start < log->next_offset;
	if (control->flag == service_command_row(SERVICE_EXPIRE_KEYS)->bit)
		log->expire_keys = control->on;
	else if (control->flag == service_command_row(SERVICE_COMPACT)->bit)
		log->era.compact = control->on;
	if (spared && !log->era.compact && (log->retain_bytes != 0 || log->retain_ns != 0))
		world_break(&sim->world, "turning compact off leaves the keys of log %u to its retention",
		            control->log);
	keys_new_era(sim, log);
}

bool keys_take_control(struct sim *sim, const struct control *control, uint64_t time_ns)
{
	if (control->type == CONTROL_COMPANION)
		take_companion(sim, control);
	else if (control->type == CONTROL_PASS)
		take_pass(sim, control, time_ns);
	else if (control->type == CONTROL_LOG_FLAG)
		take_flag(sim, control);
	else
		return false;
	return true;
}

void keys_take_trim(struct sim *sim, struct check_log *log, uint64_t offset)
{
	if (offset <= log->era.start)
		return;
	if (log->owner != NULL || (log->era.compact && !log->expire_keys))
		world_break(&sim->world, "log %u is trimmed to %" PRIu64 ", and was to keep its current values",
		            id_of(sim, log), offset);
	sim->counts.events[SIM_KEY_EXPIRED] += offset < log->first_offset;
	log->era.start = offset;
	keys_new_era(sim, log);
}

void keys_take_removal(struct sim *sim, struct check_log *log)
{
	if (log->era.start < log->next_offset)
		world_break(&sim->world, "log %u is removed with kept records", id_of(sim, log));
	if (log->companion == NULL)
		return;
	log->companion->first_offset = log->companion->next_offset;
	log->companion->removed = sim->check.last;
}

/* ---- Members ---- */

bool keys_pass_answer_is_right(const struct node *node, const struct service_command *command, int status,
                               uint64_t since)
{
	const struct sim *sim = node->sim;
	const struct check_log *log = &sim->check.logs[command->log];
	if (status == -EMEDIUMTYPE)
		return keys_was_off(log, since);
	/* The error of a pass stands until the next try is over. */
	if (status == -ENOSPC)
		return excuses_short_since(sim, check_seen_us(sim, since)) ||
		       excuses_urged_since(sim, log, EXCUSES_FILLING, since);
	return status != 0 || command->cut <= MAX(command->offset, log->first_offset);
}

bool keys_shown(const struct check *check, const struct service_log *shown)
{
	const struct check_log *log = &check->logs[shown->id], *companion = log->companion;
	const uint64_t compacted = log->first_offset - log->era.start;
	const uint64_t copies = companion != NULL ? companion->next_offset - companion->first_offset : 0;
	/* The copies of an interrupted step still have their originals, and need not count yet. */
	const uint64_t extra = companion != NULL && compacted > 0 ? companion->next_offset - companion->stepped : 0;
	/* Once nothing is compacted any more, the copies go. */
	return shown->compacted == compacted && shown->expire_keys == log->expire_keys && shown->kept_count <= copies &&
	       shown->kept_count + extra >= copies;
}
