/* lock: what flock(2) does to the open file of a key. fs/locks/ has the locks themselves.
 *
 * A program opens the file before it has the lock, and may unlock before it closes. So a file without changes is
 * brought to the current version when it gets the lock, and one with changes is committed before it gives it up.
 * If that reload or commit fails, a lock that the file already had stays, or its holder would lose its fence. */
#include "fs/keys/private.h"

#include "fs/core/raw.h"

#include <errno.h>
#include <sys/file.h>

/* ---- Taking ---- */

static bool reloads(const struct key_file *file)
{
	if (file->blind || key_file_shares(file) || key_file_has_failed(file) || key_file_is_unlinked(file) ||
	    file->commit != NULL || file->node->state.condition != SERVICE_VERSION_ANY)
		return false;
	/* The open has only created the file, and an earlier holder of the lock may have stored the key since. */
	const bool only_creates = (file->way == KEY_APPENDS || file->way == KEY_IN_PLACE) &&
	                          !file->writers.has_written && file->content.size == 0 &&
	                          file->stamp.version == SERVICE_VERSION_NONE;
	return file->life == KEY_CLEAN || only_creates;
}

static int reload(struct fs *fs, struct key_file *file, const struct service_read *read)
{
	const int rc = nodes_fill(fs, &file->content, &file->charge, read->data, read->record.size);
	if (rc != 0)
		return rc;
	file->stamp = names_stamp(read, 0);
	file->log_end = read->as_of + 1;
	file->handle.kept->key.is_outdated = false;
	file->committed = key_file_appends(file) ? file->stamp.size : 0;
	if (file->expected != SERVICE_VERSION_ANY)
		file->expected = file->stamp.version;
	key_file_clean(file);
	return 0;
}

static void value_read(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_file *const file = (struct key_file *)query->handle;
	/* If the key was removed, the file retains its old content, as a deleted file does. */
	int rc = status == -ENOENT || keys_is_blind(status) ? 0 : status;
	if (status == 0 && reloads(file))
		rc = reload(fs, file, &query->read);
	if (rc != 0 && query->number != LOCKS_HAD_IT)
		locks_unlock(&file->handle);
	reply_error(req, rc);
}

bool lock_ask(struct fs *fs, fuse_req_t req, struct key_query *question, bool creation)
{
	const struct key_file *const file = (const struct key_file *)question->handle;
	const uint64_t log_end = locks_log_end(question->handle, creation);
	struct service_log log;
	if (log_end != 0 && service_log(fs->service, question->read.log, &log) == 0) {
		/* A writer's content may differ from its stamp even when it is clean: its changes were discarded. */
		if (log_end == file->log_end && (creation || !key_file_writes(file)) &&
		    !calls_changed(fs, log.id, keys_key(&question->name), fs->keys->change_count, 0))
			return false;
		question->read.fresh = log.next_offset < log_end - 1;
	}
	calls_ask(fs, req, question);
	return true;
}

static void taken(struct fs *fs, fuse_req_t req, struct handle *owner, int status)
{
	struct key_file *const file = (struct key_file *)owner;
	const uint32_t log = file->node->state.log;
	if (req == NULL || status < 0 || !reloads(file)) {
		reply_error(req, status < 0 ? status : 0);
		return;
	}
	struct key_query question = {.read = {.kind = SERVICE_KEY, .log = log, .fresh = true},
	                             .answered = value_read,
	                             .handle = owner,
	                             .number = (uint64_t)status,
	                             .may_consume = names_may_consume(fs, owner->opener, log)};
	nodes_name(file->node, &question.name);
	if (status == LOCKS_HAD_IT)
		calls_ask(fs, req, &question);
	else if (!lock_ask(fs, req, &question, false))
		reply_error(req, 0);
}

/* Whether the file was created only to be locked, as by flock(1). In a drop folder it would become an empty record. */
static bool is_only_for_lock(const struct key_file *file)
{
	if (!file->handle.kept->key.was_read_only || !file->blind || !key_file_is_dirty(file) ||
	    key_file_is_exclusive(file) || file->commit != NULL)
		return false;
	for (const struct key_file *other = LIST_FIRST(&file->node->files); other != NULL;
	     other = LIST_NEXT(other, link))
		if (other != file && key_file_writes(other))
			return false;
	return file->openings == 1 && !file->writers.has_written && file->node->content.size == 0;
}

static void take(struct fs *fs, fuse_req_t req, struct key_file *file, int operation)
{
	struct key_node *const node = file->node;
	if (is_only_for_lock(file) && !key_file_shares(file))
		key_file_stop_writing(file);
	else if (is_only_for_lock(file) && node->state.list == KEY_TEMPORARY && !node->is_sent)
		temporary_remove(fs, node);
	locks_take(fs, req,
	           &(struct locks_request){.owner = &file->handle,
	                                   .log = node->state.log,
	                                   .key = {node->key, node->key_size},
	                                   .mode = operation & LOCK_EX ? SERVICE_LOCK_EXCLUSIVE : SERVICE_LOCK_SHARED,
	                                   .waits = (operation & LOCK_NB) == 0,
	                                   .answered = taken});
}

/* ---- Unlocking ---- */

static void committed(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_file *const file = (struct key_file *)query->handle;
	(void)fs, (void)status;
	if (!key_file_has_failed(file)) {
		wait_replay(&query->wait, req, raw_serve);
		return;
	}
	if (query->number & LOCK_UN)
		locks_unlock(&file->handle);
	reply_quietly(req, key_file_error(file));
}

void lock_key(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, int operation)
{
	struct key_file *const file = handle_of(fs, info);
	/* Commit changes before an unlock or conversion; but not a mere truncation, whose value may still follow. */
	const bool has_changes = file->commit != NULL || (key_file_is_dirty(file) && file->writers.has_written);
	if (file->node != NULL && has_changes && locks_is_owner(&file->handle)) {
		if (file->commit == NULL)
			close_commit(fs, NULL, file, false);
		calls_wait(fs, req,
		           &(struct key_query){.answered = committed,
		                               .handle = &file->handle,
		                               .number = (uint64_t)operation,
		                               .copies = true},
		           file->commit);
	} else if (operation & LOCK_UN) {
		locks_unlock(&file->handle);
		reply_error(req, 0);
	} else if (file->node == NULL) {
		reply_error(req, -EIO);
	} else {
		take(fs, req, file, operation);
	}
}
