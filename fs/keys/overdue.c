/* overdue: jobs whose late commit was refused although their close had succeeded.
 *
 * Such a close has only tried the commit, so another writer may fill the queue in between. The program has been told
 * that its job is stored, and will not send it again. So the mount keeps the file, and commits it once there is room.
 * Nothing waits for it meanwhile, or the consumers that make that room could not acknowledge.
 *
 * The key of a compacted log is not kept: it could replace a later value. */
#include "fs/keys/private.h"

#include <stdio.h>

#define RETRY_MS 1000U

bool overdue_has(const struct key_file *file)
{
	return file->in_overdue.tqe_prev != NULL;
}

void overdue_add(struct key_file *file)
{
	struct fs *const fs = file->handle.fs;
	key_file_note_trial(file, 0);
	file->retry_ms = fs->poll.loop != NULL ? uv_now(fs->poll.loop) + RETRY_MS : 1; /* no loop during a hand-over */
	TAILQ_INSERT_TAIL(&fs->keys->overdue, file, in_overdue);
}

void overdue_forget(struct key_file *file)
{
	if (overdue_has(file))
		TAILQ_REMOVE(&file->handle.fs->keys->overdue, file, in_overdue);
	file->in_overdue.tqe_prev = NULL;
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
	if (file->retry_ms == 0)
		calls_report(fs, log.id, change->change.key, file->handle.opener.uid, status, reason);
	file->committed -= key_file_appends(file) ? change->change.value.size : 0;
	key_file_change(file);
	handle_keep(&file->handle);
	late_end(fs, &file->handle.late);
	overdue_add(file);
	session_look(fs);
	return true;
}

/* log may be NULL for any. A commit that is refused at once puts its file at the end of the list again. */
static void retry(struct fs *fs, const uint32_t *log, uint64_t now_ms, bool is_last)
{
	struct key_file *file = TAILQ_FIRST(&fs->keys->overdue), *const last = TAILQ_LAST(&fs->keys->overdue,
	                                                                                  key_files);
	for (struct key_file *next; file != NULL && !fs->leaving; file = next) {
		next = file != last ? TAILQ_NEXT(file, in_overdue) : NULL;
		if (now_ms < file->retry_ms || (log != NULL && *log != file->node->state.log))
			continue;
		overdue_forget(file);
		if (is_last)
			key_file_change(file); /* ends the promise */
		close_commit(fs, NULL, file, true);
		handle_destroy(&file->handle);
	}
}

bool overdue_retry(struct fs *fs, uint64_t now_ms)
{
	retry(fs, NULL, now_ms, now_ms == UINT64_MAX);
	return !TAILQ_EMPTY(&fs->keys->overdue);
}

void overdue_hurry(struct fs *fs, uint32_t log)
{
	retry(fs, &log, UINT64_MAX, false);
}
