/* job: the internals of jobs.h. A `struct job` is one *slot* of --jobs: it runs one command at a time, for one record
 * after another. A slot gets records either under a hold (an exclusive lease on the reader) or by takes (one at a time
 * from the work queue).
 *
 *   jobs.c         the loop, and the states of a slot
 *   outcome.c      turns a command's replies and exit status into an answer for its record
 *   job_hold.c     gets records under a hold
 *   job_take.c     gets records by takes
 *   job_end.c      decides when a worker that uses takes without --follow is done
 *   dead_letter.c  the log of --dead-letter
 *   handler.c      a command's process, with handler_input.c for its stdin and relay.c for its stderr
 *
 * Callbacks only wake the loop. The loop checks every slot's state itself, so it may block in a call at any point.
 *
 * If the cluster cannot store the time of `release TIME`, the slot keeps its job until the cluster can, or until
 * that time has passed. */
#ifndef CLOG_CMD_CONSUME_JOB_H
#define CLOG_CMD_CONSUME_JOB_H

#include "cmd/consume/handler.h"
#include "cmd/consume/jobs.h"
#include "service/cursor.h"
#include "service/readers/queue.h"

#include <uv.h>

#define JOB_LISTEN_MS 50u /* how often the replies of running commands are read */
#define JOB_NO_RECORD UINT64_MAX

enum job_state {
	JOB_IDLE,    /* waiting for a record */
	JOB_RUNNING, /* the command is running */
	JOB_FAILED,  /* the command has failed; the failure counts at due_ms, unless a signal stops clog first */
};

struct job {
	struct jobs *jobs;
	enum job_state state;
	struct service_read read; /* the current record */
	uint64_t attempt;
	bool open; /* the record has not been acknowledged, released or failed yet */
	struct handler handler;
	uint64_t heard_ms;           /* when the command started, or last replied */
	uint64_t due_ms;             /* JOB_RUNNING: when to check for a hang. JOB_FAILED: when the failure counts */
	uint64_t again_ms;           /* fetch no new record before this time */
	uint64_t failed;             /* the offset of the last record that failed in this slot, or JOB_NO_RECORD */
	struct service_word failure; /* the reply or reason with which that record failed */
	struct {
		struct service_take take;
		struct service_cursor cursor;
		bool asked;   /* a take has begun, and needs service_take_end */
		bool seen;    /* its record went to a command or the dead-letter log, or was answered */
		bool repeats; /* its record was answered by repeating an earlier answer */
		struct {
			struct jobs_answer answer; /* one that the cluster lacks: from a hold, or `release TIME` */
			uint64_t repeat_ms;        /* do not repeat the answer before this time */
			uint64_t forget_ms;        /* the answer expires at this time */
		} owed;
	} taking;
};

/* The operations of a source of records: a hold on the reader, or takes from its work queue. */
struct job_kind {
	/* Sets up the source, calls jobs_loop, and cleans up. */
	void (*run)(struct jobs *jobs);
	/* Sets job->read and job->attempt and returns true, if a record is available now. */
	bool (*fetch)(struct job *job);
	/* Sends a reply for the record to the cluster, even if this worker has lost the record. */
	void (*say)(struct job *job, const struct service_word *word);
	/* Whether the unanswered record is still assigned to this slot. */
	bool (*has_record)(const struct job *job);
	/* Cleans up after a record. Returns whether the slot still waits for the cluster. */
	bool (*tend)(struct job *job);
	/* Fetches the reader's current state and settings from the cluster. Returns 0 or a negative errno. */
	int (*find_reader)(struct jobs *jobs, struct service_reader *reader);
	/* Waits for an event; for at most JOB_LISTEN_MS if a slot is busy. */
	void (*wait)(struct jobs *jobs, bool busy);
};
extern const struct job_kind job_hold_kind, job_take_kind;

struct jobs {
	struct jobs_source *source;
	const struct job_kind *kind;
	int status;
	bool done;          /* all records below source->end are handled */
	uint64_t listen_ms; /* when to read the commands' replies next */
	bool warned;        /* the warning about an unknown reply was printed */
	/* These two decide whether the exit statuses 126 and 127 mean a broken command or a bad record. */
	bool has_run;     /* some command has ended with a status other than those */
	uint64_t suspect; /* the first record with 126 or 127 since the last other status, or JOB_NO_RECORD */
	struct service_delivery lent; /* settings temporarily given to the reader on a full disk; attempts 0: none */
	struct {
		uint64_t look_ms; /* when to ask the cluster next whether all records are done */
		uint64_t awaited; /* the record that the last such check decided to wait for, or 0 */
		uv_timer_t timer;
		uv_poll_t news;
	} taking;
	size_t count;
	struct job all[];
};

/* ---- jobs.c ---- */

uint64_t jobs_now_ms(void);
/* Whether clog is stopping, so that no more commands may start. */
bool jobs_are_ending(const struct jobs *jobs);
/* Runs commands until jobs_are_ending and no slot is busy. */
void jobs_loop(struct jobs *jobs);

/* ---- outcome.c: each outcome_of function answers for a record that has no answer yet ---- */

/* Handles a reply other than `working`. */
void outcome_of_word(struct job *job, const struct service_word *word);
/* Handles a command that has ended and may have corrupted its stdin with its replies: releases the record. */
void outcome_of_garbled(struct job *job);
/* Handles a command that has ended without a reply, by its exit status. */
void outcome_of_result(struct job *job);
/* Whether to delay outcome_of_result: the failure would cost an attempt, but may come from a stop signal that has not
 * reached clog yet. */
bool outcome_may_be_stop(const struct job *job);
/* Moves a record to the dead-letter log without running the command, because it has already used up --attempts. */
void outcome_of_used_up(struct job *job);

/* ---- job_end.c ---- */

/* Asks the cluster whether every record below source->end is done, or is postponed and not worth waiting for. */
bool job_end_is_reached(struct jobs *jobs);

/* ---- dead_letter.c ---- */

/* Appends a copy of the slot's record to the dead-letter log. Sets *delegated instead if the disks are full and the
 * cluster will move the record after enough failed attempts. Returns CLOG_OK, or an exit status with a message. */
int dead_letter_append(struct job *job, uint64_t attempts, bool *delegated);
/* Undoes the temporary changes that dead_letter_append has made to the reader's settings. */
void dead_letter_finish(struct jobs *jobs);

#endif
