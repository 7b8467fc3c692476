/* Finds damage in a folder's packs, and repairs it from the cluster.
 *
 * Each run checks the next part of the packs, and rechecks those that were damaged, so every run reports the losses. A
 * repair only adds a pack, whose records supersede the damaged ones, so it may be interrupted anywhere. A pack that
 * cannot be repaired stays as it is: the disk may read it later, or the operator may put a copy of it back. */
#include "cmd/backup/backup_copy.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/remote.h"
#include "log/scrub.h"

#include <endian.h>
#include <inttypes.h>
#include <sys/param.h>

#define PARTS 100U                         /* a full check of a folder is spread over this many runs */
#define PART_SIZE_MIN (UINT64_C(64) << 20) /* bounds on the bytes that one run checks */
#define PART_SIZE_MAX (UINT64_C(4) << 30)
#define SUSPECTS_MAX 16U /* the most damaged packs that the next run checks again */

/* The content of the file BACKUP_CHECKED, little-endian. It is only a hint: if it is lost, the check starts over. */
struct note {
	uint64_t next_pack, last_pack;
	uint64_t suspects[SUSPECTS_MAX]; /* the numbers of damaged packs; UINT64_MAX: unused */
};

/* ---- Checking ---- */

/* Checks the pack at scrub->place, and advances to the next one. */
static int scrub_next(struct copy *copy, struct log_scrub *scrub)
{
	struct log *const packs = copy->fetch.backup.fill.log;
	struct clog_error failure = {0};
	struct log_job *job;
	if (log_scrub_begin(packs, scrub, &job) != 0 || job == NULL)
		return clog_error_set(copy->fetch.err, -ENOMEM, "out of memory");
	log_job_run(job);
	if (log_job_end(packs, job, &failure) != 0)
		backup_report(&copy->reports, "%s", failure.text);
	progress_add(0, scrub->bytes);
	return 0;
}

static struct log_scrub scrub_from(uint64_t place, uint64_t last)
{
	return (struct log_scrub){.place = {.stage = LOG_SCRUB_PACKS, .number = place, .last_pack = last}};
}

static int check_next(struct copy *copy, struct log_scrub *scrub)
{
	struct buffer *const suspects = &copy->checking.suspects;
	const uint64_t place = scrub->place.number, *const known = suspects->data;
	const int rc = scrub_next(copy, scrub);
	if (rc != 0 || (scrub->finding == LOG_SCRUB_WHOLE && !scrub->failed))
		return rc;
	for (size_t i = 0; i < suspects->size / sizeof place; i++)
		if (known[i] == place)
			return 0;
	return buffer_add(suspects, &place, sizeof place) == 0
	               ? 0
	               : clog_error_set(copy->fetch.err, -ENOMEM, "out of memory");
}

/* If a companion has lost records, marks its log's kept records to be copied again. They can only be replaced all
 * together, because the backup gives the copies offsets of its own. */
static int check_kept(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct backup *const backup = &copy->fetch.backup;
	struct log_span span = backup_span(&backup->state, dest);
	if (!cluster_is_companion(dest->name) || !log_archive_lacks(backup->fill.log, &span))
		return CLOG_OK;
	source = backup_match_source(copy,
	                             backup_log(&backup->state, backup->state.owners[dest->id % SERVICE_LOG_SLOTS]));
	if (source == NULL || !backup_is_compacted(&source->log))
		return CLOG_OK;
	source->lacks_kept = true;
	progress_erase();
	(void)fprintf(stderr, "clog: %s: the compacted part of the log '%s' is damaged; copying it again\n",
	              backup->path, source->log.name);
	return CLOG_OK;
}

int backup_check(struct copy *copy)
{
	const struct backup *const backup = &copy->fetch.backup;
	struct log_archive_stat stat;
	struct note note;
	char path[PATH_MAX];
	if (backup->streams)
		return CLOG_OK;
	int rc = log_disk_path(path, backup->path, BACKUP_CHECKED, copy->fetch.err);
	const bool resumes = rc == 0 && !copy->check_all &&
	                     log_cell_peek(log_disk_posix(), path, &(struct log_cell){0}, &note, sizeof note, NULL) ==
	                             0;
	struct log_scrub scrub;
	progress_begin("checking", 0);
	for (size_t i = 0; resumes && rc == 0 && i < SUSPECTS_MAX && note.suspects[i] != UINT64_MAX; i++) {
		scrub = scrub_from(le64toh(note.suspects[i]), 0);
		rc = check_next(copy, &scrub);
	}
	log_archive_stat(backup->fill.log, &stat);
	const uint64_t size = copy->check_all ? UINT64_MAX : MIN(MAX(stat.bytes / PARTS, PART_SIZE_MIN), PART_SIZE_MAX);
	scrub = resumes ? scrub_from(le64toh(note.next_pack), le64toh(note.last_pack)) : scrub_from(0, 0);
	for (uint64_t done = 0; rc == 0 && done < size && scrub.place.stage == LOG_SCRUB_PACKS; done += scrub.bytes)
		rc = check_next(copy, &scrub);
	copy->checking.next_pack = scrub.place.number;
	copy->checking.last_pack = scrub.place.stage == LOG_SCRUB_PACKS ? scrub.place.last_pack : 0;
	return rc == 0 ? backup_each(copy, check_kept) : CLOG_FAILED;
}

/* ---- Repairing ---- */

