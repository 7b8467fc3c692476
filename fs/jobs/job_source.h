/* What the files of job.h share. */
#ifndef CLOG_FS_JOBS_JOB_SOURCE_H
#define CLOG_FS_JOBS_JOB_SOURCE_H

#include "fs/jobs/job.h"
#include "service/readers/queue.h"
#include "service/readers/shift.h"

/* Results of a job_source operation that is not finished yet. The source calls job_changed when it may be. */
enum {
	JOB_BUSY = 1, /* a request to the service is under way */
	JOB_IDLE,     /* it waits, for any length of time, for a record or for the reader to be free */
};

/* The state of an open take or pending file, in keep_job.flags. */
enum {
	JOB_SHOWN = 1,       /* a program has seen the file's size or bytes, so its records are fixed */
	JOB_READ = 2,        /* a read was answered */
	JOB_DONE = 4,        /* the worker's reply is committed for all records: `ok`, unless JOB_DECLINED */
	JOB_NONBLOCKING = 8, /* the file was opened with O_NONBLOCK */
	JOB_OVER = 16,       /* the file's last descriptor was closed */
	JOB_MANY = 32,       /* a bare `ok` has acknowledged several records */
	JOB_WARNED = 64,     /* an event has recommended `ok 1` */
	/* The rest is for take only. Version 0.3.0 ignores these flags, but acknowledges nothing after JOB_DONE. */
	JOB_ACCEPTED = 128,       /* an `ok` has gone to the service */
	JOB_DECLINED = 256,       /* the handler has written `release`, `retry` or `fail`, even if that was refused */
	JOB_LOST = 512,           /* the mount has handed the record back */
	JOB_OPENER_CLOSED = 1024, /* the opener has closed a descriptor of it, as a shell does when it redirects */
	JOB_FAILED = 2048,        /* keep_job.handler has exited with a failure */
	JOB_HANDLED = 4096,       /* a handler has run and succeeded without reading the record */
	JOB_DOUBTED = 8192,       /* a write may have corrupted the handler's input (job_doubt.c) */
	JOB_EXCUSED = 16384,      /* the doubt will not recur, so this run costs no attempt */
};

/* The progress of an `ok N`, which acknowledges N lines. One suffices: the kernel serializes a node's writes. */
struct job_tally {
	uint64_t position; /* in the file, just after the lines that are counted so far */
	uint64_t lines;    /* still to be counted */
};

/* Observations about the processes that use an open take file. They do not survive a hand-over. */
struct job_callers {
	uint64_t opened_ns; /* when the file was opened, by uv_hrtime */
	pid_t user;         /* the thread that has read or written last */
	bool status_hidden; /* the handler has exited with an unknown status, which is not reported yet */
	bool watches_exit;
	int exit_fd;       /* reports the handler's exit (caller_watch); valid if watches_exit */
	pid_t sizer;       /* a thread of the opener, not its main one, that has got the file's size */
	uint64_t sized_ms; /* when `sizer` got the size, by the loop's clock */
	uint64_t check_ms; /* when to check `sizer` again */
	bool starved;      /* `sizer` is blocked in another take, so it cannot read this record */
	struct timer timer;
};

/* An open take or pending file. Its openings hold references to it, and so does a read from the service. */
struct job {
	struct handle handle;
	const struct job_source *source;
	struct pools_charge slot; /* one of the mount's take and pending files, while it has a node */
	struct job_opening *openings;
	struct wait_queue waits; /* the kernel's requests that wait for this file */
	pid_t reopener;          /* 1 + the thread whose open got ESTALE, or 0: see reopens() */
	bool raised;             /* the kernel assumes a file size beyond JOB_FAR_SIZE (job_size.c) */
	struct job_callers callers;

	struct job_tally tally;
	struct service_word word; /* the worker's reply (`ok`, `retry`, ...) in the current write */
	int word_error;           /* the write's error if `word` has replaced the worker's reply, or 0 */
	bool word_passed;         /* `word` has been sent to the service */
	bool refusal_logged;

