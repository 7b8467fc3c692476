/* handshake: the kernel's FUSE_INIT request and our answer, which apply for the life of a mount. Both are saved, so
 * that the next process can check that it would have given the same answer. */
#ifndef CLOG_FS_MOUNT_HANDSHAKE_H
#define CLOG_FS_MOUNT_HANDSHAKE_H

#include "fs/private.h"

/* Reads the FUSE_INIT request of a new mount, and answers it. Blocks. A failure also fills in *err. */
int handshake_begin(struct fs *fs, struct clog_error *err);
/* After a hand-over, replays the saved FUSE_INIT to libfuse. -EPROTO if its answer differs from the saved one. */
int handshake_repeat(struct fs *fs);
/* Whether the kernel can write to a backing file by itself. */
bool handshake_offers_passthrough(const struct fs *fs);
/* The minor version of the kernel's protocol. */
uint32_t handshake_minor(const struct fs *fs);
/* Notes that a program uses flock(2). clogd 0.4.0 would forget its lock and fail every further call, so this changes
 * the saved answer to FUSE_INIT: that version then mounts anew instead of taking over. */
void handshake_note_flock(struct fs *fs);

#endif