/* Copies a lost span again, skipping records that are damaged in the cluster too. Returns as backup_fetch_records. */
static int copy_again(struct backup_fetch *fetch, const struct service_log *log, struct service_log *dest,
                      struct log_span lost)
{
	const struct service_log whole = *dest;
	const uint64_t end = MIN(lost.next_offset, log->next_offset);
	int rc = 0;
	for (dest->next_offset = MAX(lost.offset, log->first_offset); rc == 0 && dest->next_offset < end;) {
		rc = backup_fetch_position(fetch, log->id, dest->next_offset, &dest->stream_end);
		if (rc == 0)
			rc = backup_fetch_records(fetch, dest, end);
		if (rc != -EIO)
			break;
		lost = (struct log_span){.log = log->id, .offset = dest->next_offset, .next_offset = end};
		rc = backup_fetch_damage(fetch, &lost);
		dest->next_offset = lost.next_offset;
	}
	*dest = whole;
	return rc;
}

static int repair_log(struct copy *copy, struct source *source, struct service_log *dest)
{
	struct backup_fetch *const fetch = &copy->fetch;
	const uint64_t count = fetch->count;
	struct log_span rest = backup_span(&fetch->backup.state, dest);
	int rc = 0;
	source = backup_match_source(copy, dest);
	for (struct log_span lost = rest; rc == 0 && source != NULL && log_archive_lacks(fetch->backup.fill.log, &lost);
	     lost = rest) {
		rc = copy_again(fetch, &source->log, dest, lost);
		rest.offset = lost.next_offset;
	}
	if (rc == CLOG_FAILED || (fetch->count > count && fill_finish(&fetch->backup.fill, fetch->err) != 0))
		return CLOG_FAILED;
	if (rc != 0)
		backup_report(&copy->reports, "cannot repair the backup of the log '%s': %s", dest->name,
		              remote_meaning(rc));
	if (fetch->count > count) {
		progress_erase();
		(void)fprintf(stderr,
		              "clog: %s: repaired %" PRIu64
		              " damaged or missing records of the log '%s' from the cluster\n",
		              fetch->backup.path, fetch->count - count, dest->name);
	}
	fetch->count = count;
	return CLOG_OK;
}

static int report_log(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct backup *const backup = &copy->fetch.backup;
	struct log_span rest = backup_span(&backup->state, dest);
	char what[sizeof dest->name + 80];
	for (struct log_span lost = rest; log_archive_lacks(backup->fill.log, &lost); lost = rest) {
		if (cluster_is_companion(dest->name))
			(void)snprintf(what, sizeof what, "%" PRIu64 " records in the compacted part",
			               lost.next_offset - lost.offset);
		else
			(void)snprintf(what, sizeof what, "records %" PRIu64 " to %" PRIu64, lost.offset,
			               lost.next_offset - 1);
		const bool wanted = copy->only == NULL || backup_is_of(&backup->state, dest, copy->only);
		backup_report(&copy->reports, "%s: %s of the log '%.*s' are damaged or missing, and %s", backup->path,
		              what, (int)strcspn(dest->name, "/"), dest->name,
		              wanted ? "could not be copied again; a restore needs --salvage"
		                     : "only a backup of that log can repair them");
		rest.offset = lost.next_offset;
	}
	return CLOG_OK;
}

/* Rewrites packs in which only a header or a directory is damaged, and lists those that stay damaged in *note. */
static int repair_packs(struct copy *copy, struct note *note)
{
	const uint64_t *const places = copy->checking.suspects.data;
	size_t count = 0;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < copy->checking.suspects.size / sizeof *places; i++) {
		struct log_scrub scrub = scrub_from(places[i], 0);
		rc = scrub_next(copy, &scrub);
		const bool flawed = rc == 0 && scrub.finding == LOG_SCRUB_FLAWED;
		if (flawed) {
			scrub = scrub_from(places[i], 0);
			scrub.repairs = true;
			rc = scrub_next(copy, &scrub);
		}
		progress_erase();
		if (flawed && !scrub.failed)
			(void)fprintf(stderr, "clog: %s: repaired the damaged index in this file\n", scrub.path);
		if ((scrub.finding == LOG_SCRUB_DAMAGED || scrub.failed) && count < SUSPECTS_MAX)
			note->suspects[count++] = htole64(places[i]);
	}
	return rc;
}

int backup_check_repair(struct copy *copy)
{
	const struct backup *const backup = &copy->fetch.backup;
	struct note note = {htole64(copy->checking.next_pack), htole64(copy->checking.last_pack)};
	char path[PATH_MAX];
	if (backup->streams)
		return CLOG_OK;
	progress_begin("repairing", 0);
	if (backup->state.from_copy)
		(void)fprintf(stderr,
		              "clog: %s/" BACKUP_STATE ": repaired this damaged or missing file from its copy\n",
		              backup->path);
	memset(note.suspects, 0xff, sizeof note.suspects);
	copy->fetch.last_entry = UINT64_MAX;
	if (backup_each(copy, repair_log) != CLOG_OK || backup_each(copy, report_log) != CLOG_OK ||
	    repair_packs(copy, &note) != 0 || log_disk_path(path, backup->path, BACKUP_CHECKED, copy->fetch.err) != 0)
		return CLOG_FAILED;
	return log_cell_save(log_disk_posix(), backup->path, path, &(struct log_cell){0}, &note, sizeof note,
	                     copy->fetch.err) == 0
	               ? CLOG_OK
	               : CLOG_FAILED;
}
