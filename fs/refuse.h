/* refuse: operations that answer all that ask for them with an error. They are for the table in operations.c alone. */
#ifndef CLOG_FS_REFUSE_H
#define CLOG_FS_REFUSE_H

#include "fs/private.h"

/* What a log forbids. */
void refuse_mknod(fuse_req_t req, fuse_ino_t folder, const char *name, mode_t mode, dev_t device);
void refuse_symlink(fuse_req_t req, const char *target, fuse_ino_t folder, const char *name);
void refuse_link(fuse_req_t req, fuse_ino_t node, fuse_ino_t folder, const char *name);
void refuse_removexattr(fuse_req_t req, fuse_ino_t node, const char *name);
void refuse_fallocate(fuse_req_t req, fuse_ino_t node, int mode, off_t position, off_t size,
                      struct fuse_file_info *file);
void refuse_copy(fuse_req_t req, fuse_ino_t from, off_t from_position, struct fuse_file_info *from_file, fuse_ino_t to,
                 off_t to_position, struct fuse_file_info *to_file, size_t size, int flags);

#endif
