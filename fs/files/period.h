/* period: a file since/FROM..UNTIL, which is a fixed slice of a log's stream.
 *
 * A node's id has no room for two positions. So a table has the slices of the latest lookups, and an open file has its
 * own in its handle, where it outlasts a hand-over or a crash. Any other node is stale, which makes the kernel look the
 * name up again. */
#ifndef CLOG_FS_FILES_PERIOD_H
#define CLOG_FS_FILES_PERIOD_H

#include "fs/files/files.h"
#include "fs/mount/keep.h"

#define PERIODS_MAX 1024U /* rows of that table */

struct period {
	uint64_t node; /* 0: the row is unused */
	struct keep_period slice;
};

/* Answers a lookup with the node for this slice. */
void period_entry(struct fs *fs, fuse_req_t req, const struct keep_period *slice);

void period_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void period_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void period_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
                 const struct fuse_file_info *file);

#endif
