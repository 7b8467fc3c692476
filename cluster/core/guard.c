/* Checks appends that are conditional on a key not having changed (service_target.by_key).
 *
 * The leader cannot use the index of keys, since uncommitted entries count too. It uses a fixed hash table instead, in
 * which a key's slot has the end of the last record with that key. A collision at worst causes a needless refusal,
 * after which the caller reads the key again.
 *
 * Each log has a *floor*, below which the table knows nothing of its records. A log's keys are tracked only from its
 * first conditional append on. The floor rises when a record bypasses the table, or another log takes over a slot. So
 * nothing is replicated, and logs without conditions cost nothing. */
#include "cluster/state.h"

#include "log/crc.h"

#include <sys/param.h>

#ifndef CLOG_SIMULATED
#define GUARD_SLOTS 65536U
#else /* Few slots, so that keys collide in simulations (mutant.h). */
#define GUARD_SLOTS 8U
#endif

struct guard_slot {
	uint32_t log;
	uint64_t end; /* the record's offset plus 1 */
};

static struct guard_slot *slot_of(const struct cluster *cluster, uint32_t log, struct service_bytes key)
{
	return &cluster->guard.slots[crc32c_more(log, key.data, key.size) % GUARD_SLOTS];
}

static struct service_bytes next_key(struct log_bytes *notes)
{
	const struct log_bytes attributes = log_notes_next(notes);
	bool null;
	return service_attributes_key((struct service_bytes){attributes.data, attributes.size}, &null);
}

/* Whether the table currently tracks this log's keys. Rows store the epoch plus 1, so a zeroed row never matches. */
static bool is_noted(const struct cluster *cluster, const struct catalog_row *row)
{
	return row != NULL && row->guard.epoch == cluster->guard.epoch + 1;
}

/* Restarts the tracking of a log's keys at next_offset, its end, unless the table has seen all records up to there. */
static void catch_up(const struct cluster *cluster, struct catalog_row *row, uint64_t next_offset)
{
	if (!is_noted(cluster, row) || row->guard.end != next_offset)
		row->guard = (struct catalog_guard){cluster->guard.epoch + 1,
		                                    MUTANT(GUARD_STARTS_EMPTY) ? 0 : next_offset, next_offset};
}

bool guard_objects_to_key(struct cluster *cluster, uint32_t log, struct service_bytes key, uint64_t expected)
{
	struct catalog_row *const row = catalog_row(&cluster->machine.logs, log);
	if (cluster->guard.slots == NULL)
		cluster->guard.slots = calloc(GUARD_SLOTS, sizeof(struct guard_slot));
	if (row == NULL || cluster->guard.slots == NULL)
		return true;
	catch_up(cluster, row, row->log.next_offset);
	const struct guard_slot *const slot = key.data != NULL ? slot_of(cluster, log, key) : NULL;
	const uint64_t end = MAX(row->guard.floor, slot != NULL && slot->log == log ? slot->end : 0);
	/* A slot may point past the log's end, if its record never became an entry. */
	return MIN(end, row->log.next_offset) > expected;
}

bool guard_objects(struct cluster *cluster, const struct batch *batch)
{
	const uint32_t log = batch->runs[0].log;
	bool objects = guard_objects_to_key(cluster, log, (struct service_bytes){0}, batch->expected);
	for (struct log_bytes notes = log_frame_notes(batch->frame); !objects && notes.size > 0;)
		objects = guard_objects_to_key(cluster, log, next_key(&notes), batch->expected);
	return objects;
}

static void note(struct cluster *cluster, uint32_t log, struct service_bytes key, uint64_t offset)
{
	struct guard_slot *const slot = slot_of(cluster, log, key);
	struct catalog_row *const other = slot->log != log ? catalog_row(&cluster->machine.logs, slot->log) : NULL;
	if (other != NULL && !MUTANT(GUARD_SLOT_STOLEN))
		other->guard.floor = MAX(other->guard.floor, slot->end);
	*slot = (struct guard_slot){log, offset + 1};
}

void guard_note(struct cluster *cluster, const struct batch *batch)
{
	if (cluster->guard.slots == NULL)
		return;
	struct log_bytes notes = log_frame_notes(batch->frame);
	for (const struct log_run *run = batch->runs; run < batch->runs + batch->run_count; run++) {
		struct catalog_row *const row = catalog_row(&cluster->machine.logs, run->log);
		const bool noted = run->offset != LOG_RUN_VOID && is_noted(cluster, row);
		if (noted) {
			catch_up(cluster, row, run->offset);
			row->guard.end += run->count;
		}
		for (uint32_t i = 0; i < run->count && notes.size > 0; i++) {
			const struct service_bytes key = next_key(&notes);
			if (noted && key.data != NULL)
				note(cluster, run->log, key, run->offset + i);
		}
	}
}

void guard_note_key(struct cluster *cluster, uint32_t log, struct service_bytes key)
{
	struct catalog_row *const row = catalog_row(&cluster->machine.logs, log);
	if (!is_noted(cluster, row))
		return;
	const uint64_t offset = row->log.next_offset - 1;
	catch_up(cluster, row, offset);
	row->guard.end++;
	if (key.data != NULL)
		note(cluster, log, key, offset);
}

void guard_forget(struct cluster *cluster)
{
	cluster->guard.epoch++;
}

void guard_finish(struct cluster *cluster)
{
	free(cluster->guard.slots);
}
