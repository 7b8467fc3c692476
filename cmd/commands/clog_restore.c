/* clog restore: builds the data folder of a new cluster's first member from the records and settings in a backup.
 *
 * A single log without attributes becomes frames under their old entries, with barriers between them. Anything else
 * becomes packs, and the Raft log begins above all their entries. The first state has one member, whose id is also the
 * new cluster's. That id has 24 random bits, then 24 bits of a checksum over those and the backup's first id, so that
 * the backup's folder can recognize the restored cluster. The cell `identity` is written last.
 *
 * The slips become new agendas, in packs, with the entry, term and time 1. A slip is dropped if its record is missing
 * or done, or has a failed mark with more attempts. Slips that exceed a cluster's limits are left out, with a
 * warning. */
#include "cmd/tool/clog.h"

#include "base/auth/auth.h"
#include "base/error/advice.h"
#include "cluster/cluster.h"
#include "cmd/backup/backup.h"
#include "cmd/backup/backup_retention.h"
#include "cmd/backup/fill.h"
#include "cmd/commands/cert_notes.h"
#include "cmd/options/options.h"
#include "cmd/tool/output.h"
#include "cmd/tool/progress.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"
#include "log/crc.h"
#include "log/log.h"
#include "service/keys.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#define EARLY_SIZE (256u << 10) /* the smallest write for which write_early starts writeback */
#define SERVICE_USER "clog"     /* the user that runs clogd under the systemd unit */

struct words {
	const char *backup, *data;
	const char *name, *cluster;
	const char *only; /* the name of the one log to restore; NULL: all */
	bool salvage, no_retention, trim;
	char host_name[CONFIG_NAME_SIZE];
	struct tls_identity certified;
};

/* Writes, and starts writeback of a large write at once, so that the disk works while the restore goes on. The later
 * sync reports any error. `handle` is a file descriptor. */
static int write_early(struct log_disk *disk, int handle, const void *data, size_t size, uint64_t position)
{
	const int rc = log_disk_posix()->write(disk, handle, data, size, position);
	if (rc == 0 && size >= EARLY_SIZE)
		sync_file_range(handle, (off_t)position, (off_t)size, SYNC_FILE_RANGE_WRITE);
	return rc;
}

/* Syncs a file and drops it from the page cache: later writes reuse those pages, which is faster than new ones. */
static int sync_and_forget(struct log_disk *disk, int handle)
{
	const int rc = log_disk_posix()->sync(disk, handle);
	if (rc == 0)
		posix_fadvise(handle, 0, 0, POSIX_FADV_DONTNEED);
	return rc;
}

struct restoring {
	struct cluster_restore *restore;
	struct backup_state *state;
	const char *only;
	bool no_retention;
	struct fill fill;
	bool many;  /* write records to archive files, not as Raft entries in the single-log format of 0.1.0 */
	bool begun; /* `base`, the point at which the Raft log starts, is set */
	struct log_tail base;
	bool attributes; /* some restored record has attributes, such as a key or headers */
	unsigned level;  /* the lowest format level that the settings need; 0: any */
	uint64_t lost_slips;    /* records of waiting jobs that were dropped for lack of space */
	struct clog_error *err; /* receives the errors of take_slip; NULL at other times */
};

static int take_level(void *arg, const struct cluster_saved *saved)
{
	struct restoring *const to = arg;
	for (size_t i = 0; i < saved->setting_count; i++) {
		const struct service_setting *const one = &saved->settings[i];
		const int level = auth_setting_level(&(struct auth_setting){one->key, one->value, one->size});
		if (level < 0)
			return level;
		to->level = MAX(to->level, (unsigned)level);
	}
	to->many = to->many || to->level != 0;
	return 0;
}

