/* Finding damage, and working despite it. This header continues the library's manual in log.h and views.h.
 *
 * A *scrub* reads every file of a log, one file per job, bypassing the page cache where the disk allows that. It
 * repairs data of which the folder has a second copy, and reports other damage as a read would: through log_damage and
 * log_archive_lacks.
 *
 * A file is *unreadable* while its damage may be just a passing read error. It can be repaired from a checked copy, but
 * nothing is rebuilt from it, and the next scrub that finds it intact clears the damage.
 *
 * The user's state at the log's base cannot be rebuilt from entries, so the log keeps a *copy* of it, and of the state
 * that will be the next base. A *checkpoint* is the state after a recent entry, for when an entry before it cannot be
 * read.
 *
 * So the state in the oldest index is repaired from its copy (*.state), a later index or the checkpoint. A segment's
 * header is repaired from its index, the previous segment or `base`, and a cell file from its second slot. A running
 * member can also rewrite headers and cell files from memory.
 *
 * A damaged or missing index is rebuilt from its segment, and so is a missing *.state file. A member does not start
 * if it cannot repair the state in the oldest index, a segment's header, `identity`, `vote` or `base`. If it cannot
 * repair `birth` or `stamps`, it treats its folder as an old copy. */
#ifndef CLOG_LOG_SCRUB_H
#define CLOG_LOG_SCRUB_H

#include "log/log.h"

#include <limits.h>

/* ---- Scrubbing ----------------------------------------------------------------------------------------------- */

/* The stages of a pass, in order. */
enum log_scrub_stage {
	LOG_SCRUB_CELLS,    /* the user's cell files, then the log's own */
	LOG_SCRUB_STATES,   /* the user's state at the log's base, and the spare copies of states */
	LOG_SCRUB_SEGMENTS, /* each store with its index */
	LOG_SCRUB_PACKS,
	LOG_SCRUB_DONE,
};

/* The progress of a scrub's pass over all files. All zeros is the beginning. */
struct log_scrub_place {
	enum log_scrub_stage stage;
	uint64_t number; /* next to check, by stage: a cell's index, an entry in a segment, or the lowest pack number */
	uint64_t last_entry, last_pack; /* the pass skips entries and packs after these; 0: not set yet */
	bool incomplete;                /* a job of the pass has failed */
	uint64_t ended_ns;              /* when the last pass ended; 0: none has */
	uint64_t passed_ns;             /* when the last pass without a failed job ended */
};

enum log_scrub_finding {
	LOG_SCRUB_WHOLE,
	LOG_SCRUB_FLAWED,  /* damage that the folder's own data can repair; repaired if `repairs` is set */
	LOG_SCRUB_DAMAGED, /* damage that needs a copy from elsewhere; in packs, only to live records */
};

struct log_scrub_cell {
	const char *name;
	bool busy;         /* the user writes the cell during the scrub, so it must repair the cell itself */
	const void *value; /* the value to restore if both slots are damaged; NULL if unknown */
	size_t size;
};

/* The settings and results of a scrub: a whole pass, or a single step. Each job borrows the struct, and everything that
 * it points to, until log_job_end. */
struct log_scrub {
	struct log_scrub_place place; /* each job advances it, even one that fails */
	bool repairs;                 /* repair damage; if false, the scrub writes nothing */
	bool patient; /* if a read error hides the state in an index, keep that index instead of rebuilding it */
	bool resumes; /* each job saves `place` for log_scrub_resume, without a sync */
	uint64_t time_ns;             /* now, since 1970 */
	const char *folder;           /* holds the user's cell files; missing ones are skipped */
	const struct log_scrub_cell *cells;
	size_t cell_count;
	/* With `repairs`, a job of LOG_SCRUB_STATES also saves this as the checkpoint, unless its size is 0. It is the
	 * state after the log's last entry, which must be durable and final. Copied by log_scrub_begin. */
	const void *checkpoint;
	uint32_t checkpoint_size;

	/* The result of the last job. */
	enum log_scrub_finding finding;
	bool failed;         /* the job failed, so the damage in `finding` may not have been repaired */
	bool recovered;      /* the log has taken a segment's terms from its store anew, as after a repair */
	uint64_t bytes;      /* how many bytes the job read */
	char path[PATH_MAX]; /* the file that `finding` is about */
};

