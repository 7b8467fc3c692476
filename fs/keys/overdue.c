/* overdue: retries the commit of a job that was refused after its close(2) had succeeded.
 *
 * Such a close has made only a dry run of the commit, so another writer may fill the queue in between. The program has
 * been told that its job is stored, and will not send it again. So the mount keeps the file, and commits it once there
 * is room. Nothing waits for it meanwhile, or the consumers that make that room could not acknowledge.
 *
 * A commit to a compacted log is not retried: it could replace a later value. */
#include "fs/keys/private.h"

#include <stdio.h>

#define RETRY_MS 1000U

bool overdue_has(const struct key_file *file)
{
	return file->in_overdue.tqe_prev != NULL;
}

void overdue_forget(struct key_file *file)
{
	struct fs *const fs = file->handle.fs;
	if (overdue_has(file))
		TAILQ_REMOVE(&fs->keys->overdue, file, in_overdue);
	file->in_overdue.tqe_prev = NULL;
	timer_stop(&fs->timers, &file->retry);
}

static void retry(struct key_file *file, bool is_last)
{
	if (file->handle.fs->leaving)
		return;
	overdue_forget(file);
	if (is_last)
		key_file_change(file); /* leaves KEY_PROMISED, so that a further refusal is final */
	close_commit(file->handle.fs, NULL, file, true);
	handle_destroy(&file->handle);
}

static void retry_is_due(struct timer *timer)
{
	retry(CONTAINER_OF(timer, struct key_file, retry), false);
}

void overdue_add(struct key_file *file)
{
	struct fs *const fs = file->handle.fs;
	key_file_note_trial(file, 0);
	file->was_overdue = true;
	timer_set(&fs->timers, &file->retry, uv_now(fs->timers.loop) + RETRY_MS, retry_is_due);
	TAILQ_INSERT_TAIL(&fs->keys->overdue, file, in_overdue);
}

bool overdue_takes(struct key_file *file, const struct key_change *change, int status)
{
	struct fs *const fs = file->handle.fs;
	struct service_log log;
	char reason[REFUSALS_LINE_SIZE];
	if (!change->late || !change->is_promised || !keys_may_pass(status) || fs->draining ||
	    service_log(fs->service, change->change.log, &log) != 0 || log.compact)
		return false;
	(void)snprintf(reason, sizeof reason, "%s; the mount keeps the job in memory, and tries again every second",
	               submit_reason(status));
	if (!file->was_overdue)
		calls_report(fs, log.id, change->change.key, file->handle.opener.uid, status, reason);
	file->committed -= key_file_appends(file) ? change->change.value.size : 0;
	key_file_change(file);
	handle_keep(&file->handle);
	late_end(fs, &file->handle.late);
	overdue_add(file);
	return true;
}

/* Retries the refused commits of one log, or of all if `log` is NULL. Stops at the original end of the list, since a
 * commit that is refused at once is appended to it again. */
static void retry_all(struct fs *fs, const uint32_t *log, bool is_last)
{
	struct key_file *const last = TAILQ_LAST(&fs->keys->overdue, key_files);
	for (struct key_file *file = TAILQ_FIRST(&fs->keys->overdue), *next; file != NULL; file = next) {
		next = file != last ? TAILQ_NEXT(file, in_overdue) : NULL;
		if (log == NULL || *log == file->node->state.log)
			retry(file, is_last);
	}
}

void overdue_drain(struct fs *fs)
{
	retry_all(fs, NULL, true);
}

void overdue_hurry(struct fs *fs, uint32_t log)
{
	retry_all(fs, &log, false);
}
