/* log/writing/ has the jobs that change the disk: writing and syncing (job.c, job_run.c, cell_job.c), dropping the
 * log's beginning (trim.c, base.c), its end (truncate.c) or all of it (install.c), storing the user's state (states.c),
 * and the reserve for a full disk (reserve.c, reserve_disk.c).
 *
 * May use: frame/, segment/, reading/read.c and reading/pool.c; and archive/ and repair/, whose jobs it runs.
 *
 * The work of a log that blocks. A job holds all that it needs: while it runs it looks at nothing of the log's but
 * what cannot change. */
#ifndef CLOG_LOG_WRITING_JOB_H
#define CLOG_LOG_WRITING_JOB_H

#include "log/state.h"

enum job_kind {
	JOB_WRITE,
	JOB_TRUNCATE,
	JOB_PREPARE,
	JOB_SEAL,
	JOB_TRIM,
	JOB_VERIFY,
	JOB_SCRUB,
	JOB_INSTALL,
	JOB_MEND,
	JOB_ARCHIVE,
	JOB_SWEEP,
	JOB_LOAD,
	JOB_CELL, /* belongs to no log; has cell, and in data the value and the file's name */
	JOB_RESERVE,
	JOB_CLOSE,
};

/* Bytes to write at a position of a store. */
struct job_piece {
	const unsigned char *bytes; /* of a frame that the queue of pending ones holds */
	uint32_t size;
	uint32_t position;
};

/* What is written to one store, followed by one sync. */
struct job_step {
	struct log_segment *segment;
	struct log_tail base;
	int handle; /* -1: the store has to be made */
	bool create;
	bool prepared;  /* made from the prepared file */
	bool overflow;  /* or from the overflow store */
	bool marks;     /* the durable mark is written too; afterwards: into the head */
	bool may_be_near;
	uint64_t there, bare; /* of the segment */
	struct log_cell cell;
	struct near near;
	struct store_mark mark;
	size_t piece_count;
};

struct log_job {
	enum job_kind kind;
	struct log_disk *disk;
	const char *folder;
	uint32_t segment_size;
	struct reserve_use reserve;
	bool draws; /* all its work may draw on the reserve */
	bool bulk;
	bool large; /* the log's recent rounds are */
	bool bare;  /* JOB_PREPARE: the file got its space without zeros */
	struct clog_error error; /* the result; code 0 is success */

	/* JOB_WRITE */
	struct job_step *steps;
	size_t step_count, step_capacity;
	size_t steps_done;
	bool waits;          /* the next one found no room, and nothing counts on what it has done */
	bool takes_prepared; /* one of the steps does; JOB_INSTALL: its store is made from the prepared file */
	struct job_piece *pieces;
	size_t piece_count, piece_capacity;

	/* JOB_SEAL: a complete segment, whose index does not change. JOB_TRUNCATE: the one that is cut. JOB_TRIM: the
	 * one that goes, or NULL. JOB_VERIFY: the one that is read. Pinned. JOB_CLOSE: the list of dropped ones. */
	struct log_segment *segment;
	struct index_footer footer; /* JOB_SEAL; JOB_VERIFY: its state, when the index is made anew */

	/* JOB_TRUNCATE */
	struct log_segment **cut; /* wholly cut, highest first; not in the log any more */
	size_t cut_count;
	struct log_cell cell;
	struct store_mark mark; /* the new end; JOB_SCRUB, JOB_MEND: for a store that has lost its first page */
	int handle;             /* of the store that is cut, opened by the job */

	/* JOB_INSTALL; of the fields above: segment, the new one; footer, the state; handle, of the new store; cell, of
	 * the base; of those below: base, first_offset, first_stream, stale_index. */
	uint64_t *old; /* first entries of the segments on the disk that go */
	size_t old_count;
	struct log_cell mark_cell; /* of the new store */
	uint64_t store_size;       /* of its file; JOB_TRUNCATE: where the old frames end */

