/* stream_inode: the inode number that a process sees of a log's stream.
 *
 * A trim moves byte 0 of stream. A program that resumes at a saved position must notice that, and all that it compares
 * is the inode number. But `tail -F` and running log shippers compare it too, and would read everything again after
 * each trim although their open file has not moved. So the number depends on where the stream begins (node_log_ino),
 * except that a process which follows an open stream goes on seeing the number that it opened.
 *
 * A server that caches open files must not be taken for a follower: it would go on serving the old file. After the trim
 * it may ask nothing but stat(2) by path, since sendfile(2) reads the kernel's cache. So the use of the file up to
 * then decides (enum stream_use).
 *
 * A release does not name its process, so each open file needs a handle of its own. Yet version 0.3.0 must be able to
 * take the mount back, and reads a stream's handle as its opener (access_pack). So the handle stays that, unless the
 * same user has the same node open already. Then the number of the entry replaces the group.
 *
 * The guess can be wrong. nginx with open_file_cache but without sendfile can look like a follower. It may then
 * break off one response after a trim, or serve one range from the old byte 0. */
#ifndef CLOG_FS_FILES_STREAM_INODE_H
#define CLOG_FS_FILES_STREAM_INODE_H

#include "fs/private.h"

/* What the reads of an open stream suggest about its program. A hand-over saves these numbers. */
enum stream_use {
	/* Read sequentially, if at all, and never just up to the reported size: it may be a follower that has not
	 * caught up. Also a file that 0.4.0 has opened. The process keeps seeing the same inode number. */
	STREAM_READING,
	/* Probably cached by a server: it was not read sequentially, or is unread and has O_NONBLOCK, with which
	 * servers open any file that a client names, perhaps only to learn its size. */
	STREAM_HELD,
	/* The process waits for more: it has read past the end, or repeated fstat(2). Its inode number stays. */
	STREAM_FOLLOWED,
	/* The process has seen a newer inode number, or has read trimmed bytes. This state is final. */
	STREAM_REPLACED,
};

/* Restores the open streams that the previous process has tracked. Call it before any request is served. */
void stream_inode_start(struct fs *fs);
/* Forgets the open streams in this process. The state for the next process keeps them. */
void stream_inode_finish(struct fs *fs);

/* Returns the inode number (st_ino) that the request's caller should see for a stream's node. */
uint64_t stream_inode(const struct fs *fs, fuse_req_t req, uint64_t node);

/* Sets attr->st_ino for the answer to a lookup or, if `lookup` is false, a getattr. Also records the request. */
void stream_inode_show(struct fs *fs, fuse_req_t req, uint64_t node, bool lookup, struct stat *attr);
/* Notes a read of size bytes from a position in the file. Does nothing for a part or a file in since/. */
void stream_inode_read(struct fs *fs, const struct service_log *log, uint64_t node, uint64_t position, size_t size,
                       const struct fuse_file_info *file);

/* Tracks an open of the node, and returns the file handle for the kernel. Parts, files in since/ and opens beyond
 * the user's share are not tracked: their process sees the inode number change at a trim. */
uint64_t stream_inode_open(struct fs *fs, fuse_req_t req, uint64_t node, int flags);
void stream_inode_close(struct fs *fs, uint64_t node, uint64_t handle);
/* Returns the user who opened the file with that handle. Also works for other files whose handle is an access_pack. */
struct auth_principal stream_inode_opener(const struct fs *fs, uint64_t node, uint64_t handle);

#endif
