/* Copies a log despite gaps. After each gap the log continues at its true offsets, and the records before the gap
 * become a fragment. */
#include "cmd/backup/backup_copy.h"

#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define IDS_AHEAD (SERVICE_LOG_SLOTS / 2) /* fragment ids begin this far above the cluster's, to avoid collisions */

void backup_gap_report_trim(struct copy *copy, const struct service_log *dest, uint64_t offset)
{
	backup_report(&copy->reports,
	              "records %" PRIu64 " to %" PRIu64 " of the log '%s' were trimmed before they could be backed up",
	              dest->next_offset, offset - 1, dest->name);
}

/* ---- Fragments ---- */

void backup_gap_drop(struct copy *copy, struct service_log *dest)
{
	backup_kept_drop(copy, dest);
	copy->fetch.backup.state.fragments[dest->id % SERVICE_LOG_SLOTS] = (struct backup_fragment){0};
	*dest = (struct service_log){0};
	copy->log_count--;
}

static bool has_name(const struct copy *copy, const char *name)
{
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		if (strcmp(copy->fetch.backup.state.logs[i].name, name) == 0 ||
		    strcmp(copy->sources[i].log.name, name) == 0)
			return true;
	return false;
}

/* Adds a fragment with the offset range of `like`. Returns NULL if no slot is free. */
static struct service_log *add(struct copy *copy, const struct service_log *like, bool rename)
{
	struct backup_state *const state = &copy->fetch.backup.state;
	uint32_t last = 0;
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		last = copy->sources[i].log.id > last ? copy->sources[i].log.id : last;
	for (uint32_t i = 0; i < SERVICE_LOG_SLOTS; i++) {
		const uint32_t id = (last + IDS_AHEAD + i) % UINT32_MAX, slot = id % SERVICE_LOG_SLOTS;
		if (state->logs[slot].name[0] != '\0' || copy->sources[slot].log.name[0] != '\0')
			continue;
		const struct service_log made = backup_fragment_like(like, id, rename);
		if (rename && has_name(copy, made.name))
			continue;
		state->fragments[slot] = (struct backup_fragment){made.id, backup_origin(state, like)};
		state->logs[slot] = made;
		copy->log_count++;
		return &state->logs[slot];
	}
	return NULL;
}

struct service_log *backup_gap_move(struct copy *copy, struct service_log *dest, bool rename)
{
	struct service_log *const moved = add(copy, dest, rename);
	uint32_t *const owners = copy->fetch.backup.state.owners;
	if (moved == NULL)
		return NULL;
	owners[moved->id % SERVICE_LOG_SLOTS] = owners[dest->id % SERVICE_LOG_SLOTS];
	backup_kept_move(copy, dest, moved);
	backup_gap_drop(copy, dest);
	return moved;
}

struct service_log *backup_gap_add(struct copy *copy, const struct service_log *like, bool rename)
{
	struct service_log *const made = copy->log_count <= SERVICE_LOGS_MAX ? add(copy, like, rename) : NULL;
	if (made == NULL)
		backup_report(&copy->reports,
		              "the log '%s' was only partly copied: the backup holds too many logs; back up into an "
		              "empty folder, or use --trim to drop removed logs and all trimmed records",
		              like->name);
	return made;
}

static void begin_at(struct service_log *log, uint64_t offset, uint64_t position)
{
	log->first_offset = log->next_offset = offset;
	log->stream_begin = log->stream_end = position;
}

/* Copies a new fragment's records into a stream again, because the stream so far has them under the old log's id. */
static int repeat(struct copy *copy, struct service_log *fragment)
{
	struct backup_fetch *const fetch = &copy->fetch;
	const uint64_t end = fragment->next_offset, count = fetch->count;
	begin_at(fragment, fragment->first_offset, fragment->stream_begin);
	const int rc = backup_fetch_records(fetch, fragment, end);
	fetch->count = count;
	if (rc >= 0)
		return rc;
	backup_report(&copy->reports, "cannot read records %" PRIu64 " to %" PRIu64 " of the log '%s': %s",
	              fragment->next_offset, end - 1, fragment->name, remote_meaning(rc));
	if (fragment->first_offset == fragment->next_offset)
		backup_gap_drop(copy, fragment);
	return CLOG_OK;
}

