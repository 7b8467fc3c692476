/* readers: the folder readers/ of a log, with a folder for each named reader. */
#ifndef CLOG_FS_FILES_READERS_H
#define CLOG_FS_FILES_READERS_H

#include "fs/private.h"

/* Answers a lookup or a mkdir with a reader's folder. */
void readers_reply_entry(fuse_req_t req, uint32_t log, uint32_t reader);

/* These ask the leader first, since another member may just have changed the readers. Without an answer they use the
 * local state. readers_open then calls then(), and does so at once for a node outside readers/. */
void readers_lookup(struct fs *fs, fuse_req_t req, uint64_t folder, const char *name);
typedef void (*readers_open_cb)(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void readers_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file, readers_open_cb then);

/* Warns in status/errors if an open `pending` or `follow`, which is giving out records, may give out waiting jobs. */
void readers_warn_if_early(const struct handle *handle, const struct service_hold *hold);
/* For an open of `take` or `pending`: explains in the user's status/errors if that file skips kept records. */
void readers_warn_of_kept(struct fs *fs, uint64_t node, uid_t user);

/* Opens holders, failing, waiting or a log's locks, which only the leader knows: -EHOSTUNREACH without one. */
void holders_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
/* Handles a write of offsets to a reader's `skip` or `wake`, and answers it once those records are skipped or woken. */
void skip_write(struct fs *fs, const struct write *write);

#endif
