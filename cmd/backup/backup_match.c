/* Matches the logs in a backup's folder to the cluster's logs. Nothing is written yet, so a refusal leaves the folder
 * unchanged. */
#include "cmd/backup/backup_copy.h"

#include "base/error/error.h"
#include "cmd/tool/clog.h"
#include "cmd/tool/remote.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

static bool is_empty(const struct service_log *log)
{
	return log->first_offset == log->next_offset;
}

struct source *backup_match_source(struct copy *copy, const struct service_log *dest)
{
	const uint32_t id = backup_origin(&copy->fetch.backup.state, dest);
	struct source *const source = &copy->sources[id % SERVICE_LOG_SLOTS];
	return dest->name[0] != '\0' && source->log.name[0] != '\0' && source->log.id == id ? source : NULL;
}

/* ---- Whether it is the same cluster ---- */

static int refuse_record(const struct copy *copy, const struct service_log *dest)
{
	return clog_fail(copy->fetch.err, -EINVAL,
	                 "%s: cannot update this backup: it has record %" PRIu64 " of the log '%s', but the cluster "
	                 "does not (wrong cluster, or records were lost); back up into another folder",
	                 copy->fetch.backup.path, dest->next_offset - 1, dest->name);
}

/* Reads a log's last record from the folder. If it is damaged, *last gets only its offset and time, from the state. */
static int read_last(struct copy *copy, const struct service_log *dest, struct fill_record *last)
{
	struct backup *const backup = &copy->fetch.backup;
	struct clog_error unread = {0};
	const int rc = backup_record(backup, dest, dest->next_offset - 1, last, &unread);
	if (rc == 0) {
		backup_extend(backup, last);
		return 0;
	}
	*last = (struct fill_record){.log = dest->id,
	                             .record = {.offset = dest->next_offset - 1, .time_ns = dest->time_ns}};
	backup->state.entry = MAX(backup->state.entry, copy->earlier_entry);
	return backup_is_damage(rc) ? 0 : clog_error_set(copy->fetch.err, rc, "%s", unread.text);
}

/* Checks that the cluster has the same last record as the folder's log, unless it is trimmed, removed or damaged. */
static int check_log(struct copy *copy, struct source *source, struct service_log *dest)
{
	struct backup_fetch *const fetch = &copy->fetch;
	const bool fragment = backup_is_fragment(&fetch->backup.state, dest);
	struct fill_record last;
	if (!is_empty(dest) && read_last(copy, dest, &last) != 0)
		return CLOG_FAILED;
	source = backup_match_source(copy, dest);
	if (source == NULL)
		return CLOG_OK;
	const struct service_log *const log = &source->log;
	const bool named = fragment || strcmp(log->name, dest->name) == 0;
	if (!named || (log->next_offset < dest->next_offset && !copy->unclean))
		return is_empty(dest) ? CLOG_OK : refuse_record(copy, dest);
	source->continues = source->continues || !fragment;
	if (log->next_offset == dest->next_offset && log->time_ns == dest->time_ns && log->time_ns != 0)
		copy->recognized = true;
	if (is_empty(dest))
		return CLOG_OK;
	if (log->first_offset == dest->next_offset && log->stream_begin == dest->stream_end)
		copy->adjoins = true;
	const int rc = backup_fetch_compare(fetch, &last);
	copy->recognized = copy->recognized || rc == 0;
	if (rc == 0 || rc == -ESTALE || rc == -EIDRM || rc == -EIO || rc == -EUCLEAN)
		return CLOG_OK;
	if (rc == -EEXIST)
		return refuse_record(copy, dest);
	return remote_fail(fetch->remote, rc, "cannot compare the backup's last record with the cluster's", fetch->err);
}

/* Demands evidence that the folder backs up this cluster. Finding no conflicting record is not enough, because another
 * cluster that has trimmed its logs has none either. */
