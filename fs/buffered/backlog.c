#include "fs/buffered/private.h"

#include "base/error/error.h"
#include "base/observe/observe.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define REPORT_MS 100U /* between two updates of the metrics */
#define NOTICE_MS 250U /* lines that have waited for less are not worth a line in `clog status` */
#define SECOND_MS 1000U

/* What waits in some open files. */
struct sum {
	uint64_t size, count, age_ms;
};

/* The metrics and `clog status` are those of the process, which may have several mounts. */
static thread_local struct backlog files;

struct backlog *backlog_files(void)
{
	if (files.tqh_last == NULL)
		TAILQ_INIT(&files);
	return &files;
}

static void add_up(struct sum *sum, const struct buffered *file)
{
	if (file->queue.count == 0)
		return;
	sum->size += line_queue_size(&file->queue);
	sum->count += file->queue.count;
	sum->age_ms = MAX(sum->age_ms, uv_now(file->handle.fs->timers.loop) - line_queue_since_ms(&file->queue));
}

static struct sum sum_of_all(void)
{
	struct sum sum = {0};
	const struct buffered *file;
	TAILQ_FOREACH(file, backlog_files(), in_backlog)
		add_up(&sum, file);
	return sum;
}

static void report(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct fs, buffered.report);
	const struct sum sum = sum_of_all();
	observe_set(OBSERVE_BUFFERED_BYTES, (int64_t)sum.size);
	observe_set(OBSERVE_BUFFERED_SECONDS, (int64_t)(sum.age_ms / SECOND_MS));
	timer_set(&fs->timers, timer, fs->buffered.queued_count > 0 ? uv_now(fs->timers.loop) + REPORT_MS : TIMER_NEVER,
	          report);
}

const char *buffered_notice(void)
{
	static thread_local char text[BUFFERED_NOTICE_SIZE];
	const struct sum sum = sum_of_all();
	text[0] = '\0';
	if (sum.age_ms >= NOTICE_MS)
		(void)snprintf(text, sizeof text,
		               "buffered: %" PRIu64 " %s (%" PRIu64
		               " bytes) %s only in memory; the oldest has waited for %" PRIu64 " s\n",
		               sum.count, sum.count == 1 ? "line" : "lines", sum.size, sum.count == 1 ? "is" : "are",
		               sum.age_ms / SECOND_MS);
	return text;
}

void buffered_init(struct fs *fs)
{
	fs->buffered.patience.timeout_ms = SERVICE_NEVER;
	TAILQ_INIT(&fs->buffered.syncs);
	report(&fs->buffered.report);
}

void buffered_finish(struct fs *fs)
{
	buffer_finish(&fs->buffered.sizes);
}

void backlog_add(struct buffered *file)
{
	struct fs *const fs = file->handle.fs;
	TAILQ_INSERT_TAIL(backlog_files(), file, in_backlog);
	if (fs->buffered.queued_count++ == 0)
		report(&fs->buffered.report); /* at once, so that 0 bytes always means that nothing waits */
}

void backlog_remove(struct buffered *file)
{
	struct fs *const fs = file->handle.fs;
	TAILQ_REMOVE(backlog_files(), file, in_backlog);
	if (--fs->buffered.queued_count == 0)
		report(&fs->buffered.report);
}

int backlog_refusal(const struct fs *fs, uint32_t log)
{
	const struct buffered *file;
	if (fs->buffered.refused_count == 0)
		return 0;
	TAILQ_FOREACH(file, backlog_files(), in_backlog)
		if (file->refusal != 0 && file->handle.fs == fs && node_log(&fs->keep, file->handle.kept->node) == log)
			return file->refusal;
	return 0;
}

int buffered_obstacle(const struct fs *fs, struct clog_error *err)
{
	const struct buffered *file;
	TAILQ_FOREACH(file, backlog_files(), in_backlog) {
		char path[FS_PATH_SIZE];
		if (file->handle.fs != fs ||
		    (file->refusal == 0 && uv_now(fs->timers.loop) - file->moved_ms < BUFFERED_STUCK_MS))
			continue;
		logs_path(fs, file->handle.kept->node, path);
		return clog_error_set(err, -EBUSY, "%s has lines that cannot be appended yet: %s", path,
		                      file->refusal != 0 ? submit_reason(file->refusal)
		                                         : "a majority of the cluster does not answer");
	}
	return 0;
}
