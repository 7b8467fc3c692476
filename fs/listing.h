/* listing: what is in a folder. */
#ifndef CLOG_FS_LISTING_H
#define CLOG_FS_LISTING_H

#include "fs/private.h"

void listing_read(struct fs *fs, fuse_req_t req, uint64_t folder, size_t size, off_t position,
                  const struct fuse_file_info *file);
/* For file_ops.list. */
void listing_add_top(struct listing *listing, uint64_t number);
void listing_add_records(struct listing *listing, uint64_t number);
void listing_add_parts(struct listing *listing, uint64_t number);
void listing_add_readers(struct listing *listing, uint64_t number);
void listing_add_members(struct listing *listing, uint64_t number);
void listing_add_spool(struct listing *listing, uint64_t number);

#endif
