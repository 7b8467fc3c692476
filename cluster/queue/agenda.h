/* A reader's *agenda* is a hidden log of *slips*: records that say how long a job waits (service/readers/slip.h).
 * Each failure, wake or due time appends one.
 *
 * A waiting job stays where it is in its log, so offsets, `lag`, `keep` and `skip` need no special case. Times and
 * reasons are not in the state machine, because every segment's index repeats that state.
 *
 * Every open record that has failed, was put off or was handed back is a *job* in the queue's timetable. The leader
 * builds that from the agenda and the failed marks, and adds the records with due times as it reads ahead. Without room
 * for a slip, or below SERVICE_AGENDA_LEVEL, a failure is a failed mark, and its job gets a slip later.
 *
 * 1. Only marks finish a job. A lost slip makes it run early and resets its attempts, but never loses it.
 * 2. An open job's last slip counts, unless a failed mark has more attempts.
 * 3. A slip is trimmed only when its job is done, or its successor is in the log.
 * 4. The entry that moves a reader back also removes its agenda.
 * 5. A new leader loads the agenda before it adopts takes or hands out records.
 * 6. A repeated `release TIME` never shortens a wait, and a wake never lengthens one.
 * 7. A date follows the time of day (core/clock.h), and never the record's timestamp.
 * 8. A duration that began in this term follows the monotonic clock. A step of the wall clock rewrites its slip.
 * 9. An inherited duration ends at its stored time of day, or its whole length after loading, whichever is first. A
 *    rewrite keeps the stored time, since this leader's clock may be the wrong one.
 * 10. Jobs with the same due time go out in the order of their offsets.
 *
 * The timetable has the time of a failure, not the end of its pause, so a change of retry= applies at once and
 * writes nothing. When dead slips outnumber live ones, the leader writes the live ones again and trims the rest. The
 * catalog has the counts of waiting and failing jobs, so that every member can show them. Waking all jobs is one
 * offset in the catalog. The leader reads ahead for due times only in logs that have had one.
 *
 * Only the leader reads the agendas, each by itself, so a million jobs of one reader delay no other reader after an
 * election. One time of day for every wait would be simpler than rules 7 to 9, but each step of the wall clock would
 * then shift all running durations. */
#ifndef CLOG_CLUSTER_QUEUE_AGENDA_H
#define CLOG_CLUSTER_QUEUE_AGENDA_H

#include "cluster/queue/timetable.h"
#include "cluster/state.h"

struct queue;
struct service_due;
struct ticket;

/* The `cause` of a job that a worker gave back with no failure or pause. It is due at once, and is not stored. */
#define JOB_RETURNED SERVICE_CAUSES

/* The reader's settings and the other inputs from which retry_sort computes a job's sets and its due time. */
struct retry_rule {
	uint64_t first_ns, most_ns; /* the reader's retry=: the first and the longest pause after a failure */
	int64_t delay_ms;           /* the reader's delay= */
	uint32_t attempts;
	bool ordered;         /* the reader allows only one record in flight */
	int64_t skew_ms;      /* the time of day minus cluster_now. All jobs share it, so that ties stay ties */
	int64_t loaded_ms;    /* when this leader began to load the jobs; inherited waits began before that */
	uint64_t rewrite_end; /* agenda records below this offset are being copied to its end; 0: none are */
};

/* The state of a background read through a log, one piece at a time. */
struct feed {
	uint64_t offset;
	struct feed_read *read; /* the pending read, or NULL */
	uint64_t failed_ms;     /* when the reads began to fail; 0: the last one did not fail */
	uint64_t again_ms;      /* no new read begins before this time */
};

struct agenda {
	struct timetable jobs;
	struct retry_rule rule;
	bool loaded;
	bool damaged; /* some records of the agenda could not be read */
	struct feed slips;
	struct feed records;       /* reads the reader's log, to find records with due times */
	uint64_t wanted_end;       /* a caller needs that search for due times to reach this offset */
	uint64_t rewound;          /* `jobs` allows for all rewinds up to this entry, which a replay may reveal late */
	uint64_t place;            /* the reader's offset, as last applied to `jobs` */
	uint64_t rewrite_position; /* the byte position that belongs to the offset rule.rewrite_end */
	uint64_t woken;            /* agenda_state.woken, if a wake of all jobs is not stored yet; else 0 */
	uint64_t used_ms;          /* when the agenda last had a waiting job */
};

/* ---- agenda.c: the jobs ---- */

