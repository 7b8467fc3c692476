/* Reading a backup: its state, then its records one after the other. */
#include "cmd/backup/backup_code.h"

#include "base/error/error.h"
#include "log/scrub.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PIPE_SIZE (1 << 20) /* the size of stdin's pipe buffer, so that the sender can run ahead */

/* ---- A stream ---- */

static int open_stream(struct backup_reader *reader, struct clog_error *err)
{
	struct backup_chunk chunk = {.data = reader->state.data};
	fcntl(STDIN_FILENO, F_SETPIPE_SZ, PIPE_SIZE);
	int rc = backup_chunk_read(&chunk, stdin);
	if (rc == 0)
		rc = chunk.kind == BACKUP_PLAN ? backup_state_decode(&reader->state, &chunk) : -EBADMSG;
	return rc == 0 || (reader->salvages && rc == -EBADMSG) ? 0 : backup_fail(reader->path, rc, err);
}

/* The latest run of consecutive records that the stream has delivered for one log. */
struct seen {
	struct log_span span;
	bool copies;
};

/* Extends the item's log to include it, if the state has that log. Salvage needs this if the final state is lost. */
static void follow(struct backup_state *state, const struct fill_record *item)
{
	struct service_log unknown, *const log = backup_log(state, item->log);
	backup_state_extend(state, log->id == item->log ? log : &unknown, item);
}

/* While skipping damage, the search for a header can land in a record that itself contains a backup. The chunks then
 * contradict each other, and this reports it. */
static int refuse_foreign(struct clog_error *err)
{
	return clog_error_set(err, -EBADMSG, "stdin: cannot salvage the backup: it contains parts of another one");
}

/* Decodes a chunk's records and calls cb for each. `seen` is an array, indexed by the slot of the log. */
static int give_chunk(struct backup_reader *reader, const struct backup_chunk *chunk, struct seen *seen, backup_cb cb,
                      void *arg, struct clog_error *err)
{
	struct fill_record item = {0};
	int rc = 0;
	for (size_t at = 0; rc == 0 && at < chunk->size;) {
		if (backup_record_decode(&item, chunk, &at) != 0)
			return backup_fail("stdin", -EBADMSG, err);
		struct seen *const latest = &seen[item.log % SERVICE_LOG_SLOTS];
		struct log_span *const span = &latest->span;
		if (reader->salvages && span->log == item.log && item.record.offset < span->next_offset)
			return refuse_foreign(err);
		if (reader->salvages)
			follow(&reader->state, &item);
		if (span->log != item.log || span->next_offset != item.record.offset ||
		    span->next_position != item.position || latest->copies != item.is_copy)
			*latest = (struct seen){{.log = item.log, .offset = item.record.offset}, item.is_copy};
		span->next_offset = item.record.offset + 1;
		span->next_position = item.position + item.record.size;
		rc = cb(arg, &item, err);
	}
	return rc;
}

static int end_stream(struct backup_reader *reader, const struct backup_chunk *chunk, const struct seen *seen,
                      struct clog_error *err)
{
	memcpy(reader->state.data, chunk->data, chunk->size);
	const int rc = chunk->kind == BACKUP_END ? backup_state_decode(&reader->state, chunk) : -EBADMSG;
	if (rc != 0)
		return backup_fail(reader->path, rc, err);
	if (reader->salvages)
		return 0;
	for (uint32_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++, seen++) {
		const struct service_log *const log = &reader->state.logs[slot];
		if (log->first_offset < log->next_offset &&
		    (seen->span.log != log->id || seen->span.offset != log->first_offset ||
		     seen->span.next_offset != log->next_offset || seen->copies != cluster_is_companion(log->name)))
			return clog_error_set(err, -EBADMSG, "stdin: records of the log '%s' are missing", log->name);
	}
	return getchar() == EOF ? 0
	                        : clog_error_set(err, -EBADMSG, "stdin: unexpected data after the end of the backup");
}

/* Reads the next intact chunk from stdin, skipping damage. Returns false at the end, or with an error in *rc. */
static bool salvage_chunk(struct backup_chunk *chunk, int *rc)
{
	chunk->searches = true;
	do
		*rc = backup_chunk_read(chunk, stdin);
	while (*rc == -EBADMSG && !feof(stdin) && !ferror(stdin));
	const bool found = *rc == 0;
	*rc = backup_is_damage(*rc) ? 0 : *rc;
	return found;
}

