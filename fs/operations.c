/* operations: what the kernel may ask, by FUSE's low-level interface.
 *
 * Nothing here is left out for the default to answer that would say ENOSYS, where the kernel takes that as said for all
 * files of the mount and for ever; but for those that mean what is true: no access (the kernel checks modes itself),
 * no lseek (there are no holes), no POSIX locks (the kernel's own, of this machine). */
#include "fs/files/acl.h"
#include "fs/files/mapped.h"
#include "fs/files/parts.h"
#include "fs/files/readers.h"
#include "fs/files/stream_inode.h"
#include "fs/inotify/inotify.h"
#include "fs/jobs/job.h"
#include "fs/locks/locks.h"
#include "fs/mount/connection.h"
#include "fs/refuse.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>

static struct fs *fs_of(fuse_req_t req)
{
	return fuse_req_userdata(req);
}

/* Answers and returns false where the user may not use the node, or the id is none of ours. */
static bool allowed(fuse_req_t req, fuse_ino_t node, struct auth_principal principal, bool change)
{
	enum node_kind kind = node_kind(node);
	int rc = kind == NODE_NONE ? -ESTALE : access_ask(fs_of(req), principal, node, change);
	if (rc != 0)
		reply_error(req, rc);
	return rc == 0;
}

/* For requests that may come by a path: ESTALE makes the kernel walk it again, and find the log that has the name now. */
static bool is_present(fuse_req_t req, fuse_ino_t node)
{
	return logs_present(fs_of(req), req, node, -ESTALE);
}

static bool caller_allowed(fuse_req_t req, fuse_ino_t node)
{
	return is_present(req, node) && allowed(req, node, access_caller(req), false);
}

static bool caller_may_change(fuse_req_t req, fuse_ino_t node)
{
	return is_present(req, node) && allowed(req, node, access_caller(req), true);
}

/* Answers and returns false where the request comes by a file that is not open. */
static bool is_open(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	const bool open = !handle_is_used_by(node_kind(node)) || handle_of(fs_of(req), file) != NULL;
	if (!open)
		reply_error(req, -EBADF);
	return open;
}

/* Answers and returns false where who opened the file may not do that: what is done by an open file is done in that name. */
static bool opener_allowed_to(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file, bool change)
{
	if (!is_open(req, node, file) || !logs_present(fs_of(req), req, node, -EIDRM))
		return false;
	const struct auth_principal opener = handle_is_used_by(node_kind(node))
	                                             ? ((const struct handle *)handle_of(fs_of(req), file))->opener
	                                             : stream_inode_opener(fs_of(req), node, file->fh);
	return allowed(req, node, opener, change);
}

static bool opener_allowed(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	return opener_allowed_to(req, node, file, node_kind(node) != NODE_NONE && node_type(node_kind(node))->closed);
}

static bool opener_may_change(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	return opener_allowed_to(req, node, file, true);
}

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

static void on_lookup(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	if (inotify_lookup(req, folder, name))
		return;
	if (node_kind(folder) == NODE_ROOT && service_log_name_flaw(name, strlen(name)) == NULL)
		logs_lookup(fs_of(req), req, name);
	else if (caller_allowed(req, folder))
		tree_lookup(fs_of(req), req, folder, name);
}

static void on_getattr(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	/* Only the kernel's own questions, as before a read from its cache, come with the open file. */
	if (file != NULL && node_kind(node) == NODE_PART) {
		if (opener_allowed(req, node, file))
			parts_attr_for_read(fs_of(req), req, node);
		return;
	}
	/* For whoever asks, as of any file: who gets to it by a path has passed its folders, and who was given it open may
	 * do all else with it, too. The kernel does not tell the one from the other. keys/ is the exception. */
	if (node_kind(node) == NODE_NONE)
		reply_error(req, -ESTALE);
	else if (inotify_attr(req, node) || !is_present(req, node) || !inotify_admits(req, node))
		return;
	else if (node_is_job(node))
		job_attr(fs_of(req), req, node);
	else
		tree_attr(fs_of(req), req, node);
}

static bool is_writable(fuse_ino_t node)
{
	return node_appends(node) || skip_takes(node_kind(node)) || admin_writable(node_kind(node));
}

/* Whether the node lets its caller set modes, owners, times and extended attributes, to no effect. Programs that copy a file
 * do that before or after they write, and would call the whole copy a failure. */
