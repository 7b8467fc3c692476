/* job: a reader's take and pending. A `struct job` is one open take or pending file. It shows one record (take) or all
 * unhandled ones (pending) as a regular file, and writing `ok` to it acknowledges them.
 *
 * A request for attributes does not say which open file it is for, so each open file needs a node of its own. take and
 * pending are links that name a free one, such as .take.0003; its number has a slot above the reader's id. Unlike a new
 * node from each lookup, these stay in the kernel's cache, and workers do not queue up at the folder. Opening the node
 * again, as /dev/stdin does, shares the same records.
 *
 *     job_link.c     which node an open gets
 *     job.c          a job's life and its openings
 *     job_wait.c     reads, writes and stats, which may wait
 *     job_words.c    what a write means
 *     job_size.c     the file size that the kernel assumes after a write
 *     job_doubt.c    the runs whose input a write may have corrupted
 *     job_callers.c  what the worker's processes are doing
 *     job_take.c     the source of take: one record of a work queue
 *     job_pending.c  the source of pending: all unhandled records, under a hold
 *
 * May use: caller/, core/, files/readers.c and files/xattr.c.
 *
 * A failed handler's children do not keep its record. The attempt fails once the handler has exited with an error
 * and left processes behind, the opener has closed the file and has exited or opened take again, and none of those
 * left behind was the last to read or write. The mount watches for this if a shell opens take, or a program that has
 * let another process read an earlier one.
 *
 * stat(2) of another process's open take must not wait. Where /proc hides the caller's open files, the opener and
 * its descendants wait; lsof and the like, ls, find, stat, du, and root at another user's file do not; any other
 * caller waits, since it may have got the file through a socket. */
#ifndef CLOG_FS_JOBS_JOB_H
#define CLOG_FS_JOBS_JOB_H

#include "fs/private.h"

#define JOB_SLOTS_MAX 16384U /* open take and pending files in one mount, without the reserve (pools.h) */
#define JOB_NAME_SIZE sizeof ".pending.0000"

/* Gives the target of the link take or pending: a free node with `offer`, else only the right length. -ENFILE,
 * -ENOMEM. */
int job_link(struct fs *fs, uint64_t link, bool offer, char name[static JOB_NAME_SIZE]);
/* Looks up a name such as .take.0003, and gives a free node instead if that is in use. -ENOENT, -ENFILE, -ENOMEM. */
int job_find(struct fs *fs, uint64_t folder, const char *name, uint64_t *node);

/* Whether the node is already open, so that a further open would share its records. */
bool job_is_open(const struct fs *fs, uint64_t node);
void job_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void job_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
              const struct fuse_file_info *file);
void job_write(struct fs *fs, const struct write *write);
/* Setting the file's mtime means `working`. Unlike a write, it changes neither the position nor the kernel's size. */
void job_touch(struct fs *fs, fuse_req_t req, uint64_t node, const struct stat *attr, int set,
               const struct fuse_file_info *file);
void job_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
void job_flush(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* These wait for the file's records, as a read does, unless the caller only inspects another process's file. */
void job_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void job_file_attr(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *file);
void job_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
void job_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);

/* Whether the caller must be probed in /proc before job_flush (job_close_asks), or before a stat or xattr request
 * (job_look_asks, which also fills in the question). */
bool job_close_asks(const struct fs *fs, uint64_t node, pid_t caller);
bool job_look_asks(const struct fs *fs, uint64_t node, struct probe_question *question);

/* Resumes the take and pending files that were open in the previous process. Call it before serving requests. */
void job_resume(struct fs *fs);
/* Wakes the programs that poll(2) for a record, once the mount has begun to stop. */
void job_drain(struct fs *fs);

#endif
