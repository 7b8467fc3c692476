/* answers: collects the answers to writes during a turn of the loop, and sends them with one io_uring call. If the
 * kernel lacks io_uring, forbids it or fails, each answer is a write(2). A hand-over saves none of this. */
#ifndef CLOG_FS_MOUNT_ANSWERS_H
#define CLOG_FS_MOUNT_ANSWERS_H

#include "fs/private.h"

/* Sets up fs->batch, or leaves it NULL if io_uring is not available. */
void answers_open(struct fs *fs);
/* Frees fs->batch. No answer may still be queued. */
void answers_close(struct fs *fs);
/* Queues the answer to a write; a stop waits until it is sent. Returns false if the caller must send it itself. */
bool answers_add(struct fs *fs, const struct iovec *pieces, int count);

#endif
