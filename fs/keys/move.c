/* move: unlink and rename in keys/.
 *
 * The source of a rename is a key, a temporary file, or a draft that its writer has not committed yet. A draft only
 * gets the new name, and is committed when it is complete.
 *
 * The unlink of a program such as mv is deferred (caller/movers.h), and cancelled if it recreates the key. Otherwise it
 * takes effect when its process has ended, or after HOLD_MS, unless the key has changed since. If clogd crashes first,
 * the key stays. */
#include "fs/keys/private.h"

#include "fs/caller/movers.h"

#include <errno.h>
#include <linux/fuse.h>
#include <string.h>

#define HOLD_MS 1000U /* the longest time that a key's removal is deferred; also the pause between two tries */
#define IRREVOCABLE "changing an existing key's file requires a compacted log"

static void report(struct fs *fs, fuse_req_t req, const struct key_change *change, int status)
{
	const bool expected = status == 0 || status == -ENOENT || status == -EEXIST;
	if (!expected && req != NULL)
		calls_report(fs, change->change.log, keys_key(&change->name), fuse_req_ctx(req)->uid, status,
		             status == -EMEDIUMTYPE ? IRREVOCABLE : NULL);
	reply_error(req, status == -EMEDIUMTYPE ? -EPERM : status);
}

/* Starts the removal or rename of a key. The result reveals whether it exists, so this needs the right to read. */
static void change_key(struct fs *fs, fuse_req_t req, struct key_change *change)
{
	if (names_may_consume(fs, access_caller(req), change->change.log)) {
		change->seen[0] = sightings_take(fs, req, change->change.log, keys_key(&change->name));
		if (change->change.action == SERVICE_KEY_RENAME)
			change->seen[1] = sightings_take(fs, req, change->change.log, keys_key(&change->to));
		calls_change(fs, req, change);
		return;
	}
	change->answered(fs, NULL, change, -EACCES);
	free(change);
	reply_error(req, -EACCES);
}

/* ---- Deferred removals ---- */

static struct mover *find_removal(const struct fs *fs, fuse_req_t req, uint32_t log,
                                  const struct service_key_name *name)
{
	for (struct mover *mover = NULL; (mover = movers_next(fs, req, MOVER_REMOVED_KEY, mover)) != NULL;) {
		const struct mover_state *const state = &mover->state;
		if (state->log == log && name->version == SERVICE_VERSION_ANY && state->name.size == name->size &&
		    memcmp(state->name.key, name->key, name->size) == 0)
			return mover;
	}
	return NULL;
}

/* Returns the caller's entry if its last deferred unlink was of this name. Unlike find_removal, this also covers one
 * that version 0.4.0 has deferred, and one that takes effect while the caller recreates the key. */
static struct key_caller *find_remover(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
	return caller != NULL && caller->deleted == keys_hash_name(log, name) ? caller : NULL;
}

bool move_hides(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	return find_removal(fs, req, log, name) != NULL || find_remover(fs, req, log, name) != NULL;
}

void move_opened(struct key_file *file, fuse_req_t req)
{
	struct fs *const fs = file->handle.fs;
	struct service_key_name name;
	if (!key_file_writes(file)) {
		movers_note_read(fs, req, MOVER_READ_KEY);
		return;
	}
	nodes_name(file->node, &name);
	struct key_caller *const caller = find_remover(fs, req, file->node->state.log, &name);
	struct mover *const mover = find_removal(fs, req, file->node->state.log, &name);
	if (caller != NULL)
		caller->deleted = 0;
	if (mover != NULL)
		movers_remove(mover);
}

/* Whether to retry a removal. Even an unknown outcome is safe, since the removal applies only to one version. */
static bool is_worth_repeating(int status)
{
	return service_unknown(status) || status == -EHOSTUNREACH || status == -EAGAIN || status == -ENOSPC ||
	       status == -EDQUOT || status == -ENOMEM || status == -ENOLCK || status == -ESHUTDOWN;
}

static void held_removal_answered(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct mover *mover = LIST_FIRST(&fs->movers);
	(void)req;
	while (mover != NULL && mover->change != change)
		mover = LIST_NEXT(mover, link);
	if (mover == NULL)
		return;
	const bool is_over = status == 0 || status == -EEXIST || status == -EIDRM;
	const bool repeats = !is_over && !fs->draining && is_worth_repeating(status);
	if (!is_over && !(repeats && mover->state.has_failed))
		calls_report(fs, mover->state.log, keys_key(&mover->state.name), mover->state.uid, status,
		             repeats ? "cannot delete the key yet; clogd will keep trying"
		                     : "cannot delete the key, although removing its file appeared to succeed");
	mover->change = NULL;
	mover->state.has_failed = true;
	mover->state.due_ms = uv_now(fs->poll.loop) + HOLD_MS;
	if (!repeats)
		movers_remove(mover);
}

