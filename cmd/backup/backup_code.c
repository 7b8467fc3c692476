#include "cmd/backup/backup_code.h"

#include "base/error/error.h"
#include "log/crc.h"
#include "service/topics/configs.h"

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define MAGIC "CLOGBACK"
#define STAMPED (1u << 31) /* in a record's size: a stamp follows; else it continues the record before */
#define ATTRIBUTED (1u << 30) /* likewise: the size of its attributes and these follow its bytes */
#define COPY (1u << 29)       /* likewise: these end with the origin of a kept record */

struct stamp {
	uint64_t log, offset, position, entry, term, time_ns;
};
static_assert(sizeof(struct backup_head) == 32, "no gaps");

uint32_t backup_checksum(const void *data, size_t size)
{
	return crc32c(data, size);
}

int backup_fail(const char *path, int rc, struct clog_error *err)
{
	return clog_error_set(err, rc, "%s: %s", path,
	                      rc == -EBADMSG           ? "it is damaged, was cut, or is not a backup"
	                      : rc == -EPROTONOSUPPORT ? "written by a newer version of clog"
	                                               : strerror(-rc));
}

/* ---- Chunks ---- */

/* Of a state with work queues. Older versions then say that it is newer, not that it is damaged. */
#define QUEUES_VERSION 3u
/* Of records with attributes, and of the state of a backup that has some: older versions would lose them. */
#define ATTRIBUTES_VERSION 4u
/* Of a state that needs SERVICE_JOBS_LEVEL, without attributes and with them. */
#define JOBS_VERSION 5u
#define JOBS_ATTRIBUTES_VERSION 6u
/* Of compressed records, with attributes or without: the checksum of the plain bytes, then a frame of zstd. */
#define COMPRESSED_VERSION 7U
/* Of a state that needs SERVICE_CONFIGS_LEVEL, without attributes and with them. */
#define CONFIGS_VERSION 8U
#define CONFIGS_ATTRIBUTES_VERSION 9U
#define ZSTD_LEVEL 1

/* The version that introduced a kind. */
static uint16_t version_of(enum backup_kind kind)
{
	return kind == BACKUP_ORIGINS ? 2 : 1;
}

static uint16_t lowest_version(const struct backup_chunk *chunk)
{
	if (chunk->compressed)
		return COMPRESSED_VERSION;
	if (chunk->level >= SERVICE_CONFIGS_LEVEL)
		return chunk->attributes ? CONFIGS_ATTRIBUTES_VERSION : CONFIGS_VERSION;
	if (chunk->level >= SERVICE_JOBS_LEVEL)
		return chunk->attributes ? JOBS_ATTRIBUTES_VERSION : JOBS_VERSION;
	if (chunk->attributes)
		return ATTRIBUTES_VERSION;
	return chunk->level >= SERVICE_QUEUE_LEVEL ? QUEUES_VERSION : version_of(chunk->kind);
}

struct backup_head backup_head_of(const struct backup_chunk *chunk)
{
	struct backup_head head = {.version = htole16(lowest_version(chunk)),
	                           .kind = htole16((uint16_t)chunk->kind),
	                           .size = htole32((uint32_t)chunk->size),
	                           .term = htole64(chunk->term),
	                           .checksum = htole32(backup_checksum(chunk->data, chunk->size))};
	memcpy(head.magic, MAGIC, sizeof head.magic);
	head.head_checksum = htole32(backup_checksum(&head, offsetof(struct backup_head, head_checksum)));
	return head;
}

void backup_chunk_compress(struct backup_chunk *chunk)
{
	const uint32_t checksum = htole32(backup_checksum(chunk->data, chunk->size));
	unsigned char *const to = chunk->data + chunk->size;
	if (chunk->size <= sizeof checksum)
		return;
	const size_t size = ZSTD_compress(to + sizeof checksum, chunk->size - sizeof checksum - 1, chunk->data,
	                                  chunk->size, ZSTD_LEVEL);
	if (ZSTD_isError(size))
		return;
	chunk->data = memcpy(to, &checksum, sizeof checksum);
	chunk->size = sizeof checksum + size;
	chunk->compressed = true;
}

