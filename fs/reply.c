#include "fs/private.h"

#include "fs/file.h"

#include <errno.h>
#include <limits.h>

int reply_errno(int error)
{
	switch (error) {
	case -ESHUTDOWN: /* it was never proposed: refused */
		return EHOSTUNREACH;
	case -EBADMSG:
		return EIO;
	case -ENOPROTOOPT:
		return EOPNOTSUPP;
	case -ETOOMANYREFS: /* not EAGAIN, after which some programs wait for a wakeup */
		return ENOBUFS;
	default:
		return -error;
	}
}

void reply_quietly(fuse_req_t req, int error)
{
	if (req != NULL)
		fuse_reply_err(req, reply_errno(error));
}

void reply_refusal(fuse_req_t req, int error, const char *cause)
{
	if (req != NULL && error != 0)
		explain_answer(req, error, cause);
	reply_quietly(req, error);
}

void reply_refusal_of(fuse_req_t req, const char *name, int error, const char *cause)
{
	if (req != NULL && error != 0) {
		struct current *const current = &((struct fs *)fuse_req_userdata(req))->current;
		current->name = name;
		current->has_advice = true;
	}
	reply_refusal(req, error, cause);
}

void reply_error(fuse_req_t req, int error)
{
	reply_refusal(req, error, NULL);
}

void reply_entry(fuse_req_t req, uint64_t node, const struct stat *attr)
{
	const struct node_type *type = node_type(node_kind(node));
	struct fuse_entry_param entry = {
		.ino = node, .attr = *attr, .entry_timeout = node_entry_s(node), .attr_timeout = type->attr_s};
	struct fs *fs = fuse_req_userdata(req);
	if (fs->before_entry != NULL)
		fs->before_entry(req, &entry);
	if (fuse_reply_entry(req, &entry) == 0 && node_ops(fs, node)->looked_up != NULL)
		node_ops(fs, node)->looked_up(fs, node);
}

void reply_attr(fuse_req_t req, uint64_t node, const struct stat *attr)
{
	reply_attr_for(req, node, attr, node_type(node_kind(node))->attr_s);
}

void reply_attr_for(fuse_req_t req, uint64_t node, const struct stat *attr, uint32_t attr_s)
{
	struct fuse_entry_param entry = {.ino = node, .attr = *attr, .attr_timeout = attr_s};
	const struct fs *fs = fuse_req_userdata(req);
	if (fs->before_entry != NULL)
		fs->before_entry(req, &entry);
	fuse_reply_attr(req, &entry.attr, entry.attr_timeout);
}

void reply_piece(fuse_req_t req, const void *data, size_t data_size, size_t size, off_t offset)
{
	if (offset < 0 || (uint64_t)offset >= data_size) {
		reply_data(req, NULL, 0);
		return;
	}
	size_t left = data_size - (size_t)offset;
	reply_data(req, (const char *)data + offset, left < size ? left : size);
}

bool reply_data(fuse_req_t req, const void *data, size_t size)
{
	return req != NULL && fuse_reply_buf(req, data, size) == 0;
}

void reply_poll(fuse_req_t req, unsigned events)
{
	fuse_reply_poll(req, events);
}

void reply_written(fuse_req_t req, size_t size)
{
	if (req == NULL)
		return;
	struct fs *fs = fuse_req_userdata(req);
	fs->answers_write = true;
	fuse_reply_write(req, size);
	fs->answers_write = false;
}

void reply_written_now(fuse_req_t req, size_t size)
{
	if (req != NULL)
		fuse_reply_write(req, size);
}

void reply_done(fuse_req_t req, size_t size, int status)
{
	if (status == 0 && size > 0)
		reply_written(req, size);
	else
		reply_error(req, status);
}

void reply_link(fuse_req_t req, const char *target)
{
	fuse_reply_readlink(req, target);
}

bool reply_open(fuse_req_t req, const struct fuse_file_info *file)
{
	return req != NULL && fuse_reply_open(req, file) == 0;
}

bool reply_created(fuse_req_t req, uint64_t node, const struct stat *attr, const struct fuse_file_info *file)
{
	const struct node_type *type = node_type(node_kind(node));
	const struct fuse_entry_param entry = {
		.ino = node, .attr = *attr, .entry_timeout = node_entry_s(node), .attr_timeout = type->attr_s};
	return fuse_reply_create(req, &entry, file) == 0;
}

void reply_ioctl(fuse_req_t req, const void *data, size_t size)
{
	fuse_reply_ioctl(req, 0, data, size);
}

void reply_statfs(fuse_req_t req)
{
	/* No blocks, as /proc has none: df leaves it out, and no program takes the log's room for the disk's. */
	const struct statvfs statfs = {.f_bsize = 4096, .f_frsize = 4096, .f_namemax = NAME_MAX};
	fuse_reply_statfs(req, &statfs);
}

void reply_xattr(fuse_req_t req, const char *text, size_t text_size, size_t size)
{
	if (size == 0)
		fuse_reply_xattr(req, text_size);
	else if (text_size > size)
		reply_error(req, -ERANGE);
	else
		reply_data(req, text, text_size);
}