void keys_remove_held(struct fs *fs, struct mover *mover)
{
	struct key_change *const change = fs->leaving ? NULL
	                                              : calls_prepare(SERVICE_KEY_REMOVE, mover->state.log, NULL, 0);
	if (change == NULL)
		return;
	change->change.version = mover->state.version;
	change->name = mover->state.name;
	change->late = true;
	change->answered = held_removal_answered;
	late_begin(fs, &change->order, mover->state.uid, mover->state.log);
	mover->change = change;
	calls_change(fs, NULL, change);
}

static void begin_removals(struct fs *fs, uint64_t now_ms)
{
	for (struct mover *mover = LIST_FIRST(&fs->movers), *next; mover != NULL; mover = next) {
		next = LIST_NEXT(mover, link);
		if (mover->state.deed == MOVER_REMOVED_KEY && mover->change == NULL && movers_is_due(mover, now_ms))
			keys_remove_held(fs, mover);
	}
}

void keys_begin_due(struct fs *fs)
{
	begin_removals(fs, uv_now(fs->poll.loop));
}

void keys_drain(struct fs *fs)
{
	begin_removals(fs, UINT64_MAX);
	overdue_drain(fs);
	temporary_drain(fs);
}

/* ---- Unlinking ---- */

bool move_lookup_asks(const struct fs *fs, const struct fuse_in_header *head)
{
	const struct auth_principal caller = {.kind = AUTH_USER, .uid = head->uid, .gid = head->gid};
	const bool may_be_hidden = strchr((const char *)(head + 1), '@') != NULL ||
	                           !names_may_consume(fs, caller, node_log(&fs->keep, head->nodeid));
	return may_be_hidden && caller_lacks_name((pid_t)head->pid);
}

/* Programs such as rm get an error that `rm -f` does not ignore. All others get ENOENT: the kernel does not say what a
 * lookup is for, and most precede a creation, which needs that. */
int move_absence(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct service_log known;
	const bool conditional = name->version != SERVICE_VERSION_ANY;
	if (service_log(fs->service, log, &known) != 0 || !known.compact || (!conditional && temporary_is_name(name)))
		return -ENOENT;
	caller_lacks_name(keys_pid(req)); /* called only to renew the cached name of the program */
	if (!caller_has_habit(keys_pid(req), PROGRAM_REMOVES))
		return -ENOENT;
	return conditional ? -EPERM : -EACCES;
}

static void drop_draft(struct key_file *draft)
{
	key_file_set_unlinked(draft, true);
	draft->node->state.announced = false;
	locks_end_creation(&draft->handle);
}

/* Hides the name from the caller again, and discards the uncommitted changes of its open file of that name. */
static void forget_written(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_file *const draft = names_draft(fs, req, log, name);
	struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
	if (draft != NULL)
		drop_draft(draft);
	if (caller != NULL)
		caller->written = 0;
}

static void removed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const draft = (struct key_file *)change->handle;
	if (draft != NULL && status != 0 && status != -ENOENT)
		key_file_set_unlinked(draft, false);
	report(fs, req, change, draft != NULL && status == -ENOENT ? 0 : status);
}

static void remove_key(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_change *const change = calls_prepare(SERVICE_KEY_REMOVE, log, NULL, 0);
	struct key_file *const draft = names_draft(fs, req, log, name);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	if (draft != NULL) {
		drop_draft(draft);
		change->handle = &draft->handle;
	}
	change->change.version = SERVICE_VERSION_SOME;
	change->name = *name;
	change->answered = removed;
	change_key(fs, req, change);
}

static void hold_back(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	const uint32_t log = query->read.log;
	if (status != 0) {
		/* A caller that cannot read keys can only mean its own write. Succeed: tar may write a name twice. */
		if (keys_is_blind(status))
			forget_written(fs, req, log, &query->name);
		reply_error(req, keys_is_blind(status) ? 0 : status);
		return;
	}
	struct mover *const mover = movers_add(fs, req, MOVER_REMOVED_KEY, keys_remove_held);
	if (mover == NULL) {
		remove_key(fs, req, log, &query->name);
		return;
	}
	mover->state.log = log;
	mover->state.name = query->name;
	mover->state.version = query->read.record.offset;
	mover->state.due_ms = uv_now(fs->poll.loop) + HOLD_MS;
	forget_written(fs, req, log, &query->name);
	names_caller(fs, keys_pid(req), true)->deleted = keys_hash_name(log, &query->name);
	reply_error(req, 0);
}