static int decompress(struct backup_chunk *chunk)
{
	uint32_t checksum;
	if (chunk->size <= sizeof checksum)
		return -EBADMSG;
	unsigned char *const stored = malloc(chunk->size);
	if (stored == NULL)
		return -ENOMEM;
	memcpy(stored, chunk->data, chunk->size);
	memcpy(&checksum, stored, sizeof checksum);
	const size_t size = ZSTD_decompress(chunk->data, BACKUP_CHUNK_SIZE_MAX, stored + sizeof checksum,
	                                    chunk->size - sizeof checksum);
	free(stored);
	if (ZSTD_isError(size) || backup_checksum(chunk->data, size) != le32toh(checksum))
		return -EBADMSG;
	chunk->size = size;
	return 0;
}

static int read_all(FILE *file, void *data, size_t size)
{
	return fread(data, 1, size, file) == size ? 0 : ferror(file) ? -errno : -EBADMSG;
}

int backup_chunk_read(struct backup_chunk *chunk, FILE *file)
{
	struct backup_head head = {0};
	int rc = read_all(file, &head, sizeof head);
	if (rc != 0)
		return rc;
	if (memcmp(head.magic, MAGIC, sizeof head.magic) != 0 ||
	    le32toh(head.head_checksum) != backup_checksum(&head, offsetof(struct backup_head, head_checksum)))
		return -EBADMSG;
	chunk->kind = le16toh(head.kind);
	const bool is_state = chunk->kind == BACKUP_PLAN || chunk->kind == BACKUP_END;
	const uint16_t version = le16toh(head.version);
	const bool is_newer_state = is_state && version >= QUEUES_VERSION && version <= CONFIGS_ATTRIBUTES_VERSION &&
	                            version != COMPRESSED_VERSION;
	const bool compressed = chunk->kind == BACKUP_RECORDS && version == COMPRESSED_VERSION;
	chunk->attributes = version == ATTRIBUTES_VERSION
	                            ? chunk->kind != BACKUP_ORIGINS
	                            : compressed || (is_state && (version == JOBS_ATTRIBUTES_VERSION ||
	                                                          version == CONFIGS_ATTRIBUTES_VERSION));
	if (version != version_of(chunk->kind) && !is_newer_state && !chunk->attributes)
		return -EPROTONOSUPPORT;
	chunk->term = le64toh(head.term);
	chunk->size = le32toh(head.size);
	rc = chunk->size > BACKUP_CHUNK_SIZE_MAX ? -EBADMSG : read_all(file, chunk->data, chunk->size);
	if (rc == 0 && backup_checksum(chunk->data, chunk->size) != le32toh(head.checksum))
		return -EBADMSG;
	return rc == 0 && compressed ? decompress(chunk) : rc;
}

/* ---- Records ---- */

size_t backup_record_encode(const struct fill_record *item, const struct fill_record *before, unsigned char *data)
{
	const struct log_record *const record = &item->record;
	const bool stamped = before == NULL || before->log != item->log || before->record.entry != record->entry ||
	                     before->record.offset + 1 != record->offset;
	const uint32_t word = htole32(record->size | (stamped ? STAMPED : 0) | (item->is_copy ? COPY : 0) |
	                              (item->attributes.size > 0 ? ATTRIBUTED : 0));
	unsigned char *at = mempcpy(data, &word, sizeof word);
	if (stamped) {
		const struct stamp stamp = {htole64(item->log),     htole64(record->offset), htole64(item->position),
		                            htole64(record->entry), htole64(record->term),   htole64(record->time_ns)};
		at = mempcpy(at, &stamp, sizeof stamp);
	}
	if (record->size > 0)
		at = mempcpy(at, item->data, record->size);
	if (item->attributes.size > 0) {
		at = mempcpy(at, &(uint32_t){htole32(item->attributes.size)}, sizeof(uint32_t));
		at = mempcpy(at, item->attributes.data, item->attributes.size);
	}
	return (size_t)(at - data);
}

static bool take(const struct backup_chunk *chunk, size_t *at, void *to, size_t size)
{
	if (chunk->size - *at < size)
		return false;
	memcpy(to, chunk->data + *at, size);
	*at += size;
	return true;
}

