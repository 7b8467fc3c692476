/* close: commits a written file as one record, at fsync(2) or at the close(2) that completes it (caller/writers.h).
 *
 * When in doubt, the commit is *late*: it waits until the kernel releases the file. That is always the right moment,
 * but the close has returned by then, and only status/errors and the event can report a failure. So a close that may be
 * the last one makes a dry run of the commit, and fails if the cluster would refuse it now. late.h keeps the order. */
#include "fs/keys/private.h"

#include "fs/keys/mistakes.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

/* ---- Which close completes a file ---- */

bool close_asks(const struct key_file *file, struct probe_question *question)
{
	if (file->node == NULL || !key_file_writes(file) || key_file_has_failed(file))
		return false;
	question->inode = names_ino(file->node->hash, file->node->visits.generation);
	question->former_inodes[0] = file->handle.kept->key.shown_inos[0];
	question->former_inodes[1] = file->handle.kept->key.shown_inos[1];
	return caller_is_exiting(question->caller) || ((key_file_is_dirty(file) || file->commit != NULL) &&
	                                               writers_close_asks(&file->writers, question->caller));
}

static void check_killed(struct key_file *file, pid_t caller)
{
	const bool is_fatal = writers_closed(&file->writers, &file->handle.starters, caller, false);
	if (is_fatal && key_file_is_dirty(file))
		key_file_fail(file, -EINTR, WRITERS_KILLED);
	else if (!file->writers.has_written && caller_was_killed(caller))
		key_file_clean(file); /* a shell's child was killed before it could write */
}

/* Decides whether this close, fsync or release completes the file's changes, so that they are to be committed. */
static enum guess_end judge(struct key_file *file, pid_t caller, uint64_t table, enum draft_end end)
{
	const struct guess_close close = {.is_reopened = file->openings > 1,
	                                  .is_exclusive = key_file_is_exclusive(file),
	                                  .is_in_place = file->way == KEY_IN_PLACE,
	                                  .file = file->blind ? GUESS_JOB : GUESS_KEY};
	enum guess_end verdict = key_file_is_dirty(file) ? GUESS_ENDS : GUESS_GOES_ON;
	if (end != DRAFT_CLOSED)
		return verdict;
	if (verdict == GUESS_ENDS)
		verdict = writers_end(&file->writers, &file->handle.starters, caller, table, &close);
	writers_note_close(&file->writers, caller, table);
	return verdict;
}

/* Returns false, and marks the file as failed, if one of its writers was killed. */
static bool is_whole(struct key_file *file)
{
	if (file->handle.starters.interrupted)
		key_file_fail(file, -EINTR, WRITERS_KILLED);
	return !file->handle.starters.interrupted;
}

/* The error that a close or fsync reports. After a writer was killed (EINTR) only fsync fails: its parent already
 * knows, and a failing close would change the exit status of timeout(1). */
static int error_at(const struct key_file *file, enum draft_end end)
{
	if (!key_file_has_failed(file))
		return 0;
	if (file->error != -EINTR)
		return file->error;
	return end == DRAFT_SYNCED ? -EIO : 0;
}

/* ---- Committing ---- */

static void committed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	assert(file->commit == change);
	file->commit = NULL;
	locks_end_creation(&file->handle);
	struct key_caller *const caller = names_caller(fs, file->writers.opener, false);
	if (caller != NULL && caller->written == keys_hash_name(change->change.log, &change->name))
		caller->is_unstored = status != 0;
	/* The file was only created or truncated, and another writer's change has won. Treat that as the later one. */
	if (status == -EEXIST && !key_file_is_exclusive(file) && change->change.value.size == 0 &&
	    (change->change.version == SERVICE_VERSION_NONE || file->expected == SERVICE_VERSION_ANY)) {
		reply_error(req, 0);
		return;
	}
	if (status != 0) {
		if (!overdue_takes(file, change, status))
			key_file_fail(file, status, NULL);
		reply_error(req, status);
		return;
	}
	mistakes_of_commit(fs, file, change);
	if (file->way == KEY_APPENDS && !file->blind && change->change.source != file->stamp.version)
		file->handle.kept->key.is_outdated = true;
	file->stamp.version = change->change.offset;
	if (file->expected != SERVICE_VERSION_ANY)
		file->expected = change->change.offset;
	reply_error(req, 0);
}

/* Builds the file's commit; size_max limits a whole value. On error fails the file, answers req and returns NULL. */
static struct key_change *prepare(struct fs *fs, fuse_req_t req, struct key_file *file, size_t size_max)
{
	assert(file->commit == NULL && !key_file_has_failed(file));
	assert(!key_file_is_unlinked(file) && file->node->state.list != KEY_TEMPORARY);
	const struct buffer *const content = key_file_content(file);
	const bool appends = key_file_appends(file) && !file->blind;
	const size_t size = MIN(content->size - file->committed, appends ? SIZE_MAX : size_max);
	const char *const value = size > 0 ? (const char *)content->data + file->committed : NULL;
	struct key_change *const change = calls_prepare(appends ? SERVICE_KEY_APPEND : SERVICE_KEY_PUT,
	                                                file->node->state.log, value, size);
	/* The right may have been revoked since the last write. */
	const int rc = change == NULL ? -ENOMEM : access_ask(fs, file->handle.opener, file->handle.kept->node, true);
	if (rc != 0) {
		free(change);
		key_file_fail(file, rc, NULL);
		reply_error(req, rc);
		return NULL;
	}
	nodes_name(file->node, &change->name);
	change->change.version = file->expected;
	change->handle = &file->handle;
	change->wait.closes = true;
	file->commit = change;
	return change;
}

