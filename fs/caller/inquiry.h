/* inquiry: holds a request back until errands have found out what serving it takes.
 *
 * That is the name of its user, if the access list has names, and the facts of process.h. The request waits as the
 * kernel has sent it, before libfuse sees it, so it has had no effect yet and libfuse keeps its interrupt. Other
 * requests overtake it. If an answer is late, or WAIT_INQUIRIES_SIZE_MAX is reached, the request is served without it. */
#ifndef CLOG_FS_CALLER_INQUIRY_H
#define CLOG_FS_CALLER_INQUIRY_H

#include "fs/private.h"

struct fuse_in_header;

/* Passes a request to raw_serve, now or later. */
void inquiry_serve(struct fs *fs, const struct fuse_buf *request);
/* The open file that a request comes by, or NULL. Only for kinds that have handles. */
const struct handle *inquiry_handle(const struct fs *fs, const struct fuse_in_header *head);
/* Renews the facts of a caller whose request waits for something else. */
void inquiry_renew(struct fs *fs, pid_t caller, uid_t user);

#endif
