#include "cmd/backup/digest.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/backup/backup.h"
#include "cmd/tool/progress.h"
#include "log/scrub.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <isa-l/crc.h>

/* ---- Sums ---- */

static uint32_t add_number(uint32_t checksum, uint64_t number)
{
	unsigned char bytes[8];
	for (int i = 0; i < 8; i++)
		bytes[i] = (unsigned char)(number >> (8 * i));
	return ~crc32_iscsi(bytes, sizeof bytes, ~checksum);
}

static uint32_t add_record(uint32_t checksum, const struct log_record *record, struct log_bytes attributes)
{
	checksum = add_number(checksum, record->offset);
	checksum = add_number(checksum, record->entry);
	checksum = add_number(checksum, record->term);
	checksum = add_number(checksum, (uint64_t)record->size << 32 | record->crc32c);
	return attributes.size > 0 ? ~crc32_iscsi((unsigned char *)attributes.data, (int)attributes.size, ~checksum)
	                           : checksum;
}

/* Reads once; what it gives is valid until the next time. */
static int fetch(struct log *log, struct log_read *read)
{
	read->attributes = read->viewed; /* only such logs can have any */
	const int status = log_read_begin(log, read);
	if (status < 0)
		return status == -ENOENT && read->viewed ? -EBADMSG : status; /* its pack is lost */
	log_read_run(read, true);
	return log_read_end(log, read);
}

/* The id under which the packs have a log's records. */
static uint32_t stored_id(const struct digest *digest, uint32_t id)
{
	const struct backup_fragment *const fragments = digest->fragments;
	return fragments != NULL && fragments[id % SERVICE_LOG_SLOTS].id == id
	               ? fragments[id % SERVICE_LOG_SLOTS].origin
	               : id;
}

int digest_record(const struct digest *digest, uint32_t log, uint64_t offset, uint32_t *checksum)
{
	struct log_read read = {
		.kind = LOG_READ_RECORD, .viewed = digest->viewed, .log = stored_id(digest, log), .offset = offset};
	const int status = fetch(digest->log, &read);
	if (status == 0)
		*checksum = add_record(0, &read.record, read.record_attributes);
	log_read_finish(&read);
	return status;
}

/* ---- Of a log ---- */

static void tell_file(void *arg, const char *path, bool repairable)
{
	const struct digest *digest = arg;
	progress_erase();
	(void)fprintf(digest->report, "%s is damaged%s\n", path,
	              digest->fragments != NULL ? "; 'clog backup --check-all' repairs what the cluster still has"
	              : repairable              ? "; clogd's background check (scrub) will repair it without data loss"
	                                        : "");
}

static void tell_refusal(void *arg, const char *sentence)
{
	const struct digest *digest = arg;
	progress_erase();
	(void)fprintf(digest->report, "clogd would not start: %s\n", sentence);
}

/* Checks every byte of every file; and what a start needs, if it is a member's folder. */
static int audit(struct digest *digest, const char *data, struct clog_error *err)
{
	struct cluster_findings findings = {.file_cb = tell_file, .refusal_cb = tell_refusal, .arg = digest};
	const struct log_damage *damage;
	const int status = cluster_audit(digest->log, log_disk_posix(), data, &findings, err);
	digest->damage += log_damage(digest->log, &damage) + findings.files + (findings.refused && findings.files == 0);
	return status;
}

/* A member that was stopped has a checkpoint at the last entry, if that is committed. */
static void find_checkpoint(struct digest *digest)
{
	struct log_tail end;
	void *data;
	size_t size;
	if (log_checkpoint(digest->log, &end, &data, &size) != 0)
		return;
	free(data);
	digest->entry = end.entry > digest->entry ? end.entry : digest->entry;
}

/* Finds the last entry that a frame says was committed, and the offset after its records. Frames that cannot be read are
 * passed over one by one. */
static int find_commit(struct digest *digest, uint64_t first_entry)
{
	struct log_tail tail;
	log_tail(digest->log, &tail);
	struct log_read read = {.kind = LOG_READ_FRAMES, .size = LOG_READ_SIZE_MAX};
	int status = 0;
	for (read.entry = first_entry; read.entry <= tail.entry && (status == 0 || status == -EBADMSG);) {
		status = fetch(digest->log, &read);
		if (status < 0)
			read.entry++;
		struct log_header header;
		for (uint32_t position = 0; status == 0 && position < read.data_size; position += header.size) {
			const char *const frame = (const char *)read.data + position;
			status = log_frame_peek(frame, read.data_size - position, &header);
			if (status < 0)
				break;
			digest->entry = header.commit > digest->entry ? header.commit : digest->entry;
			read.entry = header.entry + 1;
			if (header.extended && !digest->viewed)
				status = -EUCLEAN;
		}
	}
	log_read_finish(&read);
	return status == -EBADMSG ? 0 : status;
}

