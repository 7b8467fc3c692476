/* operations: what the kernel may ask, by FUSE's low-level interface. It makes the checks that file.h lists, and
 * calls the operation in the node's row.
 *
 * Nothing here is left out for the default to answer that would say ENOSYS, where the kernel takes that as said for all
 * files of the mount and for ever; but for those that mean what is true: no access (the kernel checks modes itself),
 * no lseek (there are no holes), no POSIX locks (the kernel's own, of this machine). */
#include "fs/caveats.h"
#include "fs/core/raw.h"
#include "fs/file.h"
#include "fs/files/mapped.h"
#include "fs/files/stream_inode.h"
#include "fs/inotify/inotify.h"
#include "fs/keys/keys.h"
#include "fs/locks/locks.h"
#include "fs/refuse.h"
#include "fs/spool/redirect.h"
#include "fs/spool/views.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

static struct fs *fs_of(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

static bool skips(fuse_req_t req, fuse_ino_t node, enum file_skip check)
{
	return (node_ops(fs_of(req), node)->skips & check) != 0;
}

/* ---- Checks: each answers the request where it returns false ---- */

static bool passes(fuse_req_t req, int rc)
{
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

/* Whether the node has the operation. */
static bool has(fuse_req_t req, bool operation)
{
	return passes(req, operation ? 0 : -EPERM);
}

/* Whether the user may use the node, and the id is one of ours. */
static bool allowed(fuse_req_t req, fuse_ino_t node, struct auth_principal principal, bool change)
{
	return file_is_local(req) ||
	       passes(req, node_kind(node) == NODE_NONE ? -ESTALE : access_ask(fs_of(req), principal, node, change));
}

/* For requests that may come by a path: ESTALE makes the kernel walk it again, and find the log that has the name now. */
static bool is_present(fuse_req_t req, fuse_ino_t node)
{
	return file_is_local(req) || presence_check(fs_of(req), req, node, -ESTALE);
}

static bool caller_allowed(fuse_req_t req, fuse_ino_t node)
{
	return is_present(req, node) && allowed(req, node, access_caller(req), false);
}

static bool caller_may_change(fuse_req_t req, fuse_ino_t node)
{
	return is_present(req, node) && allowed(req, node, access_caller(req), true);
}

/* Whether the request comes by a file that is open. */
static bool is_open(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	return passes(req, !handle_is_used_by(node_kind(node)) || handle_of(fs_of(req), file) != NULL ? 0 : -EBADF);
}

/* Whether the user who opened the file may do that: what is done by an open file is done in that name. */
static bool opener_allowed_to(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file, bool change)
{
	if (!is_open(req, node, file) ||
	    (!file_is_local(req) && !presence_check(fs_of(req), req, node, -EIDRM)))
		return false;
	if (!handle_is_used_by(node_kind(node)))
		return allowed(req, node, stream_inode_opener(fs_of(req), node, file->fh), change);
	const struct handle *const handle = handle_of(fs_of(req), file);
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	return (ops->before_use == NULL || passes(req, ops->before_use(handle, &change))) &&
	       allowed(req, node, handle->opener, change);
}

static bool is_closed(fuse_ino_t node)
{
	return node_kind(node) != NODE_NONE && node_type(node_kind(node))->closed;
}

static bool opener_allowed(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	return opener_allowed_to(req, node, file, is_closed(node));
}

/* False where the process before this one had the request when it crashed: what it asks for may be done, and must not
 * be done twice. */
static bool is_first_time(fuse_req_t req)
{
	return file_is_local(req) || passes(req, raw_is_resent(fs_of(req)) ? -ETIMEDOUT : 0);
}

/* Whether a request that changes or acknowledges something overtakes no late change. If it would, it is served later. */
static bool is_in_turn(fuse_req_t req)
{
	keys_begin_due(fs_of(req));
	return file_is_local(req) || !late_holds_change(fs_of(req), req);
}

/* Whether a request that only reads has to wait for a late change. It is then served later. */
static bool is_held(fuse_req_t req, fuse_ino_t node)
{
	if (late_newest(fs_of(req)) == 0 || file_is_local(req))
		return false;
	keys_begin_due(fs_of(req));
	return late_holds_read(fs_of(req), req, node);
}

static bool may_take_effect(fuse_req_t req)
{
	return is_first_time(req) && is_in_turn(req);
}

/* ---- The session ---- */

static void on_init(void *userdata, struct fuse_conn_info *connection)
{
	(void)userdata;
	/* Every write as one piece; of a write that is too large for a record, nothing after the refusal. */
	if (connection->max_write > FS_PIECE_SIZE)
		connection->max_write = FS_PIECE_SIZE;
	connection->max_read = FS_PIECE_SIZE;
	connection->want &= ~(uint32_t)(FUSE_CAP_ASYNC_DIO | FUSE_CAP_WRITEBACK_CACHE | FUSE_CAP_READDIRPLUS |
	                                FUSE_CAP_READDIRPLUS_AUTO | FUSE_CAP_SPLICE_READ | FUSE_CAP_SPLICE_WRITE |
	                                FUSE_CAP_SPLICE_MOVE);
	/* The link append rotates (alias.h), and mount/handshake.c asks for flock(2) by itself. */
	connection->want &= ~(uint32_t)(FUSE_CAP_CACHE_SYMLINKS | FUSE_CAP_FLOCK_LOCKS);
}

static void on_statfs(fuse_req_t req, fuse_ino_t node)
{
	(void)node; /* and whoever asks: it tells nothing */
	reply_statfs(req);
}

/* ---- Names ---- */

static void on_lookup(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const enum node_kind kind = node_find(node_kind(folder), name);
	fs_of(req)->current.name = name;
	if (inotify_lookup(req, folder, name))
		return;
	explain_seeking(req, folder, name);
	if (spool_lookup(req, folder, name) || is_held(req, folder))
		return;
	if (node_kind(folder) == NODE_ROOT && service_log_name_flaw(name, strlen(name)) == NULL)
		presence_lookup(fs_of(req), req, name);
	else if (kind == NODE_STATUS || kind == NODE_ERRORS) /* for all users: see access_ask */
		tree_entry(fs_of(req), req, node_id(kind, 0));
	else if (caller_allowed(req, folder))
		tree_lookup(fs_of(req), req, folder, name);
}

static void on_forget(fuse_req_t req, fuse_ino_t node, uint64_t count)
{
	if (node_ops(fs_of(req), node)->forget != NULL)
		node_ops(fs_of(req), node)->forget(fs_of(req), node, count);
	fuse_reply_none(req);
}

static void on_readlink(fuse_req_t req, fuse_ino_t node)
{
	if (caller_allowed(req, node))
		tree_link(fs_of(req), req, node);
}

/* The node that creates and unlinks a name: acl, retention or delivery itself, and otherwise the folder. */
static uint64_t owner_of(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const enum node_kind kind = node_find(node_kind(folder), name);
	if (kind == NODE_READER_DELIVERY)
		return node_as(folder, kind);
	return draft_is(kind) ? node_in(node_log(&fs_of(req)->keep, folder), kind, 0) : folder;
}

static void on_create(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, struct fuse_file_info *file)
{
	const uint64_t node = owner_of(req, folder, name);
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	fs_of(req)->current.name = name;
	explain_making(req, folder, name);
	caveats_note_open(fs_of(req), req, node_kind(folder) == NODE_KEYS);
	if (has(req, ops->create != NULL) && (skips(req, node, FILE_SKIPS_ONCE_AT_CREATE) || may_take_effect(req)) &&
	    (skips(req, node, FILE_SKIPS_RIGHT_AT_CREATE) ? is_present(req, node) : caller_may_change(req, node)))
		ops->create(fs_of(req), req, node, name, mode, file);
}

static void on_mknod(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, dev_t device)
{
	if (!inotify_mknod(req, folder, name))
		refuse_mknod(req, folder, name, mode, device);
}

static void on_unlink(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const uint64_t node = owner_of(req, folder, name);
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	fs_of(req)->current.name = name;
	if (!inotify_unlink(req, folder, name) && may_take_effect(req) && has(req, ops->unlink != NULL) &&
	    caller_may_change(req, node))
		ops->unlink(fs_of(req), req, node, name);
}

/* Rights on a log go by its name, so admin.c checks them for the top folder. */
static bool may_change_folders(fuse_req_t req, fuse_ino_t folder)
{
	return may_take_effect(req) && (node_kind(folder) == NODE_ROOT || caller_may_change(req, folder));
}

static void on_mkdir(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode)
{
	const struct file_ops *const ops = node_ops(fs_of(req), folder);
	(void)mode;
	fs_of(req)->current.name = name;
	explain_making(req, folder, name);
	if (!inotify_mkdir(req, folder, name) && has(req, ops->mkdir != NULL) && may_change_folders(req, folder))
		ops->mkdir(fs_of(req), req, folder, name);
}

static void on_rmdir(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const struct file_ops *const ops = node_ops(fs_of(req), folder);
	const bool is_fixed = node_find(node_kind(folder), name) != NODE_NONE;
	fs_of(req)->current.name = name;
	if (!inotify_rmdir(req, folder, name) && has(req, ops->rmdir != NULL && !is_fixed) &&
	    may_change_folders(req, folder))
		ops->rmdir(fs_of(req), req, folder, name);
}

static void on_rename(fuse_req_t req, fuse_ino_t folder, const char *name, fuse_ino_t to_folder, const char *to_name,
                      unsigned flags)
{
	const struct file_ops *const ops = node_ops(fs_of(req), folder);
	fs_of(req)->current.name = name;
	explain_making(req, to_folder, to_name);
	const bool rotates = folder == to_folder && node_find(node_kind(folder), name) == NODE_BUFFERED;
	if (rotates && (flags & ~(unsigned)RENAME_NOREPLACE) == 0) {
		if (caller_may_change(req, folder))
			buffered_rename(fs_of(req), req, folder, to_name);
		return;
	}
	if (ops->rename == NULL || ops != node_ops(fs_of(req), to_folder))
		reply_error(req, -EPERM);
	else if (folder != to_folder)
		reply_error(req, -EXDEV); /* mv then copies */
	else if ((flags & ~(unsigned)RENAME_NOREPLACE) != 0)
		reply_error(req, -EINVAL);
	else if (may_take_effect(req) && caller_may_change(req, folder))
		ops->rename(fs_of(req), req, folder, name, to_name, flags == 0);
}

/* ---- Attributes ---- */

/* For whoever asks, as of any file: who gets to it by a path has passed its folders, and who was given it open may
 * do all else with it, too. The kernel does not tell the one from the other. keys/ is the exception. */
static void on_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	const bool unchecked = skips(req, node, FILE_SKIPS_CHECKS_AT_ATTR);
	if (!passes(req, node_kind(node) == NODE_NONE ? -ESTALE : 0) || inotify_attr(req, node) ||
	    spool_attr(req, node) || is_held(req, node))
		return;
	if (file != NULL && ops->file_attr != NULL) {
		if (unchecked || opener_allowed(req, node, file))
			ops->file_attr(fs_of(req), req, node, file);
	} else if (unchecked || (is_present(req, node) && inotify_admits(req, node))) {
		(ops->attr != NULL ? ops->attr : tree_attr)(fs_of(req), req, node);
	}
}

static void on_setattr(fuse_req_t req, fuse_ino_t node, struct stat *attr, int set, struct fuse_file_info *file)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	if (file != NULL)
		raw_restore_file(fs_of(req));
	if (!inotify_setattr(req, node) && is_in_turn(req) &&
	    (file != NULL ? opener_allowed_to(req, node, file, true) : caller_may_change(req, node)) &&
	    has(req, ops->setattr != NULL))
		ops->setattr(fs_of(req), req, node, attr, set, file);
}

