/* stream_inode: the inode number that a process sees of a log's stream.
 *
 * A trim moves byte 0 of stream. A program that resumes at a saved position must notice that, and all that it compares
 * is the inode number. But `tail -F` and running log shippers compare it too, and would read everything again after
 * each trim although their open file has not moved. So the number depends on where the stream begins (node_log_ino),
 * except that a process which has the stream open goes on seeing the number that it opened.
 *
 * A release does not name its process, so each open file needs a handle of its own. Yet version 0.3.0 must be able to
 * take the mount back, and reads a stream's handle as its opener (access_pack). So the handle stays that, unless the
 * same user has the same node open already. Then the number of the entry replaces the group. */
#ifndef CLOG_FS_FILES_STREAM_INODE_H
#define CLOG_FS_FILES_STREAM_INODE_H

#include "fs/private.h"

/* Takes up what the previous process has kept. Before any request is served. */
void stream_inode_start(struct fs *fs);

/* The st_ino of a stream's node for the caller of a request. */
uint64_t stream_inode(const struct fs *fs, fuse_req_t req, uint64_t node);

/* Notes that the caller opens the node, and returns the handle for the kernel. Nothing is noted of a part or a file in
 * since/, nor past STREAM_OPENS_MAX: then the process sees the number change. */
uint64_t stream_inode_open(struct fs *fs, fuse_req_t req, uint64_t node);
void stream_inode_close(struct fs *fs, uint64_t node, uint64_t handle);
/* Who has opened the file with that handle. Also for other files whose handle is an access_pack. */
struct auth_principal stream_inode_opener(const struct fs *fs, uint64_t node, uint64_t handle);

#endif
