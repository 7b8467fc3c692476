/* redirect: the mount's side of `clog spool send` (fs/stranded.h).
 *
 * 1. The folder's batch is settled, and that is saved, before its description changes. So no crash can send the old
 *    batch to the new log unchecked. A crash before the description is saved only leaves the folder stranded.
 * 2. A redirected folder only sends. The log's spool/ has a folder of its own, which programs may be using already. */
#ifndef CLOG_FS_SPOOL_REDIRECT_H
#define CLOG_FS_SPOOL_REDIRECT_H

#include "fs/private.h"

/* The mount's operation ioctl. It refuses all but the calls of fs/stranded.h on status/spool. */
void redirect_ioctl(fuse_req_t req, fuse_ino_t node, unsigned command, void *arg, struct fuse_file_info *file,
                    unsigned flags, const void *data, size_t data_size, size_t answer_size);

#endif