/* Whether the caller's write to a name KEY@VERSION has stored nothing: it is uncommitted, or has failed. */
static bool is_unstored(struct fs *fs, fuse_req_t req, const struct key_file *draft)
{
	const struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
	if (draft != NULL)
		return draft->expected == draft->node->state.condition && draft->commit == NULL;
	return caller != NULL && caller->is_unstored != 0;
}

/* Whether this uncommitted file was renamed over its present name, so that an old key may exist under it. Unlinking or
 * renaming the file must then remove that key. */
static bool covers_key(const struct key_file *draft)
{
	return draft != NULL && draft->stamp.version == SERVICE_VERSION_NONE && key_file_is_exclusive(draft) &&
	       draft->expected == SERVICE_VERSION_ANY && !draft->blind;
}

void move_unlink(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_node *const temporary = temporary_find(fs, req, log, name);
	struct key_file *const draft = temporary == NULL ? names_draft(fs, req, log, name) : NULL;
	const bool conditional = name->version != SERVICE_VERSION_ANY;
	if (temporary != NULL) {
		temporary_remove(fs, temporary);
		reply_error(req, 0);
	} else if (covers_key(draft)) {
		remove_key(fs, req, log, name);
	} else if (conditional && !is_unstored(fs, req, draft)) {
		reply_error(req, -EPERM);
	} else if (conditional || (draft != NULL && draft->stamp.version == SERVICE_VERSION_NONE)) {
		/* A writer that cleans up after a failure must not remove the key that it could not change. */
		forget_written(fs, req, log, name);
		reply_error(req, 0);
	} else if (movers_hold_back(fs, req, MOVER_READ_KEY)) {
		sightings_ask(fs, req,
		              &(struct key_query){.read = {.kind = SERVICE_KEY_STAT, .log = log, .fresh = true},
		                                  .answered = hold_back,
		                                  .name = *name,
		                                  .may_consume = names_may_consume(fs, access_caller(req), log)});
	} else {
		remove_key(fs, req, log, name);
	}
}

/* ---- Renaming ---- */

/* Gives a node and its open files the new name. Their next commit requires the key's version to be `expected`. */
static int retarget(struct fs *fs, fuse_req_t req, struct key_node *node, const struct service_key_name *to,
                    uint64_t expected)
{
	const int rc = nodes_rename(fs, node, to);
	if (rc != 0)
		return rc;
	node->state.announced = true;
	node->is_renamed = true;
	for (struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link)) {
		key_file_rename(file, expected);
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

/* Unlinks the local files that a rename replaces: the temporary file `id`, and those that the caller is writing. */
static void displace(struct fs *fs, fuse_req_t req, const struct key_node *source, uint32_t log,
                     struct service_key_name to, uint64_t id)
{
	struct key_node *const node = nodes_find(fs, id);
	if (node != NULL && node->state.list == KEY_TEMPORARY)
		temporary_remove(fs, node);
	to.version = SERVICE_VERSION_ANY;
	for (struct key_file *draft;
	     req != NULL && (draft = names_draft(fs, req, log, &to)) != NULL && draft->node != source;)
		drop_draft(draft);
}

/* Returns the version that the next commit of the node's open files must expect, after a successful rename. */
static uint64_t condition_after(const struct key_node *node, const struct service_key_change *change)
{
	if (change->action != SERVICE_KEY_RENAME)
		return node->state.blind ? SERVICE_VERSION_ANY : change->offset;
	/* Preserve a condition that is already outdated, or the file would replace a value that it has never seen. */
	for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
		if (key_file_writes(file) && !key_file_appends(file) && file->expected != SERVICE_VERSION_ANY &&
		    file->expected != change->source)
			return file->expected;
	return change->offset;
}

static void renamed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	const bool of_key = change->change.action == SERVICE_KEY_RENAME;
	struct key_node *const node = nodes_find(fs, change->node);
	if (node != NULL)
		node->is_sent = false;
	/* After an unknown outcome it may be stored under the new name, so never append it under the old one. */
	if (node != NULL && node->state.list == KEY_TEMPORARY && service_unknown(status))
		node->state.spoiled = true;
	if (status == 0)
		displace(fs, req, node, change->change.log, of_key ? change->to : change->name, change->replaced);
	if (node != NULL && status == 0) {
		const uint64_t expected = condition_after(node, &change->change);
		/* Without memory for the new name, later writes must not go to the old one. */
		if (retarget(fs, req, node, of_key ? &change->to : &change->name, expected) != 0)
			temporary_remove(fs, node);
	}
	report(fs, req, change, status);
}

