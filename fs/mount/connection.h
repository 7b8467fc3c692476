/* connection: the mount's connection to the kernel, made by mounting or taken over from the previous process. */
#ifndef CLOG_FS_MOUNT_CONNECTION_H
#define CLOG_FS_MOUNT_CONNECTION_H

#include "fs/private.h"

/* Prepares the folder, mounts there and answers FUSE_INIT. Blocks. Fails with the errors and messages of fs_mount, and
 * then undoes everything. */
int connection_make(struct fs *fs, const struct fs_options *options, struct clog_error *err);
/* Takes over the mount in options->left, with all its open files. Fails, as with -EPROTO, if this version cannot
 * continue it; the caller then still owns the descriptors. */
int connection_take(struct fs *fs, const struct fs_options *options);
/* Serves the requests that were waiting in the previous process. Call it once, when the service is ready. */
void connection_resume(struct fs *fs);
/* Saves the state for the next process, and fills *left with the descriptors to pass on. Only open-ended waits may
 * remain. After an error the state is incomplete, and the next process treats that as a crash. */
int connection_save(struct fs *fs, struct fs_left *left);
/* Unmounts, and destroys the FUSE session. */
void connection_end(struct fs *fs);

#endif
