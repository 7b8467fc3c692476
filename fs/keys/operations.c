/* operations: takes the kernel's requests for keys/ and its files, and checks their callers' rights. All others go on
 * to fs/operations.c. */
#include "fs/keys/private.h"

#include "fs/inotify/inotify.h"
#include "fs/mount/connection.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define VERSION_XATTR "user.clog.offset"
#define TAG_XATTR "user.clog.tag"

static struct fs *fs_of(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

static bool is_folder(fuse_ino_t node)
{
	return node_kind(node) == NODE_KEYS;
}

static bool is_key(fuse_ino_t node)
{
	return node_kind(node) == NODE_KEY;
}

static uint32_t log_of(fuse_req_t req, fuse_ino_t node)
{
	return node_log(&fs_of(req)->keep, node);
}

/* ---- Checks: each answers the request where it returns false or NULL ---- */

static bool passes(fuse_req_t req, int rc)
{
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

static bool caller_may(fuse_req_t req, fuse_ino_t node, bool change)
{
	return logs_present(fs_of(req), req, node, -ESTALE) &&
	       passes(req, access_ask(fs_of(req), access_caller(req), node, change));
}

/* The process before this one may have done what a request asks for that the kernel sends again after a crash. */
static bool is_first_time(fuse_req_t req)
{
	return passes(req, connection_resent(fs_of(req)) ? -ETIMEDOUT : 0);
}

static bool parses(fuse_req_t req, fuse_ino_t folder, const char *text, struct service_key_name *name)
{
	const int rc = service_key_name_parse(name, text);
	if (rc == -EINVAL)
		calls_report(fs_of(req), log_of(req, folder), (struct service_bytes){text, (uint32_t)strlen(text)},
		             fuse_req_ctx(req)->uid, rc,
		             "invalid condition in the file name: expected KEY@VERSION or KEY@none");
	return passes(req, rc);
}

static struct key_node *node_of(fuse_req_t req, fuse_ino_t id)
{
	struct key_node *const node = nodes_find(fs_of(req), id);
	return passes(req, node == NULL ? -ESTALE : 0) ? node : NULL;
}

static void *open_handle(fuse_req_t req, const struct fuse_file_info *info)
{
	void *const handle = handle_of(fs_of(req), info);
	return passes(req, handle == NULL ? -EBADF : 0) ? handle : NULL;
}

/* An open file whose opener still has the right. What a writer or a temporary file shows was the opener's own. */
static struct key_file *usable_file(fuse_req_t req, fuse_ino_t id, const struct fuse_file_info *info, bool change)
{
	struct key_file *const file = open_handle(req, info);
	if (file == NULL || !logs_present(fs_of(req), req, id, -EIDRM) || !passes(req, file->node == NULL ? -EIO : 0))
		return NULL;
	const bool own = file->blind || key_file_shares(file);
	return passes(req, access_ask(fs_of(req), file->handle.opener, id, change || own)) ? file : NULL;
}

/* ---- Names ---- */

static void on_lookup(fuse_req_t req, fuse_ino_t folder, const char *text)
{
	struct service_key_name name;
	if (!is_folder(folder))
		operations.lookup(req, folder, text);
	else if (!inotify_lookup(req, folder, text) && caller_may(req, folder, false) &&
	         parses(req, folder, text, &name))
		names_lookup(fs_of(req), req, log_of(req, folder), &name);
}

static void on_forget(fuse_req_t req, fuse_ino_t id, uint64_t count)
{
	struct key_node *const node = is_key(id) ? nodes_find(fs_of(req), id) : NULL;
	if (node != NULL) {
		node->state.lookups -= count < node->state.lookups ? count : node->state.lookups;
		nodes_tidy(fs_of(req), node);
	}
	fuse_reply_none(req);
}

static void on_create(fuse_req_t req, fuse_ino_t folder, const char *text, mode_t mode, struct fuse_file_info *info)
{
	struct service_key_name name;
	if (!is_folder(folder))
		operations.create(req, folder, text, mode, info);
	else if (is_first_time(req) && caller_may(req, folder, true) && parses(req, folder, text, &name))
		create_key(fs_of(req), req, log_of(req, folder), &name, mode, info);
}

static void on_unlink(fuse_req_t req, fuse_ino_t folder, const char *text)
{
	struct service_key_name name;
	if (!is_folder(folder))
		operations.unlink(req, folder, text);
	else if (!inotify_unlink(req, folder, text) && is_first_time(req) && caller_may(req, folder, true) &&
	         parses(req, folder, text, &name))
		move_unlink(fs_of(req), req, log_of(req, folder), &name);
}

static void on_rename(fuse_req_t req, fuse_ino_t folder, const char *text, fuse_ino_t to_folder, const char *to_text,
                      unsigned flags)
{
	struct service_key_name name, to;
	if (!is_folder(folder) || !is_folder(to_folder))
		operations.rename(req, folder, text, to_folder, to_text, flags);
	else if (folder != to_folder)
		reply_error(req, -EXDEV); /* mv then copies */
	else if ((flags & ~(unsigned)RENAME_NOREPLACE) != 0)
		reply_error(req, -EINVAL);
	else if (is_first_time(req) && caller_may(req, folder, true) && parses(req, folder, text, &name) &&
	         parses(req, folder, to_text, &to))
		move_rename(fs_of(req), req, log_of(req, folder), &name, &to, flags == 0);
}

/* ---- Attributes ---- */

static struct key_file *file_meant(fuse_req_t req, const struct key_node *node, const struct fuse_file_info *info)
{
	struct key_file *const file = info != NULL ? handle_of(fs_of(req), info) : NULL;
	return file != NULL && file->node == node ? file : names_file(node, req);
}

/* The draft that a change of attributes is for, or NULL. */
static struct key_file *draft_meant(fuse_req_t req, const struct key_node *node, const struct fuse_file_info *info)
{
	struct key_file *const file = info != NULL ? file_meant(req, node, info) : names_own_file(node, req);
	return file != NULL && key_file_writes(file) ? file : NULL;
}

static void on_getattr(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	struct key_node *node;
	if (!is_key(id))
		operations.getattr(req, id, info);
	else if (!inotify_attr(req, id) && (node = node_of(req, id)) != NULL)
		names_stat(fs_of(req), req, node, file_meant(req, node, info));
}

/* Modes, owners, times and extended attributes are accepted, and not stored: programs that copy a file set them, and
 * would call the whole copy a failure. */
static void on_setattr(fuse_req_t req, fuse_ino_t id, struct stat *attr, int set, struct fuse_file_info *info)
{
	if (is_folder(id)) {
		if (!inotify_touch_folder(req, id) && caller_may(req, id, true))
			tree_attr(fs_of(req), req, id);
		return;
	}
	if (!is_key(id)) {
		operations.setattr(req, id, attr, set, info);
		return;
	}
	if (inotify_attr(req, id) ||
	    (info != NULL ? usable_file(req, id, info, true) == NULL : !caller_may(req, id, true)))
		return;
	struct key_node *const node = node_of(req, id);
	if (node == NULL)
		return;
	if (!(set & (FUSE_SET_ATTR_SIZE | FUSE_SET_ATTR_MTIME_NOW)))
		names_reply_attr(fs_of(req), req, node, file_meant(req, node, info));
	else if (!(set & FUSE_SET_ATTR_SIZE))
		write_touch(fs_of(req), req, node, draft_meant(req, node, info));
	else if (is_first_time(req))
		write_truncate(fs_of(req), req, node, draft_meant(req, node, info), (uint64_t)attr->st_size);
}

static void on_setxattr(fuse_req_t req, fuse_ino_t id, const char *name, const char *value, size_t size, int flags)
{
	if (!is_key(id) && !is_folder(id))
		operations.setxattr(req, id, name, value, size, flags);
	else if (caller_may(req, id, true))
		reply_error(req, 0);
}

/* Gives the version and the tag that the caller sees of a node, or SERVICE_VERSION_NONE. A producer sees neither. A
 * writer sees no tag, because a commit does not report its record's time. */
static bool version_of(fuse_req_t req, fuse_ino_t id, uint64_t *version, uint64_t *tag)
{
	const struct key_node *const node = node_of(req, id);
	if (node == NULL)
		return false;
	const struct key_file *const file = names_file(node, req);
	const struct key_stamp stamp = file != NULL ? file->stamp : node->state.stamp;
	*version = *tag = SERVICE_VERSION_NONE;
	if (names_may_consume(fs_of(req), access_caller(req), node->state.log))
		*version = stamp.version;
	if (*version != SERVICE_VERSION_NONE && (file == NULL || !key_file_writes(file)))
		*tag = service_key_tag(stamp.version, stamp.time_ns);
	return true;
}

static void reply_condition(fuse_req_t req, uint64_t condition, size_t size)
{
	char text[24];
	if (passes(req, condition == SERVICE_VERSION_NONE ? -ENODATA : 0))
		reply_xattr(req, text, (size_t)snprintf(text, sizeof text, "%" PRIu64, condition), size);
}

static void on_getxattr(fuse_req_t req, fuse_ino_t id, const char *name, size_t size)
{
	const bool wants_tag = strcmp(name, TAG_XATTR) == 0;
	uint64_t version, tag;
	if (!is_key(id) || (!wants_tag && strcmp(name, VERSION_XATTR) != 0))
		operations.getxattr(req, id, name, size);
	else if (!names_may_consume(fs_of(req), access_caller(req), log_of(req, id)))
		reply_error(req, -EACCES);
	else if (version_of(req, id, &version, &tag))
		reply_condition(req, wants_tag ? tag : version, size);
}

static void on_listxattr(fuse_req_t req, fuse_ino_t id, size_t size)
{
	uint64_t version, tag;
	if (!is_key(id))
		operations.listxattr(req, id, size);
	else if (version_of(req, id, &version, &tag))
		reply_xattr(req, VERSION_XATTR "\0" TAG_XATTR,
		            (version != SERVICE_VERSION_NONE ? sizeof VERSION_XATTR : 0) +
		                    (tag != SERVICE_VERSION_NONE ? sizeof TAG_XATTR : 0),
		            size);
}

/* ---- Open files ---- */

static void open_for_toucher(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	struct handle *const handle = handle_create(req, &handle_key, id, access_caller(req));
	info->direct_io = 1;
	info->noflush = 1;
	if (handle != NULL)
		handle_open(req, info, handle);
}

static void on_open(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (!is_key(id)) {
		operations.open(req, id, info);
		return;
	}
	if (inotify_opens(req, id)) {
		open_for_toucher(req, id, info);
		return;
	}
	struct key_node *const node = nodes_find(fs_of(req), id);
	if (node == NULL) {
		visits_retry(fs_of(req), req);
		reply_error(req, -ESTALE);
		return;
	}
	const bool temporary = node->state.list == KEY_TEMPORARY;
	const bool change = (info->flags & O_ACCMODE) != O_RDONLY || (info->flags & O_TRUNC) || temporary;
	if (passes(req, temporary && !temporary_is_visible(node, fuse_req_ctx(req)->uid) ? -EACCES : 0) &&
	    caller_may(req, id, change))
		open_key(fs_of(req), req, node, info);
}

static void on_read(fuse_req_t req, fuse_ino_t id, size_t size, off_t position, struct fuse_file_info *info)
{
	struct key_file *file;
	if (!is_key(id))
		operations.read(req, id, size, position, info);
	else if ((file = usable_file(req, id, info, false)) != NULL)
		reply_piece(req, key_file_content(file)->data, key_file_content(file)->size, size, position);
}

static void on_write(fuse_req_t req, fuse_ino_t id, const char *data, size_t size, off_t position,
                     struct fuse_file_info *info)
{
	const struct write write = {
		.req = req, .node = id, .file = *info, .data = data, .size = size, .position = position};
	struct key_file *file;
	if (!is_key(id))
		operations.write(req, id, data, size, position, info);
	else if ((file = usable_file(req, id, info, true)) != NULL)
		write_key(fs_of(req), file, &write);
}

static void end_file(fuse_req_t req, const struct fuse_file_info *info, enum draft_end end)
{
	struct key_file *const file = open_handle(req, info);
	if (file != NULL && is_first_time(req))
		close_key(fs_of(req), req, file, end);
}

static void on_flush(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (is_key(id))
		end_file(req, info, DRAFT_CLOSED);
	else
		operations.flush(req, id, info);
}

static void on_fsync(fuse_req_t req, fuse_ino_t id, int data_only, struct fuse_file_info *info)
{
	if (is_key(id))
		end_file(req, info, DRAFT_SYNCED);
	else
		operations.fsync(req, id, data_only, info);
}

static void on_release(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (!is_key(id)) {
		operations.release(req, id, info);
		return;
	}
	struct key_file *const file = open_handle(req, info);
	if (file == NULL)
		return;
	if (!key_file_release(file)) {
		reply_error(req, 0);
		return;
	}
	locks_note_released(&file->handle);
	close_key(fs_of(req), req, file, DRAFT_RELEASED);
	handle_destroy(&file->handle);
}

static void on_flock(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info, int operation)
{
	struct key_file *file;
	if (!is_key(id))
		operations.flock(req, id, info, operation);
	else if ((file = open_handle(req, info)) != NULL)
		lock_key(fs_of(req), req, file, operation);
}

/* ---- The folder ---- */

static void on_opendir(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	if (!is_folder(id))
		operations.opendir(req, id, info);
	else if (caller_may(req, id, false))
		folder_keys_open(fs_of(req), req, id, info);
}

static void on_readdir(fuse_req_t req, fuse_ino_t id, size_t size, off_t position, struct fuse_file_info *info)
{
	struct handle *handle;
	if (!is_folder(id))
		operations.readdir(req, id, size, position, info);
	else if ((handle = open_handle(req, info)) != NULL && logs_present(fs_of(req), req, id, -EIDRM) &&
	         passes(req, access_ask(fs_of(req), handle->opener, id, false)))
		folder_keys_read(handle, req, size, position);
}

static void on_releasedir(fuse_req_t req, fuse_ino_t id, struct fuse_file_info *info)
{
	struct handle *const handle = is_folder(id) ? handle_of(fs_of(req), info) : NULL;
	if (handle != NULL)
		handle_destroy(handle);
	reply_error(req, 0);
}

void keys_route(struct fuse_lowlevel_ops *table)
{
	table->lookup = on_lookup;
	table->forget = on_forget;
	table->create = on_create;
	table->unlink = on_unlink;
	table->rename = on_rename;
	table->getattr = on_getattr;
	table->setattr = on_setattr;
	table->setxattr = on_setxattr;
	table->getxattr = on_getxattr;
	table->listxattr = on_listxattr;
	table->open = on_open;
	table->read = on_read;
	table->write = on_write;
	table->flush = on_flush;
	table->fsync = on_fsync;
	table->release = on_release;
	table->flock = on_flock;
	table->opendir = on_opendir;
	table->readdir = on_readdir;
	table->releasedir = on_releasedir;
}
