/* clog spool send: has this machine's mounts send the lines that are stranded in their spools (fs/stranded.h). */
#include "cmd/tool/clog.h"

#include "base/buffer/buffer.h"
#include "base/clock/clock.h"
#include "cmd/mount/batch_search.h"
#include "cmd/tool/report.h"
#include "cmd/tool/syntax.h"
#include "cmd/tool/target.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <mntent.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

constexpr int POLL_MS = 20;
constexpr uint64_t PATIENCE_NS = 15'000'000'000; /* without progress; a client needs some of it to leave its cluster */
constexpr int NO_SPOOL = -ENXIO;

/* The work for one mount. */
struct job {
	const struct target *target;
	const char *mount;
	bool is_unchecked;
	uint64_t begin_ns; /* later lines are not waited for */
	uint64_t deadline_ns;
	struct buffer folders; /* struct fs_stranded: those that are not finished */
	bool has_failed;
};

enum outcome { OUTCOME_WAITING, OUTCOME_SENT, OUTCOME_FAILED };

static void note_progress(struct job *job)
{
	job->deadline_ns = clock_ns(CLOCK_MONOTONIC) + PATIENCE_NS;
}

/* Returns false when the time is up. */
static bool rest(const struct job *job)
{
	(void)poll(nullptr, 0, POLL_MS);
	return clock_ns(CLOCK_MONOTONIC) < job->deadline_ns;
}

static int ask_once(const char *mount, unsigned long request, struct fs_stranded *folder)
{
	char path[PATH_MAX];
	(void)snprintf(path, sizeof path, "%s/status/spool", mount);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return errno == ENOENT ? NO_SPOOL : -errno;
	const int rc = ioctl(fd, request, folder) == 0 ? 0 : -errno;
	close(fd);
	/* Any user can mount a filesystem of this type. */
	folder->folder[sizeof folder->folder - 1] = folder->log[sizeof folder->log - 1] = '\0';
	folder->reason[sizeof folder->reason - 1] = folder->batch.host[sizeof folder->batch.host - 1] = '\0';
	return rc;
}

/* A client's mount ends when it meets the restored cluster, and a new one takes its place. */
static int ask(const struct job *job, unsigned long request, struct fs_stranded *folder)
{
	int rc = ask_once(job->mount, request, folder);
	for (bool is_again = false; rc == -EAGAIN || rc == -EHOSTUNREACH || rc == -EREMCHG || rc == -ENOTCONN ||
	                            rc == -ECONNABORTED || (rc == NO_SPOOL && is_again);
	     is_again = true) {
		if (!rest(job))
			return rc == -ENOTCONN || rc == NO_SPOOL ? -ENOTCONN : -EAGAIN;
		rc = ask_once(job->mount, request, folder);
	}
	return rc;
}

static const char *cause_of(int rc)
{
	switch (rc) {
	case -EAGAIN:
		return "it has no leader; try again when 'clog status' shows one";
	case -ENOTCONN:
		return "it has ended; start it again";
	case -ENOTTY:
		return "it runs an older version of clog; reload it";
	case -EPERM:
		return "only root and the user who runs the mount may do that";
	default:
		return strerror(-rc);
	}
}

static int list_folders(struct job *job)
{
	struct fs_stranded folder = {};
	int rc = 0;
	while (rc == 0 && (rc = ask(job, FS_STRANDED_NEXT, &folder)) == 0) {
		if (job->target->log != nullptr && strcmp(job->target->log, folder.log) != 0)
			continue;
		rc = buffer_add(&job->folders, &folder, sizeof folder);
		note_progress(job);
	}
	return rc == -ENOENT ? 0 : rc;
}

static enum outcome judge_batch(struct job *job, struct fs_stranded *folder)
{
	struct clog_error cause = {};
	folder->verdict = FS_STRANDED_UNCHECKED;
	const int status = job->is_unchecked ? CLOG_OK : batch_search(job->target, folder, &cause);
	note_progress(job);
	if (status == CLOG_OK)
		return OUTCOME_WAITING;
	clog_warn("%s: cannot check whether '%s' already has the last batch: %s", job->mount, folder->log, cause.text);
	clog_warn("its lines stay in the spool; --unchecked sends them, and may repeat %" PRIu32, folder->batch.count);
	return OUTCOME_FAILED;
}

/* Acts on the mount's last answer. */
static enum outcome judge(struct job *job, struct fs_stranded *folder)
{
	const bool is_through = folder->state == FS_STRANDED_REDIRECTED && folder->oldest_ns > job->begin_ns;
	if (folder->state == FS_STRANDED_IN_DOUBT)
		return judge_batch(job, folder);
	if (folder->state != FS_STRANDED_HOMELESS && !is_through)
		return OUTCOME_WAITING;
	if (folder->held_size == 0)
		return OUTCOME_SENT;
	clog_warn("%s: %" PRIu64 " bytes for '%s' stay in the spool: %s", job->mount, folder->held_size, folder->log,
	          folder->reason);
	return OUTCOME_FAILED;
}