/* Restores the record of one waiting job (a slip) to the archive. Its entry, term and time are dummy values. */
static int take_slip(void *arg, uint32_t reader, const struct service_slip *slip)
{
	struct restoring *const to = arg;
	unsigned char data[SERVICE_SLIP_SIZE_MAX];
	struct log_span place;
	const int rc = cluster_restore_add_slip(to->restore, reader, slip, &place);
	to->lost_slips += rc == -ENOSPC;
	if (rc != 0)
		return rc == -ENOENT || rc == -ENOSPC ? 0 : rc;
	const uint32_t size = (uint32_t)service_slip_encode(slip, data);
	const struct fill_record item = {.log = place.log,
	                                 .position = place.position,
	                                 .record = {place.offset, 1, 1, 1, size, crc32c(data, size)},
	                                 .data = data};
	return fill_archive(&to->fill, &item, to->err);
}

static int fill_agendas(struct restoring *to, struct clog_error *err)
{
	struct clog_error unwritten = {0};
	to->err = &unwritten;
	const int rc = backup_slips_each(&to->state->slips, take_slip, to);
	to->err = NULL;
	if (rc != 0)
		return clog_error_set(err, rc, "cannot restore the waiting jobs: %s",
		                      unwritten.code != 0 ? unwritten.text : strerror(-rc));
	progress_erase();
	if (to->lost_slips > 0)
		(void)fprintf(
			stderr,
			"clog: %" PRIu64
			" jobs may run early: the backup has too many waiting jobs to restore all their retry times "
			"and attempt counts; to avoid this, restore a single log with --log\n",
			to->lost_slips);
	return fill_finish(&to->fill, err);
}

static int begin(struct restoring *to, const struct log_tail *base, struct clog_error *err)
{
	to->begun = true;
	to->base = *base;
	const unsigned level = MAX(to->level, to->attributes ? SERVICE_QUEUE_LEVEL : 0);
	int rc = to->no_retention ? backup_retention_remove(to->state, err) : 0;
	if (rc == 0)
		rc = cluster_restore_load(to->restore, to->state->data, to->state->size, to->many, level, err);
	if (rc == 0 && to->state->slips.count > 0)
		rc = fill_agendas(to, err);
	return rc == 0 ? cluster_restore_begin(to->restore, base, err) : rc;
}

/* Switches to writing archive files if a streamed backup turns out not to be a single log without gaps. */
static int follow_state(struct restoring *to, struct clog_error *err)
{
	if (to->many || !to->state->many)
		return 0;
	to->many = true;
	to->begun = false;
	return fill_finish(&to->fill, err);
}

static int archive(void *arg, const struct fill_record *item, struct clog_error *err)
{
	return fill_archive(arg, item, err);
}

/* Switches to writing archive files at the first record with attributes, which the single-log format cannot hold. The
 * records restored so far are copied there too, and the Raft log later restarts after the last record. */
static int leave_frames(struct restoring *to, const struct fill_record *next, struct clog_error *err)
{
	const struct log_span span = {.offset = to->base.next_offset, .next_offset = next->record.offset};
	const bool begun = to->begun;
	to->many = true;
	to->begun = false;
	const int rc = fill_finish(&to->fill, err);
	const struct backup_reader reader = {
		.path = "the restored log", .state = *to->state, .log = to->fill.log, .frames = true};
	return rc == 0 && begun ? backup_walk(&reader, &span, SERVICE_DEFAULT_LOG, archive, &to->fill, err) : rc;
}

static int take_record(void *arg, const struct fill_record *item, struct clog_error *err)
{
	struct restoring *const to = arg;
	const struct service_log *const log = backup_log(to->state, item->log);
	progress_add(1, item->record.size);
	/* Skip other logs. A stream names some logs only at its end, so keep the records of unknown logs. */
	if (to->only != NULL && log->name[0] != '\0' && log->id == item->log && !backup_is_of(to->state, log, to->only))
		return 0;
	int rc = follow_state(to, err);
	to->attributes = to->attributes || item->attributes.size > 0;
	if (rc == 0 && to->attributes && !to->many)
		rc = leave_frames(to, item, err);
	if (rc != 0 || to->many)
		return rc == 0 ? fill_archive(&to->fill, item, err) : rc;
	const struct log_tail base = {.entry = item->record.entry - 1,
	                              .term = item->record.term,
	                              .next_offset = item->record.offset,
	                              .stream_size = item->position,
	                              .time_ns = item->record.time_ns};
	rc = to->begun ? 0 : begin(to, &base, err);
	return rc == 0 ? fill_append(&to->fill, item, err) : rc;
}

