/* names: lookups in keys/, and the attributes of its files.
 *
 * The kernel caches neither. A lookup asks the leader, unless its caller is listing the folder (folder.c). Without a
 * leader it finds the last known keys, and fails for other names. */
#include "fs/keys/private.h"
#include "fs/reasons.h"

#include <errno.h>

#define INO_BITS 53 /* so that a double holds an st_ino exactly */

/* ---- Callers ---- */

struct key_caller *names_caller(struct fs *fs, pid_t caller, bool update)
{
	const pid_t process = caller_process(caller);
	const uint64_t now_ms = uv_now(fs->poll.loop);
	struct key_caller *const known = &fs->keys->callers[(size_t)process % KEYS_CALLERS];
	const bool holds = known->process == process && now_ms < known->until_ms;
	if (!update)
		return holds ? known : NULL;
	if (!holds)
		*known = (struct key_caller){.process = process};
	known->until_ms = now_ms + KEYS_CALLER_MS;
	return known;
}

void names_note_written(struct fs *fs, fuse_req_t req, const struct key_node *node, bool blind, size_t size)
{
	struct service_key_name name;
	if (node->state.list == KEY_TEMPORARY || (!blind && node->state.condition == SERVICE_VERSION_ANY))
		return;
	struct key_caller *const caller = names_caller(fs, keys_pid(req), true);
	nodes_name(node, &name);
	caller->written = keys_hash_name(node->state.log, &name);
	caller->size = size;
}

bool names_may_consume(const struct fs *fs, struct auth_principal principal, uint32_t log)
{
	return access_has(fs, principal, AUTH_READ, log);
}

static bool is_inherited(const struct key_file *file, pid_t caller)
{
	return file->writers.opener != 0 && caller_child_towards(file->writers.opener, caller) != 0;
}

struct key_file *names_own_file(const struct key_node *node, fuse_req_t req)
{
	const pid_t process = LIST_EMPTY(&node->files) ? 0 : caller_process(keys_pid(req));
	struct key_file *newest = NULL;
	for (struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link)) {
		if (file->openings == 0 || file->writers.opener != process)
			continue;
		if (locks_is_owner(&file->handle))
			return file;
		newest = newest != NULL ? newest : file;
	}
	for (struct key_file *file = LIST_FIRST(&node->files); file != NULL && newest == NULL;
	     file = LIST_NEXT(file, link))
		if (key_file_writes(file) && file->openings > 0 && is_inherited(file, keys_pid(req)))
			return file;
	return newest;
}

struct key_file *names_file(const struct key_node *node, fuse_req_t req)
{
	struct key_file *const first = LIST_FIRST(&node->files), *last = first;
	bool mixed = false;
	for (struct key_file *file = first; file != NULL; file = LIST_NEXT(file, link)) {
		mixed = mixed || (file != first && (key_file_writes(file) || key_file_writes(first) ||
		                                    file->stamp.version != first->stamp.version));
		last = file;
	}
	struct key_file *const own = mixed ? names_own_file(node, req) : NULL;
	return own != NULL ? own : last;
}

struct key_file *names_draft(const struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	for (const struct key_node *node = NULL; (node = nodes_next(fs, log, keys_key(name), node)) != NULL;) {
		struct key_file *const file = node->state.condition == name->version ? names_own_file(node, req) : NULL;
		if (file != NULL && key_file_writes(file) && !key_file_is_unlinked(file))
			return file;
	}
	return NULL;
}

/* ---- Attributes ---- */

struct key_stamp names_stamp(const struct service_read *read, int status)
{
	if (status != 0)
		return (struct key_stamp){.version = SERVICE_VERSION_NONE};
	return (struct key_stamp){read->record.offset, read->record.time_ns, read->record.size};
}

uint64_t names_ino(uint64_t hash, uint32_t generation)
{
	return ((hash + generation) << NODE_KIND_BITS | NODE_KEY) & ((UINT64_C(1) << INO_BITS) - 1);
}

void names_note_ino(const struct key_node *node)
{
	const uint64_t ino = names_ino(node->hash, node->visits.generation);
	for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link)) {
		uint64_t *const shown = file->handle.kept->key.shown_inos;
		if (!key_file_writes(file) || shown[0] == ino)
			continue;
		shown[1] = shown[0];
		shown[0] = ino;
	}
}

