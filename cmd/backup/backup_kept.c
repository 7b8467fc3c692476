/* The backup of a compacted log mirrors its compaction: a companion holds copies of the cluster's kept records, and the
 * log itself begins at the cluster's first offset.
 *
 * Compaction drops a record because of a later one, which may lie beyond the end at which the run meant to stop. So
 * after reading kept records, the run lists the ends of all logs again (copy.outdated). If compaction then overtakes
 * the run, it appends the further kept records to the companion, like a consumer. It never appends to the companion of
 * an earlier run, because the tombstones for those values may have expired since.
 *
 * A folder's packs store the copies under a new id whenever the kept records are replaced, so the old ones stay valid
 * until the state is written. */
#include "cmd/backup/backup_copy.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>
#include <time.h>

#define READING_HOURS_MAX 12 /* time limit for copying a log's kept records: half the lifetime of tombstones */

/* ---- Companions ---- */

static uint32_t *origin_of(const struct copy *copy, const struct service_log *companion)
{
	return &copy->fetch.backup.state.fragments[companion->id % SERVICE_LOG_SLOTS].origin;
}

/* Whether a companion's records are stored under this id, or would be after a rollback, even if its packs are lost. */
static bool is_origin(const struct copy *copy, uint32_t id)
{
	for (size_t slot = 0; slot < SERVICE_LOG_SLOTS; slot++)
		if (copy->fetch.backup.state.fragments[slot].origin == id || copy->sources[slot].following.origin == id)
			return true;
	return false;
}

/* Returns an id that the packs do not use. It comes from the top of the range, which a cluster's ids never reach. */
static uint32_t unused_origin(struct copy *copy)
{
	const struct backup *const backup = &copy->fetch.backup;
	struct log_span span;
	uint32_t id;
	do
		id = UINT32_MAX - ++copy->origin_count;
	while (!backup->streams &&
	       ((log_archive_first(backup->fill.log, id, &span) && span.log == id) || is_origin(copy, id)));
	return id;
}

/* Finds or adds dest's companion, and copies the source's flags. Returns NULL, with a report, if the backup is full. */
static struct service_log *equip(struct copy *copy, const struct source *source, struct service_log *dest)
{
	struct service_log *companion = backup_companion(&copy->fetch.backup.state, dest);
	if (companion == NULL) {
		struct service_log like = {.id = unused_origin(copy)};
		snprintf(like.name, sizeof like.name, "%.200s/kept", dest->name);
		companion = backup_gap_add(copy, &like, false);
	}
	if (companion == NULL)
		return NULL;
	copy->fetch.backup.state.owners[companion->id % SERVICE_LOG_SLOTS] = dest->id;
	service_log_set_flags(dest, ~0U, service_log_flags(&source->log));
	return companion;
}

void backup_kept_drop(struct copy *copy, struct service_log *dest)
{
	struct service_log *const companion = backup_companion(&copy->fetch.backup.state, dest);
	if (companion != NULL)
		backup_gap_drop(copy, companion);
	dest->compacted = 0;
	dest->compact = false;
}

void backup_kept_move(struct copy *copy, struct service_log *from, struct service_log *to)
{
	const struct service_log *const companion = backup_companion(&copy->fetch.backup.state, from);
	backup_kept_drop(copy, to);
	if (companion != NULL)
		copy->fetch.backup.state.owners[companion->id % SERVICE_LOG_SLOTS] = to->id;
	to->compacted = from->compacted;
	to->compact = from->compact;
	backup_kept_drop(copy, from);
}

/* ---- Before the records ---- */

static void move_first(struct service_log *dest, uint64_t offset, uint64_t position)
{
	if (offset < dest->first_offset || offset > dest->next_offset) {
		dest->next_offset = offset;
		dest->stream_end = position;
	}
	dest->first_offset = offset;
	dest->stream_begin = position;
}

/* For a log that is now compacted: moves the trimmed records that the folder still has into a fragment, so that a
 * restore does not bring their keys back. Returns false if the backup has too many logs. */
static bool split_history(struct copy *copy, const struct service_log *log, struct service_log *dest)
{
	const uint64_t start = service_log_start(log);
	if (dest->next_offset < start)
		backup_gap_report_trim(copy, dest, start);
	if (dest->first_offset >= MIN(dest->next_offset, log->first_offset))
		return true;
	struct service_log *const history = backup_gap_add(copy, dest, true);
	if (history == NULL)
		return false;
	backup_kept_move(copy, dest, history);
	history->next_offset = MIN(dest->next_offset, log->first_offset);
	history->stream_end = MIN(dest->stream_end, log->stream_begin);
	move_first(dest, log->first_offset, log->stream_begin);
	return true;
}

