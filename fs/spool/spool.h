/* spool: the folder spool/ of each log, whose calls never wait for the cluster. What a program writes there goes to a
 * plain file in the spool's directory, a *queue*, and from there into the log.
 *
 * 1. Every call is answered from what the spool knows, which it keeps in its directory: logs, rights and names.
 * 2. A file in spool/ is only a name. The files that one user has opened share a queue, which outlives the name until
 *    its lines are sent. So renaming, truncating and removing never touch a line.
 * 3. The kernel writes the queue itself (passthrough) only for O_APPEND, which cannot overwrite lines. Other files
 *    send their writes as requests. No file can map a queue, or write to another user's (views.h).
 * 4. A *look* notes how far each queue has grown, and when, as a *mark*. A line has the time of the mark that completes
 *    it. A log's queues are sent in the order of their marks, except that its users take turns while it has a backlog.
 * 5. A log has one batch at a time. A *round* makes it, and a *save* syncs its lines, and then its description with a
 *    random id, before it is sent. So a retry is the same append, even after a power cut. A batch that was certainly
 *    refused is taken apart again.
 * 6. Bytes are freed, and queues removed, only after the progress that makes them needless is synced. Only a drop that
 *    is in a hurry frees first. A hole is never read as lines (round.h).
 * 7. A queue is *sealed* once nobody can write to it, which ends its last line. If its open files have ended with a
 *    mount, the kernel may still write to it, and only a lease shows when that is over.
 * 8. The loop never touches the directory, except at the start. Threads of the spool's own do, so that a hung disk
 *    holds up nothing but the calls in spool/.
 * 9. Lines are dropped only at a limit of quota.c, and only from the user who has the most. Nothing can slow down a
 *    writer with passthrough, so a drop has its own thread, and waits for no sync.
 * 10. No step goes through all logs or all queues: a change asks for a *visit* of its own log, and shares.c keeps the
 *    sums. Only a save and the end of a batch go through their log's queues, because its state is one file.
 *
 * All mounts of a process share one spool.
 *
 *     folder.c    the operations of spool/             file.c      those of a file in it
 *     names.c     the names, with owners and modes     known.c     the logs and rights
 *     queues.c    opens and closes queues              look.c      finds what was written, and sleeps while nothing is
 *     shares.c    each user's sums and oldest queues   quota.c     chooses the lines that a full spool drops
 *     sending.c   decides on batches, and appends      saving.c    decides on saves
 *     copies.c    chooses a round's queues             sorted.c    the sets that keep all these in order
 *     round.c     a thread makes a batch, or drops     persist.c   a thread saves the progress, and frees space
 *     report.c    metrics, events and status           spool.c     start, stop, and the timer that drives it all
 *     load.c      reads the directory at a start       lane.c      the threads
 *     progress.c  the file that says what was sent     directory.c the directory's files, with directory_queue.c
 *     views.c     the nodes of a name                  redirect.c  `clog spool send`
 *
 * May use: core/ and mount/. */
#ifndef CLOG_FS_SPOOL_SPOOL_H
#define CLOG_FS_SPOOL_SPOOL_H

#include <stdint.h>
#include <sys/queue.h>

#define SPOOL_NAME_MAX 200U     /* bytes of a file's name, which is part of its queue's name in the directory */
#define SPOOL_NAMES_MAX 16384U  /* files in all spool/ folders. Beyond that, a user's oldest closed one goes */
#define SPOOL_QUEUES_MAX 65536U /* closed files with unsent lines. Beyond that, the spool is full */
#define SPOOL_STATUS_SIZE 3072U /* bytes of spool_status, with the NUL */

struct clog_error;
struct fs;
struct fs_options;
struct fuse_req;
struct spool;
struct views;

/* The state of one mount. */
struct spool_mount {
	struct spool *spool;   /* NULL: the mount has no spool/ */
	const char *hindrance; /* why it has no passthrough, as a static sentence; NULL: it has */
	int32_t backing;       /* the backing file for the open that is being answered; 0: none */
	struct views *views;
	LIST_ENTRY(spool_mount) in_spool;
};

/* Opens the process's spool, or shares it, if the options have one. Call it before any handle is loaded. Blocks. */
int spool_attach(struct fs *fs, const struct fs_options *options, struct clog_error *err);
/* The mount is served from now on. */
void spool_begin(struct fs *fs);
/* Call it once the mount's handles are destroyed; the struct fs may be freed afterwards. The last mount stops the
 * spool: unless `leaves`, it first sends lines for about a second. Calls done(arg), now or later; it may be NULL. */
void spool_detach(struct fs *fs, bool leaves, void (*done)(void *arg), void *arg);

/* Each answers a request on the way to spool/ at once, and returns true: the lookup of a log or of its spool/, and
 * getattr of a log. They do so only for a log that exists as far as the spool knows. */
bool spool_lookup(struct fuse_req *req, uint64_t folder, const char *name);
bool spool_attr(struct fuse_req *req, uint64_t node);

/* Gives the name of the file in a spool/ with the lowest number from *number on, and sets *number. NULL at the end. */
const char *spool_next_name(struct fs *fs, uint64_t folder, uint64_t *number);
/* Gives the name and id of the log with the lowest slot from *slot on that only the spool knows, and moves *slot past
 * it. NULL at the end. */
const char *spool_next_log(struct fs *fs, uint32_t *slot, uint32_t *id);

/* Lines of "spool: SENTENCE" about this thread's spool; empty without one. Valid until the next call. */
const char *spool_status(void);

#endif