static int check_cluster(struct copy *copy)
{
	struct backup_state *const state = &copy->fetch.backup.state;
	struct service_member members[SERVICE_MEMBERS_MAX];
	struct service_state told;
	uint64_t ids[BACKUP_IDS] = {0}, records;
	service_state(copy->fetch.remote->service, &told);
	size_t count = told.cluster != 0;
	ids[0] = told.cluster;
	const size_t member_count = service_members(copy->fetch.remote->service, members, SERVICE_MEMBERS_MAX);
	for (size_t i = 0; i < member_count; i++)
		ids[count++] = members[i].id;
	backup_count(state, &records);
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		copy->log_count += state->logs[i].name[0] != '\0';
	/* Backups written by older versions have no ids. */
	bool same = copy->same_cluster || copy->recognized || (state->ids[0] == 0 && (records == 0 || copy->adjoins));
	for (size_t i = 0; i < count; i++)
		same = same || backup_knows(state, ids[i]);
	memcpy(state->ids, ids, sizeof ids);
	if (same)
		return CLOG_OK;
	return clog_fail(
		copy->fetch.err, -EINVAL,
		"%s: nothing was changed: this looks like a backup of a different cluster (no members or "
		"records in common); check --server and the folder. Pass --same-cluster only if both are right",
		copy->fetch.backup.path);
}

/* ---- Logs and records that the cluster has deleted ---- */

/* Asks the leader whether the log was removed. A listing cannot prove that: missing rights or damage also hide logs. */
static bool is_removed(struct copy *copy, const struct service_log *dest)
{
	struct service_command command = {.kind = SERVICE_FIND_LOG, .name = dest->name};
	const int rc = remote_command(copy->fetch.remote, &command);
	return rc == -ENOENT || (rc == 0 && command.id != dest->id);
}

/* Drops a log that the cluster has removed, but only if it is empty or the run trims. Otherwise it stays. */
static int drop_removed(struct copy *copy, struct source *source, struct service_log *dest)
{
	if (dest->name[0] == '\0' || source->continues || backup_is_fragment(&copy->fetch.backup.state, dest) ||
	    !backup_wants(copy, dest->name))
		return CLOG_OK;
	/* If a source still has this id, the backup's log is an empty one whose creation a recovery has undone. */
	if (backup_match_source(copy, dest) != NULL ||
	    ((backup_trims(copy, dest->name) || is_empty(dest)) && is_removed(copy, dest)))
		backup_gap_drop(copy, dest);
	return CLOG_OK;
}

static void trim_to(struct copy *copy, struct service_log *dest, const struct service_log *log)
{
	if (dest->compacted > 0 && log->first_offset >= dest->first_offset)
		backup_kept_drop(copy, dest);
	if (log->first_offset <= dest->first_offset)
		return;
	dest->first_offset = log->first_offset;
	dest->stream_begin = log->stream_begin;
}

static int trim_fragment(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct backup_state *const state = &copy->fetch.backup.state;
	const uint32_t id = backup_origin(state, dest);
	if (!copy->trim || !backup_is_fragment(state, dest) || cluster_is_companion(dest->name))
		return CLOG_OK;
	source = backup_match_source(copy, dest);
	if (source == NULL ? copy->only != NULL : !backup_trims(copy, source->log.name))
		return CLOG_OK;
	if (source != NULL ? source->log.first_offset >= dest->next_offset : backup_log(state, id)->id != id)
		backup_gap_drop(copy, dest);
	else if (source != NULL)
		trim_to(copy, dest, &source->log);
	return CLOG_OK;
}

/* ---- The cluster's current logs ---- */

static void leave_out(struct copy *copy, struct source *source)
{
	backup_report(&copy->reports,
	              "the log '%s' was not copied: the backup holds too many logs; back up into an empty folder, or "
	              "use --trim to drop removed logs and all trimmed records",
	              source->log.name);
	source->log.name[0] = '\0';
}

/* Moves a log that only the backup has to a fragment, if a log of the cluster needs its name or its slot. */
static int make_way(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log was = *dest;
	struct service_log namesake;
	if (dest->name[0] == '\0' || source->continues)
		return CLOG_OK;
	const bool renames = backup_wants(copy, dest->name) &&
	                     service_log_find(copy->fetch.remote->service, dest->name, &namesake) == 0;
	if (renames && namesake.id == dest->id && namesake.next_offset == dest->next_offset) {
		source->log.name[0] = '\0'; /* the cluster's log was restored from this very fragment */
		return CLOG_OK;
	}
	if (!renames && source->log.name[0] == '\0')
		return CLOG_OK;
	const struct service_log *const moved = backup_gap_move(copy, dest, renames);
	if (moved != NULL && renames)
		backup_report(
			&copy->reports,
			"the log '%s' was removed and replaced by a new log; the backup keeps the old one as '%s'",
			was.name, moved->name);
	if (moved == NULL && source->log.name[0] != '\0')
		leave_out(copy, source);
	if (moved == NULL && renames && copy->sources[namesake.id % SERVICE_LOG_SLOTS].log.name[0] != '\0')
		leave_out(copy, &copy->sources[namesake.id % SERVICE_LOG_SLOTS]);
	return CLOG_OK;
}

