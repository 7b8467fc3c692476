/* move: unlink and rename in keys/.
 *
 * The source of a rename is a key, a temporary file, or a draft that its writer has not committed yet. A draft only
 * gets the new name, and is committed when it is complete. */
#include "fs/keys/private.h"

#include <errno.h>

#define IRREVOCABLE "the file is a record already, and the log is not compacted"

static void report(struct fs *fs, fuse_req_t req, const struct key_change *change, int status)
{
	const bool expected = status == 0 || status == -ENOENT || status == -EEXIST;
	if (!expected && req != NULL)
		calls_report(fs, change->change.log, keys_key(&change->name), fuse_req_ctx(req)->uid, status,
		             status == -EMEDIUMTYPE ? IRREVOCABLE : NULL);
	reply_error(req, status == -EMEDIUMTYPE ? -EPERM : status);
}

/* Starts the change of an existing key, which reveals whether there is one. */
static void change_key(struct fs *fs, fuse_req_t req, struct key_change *change)
{
	if (names_may_consume(fs, access_caller(req), change->change.log)) {
		calls_change(fs, req, change);
		return;
	}
	free(change);
	reply_error(req, -EACCES);
}

/* ---- Unlinking ---- */

static void removed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	report(fs, req, change, status);
}

/* mv from elsewhere, install and tar delete the file and create it again. The old value stays until the new one is
 * there. */
static bool only_hides(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	if (keys_pid(req) == 0 || !writers_recreate(keys_pid(req)))
		return false;
	struct key_caller *const caller = names_caller(fs, keys_pid(req), true);
	if (!caller->has_read)
		caller->deleted = keys_hash_name(log, name);
	return !caller->has_read;
}

void move_unlink(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_node *const temporary = temporary_find(fs, req, log, name);
	if (temporary != NULL) {
		temporary_remove(fs, temporary);
		reply_error(req, 0);
		return;
	}
	struct key_file *const draft = names_draft(fs, req, log, name);
	const bool conditional = name->version != SERVICE_VERSION_ANY;
	if (draft != NULL) {
		draft->state.unlinked = true;
		locks_end_creation(&draft->handle);
	}
	/* A writer that cleans up after a failure must not remove the key that it could not change. */
	if (conditional || (draft != NULL && draft->state.stamp.version == SERVICE_VERSION_NONE) ||
	    only_hides(fs, req, log, name)) {
		struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
		if (caller != NULL)
			caller->written = 0;
		reply_error(req, 0);
		return;
	}
	struct key_change *const change = calls_prepare(SERVICE_KEY_REMOVE, log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	change->change.version = SERVICE_VERSION_SOME;
	change->name = *name;
	change->answered = removed;
	change_key(fs, req, change);
}

/* ---- Renaming ---- */

/* Gives a node and its open files the new name. expected: the condition of their next commit. */
static int retarget(struct fs *fs, fuse_req_t req, struct key_node *node, const struct service_key_name *to,
                    uint64_t expected)
{
	const int rc = nodes_rename(fs, node, to);
	if (rc != 0)
		return rc;
	node->state.announced = true;
	for (struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link)) {
		file->state.expected = expected;
		file->state.exclusive = true;
		locks_end_creation(&file->handle);
	}
	if (node->state.list != KEY_TEMPORARY)
		return 0;
	nodes_move(fs, node, KEY_OPEN);
	if (req != NULL)
		names_note_written(fs, req, node, node->state.blind, node->content.size);
	nodes_tidy(fs, node);
	return 0;
}

static void renamed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	const bool of_key = change->change.action == SERVICE_KEY_RENAME;
	struct key_node *const node = nodes_find(fs, change->node);
	if (node != NULL)
		node->is_sent = false;
	/* It may be in the log now, and must not follow under its old name. */
	if (node != NULL && node->state.list == KEY_TEMPORARY && service_unknown(status))
		node->state.spoiled = true;
	if (node != NULL && status == 0) {
		const uint64_t expected = !of_key && node->state.blind ? SERVICE_VERSION_ANY : change->change.offset;
		/* Without memory for the new name, later writes must not go to the old one. */
		if (retarget(fs, req, node, of_key ? &change->to : &change->name, expected) != 0)
			temporary_remove(fs, node);
	}
	report(fs, req, change, status);
}

/* Renames a file that is only in this mount. */
static void publish(struct fs *fs, fuse_req_t req, struct key_node *node, const struct service_key_name *to,
                    uint64_t expected)
{
	if (node->state.spoiled || node->is_sent) {
		reply_error(req, node->is_sent ? -EBUSY : -EIO);
		return;
	}
	if (temporary_is_incomplete(node)) {
		reply_error(req, retarget(fs, req, node, to, expected));
		return;
	}
	struct key_change *const change = calls_prepare(SERVICE_KEY_PUT, node->state.log, node->content.data,
	                                                node->content.size);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	/* The copy outlasts the file if the caller is killed and the file is removed. */
	change->charge = (struct quota_charge){.uid = node->charge.uid, .use = QUOTA_TEMPORARY};
	quota_set(&fs->quota, &change->charge, node->content.size);
	change->change.version = expected;
	change->name = *to;
	change->node = node->state.id;
	node->is_sent = true;
	change->answered = renamed;
	calls_change(fs, req, change);
}

static void rename_key(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                       const struct service_key_name *to, uint64_t expected)
{
	const struct key_file *const draft = names_draft(fs, req, log, from);
	struct key_change *const change = calls_prepare(SERVICE_KEY_RENAME, log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	change->change.to_version = expected;
	change->name = *from;
	change->to = *to;
	change->node = draft != NULL ? draft->node->state.id : 0;
	change->answered = renamed;
	change_key(fs, req, change);
}

void move_rename(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                 const struct service_key_name *to, bool replaces)
{
	struct key_node *local = temporary_find(fs, req, log, from);
	const struct key_file *const draft = local == NULL ? names_draft(fs, req, log, from) : NULL;
	if (draft != NULL && draft->handle.kept->dirty && draft->commit == NULL &&
	    draft->state.stamp.version == SERVICE_VERSION_NONE)
		local = draft->node;
	const bool blind = local != NULL && (draft != NULL ? draft->state.blind : local->state.blind);
	struct key_node *const replaced = temporary_find(fs, req, log, to);
	/* mv tries RENAME_NOREPLACE first, so that must work in a drop folder. */
	const uint64_t expected = to->version != SERVICE_VERSION_ANY || replaces || blind ? to->version
	                                                                                  : SERVICE_VERSION_NONE;
	if (from->version != SERVICE_VERSION_ANY || (replaced != NULL && replaced == local)) {
		reply_error(req, -EINVAL);
		return;
	}
	if (blind && expected != SERVICE_VERSION_ANY) {
		reply_error(req, names_may_consume(fs, access_caller(req), log) ? -EMEDIUMTYPE : -EACCES);
		return;
	}
	if (replaced != NULL)
		temporary_remove(fs, replaced);
	if (local != NULL)
		publish(fs, req, local, to, expected);
	else
		rename_key(fs, req, log, from, to, expected);
}
