/* open: opens keys and temporary files.
 *
 * Every open but one that truncates an existing key reads the key, after asking the leader. That gives the value, tells
 * whether the caller is blind, and fails early where a condition does not hold or no majority can be reached: few
 * programs look at what close(2) returns. */
#include "fs/keys/private.h"

#include "base/clock/clock.h"
#include "fs/caller/process.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

/* ---- The handle ---- */

static void attach(struct fs *fs, struct key_file *file, struct key_node *node)
{
	file->node = node;
	file->charge = (struct quota_charge){.uid = file->handle.opener.uid, .use = QUOTA_KEYS};
	LIST_INSERT_HEAD(&node->files, file, link);
	nodes_tidy(fs, node);
}

static void finish(struct handle *handle)
{
	struct key_file *const file = (struct key_file *)handle;
	nodes_empty(handle->fs, &file->content, &file->charge);
	if (file->node == NULL)
		return;
	LIST_REMOVE(file, link);
	nodes_tidy(handle->fs, file->node);
}

static int save(struct handle *handle)
{
	const struct key_file *const file = (const struct key_file *)handle;
	const int rc = handle_add(handle, &file->state, sizeof file->state);
	return rc != 0 ? rc : handle_add(handle, file->content.data, file->content.size);
}

static int load(struct handle *handle, const char *bytes, size_t size)
{
	struct key_file *const file = (struct key_file *)handle;
	struct key_node *const node = nodes_find(handle->fs, handle->kept->node);
	if (bytes == NULL || node == NULL) {
		file->state.lost = handle->kept->dirty;
		return 0;
	}
	if (size < sizeof file->state)
		return -EPROTO;
	memcpy(&file->state, bytes, sizeof file->state);
	attach(handle->fs, file, node);
	const int rc = nodes_restore(handle->fs, &file->content, &file->charge, bytes + sizeof file->state,
	                             size - sizeof file->state);
	return rc == 0 && !keys_is_consistent(file) ? -EPROTO : rc;
}

const struct handle_type handle_key = {
	.kind = HANDLE_KEY, .size = sizeof(struct key_file), .finish = finish, .save = save, .load = load};

/* ---- Opening ---- */

