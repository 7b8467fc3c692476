/* What the files of job.h share. */
#ifndef CLOG_FS_FILES_JOB_SOURCE_H
#define CLOG_FS_FILES_JOB_SOURCE_H

#include "fs/files/job.h"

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
	JOB_DONE = 4,        /* all its records are acknowledged */
	JOB_NONBLOCKING = 8, /* it was opened so */
	JOB_OVER = 16,       /* its last opening was closed */
	JOB_MANY = 32,       /* a bare `ok` has acknowledged several records */
	JOB_WARNED = 64,     /* an event has recommended `ok 1` */
};

/* An `ok N` under way. The kernel lets one write at a time into a node. */
struct job_tally {
	uint64_t position; /* in the file */
	uint64_t lines;    /* that are still to be passed */
};

/* A handle that the kernel does not know. Its openings keep it, and so does a read of the service. */
struct job {
	struct handle handle;
	const struct job_source *source;
	struct job_opening *openings;
	struct job_wait *waits; /* the first one first */
	pid_t reopener;         /* see job.c */
	struct job_tally tally;

	struct service_watch watch;
	bool watching;
	struct service_read read;
	int (*take_read)(struct job *job); /* not NULL while the service reads */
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
	/* Once it is prepared: makes `bytes` cover that part of the file, which may reach past its end if the job is a take.
	 * Also says that the handler is at work. */
	int (*fill)(struct job *job, uint64_t position, size_t size);
	/* These two are called once the job is shown, and again until they have an answer. ok acknowledges the records that end at or
	 * before the position. */
	int (*ok)(struct job *job, uint64_t position);
	int (*working)(struct job *job);
	/* Likewise, before the ok of an `ok N`: moves job->tally on until it has no lines left. -ENODATA if those were not read.
	 * NULL: the source takes no number. */
	int (*count)(struct job *job);
	/* Nobody waits for the job at the moment. NULL: nothing to do. */
	void (*rest)(struct job *job);
	/* Gives back all that it has of the service; or keeps it for the next process, if the mount is left. May be called again. */
	void (*end)(struct job *job);
};
extern const struct job_source job_take_source, job_pending_source;

/* ---- job.c ---- */

struct keep_job *job_kept(const struct job *job);
/* Has job_changed called whenever the log, the rights or the member's state change. */
void job_watch(struct job *job);
/* Starts job->read, for the job's log. `take` gets the answer and returns 0 or an error. Returns that; or JOB_BUSY, and an error
 * to the calls from the job_changed that follows. */
int job_ask(struct job *job, struct service_read read, int (*take)(struct job *job));
/* Frees the copy. */
void job_drop_copy(struct job *job);
/* The `finish` of a job's handle. */
void job_finish(struct handle *handle);

/* ---- job_wait.c ---- */

/* Answers what can be answered now. */
void job_changed(struct job *job);

/* ---- job_link.c ---- */

/* The job in the node's slot, which may be another node's; NULL for none. */
struct job *job_link_user(const struct fs *fs, uint64_t node);
/* Puts a job into its node's slot, which is free: -ENOMEM. And takes it out, if it is there. */
int job_link_enter(struct job *job);
void job_link_leave(struct job *job);
/* Goes through all jobs: *slot is 0 at first. NULL at the end. */
struct job *job_link_next(const struct fs *fs, uint32_t *slot);

#endif
