/* The state of a backup: encoding it, narrowing it to one log, and reading it from a folder. */
#include "cmd/backup/backup_code.h"

#include "base/error/error.h"
#include "service/topics/configs.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

int backup_state_init(struct backup_state *state)
{
	*state = (struct backup_state){.entry = 1,
	                               .term = 1,
	                               .fragments = calloc(SERVICE_LOG_SLOTS, sizeof *state->fragments),
	                               .owners = calloc(SERVICE_LOG_SLOTS, sizeof *state->owners),
	                               .logs = calloc(SERVICE_LOG_SLOTS, sizeof *state->logs),
	                               .configs = malloc(SERVICE_ALL_CONFIGS_SIZE + SERVICE_LOG_SLOTS),
	                               .data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	const bool has_tables = state->fragments != NULL && state->owners != NULL && state->logs != NULL;
	return has_tables && state->configs != NULL && state->data != NULL ? 0 : -ENOMEM;
}

void backup_state_finish(struct backup_state *state)
{
	free(state->fragments);
	free(state->owners);
	free(state->logs);
	free(state->configs);
	free(state->data);
	backup_slips_finish(&state->slips);
}

uint32_t backup_count(const struct backup_state *state, uint64_t *records)
{
	uint32_t count = 0;
	*records = 0;
	for (const struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		count += log->name[0] != '\0' && !cluster_is_companion(log->name);
		*records += log->next_offset - log->first_offset;
	}
	return count;
}

void backup_state_extend(struct backup_state *state, struct service_log *log, const struct fill_record *item)
{
	log->next_offset = item->record.offset + 1;
	log->stream_end = item->position + item->record.size;
	log->time_ns = item->record.time_ns;
	state->attributes = state->attributes || item->attributes.size > 0;
	state->entry = item->record.entry > state->entry ? item->record.entry : state->entry;
	state->term = item->record.term > state->term ? item->record.term : state->term;
}

/* Whether the state needs more than the first version's formats can hold: other logs, or later features. */
static bool needs_table(const struct backup_state *state, const struct cluster_saved *saved)
{
	return saved->log_count > 1 || service_log_flags(state->logs) != 0 || state->logs->cap != 0 ||
	       state->logs->configs != NULL || state->logs->has_due || saved->compresses;
}

static int take_level(void *arg, const struct cluster_saved *saved)
{
	struct backup_state *const state = arg;
	state->level = saved->level;
	state->many = state->reader_count > 0 || needs_table(state, saved);
	return 0;
}

static int encode_with(void *arg, const struct cluster_saved *settings)
{
	struct backup_state *const state = arg;
	struct cluster_saved saved = *settings;
	saved.entry = state->entry;
	saved.logs = state->logs;
	saved.owners = state->owners;
	saved.log_count = SERVICE_LOG_SLOTS;
	saved.readers = state->readers;
	saved.reader_count = state->reader_count;
	saved.marks = state->marks;
	saved.mark_count = state->mark_count;
	saved.compresses = state->compresses;
	const int size = cluster_saved_encode(&saved, state->data);
	if (size < 0)
		return size;
	state->size = (size_t)size;
	return cluster_saved_decode(state->data, state->size, take_level, state);
}

int backup_state_encode(struct backup_state *state, const struct cluster_saved *saved)
{
	if (saved == NULL && state->size > 0)
		return cluster_saved_decode(state->data, state->size, encode_with, state);
	return encode_with(state, saved != NULL ? saved : &(struct cluster_saved){0});
}

bool backup_is_of(const struct backup_state *state, const struct service_log *log, const char *name)
{
	if (cluster_is_companion(log->name))
		log = backup_log(state, state->owners[log->id % SERVICE_LOG_SLOTS]);
	if (log->name[0] == '\0')
		return false;
	const struct service_log *const origin = backup_log(state, backup_origin(state, log));
	return service_topic_covers(name, log->name) ||
	       (origin->id == backup_origin(state, log) && service_topic_covers(name, origin->name));
}

void backup_stand_in(struct backup_state *state, const struct service_log *log)
{
	struct service_log *const empty = backup_log(state, log->id);
	*empty = (struct service_log){.id = log->id,
	                              .first_offset = log->first_offset,
	                              .next_offset = log->first_offset,
	                              .stream_begin = log->stream_begin,
	                              .stream_end = log->stream_begin};
	memcpy(empty->name, log->name, sizeof empty->name);
	fprintf(stderr,
	        "clog: the records and settings of the dead-letter log '%s' were not copied; it will be empty after a "
	        "restore\n",
	        log->name);
}

static void keep_dead_letter(struct backup_state *state, const struct cluster_saved *whole, uint32_t id)
{
	for (size_t i = 0; i < whole->log_count && backup_log(state, id)->name[0] == '\0'; i++)
		if (whole->logs[i].id == id)
			backup_stand_in(state, &whole->logs[i]);
}

struct narrowing {
	struct backup_state *state;
	bool keeps_default;
};

static int encode_narrowed(void *arg, const struct cluster_saved *whole)
{
	const struct narrowing *const to = arg;
	struct service_reader *const readers = calloc(whole->reader_count + 1, sizeof *readers);
	struct cluster_saved saved = *whole;
	if (readers == NULL)
		return -ENOMEM;
	saved.entry = to->state->entry;
	saved.logs = to->state->logs;
	saved.owners = to->state->owners;
	saved.log_count = SERVICE_LOG_SLOTS;
	saved.readers = readers;
	saved.reader_count = 0;
	for (size_t i = 0; i < whole->reader_count; i++) {
		const uint32_t log = whole->readers[i].log;
		if (log == SERVICE_DEFAULT_LOG ? to->keeps_default : backup_log(to->state, log)->id == log)
			readers[saved.reader_count++] = whole->readers[i];
	}
	for (size_t i = 0; i < saved.reader_count; i++)
		if (readers[i].delivery.attempts != 0)
			keep_dead_letter(to->state, whole, readers[i].delivery.dead_letter);
	const int size = cluster_saved_encode(&saved, to->state->data);
	free(readers);
	to->state->size = size < 0 ? 0 : (size_t)size;
	return size < 0 ? size : 0;
}

int backup_state_revise(struct backup_state *state)
{
	if (state->size == 0)
		return backup_state_encode(state, NULL);
	return cluster_saved_decode(state->data, state->size, encode_narrowed, &(struct narrowing){state, true});
}

int backup_narrow(struct backup_state *state, const char *name)
{
	struct narrowing to = {state, backup_is_of(state, state->logs, name)};
	for (uint32_t slot = 1; slot < SERVICE_LOG_SLOTS; slot++) {
		if (backup_is_of(state, &state->logs[slot], name))
			continue;
		state->logs[slot] = (struct service_log){0};
		state->fragments[slot] = (struct backup_fragment){0};
	}
	if (!to.keeps_default)
		*state->logs = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME};
	return cluster_saved_decode(state->data, state->size, encode_narrowed, &to);
}

