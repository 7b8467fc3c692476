/* Tracks where a backup's records came from: which cluster, and for each fragment which log. */
#include "cmd/backup/backup_code.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define STEM_SIZE_MAX ((int)(SERVICE_NAME_SIZE - sizeof ".old-4294967295"))
#define HALF_BITS 24 /* half the bits of a member's id */
#define HALF_MASK 0xffffffu

/* ---- The cluster ---- */

uint64_t backup_new_id(const struct backup_state *state, uint64_t random)
{
	const uint64_t upper = random >> HALF_BITS & HALF_MASK;
	const uint64_t words[] = {htole64(state->ids[0]), htole64(upper)};
	const uint64_t lower = state->ids[0] != 0 ? backup_checksum(words, sizeof words) : random;
	return upper << HALF_BITS | (lower & HALF_MASK);
}

bool backup_knows(const struct backup_state *state, uint64_t id)
{
	for (size_t i = 0; i < BACKUP_IDS && state->ids[i] != 0; i++)
		if (state->ids[i] == id)
			return true;
	return state->ids[0] != 0 && backup_new_id(state, id) == id;
}

/* ---- Fragments ---- */

struct service_log backup_fragment_like(const struct service_log *like, uint32_t id, bool rename)
{
	struct service_log made = *like;
	made.id = id;
	made.retain_bytes = made.retain_ns = made.cap = made.compacted = 0;
	made.configs = NULL;
	service_log_set_flags(&made, ~0u, 0);
	if (rename)
		snprintf(made.name, sizeof made.name, "%.*s.old-%" PRIu32, STEM_SIZE_MAX, like->name, id);
	if (rename && strchr(made.name, '@') != NULL) /* '@' is valid only before a partition number */
		*strchr(made.name, '@') = '-';
	return made;
}

struct service_log *backup_companion(const struct backup_state *state, const struct service_log *log)
{
	for (size_t slot = 1; slot < SERVICE_LOG_SLOTS; slot++)
		if (state->owners[slot] == log->id && cluster_is_companion(state->logs[slot].name))
			return &state->logs[slot];
	return NULL;
}

void backup_print_fragments(const struct backup_state *state, const char *prefix, FILE *file)
{
	for (const struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		if (!backup_is_fragment(state, log) || cluster_is_companion(log->name) ||
		    log->first_offset == log->next_offset)
			continue;
		const uint32_t id = backup_origin(state, log);
		const struct service_log *const origin = backup_log(state, id);
		const bool exists = origin->id == id && !backup_is_fragment(state, origin);
		if (exists)
			fprintf(file,
			        "%s: records %" PRIu64 " to %" PRIu64 " of the log '%s' are stored as a separate log, "
			        "'%s', because the records that follow them are missing\n",
			        prefix, log->first_offset, log->next_offset - 1, origin->name, log->name);
		else
			fprintf(file,
			        "%s: the log '%s' holds records %" PRIu64 " to %" PRIu64 " of a removed log\n",
			        prefix, log->name, log->first_offset, log->next_offset - 1);
	}
}

/* ---- The chunk ---- */

bool backup_origins_encode(const struct backup_state *state, struct backup_chunk *chunk)
{
	unsigned char *at = chunk->data;
	for (size_t i = 0; i < BACKUP_IDS; i++)
		at = mempcpy(at, &(uint64_t){htole64(state->ids[i])}, sizeof(uint64_t));
	for (const struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		const struct backup_fragment fragment = {htole32(log->id), htole32(backup_origin(state, log))};
		if (backup_is_fragment(state, log))
			at = mempcpy(at, &fragment, sizeof fragment);
	}
	*chunk = (struct backup_chunk){.kind = BACKUP_ORIGINS, .data = chunk->data, .size = (size_t)(at - chunk->data)};
	return chunk->size > sizeof state->ids;
}

int backup_origins_decode(struct backup_state *state, const struct backup_chunk *chunk)
{
	struct backup_fragment fragment;
	if (chunk->size < sizeof state->ids || chunk->size % sizeof fragment != 0)
		return -EBADMSG;
	memcpy(state->ids, chunk->data, sizeof state->ids);
	for (size_t i = 0; i < BACKUP_IDS; i++)
		state->ids[i] = le64toh(state->ids[i]);
	memset(state->fragments, 0, SERVICE_LOG_SLOTS * sizeof fragment);
	for (size_t at = sizeof state->ids; at < chunk->size; at += sizeof fragment) {
		memcpy(&fragment, chunk->data + at, sizeof fragment);
		fragment = (struct backup_fragment){le32toh(fragment.id), le32toh(fragment.origin)};
		state->fragments[fragment.id % SERVICE_LOG_SLOTS] = fragment;
	}
	return 0;
}
