/* Writing a backup: packs and then the state into a folder, or chunks to stdout. */
#include "cmd/backup/backup_code.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "log/scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CHUNK_SIZE (256u << 10) /* a stream's chunk is written once it holds this many bytes of records */

void backup_report(uint64_t *count, const char *format, ...)
{
	char text[CLOG_ERROR_TEXT_SIZE];
	va_list arguments;
	va_start(arguments, format);
	(void)vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	progress_erase();
	(void)fprintf(stderr, "clog: %s\n", text);
	++*count;
}

/* ---- The folder ---- */

struct contents {
	bool ours, member;
	char other[NAME_MAX + 1];
};

static int look_at(const char *name, void *arg)
{
	struct contents *const contents = arg;
	if (strcmp(name, BACKUP_LOCK) == 0 || strcmp(name, BACKUP_STATE) == 0)
		contents->ours = true;
	else if (strcmp(name, "identity") == 0)
		contents->member = true;
	else if (strcmp(name, "lost+found") != 0)
		snprintf(contents->other, sizeof contents->other, "%s", name);
	return 0;
}

static int take_folder(struct backup *backup, struct clog_error *err)
{
	struct log_disk *const disk = log_disk_posix();
	struct contents contents = {0};
	int rc = disk->make_folder(disk, backup->path);
	if (rc == 0)
		rc = disk->list(disk, backup->path, look_at, &contents);
	if (rc != 0)
		return clog_error_path(err, rc, "%s", backup->path);
	if (contents.member)
		return clog_error_set(err, -ENOTEMPTY,
		                      "%s: cannot write a backup into a member's data folder; name the folder to write "
		                      "the backup to: clog reads from the server",
		                      backup->path);
	if (!contents.ours && contents.other[0] != '\0')
		return clog_error_set(err, -ENOTEMPTY,
		                      "%s: the folder is not a backup and is not empty (it contains '%s'); name a new "
		                      "or empty folder, or that of an earlier backup",
		                      backup->path, contents.other);
	return log_disk_lock(disk, backup->path, BACKUP_LOCK, "another 'clog backup' is writing to this folder",
	                     &backup->lock, err);
}

/* If packs are lost, numbers new ones by the clock: a lost pack may be copied back later, and its name must be free. */
static void avoid_lost_names(const struct backup *backup)
{
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++) {
		struct log_span span = backup_span(&backup->state, &backup->state.logs[slot]);
		if (log_archive_lacks(backup->fill.log, &span))
			log_archive_number_above(backup->fill.log, clock_ns(CLOCK_REALTIME) / 1000);
	}
}

/* Fails if the folder once had a state and lost it: a run would then delete records that only the folder has. */
static int load_state(struct backup *backup, struct clog_error *err)
{
	char checked[PATH_MAX];
	struct clog_error unread = {0};
	int rc = log_disk_path(checked, backup->path, BACKUP_CHECKED, err);
	if (rc != 0)
		return rc;
	rc = backup_state_load(&backup->state, backup->path, &unread);
	if (rc == 0 || (rc == -ENOENT && access(checked, F_OK) != 0))
		return 0;
	return clog_error_set(err, rc, "%s%s", unread.text,
	                      backup_is_damage(rc)
	                              ? "; back up into an empty folder, and keep this one for 'clog restore --salvage'"
	                              : "");
}

int backup_open(struct backup *backup, const char *path, struct clog_error *err)
{
	char log_path[PATH_MAX];
	*backup = (struct backup){
		.path = path, .streams = strcmp(path, "-") == 0, .lock = -1, .chunk = malloc(BACKUP_CHUNK_SIZE_MAX)};
	if (backup_state_init(&backup->state) != 0 || backup->chunk == NULL)
		return backup_fail(path, -ENOMEM, err);
	if (backup->streams)
		return 0;
	const struct log_options options = {.disk = log_disk_posix(), .path = log_path, .bulk = true};
	int rc = take_folder(backup, err);
	if (rc == 0)
		rc = load_state(backup, err);
	if (rc == 0)
		rc = log_disk_path(log_path, backup->path, BACKUP_LOG, err);
	if (rc == 0)
		rc = log_open(&backup->fill.log, &options, err);
	if (rc == 0)
		avoid_lost_names(backup);
	return rc;
}

void backup_close(struct backup *backup)
{
	fill_abandon(&backup->fill);
	log_close(backup->fill.log);
	if (backup->lock >= 0)
		log_disk_posix()->close(log_disk_posix(), backup->lock);
	backup_state_finish(&backup->state);
	free(backup->chunk);
}

