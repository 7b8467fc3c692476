/* What the parts of a scrub share: scrub.c has the pass, cells and segments, scrub_pack.c packs, states.c the
 * states. */
#ifndef CLOG_LOG_REPAIR_SCRUB_JOB_H
#define CLOG_LOG_REPAIR_SCRUB_JOB_H

#include "log/scrub.h"
#include "log/writing/job.h"

/* A saved state of the log's user, as a scrub checks it: it is stored in a segment's index, and in a spare copy. */
struct scrub_state {
	struct log_tail end; /* the segment end that the state belongs to; entry 0: nothing to check */
	uint64_t index;      /* the number in the index file's name */
	bool unread;         /* the index is missing, or its state is damaged */
	bool lost;           /* both the index and the spare copy are missing or damaged */
	bool unreadable;     /* `lost` may be due only to a read error */
};

struct scrub_job {
	struct log_job job; /* must come first: job_destroy frees the whole struct */
	struct log_scrub *scrub;
	enum log_scrub_stage stage;
	struct log_scrub_place next;
	bool repairs, read_only;
	struct log_disk *reader; /* bypasses the page cache; valid only while the job runs */
	struct log_cell note;    /* the cell that saves the scrub's progress */

	bool base_cell; /* LOG_SCRUB_CELLS: this step checks the log's base cell, not one of the user's */
	bool mark_lost; /* LOG_SCRUB_SEGMENTS: the store's durable mark is damaged */
	struct log_pack_file *pack;    /* LOG_SCRUB_PACKS, pinned; job.data has a byte of flags for each block */
	bool evicted;                  /* that pack was evicted when the job began, */
	bool directory_lost;           /* and its directory cannot be read */
	struct scrub_state base, head; /* LOG_SCRUB_STATES: the base and the next one; job.footer is the checkpoint */
};

/* Records a finding and its file, unless the job already has one that is at least as bad. */
void scrub_found(struct scrub_job *step, enum log_scrub_finding finding, const char *path);

/* The three steps of the stages for packs and states. Plan returns 0 or -ENOMEM, and run the job's error. */
int scrub_pack_plan(struct log *log, struct scrub_job *step);
int scrub_pack_run(struct scrub_job *step);
void scrub_pack_end(struct log *log, struct scrub_job *step);
int states_plan(struct log *log, struct scrub_job *step);
int states_run(struct scrub_job *step);
void states_end(struct log *log, struct scrub_job *step);
/* Whether the states need new spare copies: the log's base, or the next base, has changed since the last ones. */
bool states_due(const struct log *log);

/* ---- verify.c ---- */

/* Plans a job as log_verify_begin does. Sets no job->segment if the entry's segment is not on the disk. -ENOMEM. */
int verify_plan(struct log *log, uint64_t entry, struct log_job *job, uint64_t *next);
/* Checks the frames of the open store, and its index, reading through `reader`. Closes the store. */
int verify_frames(struct log_job *job, struct log_disk *reader, int handle, const char *path);
/* Records in the job that the whole store is damaged. Fails with -ENOMEM. */
int verify_note_whole(struct log_job *job);

/* Ends a job of verify_plan. Returns true if the log has taken the segment's terms and damage from the store anew. */
bool verify_end(struct log *log, struct log_job *job);

/* ---- mend.c ---- */

/* Records an entry's term and type in the job `arg`. Fails with -ENOMEM. */
int mend_note_entry(uint64_t entry, uint64_t term, enum log_type type, void *arg);
/* Moves a repair job's results into the log: the segment's index and damage, and the terms and types of the entries in
 * job->mended. An index made from an unreadable store never replaces a complete one. Fails with -ENOMEM. */
int mend_take(struct log *log, struct log_job *job);

/* ---- cell.c ---- */

/* Checks both slots of a cell file, reading through `reader`. If only one is valid and `writer` is not NULL, durably
 * copies its value to the other. Returns how many slots were valid, or the disk's error. */
int cell_scrub(struct log_disk *reader, struct log_disk *writer, const char *path);

#endif