static bool takes_attributes(fuse_req_t req, fuse_ino_t node)
{
	return node_appends(node) || (draft_is(node_kind(node)) && (draft_is_written_by(fs_of(req), req) ||
	                                                            draft_is_open_in(fs_of(req), req, node)));
}

/* Truncating and touching what can be written changes nothing, and programs that do it by habit go on. */
static int setattr_check(fuse_req_t req, fuse_ino_t node, const struct stat *attr, int set)
{
	if (!is_writable(node))
		return -EPERM;
	struct stat now;
	tree_attr_begin(fs_of(req), node, 0, &now);
	const bool sets_mode = (set & FUSE_SET_ATTR_MODE) != 0, is_list = node_kind(node) == NODE_ACL;
	if (sets_mode && is_list && draft_is_open_in(fs_of(req), req, node))
		acl_note_copy(fs_of(req), req);
	const bool same = (!sets_mode || is_list || (attr->st_mode & 07777) == (now.st_mode & 07777)) &&
	                  (!(set & FUSE_SET_ATTR_UID) || attr->st_uid == now.st_uid) &&
	                  (!(set & FUSE_SET_ATTR_GID) || attr->st_gid == now.st_gid);
	return same || takes_attributes(req, node) ? 0 : -EPERM;
}

static void on_setattr(fuse_req_t req, fuse_ino_t node, struct stat *attr, int set, struct fuse_file_info *file)
{
	if (inotify_attr(req, node) || !(file != NULL ? opener_may_change(req, node, file) : caller_may_change(req, node)))
		return;
	int rc = setattr_check(req, node, attr, set);
	if (rc == 0)
		tree_attr(fs_of(req), req, node);
	else
		reply_error(req, rc);
}

static void on_readlink(fuse_req_t req, fuse_ino_t node)
{
	if (caller_allowed(req, node))
		tree_link(fs_of(req), req, node);
}

static void on_opendir(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	if (!caller_allowed(req, node))
		return;
	file->fh = access_pack(access_caller(req));
	if (node_kind(node) == NODE_READERS)
		readers_open(fs_of(req), req, node, file);
	else
		reply_open(req, file);
}

static void on_readdir(fuse_req_t req, fuse_ino_t node, size_t size, off_t position, struct fuse_file_info *file)
{
	if (opener_allowed(req, node, file))
		listing_read(fs_of(req), req, node, size, position, file);
}

/* Answers and returns false where the file may not be opened like that. append and lines are there to be written: who
 * may do that opens them to read, too. */