/* Starts an empty Raft log just after the last restored record. */
static int begin_at_end(struct restoring *to, struct clog_error *err)
{
	struct log_tail base = {.entry = to->state->entry + 1, .term = to->state->term};
	for (const struct service_log *log = to->state->logs; log < to->state->logs + SERVICE_LOG_SLOTS; log++) {
		base.next_offset += log->next_offset;
		base.stream_size += log->stream_end;
		base.time_ns = log->time_ns > base.time_ns ? log->time_ns : base.time_ns;
	}
	return begin(to, &base, err);
}

/* Checks that the backup has the log `only`, if given. With `narrow`, also drops the other logs from its state. */
static int select_log(struct backup_reader *reader, const char *only, bool narrow, struct clog_error *err)
{
	bool found = false;
	if (only == NULL || (reader->state.size == 0 && !narrow))
		return 0;
	if (reader->state.size == 0)
		return clog_error_set(err, -EINVAL, "%s: cannot use --log: the names of the logs are lost",
		                      reader->path);
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		found = found || strcmp(reader->state.logs[i].name, only) == 0;
	if (!found)
		return clog_error_set(
			err, -ENOENT,
			"the backup %s has no log '%s'; check the name, or omit --log to restore all logs",
			reader->path, only);
	const int rc = narrow ? backup_narrow(&reader->state, only) : 0;
	return rc == 0 ? 0 : clog_error_path(err, rc, "%s", reader->path);
}

static int take_settings(struct restoring *to, const char *path, struct clog_error *err)
{
	const int rc = to->state->size > 0 ? cluster_saved_decode(to->state->data, to->state->size, take_level, to) : 0;
	return rc == 0 ? 0 : clog_error_path(err, rc, "%s", path);
}

/* Copies the backup into the new data folder. Returns the number of losses (only with --salvage), or an error. */
static int fill(struct backup_reader *reader, struct cluster_restore *restore, const struct words *words,
                struct clog_error *err)
{
	struct restoring to = {.restore = restore,
	                       .state = &reader->state,
	                       .only = words->only,
	                       .no_retention = words->no_retention,
	                       .fill = {cluster_restore_log(restore), reader->state.compresses},
	                       .many = reader->state.many || reader->state.attributes || reader->salvages};
	uint64_t records;
	int rc = take_settings(&to, reader->path, err);
	if (rc != 0)
		return rc;
	backup_count(&reader->state, &records); /* 0 for a stream, whose size is not known yet */
	progress_begin("restoring", records);
	rc = backup_reader_run(reader, take_record, &to, err);
	if (rc == 0 && reader->log == NULL)
		rc = select_log(reader, words->only, true, err);
	if (rc == 0)
		rc = follow_state(&to, err);
	if (rc == 0)
		rc = fill_finish(&to.fill, err);
	const int losses = rc == 0 && reader->salvages ? backup_salvage(reader, &to.fill, err) : rc;
	rc = losses < 0 ? losses : take_settings(&to, reader->path, err);
	if (rc == 0 && !to.begun)
		rc = begin_at_end(&to, err);
	fill_abandon(&to.fill);
	progress_end();
	return rc == 0 ? losses : rc;
}

/* Syncs the parent so that a new `data` folder survives a crash. Ignores a parent that does not allow syncing. */
static int sync_parent(const char *data, struct clog_error *err)
{
	char path[PATH_MAX];
	if (snprintf(path, sizeof path, "%s/..", data) >= (int)sizeof path)
		return clog_error_set(err, -ENAMETOOLONG, "%s: the path is too long", data);
	const int rc = log_disk_posix()->sync_folder(log_disk_posix(), path);
	return rc == 0 || rc == -EACCES || rc == -EINVAL
	               ? 0
	               : clog_error_set(err, rc, "%s: cannot sync the folder: %s", path, strerror(-rc));
}

