/* write: serves writes and truncation, and touch, which renews a key that expires. */
#include "fs/keys/private.h"

#include "base/clock/clock.h"
#include "fs/keys/mistakes.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

void write_key(struct fs *fs, const struct write *write)
{
	struct key_file *const file = handle_of(fs, &write->file);
	struct buffer *const content = key_file_content(file);
	/* Ignore the kernel's position for an append: it is the node's size, which may be another open file's. */
	const bool at_end = key_file_appends(file) || (write->file.flags & O_APPEND);
	const uint64_t position = at_end ? content->size : (uint64_t)write->position;
	const uint64_t end = position + write->size;
	if (write_is_cut(write))
		key_file_fail(file, -EFBIG, "a write was cut short by the program's file size limit (ulimit -f)");
	const int rc = key_file_resize(file, end > content->size ? end : content->size);
	if (rc != 0) {
		(key_file_has_failed(file) ? reply_quietly : reply_error)(write->req, rc);
		return;
	}
	mistakes_of_write(fs, file, position);
	if (write->size > 0)
		memcpy((char *)content->data + position, write->data, write->size);
	writers_wrote(&file->writers, &file->handle.starters, keys_pid(write->req), write->file.lock_owner);
	reply_written(write->req, write->size);
}

/* ---- Truncating ---- */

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
	names_reply_attr(fs, req, node, names_file(node, req));
}

static void truncate_value(struct fs *fs, fuse_req_t req, struct key_query *query, int status)
{
	struct buffer value = {0};
	struct pools_charge charge = {.uid = fuse_req_ctx(req)->uid, .kind = POOLS_KEY_BYTES};
	struct key_change *change = NULL;
	int rc = status != 0 ? status : nodes_fill(fs, &value, &charge, query->read.data, query->read.record.size);
	if (rc == 0)
		rc = nodes_resize(fs, &value, &charge, query->number);
	if (rc == 0)
		change = calls_prepare(SERVICE_KEY_PUT, query->read.log, value.data, value.size);
	buffer_finish(&value);
	pools_set(fs, &charge, change != NULL ? query->number : 0);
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

void write_truncate(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file, uint64_t size)
{
	struct key_query question = {
		.answered = truncate_value, .node = node->state.id, .number = size, .file = {.flags = O_WRONLY}};
	if (file == NULL && node->state.list != KEY_TEMPORARY) {
		nodes_name(node, &question.name);
		open_prepare(fs, req, node->state.log, &question);
		calls_ask(fs, req, &question);
		return;
	}
	const int rc = file != NULL ? key_file_resize(file, size)
	                            : nodes_resize(fs, &node->content, &node->charge, size);
	if (rc != 0)
		reply_error(req, rc);
	else
		names_reply_attr(fs, req, node, file);
}

/* ---- Renewing ---- */

static void renew(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file);

static void renewed(struct fs *fs, fuse_req_t req, struct key_change *change, int status)
{
	struct key_file *const file = (struct key_file *)change->handle;
	struct key_node *const node = nodes_find(fs, change->node);
	if (status == 0 && file != NULL && file->stamp.version == change->change.version) {
		file->stamp.version = change->change.offset;
		file->stamp.time_ns = clock_ns(CLOCK_REALTIME);
		if (file->expected == change->change.version)
			file->expected = change->change.offset;
	}
	if (req == NULL)
		return;
	if (node != NULL && status == -EEXIST)
		renew(fs, req, node, NULL);
	else if (node == NULL || status != 0)
		reply_error(req, status != 0 ? status : -ESTALE);
	else
		names_reply_attr(fs, req, node, names_file(node, req));
}

/* Stores the value again to restart its expiry. `file`, if any, gets the new version, or its next commit would fail. */
static void renew(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file)
{
	struct key_change *const change = calls_prepare(SERVICE_KEY_APPEND, node->state.log, NULL, 0);
	if (change == NULL) {
		reply_error(req, -ENOMEM);
		return;
	}
	nodes_name(node, &change->name);
	change->change.version = file != NULL ? file->stamp.version : SERVICE_VERSION_SOME;
	change->handle = file != NULL ? &file->handle : NULL;
	change->node = node->state.id;
	change->answered = renewed;
	calls_change(fs, req, change);
}

void write_touch(struct fs *fs, fuse_req_t req, struct key_node *node, struct key_file *file)
{
	struct service_log log;
	const bool expires = service_log(fs->service, node->state.log, &log) == 0 && log.compact && log.expire_keys;
	/* No renewal is needed if the file's own commit will write a record, or if it is unlinked. */
	const bool commits = file != NULL &&
	                     (key_file_is_dirty(file) || file->commit != NULL || key_file_is_unlinked(file));
	if (!expires || commits || node->state.list == KEY_TEMPORARY || node->state.condition != SERVICE_VERSION_ANY)
		names_reply_attr(fs, req, node, names_file(node, req));
	else if (!names_may_consume(fs, access_caller(req), log.id))
		reply_error(req, -EACCES);
	else
		renew(fs, req, node, file != NULL && file->stamp.version != SERVICE_VERSION_NONE ? file : NULL);
}
