/* Changes of keys are linearizable. One that is committed had its condition hold at its offset, and happens once. A
 * refusal was true at some moment between the call and the answer.
 *
 * A tombstone does not say who sent it, and a renamed value does not either. So the checker asks which calls can
 * *explain* a record, and in the end looks for a matching of records and calls. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

/* How a condition is refused if a key has this version; 0 if it holds. */
static int refusal(uint64_t wanted, uint64_t found)
{
	if (wanted == SERVICE_VERSION_SOME)
		return found == SERVICE_VERSION_NONE ? -ENOENT : 0;
	return wanted == SERVICE_VERSION_ANY || wanted == found ? 0 : -EEXIST;
}

static int source_refusal(const struct service_key_change *change, uint64_t found)
{
	const bool lacks = change->action == SERVICE_KEY_RENAME && found == SERVICE_VERSION_NONE;
	return lacks ? -ENOENT : refusal(change->version, found);
}

/* ---- Effects ---- */

static struct service_bytes value_at(const struct check_log *log, uint64_t version)
{
	if (version == SERVICE_VERSION_NONE)
		return (struct service_bytes){0};
	const struct check_record *record = &log->records[version];
	return (struct service_bytes){record->bytes, record->size - service_attributes_newline(record->attributes)};
}

static bool is_joined(struct service_bytes whole, struct service_bytes head, struct service_bytes tail)
{
	const unsigned char *bytes = whole.data;
	return whole.size == head.size + tail.size && keys_same((struct service_bytes){bytes, head.size}, head) &&
	       keys_same((struct service_bytes){bytes + head.size, tail.size}, tail);
}

/* Whether the call's conditions hold at the offset, and give its record, if the log is trimmed to `start`. */
static bool gives(const struct keys_change *call, const struct check_log *log, uint64_t offset, uint64_t start)
{
	const struct service_key_change *change = &call->change;
	const struct check_record *record = &log->records[offset];
	const bool renames = change->action == SERVICE_KEY_RENAME;
	const uint64_t old = keys_version(log, call->key, start, offset);
	if (source_refusal(change, old) != 0)
		return false;
	if (!renames)
		return is_joined(value_at(log, offset),
		                 value_at(log, change->action == SERVICE_KEY_APPEND ? old : SERVICE_VERSION_NONE),
		                 change->value);
	const struct check_record *next = record + 1;
	return offset + 1 < log->next_offset && next->entry == record->entry && next->changed && next->null &&
	       next->key == call->key && keys_same(value_at(log, offset), value_at(log, old)) &&
	       refusal(change->to_version, keys_version(log, call->to, start, offset)) == 0;
}

/* A trim that commits during the call may count as after the change, as service/keys.h says. */
static bool explains(const struct keys_change *call, const struct check_log *log, uint64_t offset)
{
	const struct service_key_change *change = &call->change;
	const struct check_record *record = &log->records[offset];
	if (&call->node->sim->check.logs[change->log] != log ||
	    record->key != (change->action == SERVICE_KEY_RENAME ? call->to : call->key) ||
	    record->null != (change->action == SERVICE_KEY_REMOVE) || record->entry <= call->since)
		return false;
	for (size_t i = log->era_count; i-- > 0 && log->eras[i].entry > call->since;)
		if (log->eras[i].entry < record->entry && gives(call, log, offset, log->eras[i].start))
			return true;
	return gives(call, log, offset, keys_era(log, call->since).start);
}

static bool is_open(const struct keys_change *call)
{
	return call->fate == CHECK_PENDING || call->fate == CHECK_UNKNOWN;
}

/* Whether a call without an answer explains the record; with `renames` only such a call counts. */
static bool is_explained(const struct keys_life *keys, const struct check_log *log, uint64_t offset, bool renames)
{
	for (size_t i = keys->change_count; i-- > 0;) {
		const struct keys_change *call = keys->changes[i];
		if (is_open(call) && (!renames || call->change.action == SERVICE_KEY_RENAME) &&
		    explains(call, log, offset))
			return true;
	}
	return false;
}

void keys_check_changes(struct sim *sim)
{
	for (uint32_t id = 0; sim->keys.count > 0 && id < sim->check.log_count; id++) {
		struct check_log *log = &sim->check.logs[id];
		for (uint64_t at = check_end_at(log, sim->check.last - 1); at < log->next_offset; at++) {
			if (!log->records[at].changed)
				continue;
			if (sim->locker_count > 0 && log->records[at].key == LOCKERS_COUNTER)
				lockers_check_count(sim, log, at);
			if (is_explained(&sim->keys, log, at, true))
				log->records[++at].claimed = true;
			else if (!is_explained(&sim->keys, log, at, false))
				world_break(&sim->world,
				            "record %" PRIu64
				            " of log %u changes key %u, and no call's condition holds there",
				            at, id, log->records[at].key);
		}
	}
}

/* Finds a call for the record, if need be by finding another one for an earlier record. */
static bool match(struct keys_life *keys, const struct check_log *log, uint64_t offset) // NOLINT(misc-no-recursion)
{
	for (size_t i = 0; i < keys->change_count; i++) {
		struct keys_change *call = keys->changes[i];
		if (!is_open(call) || call->visit == keys->visits || !explains(call, log, offset))
			continue;
		call->visit = keys->visits;
		if (call->match == KEYS_NO_RECORD || match(keys, log, call->match)) {
			call->match = offset;
			return true;
		}
	}
	return false;
}

