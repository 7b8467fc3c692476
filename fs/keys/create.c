/* create: opens names that a lookup has not found.
 *
 * Nobody else sees a new key before its commit. But O_EXCL must decide at the open, so it locks the name until the
 * commit, and looks the key up again once it has the lock. Two callers get an empty value at once instead: a shell
 * under `set -C`, which would not notice if its commit failed, and one that opens only to read, as flock(1) does.
 *
 * flock(1) needs only the right to lock. If its user may not read the key or may not create it, the open gives a file
 * that serves for locking and stores nothing.
 *
 * The kernel locks the whole folder during a create, and the lock on a name can take seconds after an election. So the
 * create succeeds at once. Within the same open(2), the kernel then unlocks the folder and asks for the new file's
 * attributes, to check its permissions. That request waits for the name, and its error becomes the open's. */
#include "fs/keys/private.h"

#include "base/clock/clock.h"
#include "fs/keys/mistakes.h"

#include <errno.h>
#include <fcntl.h>

static void ask(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, mode_t mode,
                int flags);

/* ---- An empty value at once ---- */

static void note_made(struct key_file *file, const struct key_change *change)
{
	file->stamp = (struct key_stamp){change->change.offset, clock_ns(CLOCK_REALTIME), 0};
	file->expected = change->change.offset;
	file->node->state.stamp = file->stamp;
}

static void made_exclusively(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	locks_end_creation(&file->handle);
	if (req == NULL || status != 0) {
		reply_error(req, status);
		return;
	}
	note_made(file, change);
	names_reply_attr(fs, req, file->node, file);
}

/* Answers a create without O_EXCL. It opens the key instead if somebody else has created it meanwhile. */
static void made_or_found(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	if (req != NULL && status == -EEXIST) {
		ask(fs, req, change->change.log, &change->name, 0, O_CREAT);
		return;
	}
	/* A `clog mount` may lack the right to produce, or a lost lock may fence the key. Open it anyway. */
	if (req == NULL || (status != 0 && status != -EACCES && status != -ENOLCK)) {
		reply_error(req, status);
		return;
	}
	if (status == 0)
		note_made(file, change);
	/* The kernel gets its reference only now, so that the file is freed if the caller dies earlier. */
	handle_keep(&file->handle);
	open_reply(fs, req, file, true);
}