	struct service_watch watch;
	bool watching;
	struct service_read read;
	struct wait reading;             /* delays a stop or a hand-over until `read` is answered */
	int (*on_read)(struct job *job); /* gets the result of `read`; NULL unless that is under way */
	int error;                       /* the error of `read`, only while waiting requests are answered */

	char *bytes; /* a cached part of the file, which starts at bytes_position */
	uint64_t bytes_position;
	size_t bytes_size;
	struct service_bytes attributes; /* of a take's record; in the same allocation as `bytes` */
	struct service_share share;      /* lets the service evict `bytes`, unless a read is extending it */
};

struct job_opening {
	struct handle handle;
	struct job *job;
	struct job_opening *next, **place;
	struct service_shift shift; /* keep_file.shift has the part that survives a hand-over */
	/* For job_doubt.c. These do not survive a hand-over. Threads are given by their ids, and 0 means none. */
	bool cached;    /* its reads use the page cache */
	bool has_paged; /* it has filled the page cache, as mmap(2) and splice(2) do even if it is not `cached` */
	bool has_written;
	pid_t reader;           /* the thread whose cached read or seek from the end may be unfinished */
	pid_t writer;           /* the thread whose write, or open with O_TRUNC, may be unfinished */
	bool truncates;         /* `writer` is in the open */
	uint64_t writer_sleeps; /* caller_sleeps of `writer` just after its answer; CALLER_AT_REST until then */
	pid_t disturber;        /* the thread that has changed the kernel's size while this opening existed */
};

struct job_source {
	/* Obtains the file's records, and sets keep_job's size and offset. at_once: do not wait for a new record. */
	int (*prepare)(struct job *job, bool at_once);
	/* After prepare: loads that range of the file into job->bytes. For a take, the range may reach past the end.
	 * For pending, this also restarts the reader's timeout. */
	int (*fill)(struct job *job, uint64_t position, size_t size);
	/* Serve the replies `ok` and `working`, once JOB_SHOWN is set. Each is called again until it has a result. ok
	 * acknowledges the records that end at or before the position. */
	int (*ok)(struct job *job, uint64_t position);
	int (*working)(struct job *job);
	/* Sends job->word, which hands the record back; called until it has a result. NULL if unsupported. */
	int (*decline)(struct job *job);
	/* For `ok N`, before ok: advances job->tally over N lines; called until it has a result. -ENODATA if the
	 * program has not read that many. NULL if unsupported. */
	int (*count)(struct job *job);
	/* Called when no request and no poll(2) waits for the file. May be NULL. */
	void (*rest)(struct job *job);
	/* Releases the record or the reader, or leaves it to the next process in a hand-over. May be repeated. */
	void (*end)(struct job *job);
};
extern const struct job_source job_take_source, job_pending_source;

/* ---- job.c ---- */

struct keep_job *job_kept(const struct job *job);
/* Gives the path of the take or pending link that was opened, for events. */
void job_path(const struct job *job, char path[static FS_PATH_SIZE]);
/* Subscribes job_changed to changes of the log, the access rights and the member's state. */
void job_watch(struct job *job);
/* Reads from the file's log. on_read() consumes job->read, and returns 0 or an error. Returns that result, or JOB_BUSY.
 * A later error is returned by the calls that the following job_changed makes. */
int job_ask(struct job *job, struct service_read read, int (*on_read)(struct job *job));
void job_drop_copy(struct job *job);
void job_finish(struct handle *handle);

/* ---- job_wait.c ---- */

/* Answers the file's waiting requests where possible, and wakes its pollers. */
void job_changed(struct job *job);
/* Whether the thread is blocked on this file, which has no records yet. */
bool job_wait_is_idle(const struct job *job, pid_t thread);

/* ---- job_words.c ---- */

