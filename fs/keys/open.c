/* open: opens keys and temporary files, and writes to their drafts.
 *
 * Every open but one that truncates an existing key reads the key, after asking the leader. That gives the value, tells
 * whether the caller is blind, and fails early where a condition does not hold or no majority can be reached: few
 * programs look at what close(2) returns. */
#include "fs/keys/private.h"

#include "base/clock/clock.h"
#include "fs/process.h"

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

/* An open whose key has been read. */
struct opening {
	struct key_node *node;
	struct fuse_file_info info;
	struct key_stamp stamp;
	const void *value; /* stamp.size bytes */
	uint64_t expected;
	bool creates; /* the request is a create, not an open */
	bool blind;
};

static bool writes(int flags)
{
	return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

static struct key_file_state first_state(fuse_req_t req, const struct opening *opening)
{
	const int flags = opening->info.flags;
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

static void reply_file(struct fs *fs, fuse_req_t req, struct key_file *file, struct opening *opening)
{
	struct stat attr;
	opening->info.direct_io = 1;
	opening->info.noflush = !file->state.writes;
	if (!opening->creates) {
		handle_open(req, &opening->info, &file->handle);
		return;
	}
	opening->info.fh = handle_number(&file->handle);
	names_own_attr(fs, req, file->node, file, &attr);
	file->node->state.announced = true;
	if (reply_created(req, file->node->state.id, &attr, &opening->info))
		file->node->state.lookups++;
	else
		handle_destroy(&file->handle);
}

/* Makes the open file, and answers the request. */
static void begin(struct fs *fs, fuse_req_t req, struct opening *opening)
{
	struct key_node *const node = opening->node;
	const bool truncates = (opening->info.flags & O_TRUNC) != 0;
	struct key_file *const file = handle_create(req, &handle_key, node->state.id, access_caller(req));
	if (file == NULL) {
		nodes_tidy(fs, node);
		return;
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
		return;
	}
	const bool is_new = file->state.shared ? opening->creates : opening->stamp.version == SERVICE_VERSION_NONE;
	file->handle.kept->dirty = file->state.writes && (truncates || is_new);
	assert(keys_is_consistent(file));
	reply_file(fs, req, file, opening);
}

/* Whether the key's state allows the open: 0, or the refusal. */
static int check(const struct key_query *query, const struct opening *opening, int status)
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

static struct opening opening_of(const struct key_query *query, int status, bool creates)
{
	return (struct opening){.info = query->file,
	                        .stamp = names_stamp(&query->read, status),
	                        .value = query->read.data,
	                        .expected = query->name.version,
	                        .creates = creates,
	                        .blind = keys_is_blind(status)};
}

static void ask(struct fs *fs, fuse_req_t req, uint32_t log, struct key_query *question)
{
	const bool truncates = (question->file.flags & O_TRUNC) != 0;
	question->read = (struct service_read){
		.kind = truncates ? SERVICE_KEY_STAT : SERVICE_KEY, .log = log, .fresh = true};
	question->may_consume = names_may_consume(fs, access_caller(req), log);
	calls_ask(fs, req, question);
}

/* Refuses a writer that /proc hides: nothing would show that it was killed halfway. */
static bool refuses_hidden(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name)
{
	if (!process_is_hidden(keys_pid(req)))
		return false;
	calls_report(fs, log, keys_key(name), fuse_req_ctx(req)->uid, -EPERM,
	             "/proc hides the program from clogd (hidepid)");
	reply_error(req, -EPERM);
	return true;
}

static void opened(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct opening opening = opening_of(query, status, false);
	opening.node = nodes_find(fs, query->node);
	const int rc = opening.node == NULL ? -ESTALE : check(query, &opening, status);
	if (rc == 0)
		begin(fs, req, &opening);
	else
		reply_error(req, rc);
}

void open_key(struct fs *fs, fuse_req_t req, struct key_node *node, struct fuse_file_info *info)
{
	struct key_query question = {.answered = opened, .file = *info, .node = node->state.id};
	nodes_name(node, &question.name);
	if (writes(info->flags) && refuses_hidden(fs, req, node->state.log, &question.name))
		return;
	if (!writes(info->flags) && writers_recreate(keys_pid(req)))
		names_caller(fs, keys_pid(req), true)->has_read = true;
	/* The lookup has just asked the leader. */
	const bool replaces = (info->flags & O_TRUNC) && node->state.stamp.version != SERVICE_VERSION_NONE &&
	                      question.name.version == SERVICE_VERSION_ANY;
	if (replaces || node->state.list == KEY_TEMPORARY)
		begin(fs, req,
		      &(struct opening){.node = node,
		                        .info = *info,
		                        .stamp = node->state.stamp,
		                        .expected = SERVICE_VERSION_ANY,
		                        .blind = !replaces && node->state.blind});
	else
		ask(fs, req, node->state.log, &question);
}

/* ---- Creating ---- */

static void create_node(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name,
                        struct opening *opening, enum temporary_kind kind)
{
	int rc = (opening->node = nodes_add(fs, log, name)) == NULL ? -ENOMEM : 0;
	if (rc == 0 && kind != TEMPORARY_NO)
		rc = temporary_begin(fs, opening->node, access_caller(req), opening->blind, kind);
	if (rc == 0) {
		begin(fs, req, opening);
		return;
	}
	if (opening->node != NULL)
		nodes_tidy(fs, opening->node);
	reply_error(req, rc);
}

static void reserved(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	const uint64_t version = change->change.offset;
	struct opening opening = {.info = {.flags = (int)change->node},
	                          .stamp = {version, clock_ns(CLOCK_REALTIME), 0},
	                          .expected = version,
	                          .creates = true};
	if (status == 0 && req != NULL)
		create_node(fs, req, change->change.log, &change->name, &opening, TEMPORARY_NO);
	else
		reply_error(req, status);
}

/* A shell under `set -C` learns only from open(2) whether it has won. So its key is created at once, without a
 * value. */
static void reserve(struct fs *fs, fuse_req_t req, const struct key_query *query)
{
	struct key_change *const change = calls_prepare(SERVICE_KEY_PUT, query->read.log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	change->change.version = SERVICE_VERSION_NONE;
	change->name = query->name;
	change->node = (unsigned)(query->file.flags & ~O_TRUNC);
	change->answered = reserved;
	calls_change(fs, req, change);
}

static void created(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	const uint32_t log = query->read.log;
	const int flags = query->file.flags;
	struct key_caller *const caller = names_caller(fs, keys_pid(req), false);
	const bool replaces = caller != NULL && caller->deleted == keys_hash_name(log, &query->name);
	struct opening opening = opening_of(query, status, true);
	const enum temporary_kind kind = status == 0 ? TEMPORARY_NO
	                                             : temporary_judge(keys_pid(req), &query->name, flags,
	                                                               (mode_t)query->number, opening.blind);
	const bool exclusive = (flags & O_EXCL) && query->name.version == SERVICE_VERSION_ANY && !replaces &&
	                       kind == TEMPORARY_NO && status != -EMEDIUMTYPE;
	if (replaces)
		caller->deleted = 0;
	if (exclusive && !opening.blind)
		opening.expected = SERVICE_VERSION_NONE;
	if (flags & O_EXCL)
		opening.info.flags |= O_TRUNC; /* the file is new to its creator, even where the key has a value */
	const int rc = kind == TEMPORARY_PROBE ? -EPERM : check(query, &opening, status);
	if (rc == -EMEDIUMTYPE)
		calls_report(fs, log, keys_key(&query->name), fuse_req_ctx(req)->uid, rc,
		             "the name ends in a condition, and the log is not compacted: write @ as %40");
	if (rc != 0)
		reply_error(req, rc);
	else if (!exclusive || !close_is_shell(keys_pid(req)))
		create_node(fs, req, log, &query->name, &opening, kind);
	else if (opening.blind)
		reply_error(req, -EACCES);
	else
		reserve(fs, req, query);
}

void open_new_key(struct fs *fs, fuse_req_t req, uint32_t log, const struct service_key_name *name, mode_t mode,
                 struct fuse_file_info *info)
{
	if (!refuses_hidden(fs, req, log, name))
		ask(fs, req, log,
		    &(struct key_query){.answered = created, .name = *name, .file = *info, .number = mode});
}

/* ---- Writing ---- */

static int resize(struct fs *fs, struct key_file *file, uint64_t size)
{
	struct quota_charge *const charge = file->state.shared ? &file->node->charge : &file->charge;
	/* EINTR stands for a killed writer. Another program that got it would repeat its call for ever. */
	const int error = file->state.error == -EINTR ? -EIO : file->state.error;
	const int rc = error != 0 ? error : nodes_resize(fs, keys_content(file), charge, size);
	if (rc != 0)
		close_spoil(file, rc, rc == -ENOMEM ? QUOTA_REASON : "a value has at most 1,044,480 bytes");
	else
		file->handle.kept->dirty = true;
	return rc;
}

void open_write(struct fs *fs, struct key_file *file, const struct write *write)
{
	struct buffer *const content = keys_content(file);
	/* The kernel's idea of the end is that of the node, which may be another file's. */
	const bool at_end = file->state.appends || (write->file.flags & O_APPEND);
	const uint64_t position = at_end ? content->size : (uint64_t)write->position;
	const uint64_t end = position + write->size;
	if (write_is_cut(write))
		close_spoil(file, -EFBIG, "the program's limit on the size of files (ulimit -f) has cut a write");
	const int rc = resize(fs, file, end > content->size ? end : content->size);
	if (rc != 0) {
		reply_error(write->req, rc);
		return;
	}
	if (write->size > 0)
		memcpy((char *)content->data + position, write->data, write->size);
	file->state.written = true;
	file->state.writers.writer = process_of(keys_pid(write->req));
	assert(keys_is_consistent(file));
	reply_written(write->req, write->size);
}

static void truncated(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_node *const node = nodes_find(fs, change->node);
	if (status != 0 || node == NULL || req == NULL) {
		reply_error(req, status != 0 ? status : -ESTALE);
		return;
	}
	if (LIST_EMPTY(&node->files))
		node->state.stamp = (struct key_stamp){change->change.offset, clock_ns(CLOCK_REALTIME),
		                                       change->change.value.size};
	names_reply_attr(fs, req, node, NULL);
}

static void truncate_value(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct buffer value = {0};
	struct quota_charge charge = {.uid = fuse_req_ctx(req)->uid, .use = QUOTA_KEYS};
	struct key_change *change = NULL;
	int rc = status != 0 ? status : nodes_fill(fs, &value, &charge, query->read.data, query->read.record.size);
	if (rc == 0)
		rc = nodes_resize(fs, &value, &charge, query->number);
	if (rc == 0)
		change = calls_prepare(SERVICE_KEY_PUT, query->read.log, value.data, value.size);
	buffer_finish(&value);
	quota_set(&fs->quota, &charge, change != NULL ? query->number : 0);
	if (change == NULL) {
		reply_error(req, rc != 0 ? rc : -ENOMEM);
		return;
	}
	change->change.version = query->read.record.offset;
	change->name = query->name;
	change->node = query->node;
	change->charge = charge;
	change->answered = truncated;
	calls_change(fs, req, change);
}

void open_truncate(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file, uint64_t size)
{
	struct key_query question = {.answered = truncate_value, .node = node->state.id, .number = size};
	if (file == NULL && node->state.list != KEY_TEMPORARY) {
		nodes_name(node, &question.name);
		ask(fs, req, node->state.log, &question);
		return;
	}
	const int rc = file != NULL ? resize(fs, file, size) : nodes_resize(fs, &node->content, &node->charge, size);
	if (rc != 0) {
		reply_error(req, rc);
		return;
	}
	/* Cutting the value that it started from makes it a write in place. */
	if (file != NULL && file->state.appends && size < file->state.committed) {
		file->state.appends = false;
		file->state.committed = 0;
		file->state.expected = file->state.blind ? SERVICE_VERSION_ANY : file->state.stamp.version;
	}
	assert(file == NULL || keys_is_consistent(file));
	names_reply_attr(fs, req, node, file);
}
