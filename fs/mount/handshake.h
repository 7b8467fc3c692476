/* handshake: the kernel's first request and its answer, which hold for the life of a mount. Both are kept, so that the
 * next process can tell whether it would have answered alike. */
#ifndef CLOG_FS_MOUNT_HANDSHAKE_H
#define CLOG_FS_MOUNT_HANDSHAKE_H

#include "fs/private.h"

/* Reads the first request of a new mount, and answers it. Errors have a sentence. Blocks. */
int handshake_begin(struct fs *fs, struct clog_error *err);
/* Gives the kept request to libfuse. -EPROTO if the kept answer differs from this program's, as with fewer pages. */
int handshake_repeat(struct fs *fs);
/* The minor version of the kernel's protocol. */
uint32_t handshake_minor(const struct fs *fs);
/* A program uses flock(2). 0.4.0 would forget its lock and fail every further call, so from now on the kept answer
 * differs from that version's, which then makes a new mount. */
void handshake_note_flock(struct fs *fs);

#endif