static bool is_only_here(const struct key_file *file)
{
	return key_file_is_unlinked(file) || file->node->state.list == KEY_TEMPORARY;
}

void close_commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late)
{
	const bool is_promised = file->life == KEY_PROMISED;
	key_file_clean(file);
	if (!is_whole(file) || is_only_here(file)) {
		reply_quietly(req, key_file_error(file));
		return;
	}
	struct key_change *const change = prepare(fs, req, file, SIZE_MAX);
	if (change == NULL)
		return;
	file->committed = key_file_appends(file) ? file->content.size : 0;
	const bool only_truncates = file->way == KEY_REPLACES && !file->writers.has_written && !file->blind &&
	                            change->change.value.size == 0;
	if (only_truncates)
		change->change.version = file->stamp.version;
	if (service_key_judge(change->change.version, SERVICE_VERSION_NONE, 0) == 0)
		change->seen[0] = key_file_absence(file);
	change->late = late;
	change->is_promised = is_promised;
	change->answered = committed;
	calls_change(fs, req, change);
}

/* ---- Dry runs of a commit ---- */

/* Handles the outcome of a commit's dry run. A failure is final only if the opener is in another pid namespace: the
 * closer may then be a child, whose script skips its remaining writes. A visible one may be a shell that only
 * redirects, and goes on writing after an outage. */
static void tried(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	(void)fs;
	file->commit = NULL;
	if (status != 0 && file->writers.opener == 0)
		key_file_fail(file, status, NULL);
	else if (req != NULL)
		key_file_note_trial(file, status);
	reply_error(req, status);
}

static void try_commit(struct fs *fs, fuse_req_t req, struct key_file *file)
{
	/* One byte suffices for a dry run: a refusal depends only on whether the value is empty. */
	struct key_change *const change = prepare(fs, req, file, 1);
	if (change == NULL)
		return;
	change->change.is_trial = true;
	change->answered = tried;
	calls_change(fs, req, change);
}

/* ---- Closing ---- */

/* Closes a file that was open when clogd crashed. If changes were lost, every close fails until an fsync or the
 * release, since the first may be a child's, whose result nobody sees. */
static void close_lost(struct fs *fs, fuse_req_t req, struct key_file *file, enum draft_end end)
{
	const bool lost = file->life == KEY_LOST;
	if (lost && end != DRAFT_CLOSED) {
		calls_report(fs, node_log(&fs->keep, file->handle.kept->node), (struct service_bytes){"?", 1},
		             file->handle.opener.uid, -EIO, "clogd crashed while the file was being written");
		key_file_clean(file);
	}
	reply_error(req, lost ? -EIO : 0);
}

static void go_on(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end);

static void go_on_after_commit(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	(void)status;
	go_on(fs, req, &query->file, (enum draft_end)query->number);
}

static void go_on(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end)
{
	struct key_file *const file = handle_of(fs, info);
	/* Wait for the commit under way: the next one needs the version that it produces. */
	if (file->commit != NULL) {
		calls_wait(fs, req,
		           &(struct key_query){.wait = {.closes = end == DRAFT_CLOSED},
		                               .answered = go_on_after_commit,
		                               .handle = &file->handle,
		                               .file = *info,
		                               .number = end},
		           file->commit);
		return;
	}
	file->node->state.used_ms = uv_now(fs->poll.loop);
	if (end == DRAFT_RELEASED && file->life == KEY_REFUSED)
		key_file_fail(file, file->error, NULL);
	const enum guess_end verdict = judge(file, keys_pid(req), info->lock_owner, end);
	const bool tries = verdict == GUESS_MAY_END && !is_only_here(file) && !file->handle.starters.interrupted;
	if (!tries && (verdict != GUESS_ENDS || !is_whole(file))) {
		reply_quietly(req, error_at(file, end));
		return;
	}
	overdue_hurry(fs, file->node->state.log);
	if (tries) {
		try_commit(fs, req, file);
	} else if (end == DRAFT_RELEASED) {
		reply_error(req, 0);
		close_commit(fs, NULL, file, true);
	} else {
		file->was_closed_early = end == DRAFT_CLOSED && !is_only_here(file);
		close_commit(fs, req, file, false);
	}
}

void close_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end)
{
	struct key_file *const file = handle_of(fs, info);
	if (file->node == NULL) {
		close_lost(fs, req, file, end);
		return;
	}
	if (end == DRAFT_CLOSED && key_file_writes(file) && !key_file_has_failed(file))
		check_killed(file, keys_pid(req));
	if (end == DRAFT_RELEASED) {
		keys_begin_due(fs); /* send deferred removals while the file still has its lock */
		if (key_file_is_dirty(file) || file->commit != NULL)
			late_begin(fs, &file->handle.late, file->handle.opener.uid, file->node->state.log);
	} else if (key_file_is_dirty(file) && !key_file_is_unlinked(file)) {
		names_note_written(fs, req, file->node, file->blind, key_file_content(file)->size);
		/* Wait for earlier commits only after check_killed, since a waiting close may be aborted. */
		keys_begin_due(fs);
		if (late_holds_change(fs, req))
			return;
	}
	go_on(fs, req, info, end);
}
