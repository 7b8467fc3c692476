/* What the files of job.h share. */
#ifndef CLOG_FS_JOBS_JOB_SOURCE_H
#define CLOG_FS_JOBS_JOB_SOURCE_H

#include "fs/jobs/job.h"
#include "service/readers/queue.h"

#define JOB_SLOTS_MAX 16384u /* jobs of one mount; past it -ENFILE */

/* What a source returns, besides 0 and errors, when it has no answer yet. It calls job_changed once it may have one. */
enum {
	JOB_BUSY = 1, /* the answer is on its way */
	JOB_IDLE,     /* it waits for records or for the reader, for any length of time */
};

/* Flags in keep_job. */
enum {
	JOB_SHOWN = 1,       /* a program knows the job's size or bytes, so its records are fixed */
	JOB_READ = 2,        /* a read was answered */
	JOB_DONE = 4,        /* a majority has the answer for all its records: `ok`, unless JOB_DECLINED */
	JOB_NONBLOCKING = 8, /* it was opened so */
	JOB_OVER = 16,       /* its last opening was closed */
	JOB_MANY = 32,       /* a bare `ok` has acknowledged several records */
	JOB_WARNED = 64,     /* an event has recommended `ok 1` */
	/* For take only. 0.3.0 ignores these; after JOB_DONE it acknowledges nothing, either. */
	JOB_ACCEPTED = 128,       /* an `ok` has gone to the service */
	JOB_DECLINED = 256,       /* the handler has written `release`, `retry` or `fail`, even if that was refused */
	JOB_LOST = 512,           /* the mount has handed the record back */
	JOB_OPENER_CLOSED = 1024, /* the opener has closed a descriptor of it, as a shell does when it redirects */
	JOB_FAILED = 2048,        /* keep_job.handler has exited with a failure */
	JOB_HANDLED = 4096,       /* a program has run for its record, and has not read it (job_callers.c) */
};

/* An `ok N` under way. The kernel lets one write at a time into a node. */
struct job_tally {
	uint64_t position; /* in the file */
	uint64_t lines;    /* that are still to be passed */
};

/* Of job_callers.c. A hand-over forgets it. */
struct job_callers {
	uint64_t opened_ns; /* uv_hrtime */
	pid_t user;         /* the thread that has read or written last */
	bool status_hidden; /* keep_job.handler has ended, and the kernel does not say how. Nobody has been told yet */
	bool watches_exit;
	int exit_fd;       /* caller_watch of keep_job.handler */
	pid_t sizer;       /* a thread of the opener, other than its main one, that has got the size */
	uint64_t sized_ms; /* of the loop's clock */
	uint64_t check_ms; /* when to look at that thread again */
	bool starved;      /* that thread waits for another record */
	struct timer timer;
};

/* A handle that the kernel does not know. Its openings keep it, and so does a read of the service. */
struct job {
	struct handle handle;
	const struct job_source *source;
	struct job_opening *openings;
	struct wait_queue waits; /* of job_wait.c */
	pid_t reopener;          /* see job.c */
	bool raised; /* the kernel has a size beyond JOB_FAR_SIZE */
	struct job_callers callers;

	struct job_tally tally;
	struct service_word word; /* of the write under way */
	bool word_passed;         /* to the service */
	bool refusal_logged;

	struct service_watch watch;
	bool watching;
	struct service_read read;
	struct wait reading;               /* for that read */
	int (*on_read)(struct job *job);   /* not NULL while the service reads */
	int error;                         /* of that read, while the requests that wait are told */

	char *bytes; /* a copy of some of the file, */
	uint64_t bytes_position;
	size_t bytes_size;
	struct service_bytes attributes; /* of a take's record, in the same allocation */
	struct service_share share;      /* the copy may be dropped between two requests, unless a read continues it */
};

struct job_opening {
	struct handle handle;
	struct job *job;
	struct job_opening *next, **place;
};