struct digest_range *digest_range_of(struct digest_log *log, uint64_t offset)
{
	if (log->count > 0 && offset / DIGEST_RANGE == log->ranges[log->count - 1].first / DIGEST_RANGE)
		return &log->ranges[log->count - 1];
	if ((log->count & (log->count - 1)) == 0) {
		const size_t capacity = log->count == 0 ? 1 : log->count * 2;
		struct digest_range *const ranges = realloc(log->ranges, capacity * sizeof *ranges);
		if (ranges == NULL)
			return NULL;
		log->ranges = ranges;
	}
	log->ranges[log->count] = (struct digest_range){.first = offset, .next = offset};
	return &log->ranges[log->count++];
}

/* Takes in a record, or one that cannot be read (NULL). */
static int take(struct digest_log *log, uint64_t offset, const struct log_record *record, struct log_bytes attributes)
{
	struct digest_range *const range = digest_range_of(log, offset);
	if (range == NULL)
		return -ENOMEM;
	range->next = offset + 1;
	progress_add(1, 0);
	if (record != NULL)
		range->checksum = add_record(range->checksum, record, attributes);
	else
		range->damaged++;
	log->next = offset + 1;
	return 0;
}

/* Records from an offset on, as many as come at once. *more is false at the first that is not known to be committed. */
static int read_some(struct digest *digest, struct digest_log *log, uint64_t end, struct log_read *read, bool *more)
{
	int status = fetch(digest->log, read);
	if (status == -EBADMSG) { /* one of them is damaged: the first is taken alone */
		struct log_read one = {
			.kind = LOG_READ_RECORD, .viewed = read->viewed, .log = read->log, .offset = read->offset};
		status = fetch(digest->log, &one);
		if (status == -EBADMSG && digest->viewed && digest->damage == 0)
			digest->damage = 1;
		*more = status != 0 || one.record.entry <= digest->entry;
		if (*more && (status == 0 || status == -EBADMSG))
			status = take(log, read->offset, status == 0 ? &one.record : NULL, one.record_attributes);
		log_read_finish(&one);
		read->offset++;
		return status;
	}
	struct log_record record;
	const void *data;
	for (uint32_t position = 0; status == 0 && *more && log_read_next(read, &position, &record, &data);) {
		*more = record.entry <= digest->entry && record.offset < end;
		if (*more)
			status = take(log, record.offset, &record, log_read_attributes(data));
		read->offset = record.offset + 1;
	}
	return status;
}

/* Lowers the log's end to what is known to be committed. */
static int read_log(struct digest *digest, struct digest_log *log)
{
	const uint64_t end = log->next;
	struct log_read read = {.kind = LOG_READ_RANGE,
	                        .viewed = digest->viewed,
	                        .log = stored_id(digest, log->id),
	                        .offset = log->first,
	                        .size = LOG_READ_SIZE_MAX};
	int status = 0;
	digest->records += cluster_is_internal(log->name) ? 0 : end - log->first;
	log->next = log->first;
	for (bool more = true; status == 0 && more && read.offset < end;)
		status = read_some(digest, log, end, &read, &more);
	log_read_finish(&read);
	return status;
}

/* ---- Of a folder ---- */

static int take_logs(void *arg, const struct cluster_saved *saved)
{
	struct digest *const digest = arg;
	digest->viewed = true;
	digest->entry = saved->entry;
	digest->count = saved->log_count;
	for (size_t i = 0; i < saved->log_count; i++) {
		const struct service_log *const log = &saved->logs[i];
		digest->logs[i] = (struct digest_log){
			.id = log->id, .first = log->first_offset, .next = log->next_offset};
		memcpy(digest->logs[i].name, log->name, sizeof log->name);
	}
	return 0;
}

static int unreadable(const char *source, int status, struct clog_error *err)
{
	return clog_error_set(err, status, "cannot read %s: %s", source,
	                      status == -EUCLEAN ? "its list of logs is corrupt" : strerror(-status));
}

