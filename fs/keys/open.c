/* open: opens keys and temporary files.
 *
 * Every open but one that truncates an existing key reads the key, with the leader's confirmation (sightings.h). That
 * gives the value, shows whether the caller can read keys, and fails early where a condition does not hold or no
 * majority can be reached: few programs look at what close(2) returns. */
#include "fs/keys/private.h"

#include <errno.h>
#include <fcntl.h>

bool open_writes(int flags)
{
	return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

void open_reply(struct fs *fs, fuse_req_t req, struct key_file *file, bool creates)
{
	struct fuse_file_info info = {
		.fh = handle_number(&file->handle), .direct_io = 1, .noflush = !key_file_writes(file)};
	struct stat attr;
	if (!creates) {
		handle_open(req, &info, &file->handle);
		return;
	}
	names_own_attr(fs, req, file->node, file, &attr);
	file->node->state.announced = true;
	if (reply_created(req, file->node->state.id, &attr, &info))
		file->node->state.lookups++;
	else
		handle_destroy(&file->handle);
}

struct key_file *open_begin(struct fs *fs, fuse_req_t req, const struct opening *opening)
{
	struct key_node *const node = opening->node;
	const bool truncates = (opening->flags & O_TRUNC) != 0;
	struct key_file *const file = handle_create(req, &handle_key, node->state.id, access_caller(req));
	if (file == NULL) {
		nodes_tidy(fs, node);
		return NULL;
	}
	key_file_open(file, opening);
	file->log_end = opening->log_end;
	writers_open(&file->writers, keys_pid(req), key_file_writes(file));
	if (key_file_shares(file) && truncates) {
		node->content.size = 0;
		node->state.spoiled = false;
	}
	const bool copies = !key_file_shares(file) && !truncates;
	if (copies && nodes_fill(fs, &file->content, &file->charge, opening->value, opening->stamp.size) != 0) {
		calls_report(fs, node->state.log, (struct service_bytes){node->key, node->key_size},
		             fuse_req_ctx(req)->uid, -ENOMEM, NULL);
		handle_destroy(&file->handle);
		reply_error(req, -ENOMEM);
		return NULL;
	}
	const bool is_new = key_file_shares(file) ? opening->creates : opening->stamp.version == SERVICE_VERSION_NONE;
	file->committed = key_file_appends(file) ? file->content.size : 0;
	if (key_file_writes(file) && (truncates || is_new))
		key_file_change(file);
	move_opened(file, req);
	return file;
}

int open_check(const struct key_query *query, const struct opening *opening, int status)
{
	const int flags = query->file.flags;
	if (status != 0 && status != -ENOENT && !keys_is_blind(status))
		return status;
	if (status != 0 && !open_writes(flags) && !opening->creates)
		return -ENOENT;
	if (opening->blind && query->name.version != SERVICE_VERSION_ANY)
		return status;
	/* A caller who may not read the value must replace it whole, with O_TRUNC or O_EXCL. */
	if (status == -EACCES && (flags & (O_TRUNC | O_EXCL)) == 0)
		return status;
	return service_key_judge(opening->expected, opening->stamp.version, opening->stamp.time_ns);
}

struct opening open_of(const struct key_query *query, int status, bool creates)
{
	return (struct opening){.flags = query->file.flags,
	                        .stamp = names_stamp(&query->read, status),
	                        .value = query->read.data,
	                        .log_end = status == 0 || status == -ENOENT ? query->read.as_of + 1 : 0,
	                        .expected = query->name.version,
	                        .creates = creates,
	                        .blind = keys_is_blind(status)};
}

/* Refuses a writer that /proc hides: if it were killed halfway, the mount would store a partial value. */
int open_check_writer(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	const bool hidden = caller_is_hidden(keys_pid(req));
	const int rc = hidden ? -EPERM : calls_check_lock(fs, log, keys_key(name));
	if (rc != 0)
		calls_report(fs, log, keys_key(name), fuse_req_ctx(req)->uid, rc, hidden ? CALLER_HIDDEN : NULL);
	return rc;
}

void open_prepare(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question)
{
	const int flags = question->file.flags;
	question->read = (struct service_read){
		.kind = flags & O_TRUNC ? SERVICE_KEY_STAT : SERVICE_KEY, .log = log, .fresh = true};
	question->may_consume = names_may_consume(fs, access_caller(req), log);
	question->accepts_stale = fs->stale_keys && !open_writes(flags) && !(flags & O_CREAT);
}

/* ---- Opening a node ---- */

static void refuse(struct fs *fs, fuse_req_t req, struct key_node *node, int error, const char *cause)
{
	if (error == -ESTALE)
		visits_retry(fs, req);
	else
		visits_end(fs, req, node);
	reply_refusal_of(req, NULL, error, cause);
}

static void enter(struct fs *fs, fuse_req_t req, const struct opening *opening)
{
	struct key_node *const node = opening->node;
	if (node->state.list != KEY_TEMPORARY &&
	    !visits_admit(fs, req, node, open_writes(opening->flags), opening->stamp.version)) {
		turns_refuse(fs, req, node);
		return;
	}
	visits_end(fs, req, node);
	sizes_note(node, opening->stamp.size);
	struct key_file *const file = open_begin(fs, req, opening);
	if (file != NULL)
		sizes_open(fs, req, file);
}

/* Whether the key is an uncommitted lock file, as a shell opens with `9>`. flock(1) must be able to open it: its lookup
 * has found the name, so the kernel has dropped its O_CREAT. */
static bool is_new_lock_file(const struct fs *fs, const struct key_query *query)
{
	const struct service_bytes key = keys_key(&query->name);
	for (const struct key_node *node = NULL; (node = nodes_next(fs, query->read.log, key, node)) != NULL;)
		for (const struct key_file *file = LIST_FIRST(&node->files); file != NULL; file = LIST_NEXT(file, link))
			if (file->life == KEY_DIRTY && !file->writers.has_written && locks_is_user(&file->handle))
				return true;
	return false;
}

static void opened(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct opening opening = open_of(query, status, false);
	opening.node = nodes_find(fs, query->node);
	int rc = opening.node == NULL ? -ESTALE : open_check(query, &opening, status);
	if (rc == -ENOENT && status != -EACCES && is_new_lock_file(fs, query))
		rc = 0;
	if (rc == 0)
		enter(fs, req, &opening);
	else
		refuse(fs, req, opening.node, rc,
		       rc == -ENOENT ? names_why_hidden(fs, access_caller(req), query->read.log, &query->name) : NULL);
}

/* Returns the file being written that an open of /dev/stdout or /proc/PID/fd refers to, or NULL. Unrelated processes
 * can also open a node without a lookup, through a bind mount, and must not get it. */
static struct key_file *reopened_draft(struct fs *fs, fuse_req_t req, const struct key_node *node, int flags)
{
	struct key_file *file = LIST_FIRST(&node->files);
	if (file == NULL || node->state.list == KEY_TEMPORARY || !visits_is_direct(fs, req, node))
		return NULL;
	if (node->visits.bound || LIST_NEXT(file, link) != NULL || file->openings == 0 ||
	    file->handle.opener.uid != fuse_req_ctx(req)->uid)
		file = names_own_file(node, req);
	if (file != NULL && keys_pid(req) == 0 && file->handle.opener.uid != fuse_req_ctx(req)->uid)
		return NULL;
	return file != NULL && key_file_writes(file) && (open_writes(flags) || key_file_is_dirty(file)) ? file : NULL;
}

static void reopen(struct fs *fs, fuse_req_t req, struct key_file *file, int flags)
{
	const struct fuse_file_info info = {
		.fh = handle_number(&file->handle), .direct_io = 1, .noflush = !open_writes(flags)};
	const int rc = flags & O_TRUNC ? key_file_resize(file, 0) : 0;
	visits_end(fs, req, file->node);
	if (open_writes(flags))
		file->handle.kept->key.was_read_only = false;
	if (rc != 0)
		reply_error(req, rc);
	else if (reply_open(req, &info))
		key_file_reopen(file);
}

void open_key(struct fs *fs, fuse_req_t req, uint64_t id, struct fuse_file_info *info)
{
	struct key_node *const node = nodes_find(fs, id);
	struct key_query question = {.answered = opened, .file = *info, .node = id};
	nodes_name(node, &question.name);
	turns_note_open(fs, req, node);
	if (visits_is_overtaken(fs, req, node)) {
		reply_error(req, -ESTALE);
		return;
	}
	const int rc = open_writes(info->flags) ? open_check_writer(fs, req, node->state.log, &question.name) : 0;
	struct key_file *const draft = reopened_draft(fs, req, node, info->flags);
	/* Truncating an existing key needs no read: the lookup has just confirmed its version with the leader. */
	const bool replaces = (info->flags & O_TRUNC) && node->visits.confirmed && LIST_EMPTY(&node->files) &&
	                      node->state.stamp.version != SERVICE_VERSION_NONE &&
	                      question.name.version == SERVICE_VERSION_ANY;
	open_prepare(fs, req, node->state.log, &question);
	if (rc != 0)
		refuse(fs, req, node, rc, NULL);
	else if (draft != NULL)
		reopen(fs, req, draft, info->flags);
	else if (replaces || node->state.list == KEY_TEMPORARY)
		enter(fs, req,
		      &(struct opening){.node = node,
		                        .flags = info->flags,
		                        .stamp = node->state.stamp,
		                        .expected = SERVICE_VERSION_ANY,
		                        .blind = !replaces && node->state.blind});
	else
		sightings_ask(fs, req, &question);
}