static void make_empty(struct fs *fs, fuse_req_t req, struct key_file *file, bool exclusive)
{
	struct key_change *const change = calls_prepare(SERVICE_KEY_PUT, file->node->state.log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	nodes_name(file->node, &change->name);
	change->change.version = SERVICE_VERSION_NONE;
	change->seen[0] = key_file_absence(file);
	change->handle = &file->handle;
	change->answered = exclusive ? made_exclusively : made_or_found;
	calls_change(fs, req, change);
}

/* ---- O_EXCL ---- */

static void absence_checked(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct key_file *const file = (struct key_file *)query->handle;
	if (status != -ENOENT && !keys_is_blind(status)) {
		locks_end_creation(&file->handle);
		reply_error(req, status == 0 ? -EEXIST : status);
		return;
	}
	key_file_change(file);
	names_reply_attr(fs, req, file->node, file);
}

static void claimed(struct fs *fs, fuse_req_t req, struct handle *owner, int status)
{
	struct key_file *const file = (struct key_file *)owner;
	struct key_query question = {.read = {.kind = SERVICE_KEY_STAT, .log = file->node->state.log, .fresh = true},
	                             .answered = absence_checked,
	                             .handle = owner,
	                             .may_consume = !file->blind};
	nodes_name(file->node, &question.name);
	if (req == NULL || status != 0)
		reply_error(req, status == -EWOULDBLOCK ? -EEXIST : status);
	else if (owner->kept->key.makes_empty)
		make_empty(fs, req, file, true);
	else if (!lock_ask(fs, req, &question, true))
		absence_checked(fs, req, &question, -ENOENT);
}

bool create_claim(struct fs *fs, fuse_req_t req, const struct key_node *node)
{
	struct key_file *const file = LIST_FIRST(&node->files);
	if (file == NULL || !file->handle.kept->key.is_unclaimed)
		return false;
	file->handle.kept->key.is_unclaimed = false;
	locks_take(fs, req,
	           &(struct locks_request){.owner = &file->handle,
	                                   .log = node->state.log,
	                                   .key = {node->key, node->key_size},
	                                   .mode = SERVICE_LOCK_CREATION,
	                                   .answered = claimed});
	return true;
}

/* ---- Creating ---- */

/* Creates a node and opens it. On failure answers the request and returns NULL. */
static struct key_file *new_file(struct fs *fs, fuse_req_t req, const struct key_query *query, struct opening *opening,
                                 enum temporary_kind kind)
{
	int rc = (opening->node = nodes_add(fs, query->read.log, &query->name)) == NULL ? -ENOMEM : 0;
	if (rc == 0 && kind != TEMPORARY_NO)
		rc = temporary_begin(fs, opening->node, access_caller(req), opening->blind, kind);
	if (rc == 0) {
		visits_create_node(fs, opening->node, opening->stamp.version);
		return open_begin(fs, req, opening);
	}
	if (opening->node != NULL)
		nodes_tidy(fs, opening->node);
	reply_error(req, rc);
	return NULL;
}

/* Whether an O_EXCL create comes from a shell under `set -C`, which opens write-only with mode 0666 less the umask.
 * rsync looks like a shell, but uses mkstemp(3). query->number is the mode. */
static bool is_noclobber(fuse_req_t req, const struct key_query *query)
{
	return (query->file.flags & O_ACCMODE) == O_WRONLY &&
	       query->number % 01000 == (0666 & ~fuse_req_ctx(req)->umask) && caller_acts_as_shell(keys_pid(req));
}

static bool only_reads(int flags)
{
	return (flags & (O_ACCMODE | O_TRUNC)) == O_RDONLY;
}

/* Whether a create has the flags with which flock(1) opens its file. */
static bool may_be_for_lock(const struct service_key_name *name, int flags)
{
	return only_reads(flags) && !(flags & O_EXCL) && name->version == SERVICE_VERSION_ANY;
}

static void open_for_lock(struct fs *fs, fuse_req_t req, const struct key_query *query, struct opening *opening)
{
	struct key_file *const file = new_file(fs, req, query, opening, TEMPORARY_NO);
	if (file == NULL)
		return;
	key_file_stop_writing(file);
	open_reply(fs, req, file, true);
}

static void begin(struct fs *fs, fuse_req_t req, const struct key_query *query, struct opening *opening,
                  enum temporary_kind kind, bool exclusive)
{
	const bool is_new_key = opening->stamp.version == SERVICE_VERSION_NONE && !opening->blind &&
	                        kind == TEMPORARY_NO && query->name.version == SERVICE_VERSION_ANY;
	const bool read_only = only_reads(query->file.flags);
	struct key_file *const file = new_file(fs, req, query, opening, kind);
	if (file == NULL)
		return;
	struct keep_key *const kept = &file->handle.kept->key;
	kept->was_read_only = read_only;
	/* Somebody else may have created the key since the lookup. */
	const bool has_found = opening->stamp.version != SERVICE_VERSION_NONE &&
	                       may_be_for_lock(&query->name, query->file.flags);
	if ((is_new_key && read_only) || has_found)
		key_file_stop_writing(file);
	if (is_new_key && exclusive) {
		key_file_clean(file);
		kept->is_unclaimed = true;
		kept->makes_empty = read_only || is_noclobber(req, query);
	}
	if (is_new_key && read_only && !exclusive) {
		make_empty(fs, req, file, false);
		handle_destroy(&file->handle);
	} else {
		open_reply(fs, req, file, true);
	}
}

static void created(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	const uint32_t log = query->read.log;
	const int flags = query->file.flags;
	const bool replaces = move_hides(fs, req, log, &query->name);
	struct opening opening = open_of(query, status, true);
	if (may_be_for_lock(&query->name, flags) && (status == 0 || status == -ENOENT || opening.blind) &&
	    (status == -EACCES || !access_has(fs, access_caller(req), AUTH_PRODUCE, log))) {
		open_for_lock(fs, req, query, &opening);
		return;
	}
	const enum temporary_kind kind = status == 0 ? TEMPORARY_NO
	                                             : temporary_judge(keys_pid(req), &query->name, flags,
	                                                               (mode_t)query->number, opening.blind);
	const bool exclusive = (flags & O_EXCL) && query->name.version == SERVICE_VERSION_ANY && !replaces &&
	                       kind == TEMPORARY_NO && status != -EMEDIUMTYPE;
	if (exclusive && !opening.blind)
		opening.expected = SERVICE_VERSION_NONE;
	if (flags & O_EXCL)
		opening.flags |= O_TRUNC; /* the file is new to its creator, even where the key has a value */
	int rc = kind == TEMPORARY_PROBE ? -EPERM : open_check(query, &opening, status);
	if (rc == -EMEDIUMTYPE)
		calls_report(fs, log, keys_key(&query->name), fuse_req_ctx(req)->uid, rc,
		             "conditional writes (KEY@VERSION) require a compacted log; if the @ is part of the key, "
		             "write it as %40");
	const bool drops = rc == 0 && status == -EMEDIUMTYPE && kind == TEMPORARY_NO;
	if (drops && !(flags & O_EXCL))
		mistakes_of_drop(fs, fuse_req_ctx(req)->uid, log, &query->name);
	else if (drops && is_noclobber(req, query))
		mistakes_of_noclobber(fs, fuse_req_ctx(req)->uid, log, &query->name);
	if (rc == 0 && exclusive && opening.blind && is_noclobber(req, query))
		rc = -EACCES;
	if (rc == -EACCES)
		calls_report(
			fs, log, keys_key(&query->name), fuse_req_ctx(req)->uid, rc,
			"without the right 'read', a key can only be replaced as a whole, or locked with flock(1)");
	if (kind == TEMPORARY_PROBE)
		reply_quietly(req, rc);
	else if (rc != 0)
		names_refuse(req, &query->name, rc, NULL);
	else
		begin(fs, req, query, &opening, kind, exclusive);
}

static void ask(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, mode_t mode,
                int flags)
{
	struct key_query question = {.answered = created, .name = *name, .file = {.flags = flags}, .number = mode};
	open_prepare(fs, req, log, &question);
	sightings_ask(fs, req, &question);
}

/* Returns 0 if the caller may create the name with these flags, or else the error. */
static int check(struct fs *fs, fuse_req_t req, uint64_t folder, const struct service_key_name *name, int flags)
{
	const struct auth_principal caller = access_caller(req);
	const uint32_t log = node_log(&fs->keep, folder);
	if (may_be_for_lock(name, flags))
		return locks_check(fs, caller, log, keys_key(name));
	const int rc = access_ask(fs, caller, folder, true);
	if (rc == -EACCES)
		calls_report(fs, log, keys_key(name), caller.uid, rc, "writing a key needs the right 'produce'");
	return rc != 0 ? rc : open_check_writer(fs, req, log, name);
}

void create_key(struct fs *fs, fuse_req_t req, uint64_t folder, const struct service_key_name *name, mode_t mode,
                struct fuse_file_info *info)
{
	const int rc = check(fs, req, folder, name, info->flags);
	visits_end(fs, req, NULL);
	if (rc != 0)
		reply_error(req, rc);
	else
		ask(fs, req, node_log(&fs->keep, folder), name, mode, info->flags);
}
