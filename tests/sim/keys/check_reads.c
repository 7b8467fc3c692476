/* A read by key gives the state at some moment since its call; without `fresh`, since what its member had applied then.
 * A read with `kept` gives true records in their order, and leaves out only what compaction may drop. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "tests/sim/look.h"
#include "tests/sim/sim.h"

/* data is NULL if the read gives no value. */
static bool is_true(const struct check_log *log, const struct service_record *given, const void *data)
{
	if (given->offset >= log->next_offset)
		return false;
	const struct check_record *record = &log->records[given->offset];
	const bool newline = service_attributes_newline(record->attributes);
	if (given->time_ns != record->time_ns || given->size + newline != record->size)
		return false;
	return data == NULL || (given->newline == newline && keys_same(given->attributes, record->attributes) &&
	                        memcmp(data, record->bytes, record->size) == 0);
}

/* ---- By key ---- */

/* A trim may come at any moment of the read. */
static bool may_have(const struct keys_read *asked, const struct check_log *log, unsigned key, uint64_t version)
{
	const uint64_t start = version == SERVICE_VERSION_NONE ? log->era.start : keys_era(log, asked->since).start;
	return keys_version(log, key, start, asked->read.as_of) == version;
}

static bool is_value(const struct keys_read *asked, const struct check_log *log)
{
	const struct service_read *read = &asked->read;
	const void *data = read->kind == SERVICE_KEY_STAT ? NULL : read->data != NULL ? read->data : "";
	return may_have(asked, log, asked->key, read->record.offset) && is_true(log, &read->record, data) &&
	       (data == NULL || read->data_size == read->record.size);
}

/* The key after this one in the order of memcmp; 0 after the last. */
static unsigned key_after(unsigned key)
{
	if (2 * key < CHECK_KEYS_MAX)
		return MAX(2 * key, 1);
	while (key % 2 == 1)
		key /= 2;
	return key == 0 ? 0 : key + 1;
}

static bool has_prefix(unsigned key, unsigned prefix)
{
	while (key > prefix)
		key /= 2;
	return key == prefix;
}

static bool is_listing(const struct keys_read *asked, const struct check_log *log)
{
	const struct service_read *read = &asked->read;
	unsigned char name[KEYS_NAME_SIZE_MAX];
	struct service_key row;
	uint32_t position = 0;
	uint64_t least = 0, most = 0;
	bool has_row = service_keys_next(read, &position, &row);
	if (read->more && !has_row)
		return false;
	for (unsigned key = key_after(asked->key); key != 0 && (has_row || !read->more); key = key_after(key)) {
		if (!has_prefix(key, asked->prefix))
			continue;
		if (!has_row || !keys_same(row.name, keys_name(key, name))) {
			if (!may_have(asked, log, key, SERVICE_VERSION_NONE))
				return false;
			continue;
		}
		const struct service_record record = {.offset = row.version, .time_ns = row.time_ns, .size = row.size};
		if (!may_have(asked, log, key, row.version) || !is_true(log, &record, NULL))
			return false;
		has_row = service_keys_next(read, &position, &row);
	}
	for (unsigned key = 1; key < CHECK_KEYS_MAX; key++) {
		least += !may_have(asked, log, key, SERVICE_VERSION_NONE);
		most += keys_version(log, key, keys_era(log, asked->since).start, read->as_of) != SERVICE_VERSION_NONE;
	}
	return !has_row && read->key_count >= least && read->key_count <= most;
}

static bool is_state(const struct keys_read *asked, const struct check_log *log, int status)
{
	const struct service_read *read = &asked->read;
	if (read->as_of < check_end_at(log, asked->since) || read->as_of > log->next_offset)
		return false;
	if (read->kind == SERVICE_KEYS)
		return status == 0 && is_listing(asked, log);
	return status == 0 ? is_value(asked, log) : may_have(asked, log, asked->key, SERVICE_VERSION_NONE);
}

/* ---- With `kept` ---- */

/* Records below it are trimmed at the member. Damage may have hidden any trim from it. */
static uint64_t known_start(const struct keys_read *asked, const struct check_log *log)
{
	return look_logs_lost(asked->node->cluster) ? 0 : keys_era(log, asked->since).start;
}

