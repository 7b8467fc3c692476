/* Reading a backup: its state, then its records one after the other. */
#include "cmd/backup/backup_code.h"

#include "base/error/error.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define PIPE_SIZE (1 << 20) /* bytes that a stream's sender may be ahead */

/* ---- A stream ---- */

static int open_stream(struct backup_reader *reader, struct clog_error *err)
{
	struct backup_chunk chunk = {.data = reader->state.data};
	fcntl(STDIN_FILENO, F_SETPIPE_SZ, PIPE_SIZE);
	int rc = backup_chunk_read(&chunk, stdin);
	if (rc == 0)
		rc = chunk.kind == BACKUP_PLAN ? backup_state_decode(&reader->state, &chunk) : -EBADMSG;
	return rc == 0 ? 0 : backup_fail(reader->path, rc, err);
}

/* A log's latest records that came without a gap. */
struct seen {
	struct log_span span;
	bool copies;
};

/* seen is by slot. */
static int give_chunk(const struct backup_chunk *chunk, struct seen *seen, backup_cb cb, void *arg,
                      struct clog_error *err)
{
	struct fill_record item = {0};
	int rc = 0;
	for (size_t at = 0; rc == 0 && at < chunk->size;) {
		if (backup_record_decode(&item, chunk, &at) != 0)
			return backup_fail("stdin", -EBADMSG, err);
		struct seen *const latest = &seen[item.log % SERVICE_LOG_SLOTS];
		struct log_span *const span = &latest->span;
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

static int run_stream(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err)
{
	struct seen *const seen = calloc(SERVICE_LOG_SLOTS, sizeof *seen);
	struct backup_chunk chunk = {.kind = BACKUP_RECORDS, .data = malloc(BACKUP_CHUNK_SIZE_MAX)};
	int rc = 0;
	while (rc == 0 && chunk.kind != BACKUP_END) {
		rc = seen == NULL || chunk.data == NULL ? -ENOMEM : backup_chunk_read(&chunk, stdin);
		if (rc == 0 && chunk.kind == BACKUP_ORIGINS)
			rc = backup_origins_decode(&reader->state, &chunk);
		if (rc == 0 && chunk.kind == BACKUP_SLIPS)
			rc = backup_slips_take(&reader->state.slips, &chunk);
		if (rc != 0)
			backup_fail(reader->path, rc, err);
		else if (chunk.kind == BACKUP_RECORDS)
			rc = give_chunk(&chunk, seen, cb, arg, err);
		else if (chunk.kind == BACKUP_ORIGINS)
			reader->state.many = true;
		else if (chunk.kind != BACKUP_SLIPS)
			rc = end_stream(reader, &chunk, seen, err);
	}
	free(chunk.data);
	free(seen);
	return rc;
}

/* ---- A folder ---- */

static int open_folder(struct backup_reader *reader, struct log_disk *disk, struct clog_error *err)
{
	char path[PATH_MAX];
	const int rc = backup_state_load(&reader->state, reader->path, err);
	if (rc == -ENOENT)
		return clog_error_set(
			err, rc,
			"%s: not a backup, or the first backup into it did not finish (the file '" BACKUP_STATE
			"' is missing)",
			reader->path);
	snprintf(path, sizeof path, "%s/" BACKUP_LOG, reader->path);
	const struct log_options options = {.disk = disk, .path = path, .read_only = true};
	return rc == 0 ? log_open(&reader->log, &options, err) : rc;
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

/* ---- Both ---- */

static bool has(const char *folder, const char *name)
{
	char path[PATH_MAX];
	return snprintf(path, sizeof path, "%s/%s", folder, name) < (int)sizeof path && access(path, F_OK) == 0;
}

bool backup_reader_finds(const char *path)
{
	return !has(path, "identity") && (has(path, BACKUP_STATE) || has(path, BACKUP_LOCK));
}

int backup_reader_open(struct backup_reader *reader, const char *path, struct clog_error *err)
{
	return backup_reader_open_on(reader, log_disk_posix(), path, err);
}

int backup_reader_open_on(struct backup_reader *reader, struct log_disk *disk, const char *path, struct clog_error *err)
{
	const bool streams = strcmp(path, "-") == 0;
	*reader = (struct backup_reader){.path = streams ? "stdin" : path};
	if (backup_state_init(&reader->state) != 0)
		return backup_fail(reader->path, -ENOMEM, err);
	return streams ? open_stream(reader, err) : open_folder(reader, disk, err);
}

int backup_reader_run(struct backup_reader *reader, backup_cb cb, void *arg, struct clog_error *err)
{
	int rc = 0;
	if (reader->log == NULL)
		return run_stream(reader, cb, arg, err);
	for (uint32_t slot = 0; rc == 0 && slot < SERVICE_LOG_SLOTS; slot++) {
		const struct service_log *const log = &reader->state.logs[slot];
		const struct log_span span = {.log = backup_origin(&reader->state, log),
		                              .offset = log->first_offset,
		                              .next_offset = log->next_offset};
		rc = backup_walk(reader, &span, log->id, cb, arg, err);
	}
	return rc;
}

void backup_reader_close(struct backup_reader *reader)
{
	log_close(reader->log);
	backup_state_finish(&reader->state);
}