/* If root ran the restore, warns that clogd's likely user (the folder's owner, or else "clog") needs a chown. */
static void warn_of_owner(const char *data)
{
	struct stat folder;
	char number[16];
	if (geteuid() != 0 || stat(data, &folder) != 0)
		return;
	const struct passwd *const user = folder.st_uid != 0 ? getpwuid(folder.st_uid) : getpwnam(SERVICE_USER);
	if (user == NULL && folder.st_uid == 0)
		return;
	snprintf(number, sizeof number, "%u", (unsigned)folder.st_uid);
	const char *const name = user != NULL ? user->pw_name : number;
	fprintf(stderr,
	        "clog: the restored files belong to root, so a clogd that runs as %s cannot open them; before you "
	        "start it, run: chown -R %s%s %s\n",
	        name, name, user != NULL ? ":" : "", data);
}

static void warn_of_versions(const struct backup_state *state)
{
	bool has_keys = false;
	for (size_t i = 0; i < SERVICE_LOG_SLOTS; i++)
		has_keys = has_keys || state->logs[i].compact;
	if (has_keys)
		fprintf(stderr, "clog: " SERVICE_VERSIONS_RECUR "\n");
}

static int tell(const struct backup_state *state, const struct words *words, struct clog_error *err)
{
	char where[64];
	uint64_t records;
	const uint32_t logs = backup_count(state, &records);
	if (logs > 1)
		snprintf(where, sizeof where, "in %" PRIu32 " logs", logs);
	else
		snprintf(where, sizeof where, "from offset %" PRIu64 " on", service_log_start(state->logs));
	backup_print_fragments(state, "clog", stderr);
	if (state->from_copy)
		fprintf(stderr,
		        "clog: %s/" BACKUP_STATE " is damaged or missing; its copy was used, so nothing is lost\n",
		        words->backup);
	warn_of_versions(state);
	if (words->no_retention)
		report_change("the restored logs grow without limit until you set their retentions and caps again");
	report_change("new records will reuse the offsets after the backup's end, so check any offset that a program "
	              "has saved");
	warn_of_owner(words->data);
	const int status = output_print(
		err,
		"%" PRIu64
		" records restored, %s. %s is the data folder of %s, the only member of a new cluster.\nStart its "
	        "clogd, then start the others with an empty data folder and --join.\nIf this member's configuration "
	        "has 'join' but not 'bootstrap', remove 'join' until the others have joined.\n",
		records, where, words->data, words->name);
	return status == CLOG_OK ? output_flush(err) : status;
}

static int remove_file(const char *name, void *folder)
{
	char path[PATH_MAX];
	if (log_disk_path(path, folder, name, NULL) == 0)
		remove(path);
	return 0;
}

/* Removes the files of a failed restore, which still holds the folder's lock. The folder had no log before. */
static void discard(const char *data, bool existed)
{
	char path[PATH_MAX];
	if (log_disk_path(path, data, "log", NULL) == 0)
		log_disk_posix()->list(log_disk_posix(), path, remove_file, path);
	remove_file("log", (void *)data);
	remove_file("lock", (void *)data);
	if (!existed)
		rmdir(data);
}

/* If the restore has failed for lack of space, adds the options with which it would need less. */
static void advise_on_space(struct backup_reader *reader, const struct words *words, uint64_t moment_ns,
                            struct clog_error *err)
{
	uint64_t records;
	if (err->code != -ENOSPC && err->code != -EDQUOT)
		return;
	const bool trims = !words->trim && !words->no_retention && backup_retention_would_trim(reader, moment_ns);
	const bool narrows = words->only == NULL && backup_count(&reader->state, &records) > 1;
	if (trims)
		clog_error_advise(err, err->code,
		                  narrows ? "use --trim to leave out expired records, or --log to restore a single log"
		                          : "use --trim to leave out expired records");
	else if (narrows)
		clog_error_advise(err, err->code, "use a larger disk, or --log to restore a single log");
}

