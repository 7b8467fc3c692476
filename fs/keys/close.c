/* close: commits a draft as one record, at fsync(2) or at the close(2) that completes it.
 *
 * caller/writers.h finds that close for most programs. Two cases need more. A shell (process_is_shell) closes duplicates
 * whenever it redirects, and any program may close one before its first write. For these /proc is asked whether the
 * process still has the file open.
 *
 * Where in doubt, the commit is *late*: it waits until the kernel releases the file. That is always the right moment,
 * but the close has returned by then, and only the event reports a failure. */
#include "fs/keys/private.h"

#include "fs/caller/probe.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#define STANDARD_DESCRIPTORS 3U

/* A shell's child counts until it executes a program: bash restores its signals before it redirects. */
bool close_is_shell(pid_t caller)
{
	struct process_status status;
	return process_is_shell(caller) ||
	       (process_facts(caller)->is_fork && process_status(caller, &status) && process_is_shell(status.parent));
}

/* ---- Which close ---- */

bool keys_open_asks(pid_t caller, int flags)
{
	const bool known = process_is_known(caller);
	if ((flags & O_ACCMODE) == O_RDONLY)
		return !known && !process_learn_name(caller);
	/* Where its files cannot be seen, the close goes by its command, and it may have executed another script. */
	return !known || (process_facts(caller)->shows_files != PROCESS_YES && process_is_shell(caller));
}

/* Whether a shell's close before any write is known not to complete the file, or no probe could show that it does. */
static bool only_redirects(const struct key_file *file, pid_t caller)
{
	const struct process_facts *const facts = process_facts(caller);
	return !file->writers.has_written &&
	       (facts->shows_files == PROCESS_NO || (facts->duplicates && !file->writers.opener_closed));
}

bool keys_close_asks(const struct handle *handle, struct probe_question *question)
{
	const struct key_file *const file = (const struct key_file *)handle;
	const pid_t caller = question->caller;
	if (file->node == NULL || !key_file_writes(file) || file->error != 0)
		return false;
	question->inode = names_ino(file->node->hash, file->node->visits.generation);
	if (process_is_exiting(caller))
		return true;
	if (!(key_file_is_dirty(file) || file->commit != NULL) || process_of(caller) != file->writers.opener)
		return false;
	const bool known = process_is_known(caller);
	return process_is_shell(caller) ? !known || !only_redirects(file, caller) : !file->writers.has_written;
}

static enum process_answer is_still_open(pid_t caller, uint64_t command)
{
	if (caller == 0)
		return PROCESS_UNKNOWN;
	/* Without a command line it exits, or it is in execve(2), where its descriptors must not be read. */
	if (command == 0)
		return process_is_exiting(caller) ? PROCESS_NO : PROCESS_YES;
	return process_facts(caller)->has_file;
}

/* For a shell that has written, and whose files cannot be seen. */
static bool seems_closed(const struct key_file *file, const struct process_facts *facts)
{
	/* It has closed its output and kept no copy, as timeout(1) does at its end. */
	if (facts->descriptors != 0 && facts->descriptors < STANDARD_DESCRIPTORS)
		return true;
	/* A script that was started with this file as its output closes it by exiting. */
	if (facts->command != file->writers.command)
		return false;
	/* A job must not come twice. A shell that redirects has saved the descriptor, or has closed one before. */
	return !file->blind || (!file->writers.opener_closed && facts->descriptors != 0 &&
	                        facts->descriptors < file->writers.descriptors);
}

static bool completes(const struct key_file *file, pid_t caller)
{
	if (file->openings > 1 || !writers_done(&file->writers, &file->handle.starters, caller))
		return false;
	const bool shell = file->writers.has_written ? process_is_shell(caller) : close_is_shell(caller);
	if (file->writers.has_written && !shell)
		return true;
	const enum process_answer open = is_still_open(caller, process_command(caller));
	if (open == PROCESS_YES && !file->writers.has_written && !file->writers.opener_closed)
		process_note_duplicate(caller);
	if (open == PROCESS_YES)
		return false;
	/* The loser of a race for a lock file must hear of it. Otherwise a child may be about to write. */
	if (!file->writers.has_written)
		return (key_file_is_exclusive(file) && !shell) ||
		       (open == PROCESS_NO && !process_has_children(process_of(caller)));
	return open == PROCESS_NO || seems_closed(file, process_facts(caller));
}

static void check_killed(struct key_file *file, pid_t caller)
{
	const bool is_fatal = writers_closed(&file->writers, &file->handle.starters, caller);
	if (is_fatal && key_file_is_dirty(file))
		key_file_fail(file, -EINTR, WRITERS_KILLED);
	else if (!file->writers.has_written && process_was_killed(caller))
		key_file_clean(file); /* a shell's child that was to write it */
}