void names_attr(const struct fs *fs, const struct key_node *node, struct key_file *file, struct stat *attr)
{
	const struct key_stamp *const stamp = file != NULL ? &file->stamp : &node->state.stamp;
	uint64_t size = node->state.list == KEY_TEMPORARY ? node->content.size : stamp->size;
	if (file != NULL)
		size = key_file_content(file)->size;
	tree_attr_begin(fs, node->state.id, stamp->time_ns, attr);
	attr->st_ino = names_ino(node->hash, node->visits.generation);
	names_note_ino(node);
	/* An open but removed key has no links, or fstat(2) would cancel the IN_DELETE_SELF at its last close. */
	attr->st_nlink = LIST_EMPTY(&node->files) || stamp->version >= node->removed_end;
	attr->st_size = (off_t)size;
	attr->st_blocks = (blkcnt_t)((size + 511) / 512);
}

void names_own_attr(const struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file,
                    struct stat *attr)
{
	names_attr(fs, node, file, attr);
	tree_own(fs, req, node->state.id, attr);
	node->owner = attr->st_uid;
}

void names_reply_attr(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file)
{
	struct stat attr;
	names_own_attr(fs, req, node, file, &attr);
	reply_attr(req, node->state.id, &attr);
}

static void stat_read(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_node *const node = nodes_find(fs, query->node);
	const struct key_stamp stamp = names_stamp(&query->read, status);
	if (node == NULL) {
		reply_error(req, -ESTALE);
		return;
	}
	if (LIST_EMPTY(&node->files)) {
		node->visits.confirmed = status == 0 && query->read.fresh;
		if (status == 0 || status == -ENOENT) {
			sizes_note(node, stamp.size);
			visits_follow(fs, node, &stamp);
		}
	}
	sightings_note(fs, req, query, status);
	visits_ask(fs, req, node); /* again, since its inode number may have changed during the read */
	names_reply_attr(fs, req, node, names_file(node, req));
}

void names_stat(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file)
{
	const uint32_t log = node->state.log;
	const bool follows_lookup = visits_ask(fs, req, node);
	/* That lookup may have been another caller's, or an earlier call's if the node can be reached without one. */
	if (!follows_lookup || keys_pid(req) == 0 || node->visits.bound || !LIST_EMPTY(&node->files))
		sightings_discard(fs, req, log, (struct service_bytes){node->key, node->key_size});
	if (follows_lookup || file != NULL || node->state.list == KEY_TEMPORARY ||
	    node->state.condition != SERVICE_VERSION_ANY || node->state.blind) {
		names_reply_attr(fs, req, node, file);
		return;
	}
	struct key_query question = {.answered = stat_read, .node = node->state.id};
	nodes_name(node, &question.name);
	sightings_seek(fs, req, log, &question);
}

/* ---- Lookups ---- */

static void reply_node(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file)
{
	struct stat attr;
	visits_look_up(fs, req, node);
	names_own_attr(fs, req, node, file, &attr);
	reply_entry(req, node->state.id, &attr);
}

enum source { FROM_LEADER, FROM_LISTING, FROM_MEMORY };