static ssize_t read_and_count(struct log_disk *disk, int handle, void *data, size_t size, uint64_t position, bool wait)
{
	const ssize_t got = log_disk_posix()->read(disk, handle, data, size, position, wait);
	progress_add(0, got > 0 ? (uint64_t)got : 0);
	return got;
}

/* The ordinary disk, whose reads count as progress. */
static struct log_disk *counting_disk(void)
{
	static struct log_disk disk;
	disk = *log_disk_posix();
	disk.read = read_and_count;
	return &disk;
}

static int open_member(struct digest *digest, const char *path, struct clog_error *err)
{
	const struct log_options options = {.disk = counting_disk(), .path = path, .read_only = true};
	struct cluster_contents contents;
	struct log_stat stat;
	struct log_tail tail;
	int status = log_open(&digest->log, &options, err);
	if (status < 0)
		return status;
	log_stat(digest->log, &stat);
	log_tail(digest->log, &tail);
	digest->logs->first = stat.first_offset;
	digest->logs->next = tail.next_offset;
	status = cluster_of_log(digest->log, &contents, NULL);
	digest->cluster = contents.id;
	const struct cluster_saved base = {
		.entry = stat.first_entry - 1, .logs = contents.logs, .log_count = contents.log_count};
	if (status == 0 && contents.log_count > 0)
		take_logs(digest, &base);
	free(contents.logs);
	if (status == 0 || status == -EBADMSG) /* damage is found here, and told of later */
		status = find_commit(digest, stat.first_entry);
	find_checkpoint(digest);
	return status == 0 ? 0 : unreadable(path, status, err);
}

static int open_backup(struct digest *digest, const char *source, struct clog_error *err)
{
	struct backup_reader reader;
	int status = backup_reader_open_on(&reader, counting_disk(), source, err);
	if (status == 0 && cluster_saved_decode(reader.state.data, reader.state.size, take_logs, digest) != 0)
		status = unreadable(source, -ENOMEM, err);
	progress_erase();
	if (status == 0)
		backup_print_fragments(&reader.state, source, stderr);
	digest->fragments = reader.state.fragments;
	reader.state.fragments = NULL;
	digest->damage = reader.state.from_copy;
	if (reader.state.from_copy)
		(void)fprintf(digest->report,
		              "%s/" BACKUP_STATE " is damaged or missing; the next backup repairs it from its copy\n",
		              source);
	digest->log = reader.log;
	reader.log = NULL;
	backup_reader_close(&reader);
	return status;
}

static int open_folder(struct digest *digest, const char *source, struct clog_error *err)
{
	char path[PATH_MAX];
	struct stat log_;
	if (snprintf(path, sizeof path, "%s/log", source) >= (int)sizeof path)
		return clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", source);
	if (stat(path, &log_) < 0)
		return clog_error_as(err, REFUSAL_NOTHING_TO_VERIFY, "%s: not a member's data folder: %s", source,
		                     strerror(errno));
	const bool backup = backup_reader_finds(source);
	progress_begin("checking files", 0);
	int status = backup ? open_backup(digest, source, err) : open_member(digest, path, err);
	if (status == 0)
		status = audit(digest, backup ? NULL : source, err);
	if (status < 0)
		return status;
	uint64_t records = 0;
	for (size_t i = 0; i < digest->count; i++)
		records += digest->logs[i].next - digest->logs[i].first;
	progress_begin("checking records", records);
	for (size_t i = 0; status >= 0 && i < digest->count; i++)
		status = read_log(digest, &digest->logs[i]);
	return status >= 0 ? 0 : unreadable(source, status, err);
}

int digest_open(struct digest *digest, const char *source, FILE *report, struct clog_error *err)
{
	struct stat stat_;
	*digest = (struct digest){.report = report, .logs = calloc(SERVICE_LOGS_MAX + 1, sizeof *digest->logs)};
	if (digest->logs == NULL || stat(source, &stat_) < 0)
		return clog_error_path(err, -errno, "%s", source);
	digest->logs[digest->count++] = (struct digest_log){.name = SERVICE_DEFAULT_LOG_NAME};
	const int status = S_ISDIR(stat_.st_mode) ? open_folder(digest, source, err) : digest_load(digest, source, err);
	progress_end();
	return status;
}

void digest_close(struct digest *digest)
{
	log_close(digest->log);
	for (size_t i = 0; i < digest->count; i++)
		free(digest->logs[i].ranges);
	free(digest->logs);
	free(digest->fragments);
	*digest = (struct digest){0};
}