static void on_listxattr(fuse_req_t req, fuse_ino_t node, size_t size)
{
	if (!skips(req, node, FILE_SKIPS_CALLER_AT_XATTR) && !caller_allowed(req, node))
		return;
	if (node_ops(fs_of(req), node)->list_xattr != NULL)
		node_ops(fs_of(req), node)->list_xattr(fs_of(req), req, node, size);
	else
		reply_xattr(req, NULL, 0, size);
}

/* The kernel, ls and cp try attributes such as security.capability on every file. Their errors need no line. */
static bool is_probe(const char *name)
{
	return strncmp(name, "user.", strlen("user.")) != 0;
}

static void on_getxattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size)
{
	fs_of(req)->current.is_explained = is_probe(name);
	if (node_ops(fs_of(req), node)->xattr == NULL)
		reply_error(req, -ENODATA);
	else if (skips(req, node, FILE_SKIPS_CALLER_AT_XATTR) || caller_allowed(req, node))
		node_ops(fs_of(req), node)->xattr(fs_of(req), req, node, name, size);
}

static void on_setxattr(fuse_req_t req, fuse_ino_t node, const char *name, const char *value, size_t size, int flags)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	(void)value, (void)size, (void)flags;
	fs_of(req)->current.is_explained = is_probe(name);
	if (ops->takes_attributes == NULL || !ops->takes_attributes(fs_of(req), req, node))
		reply_error(req, -EOPNOTSUPP);
	else if (caller_may_change(req, node))
		reply_error(req, 0);
}

