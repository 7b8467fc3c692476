/* clog backup: copies the logs and settings of a running cluster to a stream, or to a folder that later backups extend.
 *
 * A listing of the logs comes in pages, so it is not a snapshot. The logs are therefore first copied up to their ends
 * in one listing, and the highest Raft entry seen becomes the backup's cut-off. A second listing shows all records up
 * to that entry, and these are copied too. If compaction forces a later cut-off (backup_kept.c), both steps repeat. */
#include "cmd/tool/clog.h"

#include "base/error/error.h"
#include "cluster/cluster.h"
#include "cmd/backup/backup_copy.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/remote.h"
#include "cmd/tool/settings.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "service/topics/topics.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#define ROUNDS_MAX 100u

/* ---- Settings ---- */

static int save(void *arg, const struct service_setting *settings, size_t count, struct clog_error *err)
{
	struct copy *const copy = arg;
	const struct cluster_saved saved = {.settings = settings, .setting_count = count};
	struct service_state state;
	service_state(copy->fetch.remote->service, &state);
	/* Every new cluster has the setting for ids, so that alone is not worth a mention. */
	const bool has_own = count != 1 || strcmp(settings->key, SERVICE_IDS_KEY) != 0;
	copy->settings_entry = has_own ? state.settings_entry : 0;
	return backup_begin(&copy->fetch.backup, &saved, err) == 0 ? CLOG_OK : CLOG_FAILED;
}

/* Starts the backup by saving the cluster's settings. That needs the admin right, unless --records-only is given. */
static int begin(struct copy *copy)
{
	struct backup_fetch *const fetch = &copy->fetch;
	if (copy->records_only)
		return backup_begin(&fetch->backup, NULL, fetch->err) == 0 ? CLOG_OK : CLOG_FAILED;
	const int status = settings_read(fetch->remote, save, copy, fetch->err);
	/* Older members report damaged settings as -EHOSTUNREACH instead of -EUCLEAN. */
	if (fetch->err->code == -EUCLEAN || (fetch->err->code == -EHOSTUNREACH && copy->unclean)) {
		backup_report(&copy->reports, "the access list and the tokens were not backed up because their data is "
		                              "corrupt; set them again after a restore");
		*fetch->err = (struct clog_error){0};
		return backup_begin(&fetch->backup, NULL, fetch->err) == 0 ? CLOG_OK : CLOG_FAILED;
	}
	if (fetch->err->code == -EACCES)
		clog_error_set(fetch->err, -EACCES,
		               "nothing was copied: you need the right 'admin' to back up the access list and the "
		               "tokens; use --records-only to copy only the records");
	return status;
}

/* ---- Running the backup ---- */

static int tell(const struct copy *copy)
{
	const struct backup *const backup = &copy->fetch.backup;
	FILE *const file = backup->streams ? stderr : stdout; /* stdout may carry the backup itself */
	uint64_t records;
	const uint32_t logs = backup_count(&backup->state, &records);
	progress_end();
	fprintf(file, "%" PRIu64 " records copied; the backup has ", copy->fetch.count);
	if (logs > 1)
		fprintf(file, "%" PRIu64 " records in %" PRIu32 " logs", records, logs);
	else
		fprintf(file, "all below offset %" PRIu64, backup->state.logs->next_offset);
	if (copy->settings_entry > 0)
		fprintf(file, ", and the settings as of entry %" PRIu64, copy->settings_entry);
	fprintf(file, "\n");
	const int status = output_flush(copy->fetch.err);
	if (copy->reports == 0 || status != CLOG_OK)
		return status;
	clog_error_set(copy->fetch.err, -ENODATA,
	               "the backup is incomplete (see the messages above), but what it contains can be restored");
	return CLOG_FAILED;
}

static uint64_t count_new(const struct copy *copy)
{
	uint64_t records = 0;
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++) {
		const struct service_log *const log = &copy->sources[i].log;
		const struct service_log *const dest = &copy->fetch.backup.state.logs[i];
		if (log->name[0] != '\0' && log->next_offset > dest->next_offset)
			records += log->next_offset - MAX(dest->next_offset, log->first_offset);
		if (backup_kept_is_behind(&copy->sources[i], dest))
			records += log->kept_count;
	}
	return records;
}

static int copy_rounds(struct copy *copy)
{
	struct backup_fetch *const fetch = &copy->fetch;
	for (unsigned round = 0; round < ROUNDS_MAX; round++) {
		fetch->last_entry = UINT64_MAX;
		if ((copy->outdated && backup_list_ends(copy) != CLOG_OK) ||
		    backup_each(copy, backup_gap_copy) != CLOG_OK)
			return CLOG_FAILED;
		fetch->last_entry = fetch->backup.state.entry;
		if (fetch->backup.state.many && backup_each(copy, backup_gap_copy) != CLOG_OK)
			return CLOG_FAILED;
		if (!copy->outdated)
			return CLOG_OK;
	}
	clog_error_set(fetch->err, -EAGAIN,
	               "cannot finish the backup after %u attempts: compaction keeps deleting records before they can "
	               "be copied; increase the retention of the busiest compacted logs",
	               ROUNDS_MAX);
	return CLOG_FAILED;
}

