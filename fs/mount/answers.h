/* answers: those to writes, gathered over a turn of the loop and sent by one system call of io_uring. Where the kernel
 * has no io_uring, forbids it or fails at it, each answer is a write(2). Nothing of this outlives the process. */
#ifndef CLOG_FS_MOUNT_ANSWERS_H
#define CLOG_FS_MOUNT_ANSWERS_H

#include "fs/private.h"

/* Sets fs->batch, or leaves it NULL where there is no ring. */
void answers_open(struct fs *fs);
/* When nothing waits any more. */
void answers_close(struct fs *fs);
/* Takes an answer to a write, which counts as waiting until it is sent. False: the caller sends it. */
bool answers_add(struct fs *fs, const struct iovec *pieces, int count);

#endif
