/* connection: the kernel's end of a mount: made by mounting, or taken over from the process that served it before. */
#ifndef CLOG_FS_MOUNT_CONNECTION_H
#define CLOG_FS_MOUNT_CONNECTION_H

#include "fs/private.h"

/* Prepares the folder, mounts there and answers the kernel's first request. Errors and sentences as fs_mount's; then
 * nothing is left of the attempt. Blocks. */
int connection_make(struct fs *fs, const struct fs_options *options, struct clog_error *err);
/* Goes on with options->left, and with all that was open in it. An error where this program cannot, such as -EPROTO:
 * the descriptors are the caller's then. */
int connection_take(struct fs *fs, const struct fs_options *options);
/* Answers the requests that waited in the process before this one. Once, when the service can be asked. */
void connection_resume(struct fs *fs);
/* Adds what the next process needs, and gives the descriptors for it. Nothing is under way any more but requests
 * that wait without a limit. An error: something is missing, and the next process will take it for a crash. */
int connection_save(struct fs *fs, struct fs_left *left);
/* Takes the mount off and ends the session. */
void connection_end(struct fs *fs);

#endif