static int run(struct copy *copy)
{
	struct backup_fetch *const fetch = &copy->fetch;
	struct service_state state;
	service_state(fetch->remote->service, &state);
	if (state.condition == SERVICE_STRAY)
		fprintf(stderr, "clog: the member is stray, so this backup has only its own records, and none that the "
		                "other cluster has taken since\n");
	fetch->backup.state.compresses = state.compresses;
	fetch->backup.carries_blocks = state.level >= BACKUP_BLOCKS_LEVEL;
	fetch->last_entry = UINT64_MAX;
	copy->earlier_entry = fetch->backup.state.entry;
	fetch->backup.state.entry = 1; /* recomputed: a restored cluster may have lower entry numbers */
	if (backup_list(copy) != CLOG_OK || backup_match(copy) != CLOG_OK || begin(copy) != CLOG_OK ||
	    backup_check(copy) != CLOG_OK)
		return CLOG_FAILED;
	progress_begin("copying", count_new(copy));
	if (backup_each(copy, backup_gap_retry) != CLOG_OK || copy_rounds(copy) != CLOG_OK)
		return CLOG_FAILED;
	return backup_finish(&fetch->backup, fetch->err) == 0 && backup_check_repair(copy) == CLOG_OK ? tell(copy)
	                                                                                              : CLOG_FAILED;
}

/* Connects. If damage makes the member refuse to list its logs, reconnects and watches all logs to learn of them. */
static int open_remote(struct copy *copy, const struct target *target)
{
	struct remote *const remote = copy->fetch.remote;
	struct target watching = *target;
	struct clog_error *const err = copy->fetch.err;
	watching.accepts_stray = true;
	const int status = remote_open(remote, &watching, 1, err);
	if (status != CLOG_OK || remote_list(remote, err) == CLOG_OK)
		return status;
	remote_close(remote);
	if (err->code != -EUCLEAN)
		return CLOG_FAILED;
	*err = (struct clog_error){0};
	copy->unclean = watching.all_logs = true;
	return remote_open(remote, &watching, 1, err);
}

/* Removes the empty backup folder that a failed run has created. The caller still holds the folder's lock. */
static void discard(const char *path)
{
	const int folder = open(path, O_DIRECTORY | O_CLOEXEC);
	if (folder < 0)
		return;
	if (unlinkat(folder, BACKUP_LOG, AT_REMOVEDIR) == 0 && unlinkat(folder, BACKUP_LOCK, 0) == 0)
		rmdir(path);
	close(folder);
}

static int run_into(struct copy *copy, const char *path)
{
	const bool existed = access(path, F_OK) == 0;
	if (backup_open(&copy->fetch.backup, path, copy->fetch.err) != 0)
		return CLOG_FAILED;
	const int status = run(copy);
	/* Keep the folder if the backup's state has been encoded, because writing may have begun by then. */
	if (status != CLOG_OK && !existed && !copy->fetch.backup.streams && copy->fetch.backup.state.size == 0)
		discard(path);
	return status;
}

int clog_backup(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	static struct copy copy; /* large */
	static struct remote remote;
	copy.fetch = (struct backup_fetch){.remote = &remote, .err = err};
	copy.only = target->log;
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_BACKUP, argc, argv)) != -1;) {
		if (found < OPTION_NONE)
			return clog_refuse_option(found, argv, err);
		copy.records_only = copy.records_only || found == OPTION_BACKUP_RECORDS_ONLY;
		copy.permitted_only = copy.permitted_only || found == OPTION_BACKUP_PERMITTED_ONLY;
		copy.trim_topic = copy.trim_topic || found == OPTION_BACKUP_TRIM_TOPIC;
		copy.trim = copy.trim || copy.trim_topic || found == OPTION_BACKUP_TRIM;
		copy.check_all = copy.check_all || found == OPTION_BACKUP_CHECK_ALL;
		copy.same_cluster = copy.same_cluster || found == OPTION_BACKUP_SAME_CLUSTER;
	}
	if (argc - optind != 1)
		return clog_refuse_as(
			err, REFUSAL_USAGE_SHOWN,
			"expected one folder to back up to, or - for stdout (name a single log with --log)");
	int status = open_remote(&copy, target);
	if (status != CLOG_OK)
		return status;
	if (copy.trim && !copy.trim_topic && copy.only != NULL &&
	    service_topic_partitions(remote.service, copy.only) > 1)
		fprintf(stderr, "clog: --trim trims only partition 0 of this topic; to trim every partition in the "
		                "backup, use --trim-topic\n");
	status = run_into(&copy, argv[optind]);
	progress_end();
	backup_close(&copy.fetch.backup);
	buffer_finish(&copy.marks);
	buffer_finish(&copy.checking.suspects);
	backup_slips_finish(&copy.earlier_slips);
	remote_close(&remote);
	return status;
}