	/* JOB_TRIM; JOB_PREPARE: cell, of the base */
	struct log_tail base;
	uint64_t first_offset, first_stream;
	uint64_t
		stale_index; /* first entry of the segment before the one that goes, whose index goes now; 0 for none */
	bool unread;         /* no read has the segment: the job closes its files */
	bool recycle;        /* the store becomes the prepared file */

	/* JOB_VERIFY, JOB_MEND */
	struct log_tail goal;
	uint64_t goal_position;
	struct log_expected expected; /* the log's terms of the segment, when it began */
	bool sealed;             /* when it began: the index on the disk is checked too */
	bool index_flawed;       /* that is damaged, or lacks records that the store has */
	bool unreadable;         /* as in struct recovery */
	bool patient;            /* as in struct log_scrub */
	struct log_index *index; /* made anew from the store */
	struct log_damage *damage;
	size_t damage_count, damage_capacity;
	uint64_t mends; /* of the segment, when it began */

	/* JOB_MEND; of the fields above also: segment, footer, handle. damage is what is left in the segment. */
	struct log_damage mended;
	bool front;            /* the damage goes on after mended.last_entry */
	struct log_tail after; /* the log's end after the frames */
	unsigned char *data;   /* the frames */
	size_t data_size;
	struct log_term *terms; /* of the frames: their runs, and which of them are configurations */
	size_t term_count, term_capacity;
	uint64_t *configurations;
	size_t configuration_count, configuration_capacity;

	/* JOB_ARCHIVE, which writes a pack (also: data, base.entry), and JOB_SWEEP, which deletes one. */
	uint64_t pack;
	struct pack_directory directory; /* also JOB_LOAD and JOB_SCRUB, of an evicted pack */
	struct log_pack_file *pack_file; /* JOB_LOAD, pinned */
};

/* What a log knows of its entries besides their frames. */
struct job_notes {
	struct log_term *terms;
	size_t term_count;
	uint64_t *configurations;
	size_t configuration_count;
};

/* Creates a job with what all kinds need. NULL without memory. */
struct log_job *job_create(struct log *log, enum job_kind kind);
void job_destroy(struct log_job *job);

/* What each kind does, in the thread that runs it. Each returns job->error.code. */
int job_run_write(struct log_job *job);
int job_run_prepare(struct log_job *job);
int job_run_seal(struct log_job *job);
int job_run_truncate(struct log_job *job);
int job_run_trim(struct log_job *job);
int job_run_verify(struct log_job *job);
int job_run_scrub(struct log_job *job);
int job_run_install(struct log_job *job);
int job_run_mend(struct log_job *job);
int job_run_archive(struct log_job *job);
int job_run_sweep(struct log_job *job);
int job_run_load(struct log_job *job);
int job_run_cell(struct log_job *job);

/* The ends of those that are not in job.c. */
void job_end_truncate(struct log *log, struct log_job *job);
void job_end_trim(struct log *log, struct log_job *job);
void job_end_verify(struct log *log, struct log_job *job);
void job_end_scrub(struct log *log, struct log_job *job);
void job_end_install(struct log *log, struct log_job *job);
void job_end_mend(struct log *log, struct log_job *job);
void job_end_load(struct log *log, struct log_job *job);
void job_end_archive(struct log *log, struct log_job *job);

/* The footer of a segment that is complete, without the state: its part of the runs of terms and of the
 * configurations. -ENOMEM. */
int job_plan_footer(const struct job_notes *notes, const struct log_segment *segment, struct index_footer *footer);
/* A chore that deletes what was trimmed, or NULL in *job. -ENOMEM. */
int job_plan_trim(struct log *log, struct log_job **job);
/* Whether nothing can be deleted before another segment is sealed. */
bool job_trim_awaits_seal(const struct log *log);
/* A chore that deletes a pack, or NULL in *job. -ENOMEM. */
int job_plan_sweep(struct log *log, struct log_job **job);
/* A chore that loads a stale pack (archive/evict.h), or NULL in *job. -ENOMEM. */
int job_plan_load(struct log *log, struct log_job **job);

/* Sets job->error: the file, what failed with it, and why. Returns the error. */
int job_fail(struct log_job *job, const char *path, const char *what, int rc);

#endif
