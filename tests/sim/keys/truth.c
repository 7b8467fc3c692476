/* The committed records of a life with keys: their bytes, and each key's history. */
#include <inttypes.h>
#include <string.h>

#include "tests/sim/sim.h"

/* ---- Names ---- */

/* A name has the binary digits of its number, but for the first. The bytes of a 1 are negative as a char. */
struct service_bytes keys_name(unsigned key, unsigned char name[KEYS_NAME_SIZE_MAX])
{
	if (key == 0)
		return (struct service_bytes){0};
	const uint32_t size = 31 - (uint32_t)__builtin_clz(key);
	for (uint32_t i = 0; i < size; i++)
		name[i] = key >> (size - 1 - i) & 1 ? 0xff : 0;
	return (struct service_bytes){name, size};
}

static unsigned number_of(struct service_bytes name)
{
	unsigned key = 1;
	for (uint32_t i = 0; i < name.size; i++)
		key = 2 * key + (((const unsigned char *)name.data)[i] != 0);
	return name.data == NULL ? 0 : key % CHECK_KEYS_MAX;
}

bool keys_same(struct service_bytes a, struct service_bytes b)
{
	return a.size == b.size && (a.size == 0 || memcmp(a.data, b.data, a.size) == 0);
}

/* ---- Records ---- */

static struct service_bytes attributes_of(const struct log_frame *frame, uint32_t item)
{
	struct log_bytes notes = log_frame_notes(frame), found = {0};
	for (uint32_t i = 0; i <= item; i++)
		found = log_notes_next(&notes);
	return (struct service_bytes){found.data, found.size};
}

void keys_store(struct sim *sim, struct check_log *log, const struct log_frame *frame, uint32_t item)
{
	if (sim->keys.count == 0 || check_is_internal(log))
		return;
	struct check_record *record = &log->records[log->next_offset - 1];
	const struct service_bytes attributes = attributes_of(frame, item);
	const void *data;
	uint32_t size;
	log_frame_item(frame, item, &data, &size);
	record->bytes = world_allocate(NULL, size + attributes.size + 1);
	record->attributes = (struct service_bytes){record->bytes + size, attributes.size};
	memcpy(record->bytes, data, size);
	if (attributes.size > 0)
		memcpy(record->bytes + size, attributes.data, attributes.size);
	if (log->owner != NULL) {
		keys_take_copy(sim, log);
		return;
	}
	record->key = number_of(service_attributes_key(attributes, &record->null));
	record->previous = keys_last_below(log, record->key, log->next_offset - 1);
	log->key_ends[record->key] = log->next_offset;
	world_trace(&sim->world, "  record %" PRIu64 " of log %td has key %u, time %" PRIu64 " and %u bytes%s",
	            log->next_offset - 1, log - sim->check.logs, record->key, record->time_ns, size,
	            record->null ? ", null" : "");
}

bool keys_take_item(struct sim *sim, const struct log_frame *frame, uint32_t item, bool recognized)
{
	const struct log_run *run = check_run(frame, item);
	if (sim->keys.count == 0 || run == NULL || run->log >= sim->check.log_count)
		return false;
	struct check_log *log = &sim->check.logs[run->log];
	const void *data;
	uint32_t size;
	bool null;
	const unsigned key = log->owner != NULL ? 0
	                                        : number_of(service_attributes_key(attributes_of(frame, item), &null));
	if (log->owner == NULL && (key == 0 || (recognized && key % 2 == 0)))
		return false;
	log_frame_item(frame, item, &data, &size);
	sim->check.next_serial++;
	sim->check.stream_size += size;
	sim->check.last_sent_us = 0;
	if (log->removed == 0)
		check_add_record(sim, log, frame, item,
		                 (struct check_record){.append = CHECK_NO_APPEND, .changed = log->owner == NULL});
	return true;
}

/* ---- History ---- */

void keys_new_era(struct sim *sim, struct check_log *log)
{
	log->eras = world_allocate(log->eras, (log->era_count + 1) * sizeof *log->eras);
	log->era.entry = sim->check.last;
	log->era.first_offset = log->first_offset;
	log->eras[log->era_count++] = log->era;
}

struct check_era keys_era(const struct check_log *log, uint64_t entry)
{
	for (size_t i = log->era_count; i-- > 0;)
		if (log->eras[i].entry <= entry)
			return log->eras[i];
	return (struct check_era){0};
}

bool keys_was_off(const struct check_log *log, uint64_t since)
{
	for (size_t i = 0; i < log->era_count; i++)
		if (log->eras[i].entry > since && !log->eras[i].compact)
			return true;
	return !keys_era(log, since).compact;
}

uint64_t keys_last_below(const struct check_log *log, unsigned key, uint64_t offset)
{
	uint64_t at = log->key_ends[key] == 0 ? KEYS_NO_RECORD : log->key_ends[key] - 1;
	while (at != KEYS_NO_RECORD && at >= offset)
		at = log->records[at].previous;
	return at;
}

uint64_t keys_version(const struct check_log *log, unsigned key, uint64_t start, uint64_t end)
{
	const uint64_t at = keys_last_below(log, key, end);
	return at == KEYS_NO_RECORD || at < start || log->records[at].null ? SERVICE_VERSION_NONE : at;
}
