/* refuse: what a log forbids, and what is not there. */
#include "fs/refuse.h"

#include "fs/files/acl.h"

#include <errno.h>
#include <string.h>

/* ---- What a log forbids ---- */

static void refuse_now(struct fs *fs, const struct write *call, int status)
{
	(void)fs, (void)status;
	reply_error(call->req, -EPERM);
}

/* Refuses to make a name. Its caller may have removed the access list to make room for it. */
static void refuse_name(fuse_req_t req, fuse_ino_t folder, const char *name)
{
	((struct fs *)fuse_req_userdata(req))->current.name = name;
	explain_making(req, folder, name);
	const bool is_list = node_kind(folder) == NODE_ROOT && strcmp(name, AUTH_ACL_KEY) == 0;
	if (!is_list || !acl_restore_before(fuse_req_userdata(req), &(struct write){.req = req}, refuse_now))
		reply_error(req, -EPERM);
}

void refuse_mknod(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, dev_t device)
{
	(void)mode, (void)device;
	refuse_name(req, folder, name);
}

void refuse_symlink(fuse_req_t req, const char *target, fuse_ino_t folder, const char *name)
{
	(void)target;
	refuse_name(req, folder, name);
}

void refuse_link(fuse_req_t req, fuse_ino_t node, fuse_ino_t folder, const char *name)
{
	(void)node;
	refuse_name(req, folder, name);
}

/* ---- What is not there ---- */

void refuse_removexattr(fuse_req_t req, fuse_ino_t node, const char *name)
{
	(void)node, (void)name;
	reply_quietly(req, -ENODATA);
}

/* At EOPNOTSUPP the C library writes a zero into each block by itself, and cp writes its holes out. That suits the draft
 * of a key. Anywhere else each write would be a record. */
void refuse_fallocate(fuse_req_t req, fuse_ino_t node, int mode, off_t position, off_t size,
                      struct fuse_file_info *file)
{
	(void)mode, (void)position, (void)size, (void)file;
	reply_error(req, node_kind(node) == NODE_KEY ? -EOPNOTSUPP : -EPERM);
}

/* From a file of the mount to another. Not EXDEV nor EOPNOTSUPP: at these the kernel copies by itself, in pieces of 64
 * KiB, each of which would be a record. At EINVAL programs go on with read and write, in pieces of st_blksize. */
void refuse_copy(fuse_req_t req, fuse_ino_t from, off_t from_position, struct fuse_file_info *from_file, fuse_ino_t to,
                 off_t to_position, struct fuse_file_info *to_file, size_t size, int flags)
{
	(void)from, (void)from_position, (void)from_file, (void)to, (void)to_position, (void)to_file, (void)size;
	(void)flags;
	reply_error(req, -EINVAL);
}
