#include "fs/private.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>

static struct period *row_of(struct fs *fs, uint64_t node)
{
	return &fs->periods[node_log_number(&fs->keep, node) % PERIODS_MAX];
}

/* Returns the node's slice, or NULL if the node is stale. */
static const struct keep_period *find(struct fs *fs, uint64_t node)
{
	struct period *const row = row_of(fs, node);
	for (uint32_t i = 0; row->node != node && i < fs->handle_capacity; i++)
		if (fs->handles[i] != NULL && fs->handles[i]->kept->node == node)
			*row = (struct period){node, fs->handles[i]->kept->period};
	return row->node == node ? &row->slice : NULL;
}

static void describe(const struct fs *fs, uint64_t node, const struct keep_period *slice, struct stat *attr)
{
	tree_attr_begin(fs, node, slice->time_ns, attr);
	attr->st_ino = slice->inode;
	attr->st_size = (off_t)slice->size;
	attr->st_blocks = (attr->st_size + 511) / 512;
}

void period_entry(struct fs *fs, fuse_req_t req, const struct keep_period *slice)
{
	uint64_t node = 0;
	struct stat attr;
	for (const struct period *row = fs->periods; node == 0 && row < fs->periods + PERIODS_MAX; row++)
		if (memcmp(&row->slice, slice, sizeof *slice) == 0)
			node = row->node;
	const int rc = node != 0 ? 0
	                         : node_make(&fs->keep, node_log(&fs->keep, slice->stream), NODE_PERIOD,
	                                     tree_number(fs, NODE_PERIOD) & NODE_NUMBER_MAX >> NODE_KIND_BITS, &node);
	if (rc != 0) {
		reply_error(req, rc);
		return;
	}
	*row_of(fs, node) = (struct period){node, *slice};
	describe(fs, node, slice, &attr);
	reply_entry(req, node, &attr);
}

void period_attr(struct fs *fs, fuse_req_t req, uint64_t node)
{
	const struct keep_period *const slice = find(fs, node);
	struct stat attr;
	if (slice == NULL) {
		reply_quietly(req, -ESTALE);
		return;
	}
	describe(fs, node, slice, &attr);
	reply_attr(req, node, &attr);
}

void period_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file)
{
	const struct keep_period *const slice = find(fs, node);
	if (slice == NULL) {
		reply_quietly(req, -ESTALE);
		return;
	}
	/* An older version keeps the mount with this kind of handle, and refuses the file's reads. */
	struct handle *const handle = handle_create(req, &handle_newer_text, node, access_caller(req));
	if (handle == NULL)
		return;
	handle->kept->period = *slice;
	file->direct_io = 1; /* the kernel's cache would serve trimmed bytes */
	file->noflush = 1;
	handle_open(req, file, handle);
}

void period_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                 const struct fuse_file_info *file)
{
	const struct keep_period *const slice = &((const struct handle *)handle_of(fs, file))->kept->period;
	const uint64_t left = slice->size - MIN(slice->size, (uint64_t)position);
	(void)node;
	stream_read(fs, req, slice->stream, MIN(size, left), position, file);
}
