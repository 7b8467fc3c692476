/* The files of the reserve (space.h), and how jobs use them. Their content means nothing, and need not be durable. */
#ifndef CLOG_LOG_WRITING_RESERVE_H
#define CLOG_LOG_WRITING_RESERVE_H

#include "log/space.h"

#define LOG_RESERVE "reserve"
#define LOG_OVERFLOW "overflow"

/* The state of a log's two reserve files (space.h). */
struct reserve {
	bool due;      /* a chore should refill the files */
	bool overflow; /* the file LOG_OVERFLOW is ready, and no segment has claimed it */
	bool copied;   /* a pack was written since a store was last deleted */
	bool starved;  /* the disk is copy-on-write, and had too little free space after the last job */
	uint64_t size; /* bytes of the file LOG_RESERVE after a chore last tried to grow it */
};

/* A job's own copy of the facts that it needs to use the reserve files, and its results. */
struct reserve_use {
	struct log_disk drawing; /* must come first: wraps `disk`, and shrinks the reserve when a call finds it full */
	struct log_disk *disk;   /* the log's unwrapped disk */
	const char *folder;
	uint32_t segment_size;
	bool kept;  /* the log has a reserve */
	bool drawn; /* the job has taken space from the reserve */
	bool watched; /* the disk is copy-on-write, so the job checks its free space */
	bool starved; /* that check found less than half a segment free */

	/* Only chores use the following fields. */
	uint64_t whole_size; /* the full size of the file LOG_RESERVE */
	uint64_t floor_size; /* reserve plus free space that must remain after a new overflow store is made */
	uint64_t free_size;  /* bytes that the log must leave free on the disk */
	uint64_t owed_size;  /* bytes that a small log still needs for its two segments */
	bool small;          /* the log has hardly any live data besides its last segment */
	bool measured;       /* the job has tried to grow the file LOG_RESERVE */
	uint64_t size;       /* if `measured`: the size of that file afterwards */
	bool copied;
	bool overflow;       /* JOB_RESERVE: the job should create LOG_OVERFLOW; afterwards, whether it did */
	bool drops_prepared; /* JOB_RESERVE: the job deletes the file LOG_PREPARED */
};

/* Whether the log keeps a reserve. */
bool reserve_kept(const struct log *log);
/* Bytes of an overflow store. */
uint32_t reserve_overflow_size(uint32_t segment_size);
/* Finds out whether a log that was just opened has a full disk, and checks its overflow store. Blocks. */
void reserve_open(struct log *log);
/* reserve_init fills in the fields that every job needs, and reserve_plan those that only chores need. */
void reserve_init(const struct log *log, struct reserve_use *use);
void reserve_plan(const struct log *log, struct reserve_use *use);
/* Begin and end the chore that refills the reserve files. *job stays NULL if none is due. Begin fails with -ENOMEM. */
int reserve_begin(struct log *log, struct log_job **job);
void reserve_end(struct log *log, const struct log_job *job);
/* Call this when any job ends: copies the job's findings about free space into the log. */
void reserve_learn(struct log *log, const struct reserve_use *use);

/* The following functions run on a job's thread. */

/* Runs the chore that refills the reserve files. It fills them as far as it can, and never fails. */
int reserve_run(struct log_job *job);
/* Returns a disk that takes space from the reserve when it is full. It implements only the calls on open files, and
 * open, rename, remove and sync_folder. */
struct log_disk *reserve_disk(struct reserve_use *use);
/* Returns 0 if there is enough space to prepare a segment, else -ENOSPC or the disk's error. */
int reserve_allows_segment(struct reserve_use *use);
/* Whether the trimmed store at `path` may be reused as the next store, instead of being deleted to free space. */
bool reserve_allows_reuse(struct reserve_use *use, const char *path);
/* Call this after a job's work: on a copy-on-write disk, sets use->starved if too little space is free. */
void reserve_watch(struct reserve_use *use);
/* Call this after deleting a file: grows the reserve again with the freed space. */
void reserve_restore(struct reserve_use *use);

#endif