static void reply_version(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                          struct key_stamp stamp, enum source source)
{
	struct key_node *const node = visits_choose(fs, req, log, name, &stamp);
	if (node == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	node->visits.confirmed = source == FROM_LEADER;
	if (source != FROM_LISTING && (node->state.list == KEY_LISTED || node->state.list == KEY_NAMED))
		nodes_move(fs, node, KEY_NAMED);
	reply_node(fs, req, node, NULL);
}

void names_refuse(fuse_req_t req, const struct service_key_name *name, int error, const char *cause)
{
	char text[SERVICE_KEY_NAME_MAX + 1];
	service_key_name_print(keys_key(name), text);
	reply_refusal_of(req, text, error, cause);
}

const char *names_why_hidden(const struct fs *fs, struct auth_principal caller, uint32_t log,
                             const struct service_key_name *name)
{
	struct service_log known;
	if (name->version != SERVICE_VERSION_ANY)
		return "a name with @VERSION can only be written; use the plain name, or %40 for an @ in the key";
	if (service_log(fs->service, log, &known) == 0 && !known.compact)
		return "the log is not compacted, so a file written to keys/ becomes a record in records/, and cannot "
		       "be read by name; " REASONS_NEW_LOG;
	return names_may_consume(fs, caller, log) ? NULL
	                                          : "seeing a key needs the right 'read'; ask an administrator for it";
}

/* Answers a failed lookup. If the mount's mode forbids the user to create files, the kernel refuses flock(1)'s open
 * without sending a create. So this is the only chance to tell a user who may lock why that fails. */
static void reply_missing(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, int error)
{
	const struct auth_principal caller = access_caller(req);
	const mode_t write_bit = caller.gid == fs->auth->group ? S_IWGRP : S_IWOTH;
	if (!(access_mode(fs, NODE_KEYS) & write_bit) && !access_has(fs, caller, AUTH_PRODUCE, log) &&
	    access_has(fs, caller, AUTH_CONSUME, log))
		names_refuse(req, name, error,
		             "no such key; flock(1) cannot create it, since the mount's --mode gives this user no "
		             "right to write; use 'clog key lock'");
	else
		names_refuse(req, name, error, names_why_hidden(fs, caller, log, name));
}

/* Answers the lookup of a key that is absent, or `hidden` from the caller. A caller that is writing the name, or has
 * just written a hidden one, still finds it. */
static void reply_absent(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, bool hidden)
{
	struct key_file *const draft = names_draft(fs, req, log, name);
	const struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
	const bool drafted = draft != NULL && (hidden || key_file_is_dirty(draft));
	if (drafted && visits_is_retry(fs, req))
		reply_version(fs, req, log, name, (struct key_stamp){.version = SERVICE_VERSION_NONE}, FROM_MEMORY);
	else if (drafted)
		reply_node(fs, req, draft->node, draft);
	else if (hidden && caller != NULL && caller->written == keys_hash_name(log, name))
		reply_version(fs, req, log, name, (struct key_stamp){SERVICE_VERSION_NONE, 0, caller->size},
		              FROM_MEMORY);
	else
		reply_missing(fs, req, log, name, hidden ? move_absence(fs, req, log, name) : -ENOENT);
}

static void looked_up(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	const uint32_t log = query->read.log;
	sightings_note(fs, req, query, status);
	if (status == 0)
		reply_version(fs, req, log, &query->name, names_stamp(&query->read, 0),
		              query->read.fresh ? FROM_LEADER : FROM_MEMORY);
	else if (status == -ENOENT || keys_is_blind(status))
		reply_absent(fs, req, log, &query->name, status != -ENOENT);
	else
		names_refuse(req, &query->name, status, NULL);
}

void names_ask(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	sightings_seek(fs, req, log, &(struct key_query){.answered = looked_up, .name = *name});
}

void names_reply_listed(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                        struct key_stamp stamp)
{
	reply_version(fs, req, log, name, stamp, FROM_LISTING);
}

void names_lookup(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	struct key_node *const temporary = temporary_find(fs, req, log, name);
	const bool may_consume = names_may_consume(fs, access_caller(req), log);
	sightings_discard(fs, req, log, keys_key(name));
	if (temporary != NULL) {
		reply_node(fs, req, temporary, NULL);
		return;
	}
	/* Hide KEY@VERSION, or mv would begin by removing the key. Also hide a key that the caller has unlinked. */
	if (name->version != SERVICE_VERSION_ANY || move_hides(fs, req, log, name)) {
		reply_absent(fs, req, log, name, name->version != SERVICE_VERSION_ANY);
		return;
	}
	/* The kernel makes retries wait for each other's lookups, so answer from memory. An open that reads the
	 * value asks the leader. */
	const struct key_node *const retried = may_consume ? visits_retried(fs, req, log, keys_key(name)) : NULL;
	if (retried != NULL && retried->state.stamp.version != SERVICE_VERSION_NONE)
		reply_version(fs, req, log, name, retried->state.stamp,
		              retried->visits.confirmed ? FROM_LEADER : FROM_MEMORY);
	else if (!may_consume || !folder_keys_look_up(fs, req, log, name))
		names_ask(fs, req, log, name);
}