static bool is_spoiled(const struct key_node *node)
{
	for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
		if (file->handle.starters.interrupted && key_file_is_dirty(file))
			return true;
	return node->state.spoiled;
}

/* Renames a file that exists only in this mount. Stores it under the new name now, unless it is still being written. */
static void publish(struct fs *fs, fuse_req_t req, struct key_node *node, const struct service_key_name *to,
                    uint64_t expected, uint64_t replaced)
{
	if (is_spoiled(node) || node->is_sent) {
		reply_error(req, node->is_sent ? -EBUSY : -EIO);
		return;
	}
	if (temporary_is_incomplete(node)) {
		displace(fs, req, node, node->state.log, *to, replaced);
		reply_error(req, retarget(fs, req, node, to, expected));
		return;
	}
	struct key_change *const change = calls_prepare(SERVICE_KEY_PUT, node->state.log, node->content.data,
	                                                node->content.size);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	/* Charge the copy separately: it outlasts the file if the caller is killed and the file is removed. */
	change->charge = (struct pools_charge){.uid = node->charge.uid, .kind = POOLS_TEMPORARY_BYTES};
	pools_set(fs, &change->charge, node->content.size);
	change->change.version = expected;
	change->name = *to;
	change->node = node->state.id;
	change->replaced = replaced;
	assert(node->state.list == KEY_TEMPORARY); /* any other node has a dirty file */
	node->is_sent = true;
	change->answered = renamed;
	calls_change(fs, req, change);
}

static void uncovered(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const draft = (struct key_file *)change->handle;
	draft->commit = NULL;
	if (req == NULL || (status != 0 && status != -ENOENT))
		report(fs, req, change, status);
	else if (!key_file_is_dirty(draft))
		reply_error(req, -EIO); /* its changes were discarded meanwhile */
	else
		publish(fs, req, draft->node, &change->to, change->change.to_version, change->replaced);
}

/* Renames a key; or, if the caller's uncommitted file was renamed over it, removes the key and renames that file. */
static void rename_key(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                       const struct service_key_name *to, uint64_t expected, uint64_t replaced)
{
	struct key_file *const draft = names_draft(fs, req, log, from);
	const bool uncovers = covers_key(draft) && key_file_is_dirty(draft) && draft->commit == NULL;
	const enum service_key_action action = uncovers ? SERVICE_KEY_REMOVE : SERVICE_KEY_RENAME;
	struct key_change *const change = calls_prepare(action, log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	change->change.version = uncovers ? SERVICE_VERSION_SOME : SERVICE_VERSION_ANY;
	change->change.to_version = expected;
	change->name = *from;
	change->to = *to;
	change->node = draft != NULL ? draft->node->state.id : 0;
	change->replaced = replaced;
	change->answered = uncovers ? uncovered : renamed;
	if (uncovers) { /* a close has to wait for the new name */
		change->handle = &draft->handle;
		draft->commit = change;
	}
	change_key(fs, req, change);
}

void move_rename(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *from,
                 const struct service_key_name *to, bool replaces)
{
	struct key_node *local = temporary_find(fs, req, log, from);
	const struct key_file *const draft = local == NULL ? names_draft(fs, req, log, from) : NULL;
	if (draft != NULL && key_file_is_dirty(draft) && draft->commit == NULL &&
	    draft->stamp.version == SERVICE_VERSION_NONE)
		local = draft->node;
	const bool blind = local != NULL && (draft != NULL ? draft->blind : local->state.blind);
	struct key_node *const replaced = temporary_find(fs, req, log, to);
	/* mv tries RENAME_NOREPLACE first, so ignore that flag for a caller that cannot read keys. */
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
	const uint64_t replaced_id = replaced != NULL ? replaced->state.id : 0;
	if (local != NULL && !covers_key(draft))
		publish(fs, req, local, to, expected, replaced_id);
	else
		rename_key(fs, req, log, from, to, expected, replaced_id);
}
