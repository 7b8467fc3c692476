/* inquiry: holds a request back until errands have found out what serving it takes.
 *
 * That is the name of its user, if the access list has names, and the facts of process.h. The request waits as the
 * kernel has sent it, before libfuse sees it, so it has had no effect yet and libfuse keeps its interrupt. Other
 * requests overtake it. If an answer is late, the request is served without it. */
#ifndef CLOG_FS_CALLER_INQUIRY_H
#define CLOG_FS_CALLER_INQUIRY_H

#include "fs/private.h"

/* Bytes of waiting requests: for each user. All users have twice that for names, and again for facts. Past that a
 * request is served at once. */
#define INQUIRY_SIZE_MAX (8U << 20)

struct fuse_in_header;

/* Returns true if it has kept a copy of the request, which it gives to connection_serve later. */
bool inquiry_holds(struct fs *fs, const struct fuse_buf *request);
/* The open file that a request comes by, or NULL. Only for kinds that have handles. */
const struct handle *inquiry_handle(const struct fs *fs, const struct fuse_in_header *head);
/* Renews the facts of a caller whose request waits for something else. */
void inquiry_renew(struct fs *fs, pid_t caller, uid_t user);
/* Serves the requests that need wait no longer. */
void inquiry_look(struct fs *fs, uint64_t now_ms);

#endif
