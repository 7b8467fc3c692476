/* A reader's agenda at the leader; private to this folder. service/readers/slip.h says what a slip is.
 *
 * Every open record that has failed, was put off or was handed back is a *job* in the queue's timetable. The leader
 * builds that from the agenda and the failed marks, and adds the records with due times as it reads ahead. Without room
 * for a slip, or below SERVICE_AGENDA_LEVEL, a failure is a failed mark, and its job gets a slip later.
 *
 * 1. Only marks finish a job. A lost slip makes it early and resets its attempts, but never loses it.
 * 2. An open job's last slip counts, unless a failed mark has more attempts.
 * 3. A slip is trimmed only when its job is done, or its successor is in the log.
 * 4. The entry that moves a reader back also removes its agenda.
 * 5. A new leader loads the agenda before it adopts takes or hands out records.
 * 6. A repeated `release TIME` never shortens a wait, and a wake never lengthens one.
 * 7. A job is early by at most the difference between the leaders' clocks. Within a term, durations run on the clock
 *    that never leaps.
 *
 * The timetable has the time of a failure, not the end of its pause, so a change of retry= applies at once and
 * writes nothing. When dead slips outnumber live ones, the leader writes the live ones again and trims the rest. The
 * catalog has the counts of waiting and failing jobs, so that every member can show them. Waking all jobs is one
 * offset in the catalog. The leader reads ahead for due times only in logs that have had one. */
#ifndef CLOG_CLUSTER_QUEUE_AGENDA_H
#define CLOG_CLUSTER_QUEUE_AGENDA_H

#include "cluster/queue/timetable.h"
#include "cluster/state.h"

struct queue;
struct ticket;

/* The cause of a job that was handed back without a failure or a pause. It is due, and needs no slip. */
#define JOB_RETURNED SERVICE_CAUSES

/* All that decides a job's sets and its due time, besides the job. */
struct retry_rule {
	uint64_t first_ns, most_ns; /* the reader's retry= */
	uint32_t attempts;
	bool ordered;         /* in_flight is 1 */
	int64_t skew_ms;      /* the time of day less cluster_now */
	uint64_t rewrite_end; /* slips below it are being written again; 0: none are */
};

/* Reads a log from an offset on, a piece at a time. */
struct feed {
	uint64_t offset;
	struct feed_read *read; /* that is pending, or NULL */
	uint64_t failed_ms;     /* since when reads fail; 0: the last one did not */
	uint64_t again_ms;      /* no read begins before */
};

struct agenda {
	struct timetable jobs;
	struct retry_rule rule;
	bool loaded;
	bool damaged; /* some slips could not be read */
	struct feed slips;
	struct feed records;       /* those below its offset were searched for due times */
	uint64_t wanted_end;       /* somebody waits for that search to get here */
	uint64_t rewound, place;   /* of the reader, when the jobs were last compared with it */
	uint64_t rewrite_position; /* of rule.rewrite_end */
	uint64_t woken;            /* for the next entry, as in struct agenda_state; 0: no news */
	uint64_t used_ms;          /* when it last had a job */
};

/* ---- agenda.c: the jobs ---- */

/* The queue is new, or has no tickets in its window. */
void agenda_init(struct queue *queue, const struct readers_row *row);
void agenda_finish(struct queue *queue);
/* Follows the reader's row: its place, its settings, and a move back. */
void agenda_refresh(struct queue *queue, const struct readers_row *row);
/* Adds or replaces a job. Without memory the member fails. */
void agenda_put(struct queue *queue, const struct job *job);
void agenda_remove(struct queue *queue, uint64_t offset);
/* A ticket has got the record, or has it no longer. */
void agenda_note_hand(struct queue *queue, uint64_t offset, bool in_hand);
/* How many attempts of a record have failed. */
uint32_t agenda_failures(const struct queue *queue, uint64_t offset);
/* Whether the reader may get more waiting jobs, by SERVICE_WAITING_MAX. */
bool agenda_has_room(const struct queue *queue);
/* Gives a job's reason, which is empty if it has none or it cannot be read. 0, or VERDICT_WAIT for a lookup. */
int agenda_reason(struct queue *queue, const struct job *job, char reason[SERVICE_FAILURE_SIZE]);
/* Whether the leader keeps a queue for the reader although no take asks for it. */
bool agenda_is_wanted(const struct cluster *cluster, const struct readers_row *row);

/* ---- intake.c: where they come from ---- */

/* Loads a piece of the agenda, or searches a piece of the log for due times, and touches the queue if there is more.
 * True once the agenda is loaded. */
bool intake_advance(struct queue *queue, const struct readers_row *row);
/* Ends the loading if the agenda has nothing more to read. */
void intake_complete(struct queue *queue, const struct readers_row *row);
/* Whether a record is in the window or a job. */
bool intake_has(const struct queue *queue, uint64_t offset);
/* Moves an offset to the next record that is not handled, in the window, or a job. False if that is still further on:
 * the queue is touched then. */
bool intake_seek(struct queue *queue, const struct readers_row *row, uint64_t *offset);
/* Whether all due times below an offset are known. If not, they will be searched for. */
bool intake_knows(struct queue *queue, uint64_t end);
/* Abandons the queue's reads; frees those that the host will not answer any more. */
void intake_stop(struct queue *queue);
void intake_finish(struct cluster *cluster);

/* ---- retry.c: their times ---- */

/* The timetable's `sort`, for a struct retry_rule. */
unsigned retry_sort(const void *arg, const struct job *job, int64_t *due_ms);
/* Makes the rule follow the reader's delivery and the clock. */
void retry_follow(struct queue *queue, const struct readers_row *row);
/* Turn a slip into a job and back, but for the reason and for where the slip is. */
struct job retry_job_of_slip(const struct cluster *cluster, const struct service_slip *slip);
struct service_slip retry_slip_of_job(const struct cluster *cluster, const struct job *job);
struct job retry_job_of_mark(const struct queue *queue, const struct marks_failure *mark);
/* What becomes of the job of a TICKET_FAILED once an entry has its word. */
struct job retry_job_of_ticket(const struct ticket *ticket);
/* The time of day from which a job may go out. */
uint64_t retry_due_ns(const struct queue *queue, const struct job *job);
/* Makes a job due now. False if it is already. */
bool retry_wake(const struct retry_rule *rule, struct job *job, uint64_t now_ms);

/* ---- slips.c: the agenda's entries ---- */

/* Whether a failure in the queue would get a slip now. */
bool slips_are_possible(const struct queue *queue);
/* Makes an entry of the TICKET_FAILED that are pending, as far as they can have slips, and lets them rest. */
void slips_save_failures(struct cluster *cluster);
/* Makes an entry of a queue's unsaved jobs from an offset on, as many as fit. False if it has made none. */
bool slips_save_jobs(struct queue *queue, uint64_t from);
/* The queue's jobs have changed, or its agenda may need care. */
void slips_revise(struct queue *queue);
/* Makes an entry of the figures and trims of the revised queues. With `saves` their unsaved jobs come first. */
void slips_publish(struct cluster *cluster, bool saves);

#endif
