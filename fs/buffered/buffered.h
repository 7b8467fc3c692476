/* buffered: the file whose write(2) returns at once. Each line is a record; fsync, O_SYNC and a writer's close wait.
 *
 * 1. An open file has one queue of lines, and at most one batch of them with the service, without a deadline. So the
 *    mount's session gives order and prevents duplicates, through any election.
 * 2. A write is answered before any of its lines is sent. A write that finds the window or the pool full has no effect,
 *    and waits in defer.c.
 * 3. A refused batch stays in the queue and is tried again, unless the refusal is final. Meanwhile writes to that log
 *    fail with the cause, and those who wait for the lines learn that the outcome is unknown.
 * 4. A batch whose outcome is unknown is never sent again. That and a final refusal are a *loss*: an event reports it,
 *    and no fsync or close of the open file succeeds afterwards, also in the next process.
 * 5. Queued lines keep their handle beyond the last close, and a stop waits for them. A hand-over passes on no lines,
 *    only the piece: fs_drain empties the queues first.
 * 6. Version 0.6.0 takes the node (node.h), the handle and its saved bytes for those of `lines`.
 * 7. Processes that share an open file count as one writer. If the mount outlives a crash, their writes go on.
 * 8. The kernel reports the last close only after it has returned. So that close ends an unfinished line, but cannot
 *    confirm it. A line that is too long for a record is split between UTF-8 characters.
 * 9. An fsync also waits for the finished lines of the log's other open files on this mount, and fails with theirs. It
 *    leaves their unfinished lines alone, and does not report what they have lost before it.
 *
 *     line_queue.c  cuts bytes into lines, and queues them
 *     sender.c      sends a queue's batches, and answers the writes and closes that wait for them
 *     syncs.c       answers the fsyncs
 *     closers.c     remembers which processes have written, since only their close waits
 *     requests.c    the file's operations, and its state in a hand-over
 *     trial.c       asks at an open whether a client may append, which only its servers know
 *     backlog.c     all open files with queued lines: their metrics, and whether they put a hand-over off
 *
 * May use: caller/, core/ and files/. */
#ifndef CLOG_FS_BUFFERED_BUFFERED_H
#define CLOG_FS_BUFFERED_BUFFERED_H

#include "base/buffer/buffer.h"
#include "base/observe/limit.h"
#include "fs/core/wait.h"
#include "fs/files/files.h"
#include "service/append.h"

#define BUFFERED_WINDOW_SIZE (16U << 20) /* bytes of an open file's queued lines, at which its writes wait */
#define BUFFERED_POOL_SIZE (48U << 20)   /* the same for all open files of a mount */
#define BUFFERED_STUCK_MS 2000U          /* without an acknowledgement, after which a queue puts a hand-over off */
#define BUFFERED_NOTICE_SIZE 160U        /* bytes of the line for `clog status`, with the NUL */

struct clog_error;
struct fs;
struct write;

/* The state of one mount. */
struct buffered_mount {
	struct service_patience patience; /* of all batches: none, until the mount ends */
	struct buffer sizes;              /* of the lines of the batch that is being given to the service */
	uint32_t queued_count;            /* open files that have lines */
	uint32_t refused_count;           /* those of them whose last batch was refused */
	struct timer report;              /* updates the metrics while there are any */
	struct timer room;                /* retries the writes that wait, once for all batches that have ended */
	struct wait_queue syncs;          /* the fsyncs that wait */
	struct timer review;              /* answers those, likewise once for all batches */
	struct observe_limit told;        /* of events about the further losses of open files */
};

/* Call before any handle is loaded; when the mount is served; and when it has ended. */
void buffered_init(struct fs *fs);
void buffered_resume(struct fs *fs);
void buffered_finish(struct fs *fs);

/* The operations of the file (fs/file.h). As with a local file, O_NONBLOCK makes no difference. */
void buffered_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info);
void buffered_write(struct fs *fs, const struct write *write);
void buffered_end(struct fs *fs, fuse_req_t req, const struct fuse_file_info *info, enum draft_end end);
void buffered_release(struct fs *fs, fuse_req_t req, uint64_t node, const struct fuse_file_info *info);
/* Answers a rename of the file to an unused name in its folder, which has no effect. The caller has checked that the
 * user may append. */
void buffered_rename(struct fs *fs, fuse_req_t req, uint64_t folder, const char *to);

/* As write_try. */
int buffered_try(struct fs *fs, const struct write *write);
/* When a request that began to wait at since_ms must end. Usually SERVICE_NEVER. */
uint64_t buffered_deadline(const struct fs *fs, uint64_t since_ms);

/* Ends all unfinished lines, because the mount is about to be taken off. */
void buffered_end_all(struct fs *fs);
/* Returns -EBUSY with a sentence if some queue is refused or stuck, so that draining it now would fail. Else 0. */
int buffered_obstacle(const struct fs *fs, struct clog_error *err);
/* A line for fs_caveats about the lines that have waited for a while in this thread's mounts; or an empty text. */
const char *buffered_notice(void);

#endif