/* ---- Open files and folders ---- */

/* append and lines are there to be written: who may do that opens them to read, too. */
static bool open_allowed(fuse_req_t req, fuse_ino_t node, int flags)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	bool change = (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
	if (change && (ops->write == NULL || ops->open == NULL))
		return passes(req, node_kind(node) == NODE_NONE ? -ESTALE : -EPERM);
	if (ops->before_open != NULL && !passes(req, ops->before_open(fs_of(req), req, node, &change)))
		return false;
	if (!change && !is_closed(node))
		return caller_allowed(req, node);
	return caller_may_change(req, node) &&
	       ((flags & O_ACCMODE) == O_WRONLY || skips(req, node, FILE_SKIPS_READER_AT_OPEN) ||
	        caller_allowed(req, node));
}

static void on_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	if (!inotify_open(req, node, file) && !is_held(req, node) && open_allowed(req, node, file->flags) &&
	    passes(req, node_ops(fs_of(req), node)->open == NULL ? -ESTALE : 0))
		settle_open(fs_of(req), req, node, file);
}

/* A kubelet lists the folders of a sidecar's mount from outside, which does no harm. */
static void on_open_file(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	caveats_note_open(fs_of(req), req, node_kind(node) == NODE_KEY);
	on_open(req, node, file);
}