struct job_source {
	/* Gets the records, and sets the size and the offset in keep_job. at_once: nobody will wait for a record. */
	int (*prepare)(struct job *job, bool at_once);
	/* Once it is prepared: makes `bytes` cover that part of the file, which may reach past its end if the job is a
	 * take. Also says that the handler is at work. */
	int (*fill)(struct job *job, uint64_t position, size_t size);
	/* These two are called once the job is shown, and again until they have an answer. ok acknowledges the records
	 * that end at or before the position. */
	int (*ok)(struct job *job, uint64_t position);
	int (*working)(struct job *job);
	/* Likewise: passes job->word on, which hands the record back. NULL: the source takes no such word. */
	int (*decline)(struct job *job);
	/* Likewise, before the ok of an `ok N`: moves job->tally on until it has no lines left. -ENODATA if those were
	 * not read. NULL: the source takes no number. */
	int (*count)(struct job *job);
	/* Nobody waits for the job at the moment. NULL: nothing to do. */
	void (*rest)(struct job *job);
	/* Gives back all that it has of the service; or keeps it for the next process, if the mount is left. May be
	 * called again. */
	void (*end)(struct job *job);
};
extern const struct job_source job_take_source, job_pending_source;

/* ---- job.c ---- */

struct keep_job *job_kept(const struct job *job);
/* Names its take or pending, for events. */
void job_path(const struct job *job, char path[static FS_PATH_SIZE]);
/* Has job_changed called whenever the log, the rights or the member's state change. */
void job_watch(struct job *job);
/* Starts job->read, for the job's log. `take` gets the answer and returns 0 or an error. Returns that; or JOB_BUSY, and
 * an error to the calls from the job_changed that follows. */
int job_ask(struct job *job, struct service_read read, int (*on_read)(struct job *job));
/* Frees the copy. */
void job_drop_copy(struct job *job);
/* The `finish` of a job's handle. */
void job_finish(struct handle *handle);

/* ---- job_wait.c ---- */

/* Answers what can be answered now. */
void job_changed(struct job *job);
/* Whether that thread waits for the job to get its records. */
bool job_wait_is_idle(const struct job *job, pid_t thread);

/* ---- job_words.c ---- */

enum job_saying { JOB_SAYS_NOTHING, JOB_SAYS_OK, JOB_SAYS_LINES, JOB_SAYS_WORKING, JOB_SAYS_DECLINE };

/* Reads a write into job->word or job->tally, or returns the error for it. *position is the file's, and becomes the one
 * to acknowledge up to. */
int job_words_read(struct job *job, const struct write *write, uint64_t *position, enum job_saying *saying);
/* Gives the reason for a job's first refused write in an event. Returns the error. */
int job_words_refuse(struct job *job, int error, const char *reason);

/* ---- job_callers.c ---- */

/* Whether the caller only looks at a file of another process. It must neither wait nor get a record. */
bool job_callers_only_looks(const struct job *job, fuse_req_t req);
/* A take is opened. Returns whether the kernel is to report each close(2). */
bool job_callers_open(struct job *job);
/* A thread has closed a descriptor; has got the size; has made the first read. */
void job_callers_closed(struct job *job, pid_t caller);
void job_callers_sized(struct job *job, pid_t caller);
void job_callers_read(const struct job *job, pid_t caller);
/* Whether the opener had no thread left to read its record. */
bool job_callers_is_starved(const struct job *job);
/* Checks from the next tick on whether anybody is going to answer for the record, and hands it back if not. */
void job_callers_watch(struct job *job);
void job_callers_finish(struct job *job);

/* ---- job_take.c ---- */

/* Whether the job has a record, or is about to get it back after a restart, and has not answered for it. */
bool job_take_is_unanswered(const struct job *job);
/* For such a job: restarts the timeout; hands the record back, after which only a late `ok` can succeed. */
void job_take_extend(struct job *any);
void job_take_give_up(struct job *any, enum service_take_end how);

/* ---- job_link.c ---- */

/* The hidden name of the job's node. */
void job_link_name(const struct job *job, char name[static JOB_NAME_SIZE]);
/* The job in the node's slot, which may be another node's; NULL for none. */
struct job *job_link_user(const struct fs *fs, uint64_t node);
/* Puts a job into its node's slot, which is free: -ENOMEM. And takes it out, if it is there. */
int job_link_enter(struct job *job);
void job_link_leave(struct job *job);
/* Goes through all jobs: *slot is 0 at first. NULL at the end. */
struct job *job_link_next(const struct fs *fs, uint32_t *slot);

/* ---- job_size.c ---- */

#define JOB_FAR_SIZE (UINT64_C(1) << 50) /* bytes: more than any job has */

/* For a write at that position in the job's bytes. True: the write waits, and comes to job_write again. */
bool job_size_raises(struct job *job, const struct write *write, uint64_t position);

#endif