/* ---- The state ---- */

static int write_chunk(int handle, const struct backup_chunk *chunk, uint64_t position)
{
	struct log_disk *const disk = log_disk_posix();
	const struct backup_head head = backup_head_of(chunk);
	const int rc = disk->write(disk, handle, &head, sizeof head, position);
	return rc == 0 ? disk->write(disk, handle, chunk->data, chunk->size, position + sizeof head) : rc;
}

/* Replaces the file with the slips followed by the two chunks, and syncs it. `second` may be NULL. */
static int write_file(const char *path, const struct buffer *slips, const struct backup_chunk *first,
                      const struct backup_chunk *second)
{
	struct log_disk *const disk = log_disk_posix();
	int rc = disk->remove(disk, path);
	const int handle = rc == 0 || rc == -ENOENT ? disk->open(disk, path, O_RDWR | O_CREAT | O_EXCL) : rc;
	rc = handle < 0 ? handle : slips->size > 0 ? disk->write(disk, handle, slips->data, slips->size, 0) : 0;
	if (rc == 0)
		rc = write_chunk(handle, first, slips->size);
	if (rc == 0 && second != NULL)
		rc = write_chunk(handle, second, slips->size + sizeof(struct backup_head) + first->size);
	if (rc == 0)
		rc = disk->sync(disk, handle);
	if (handle >= 0)
		disk->close(disk, handle);
	return rc;
}

/* Renames the state's copy to the state file, durably. */
static int promote(const struct backup *backup, const char *copy, const char *path)
{
	struct log_disk *const disk = log_disk_posix();
	const int rc = disk->rename(disk, copy, path);
	return rc == 0 ? disk->sync_folder(disk, backup->path) : rc;
}

/* Writes the state file and its copy, in such an order that one of the two is complete at every moment. */
static int write_state(const struct backup *backup, const struct backup_chunk *first, const struct backup_chunk *second,
                       struct clog_error *err)
{
	const struct buffer *const slips = &backup->state.slips.chunks;
	char path[PATH_MAX], copy[PATH_MAX];
	int rc = log_disk_path(path, backup->path, BACKUP_STATE, err);
	if (rc == 0)
		rc = log_disk_path(copy, backup->path, BACKUP_STATE_COPY, err);
	if (rc != 0)
		return rc;
	rc = backup->state.from_copy ? promote(backup, copy, path) : 0;
	if (rc == 0)
		rc = write_file(copy, slips, first, second);
	if (rc == 0)
		rc = promote(backup, copy, path);
	if (rc == 0)
		rc = write_file(copy, slips, first, second);
	return rc == 0 ? 0 : clog_error_path(err, rc, "cannot write %s", path);
}

int backup_put_chunk(const struct backup_chunk *chunk, struct clog_error *err)
{
	const struct backup_head head = backup_head_of(chunk);
	return output_write(&head, sizeof head, err) == 0 && output_write(chunk->data, chunk->size, err) == 0 ? 0
	                                                                                                      : -EIO;
}

static int encode_state(struct backup_state *state, const struct cluster_saved *saved, struct backup_chunk *chunk,
                        struct clog_error *err)
{
	const int rc = backup_state_encode(state, saved);
	*chunk = (struct backup_chunk){chunk->kind, state->term,   state->data,
	                               state->size, state->level, state->attributes};
	backup_chunk_count_slips(chunk, state->slips.count);
	return rc == 0 ? 0
	               : clog_error_set(err, rc, "cannot save the list of logs and the settings: %s", strerror(-rc));
}

int backup_begin(struct backup *backup, const struct cluster_saved *saved, struct clog_error *err)
{
	struct backup_chunk plan = {.kind = BACKUP_PLAN};
	backup->fill.compresses = backup->state.compresses;
	const int rc = encode_state(&backup->state, saved, &plan, err);
	return rc == 0 && backup->streams ? backup_put_chunk(&plan, err) : rc;
}

/* Writes the final state. Older versions read only the first chunk of a folder's state, and would delete fragments. So
 * if there are any, their chunk comes first, which makes those versions refuse the folder. */
