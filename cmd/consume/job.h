/* job: the parts of jobs.h. A job runs one command at a time, for one record after another.
 *
 *     jobs.c          the loop, and a job's way through its states
 *     outcome.c       what a command's words and exit status mean for its record
 *     job_hold.c      records under a hold
 *     job_take.c      records by takes
 *     job_end.c       when a worker that takes and does not follow the log is done
 *     dead_letter.c   the log of --dead-letter
 *     handler.c       a command's process, with handler_input.c for its stdin and relay.c for its stderr
 *
 * Callbacks only wake the loop: it looks at every job's state itself, and so may block in a call at any point. */
#ifndef CLOG_CMD_CONSUME_JOB_H
#define CLOG_CMD_CONSUME_JOB_H

#include "cmd/consume/handler.h"
#include "cmd/consume/jobs.h"
#include "service/cursor.h"
#include "service/readers/queue.h"

#include <uv.h>

#define JOB_LISTEN_MS 50u /* how often the words of running commands are read */
#define JOB_NO_RECORD UINT64_MAX

enum job_state {
	JOB_IDLE,    /* it waits for a record */
	JOB_RUNNING, /* its command does */
	JOB_FAILED,  /* its command has failed. That counts at due_ms, unless a signal stops clog first */
};

struct job {
	struct jobs *jobs;
	enum job_state state;
	struct service_read read; /* its record */
	uint64_t attempt;
	bool open; /* the record has had no answer yet */
	struct handler handler;
	uint64_t heard_ms;           /* when the command began, or last said `working` */
	uint64_t due_ms;             /* RUNNING: when to check whether the command hangs. FAILED: see there */
	uint64_t again_ms;           /* no new record before then */
	uint64_t failed;             /* the record that has failed here last, or JOB_NO_RECORD */
	struct service_word failure; /* how it has */
	struct {
		struct service_take take;
		struct service_cursor cursor;
		bool asked;   /* the take needs service_take_end */
		bool seen;    /* its record has gone to a command, or aside */
		bool repeats; /* or got an earlier answer again */
		struct {
			struct jobs_answer answer; /* from the hold, or a `release TIME` that is not stored */
			uint64_t repeat_ms;        /* it is not given again before then */
			uint64_t forget_ms;        /* from then on there is none */
		} owed;
	} taking;
};

/* Where records come from. */
struct job_kind {
	/* Calls jobs_loop. */
	void (*run)(struct jobs *jobs);
	/* Sets the job's record and attempt, if there is one for it now. */
	bool (*fetch)(struct job *job);
	/* Passes a word on, even if the record was taken away. */
	void (*say)(struct job *job, const struct service_word *word);
	/* Whether an open record is still the job's. */
	bool (*has_record)(const struct job *job);
	/* Cleans up after a record. Returns whether the job still waits for the cluster. */
	bool (*tend)(struct job *job);
	/* Asks the cluster for the reader's settings. 0 or a negative errno. */
	int (*find_delivery)(struct jobs *jobs, struct service_delivery *delivery);
	/* Waits for news; for JOB_LISTEN_MS at most if a job is busy. */
	void (*wait)(struct jobs *jobs, bool busy);
};
extern const struct job_kind job_hold_kind, job_take_kind;

struct jobs {
	struct jobs_source *source;
	const struct job_kind *kind;
	int status;
	bool done;          /* all records below the end are handled */
	uint64_t listen_ms; /* when to read words next */
	bool warned;        /* of text that is no word */
	/* For the statuses 126 and 127. */
	bool has_run;                 /* a command has ended with another status */
	uint64_t suspect;             /* the first record with such a status since then, or JOB_NO_RECORD */
	struct service_delivery lent; /* what this process has given the reader on a full disk; attempts 0: nothing */
	struct {
		uint64_t look_ms; /* when to ask whether all is done */
		uint64_t awaited; /* a record that the last look found worth waiting for, or 0 */
		uv_timer_t timer;
		uv_poll_t news;
	} taking;
	size_t count;
	struct job all[];
};

/* ---- jobs.c ---- */

uint64_t jobs_now_ms(void);
/* Whether no more commands are to be started. */
bool jobs_are_ending(const struct jobs *jobs);
/* For takes: fetches the reader as it is now. 0 or a negative errno. */
int jobs_find_reader(struct jobs *jobs, struct service_reader *reader);
/* Runs until that is so and no job is busy. */
void jobs_loop(struct jobs *jobs);

/* ---- outcome.c. Each of these answers for an open record. ---- */

/* The command has written a word other than `working`. */
void outcome_of_word(struct job *job, const struct service_word *word);
/* The command has ended, and its words may have spoiled its input. */
void outcome_of_garbled(struct job *job);
/* The command has ended without a word, with the handler's result. */
void outcome_of_result(struct job *job);
/* Whether to wait for a signal before that, because the result is a failure that would cost something. */
bool outcome_may_be_stop(const struct job *job);
/* The record has used up --attempts before it came here. */
void outcome_of_used_up(struct job *job);

/* ---- job_end.c ---- */

/* Asks the cluster whether nothing is left to wait for below the source's end. */
bool job_end_is_reached(struct jobs *jobs);

/* ---- dead_letter.c ---- */

/* Appends a copy of the job's record. *delegated: the disks are full, and the cluster will move the record after enough
 * failed attempts. Returns CLOG_OK, or a status with a sentence. */
int dead_letter_append(struct job *job, uint64_t attempts, bool *delegated);
/* Takes back what that has changed in the reader's settings. */
void dead_letter_finish(struct jobs *jobs);

#endif