static int take_chunk(struct backup_reader *reader, const struct backup_chunk *chunk, struct seen *seen, backup_cb cb,
                      void *arg, struct clog_error *err)
{
	if (chunk->kind == BACKUP_RECORDS)
		return give_chunk(reader, chunk, seen, cb, arg, err);
	if (chunk->kind != BACKUP_ORIGINS && chunk->kind != BACKUP_SLIPS)
		return end_stream(reader, chunk, seen, err);
	reader->state.many = reader->state.many || chunk->kind == BACKUP_ORIGINS;
	const int rc = chunk->kind == BACKUP_ORIGINS ? backup_origins_decode(&reader->state, chunk)
	                                             : backup_slips_take(&reader->state.slips, chunk);
	return rc == 0 ? 0 : backup_fail(reader->path, rc, err);
}

static int salvage_stream(struct backup_reader *reader, struct backup_chunk *chunk, struct seen *seen, backup_cb cb,
                          void *arg, struct clog_error *err)
{
	int rc = 0;
	for (reader->lacks_end = true; salvage_chunk(chunk, &rc); reader->lacks_end = chunk->kind != BACKUP_END) {
		if (!reader->lacks_end || chunk->kind == BACKUP_PLAN)
			return refuse_foreign(err);
		reader->lacks_slips = chunk->kind == BACKUP_END && chunk->slip_count != reader->state.slips.count;
		chunk->slip_count = reader->state.slips.count;
		rc = take_chunk(reader, chunk, seen, cb, arg, err);
		if (rc != 0)
			return rc;
	}
	return rc == 0 ? 0 : backup_fail(reader->path, rc, err);
}