void keys_check_finally(struct sim *sim)
{
	struct keys_life *keys = &sim->keys;
	for (size_t i = 0; i < keys->change_count; i++)
		keys->changes[i]->match = KEYS_NO_RECORD;
	for (uint32_t id = 0; keys->count > 0 && id < sim->check.log_count; id++) {
		const struct check_log *log = &sim->check.logs[id];
		for (uint64_t at = 0; at < log->next_offset; at++) {
			keys->visits++;
			if (log->records[at].changed && !log->records[at].claimed && !match(keys, log, at))
				world_break(&sim->world,
				            "record %" PRIu64
				            " of log %u is of a change that was refused, or happened twice",
				            at, id);
		}
	}
}

/* ---- Answers ---- */

static bool claim(struct keys_change *call, struct check_log *log)
{
	const uint64_t offset = call->change.offset;
	if (offset >= log->next_offset || !log->records[offset].changed || log->records[offset].owned ||
	    !explains(call, log, offset))
		return false;
	log->records[offset].claimed = log->records[offset].owned = true;
	return true;
}

static bool is_refused_at(const struct keys_change *call, const struct check_log *log, uint64_t entry, int status)
{
	const struct service_key_change *change = &call->change;
	const struct check_era era = keys_era(log, entry);
	const uint64_t end = check_end_at(log, entry);
	const uint64_t source = keys_version(log, call->key, era.start, end);
	const uint64_t target = keys_version(log, call->to, era.start, end);
	if (status == -EMEDIUMTYPE)
		return !era.compact && service_key_change_reads(change);
	if (source_refusal(change, source) == status && (status == -ENOENT || change->offset == source))
		return true;
	return change->action == SERVICE_KEY_RENAME && refusal(change->to_version, target) == status &&
	       (status == -ENOENT || change->offset == target);
}

static bool well_refused(const struct keys_change *call, const struct check_log *log, int status)
{
	const struct node *node = call->node;
	const uint32_t id = call->change.log;
	switch (status) {
	case -EEXIST:
	case -ENOENT:
	case -EMEDIUMTYPE:
		for (uint64_t entry = call->since; entry <= node->sim->check.last; entry++)
			if (is_refused_at(call, log, entry, status))
				return true;
		return check_lags(node->sim);
	case -EIDRM:
	case -EUCLEAN:
		return check_absence(node, call->change.log, status);
	case -EIO:
		return excuses_unreadable(node);
	case -EDQUOT:
		/* Only a compacted log takes a removal at its cap, and damage may hide that setting until its repair.
		 * guide/guarantees.md: such a member "goes on serving what it has". */
		return space_may_refuse(node, id, call->sent_us) &&
		       (call->change.action != SERVICE_KEY_REMOVE || keys_was_off(log, look_applied(node->cluster)) ||
		        keys_was_off(log, call->since) || (schedule_damaged(node) && look_logs_lost(node->cluster)));
	case -ERANGE: /* the new record has kept the old one's due time, which an age would overtake */
		return (call->change.action == SERVICE_KEY_APPEND || call->change.action == SERVICE_KEY_RENAME) &&
		       features_on(node->sim, FEATURE_DUE) && excuses_rule_since(node, id, EXCUSES_AGE, call->sent_us);
	case -ENOLCK:
		return call->change.lock != 0 &&
		       (!node->sim->schedule.mild || !lockers_are_sure(node->sim, call->change.lock));
	case -ENOSPC:
		return excuses_short_since(node->sim, call->sent_us);
	case -EPROTONOSUPPORT:
		return (keys_era(log, call->since).entry == 0 || !node->sim->schedule.mild) &&
		       excuses_below_since(node, SERVICE_LEVEL_MAX, call->sent_us);
	default:
		return status == -EHOSTUNREACH || status == -ESHUTDOWN || status == -EAGAIN;
	}
}

void keys_check_answer(struct keys_change *call, int status)
{
	struct node *node = call->node;
	struct sim *sim = node->sim;
	const struct service_key_change *change = &call->change;
	struct check_log *log = &sim->check.logs[change->log];
	call->fate = CHECK_UNKNOWN;
	if (node_mute(node))
		return;
	check_member(node);
	world_trace(&sim->world, "%s answers change %d of key %u in log %u with %d, %" PRId64, node->name,
	            (int)change->action, call->key, change->log, status, (int64_t)change->offset);
	world_mix(&sim->world, (uint64_t)status);
	shares_judge(sim, SHARE_NO_SPACE, excuses_short_since(sim, call->sent_us));
	if (status == -ETIMEDOUT || status == -ECONNABORTED ||
	    (!shares_judge(sim, SHARE_KEY_CHANGE, check_lags(sim)) && status == 0))
		return;
	call->fate = status == 0 ? CHECK_DONE : CHECK_REFUSED;
	if (!(status == 0 ? claim(call, log) : well_refused(call, log, status)))
		world_break(&sim->world,
		            "%s answers change %d of key %u in log %u with %d and %" PRId64 ", without reason",
		            node->name, (int)change->action, call->key, change->log, status, (int64_t)change->offset);
	sim->counts.events[SIM_SWAPPED] += status == 0 && change->version < SERVICE_VERSION_SOME;
	sim->counts.events[SIM_RENAMED] += status == 0 && change->action == SERVICE_KEY_RENAME;
	sim->counts.events[SIM_LOCK_FENCED] += status == -ENOLCK;
	sim->counts.events[SIM_CONFLICT] += status == -EEXIST;
}