/* Adopts the records that an interrupted run has copied, if the last of them matches this cluster's. */
static void resume(struct copy *copy, const struct source *source, const struct service_log *dest)
{
	struct backup *const backup = &copy->fetch.backup;
	const uint64_t reach = backup_reach(backup, dest);
	struct fill_record last;
	if (reach > dest->next_offset && reach <= source->early_end &&
	    backup_record(backup, dest, reach - 1, &last, NULL) == 0 && backup_fetch_compare(&copy->fetch, &last) == 0)
		backup_take_over(backup, dest, reach);
}

static int prepare(struct copy *copy, struct source *source, struct service_log *dest)
{
	const struct service_log *const log = &source->log;
	if (log->name[0] != '\0' && !source->continues && copy->log_count > SERVICE_LOGS_MAX)
		leave_out(copy, source);
	if (log->name[0] == '\0')
		return CLOG_OK;
	if (!source->continues) {
		*dest = *log;
		dest->next_offset = dest->first_offset;
		dest->stream_end = dest->stream_begin;
		dest->compacted = 0;
		dest->compact = false; /* set again once the log has a companion */
		copy->log_count++;
	}
	dest->retain_bytes = log->retain_bytes;
	dest->retain_ns = log->retain_ns;
	dest->cap = log->cap;
	if (source->has_readers)
		dest->configs = source->configs;
	resume(copy, source, dest);
	if (backup_is_compacted(log)) {
		backup_kept_prepare(copy, source, dest);
		return CLOG_OK;
	}
	if (dest->compact && dest->compacted == 0)
		backup_kept_drop(copy, dest);
	service_log_set_flags(dest, ~0u, service_log_flags(log));
	if (log->first_offset > dest->next_offset) {
		if (backup_gap_trimmed(copy, source, dest) != CLOG_OK)
			return CLOG_FAILED;
		resume(copy, source, dest);
	}
	if (backup_trims(copy, log->name))
		trim_to(copy, dest, log);
	return CLOG_OK;
}

/* Ensures that the state has a reader's dead-letter log, or an earlier log of that name. Returns false if it cannot. */
static bool add_dead_letter(struct copy *copy, struct service_delivery *delivery)
{
	struct backup_state *const state = &copy->fetch.backup.state;
	const struct service_log *const dest = backup_log(state, delivery->dead_letter);
	struct service_log log;
	if (delivery->attempts == 0 || dest->id == delivery->dead_letter)
		return true;
	if (service_log(copy->fetch.remote->service, delivery->dead_letter, &log) != 0)
		return false;
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++) {
		if (strcmp(state->logs[i].name, log.name) == 0) {
			delivery->dead_letter = state->logs[i].id;
			return true;
		}
	}
	if (dest->name[0] != '\0' || copy->log_count > SERVICE_LOGS_MAX)
		return false;
	backup_stand_in(state, &log);
	copy->log_count++;
	return true;
}

static void add_dead_letters(struct copy *copy)
{
	const struct backup_state *const state = &copy->fetch.backup.state;
	for (struct service_reader *reader = copy->readers; reader < copy->readers + state->reader_count; reader++) {
		const struct service_log *const log = backup_log(state, reader->log);
		if (log->id == reader->log && !add_dead_letter(copy, &reader->delivery))
			fprintf(stderr,
			        "clog: the reader '%s' of the log '%s' was saved without its 'attempts' and "
			        "'dead_letter' settings because its dead-letter log is not in the backup; back up all "
			        "logs to keep these settings\n",
			        reader->name, log->name);
	}
}

int backup_match(struct copy *copy)
{
	static const backup_step_cb steps[] = {drop_removed, trim_fragment, make_way, prepare};
	if (backup_each(copy, check_log) != CLOG_OK || check_cluster(copy) != CLOG_OK)
		return CLOG_FAILED;
	if (copy->unclean)
		backup_report(&copy->reports,
		              "the backup may be missing records, logs and readers: the data on disk is "
		              "corrupt and there is no other member to repair it from");
	for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
		if (backup_each(copy, steps[i]) != CLOG_OK)
			return CLOG_FAILED;
	add_dead_letters(copy);
	return CLOG_OK;
}
