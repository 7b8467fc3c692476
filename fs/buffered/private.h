/* private: what the files of fs/buffered/ share. buffered.h has the rules. */
#ifndef CLOG_FS_BUFFERED_PRIVATE_H
#define CLOG_FS_BUFFERED_PRIVATE_H

#include "fs/buffered/line_queue.h"
#include "fs/private.h"

#define CLOSERS_MAX 1024U /* writers of one open file that are told apart; beyond that every close waits */

/* The processes that have unacknowledged bytes in an open file. All zeros is none. */
struct closers {
	struct buffer list;
	uint64_t unknown_end; /* the position after the last write whose process is not in the list */
};

/* An open `buffered`. */
struct buffered {
	struct handle handle;
	struct line_queue queue;
	struct closers closers;
	struct pools_charge piece_charge;
	bool repeats_writes; /* a write that the kernel resends after a crash has had no effect (rule 2) */
	bool skips_rest;     /* the beginning of the line at hand is lost, so its rest is dropped, too */
	struct timer late;   /* limits the late change that the last close has begun for a piece */

	/* While the queue has lines. */
	bool is_queued;
	TAILQ_ENTRY(buffered) in_backlog;
	struct wait hold; /* delays a stop, and times the next batch */
	struct pools_charge charge;
	struct wait_queue waiters;
	struct line_batch batch; /* that the service has; its count is 0 if there is none */
	uint64_t next_ms;        /* when to send the next batch at the latest; 0: not planned yet */
	uint64_t moved_ms;       /* when the queue got its first line, or the last acknowledgement */
	uint64_t synced_ms;      /* an fsync waits for the lines up to that time */
	int refusal;             /* of the last batch, which is kept (rule 3); else 0 */
};
TAILQ_HEAD(backlog, buffered);

/* What a request waits for. */
struct awaited {
	uint64_t position; /* all lines before it must be acknowledged */
	size_t size;       /* of a write; 0 for a close */
	bool closes;
	uint64_t closer; /* the lock owner of a close */
};

/* ---- sender.c ---- */

/* Call after each change of the queue or the piece, before answering: updates the pool and the hand-over state. */
void sender_note(struct buffered *file);
/* Call after that: sets the time for the next batch. */
void sender_plan(struct buffered *file);
/* Answers the request once the lines are acknowledged, or that has failed. Includes sender_plan. */
void sender_await(struct buffered *file, fuse_req_t req, const struct awaited *awaited);
/* Sends a batch now, unless one is under way. If that ends the queue, it frees a file that nobody else uses. */
void sender_hurry(struct buffered *file);
/* Retries the writes that wait at the next tick. The ceiling may get room without any batch ending. */
void sender_offer_room(struct fs *fs);
/* Marks the file as having lost that many lines, and reports it. `cause` is a sentence. */
void sender_lose(struct buffered *file, uint64_t lines, const char *cause);

/* ---- syncs.c ---- */

/* Answers an fsync of that file, now or later. */
void syncs_await(struct buffered *own, fuse_req_t req);
/* Call when a batch has ended, before its lines leave the queue. `status` is for the fsyncs that cover them. */
void syncs_note(const struct buffered *file, int status);

/* ---- closers.c ----
 *
 * A process is named by the kernel's lock owner, which all its threads share; 0: unknown. That is an address, which a
 * later process can get again. But a process closes its files before that, and a close reveals its pid. */

/* Notes that the process has written up to that position. */
void closers_wrote(struct closers *closers, uint64_t owner, uint64_t end);
/* The position up to which a close by that thread must wait. *gave_up: see closers_give_up. */
uint64_t closers_end(struct closers *closers, uint64_t owner, pid_t caller, bool *gave_up);
/* Call when a close has failed. It forgets a process without a pid, which has been told, and may be gone. */
void closers_failed(struct closers *closers, uint64_t owner);
/* A close of the process has stopped waiting, as an exit does after 10 s. Until it writes again, its further closes
 * must fail at once: an exit closes each descriptor by itself. */
void closers_give_up(struct closers *closers, uint64_t owner);
/* Forgets the processes whose bytes all lie before that position. */
void closers_trim(struct closers *closers, uint64_t begin);

/* ---- trial.c ---- */

typedef void (*trial_cb)(fuse_req_t req, uint64_t node, struct fuse_file_info *info, struct auth_principal opener);

/* Calls `then`, unless a server says that this client may not append. Its writes would succeed, and all be lost. */
void trial_open(struct fs *fs, fuse_req_t req, uint64_t node, struct fuse_file_info *info, trial_cb then);

/* ---- backlog.c ---- */

/* The open files that have lines, in all mounts of this thread. */
struct backlog *backlog_files(void);
/* Enter a file when it gets its first line, and remove it after its last. */
void backlog_add(struct buffered *file);
void backlog_remove(struct buffered *file);
/* The cause for which an open file of that log keeps its lines (rule 3), or 0. */
int backlog_refusal(const struct fs *fs, uint32_t log);

#endif
