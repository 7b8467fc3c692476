/* inquiry: holds a request back until helper processes have looked up the facts that serving it needs.
 *
 * These are its user's name, if the access list has names, and facts from /proc (process.h). The request waits before
 * libfuse sees it, so it has had no effect yet and libfuse keeps its interrupt. Other requests overtake it. If an
 * answer is late, or WAIT_INQUIRIES_SIZE_MAX is reached, the request is served without it. */
#ifndef CLOG_FS_CALLER_INQUIRY_H
#define CLOG_FS_CALLER_INQUIRY_H

#include "fs/private.h"

struct fuse_in_header;

/* Passes a request to libfuse (raw_serve): at once, or after its user's name and its caller have been looked up. */
void inquiry_serve(struct fs *fs, const struct fuse_buf *request);
/* Returns the open file that a raw request refers to, or NULL. Only for kinds of files that use a struct handle. */
const struct handle *inquiry_handle(const struct fs *fs, const struct fuse_in_header *head);
/* Starts a new probe of a caller in /proc, while that caller's request is waiting for something else. */
void inquiry_renew(struct fs *fs, pid_t caller, uid_t user);
/* Whether the user's requests may hold `size` more bytes of POOLS_NAME_BYTES or POOLS_FACT_BYTES while they wait. */
bool inquiry_has_room(struct fs *fs, enum pools_kind pool, uid_t user, size_t size);

#endif
