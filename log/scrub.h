/* Finding damage, and living with it: the third part of the library's manual, after log.h and views.h.
 *
 * A *scrub* reads every file of a log, one file per job, past the page cache where the disk allows that. It repairs
 * what the folder has twice, and notes other damage where a read would: in log_damage and log_archive_lacks.
 *
 * A file is *unreadable* while its damage may be only a disk that has failed to read. It can be repaired from a checked
 * copy, but nothing is made of it, and the next scrub that reads it whole withdraws the damage.
 *
 * The user's state at the log's base cannot be made again from entries, so the log keeps a *copy* of it, and of the
 * state that will be the next base. A *checkpoint* is the state after a recent entry, for when an entry before it
 * cannot be read. */
#ifndef CLOG_LOG_SCRUB_H
#define CLOG_LOG_SCRUB_H

#include "log/log.h"

#include <limits.h>

/* ---- Scrubbing ----------------------------------------------------------------------------------------------- */

/* The stages of a pass, in order. */
enum log_scrub_stage {
	LOG_SCRUB_CELLS,    /* the user's cell files, then the log's own */
	LOG_SCRUB_STATES,   /* the state at the base, and the copies */
	LOG_SCRUB_SEGMENTS, /* each store with its index */
	LOG_SCRUB_PACKS,
	LOG_SCRUB_DONE,
};

/* How far a pass has got. All zeros is the beginning. */
struct log_scrub_place {
	enum log_scrub_stage stage;
	uint64_t number;                /* of the cell; an entry of the segment; at or below that of the pack */
	uint64_t last_entry, last_pack; /* the pass leaves out later ones; 0: not set yet */
	bool incomplete;                /* a job of the pass has failed */
	uint64_t ended_ns;              /* when the last pass ended; 0: none has */
	uint64_t passed_ns;             /* the same of the last one that was complete */
};

enum log_scrub_finding {
	LOG_SCRUB_WHOLE,
	LOG_SCRUB_FLAWED,  /* damage that the folder itself can repair; with `repairs` it is repaired */
	LOG_SCRUB_DAMAGED, /* damage that it cannot; in packs only that to records which count */
};

struct log_scrub_cell {
	const char *name;
	bool busy;         /* the user writes it while jobs run, and repairs it by writing it again */
	const void *value; /* for when both slots are damaged; NULL: not known */
	size_t size;
};

/* A pass, or a single step of one. The job borrows it, with all that it points to, until log_job_end. */
struct log_scrub {
	struct log_scrub_place place; /* each job moves it on, also one that fails */
	bool repairs;                 /* else nothing is written */
	bool patient;                 /* an index whose state the disk fails to read is kept, not rebuilt without it */
	bool resumes;                 /* each job saves the place for log_scrub_resume, without a sync */
	uint64_t time_ns;             /* now, since 1970 */
	const char *folder;           /* of the user's cells; one that is missing is passed over */
	const struct log_scrub_cell *cells;
	size_t cell_count;
	/* With `repairs`, a job of LOG_SCRUB_STATES also saves this as the checkpoint, unless its size is 0. It is the
	 * state after the log's last entry, which must be durable and final. Copied by log_scrub_begin. */
	const void *checkpoint;
	uint32_t checkpoint_size;

	/* The answer of the last job. */
	enum log_scrub_finding finding;
	bool failed;         /* then a finding may not be repaired */
	bool recovered;      /* a store is whole, and the log has taken its entries' terms from it, as after a mend */
	uint64_t bytes;      /* that it read */
	char path[PATH_MAX]; /* of the file that the finding is about */
};

/* Takes the job for a scrub's place. Gives NULL at LOG_SCRUB_DONE, and while a chore or a job that verifies, mends,
 * cuts or installs is out; none of those may be begun while this one is. The job's error is not final. -ENOMEM. */
int log_scrub_begin(struct log *log, struct log_scrub *scrub, struct log_job **job);
/* Gives the place that was last saved, or the beginning. Blocks. */
void log_scrub_resume(struct log *log, struct log_scrub_place *place);
/* Gives a place that should not wait for its turn, and is to be scrubbed before the next chore: a pack in which a read
 * has found damage, or the states, when a copy is due. False when there is none. */
bool log_scrub_urgent(const struct log *log, struct log_scrub_place *place);
/* Moves a place on to the first unreadable file at or after it. False when there is none. */
bool log_scrub_unreadable(const struct log *log, struct log_scrub_place *place);

/* ---- Living with damage -------------------------------------------------------------------------------------- */

/* Whether the last job of LOG_SCRUB_STATES found neither the state at the log's present base nor its copy. */
bool log_base_lost(const struct log *log);
/* Reads the checkpoint: the end of the log that it was made at, and the state, which the caller frees. -ENOENT unless
 * there is a whole one, of a durable entry that the log has. Blocks. */
int log_checkpoint(struct log *log, struct log_tail *end, void **data, size_t *size);
/* Checks a log that was just opened. -EBADMSG, with a sentence, when it has lost entries at its end: a last store is
 * missing or was cut short, or it does not reach its checkpoint. Blocks. */
int log_check_end(struct log *log, struct clog_error *err);
/* Whether its last store may have had more frames, for example in a page that cannot be read. */
bool log_end_unsure(const struct log *log);
/* Checks a log that was just opened as `copied`. -EBADMSG, with a sentence, when an old store lies among newer ones
 * and may hold entries that a later leader has replaced. */
int log_check_mixed(const struct log *log, struct clog_error *err);
/* Accepts all three, durably, before anything is appended: until then each start finds the same. Returns the disk's
 * error. Blocks. */
int log_accept_end(struct log *log);
/* As log_mend_begin, with the frames of the damage's entries up to last_entry. If that is not its last one, nothing
 * after them can confirm them, so they must be final. The rest stays damaged, and can then be truncated. */
int log_mend_front_begin(struct log *log, const struct log_damage *damage, uint64_t last_entry, const void *data,
                         size_t size, struct log_job **job, struct clog_error *err);
/* As log_read_frame, but also gives a frame of records of which only items are damaged. Only its header, sessions and
 * runs may be used. */
int log_read_rows(struct log *log, uint64_t entry, struct log_frame **frame, struct clog_error *err);
/* The lowest offset of a log above one that could not be read, at which a viewed read may succeed; UINT64_MAX when
 * there is none. */
uint64_t log_readable_after(const struct log *log, uint32_t id, uint64_t offset);
/* Gives new packs numbers above this one. Otherwise one may get the name of a pack that was lost. */
void log_archive_number_above(struct log *log, uint64_t number);
/* If the entry is in the last segment, makes the next frame begin a new one, so that the entry can be trimmed. False
 * when it is not, and while no store is prepared. */
bool log_roll(struct log *log, uint64_t entry);

#endif