static bool is_range(const struct keys_read *asked, const struct check_log *log)
{
	struct sim *sim = asked->node->sim;
	struct service_record record;
	const void *data;
	uint64_t next = asked->read.offset;
	for (uint32_t at = 0; service_read_next(&asked->read, &at, &record, &data); next++) {
		if (record.offset < next || !is_true(log, &record, data))
			return false;
		sim->counts.events[SIM_GAP_READ] += record.offset > next;
		for (; next < record.offset; next++)
			if (!keys_may_lack(sim, log, next))
				return false;
	}
	return next > asked->read.offset && asked->read.offset >= known_start(asked, log);
}

/* Whether a clock that was set back has put a record before that time behind one that is not. */
static bool goes_back(const struct check_log *log, uint64_t start, uint64_t time_ns)
{
	for (uint64_t at = start + 1; at < log->next_offset; at++)
		if (log->records[at - 1].time_ns >= time_ns && log->records[at].time_ns < time_ns)
			return true;
	return false;
}

static bool is_found_by_time(const struct keys_read *asked, const struct check_log *log)
{
	const uint64_t found = asked->read.record.offset, time_ns = asked->read.time_ns;
	if (found > log->next_offset || found < known_start(asked, log))
		return false;
	const bool unsorted = goes_back(log, known_start(asked, log), time_ns);
	shares_judge(asked->node->sim, SHARE_SEEK, unsorted);
	if (unsorted)
		return true;
	for (uint64_t at = log->era.start; at < found; at++)
		if (log->records[at].time_ns >= time_ns && !keys_may_lack(asked->node->sim, log, at))
			return false;
	return found >= check_end_at(log, asked->since) || log->records[found].time_ns >= time_ns;
}

/* ---- Answers ---- */

static bool is_right(const struct keys_read *asked, const struct check_log *log, int status)
{
	const struct service_read *read = &asked->read;
	const struct node *node = asked->node;
	switch (status) {
	case 0:
		if (read->kept)
			return read->kind == SERVICE_RANGE ? is_range(asked, log) : is_found_by_time(asked, log);
		return is_state(asked, log, status);
	case -ENOENT:
		/* guide/guarantees.md: a member "whose damage hides where a log ends, goes on serving what it has". */
		if (read->kept)
			return read->kind == SERVICE_RANGE &&
			       (read->offset >= check_end_at(log, asked->since) ||
			        (!read->fresh && schedule_damaged(node) && look_logs_lost(node->cluster)));
		return is_state(asked, log, status);
	case -ESTALE:
		return read->kind == SERVICE_RANGE && read->offset < log->era.start;
	case -EMEDIUMTYPE:
		return !read->kept && keys_was_off(log, asked->since);
	case -EIDRM:
	case -EUCLEAN:
		return check_absence(node, read->log, status);
	case -EIO:
		return excuses_unreadable(node);
	default:
		return status == -ETIMEDOUT || status == -ESHUTDOWN || status == -EHOSTUNREACH;
	}
}

void keys_check_read(const struct keys_read *asked, int status)
{
	const struct service_read *read = &asked->read;
	struct node *node = asked->node;
	struct sim *sim = node->sim;
	const struct check_log *log = &sim->check.logs[read->log];
	sim->counts.reads++;
	check_member(node);
	world_mix(&sim->world, (uint64_t)status);
	shares_judge(sim, SHARE_READ_ERROR, excuses_unreadable(node));
	if (shares_judge(sim, SHARE_KEY_READ, check_lags(sim)) && !is_right(asked, log, status))
		world_break(&sim->world,
		            "%s answers a %s read (kind %d) of log %u, key %u, offset %" PRIu64
		            " with %d: record %" PRIu64 ", as of %" PRIu64 "; it began at entry %" PRIu64,
		            node->name, read->fresh ? "fresh" : "stale", (int)read->kind, read->log, asked->key,
		            read->offset, status, read->record.offset, read->as_of, asked->since);
	sim->counts.events[SIM_KEPT_VALUE] += status == 0 && read->kind == SERVICE_KEY &&
	                                      read->record.offset < keys_era(log, asked->since).first_offset;
}
