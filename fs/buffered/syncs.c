/* An fsync covers the whole log on this mount, as it covers the whole of a local file (rule 9). It waits until no open
 * file of the log has lines from before it. A queue knows that only to the millisecond and for a batch, so it may wait
 * for a few later lines too. */
#include "fs/buffered/private.h"

#include <errno.h>
#include <sys/param.h>

struct sync {
	struct wait wait;
	const struct buffered *file; /* the kernel keeps it open until the answer */
	uint32_t log;
	uint64_t since_ms;
	int status; /* of a batch with earlier lines that has failed; else 0 */
};

static uint32_t log_of(const struct buffered *file)
{
	return node_log(&file->handle.fs->keep, file->handle.kept->node);
}

static bool has_lines_of(const struct buffered *file, const struct fs *fs, uint32_t log)
{
	return file->handle.fs == fs && file->queue.count > 0 && log_of(file) == log;
}

/* When the log's oldest queued line was written, or UINT64_MAX. */
static uint64_t find_oldest_ms(const struct fs *fs, uint32_t log)
{
	uint64_t oldest_ms = UINT64_MAX;
	for (struct buffered *file = TAILQ_FIRST(backlog_files()); file != NULL; file = TAILQ_NEXT(file, in_backlog))
		if (has_lines_of(file, fs, log))
			oldest_ms = MIN(oldest_ms, line_queue_since_ms(&file->queue));
	return oldest_ms;
}

static void answer(const struct buffered *file, fuse_req_t req, int status)
{
	reply_error(req, file->handle.kept->buffered.has_lost ? -EIO : status);
}

static void aborted(struct wait *wait)
{
	wait_end(wait);
	free(CONTAINER_OF(wait, struct sync, wait));
}

static void review(struct timer *timer)
{
	struct fs *const fs = CONTAINER_OF(timer, struct fs, buffered.review);
	uint64_t log = UINT64_MAX, oldest_ms = 0;
	for (struct wait *wait = TAILQ_FIRST(&fs->buffered.syncs), *next; wait != NULL; wait = next) {
		struct sync *const sync = CONTAINER_OF(wait, struct sync, wait);
		next = TAILQ_NEXT(wait, in_queue);
		if (sync->log != log)
			oldest_ms = find_oldest_ms(fs, sync->log);
		log = sync->log;
		if (sync->status == 0 && oldest_ms <= sync->since_ms)
			continue;
		answer(sync->file, wait_end(wait), sync->status);
		free(sync);
	}
}

void syncs_await(struct buffered *own, fuse_req_t req)
{
	static const struct wait_type type = {.timeout_error = -ETIMEDOUT, .aborted = aborted};
	struct fs *const fs = own->handle.fs;
	const uint64_t now_ms = uv_now(fs->timers.loop);
	bool waits = false;
	for (struct buffered *file = TAILQ_FIRST(backlog_files()); file != NULL; file = TAILQ_NEXT(file, in_backlog)) {
		if (!has_lines_of(file, fs, log_of(own)))
			continue;
		waits = true;
		file->synced_ms = now_ms;
		sender_plan(file);
	}
	struct sync *const sync = waits ? malloc(sizeof *sync) : NULL;
	if (sync == NULL) {
		answer(own, req, waits ? -ETIMEDOUT : 0);
		return;
	}
	*sync = (struct sync){.file = own, .log = log_of(own), .since_ms = now_ms};
	wait_begin(&sync->wait, fs, &type);
	wait_join(&sync->wait, &fs->buffered.syncs);
	wait_set_deadline(&sync->wait, buffered_deadline(fs, now_ms));
	wait_attach(&sync->wait, req);
}

void syncs_note(const struct buffered *file, int status)
{
	struct fs *const fs = file->handle.fs;
	struct wait *wait = TAILQ_FIRST(&fs->buffered.syncs);
	if (wait != NULL)
		timer_set(&fs->timers, &fs->buffered.review, 0, review);
	for (; status != 0 && wait != NULL; wait = TAILQ_NEXT(wait, in_queue)) {
		struct sync *const sync = CONTAINER_OF(wait, struct sync, wait);
		if (sync->log == log_of(file) && sync->status != -EIO &&
		    line_queue_since_ms(&file->queue) <= sync->since_ms)
			sync->status = status;
	}
}