static int put_end(struct backup *backup, struct clog_error *err)
{
	struct backup_chunk end = {.kind = BACKUP_END}, origins = {.data = backup->chunk};
	const struct buffer *const slips = &backup->state.slips.chunks;
	const bool fragments = backup_origins_encode(&backup->state, &origins);
	int rc = encode_state(&backup->state, NULL, &end, err);
	if (rc == 0 && slips->size > 0 && backup->streams)
		rc = output_write(slips->data, slips->size, err) == 0 ? 0 : -EIO;
	if (rc == 0 && fragments && backup->streams)
		rc = backup_put_chunk(&origins, err);
	if (rc != 0 || backup->streams)
		return rc == 0 ? backup_put_chunk(&end, err) : rc;
	return fragments ? write_state(backup, &origins, &end, err)
	                 : write_state(backup, &end, backup->state.ids[0] != 0 ? &origins : NULL, err);
}

/* ---- Records ---- */

static int walk(const struct backup *backup, const struct log_span *span, uint32_t id, backup_cb cb, void *arg,
                struct clog_error *err)
{
	return backup_walk(&(struct backup_reader){backup->path, backup->state, backup->fill.log, false}, span, id, cb,
	                   arg, err);
}

static int copy_item(void *arg, const struct fill_record *item, struct clog_error *err)
{
	(void)err;
	*(struct fill_record *)arg = (struct fill_record){
		.log = item->log, .position = item->position, .record = item->record};
	return 0;
}

int backup_record(struct backup *backup, const struct service_log *log, uint64_t offset, struct fill_record *item,
                  struct clog_error *err)
{
	const struct log_span span = {
		.log = backup_origin(&backup->state, log), .offset = offset, .next_offset = offset + 1};
	return walk(backup, &span, log->id, copy_item, item, err);
}

uint64_t backup_reach(const struct backup *backup, const struct service_log *log)
{
	struct log_span span = {.log = log->id, .offset = log->next_offset, .next_offset = UINT64_MAX};
	if (!backup->streams)
		log_archive_lacks(backup->fill.log, &span);
	return span.offset;
}

void backup_extend(struct backup *backup, const struct fill_record *item)
{
	backup_state_extend(&backup->state, backup_log(&backup->state, item->log), item);
}

static int extend_by(void *arg, const struct fill_record *item, struct clog_error *err)
{
	backup_extend(arg, item);
	return 0;
}

/* Reads every record, because the state must know whether any of them has attributes. */
void backup_take_over(struct backup *backup, const struct service_log *log, uint64_t reach)
{
	const struct log_span span = {.log = log->id, .offset = log->next_offset, .next_offset = reach};
	walk(backup, &span, log->id, extend_by, backup, NULL);
}

int backup_end_chunk(struct backup *backup, struct clog_error *err)
{
	struct backup_chunk chunk = {.kind = BACKUP_RECORDS,
	                             .data = backup->chunk,
	                             .size = backup->chunk_size,
	                             .attributes = backup->chunk_attributes};
	if (backup->state.compresses)
		backup_chunk_compress(&chunk);
	backup->chunk_size = 0;
	backup->chunk_attributes = false;
	return chunk.size == 0 ? 0 : backup_put_chunk(&chunk, err);
}

int backup_break(struct backup *backup, struct clog_error *err)
{
	struct backup_chunk origins = {.data = backup->chunk};
	/* A single log's stream is restored as frames, which cannot have a gap. So switch to the form for many logs. */
	if (!backup->streams || backup->state.many || backup->last.record.entry == 0)
		return 0;
	backup->state.many = true;
	const int rc = backup_end_chunk(backup, err);
	backup_origins_encode(&backup->state, &origins);
	return rc == 0 ? backup_put_chunk(&origins, err) : rc;
}

int backup_add_item(struct backup *backup, struct fill_record *item, struct clog_error *err)
{
	backup_extend(backup, item);
	if (!backup->streams) {
		item->log = backup_origin(&backup->state, backup_log(&backup->state, item->log));
		return fill_archive(&backup->fill, item, err);
	}
	backup->chunk_size += backup_record_encode(item, backup->chunk_size > 0 ? &backup->last : NULL,
	                                           backup->chunk + backup->chunk_size);
	backup->chunk_attributes = backup->chunk_attributes || item->attributes.size > 0;
	backup->last = *item;
	return backup->chunk_size < CHUNK_SIZE ? 0 : backup_end_chunk(backup, err);
}