enum job_saying { JOB_SAYS_NOTHING, JOB_SAYS_OK, JOB_SAYS_LINES, JOB_SAYS_WORKING, JOB_SAYS_DECLINE };

/* Parses a write into job->word or job->tally, or returns the error to answer it with. *position is the file position
 * on entry, and the position to acknowledge up to on return. */
int job_words_read(struct job *job, const struct write *write, uint64_t *position, enum job_saying *saying);
/* Notes why a write was refused in status/errors, and for the file's first one in an event. Returns `error`. */
int job_words_refuse(struct job *job, int error, const char *reason);

/* ---- job_doubt.c ---- */

/* Marks the run as doubted. Returns false, and does nothing, unless it is a take whose handler has not answered. */
bool job_doubt(struct job *job);
/* For a doubted run: replaces job->word with one that hands the record back. Returns the error for the handler. */
int job_doubt_replace_word(struct job *job);
/* Notes a request that shows that its thread has finished all earlier calls. */
void job_doubt_note_request(struct job *job, fuse_req_t req);
/* Notes the open of the file's newest opening, and sets opening->cached. */
void job_doubt_note_open(struct job_opening *opening, fuse_req_t req, int flags);
/* Note a write, and that it has been answered. */
void job_doubt_note_write(struct job_opening *opening, const struct write *write);
void job_doubt_note_answer(struct job_opening *opening);
/* Notes a request for an extended attribute. An open with O_TRUNC makes one just before its last step. */
void job_doubt_note_xattr(struct job *job, fuse_req_t req);
/* Notes a request of a cached read or of a seek from the end, just before it is answered. */
void job_doubt_note_read(struct job_opening *opening, fuse_req_t req);

/* ---- job_callers.c ---- */

/* Whether the caller only inspects another process's file, as ls or lsof do. It must not wait or get a record. */
bool job_callers_only_looks(const struct job *job, fuse_req_t req);
/* Notes the open of a take file. Returns whether the kernel should report each close(2) of it. */
bool job_callers_open(struct job *job);
/* Note that a thread has closed a descriptor, has got the file's size, or has made the first read. */
void job_callers_closed(struct job *job, pid_t caller);
void job_callers_sized(struct job *job, pid_t caller);
void job_callers_read(const struct job *job, pid_t caller);
/* Whether the opener had no thread left to read its record. */
bool job_callers_is_starved(const struct job *job);
/* Starts periodic checks that hand the record back if its handler has failed, or its worker is stuck. */
void job_callers_watch(struct job *job);
void job_callers_finish(struct job *job);

/* ---- job_take.c ---- */

/* Whether the file has a record, or is reclaiming it after a restart, and the worker has not replied yet. */
bool job_take_is_unanswered(const struct job *any);
/* For an unanswered record: restart its timeout; or hand it back, after which only a late `ok` can succeed. */
void job_take_extend(struct job *any);
void job_take_give_up(struct job *any, enum service_take_end how);

/* ---- job_link.c ---- */

/* Gives the unlisted name of the file's node, such as .take.0003. */
void job_link_name(const struct job *job, char name[static JOB_NAME_SIZE]);
/* Returns the open file in the node's slot, or NULL. Slots are shared, so it may belong to another node. */
struct job *job_link_user(const struct fs *fs, uint64_t node);
/* Put an open file into its node's slot, which must be free (-ENOMEM); and remove it, if it is there. */
int job_link_enter(struct job *job);
void job_link_leave(struct job *job);
/* Iterates over all open take and pending files: *slot is 0 at first. NULL at the end. */
struct job *job_link_next(const struct fs *fs, uint32_t *slot);

/* ---- job_size.c ---- */

#define JOB_FAR_SIZE (UINT64_C(1) << 50) /* bytes: larger than any take or pending file */

/* Raises the file size that the kernel assumes, if a write at that position needs it. Returns true if the write has to
 * wait for that; it is then passed to job_write again. */
bool job_size_raises(struct job *job, const struct write *write, uint64_t position);

#endif
