/* close: commits a draft as one record, at fsync(2) or at the close(2) that completes it.
 *
 * files/writers.h finds that close for most programs. Two cases need more. A shell closes duplicates whenever it
 * redirects, and any program may close one before its first write. For these /proc is asked whether the process still
 * has the file open. Where in doubt, the commit is *late*: it waits until the kernel releases the file. That is always
 * the right moment, but the close has returned by then, and only the event reports a failure. */
#include "fs/keys/private.h"

#include "fs/probe.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

bool close_is_shell(pid_t caller)
{
	static const char *const programs[] = {"sh",   "bash", "dash", "ash",   "zsh",  "ksh",
	                                       "mksh", "fish", "-sh",  "-bash", "-zsh", NULL};
	return process_runs(caller, programs);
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
	return !known || close_is_shell(caller); /* it may have executed another script */
}

bool keys_close_asks(const struct handle *handle, struct probe_question *question)
{
	const struct key_file *const file = (const struct key_file *)handle;
	const pid_t caller = question->caller;
	if (file->node == NULL || !(handle->kept->dirty || file->commit != NULL))
		return false;
	question->inode = names_ino(file->node->hash, file->node->visits.generation);
	if (!process_is_known(caller) || process_is_exiting(caller))
		return true;
	return process_of(caller) == file->state.writers.opener && (!file->state.written || close_is_shell(caller));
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

static bool completes(const struct key_file *file, pid_t caller)
{
	const struct key_file_state *const state = &file->state;
	if (file->handle.kept->value > 0 || !writers_done(&state->writers, caller))
		return false;
	const bool shell = close_is_shell(caller);
	if (state->written && !shell)
		return true;
	const uint64_t command = process_command(caller);
	const enum process_answer open = is_still_open(caller, command);
	if (open == PROCESS_YES)
		return false;
	/* The loser of a race for a lock file must hear of it. Otherwise a child may be about to write. */
	if (!state->written)
		return (state->exclusive && !shell) ||
		       (open == PROCESS_NO && !process_has_children(process_of(caller)));
	/* A script that was started with this file as its output closes it by exiting. And a job must not come
	 * twice. */
	return open == PROCESS_NO || (command == state->command && !state->blind);
}

static void check_killed(struct key_file *file, pid_t caller)
{
	if (writers_killed(&file->state.writers, caller))
		close_spoil(file, -EINTR, "the program that wrote it was killed before it had closed the file");
	else if (!file->state.written && process_was_killed(caller))
		file->handle.kept->dirty = false; /* a shell's child that was to write it */
}

/* ---- Committing ---- */

static void committed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	struct key_file_state *const state = &file->state;
	(void)fs;
	assert(file->commit == change);
	assert(keys_is_consistent(file));
	file->commit = NULL;
	locks_end_creation(&file->handle);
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
	if (file->state.unlinked || file->node->state.list == KEY_TEMPORARY)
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
		             file->handle.opener.uid, -EIO, "clogd crashed while it was written");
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
	if (end == DRAFT_CLOSED && file->handle.kept->dirty)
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
	if (!file->handle.kept->dirty || (end == DRAFT_CLOSED && !completes(file, keys_pid(req)))) {
		reply_error(req, file->state.error == -EINTR ? 0 : file->state.error);
		return;
	}
	if (end == DRAFT_RELEASED)
		reply_error(req, 0);
	close_commit(fs, end == DRAFT_RELEASED ? NULL : req, file, end == DRAFT_RELEASED);
}