/* Continues *dest at a higher offset, after a gap. If *dest is the cluster's log, its earlier records move to a new
 * fragment. If it is a fragment, a new one follows it and becomes *dest. -EMLINK, already reported: too many logs. */
static int skip(struct copy *copy, const struct source *source, struct service_log **dest, uint64_t offset,
                uint64_t position)
{
	struct backup *const backup = &copy->fetch.backup;
	const bool fragment = backup_is_fragment(&backup->state, *dest);
	if (backup_break(backup, copy->fetch.err) != 0)
		return CLOG_FAILED;
	if ((*dest)->first_offset < (*dest)->next_offset) {
		struct service_log *const made = backup_gap_add(copy, fragment ? &source->log : *dest, true);
		if (made == NULL)
			return -EMLINK;
		if (!fragment)
			backup_kept_move(copy, *dest, made);
		if (backup->streams && repeat(copy, made) != CLOG_OK)
			return CLOG_FAILED;
		*dest = fragment ? made : *dest;
	}
	if (backup_is_compacted(*dest))
		backup_kept_drop(copy, *dest);
	begin_at(*dest, offset, position);
	return CLOG_OK;
}

/* ---- Trimmed records ---- */

int backup_gap_trimmed(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	if (source->continues && !copy->trim)
		backup_gap_report_trim(copy, dest, log->first_offset);
	else /* the trimmed records are not wanted, so drop the older ones too */
		begin_at(dest, dest->next_offset, dest->stream_end);
	const int rc = skip(copy, source, &dest, log->first_offset, log->stream_begin);
	if (rc == -EMLINK)
		source->log.name[0] = '\0';
	else
		dest->time_ns = log->time_ns;
	return rc == -EMLINK ? CLOG_OK : rc;
}

/* ---- Damaged records ---- */

/* As backup_fetch_records, but continues after damaged records by calling skip, at most to the end of `limit`. Returns
 * -EMLINK or -EIO, already reported, if it could not get past them. */
static int copy_around(struct copy *copy, struct source *source, struct service_log **dest, uint64_t end,
                       const struct log_span *limit)
{
	int rc;
	while ((rc = backup_fetch_records(&copy->fetch, *dest, end)) == -EIO) {
		struct log_span lost = *limit;
		char more[64] = "";
		lost.offset = (*dest)->next_offset;
		rc = backup_fetch_damage(&copy->fetch, &lost);
		if (rc != 0 && rc != -EPROTONOSUPPORT && rc != -EIO)
			return rc;
		/* Do not split a compacted log, or it loses its older keys. Its companion can have holes. */
		if (rc == 0 && backup_is_compacted(&source->log)) {
			rc = backup_kept_follow(copy, source, *dest, lost.next_offset, lost.next_position);
			if (rc != CLOG_OK)
				return rc;
			continue;
		}
		if (rc != 0)
			snprintf(more, sizeof more, ", so the rest of the log was not copied");
		else if (lost.next_offset > lost.offset + 1)
			snprintf(more, sizeof more, " or the following records up to %" PRIu64, lost.next_offset - 1);
		backup_report(&copy->reports,
		              "cannot read record %" PRIu64 " of the log '%s'%s: no member has an intact copy",
		              lost.offset, source->log.name, more);
		rc = rc != 0 ? -EIO : skip(copy, source, dest, lost.next_offset, lost.next_position);
		if (rc != CLOG_OK)
			return rc;
	}
	return rc;
}

/* Returns the fragment of log `id` that contains `offset` or ends at it, or NULL. Sets *above to the next fragment that
 * begins above `offset`, or else to the log itself. */
static struct service_log *find_around(const struct backup_state *state, uint32_t id, uint64_t offset,
                                       struct service_log **above)
{
	struct service_log *below = NULL;
	*above = backup_log(state, id);
	for (struct service_log *log = state->logs; log < state->logs + SERVICE_LOG_SLOTS; log++) {
		if (!backup_is_fragment(state, log) || backup_origin(state, log) != id)
			continue;
		if (log->first_offset > offset && log->first_offset < (*above)->first_offset)
			*above = log;
		if (log->first_offset <= offset && log->next_offset >= offset &&
		    (below == NULL || log->next_offset > below->next_offset))
			below = log;
	}
	return below;
}