static void on_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t position, struct fuse_file_info *file)
{
	const bool acknowledges = node_kind(node) == NODE_READER_FOLLOW;
	if ((!acknowledges || is_in_turn(req)) && opener_allowed(req, node, file) &&
	    has(req, node_ops(fs_of(req), node)->read != NULL))
		node_ops(fs_of(req), node)->read(fs_of(req), req, node, size, position, file);
}

static void on_write(fuse_req_t req, fuse_ino_t node, const char *data, size_t size, off_t position,
                     struct fuse_file_info *file)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	const struct write write = {
		.req = req, .node = node, .file = *file, .data = data, .size = size, .position = position};
	if (!has(req, ops->write != NULL) || (!skips(req, node, FILE_SKIPS_ONCE_AT_WRITE) && !may_take_effect(req)) ||
	    !opener_allowed_to(req, node, file, true))
		return;
	if (size == 0)
		reply_written(req, 0);
	else if (!skips(req, node, FILE_SKIPS_CUT_AT_WRITE) && write_is_cut(&write))
		reply_error(req, -EFBIG);
	else
		ops->write(fs_of(req), &write);
}

static void on_poll(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, struct fuse_pollhandle *poll)
{
	if (poll != NULL)
		fuse_pollhandle_destroy(poll);
	write_note_poller(fs_of(req), file);
	if (node_ops(fs_of(req), node)->poll != NULL && handle_of(fs_of(req), file) != NULL)
		node_ops(fs_of(req), node)->poll(fs_of(req), req, file);
	else
		reply_poll(req, POLLIN | POLLRDNORM | POLLOUT | POLLWRNORM); /* all others are always ready */
}