/* Creates the job for the next step of a scrub. *job is NULL at LOG_SCRUB_DONE, and while a chore or a job that
 * verifies, repairs, truncates or installs is in progress; none of those may begin until this job ends. An error of the
 * job does not stop the log. Fails with -ENOMEM. */
int log_scrub_begin(struct log *log, struct log_scrub *scrub, struct log_job **job);
/* Loads the scrub's last saved progress, or gives the beginning if none is saved. Blocks. */
void log_scrub_resume(struct log *log, struct log_scrub_place *place);
/* Gives a place to scrub out of turn, before the next chore: a pack in which a read has found damage, or the states if
 * one needs a spare copy. Returns false if nothing is urgent. */
bool log_scrub_urgent(const struct log *log, struct log_scrub_place *place);
/* Advances *place to the first file at or after it that had a read error. Returns false if no such file is left. */
bool log_scrub_unreadable(const struct log *log, struct log_scrub_place *place);

/* ---- Living with damage -------------------------------------------------------------------------------------- */

/* Whether the last job of LOG_SCRUB_STATES found neither the state at the log's present base nor its copy. */
bool log_base_lost(const struct log *log);
/* Reads the checkpoint: the log's end when it was made, and the user's state, which the caller frees. -ENOENT unless
 * the checkpoint is intact and belongs to a durable entry of this log. Blocks. */
int log_checkpoint(struct log *log, struct log_tail *end, void **data, size_t *size);
/* Checks whether a log that was just opened has lost entries at its end: its last store is missing or truncated, or it
 * ends before its checkpoint. If so, returns -EBADMSG with a message. Blocks. */
int log_check_end(struct log *log, struct clog_error *err);
/* Whether the log's last store may have lost frames at its end: in an unreadable page, or in a damaged last write. */
bool log_end_unsure(const struct log *log);

/* The part of the last write that log_open has dropped, because it was not valid. */
struct log_last_write {
	uint64_t first_entry, last_entry;   /* 0: nothing was dropped */
	uint64_t first_offset, next_offset; /* of its records, as far as they are known */
	/* A crash during the write cannot explain it, so it may have been synced; and that is why log_end_unsure holds.
	 * Later starts say so too, until log_accept_end. */
	bool damaged;
};
struct log_last_write log_last_write(const struct log *log);
/* Whether a durable entry's own header can be read, and so proves the entry's term. Otherwise log_term may give the
 * term of an earlier entry. Blocks. */
bool log_shows_term(struct log *log, uint64_t entry);
/* Checks a log that was just opened with the option `copied`. Returns -EBADMSG with a message if an old store lies
 * among newer ones and may hold entries that a later leader has replaced. */
int log_check_mixed(const struct log *log, struct clog_error *err);
/* Durably accepts the losses that log_check_end, log_end_unsure and log_check_mixed report; until then, every start
 * reports them again. Call it before any append. Returns the disk's error. Blocks. */
int log_accept_end(struct log *log);
/* As log_mend_begin, but repairs only the entries up to last_entry. If the damage goes on past it, no later frame can
 * confirm the new ones, so they must be known to be final. The rest stays damaged, and can then be truncated. */
int log_mend_front_begin(struct log *log, const struct log_damage *damage, uint64_t last_entry, const void *data,
                         size_t size, struct log_job **job, struct clog_error *err);
/* As log_read_frame, but also accepts a frame of records in which only the items are damaged. The caller may use only
 * the frame's header, sessions and runs. */
int log_read_rows(struct log *log, uint64_t entry, struct log_frame **frame, struct clog_error *err);
/* After a read of `offset` in the log `id` has failed: the next offset at which a viewed read may succeed, or
 * UINT64_MAX if no later record is readable. */
uint64_t log_readable_after(const struct log *log, uint32_t id, uint64_t offset);
/* Makes new packs get numbers above `number`, so that none reuses the name of a lost pack. */
void log_archive_number_above(struct log *log, uint64_t number);
/* If the entry is in the last segment, makes the next frame begin a new segment, so that the entry can be trimmed.
 * Returns false if the entry is in another segment, or if the next store is not prepared yet. */
bool log_roll(struct log *log, uint64_t entry);

#endif