static int restore(struct backup_reader *reader, const struct words *words, struct clog_error *err)
{
	struct log_disk disk = *log_disk_posix();
	struct cluster_restore_options options = {
		.disk = &disk, .data = words->data, .name = words->name, .cluster = words->cluster};
	struct cluster_restore *restore;
	disk.write = write_early;
	disk.sync = sync_and_forget;
	if (getrandom(&options.random, sizeof options.random, 0) != (ssize_t)sizeof options.random) {
		clog_error_set(err, -EIO, "cannot get random numbers from the kernel");
		return CLOG_FAILED;
	}
	options.random = backup_new_id(&reader->state, options.random) << 16; /* its top 48 bits: cluster id */
	const bool existed = access(words->data, F_OK) == 0;
	const uint64_t moment_ns = backup_retention_moment_ns(&reader->state); /* before --log hides other logs */
	if (select_log(reader, words->only, reader->log != NULL, err) != 0 ||
	    cluster_restore_open(&restore, &options, err) != 0)
		return CLOG_FAILED;
	int rc = words->trim ? backup_retention_trim(reader, moment_ns, err) : 0;
	const int losses = rc == 0 ? fill(reader, restore, words, err) : rc;
	rc = losses < 0 ? losses : sync_parent(words->data, err);
	if (rc == 0)
		rc = cluster_restore_finish(restore, err);
	else
		discard(words->data, existed);
	if (rc != 0)
		advise_on_space(reader, words, moment_ns, err);
	else if (!words->trim && !words->no_retention)
		backup_retention_warn(reader, cluster_restore_log(restore));
	cluster_restore_close(restore);
	const int status = rc == 0 ? tell(&reader->state, words, err) : CLOG_FAILED;
	if (status != CLOG_OK || losses == 0)
		return status;
	clog_error_set(err, -ENODATA,
	               "the restore is incomplete (see the messages above), but the data folder can be used");
	return CLOG_FAILED;
}

static int take_words(struct words *words, int argc, char *argv[], struct clog_error *err)
{
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_RESTORE, argc, argv)) != -1;) {
		if (found == OPTION_RESTORE_NAME)
			words->name = optarg;
		else if (found == OPTION_RESTORE_CLUSTER)
			words->cluster = optarg;
		else if (found == OPTION_RESTORE_SALVAGE)
			words->salvage = true;
		else if (found == OPTION_RESTORE_NO_RETENTION)
			words->no_retention = true;
		else if (found == OPTION_RESTORE_TRIM)
			words->trim = true;
		else
			return clog_refuse_option(found, argv, err);
	}
	if (words->no_retention && words->trim)
		return clog_refuse(err, "--no-retention and --trim cannot be used together");
	if (argc - optind != 2)
		return clog_refuse_as(err, REFUSAL_USAGE_SHOWN,
		                      "expected a backup folder (or - for stdin) and the data folder to create");
	words->backup = argv[optind];
	words->data = argv[optind + 1];
	cert_notes_member(words->data, &words->name, &words->cluster, &words->certified);
	if (words->name != NULL)
		return CLOG_OK;
	char host_name[256] = "";
	gethostname(host_name, sizeof host_name - 1);
	words->name = words->host_name;
	return options_host_name(host_name, words->host_name, err) == 0 ? CLOG_OK : CLOG_USAGE;
}

int clog_restore(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct words words = {.only = target->log};
	struct backup_reader reader;
	int status = take_words(&words, argc, argv, err);
	if (status != CLOG_OK)
		return status;
	const int rc = (words.salvage ? backup_reader_open_damaged : backup_reader_open)(&reader, words.backup, err);
	status = rc == 0 ? restore(&reader, &words, err) : CLOG_FAILED;
	backup_reader_close(&reader);
	const struct clog_error cause = *err;
	if (rc == -ENOTDIR)
		clog_error_advise(err, rc, "pass a backup file on stdin: 'clog restore - DATADIR < FILE'");
	if (!words.salvage && (cause.code == -EBADMSG || (backup_is_damage(rc) && backup_reader_finds(words.backup))))
		clog_error_set(err, cause.code, "%s; to restore all undamaged records, use --salvage", cause.text);
	return status;
}