/* Takes a step for each folder, and keeps those that still wait. */
static int advance(struct job *job)
{
	struct fs_stranded *const folders = job->folders.data;
	size_t left = 0;
	for (size_t i = 0; i < job->folders.size / sizeof *folders; i++) {
		struct fs_stranded folder = folders[i];
		const int rc = ask(job, FS_STRANDED_SEND, &folder);
		if (rc != 0 && rc != -ENOENT)
			return rc;
		const enum outcome outcome = rc == 0 ? judge(job, &folder) : OUTCOME_SENT;
		if (outcome != OUTCOME_WAITING || folder.oldest_ns != folders[i].oldest_ns ||
		    folder.waiting_size < folders[i].waiting_size)
			note_progress(job);
		if (outcome == OUTCOME_WAITING)
			folders[left++] = folder;
		else if (outcome == OUTCOME_FAILED)
			job->has_failed = true;
		else if (rc != 0 || folder.state == FS_STRANDED_REDIRECTED)
			report_change("%s: sent the stranded lines of '%s'", job->mount, folder.log);
	}
	job->folders.size = left * sizeof *folders;
	return 0;
}

static void give_up(struct job *job)
{
	const struct fs_stranded *const folders = job->folders.data;
	for (const struct fs_stranded *folder = folders; folder < folders + job->folders.size / sizeof *folder;
	     folder++)
		clog_warn("%s: %" PRIu64 " bytes for '%s' still wait: %s; %s", job->mount,
		          folder->waiting_size + folder->held_size, folder->log,
		          folder->reason[0] != '\0' ? folder->reason : "timed out",
		          folder->state == FS_STRANDED_REDIRECTED ? "the mount keeps trying"
		                                                  : "check the spool's disk");
	job->has_failed = true;
}

/* Returns false if the mount has no spool. */
static bool send_mount(struct job *job, const char *mount)
{
	job->mount = mount;
	job->begin_ns = clock_ns(CLOCK_REALTIME);
	note_progress(job);
	int rc = list_folders(job);
	if (rc == 0 && job->folders.size == 0)
		report_change("%s: no lines are stranded", mount);
	for (bool has_time = true; rc == 0 && job->folders.size > 0 && has_time;) {
		rc = advance(job);
		has_time = job->folders.size == 0 || rest(job);
	}
	if (rc == 0 && job->folders.size > 0)
		give_up(job);
	if (rc != 0 && rc != NO_SPOOL) {
		clog_warn("%s: cannot send its stranded lines: %s", mount, cause_of(rc));
		job->has_failed = true;
	}
	buffer_finish(&job->folders);
	return rc != NO_SPOOL;
}

/* FUSE keeps even root out of another user's mount, unless that has --allow-other. */
static bool is_open_to_us(const struct mntent *entry)
{
	char ours[sizeof "user_id=4294967295"];
	(void)snprintf(ours, sizeof ours, "user_id=%u", (unsigned)getuid());
	return hasmntopt(entry, ours) != nullptr || (getuid() == 0 && hasmntopt(entry, "allow_other") != nullptr);
}

/* The table is read first, because a mount may be replaced meanwhile. */
static int send_all(struct job *job, struct clog_error *err)
{
	struct buffer mounts = {};
	bool has_spool = false;
	FILE *const table = setmntent("/proc/self/mounts", "re");
	if (table == nullptr)
		return clog_fail(err, -errno, "/proc/self/mounts: %s; name the mount", strerror(errno));
	int rc = 0;
	for (const struct mntent *entry; rc == 0 && (entry = getmntent(table)) != nullptr;)
		if (strcmp(entry->mnt_type, "fuse.clog") == 0 && is_open_to_us(entry))
			rc = buffer_add(&mounts, entry->mnt_dir, strlen(entry->mnt_dir) + 1);
	endmntent(table);
	for (size_t at = 0; rc == 0 && at < mounts.size; at += strlen((char *)mounts.data + at) + 1)
		has_spool = send_mount(job, (char *)mounts.data + at) || has_spool;
	buffer_finish(&mounts);
	if (rc != 0)
		return clog_fail(err, rc, "out of memory");
	return has_spool
	               ? CLOG_OK
	               : clog_fail(err, -ENOENT,
	                           "found no mount with a spool; start it first, and run this as root or as its user");
}

int clog_spool(const struct target *target, int argc, char *argv[], struct clog_error *err)
{
	struct job job = {.target = target};
	optind = 0;
	for (int found; (found = syntax_next(COMMAND_SPOOL, argc, argv)) != -1;) {
		if (found != OPTION_SPOOL_UNCHECKED)
			return clog_refuse_option(found, argv, err);
		job.is_unchecked = true;
	}
	if (optind == argc || strcmp(argv[optind], "send") != 0)
		return clog_refuse_as(err, REFUSAL_USAGE_OF_WORD, "expected 'send'");
	if (argc - optind > 2)
		return clog_refuse_extra(argv[optind + 2], err);
	const char *const mount = argv[optind + 1];
	if (mount != nullptr && !send_mount(&job, mount))
		return clog_fail(err, -ENOENT,
		                 "%s: not a mount of clog with a spool; give the mount point, or no folder", mount);
	const int status = mount == nullptr ? send_all(&job, err) : CLOG_OK;
	return status == CLOG_OK && job.has_failed ? CLOG_FAILED : status;
}
