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

void close_spoil(struct key_file *file, int error, const char *reason)
{
	struct key_node *const node = file->node;
	if (file->state.error != 0)
		return;
	file->state.error = error;
	file->handle.kept->dirty = false;
	locks_end_creation(&file->handle);
	node->state.spoiled = file->state.shared;
	calls_report(file->handle.fs, node->state.log, (struct service_bytes){node->key, node->key_size},
	             file->handle.opener.uid, error, reason);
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

void close_opened(struct key_file *file, fuse_req_t req)
{
	if (file->state.writes)
		file->hints.descriptors = process_facts(keys_pid(req))->descriptors;
}

void close_wrote(struct key_file *file, pid_t caller)
{
	file->state.written = true;
	writers_wrote(&file->state.writers, &file->handle.starters, caller);
}

/* Whether a shell's close before any write is known not to complete the file, or no probe could show that it does. */
static bool only_redirects(const struct key_file *file, pid_t caller)
{
	const struct process_facts *const facts = process_facts(caller);
	return !file->state.written &&
	       (facts->shows_files == PROCESS_NO || (facts->duplicates && !file->hints.opener_closed));
}

bool keys_close_asks(const struct handle *handle, struct probe_question *question)
{
	const struct key_file *const file = (const struct key_file *)handle;
	const pid_t caller = question->caller;
	if (file->node == NULL || !file->state.writes || file->state.error != 0)
		return false;
	question->inode = names_ino(file->node->hash, file->node->visits.generation);
	if (process_is_exiting(caller))
		return true;
	if (!(handle->kept->dirty || file->commit != NULL) || process_of(caller) != file->state.writers.opener)
		return false;
	const bool known = process_is_known(caller);
	return process_is_shell(caller) ? !known || !only_redirects(file, caller) : !file->state.written;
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
	if (facts->command != file->state.command)
		return false;
	/* A job must not come twice. A shell that redirects has saved the descriptor, or has closed one before. */
	return !file->state.blind ||
	       (!file->hints.opener_closed && facts->descriptors != 0 && facts->descriptors < file->hints.descriptors);
}

static bool completes(const struct key_file *file, pid_t caller)
{
	const struct key_file_state *const state = &file->state;
	if (file->handle.kept->value > 0 || !writers_done(&state->writers, &file->handle.starters, caller))
		return false;
	const bool shell = state->written ? process_is_shell(caller) : close_is_shell(caller);
	if (state->written && !shell)
		return true;
	const enum process_answer open = is_still_open(caller, process_command(caller));
	if (open == PROCESS_YES && !state->written && !file->hints.opener_closed)
		process_note_duplicate(caller);
	if (open == PROCESS_YES)
		return false;
	/* The loser of a race for a lock file must hear of it. Otherwise a child may be about to write. */
	if (!state->written)
		return (state->exclusive && !shell) ||
		       (open == PROCESS_NO && !process_has_children(process_of(caller)));
	return open == PROCESS_NO || seems_closed(file, process_facts(caller));
}

static void check_killed(struct key_file *file, pid_t caller)
{
	const bool is_fatal = writers_closed(&file->state.writers, &file->handle.starters, caller);
	if (is_fatal && file->handle.kept->dirty)
		close_spoil(file, -EINTR, WRITERS_KILLED);
	else if (!file->state.written && process_was_killed(caller))
		file->handle.kept->dirty = false; /* a shell's child that was to write it */
}

/* Whether the draft ends now. */
static bool ends(struct key_file *file, pid_t caller, enum draft_end end)
{
	const bool is_complete = file->handle.kept->dirty && (end != DRAFT_CLOSED || completes(file, caller));
	if (end == DRAFT_CLOSED && process_of(caller) == file->state.writers.opener)
		file->hints.opener_closed = true;
	return is_complete;
}

/* Drops a draft that ends before it is whole. */
static bool is_whole(struct key_file *file)
{
	if (file->handle.starters.interrupted)
		close_spoil(file, -EINTR, WRITERS_KILLED);
	return !file->handle.starters.interrupted;
}

/* A close does not fail because a writer was killed: its parent knows, and timeout(1) would change its exit status. */
static int error_at(const struct key_file *file, enum draft_end end)
{
	if (file->state.error != -EINTR)
		return file->state.error;
	return end == DRAFT_SYNCED ? -EIO : 0;
}

/* ---- Committing ---- */

static void committed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	struct key_file_state *const state = &file->state;
	assert(file->commit == change);
	assert(keys_is_consistent(file));
	file->commit = NULL;
	locks_end_creation(&file->handle);
	struct key_caller *const caller = names_caller(fs, state->writers.opener, false);
	if (caller != NULL && caller->written == keys_hash_name(change->change.log, &change->name))
		caller->is_unstored = status != 0;
	/* The open has only created or truncated the key, and somebody has changed it since. That change comes last. */
	if (status == -EEXIST && !state->exclusive && change->change.value.size == 0 &&
	    (change->change.version == SERVICE_VERSION_NONE || state->expected == SERVICE_VERSION_ANY)) {
		reply_error(req, 0);
		return;
	}
	if (status != 0) {
		close_spoil(file, status, NULL);
		reply_error(req, status);
		return;
	}
	state->stamp.version = change->change.offset;
	if (state->expected != SERVICE_VERSION_ANY)
		state->expected = change->change.offset;
	reply_error(req, 0);
}

