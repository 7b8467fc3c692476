/* The files of the reserve (space.h), and how jobs use them. Their content means nothing, and need not be durable. */
#ifndef CLOG_LOG_WRITING_RESERVE_H
#define CLOG_LOG_WRITING_RESERVE_H

#include "log/space.h"

#define LOG_RESERVE "reserve"
#define LOG_OVERFLOW "overflow"

/* What the log knows of them. */
struct reserve {
	bool due;      /* a chore is to make them whole */
	bool overflow; /* that file is ready, and no segment has claimed it */
	bool copied;   /* a pack was written since a store was last deleted */
	bool starved;  /* the disk copies on write, and had too little free after the last job */
	uint64_t size; /* of the file LOG_RESERVE, when a chore last tried to grow it */
};

/* What a job needs to use them. */
struct reserve_use {
	struct log_disk drawing; /* first: the log's disk, but calls that find it full draw on the reserve */
	struct log_disk *disk;   /* the log's own */
	const char *folder;
	uint32_t segment_size;
	bool kept;  /* the log has a reserve */
	bool drawn; /* the job has used it */
	bool watched; /* the disk copies on write, so the job looks at its free space, */
	bool starved; /* and has found too little */

	/* Of chores only. */
	uint64_t whole_size; /* of the file LOG_RESERVE */
	uint64_t floor_size; /* that a new overflow store must leave, there and free together */
	uint64_t free_size;  /* that the log leaves free on the disk */
	uint64_t owed_size;  /* that a small log still needs for its two segments */
	bool small;          /* the log has hardly any live data besides its last segment */
	bool measured;       /* the job has tried to grow the file LOG_RESERVE, */
	uint64_t size;       /* and left it with so many bytes */
	bool copied;
	bool overflow; /* JOB_RESERVE: that file is to be made; afterwards: it was */
	bool drops_prepared; /* JOB_RESERVE: it deletes the file LOG_PREPARED */
};

/* Whether the log keeps a reserve. */
bool reserve_kept(const struct log *log);
/* Bytes of an overflow store. */
uint32_t reserve_overflow_size(uint32_t segment_size);
/* Finds out whether a log that was just opened has room. Blocks. */
void reserve_open(struct log *log);
/* Sets what every job needs; and what a chore needs besides. */
void reserve_init(const struct log *log, struct reserve_use *use);
void reserve_plan(const struct log *log, struct reserve_use *use);
/* The chore that makes the files whole, or NULL in *job; and its end. -ENOMEM. */
int reserve_begin(struct log *log, struct log_job **job);
void reserve_end(struct log *log, const struct log_job *job);
/* Any job has ended: takes in what it has learned of the disk. */
void reserve_learn(struct log *log, const struct reserve_use *use);

/* In a job's thread: */

/* That chore. It does what it can, and never fails. */
int reserve_run(struct log_job *job);
/* The disk for work that may draw on the reserve. It has the calls on open files, and open, rename, remove and
 * sync_folder. */
struct log_disk *reserve_disk(struct reserve_use *use);
/* 0 when a segment may be prepared, -ENOSPC, or the disk's error. */
int reserve_allows_segment(struct reserve_use *use);
/* Whether the trimmed store at the path may become the prepared one. */
bool reserve_allows_reuse(struct reserve_use *use, const char *path);
/* The job has done its work: finds out whether the log is starved. */
void reserve_watch(struct reserve_use *use);
/* A file was deleted: takes back what was drawn. */
void reserve_restore(struct reserve_use *use);

#endif