static bool open_allowed(fuse_req_t req, fuse_ino_t node, int flags)
{
	enum node_kind kind = node_kind(node);
	bool change = (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
	if (change && !node_is_job(node) && (!is_writable(node) || kind == NODE_CLAIM)) {
		reply_error(req, kind == NODE_NONE ? -ESTALE : -EPERM);
		return false;
	}
	return (!(change || (kind != NODE_NONE && node_type(kind)->closed)) || caller_may_change(req, node)) &&
	       ((flags & O_ACCMODE) == O_WRONLY || caller_allowed(req, node));
}

static void on_open(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	if (open_allowed(req, node, file->flags))
		settle_open(fs_of(req), req, node, file);
}

static void on_read(fuse_req_t req, fuse_ino_t node, size_t size, off_t position, struct fuse_file_info *file)
{
	if (opener_allowed(req, node, file))
		file_read(fs_of(req), req, node, size, position, file);
}

/* The node of acl, retention or delivery, if a name in a folder is one of them; else 0. */
static uint64_t draft_named(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const enum node_kind kind = node_find(node_kind(folder), name);
	if (kind == NODE_READER_DELIVERY)
		return node_as(folder, kind);
	return draft_is(kind) ? node_in(node_log(&fs_of(req)->keep, folder), kind, 0) : 0;
}

static void on_create(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, struct fuse_file_info *file)
{
	const uint64_t node = draft_named(req, folder, name);
	(void)mode;
	if (node != 0) {
		if (caller_may_change(req, node))
			draft_create(fs_of(req), req, node, file);
	} else if (node_kind(folder) == NODE_DUE) {
		if (caller_may_change(req, folder))
			due_create(fs_of(req), req, folder, name, file);
	} else if (node_kind(folder) != NODE_RECORDS) {
		reply_error(req, -EPERM);
	} else if (caller_may_change(req, folder)) {
		claim_create(fs_of(req), req, folder, name, file);
	}
}

/* Answers and returns true where the process before this one had the request when it crashed: what it asks for may be done, and
 * must not be done twice. */
static bool may_be_done(fuse_req_t req)
{
	const bool resent = connection_resent(fs_of(req));
	if (resent)
		reply_error(req, -ETIMEDOUT);
	return resent;
}

static void on_mknod(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, dev_t device)
{
	if (!inotify_mknod(req, folder, name))
		refuse_mknod(req, folder, name, mode, device);
}

static void on_unlink(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const uint64_t node = draft_named(req, folder, name);
	if (inotify_unlink(req, folder, name) || may_be_done(req))
		return;
	if (node == 0) {
		refuse_unlink(req, folder, name);
		return;
	}
	if (!caller_may_change(req, node) || draft_delete(fs_of(req), req, node))
		return;
	if (node_kind(node) == NODE_ACL)
		acl_unlink(fs_of(req), req);
	else
		refuse_unlink(req, folder, name);
}

static void change_reader(fuse_req_t req, fuse_ino_t folder, const char *name, bool create)
{
	if (!may_be_done(req) && caller_may_change(req, folder))
		admin_change_reader(fs_of(req), req, folder, name, create);
}

static void on_mkdir(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode)
{
	(void)mode;
	if (inotify_mkdir(req, folder, name))
		return;
	if (node_kind(folder) == NODE_READERS)
		change_reader(req, folder, name, true);
	else if (node_kind(folder) != NODE_ROOT)
		reply_error(req, -EPERM);
	else if (!may_be_done(req))
		admin_create_log(fs_of(req), req, name);
}

static void on_rmdir(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	const bool of_log = node_kind(folder) == NODE_ROOT && node_find(NODE_ROOT, name) == NODE_NONE;
	if (inotify_rmdir(req, folder, name))
		return;
	if (node_kind(folder) == NODE_READERS) {
		change_reader(req, folder, name, false);
		return;
	}
	if (!of_log && node_kind(folder) != NODE_CLUSTER) {
		reply_error(req, -EPERM);
		return;
	}
	if (may_be_done(req))
		return;
	if (of_log)
		admin_remove_log(fs_of(req), req, name);
	else if (caller_may_change(req, folder))
		admin_remove(fs_of(req), req, name);
}

static void on_write(fuse_req_t req, fuse_ino_t node, const char *data, size_t size, off_t position,
                     struct fuse_file_info *file)
{
	const struct write write = {
		.req = req, .node = node, .file = *file, .data = data, .size = size, .position = position};
	if (!is_writable(node) && !node_is_job(node)) {
		reply_error(req, -EPERM);
		return;
	}
	if (may_be_done(req) || !opener_may_change(req, node, file))
		return;
	if (size == 0)
		reply_written(req, 0);
	else if (node_is_job(node))
		job_write(fs_of(req), &write);
	else if (write_is_cut(&write))
		reply_error(req, -EFBIG);
	else if (draft_is(node_kind(node)))
		draft_write(fs_of(req), &write);
	else if (skip_takes(node_kind(node)))
		skip_write(fs_of(req), &write);
	else if (admin_writable(node_kind(node)))
		admin_write(fs_of(req), &write, data, size);
	else
		write_start(fs_of(req), &write);
}

static void on_poll(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file, struct fuse_pollhandle *poll)
{
	if (poll != NULL)
		fuse_pollhandle_destroy(poll);
	write_note_poller(fs_of(req), file);
	if (node_is_follow(node) && handle_of(fs_of(req), file) != NULL)
		follow_poll(fs_of(req), req, file);
	else if (node_is_job(node) && handle_of(fs_of(req), file) != NULL)
		job_poll(fs_of(req), req, file);
	else
		reply_poll(req, POLLIN | POLLRDNORM | POLLOUT | POLLWRNORM); /* all others are always ready */
}

/* Whether lines was open on a log that is gone, and holds no unfinished line: then its close loses nothing. */
static bool is_done_with(fuse_req_t req, fuse_ino_t node, const struct fuse_file_info *file)
{
	struct service_log log;
	const struct handle *handle = handle_of(fs_of(req), file);
	return !handle->kept->dirty && logs_of(fs_of(req), node, &log) != 0;
}

static void on_flush(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	const struct write end = {.req = req, .node = node, .file = *file, .closes = file->flush};
	if (!is_open(req, node, file) || (is_writable(node) && may_be_done(req)))
		return;
	if (draft_is(node_kind(node)))
		draft_end(fs_of(req), req, file, DRAFT_CLOSED);
	else if (node_is_job(node) && end.closes)
		job_flush(fs_of(req), req, file);
	else if (node_kind(node) != NODE_LINES)
		reply_error(req, 0); /* every write has been answered already, and is durable */
	else if (is_done_with(req, node, file) || opener_allowed(req, node, file))
		write_start(fs_of(req), &end);
}

static void on_fsync(fuse_req_t req, fuse_ino_t node, int data_only, struct fuse_file_info *file)
{
	(void)data_only;
	if (!is_open(req, node, file) || (is_writable(node) && may_be_done(req)))
		return;
	if (draft_is(node_kind(node)))
		draft_end(fs_of(req), req, file, DRAFT_SYNCED);
	else
		on_flush(req, node, file);
}

static void on_fsyncdir(fuse_req_t req, fuse_ino_t node, int data_only, struct fuse_file_info *file)
{
	(void)node;
	(void)data_only;
	(void)file;
	reply_error(req, 0);
}

static void on_release(fuse_req_t req, fuse_ino_t node, struct fuse_file_info *file)
{
	struct handle *const handle = handle_is_used_by(node_kind(node)) ? handle_of(fs_of(req), file) : NULL;
	locks_release(fs_of(req), node, file);
	if (node_kind(node) == NODE_STREAM)
		stream_inode_close(fs_of(req), node, file->fh);
	mapped_close(fs_of(req), node);
	if (handle != NULL && draft_is(node_kind(node)))
		draft_end(fs_of(req), req, file, DRAFT_RELEASED);
	else if (handle != NULL && node_kind(node) == NODE_LINES)
		lines_release(fs_of(req), req, node, file);
	else
		reply_error(req, 0);
	if (handle != NULL)
		handle_destroy(handle);
}

static void on_statfs(fuse_req_t req, fuse_ino_t node)
{
	(void)node; /* and whoever asks: it tells nothing */
	reply_statfs(req);
}

static void on_listxattr(fuse_req_t req, fuse_ino_t node, size_t size)
{
	if (!caller_allowed(req, node))
		return;
	if (node_kind(node) == NODE_RECORD)
		records_list_xattr(fs_of(req), req, node, size);
	else if (node_is_job(node))
		job_list_xattr(fs_of(req), req, node, size);
	else
		reply_xattr(req, NULL, 0, size);
}

static void on_setxattr(fuse_req_t req, fuse_ino_t node, const char *name, const char *value, size_t size, int flags)
{
	(void)name, (void)value, (void)size, (void)flags;
	if (!takes_attributes(req, node))
		reply_error(req, -EOPNOTSUPP);
	else if (caller_may_change(req, node))
		reply_error(req, 0);
}

static void on_getxattr(fuse_req_t req, fuse_ino_t node, const char *name, size_t size)
{
	if (node_kind(node) != NODE_RECORD && !node_is_job(node))
		reply_error(req, -ENODATA);
	else if (!caller_allowed(req, node))
		return;
	else if (node_is_job(node))
		job_xattr(fs_of(req), req, node, name, size);
	else
		records_xattr(fs_of(req), req, node, name, size);
}

const struct fuse_lowlevel_ops operations = {
	.init = on_init,
	.lookup = on_lookup,
	.getattr = on_getattr,
	.setattr = on_setattr,
	.readlink = on_readlink,
	.opendir = on_opendir,
	.readdir = on_readdir,
	.fsyncdir = on_fsyncdir,
	.statfs = on_statfs,
	.open = on_open,
	.read = on_read,
	.write = on_write,
	.poll = on_poll,
	.flush = on_flush,
	.fsync = on_fsync,
	.release = on_release,
	.flock = locks_flock,
	.listxattr = on_listxattr,
	.create = on_create,
	.mknod = on_mknod,
	.mkdir = on_mkdir,
	.unlink = on_unlink,
	.rmdir = on_rmdir,
	.symlink = refuse_symlink,
	.rename = refuse_rename,
	.link = refuse_link,
	.setxattr = on_setxattr,
	.getxattr = on_getxattr,
	.removexattr = refuse_removexattr,
	.ioctl = refuse_ioctl,
	.fallocate = refuse_fallocate,
	.copy_file_range = refuse_copy,
};