/* Whether the draft ends now. */
static bool ends(struct key_file *file, pid_t caller, enum draft_end end)
{
	const bool is_complete = key_file_is_dirty(file) && (end != DRAFT_CLOSED || completes(file, caller));
	if (end == DRAFT_CLOSED && process_of(caller) == file->writers.opener)
		file->writers.opener_closed = true;
	return is_complete;
}

/* Drops a draft that ends before it is whole. */
static bool is_whole(struct key_file *file)
{
	if (file->handle.starters.interrupted)
		key_file_fail(file, -EINTR, WRITERS_KILLED);
	return !file->handle.starters.interrupted;
}

/* A close does not fail because a writer was killed: its parent knows, and timeout(1) would change its exit status. */
static int error_at(const struct key_file *file, enum draft_end end)
{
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
	/* The open has only created or truncated the key, and somebody has changed it since. That change comes last. */
	if (status == -EEXIST && !key_file_is_exclusive(file) && change->change.value.size == 0 &&
	    (change->change.version == SERVICE_VERSION_NONE || file->expected == SERVICE_VERSION_ANY)) {
		reply_error(req, 0);
		return;
	}
	if (status != 0) {
		key_file_fail(file, status, NULL);
		reply_error(req, status);
		return;
	}
	file->stamp.version = change->change.offset;
	if (file->expected != SERVICE_VERSION_ANY)
		file->expected = change->change.offset;
	reply_error(req, 0);
}

static void commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late)
{
	assert(file->commit == NULL);
	assert(file->error == 0 && !key_file_is_unlinked(file) && file->node->state.list != KEY_TEMPORARY);
	const struct buffer *const content = key_file_content(file);
	const bool appends = key_file_appends(file) && !file->blind;
	const size_t size = content->size - file->committed;
	const char *const value = size > 0 ? (const char *)content->data + file->committed : NULL;
	struct key_change *const change = calls_prepare(appends ? SERVICE_KEY_APPEND : SERVICE_KEY_PUT,
	                                                file->node->state.log, value, size);
	/* The right may have been revoked since the last write. */
	const int rc = change == NULL ? -ENOMEM : access_ask(fs, file->handle.opener, file->handle.kept->node, true);
	if (rc != 0) {
		free(change);
		key_file_fail(file, rc, NULL);
		reply_error(req, rc);
		return;
	}
	nodes_name(file->node, &change->name);
	file->committed = key_file_appends(file) ? content->size : 0;
	const bool only_truncates = !file->writers.has_written && size == 0 && !appends && !file->blind &&
	                            !key_file_is_exclusive(file);
	change->change.version = only_truncates && file->expected == SERVICE_VERSION_ANY ? file->stamp.version
	                                                                                 : file->expected;
	change->handle = &file->handle;
	change->pending.closes = true;
	change->late = late;
	change->answered = committed;
	file->commit = change;
	calls_change(fs, req, change);
}

void close_commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late)
{
	key_file_clean(file);
	if (!is_whole(file))
		reply_error(req, -EIO);
	else if (key_file_is_unlinked(file) || file->node->state.list == KEY_TEMPORARY)
		reply_error(req, 0);
	else
		commit(fs, req, file, late);
}

static void close_again(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	(void)status;
	close_key(fs, req, (struct key_file *)query->handle, (enum draft_end)query->number);
}

static void close_lost(struct fs *fs, fuse_req_t req, struct key_file *file)
{
	const bool lost = file->life == KEY_LOST;
	if (lost)
		calls_report(fs, node_log(&fs->keep, file->handle.kept->node), (struct service_bytes){"?", 1},
		             file->handle.opener.uid, -EIO, "clogd crashed while the file was being written");
	key_file_clean(file);
	reply_error(req, lost ? -EIO : 0);
}

void close_key(struct fs *fs, fuse_req_t req, struct key_file *file, enum draft_end end)
{
	if (file->node == NULL) {
		close_lost(fs, req, file);
		return;
	}
	if (end == DRAFT_CLOSED && key_file_writes(file) && file->error == 0)
		check_killed(file, keys_pid(req));
	if (end != DRAFT_RELEASED && key_file_is_dirty(file) && !key_file_is_unlinked(file))
		names_note_written(fs, req, file->node, file->blind, key_file_content(file)->size);
	/* The next commit needs the version that this one makes. */
	if (file->commit != NULL) {
		calls_wait(fs, req,
		           &(struct key_query){.pending = {.closes = end == DRAFT_CLOSED},
		                               .answered = close_again,
		                               .handle = &file->handle,
		                               .number = end},
		           file->commit);
		return;
	}
	file->node->state.used_ms = uv_now(fs->poll.loop);
	if (!ends(file, keys_pid(req), end) || !is_whole(file)) {
		reply_error(req, error_at(file, end));
		return;
	}
	if (end == DRAFT_RELEASED)
		reply_error(req, 0);
	close_commit(fs, end == DRAFT_RELEASED ? NULL : req, file, end == DRAFT_RELEASED);
}
