/* What the parts of a scrub share: scrub.c has the pass, cells and segments, scrub_pack.c packs, states.c the
 * states. */
#ifndef CLOG_LOG_REPAIR_SCRUB_JOB_H
#define CLOG_LOG_REPAIR_SCRUB_JOB_H

#include "log/scrub.h"
#include "log/writing/job.h"

/* The segment's end that a state belongs to, and the index that has it. */
struct scrub_state {
	struct log_tail end; /* entry 0: there is none */
	uint64_t index;      /* the number in its name */
	bool unread;         /* the index does not give the state */
	bool lost;           /* nor does the copy */
	bool unreadable;     /* and that may be because the disk has failed to read */
};

struct scrub_job {
	struct log_job job; /* first: job_destroy frees the whole */
	struct log_scrub *scrub;
	enum log_scrub_stage stage;
	struct log_scrub_place next;
	bool repairs, read_only;
	struct log_disk *reader; /* while it runs */
	struct log_cell note;    /* of the saved place */

	bool base_cell;                /* LOG_SCRUB_CELLS: it is the log's own */
	bool mark_lost;                /* LOG_SCRUB_SEGMENTS */
	struct log_pack_file *pack;    /* LOG_SCRUB_PACKS, pinned; job.data has a byte of flags for each block */
	struct scrub_state base, head; /* LOG_SCRUB_STATES; job.footer is the checkpoint */
};

/* Notes a finding, unless there is a worse one. */
void scrub_found(struct scrub_job *step, enum log_scrub_finding finding, const char *path);

/* The three parts of a job, for each stage. Planning gives 0 or -ENOMEM, running the job's error. */
int scrub_pack_plan(struct log *log, struct scrub_job *step);
int scrub_pack_run(struct scrub_job *step);
void scrub_pack_end(struct log *log, struct scrub_job *step);
int states_plan(struct log *log, struct scrub_job *step);
int states_run(struct scrub_job *step);
void states_end(struct log *log, struct scrub_job *step);
/* Whether the base or the next one has changed since the states were copied. */
bool states_due(const struct log *log);

/* ---- verify.c ---- */

/* Plans a job as log_verify_begin does. False when there is no such segment on the disk. */
bool verify_plan(struct log *log, uint64_t entry, struct log_job *job, uint64_t *next);
/* Checks the frames of the open store and the index, reading through that disk. Closes the store. */
int verify_frames(struct log_job *job, struct log_disk *reader, int handle, const char *path);
/* Notes that all of the store is damaged. -ENOMEM. */
int verify_note_whole(struct log_job *job);

/* Ends such a job. Returns whether it has withdrawn what the log knew of the segment, because the store is whole. */
bool verify_end(struct log *log, struct log_job *job);

/* ---- mend.c ---- */

/* Notes an entry's term and type in the job that is `arg`. -ENOMEM. */
int mend_note_entry(uint64_t entry, uint64_t term, enum log_type type, void *arg);
/* Takes the job's index and damage for its segment, and its notes for the entries of job->mended. A complete index
 * is not replaced by one of an unreadable store. -ENOMEM. */
int mend_take(struct log *log, struct log_job *job);

/* ---- cell.c ---- */

/* Checks both slots of a cell file, reading through one disk. If one is valid, and there is a disk to write to, the
 * other gets its value, durably. Returns how many were valid, or the disk's error. */
int cell_scrub(struct log_disk *reader, struct log_disk *writer, const char *path);

#endif