static int run_stream(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err)
{
	struct seen *const seen = calloc(SERVICE_LOG_SLOTS, sizeof *seen);
	struct backup_chunk chunk = {.kind = BACKUP_RECORDS, .data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	int rc = seen == NULL || chunk.data == NULL ? backup_fail(reader->path, -ENOMEM, err) : 0;
	if (rc == 0 && reader->salvages)
		rc = salvage_stream(reader, &chunk, seen, cb, arg, err);
	while (rc == 0 && !reader->salvages && chunk.kind != BACKUP_END) {
		rc = backup_chunk_read(&chunk, stdin);
		rc = rc == 0 ? take_chunk(reader, &chunk, seen, cb, arg, err) : backup_fail(reader->path, rc, err);
	}
	free(chunk.data);
	free(seen);
	return rc;
}

/* ---- A folder ---- */

static bool has(const char *folder, const char *name)
{
	char path[PATH_MAX];
	return snprintf(path, sizeof path, "%s/%s", folder, name) < (int)sizeof path && access(path, F_OK) == 0;
}

static int open_folder(struct backup_reader *reader, struct log_disk *disk, struct clog_error *err)
{
	char path[PATH_MAX];
	struct clog_error unread = {0};
	int rc = backup_state_load(&reader->state, reader->path, &unread);
	reader->lacks_end = reader->salvages && backup_is_damage(rc) && has(reader->path, BACKUP_LOG) &&
	                    !has(reader->path, "identity");
	if (rc == -ENOENT && !reader->lacks_end)
		return clog_error_as(
			err, REFUSAL_NOT_A_BACKUP,
			"%s: not a backup, or the first backup into it did not finish (the file '" BACKUP_STATE
			"' is missing)",
			reader->path);
	if (rc != 0 && !reader->lacks_end)
		return clog_error_wrap(err, &unread, "%s", unread.text);
	snprintf(path, sizeof path, "%s/" BACKUP_LOG, reader->path);
	const struct log_options options = {.disk = disk, .path = path, .bulk = true, .read_only = true};
	rc = log_open(&reader->log, &options, err);
	if (rc == 0 && !reader->lacks_end)
		backup_trim_packs(reader->log, &reader->state);
	return rc;
}

struct giving {
	struct backup_state *state;
	backup_cb cb;
	void *arg;
};

static int give_followed(void *arg, const struct fill_record *item, struct clog_error *err)
{
	const struct giving *const giving = arg;
	follow(giving->state, item);
	return giving->cb(giving->arg, item, err);
}

/* For a folder whose state is lost: calls cb for every record in the packs. */
static int run_packs(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err)
{
	struct log_span span;
	int rc = 0;
	for (uint64_t id = 0; rc == 0 && id <= UINT32_MAX && log_archive_first(reader->log, (uint32_t)id, &span);
	     id = span.log + 1ull)
		rc = backup_walk(reader, &span, span.log, give_followed, &(struct giving){&reader->state, cb, arg},
		                 err);
	return rc;
}

int backup_walk(const struct backup_reader *reader, const struct log_span *span, uint32_t id, backup_cb cb, void *arg,
                struct clog_error *err)
{
	struct log_read read = {.kind = LOG_READ_RANGE,
	                        .viewed = !reader->frames,
	                        .attributes = true,
	                        .log = span->log,
	                        .offset = span->offset,
	                        .size = LOG_READ_SIZE_MAX};
	int rc = 0;
	while (rc == 0 && read.offset < span->next_offset) {
		rc = log_read_begin(reader->log, &read);
		if (rc == 0) {
			log_read_run(&read, true);
			rc = log_read_end(reader->log, &read);
		}
		if (reader->salvages && backup_is_damage(rc)) {
			read.offset = log_readable_after(reader->log, span->log, read.offset);
			rc = 0;
			continue;
		}
		if (rc != 0)
			rc = clog_error_set(err, rc == -ENOENT ? -EBADMSG : rc,
			                    "%s: cannot read record %" PRIu64 " of the log '%s': %s", reader->path,
			                    read.offset, backup_log(&reader->state, id)->name,
			                    rc == -ENOENT    ? "it is missing"
			                    : rc == -EBADMSG ? "it is damaged"
			                                     : strerror(-rc));
		struct fill_record item = {.log = id, .position = read.record_stream};
		uint32_t at = 0;
		while (rc == 0 && read.offset < span->next_offset &&
		       log_read_next(&read, &at, &item.record, &item.data)) {
			item.attributes = log_read_attributes(item.data);
			rc = cb(arg, &item, err);
			item.position += item.record.size;
			read.offset++;
		}
	}
	log_read_finish(&read);
	return rc;
}

/* ---- Streams and folders ---- */

bool backup_reader_finds(const char *path)
{
	return !has(path, "identity") &&
	       (has(path, BACKUP_STATE) || has(path, BACKUP_STATE_COPY) || has(path, BACKUP_LOCK));
}

static int open_any(struct backup_reader *reader, struct log_disk *disk, const char *path, bool salvages,
                    struct clog_error *err)
{
	const bool streams = strcmp(path, "-") == 0;
	*reader = (struct backup_reader){.path = streams ? "stdin" : path, .salvages = salvages};
	if (backup_state_init(&reader->state) != 0)
		return backup_fail(reader->path, -ENOMEM, err);
	const int rc = streams ? open_stream(reader, err) : open_folder(reader, disk, err);
	if (rc == 0 && reader->state.size == 0)
		*reader->state.logs = (struct service_log){.name = SERVICE_DEFAULT_LOG_NAME};
	return rc;
}

int backup_reader_open(struct backup_reader *reader, const char *path, struct clog_error *err)
{
	return open_any(reader, log_disk_posix(), path, false, err);
}

int backup_reader_open_damaged(struct backup_reader *reader, const char *path, struct clog_error *err)
{
	return open_any(reader, log_disk_posix(), path, true, err);
}

int backup_reader_open_on(struct backup_reader *reader, struct log_disk *disk, const char *path, struct clog_error *err)
{
	return open_any(reader, disk, path, false, err);
}

int backup_reader_run(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err)
{
	int rc = 0;
	if (reader->log == NULL)
		return run_stream(reader, cb, arg, err);
	if (reader->lacks_end)
		return run_packs(reader, cb, arg, err);
	for (uint32_t slot = 0; rc == 0 && slot < SERVICE_LOG_SLOTS; slot++) {
		const struct service_log *const log = &reader->state.logs[slot];
		const struct log_span span = backup_span(&reader->state, log);
		rc = backup_walk(reader, &span, log->id, cb, arg, err);
	}
	return rc;
}

void backup_reader_close(struct backup_reader *reader)
{
	log_close(reader->log);
	backup_state_finish(&reader->state);
}