static void commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late)
{
	struct key_file_state *const state = &file->state;
	assert(file->commit == NULL);
	assert(state->error == 0 && !state->unlinked && file->node->state.list != KEY_TEMPORARY);
	const struct buffer *const content = keys_content(file);
	const bool appends = state->appends && !state->blind;
	const size_t size = content->size - state->committed;
	const char *const value = size > 0 ? (const char *)content->data + state->committed : NULL;
	struct key_change *const change = calls_prepare(appends ? SERVICE_KEY_APPEND : SERVICE_KEY_PUT,
	                                                file->node->state.log, value, size);
	/* The right may have been revoked since the last write. */
	const int rc = change == NULL ? -ENOMEM : access_ask(fs, file->handle.opener, file->handle.kept->node, true);
	if (rc != 0) {
		free(change);
		close_spoil(file, rc, NULL);
		reply_error(req, rc);
		return;
	}
	nodes_name(file->node, &change->name);
	state->committed = state->appends ? content->size : 0;
	const bool only_truncates = !state->written && size == 0 && !appends && !state->blind && !state->exclusive;
	change->change.version = only_truncates && state->expected == SERVICE_VERSION_ANY ? state->stamp.version
	                                                                                  : state->expected;
	change->handle = &file->handle;
	change->pending.closes = true;
	change->late = late;
	change->answered = committed;
	file->commit = change;
	calls_change(fs, req, change);
}

void close_commit(struct fs *fs, fuse_req_t req, struct key_file *file, bool late)
{
	file->handle.kept->dirty = false;
	if (!is_whole(file))
		reply_error(req, -EIO);
	else if (file->state.unlinked || file->node->state.list == KEY_TEMPORARY)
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
	const bool lost = file->state.lost;
	if (lost)
		calls_report(fs, node_log(&fs->keep, file->handle.kept->node), (struct service_bytes){"?", 1},
		             file->handle.opener.uid, -EIO, "clogd crashed while the file was being written");
	file->state.lost = false;
	file->handle.kept->dirty = false;
	reply_error(req, lost ? -EIO : 0);
}

void close_key(struct fs *fs, fuse_req_t req, struct key_file *file, enum draft_end end)
{
	if (file->node == NULL) {
		close_lost(fs, req, file);
		return;
	}
	assert(keys_is_consistent(file));
	if (end == DRAFT_CLOSED && file->state.writes && file->state.error == 0)
		check_killed(file, keys_pid(req));
	if (end != DRAFT_RELEASED && file->handle.kept->dirty && !file->state.unlinked)
		names_note_written(fs, req, file->node, file->state.blind, keys_content(file)->size);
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