static bool writes(int flags)
{
	return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

static struct key_file_state first_state(fuse_req_t req, const struct opening *opening)
{
	const int flags = opening->flags;
	const pid_t process = process_of(keys_pid(req));
	const bool shared = opening->node->state.list == KEY_TEMPORARY;
	struct key_file_state state = {.stamp = opening->stamp,
	                               .expected = opening->expected,
	                               .writers = {process, process},
	                               .writes = writes(flags) || opening->creates,
	                               .appends = (flags & (O_APPEND | O_TRUNC)) == O_APPEND && !shared,
	                               .exclusive = opening->expected != SERVICE_VERSION_ANY,
	                               .blind = opening->blind,
	                               .shared = shared};
	state.command = state.writes ? process_command(keys_pid(req)) : 0;
	state.committed = state.appends ? opening->stamp.size : 0;
	if (!state.exclusive && !state.blind && !shared && !(flags & (O_APPEND | O_TRUNC)))
		state.expected = opening->stamp.version; /* it writes in place */
	if (state.stamp.version == SERVICE_VERSION_NONE && state.stamp.time_ns == 0)
		state.stamp.time_ns = clock_ns(CLOCK_REALTIME);
	return state;
}

void open_reply(struct fs *fs, fuse_req_t req, struct key_file *file, bool creates)
{
	struct fuse_file_info info = {
		.fh = handle_number(&file->handle), .direct_io = 1, .noflush = !file->state.writes};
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
	file->state = first_state(req, opening);
	if (LIST_EMPTY(&node->files))
		node->state.stamp = file->state.stamp;
	attach(fs, file, node);
	if (file->state.shared && truncates) {
		node->content.size = 0;
		node->state.spoiled = false;
	}
	const bool copies = !file->state.shared && !truncates;
	if (copies && nodes_fill(fs, &file->content, &file->charge, opening->value, opening->stamp.size) != 0) {
		calls_report(fs, node->state.log, (struct service_bytes){node->key, node->key_size},
		             fuse_req_ctx(req)->uid, -ENOMEM, QUOTA_REASON);
		handle_destroy(&file->handle);
		reply_error(req, -ENOMEM);
		return NULL;
	}
	const bool is_new = file->state.shared ? opening->creates : opening->stamp.version == SERVICE_VERSION_NONE;
	file->handle.kept->dirty = file->state.writes && (truncates || is_new);
	close_opened(file, req);
	move_opened(file, req);
	assert(keys_is_consistent(file));
	return file;
}

int open_check(const struct key_query *query, const struct opening *opening, int status)
{
	const int flags = query->file.flags;
	if (status != 0 && status != -ENOENT && !keys_is_blind(status))
		return status;
	if (status != 0 && !writes(flags) && !opening->creates)
		return -ENOENT;
	if (opening->blind && query->name.version != SERVICE_VERSION_ANY)
		return status;
	/* A producer cannot start from a value that it may not read. */
	if (status == -EACCES && (flags & (O_TRUNC | O_EXCL)) == 0)
		return status;
	return service_key_judge(opening->expected, opening->stamp.version, opening->stamp.time_ns);
}

struct opening open_of(const struct key_query *query, int status, bool creates)
{
	return (struct opening){.flags = query->file.flags,
	                        .stamp = names_stamp(&query->read, status),
	                        .value = query->read.data,
	                        .expected = query->name.version,
	                        .creates = creates,
	                        .blind = keys_is_blind(status)};
}

/* A writer that /proc hides might be killed halfway, unseen. */
int open_check_writer(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	const bool hidden = process_is_hidden(keys_pid(req));
	const int rc = hidden ? -EPERM : calls_check_lock(fs, log, keys_key(name));
	if (rc != 0)
		calls_report(fs, log, keys_key(name), fuse_req_ctx(req)->uid, rc,
		             hidden ? PROCESS_HIDDEN : NULL);
	return rc;
}

void open_ask(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question)
{
	const int flags = question->file.flags;
	question->read = (struct service_read){
		.kind = flags & O_TRUNC ? SERVICE_KEY_STAT : SERVICE_KEY, .log = log, .fresh = true};
	question->may_consume = names_may_consume(fs, access_caller(req), log);
	question->accepts_stale = fs->stale_keys && !writes(flags) && !(flags & O_CREAT);
	calls_ask(fs, req, question);
}

/* ---- Opening a node ---- */

static void refuse(struct fs *fs, fuse_req_t req, struct key_node *node, int error)
{
	if (error == -ESTALE)
		visits_retry(fs, req);
	else
		visits_end(fs, req, node);
	reply_error(req, error);
}

static void enter(struct fs *fs, fuse_req_t req, const struct opening *opening)
{
	struct key_node *const node = opening->node;
	if (node->state.list != KEY_TEMPORARY &&
	    !visits_admit(fs, req, node, writes(opening->flags), opening->stamp.version)) {
		reply_error(req, -ESTALE);
		return;
	}
	visits_end(fs, req, node);
	struct key_file *const file = open_begin(fs, req, opening);
	if (file != NULL)
		open_reply(fs, req, file, false);
}

static void opened(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct opening opening = open_of(query, status, false);
	opening.node = nodes_find(fs, query->node);
	const int rc = opening.node == NULL ? -ESTALE : open_check(query, &opening, status);
	if (rc == 0)
		enter(fs, req, &opening);
	else
		refuse(fs, req, opening.node, rc);
}

/* The draft that an open by /dev/stdout or /proc/PID/fd means, or NULL. Strangers come by a bind mount. */
static struct key_file *reopened_draft(struct fs *fs, fuse_req_t req, const struct key_node *node, int flags)
{
	struct key_file *file = LIST_FIRST(&node->files);
	if (file == NULL || node->state.list == KEY_TEMPORARY || !visits_is_direct(fs, req, node))
		return NULL;
	if (node->visits.bound || LIST_NEXT(file, link) != NULL || file->is_released ||
	    file->handle.opener.uid != fuse_req_ctx(req)->uid)
		file = names_own_file(node, req);
	return file != NULL && file->state.writes && (writes(flags) || file->handle.kept->dirty) ? file : NULL;
}

static void reopen(struct fs *fs, fuse_req_t req, struct key_file *file, int flags)
{
	const struct fuse_file_info info = {
		.fh = handle_number(&file->handle), .direct_io = 1, .noflush = !writes(flags)};
	const int rc = flags & O_TRUNC ? write_resize(fs, file, 0) : 0;
	visits_end(fs, req, file->node);
	if (rc != 0)
		reply_error(req, rc);
	else if (reply_open(req, &info))
		file->handle.kept->value++;
}

void open_key(struct fs *fs, fuse_req_t req, struct key_node *node, struct fuse_file_info *info)
{
	struct key_query question = {.answered = opened, .file = *info, .node = node->state.id};
	nodes_name(node, &question.name);
	const int rc = writes(info->flags) ? open_check_writer(fs, req, node->state.log, &question.name) : 0;
	struct key_file *const draft = reopened_draft(fs, req, node, info->flags);
	/* The leader was asked a moment ago. */
	const bool replaces = (info->flags & O_TRUNC) && node->visits.confirmed && LIST_EMPTY(&node->files) &&
	                      node->state.stamp.version != SERVICE_VERSION_NONE &&
	                      question.name.version == SERVICE_VERSION_ANY;
	if (rc != 0)
		refuse(fs, req, node, rc);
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
		open_ask(fs, req, node->state.log, &question);
}