static int retry(struct copy *copy, struct source *source, struct service_log *dest)
{
	struct service_log start = source->log, *above;
	int rc = CLOG_OK;
	begin_at(&start, start.first_offset, start.stream_begin);
	/* A damaged member may know of fewer records than the backup has. */
	while (rc == CLOG_OK && start.name[0] != '\0' && start.first_offset < dest->first_offset &&
	       dest->first_offset <= source->log.next_offset) {
		struct service_log *below = find_around(&copy->fetch.backup.state, dest->id, start.first_offset,
		                                        &above);
		below = below != NULL ? below : backup_gap_add(copy, &start, true);
		if (below == NULL)
			break;
		const struct log_span limit = {
			.log = dest->id, .next_offset = above->first_offset, .next_position = above->stream_begin};
		rc = copy_around(copy, source, &below, limit.next_offset, &limit);
		if (rc == CLOG_OK) { /* the gap is closed: merge `below` into `above` */
			above->time_ns = above->first_offset < above->next_offset ? above->time_ns : below->time_ns;
			above->first_offset = below->first_offset;
			above->stream_begin = below->stream_begin;
			backup_kept_move(copy, below, above);
		}
		if (rc == CLOG_OK || below->first_offset == below->next_offset)
			backup_gap_drop(copy, below);
		begin_at(&start, above->next_offset, above->stream_end);
	}
	if (rc < 0 && rc != -EIO && rc != -EMLINK)
		backup_report(&copy->reports,
		              "cannot copy the older records of the log '%s' that are missing from the backup: %s",
		              dest->name, remote_meaning(rc));
	return rc == CLOG_FAILED ? rc : CLOG_OK;
}

/* ---- New records ---- */

/* Recovers after retention or compaction deleted records before they were copied. Returns as backup_kept_follow. */
static int overtaken(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	const int rc = backup_list_again(copy, source);
	if (rc != 0 || log->first_offset <= dest->next_offset)
		return rc != 0 ? rc : -ESTALE;
	if (backup_is_compacted(log))
		return backup_kept_follow(copy, source, dest, log->first_offset, log->stream_begin);
	backup_kept_give_up(copy, source, dest);
	return backup_gap_trimmed(copy, source, dest);
}

/* Handles rc, the result of copying a log. After a read error the run skips the rest of the log, or fails. */
static int conclude(struct copy *copy, struct source *source, struct service_log *dest, int rc)
{
	char what[2 * SERVICE_LOG_NAME_SIZE];
	if (rc >= 0)
		return rc;
	source->log.name[0] = '\0';
	backup_kept_give_up(copy, source, dest);
	if (rc == -EIDRM && (!source->continues || copy->trim))
		backup_gap_drop(copy, dest);
	if (rc == -EIDRM || rc == -EIO || rc == -EMLINK)
		return CLOG_OK;
	snprintf(what, sizeof what, "cannot read record %" PRIu64 " of the log '%s'", dest->next_offset, dest->name);
	if (rc != -ESTALE && rc != -EUCLEAN && rc != -ENODATA)
		return remote_fail(copy->fetch.remote, rc, what, copy->fetch.err);
	backup_report(&copy->reports, "%s: %s; the rest of the log was not copied", what,
	              rc == -ESTALE    ? "the record was trimmed"
	              : rc == -EUCLEAN ? "the log is unreadable because of disk corruption"
	                               : "the record was compacted away or is damaged");
	return CLOG_OK;
}

int backup_gap_retry(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	if (!backup_is_compacted(log))
		return retry(copy, source, dest);
	if (!backup_kept_is_behind(source, dest))
		return CLOG_OK;
	return conclude(copy, source, dest,
	                backup_kept_follow(copy, source, dest, log->first_offset, log->stream_begin));
}

int backup_gap_copy(struct copy *copy, struct source *source, struct service_log *dest)
{
	const uint64_t end = copy->fetch.last_entry == UINT64_MAX ? source->early_end : source->log.next_offset;
	int rc;
	if (source->log.name[0] != '\0') /* the listing is at least as new as the records to be copied */
		dest->has_due = dest->has_due || source->log.has_due;
	do {
		const struct log_span limit = {.log = dest->id,
		                               .next_offset = source->log.next_offset,
		                               .next_position = source->log.stream_end};
		rc = source->log.name[0] == '\0' ? CLOG_OK : copy_around(copy, source, &dest, end, &limit);
	} while (rc == -ESTALE && (rc = overtaken(copy, source, dest)) == CLOG_OK);
	return conclude(copy, source, dest, rc);
}