static int take_logs(void *arg, const struct cluster_saved *saved)
{
	struct backup_state *const state = arg;
	char *configs = state->configs;
	memset(state->logs, 0, SERVICE_LOG_SLOTS * sizeof *state->logs);
	for (size_t i = 0; i < saved->log_count; i++) {
		*backup_log(state, saved->logs[i].id) = saved->logs[i];
		state->owners[saved->logs[i].id % SERVICE_LOG_SLOTS] = saved->owners[i];
		if (saved->logs[i].configs == NULL)
			continue;
		backup_log(state, saved->logs[i].id)->configs = configs;
		configs = stpcpy(configs, saved->logs[i].configs) + 1;
	}
	state->entry = saved->entry;
	state->many = state->many || saved->reader_count > 0 || needs_table(state, saved);
	state->compresses = saved->compresses;
	return saved->log_count > 0 ? 0 : -EBADMSG;
}

int backup_state_decode(struct backup_state *state, const struct backup_chunk *chunk)
{
	if (chunk->kind == BACKUP_END && chunk->slip_count != state->slips.count) /* all slips precede the end chunk */
		return -EBADMSG;
	state->term = chunk->term;
	state->attributes = chunk->attributes;
	state->size = chunk->size;
	return cluster_saved_decode(state->data, state->size, take_logs, state);
}

static int read_state(struct backup_state *state, struct backup_chunk *chunk, FILE *file)
{
	unsigned seen = 0; /* a bit for each kind of chunk read so far */
	for (int next; (next = getc(file)) != EOF;) {
		ungetc(next, file);
		int rc = backup_chunk_read(chunk, file);
		const bool has_slips = rc == 0 && chunk->kind == BACKUP_SLIPS && seen == 0;
		rc = has_slips ? backup_slips_take(&state->slips, chunk) : rc;
		if (rc != 0)
			return rc;
		if (has_slips)
			continue;
		if ((chunk->kind != BACKUP_END && chunk->kind != BACKUP_ORIGINS) || (seen & 1u << chunk->kind) != 0)
			return -EBADMSG;
		seen |= 1u << chunk->kind;
		if (chunk->kind == BACKUP_END)
			memcpy(state->data, chunk->data, chunk->size);
		rc = chunk->kind == BACKUP_END ? backup_state_decode(state, chunk)
		                               : backup_origins_decode(state, chunk);
		if (rc != 0)
			return rc;
	}
	return ferror(file) ? -errno : (seen & 1u << BACKUP_END) != 0 ? 0 : -EBADMSG;
}

static int load_file(struct backup_state *state, const char *folder, const char *name, struct clog_error *err)
{
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int)sizeof path)
		return backup_fail(folder, -ENAMETOOLONG, err);
	FILE *const file = fopen(path, "re");
	if (file == NULL)
		return backup_fail(path, -errno, err);
	struct backup_chunk chunk = {.data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	const int rc = chunk.data == NULL ? -ENOMEM : read_state(state, &chunk, file);
	free(chunk.data);
	fclose(file);
	if (rc == 0)
		return 0;
	backup_state_finish(state);
	return backup_fail(path, backup_state_init(state) == 0 ? rc : -ENOMEM, err);
}

int backup_state_load(struct backup_state *state, const char *folder, struct clog_error *err)
{
	struct clog_error first = {0}, second = {0};
	if (load_file(state, folder, BACKUP_STATE, &first) == 0)
		return 0;
	state->from_copy = backup_is_damage(first.code) && load_file(state, folder, BACKUP_STATE_COPY, &second) == 0;
	const struct clog_error *const told = second.code == 0 || backup_is_damage(second.code) ? &first : &second;
	return state->from_copy ? 0 : clog_error_wrap(err, told, "%s", told->text);
}