static void on_flock(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, int operation)
{
	if (node_ops(fs_of(req), node)->flock == NULL)
		locks_flock(req, views_home(fs_of(req), node), file, operation);
	else if (is_open(req, node, file) && is_in_turn(req))
		node_ops(fs_of(req), node)->flock(fs_of(req), req, file, operation);
}

/* Whether the file was open on a log that is gone, and holds nothing unfinished: then its close loses nothing. */
static bool is_done_with(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	struct service_log log;
	const struct handle *handle = handle_of(fs_of(req), file);
	return !handle->kept->dirty && logs_of(fs_of(req), node, &log) != 0;
}

static void end_file(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file, enum draft_end end)
{
	const struct file_ops *const ops = node_ops(fs_of(req), node);
	if (!is_open(req, node, file) ||
	    (ops->write != NULL && !skips(req, node, FILE_SKIPS_ONCE_AT_END) && !is_first_time(req)))
		return;
	if (ops->end == NULL)
		reply_error(req, 0);
	else if (skips(req, node, FILE_SKIPS_OPENER_AT_END) || is_done_with(req, node, file) ||
	         opener_allowed(req, node, file))
		ops->end(fs_of(req), req, file, end);
}

static void on_flush(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	end_file(req, node, file, DRAFT_CLOSED);
}

static void on_fsync(fuse_req_t req, fuse_ino_t node, int data_only, struct fuse_file_info *file)
{
	(void)data_only;
	end_file(req, node, file, DRAFT_SYNCED);
}

static void on_fsyncdir(fuse_req_t req, fuse_ino_t node, int data_only, struct fuse_file_info *file)
{
	(void)node, (void)data_only, (void)file;
	reply_error(req, 0);
}

static void on_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	const bool has_handle = handle_is_used_by(node_kind(node));
	struct handle *const handle = has_handle ? handle_of(fs_of(req), file) : NULL;
	locks_release(fs_of(req), views_home(fs_of(req), node), file);
	mapped_close(fs_of(req), node);
	if (node_ops(fs_of(req), node)->release != NULL && (handle != NULL || !has_handle))
		node_ops(fs_of(req), node)->release(fs_of(req), req, node, file);
	else
		reply_error(req, 0);
	if (handle != NULL)
		handle_destroy(handle);
}

const struct fuse_lowlevel_ops operations = {
	.init = on_init,
	.lookup = on_lookup,
	.forget = on_forget,
	.getattr = on_getattr,
	.setattr = on_setattr,
	.readlink = on_readlink,
	.opendir = on_open,
	.readdir = on_read,
	.releasedir = on_release,
	.fsyncdir = on_fsyncdir,
	.statfs = on_statfs,
	.open = on_open_file,
	.read = on_read,
	.write = on_write,
	.poll = on_poll,
	.flush = on_flush,
	.fsync = on_fsync,
	.release = on_release,
	.flock = on_flock,
	.listxattr = on_listxattr,
	.create = on_create,
	.mknod = on_mknod,
	.mkdir = on_mkdir,
	.unlink = on_unlink,
	.rmdir = on_rmdir,
	.symlink = refuse_symlink,
	.rename = on_rename,
	.link = refuse_link,
	.setxattr = on_setxattr,
	.getxattr = on_getxattr,
	.removexattr = refuse_removexattr,
	.ioctl = redirect_ioctl,
	.fallocate = refuse_fallocate,
	.copy_file_range = refuse_copy,
};