/* Sets up an empty timetable of waiting jobs. The queue must be new, or have no tickets in its window. */
void agenda_init(struct queue *queue, const struct readers_row *row);
void agenda_finish(struct queue *queue);
/* Drops the waiting jobs that the reader has passed, or starts afresh if the reader was moved back. */
void agenda_refresh(struct queue *queue, const struct readers_row *row);
/* Adds a job to the queue's timetable, or replaces the one at its offset. Out of memory, it fails the member. */
void agenda_put(struct queue *queue, const struct job *job);
void agenda_remove(struct queue *queue, uint64_t offset);
/* Notes whether the record at this offset is now out with a worker. Does nothing unless it is a waiting job. */
void agenda_note_hand(struct queue *queue, uint64_t offset, bool in_hand);
/* Whether the queue may add another waiting job, given the limit SERVICE_WAITING_MAX that all queues share. */
bool agenda_has_room(const struct queue *queue);
/* Copies out why a job last failed; empty if that is unknown or unreadable. 0, or VERDICT_WAIT during a disk read. */
int agenda_reason(struct queue *queue, const struct job *job, char reason[SERVICE_FAILURE_SIZE]);
/* Whether the leader needs a queue for the reader even with no workers, because it has or may get waiting jobs. */
bool agenda_is_wanted(const struct cluster *cluster, const struct readers_row *row);

/* ---- intake.c: loading the jobs ---- */

/* Does one step of loading the queue's waiting jobs from its agenda, or of searching its log for due times, and
 * schedules the queue again if there is more to do. Returns true once the agenda is loaded. */
bool intake_advance(struct queue *queue, const struct readers_row *row);
/* If the whole agenda has been read, adds the jobs that have failed marks, and sets `loaded`. */
void intake_complete(struct queue *queue, const struct readers_row *row);
/* Whether the queue already tracks a record, with a ticket or as a waiting job. */
bool intake_has(const struct queue *queue, uint64_t offset);
/* Advances *offset to the next record that is unhandled, and has neither a ticket nor a waiting job. Returns false if
 * it stops early to keep the step short; it then schedules the queue to continue. */
bool intake_seek(struct queue *queue, const struct readers_row *row, uint64_t *offset);
/* Whether the log has been searched for due times up to `end`. If not, this asks for that search. */
bool intake_knows(struct queue *queue, uint64_t end);
/* Searches the log for due times again, because records that were passed over may have to wait after all. */
void intake_search_again(struct queue *queue);
/* intake_stop abandons a queue's pending reads. intake_finish frees all pending reads when the member ends. */
void intake_stop(struct queue *queue);
void intake_finish(struct cluster *cluster);

/* ---- retry.c: when jobs are due ---- */

/* Returns a job's sets as bits and gives its due time: the timetable's callback. `arg` is a struct retry_rule. */
unsigned retry_sort(const void *arg, const struct job *job, int64_t *due_ms);
/* Updates the queue's retry_rule if the reader's delivery settings have changed, or the wall clock has stepped. */
void retry_follow(struct queue *queue, const struct readers_row *row);
/* Convert between a job and its stored form. They leave out the failure's reason, and the slip's own offset. */
struct job retry_job_of_slip(const struct service_slip *slip);
struct service_slip retry_slip_of_job(const struct job *job);
struct job retry_job_of_mark(const struct queue *queue, const struct marks_failure *mark);
/* The job of a record with a due time. */
struct job retry_job_of_record(const struct queue *queue, const struct service_record *record,
                               const struct service_due *due);
/* The waiting job that a TICKET_FAILED turns into, once the worker's failure or `release TIME` is in the log. */
struct job retry_job_of_ticket(const struct ticket *ticket);
/* The wall-clock time from which a job may go to a worker. */
uint64_t retry_due_ns(const struct queue *queue, const struct job *job);
/* The time of day for which a job is still waiting because of its due time or a `release TIME`; otherwise 0. */
uint64_t retry_put_off_ns(const struct queue *queue, const struct job *job);
/* Makes a waiting job due now. Returns false if it is due already, or has used up its attempts. */
bool retry_wake(const struct retry_rule *rule, struct job *job, uint64_t now_ms);

/* ---- slips.c: the agenda's entries ---- */

/* Whether a failure could be stored in the queue's agenda now: the cluster's level and its disks allow that. */
bool slips_are_possible(const struct queue *queue);
/* Stores the failures of the pending tickets in their agendas where possible, and makes them waiting jobs. */
void slips_save_failures(struct cluster *cluster);
/* Proposes one entry that stores the queue's unsaved jobs from an offset on, as many as fit. False if it did not. */
bool slips_save_jobs(struct queue *queue, uint64_t from);
/* Queues the agenda for the next slips_publish, because its jobs have changed or it may need a trim. */
void slips_revise(struct queue *queue);
/* Proposes the job counts and trims of the changed agendas. With `saves`, it first stores some unsaved jobs. */
void slips_publish(struct cluster *cluster, bool saves);

#endif