int backup_add(struct backup *backup, uint32_t id, const struct service_record *record, const void *data,
               struct clog_error *err)
{
	const struct service_log *const log = backup_log(&backup->state, id);
	struct service_record stored;
	if (record->newline) {
		stored = *record;
		service_record_store(&stored, true);
		record = &stored;
	}
	struct fill_record item = {
		.log = id,
		.position = log->stream_end,
		.record = {record->offset, record->entry, record->term, record->time_ns, record->size, record->crc32c},
		.data = data,
		.attributes = {record->attributes.data, record->attributes.size},
		.is_copy = record->attributes.size > 0 && cluster_is_companion(log->name)};
	if (record->offset != log->next_offset)
		return clog_error_set(err, -EBADMSG,
		                      "received record %" PRIu64 " of the log '%s', but expected record %" PRIu64,
		                      record->offset, log->name, log->next_offset);
	if (record->size > LOG_RECORD_SIZE_MAX || backup_checksum(data, record->size) != record->crc32c)
		return clog_error_set(err, -EBADMSG,
		                      "record %" PRIu64 " of the log '%s' is corrupt (checksum mismatch)",
		                      record->offset, log->name);
	progress_add(1, record->size);
	return backup_add_item(backup, &item, err);
}

/* ---- The end ---- */

static int archive_item(void *arg, const struct fill_record *item, struct clog_error *err)
{
	return fill_archive(arg, item, err);
}

/* The slots that have fragments. */
struct fragments {
	uint16_t slots[SERVICE_LOG_SLOTS];
	size_t count;
};

/* The range that covers a log's records in the state, including its fragments. Its offset is UINT64_MAX if absent. */
static struct log_span extent(const struct backup_state *state, const struct fragments *fragments, uint32_t id)
{
	struct log_span span = {.log = id, .offset = UINT64_MAX};
	for (size_t i = 0; i <= fragments->count; i++) {
		const struct service_log *const log = backup_log(state,
		                                                 i < fragments->count ? fragments->slots[i] : id);
		if (backup_origin(state, log) != id || log->name[0] == '\0')
			continue;
		if (log->first_offset < span.offset) {
			span.offset = log->first_offset;
			span.position = log->stream_begin;
		}
		span.next_offset = log->next_offset > span.next_offset ? log->next_offset : span.next_offset;
	}
	return span;
}

static void list_fragments(const struct backup_state *state, struct fragments *fragments)
{
	for (uint16_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		if (backup_is_fragment(state, &state->logs[slot]))
			fragments->slots[fragments->count++] = slot;
}

void backup_trim_packs(struct log *packs, const struct backup_state *state)
{
	struct fragments fragments = {0};
	struct log_span span;
	list_fragments(state, &fragments);
	for (uint64_t id = 0; id <= UINT32_MAX && log_archive_first(packs, (uint32_t)id, &span); id = span.log + 1ull) {
		const struct log_span live = extent(state, &fragments, span.log);
		log_archive_trim(packs, span.log, live.offset, live.position);
	}
}

/* Deletes dead packs, and merges some that are small or mostly dead. Damaged records stay in their packs. */
static int merge(struct backup *backup, const struct fragments *fragments, struct clog_error *err)
{
	const struct backup_reader reader = {backup->path, backup->state, backup->fill.log, .salvages = true};
	struct log_span *spans;
	const int count = log_archive_sparse(backup->fill.log, FILL_PACK_SIZE, &spans);
	int rc = count < 0 ? backup_fail(backup->path, count, err) : 0;
	for (int i = 0; rc == 0 && i < count; i++)
		if (spans[i].next_offset <= extent(&backup->state, fragments, spans[i].log).next_offset)
			rc = backup_walk(&reader, &spans[i], spans[i].log, archive_item, &backup->fill, err);
	free(spans);
	return rc == 0 ? fill_finish(&backup->fill, err) : rc;
}

static int free_space(struct backup *backup, struct clog_error *err)
{
	struct log *const packs = backup->fill.log;
	struct log_archive_stat before, after;
	struct fragments fragments = {0};
	int rc;
	list_fragments(&backup->state, &fragments);
	backup_trim_packs(packs, &backup->state);
	do {
		log_archive_stat(packs, &before);
		rc = merge(backup, &fragments, err);
		log_archive_stat(packs, &after);
	} while (rc == 0 && after.bytes < before.bytes);
	return rc;
}

int backup_finish(struct backup *backup, struct clog_error *err)
{
	int rc = backup->streams ? backup_end_chunk(backup, err) : fill_finish(&backup->fill, err);
	if (rc == 0)
		rc = put_end(backup, err);
	if (rc != 0)
		return rc;
	if (backup->streams)
		return output_flush(err) == 0 ? 0 : -EIO;
	return free_space(backup, err);
}
