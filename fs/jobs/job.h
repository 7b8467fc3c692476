/* job: a reader's take and pending. A job is what one opening of them has: some records, shown as a regular file, which
 * are acknowledged when `ok` is written to it.
 *
 * The kernel does not say by which open file it asks for attributes, so each job needs a node of its own. take and
 * pending are links that name a free one, such as .take.0003; its number has a slot above the reader's id. Unlike a new
 * node from each lookup, these stay in the kernel's cache, and workers do not queue up at the folder. Opening the node
 * again, as /dev/stdin does, joins its job.
 *
 *     job_link.c     which node an opening gets
 *     job.c          a job's life and its openings
 *     job_wait.c     the requests that wait for a job
 *     job_words.c    what a write means
 *     job_size.c     the size that the kernel goes by after a write
 *     job_callers.c  what the processes around a job are doing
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

#define JOB_NAME_SIZE sizeof ".pending.0000"

/* Gives the target of a link. With `offer` it names a free node; without, it only has the right length. -ENFILE,
 * -ENOMEM. */
int job_link(struct fs *fs, uint64_t link, bool offer, char name[static JOB_NAME_SIZE]);
/* Gives the node of such a name in a reader's folder: another free one if that is in use. -ENOENT, and as job_link. */
int job_find(struct fs *fs, uint64_t folder, const char *name, uint64_t *node);

/* Whether opening the node joins a job. */
bool job_is_open(const struct fs *fs, uint64_t node);
void job_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *file);
void job_read(struct fs *fs, fuse_req_t req, uint64_t node, size_t size, off_t position,
              const struct fuse_file_info *file);
void job_write(struct fs *fs, const struct write *write);
void job_poll(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* A process has closed one of its descriptors. */
void job_flush(struct fs *fs, fuse_req_t req, const struct fuse_file_info *file);
/* These wait for the job's records, as a read does, unless the caller only looks at another process's file. */
void job_attr(struct fs *fs, fuse_req_t req, uint64_t node);
void job_xattr(struct fs *fs, fuse_req_t req, uint64_t node, const char *name, size_t size);
void job_list_xattr(struct fs *fs, fuse_req_t req, uint64_t node, size_t size);

/* For inquiry.c: whether job_flush, or one of the last three needs a probe of its caller. job_look_asks
 * completes the question. */
bool job_close_asks(const struct fs *fs, uint64_t node, pid_t caller);
bool job_look_asks(const struct fs *fs, uint64_t node, struct probe_question *question);

/* Goes on with the jobs of the process before this one. Before any request is served. */
void job_resume(struct fs *fs);
/* Once the mount drains: wakes the programs that poll for a record. */
void job_drain(struct fs *fs);

#endif