void backup_kept_prepare(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	const bool splits = source->continues && !dest->compact && !backup_trims(copy, log->name) &&
	                    service_log_start(dest) < service_log_start(log);
	if ((splits && !split_history(copy, log, dest)) || equip(copy, source, dest) == NULL)
		source->log.name[0] = '\0';
}

bool backup_kept_is_behind(const struct source *source, const struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	/* A damaged member may know of fewer records than the backup has. */
	return log->name[0] != '\0' && backup_is_compacted(log) && log->next_offset >= dest->next_offset &&
	       (log->first_offset != dest->first_offset || log->compacted != dest->compacted || source->lacks_kept);
}

/* ---- Kept records ---- */

static void empty_companion(struct copy *copy, struct source *source, const struct service_log *dest,
                            struct service_log *companion)
{
	source->following = (struct following){FOLLOWING, time(NULL), *dest, *companion, *origin_of(copy, companion)};
	*origin_of(copy, companion) = unused_origin(copy);
	companion->first_offset = companion->next_offset = companion->stream_begin = companion->stream_end = 0;
}

void backup_kept_give_up(struct copy *copy, struct source *source, struct service_log *dest)
{
	struct following *const following = &source->following;
	struct service_log *const companion = backup_companion(&copy->fetch.backup.state, dest);
	if (following->stage != FOLLOWING || !source->continues || companion == NULL)
		return;
	following->stage = FOLLOWING_GIVEN_UP;
	*dest = following->log;
	*companion = following->companion;
	*origin_of(copy, companion) = following->origin;
}

/* Moves *offset past damaged records. Returns -ECANCELED instead if an earlier run may have saved an intact copy. */
static int pass_damage(struct copy *copy, const struct source *source, uint64_t *offset, uint64_t end)
{
	const uint64_t damaged = *offset;
	if (source->continues && damaged < source->following.log.next_offset) {
		backup_report(&copy->reports,
		              "the backup of the log '%s' was not updated: a record is damaged on every member. To "
		              "back up without it, start a new backup in an empty folder",
		              source->log.name);
		return -ECANCELED;
	}
	const int rc = backup_fetch_kept_damage(&copy->fetch, source->log.id, offset, end);
	if (rc == 0)
		backup_report(&copy->reports,
		              "the backup of the log '%s' may lack a key's latest value: a record between offsets "
		              "%" PRIu64 " and %" PRIu64 " is damaged, and no member has an intact copy",
		              source->log.name, damaged, *offset - 1);
	return rc;
}

/* As backup_fetch_kept, but skips trimmed and damaged records. -ECANCELED: the earlier run's copy is better. */
static int copy_kept(struct copy *copy, struct source *source, const struct service_log *companion, uint64_t offset,
                     uint64_t end)
{
	const struct service_log *const log = &source->log;
	int rc = 0;
	while (rc == 0 && (offset = MAX(offset, service_log_start(log))) < end) {
		copy->outdated = true;
		rc = backup_fetch_kept(&copy->fetch, log->id, companion, &offset, end);
		if (rc == -EIO)
			rc = pass_damage(copy, source, &offset, end);
		if (rc == -ESTALE && (rc = backup_list_again(copy, source)) == 0 && service_log_start(log) <= offset)
			rc = -ESTALE;
	}
	return rc == 0 && !backup_is_compacted(log) && source->continues ? -ECANCELED : rc;
}

int backup_kept_follow(struct copy *copy, struct source *source, struct service_log *dest, uint64_t offset,
                       uint64_t position)
{
	const struct following *const following = &source->following;
	const uint64_t from = following->stage == FOLLOWING ? dest->first_offset : 0;
	if (following->stage == FOLLOWING_GIVEN_UP)
		return -ENODATA;
	if (backup_break(&copy->fetch.backup, copy->fetch.err) != 0)
		return CLOG_FAILED;
	struct service_log *const companion = equip(copy, source, dest);
	if (companion == NULL)
		return -EMLINK;
	if (following->stage != FOLLOWING)
		empty_companion(copy, source, dest, companion);
	const int rc = copy_kept(copy, source, companion, from, offset);
	if (rc == -ECANCELED)
		backup_kept_give_up(copy, source, dest);
	if (rc != CLOG_OK)
		return rc == -ECANCELED ? CLOG_OK : rc;
	move_first(dest, offset, position);
	dest->compacted = offset - MIN(offset, service_log_start(&source->log));
	if (time(NULL) - following->since_s < (time_t)READING_HOURS_MAX * 3600)
		return CLOG_OK;
	return clog_fail(copy->fetch.err, -ETIMEDOUT,
	                 "backup aborted: copying the compacted log '%s' took more than %d hours, so the copy may have "
	                 "missed key deletions",
	                 dest->name, READING_HOURS_MAX);
}