/* They must be valid, and fit the record's bytes: members rely on that. */
static int take_attributes(struct fill_record *item, const struct backup_chunk *chunk, size_t *at)
{
	struct service_attributes decoded;
	uint32_t size;
	if (!chunk->attributes || !take(chunk, at, &size, sizeof size) || le32toh(size) > chunk->size - *at)
		return -EBADMSG;
	item->attributes = (struct log_bytes){chunk->data + *at, le32toh(size)};
	*at += item->attributes.size;
	struct service_bytes own = {item->attributes.data, item->attributes.size};
	if ((item->is_copy && !cluster_copy_decode(&own)) || service_attributes_decode(&decoded, own) != 0)
		return -EBADMSG;
	if (item->record.size == 0)
		return decoded.newline ? -EBADMSG : 0;
	return decoded.null || (decoded.newline && ((const char *)item->data)[item->record.size - 1] != '\n') ? -EBADMSG
	                                                                                                      : 0;
}

int backup_record_decode(struct fill_record *item, const struct backup_chunk *chunk, size_t *at)
{
	const bool first = *at == 0;
	struct stamp stamp;
	uint32_t word;
	if (!take(chunk, at, &word, sizeof word))
		return -EBADMSG;
	const bool stamped = (le32toh(word) & STAMPED) != 0;
	if (stamped ? !take(chunk, at, &stamp, sizeof stamp) : first)
		return -EBADMSG;
	if (stamped) {
		*item = (struct fill_record){.log = (uint32_t)le64toh(stamp.log),
		                             .position = le64toh(stamp.position),
		                             .record = {.offset = le64toh(stamp.offset),
		                                        .entry = le64toh(stamp.entry),
		                                        .term = le64toh(stamp.term),
		                                        .time_ns = le64toh(stamp.time_ns)}};
	} else {
		item->position += item->record.size;
		item->record.offset++;
	}
	item->record.size = le32toh(word) & ~(STAMPED | ATTRIBUTED | COPY);
	item->is_copy = (le32toh(word) & COPY) != 0;
	item->attributes = (struct log_bytes){0};
	item->data = chunk->data + *at;
	if (item->record.size > LOG_RECORD_SIZE_MAX || item->record.size > chunk->size - *at)
		return -EBADMSG;
	*at += item->record.size;
	if ((le32toh(word) & ATTRIBUTED) == 0)
		return item->is_copy ? -EBADMSG : 0;
	return take_attributes(item, chunk, at);
}

/* ---- The state ---- */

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

/* Whether the first version's formats cannot hold it. */
static bool needs_table(const struct backup_state *state, const struct cluster_saved *saved)
{
	return saved->log_count > 1 || service_log_flags(state->logs) != 0 || state->logs->cap != 0 ||
	       state->logs->configs != NULL || saved->compresses;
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
	fprintf(stderr, "clog: the dead-letter log %s is included without its records and settings\n", log->name);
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
	state->term = chunk->term;
	state->attributes = chunk->attributes;
	state->size = chunk->size;
	return cluster_saved_decode(state->data, state->size, take_logs, state);
}

static int read_state(struct backup_state *state, struct backup_chunk *chunk, FILE *file)
{
	unsigned seen = 0; /* kinds, as bits */
	for (int next; (next = getc(file)) != EOF;) {
		ungetc(next, file);
		int rc = backup_chunk_read(chunk, file);
		if (rc != 0)
			return rc;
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

int backup_state_load(struct backup_state *state, const char *folder, struct clog_error *err)
{
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/" BACKUP_STATE, folder) >= (int)sizeof path)
		return backup_fail(folder, -ENAMETOOLONG, err);
	FILE *const file = fopen(path, "re");
	if (file == NULL)
		return backup_fail(path, -errno, err);
	struct backup_chunk chunk = {.data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	const int rc = chunk.data == NULL ? -ENOMEM : read_state(state, &chunk, file);
	free(chunk.data);
	fclose(file);
	return rc == 0 ? 0 : backup_fail(path, rc, err);
}
