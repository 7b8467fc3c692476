/* The leader's memory of work queues; private to this folder. A *ticket* stands for a take, for a record that has been
 * out, or for both. A take's first update in an epoch finds or creates its ticket.
 *
 *   NEW --> WAITING --given--> OUT --ok--> ACKED --in an entry--> PROPOSED --applied--> ENDED
 *    |                          |            +<--> DEFERRED                               ^
 *    |                          +--failed or put off--> FAILED --in an entry--+           |
 *    |                          +--unseen-------------------------------------+--> RESTING
 *    |                          +<--> ORPHANED --lease is over----------------+           |
 *    +--a dead letter--> SET_ASIDE --applied----------------------------------------------+
 *
 * When a leader *adopts* a record that an earlier one gave out, the ticket goes from NEW to OUT, or to PROPOSED if the
 * record is handled. A waiting record is a job in the timetable (agenda.h). Its ticket stays RESTING only to hold an
 * unsaved reason, or the token for a late `ok`, which brings a FAILED or RESTING ticket back to OUT. A new PROPOSED
 * ticket answers the take of a FAILED one. All tickets end with their term or their reader. A ticket with a record also
 * ends when a move, a trim, a skip or a hold overtakes it. */
#ifndef CLOG_CLUSTER_QUEUE_TICKET_H
#define CLOG_CLUSTER_QUEUE_TICKET_H

#include "base/observe/limit.h"
#include "base/state/state.h"
#include "cluster/queue/agenda.h"

enum ticket_state {
	TICKET_NEW,       /* just created; its creator changes the state at once */
	TICKET_WAITING,   /* a worker waits for a record */
	TICKET_OUT,       /* a worker has the record */
	TICKET_ORPHANED,  /* its session or take has ended; the record stays out until due_ms, for a resume */
	TICKET_ACKED,     /* the acknowledgement waits for the next entry */
	TICKET_DEFERRED,  /* the acknowledgement found no free mark or no reader; the next tick retries it */
	TICKET_FAILED,    /* the failed attempt, or the `release TIME`, waits for the next entry */
	TICKET_RESTING,   /* its record waits in the timetable for another attempt */
	TICKET_PROPOSED,  /* the worker's answer is in `entry`; the ticket ends when that is applied */
	TICKET_SET_ASIDE, /* the record's dead letter is in `entry`; the ticket ends when that is applied */
	TICKET_ENDED,     /* ticket_end frees it */
	TICKET_STATES
};

/* The ticket states in which a worker may have the record. */
#define TICKETS_OUT (STATE(TICKET_OUT) | STATE(TICKET_ORPHANED))
/* The ticket states in which a worker has acknowledged the record, but the log does not have that yet. */
#define TICKETS_ACKED (STATE(TICKET_ACKED) | STATE(TICKET_DEFERRED))

struct ticket {
	TAILQ_ENTRY(ticket) link; /* in the list of its state, if that has one */
	enum ticket_state state;
	struct queue *queue;
	struct queue_session *session; /* the session with the worker's member; NULL: no take is attached */
	uint64_t member, epoch;        /* the member and the epoch of its latest session */
	uint32_t id, attempt;          /* the take's id at its member; the record's attempt, from 1 */
	uint64_t token, offset, since_ns;
	struct service_worker worker;
	bool at_once;  /* the worker wants a record only if one is available now */
	bool declined; /* its worker has handed the record back, and cannot acknowledge it any more */
	uint64_t end;  /* with at_once: there is no "no job" before the log is applied up to this offset */
	int status;    /* the status for the worker once `entry` is applied */
	uint64_t due_ms, entry;
	uint64_t displaced_ms; /* until then, the worker may have the record through another take (queues.h) */
	uint64_t last_asked; /* the member that got the worker's last request; 0: unknown, or the worker has left it */
	bool expired;        /* the attached take has timed out, which counts as a failure at displaced_ms */
	/* The details of the worker's last failure or `release TIME`. */
	char *reason;      /* NULL: none. It stays with the record until the next failure, or until it is stored */
	uint64_t pause_ns; /* the pause that the worker asked for; 0: none; SERVICE_PAUSE_FINAL: no retry */
	bool puts_off;     /* the worker said `release TIME`, which counts as no failure */
};

/* The kinds of first attempts, which the brake (brake.c) holds back. */
enum brake_kind {
	BRAKE_RECORD, /* a new record */
	BRAKE_JOB,    /* a job of JOBS_FRESH that has become due */
	BRAKE_KINDS
};

/* The leader's state for a reader that has workers or waiting jobs, or may get waiting jobs (agenda_is_wanted). */
struct queue {
	TAILQ_ENTRY(queue) link, touch, revise;
	bool touched, revised; /* it is in the list of that name in struct dispatch */
	bool idle;             /* it has no records to hand out, so ticks skip it; only a new entry can change that */
	struct cluster *cluster;
	struct service_watch watch;
	uint32_t reader, log;
	uint64_t grant;  /* the reader's grant to its workers (readers_row); 0: the workers do not have the reader */
	uint64_t cursor; /* the next new record: each unhandled one below it has a ticket or is a waiting job */
	struct ticket_list waiting;
	struct ticket **window;   /* the tickets that have a record (TICKET_OUT to TICKET_RESTING), by offset */
	uint32_t count, capacity; /* the used and allocated length of `window`; all tickets would fit */
	uint32_t tickets;
	uint32_t counts[TICKET_STATES]; /* the number of tickets in each state; TICKET_ENDED only grows */
	uint32_t at_once;               /* the number of tickets in `waiting` that have at_once set */
	uint32_t deferred;              /* the number of members' updates that wait for the agenda to load */
	uint64_t unknown_ms;            /* until then, workers whose updates were dropped or refused may have records */
	uint64_t turn_ms, hold_ms;      /* until when the workers have priority; until when a hold is waiting */
	uint64_t patience_ms;           /* for how long a waiting hold stops the workers before their next turn */
	bool job_went_last;             /* the last record that went out was a waiting job, not a new record */
	uint64_t failing_offset;        /* the failing job that the metrics last showed (crews.c) */
	struct agenda agenda;
	struct {
		uint32_t failures;          /* the number of first attempts that have failed in a row */
		uint64_t probe_ms[BRAKE_KINDS]; /* from this time one of that kind may go out despite the failures */
		struct observe_limit event; /* rate limit of queue_braked and queue_full */
	} brake;
	struct {
		uint64_t from, again_ms;    /* after an error, jobs below `from` are retried only at again_ms */
		struct observe_limit event; /* rate limit of the event dead_letter_failed */
		/* Under these limits, retention wants to trim to `end`. It has waited at `spared` since since_ms. */
		uint64_t end, retain_bytes, retain_ns, spared, since_ms;
	} aside;
	struct {
		uint64_t offset;          /* the record whose time was last read */
		struct log_record record; /* its term, entry and time; time_ns 0: none was read */
		uint64_t end, end_ms;     /* the records below `end` already existed at end_ms */
	} delay;
};

/* ---- ticket.c ---- */

/* Whether this member leads and is ready. If its term has ended, this first frees all queues. */
bool queue_leads(struct cluster *cluster);
/* Whether a lease that ends at that time is over. A leader that has stood still could hear no worker meanwhile, so it
 * first waits for a whole new lease. */
bool queue_lease_is_over(const struct queue *queue, uint64_t end_ms);
/* Finds a reader's queue. If there is none and `row` is given, creates it. NULL if not found or out of memory. */
struct queue *queue_find(struct cluster *cluster, uint32_t reader, const struct readers_row *row);
/* Ends the queue's tickets that a move, a trim or a hold of the reader has made obsolete. Returns the reader's row in
 * the state machine, or NULL if the reader is being removed. */
const struct readers_row *queue_refresh(struct queue *queue);
/* The reader's committed offset, or the log's first offset if a trim has passed the reader. */
uint64_t queue_start(const struct queue *queue, const struct readers_row *row);
/* The end of the queue's log, according to the applied entries. */
uint64_t queue_log_end(const struct queue *queue);
/* The state machine's row of the reader's agenda, the hidden log that stores its waiting jobs; or NULL. */
const struct catalog_row *queue_agenda(const struct queue *queue);
/* The number of the queue's records that are out with workers, or whose outcome is not in the log yet. */
uint32_t queue_busy(const struct queue *queue);
/* Whether the reader is used as a work queue: workers have it, or it is free and has delivery settings. */
bool queue_is_worked(const struct readers_row *row);
/* A log's name, for an event; empty if the log is gone. */
const char *queue_log_name(const struct cluster *cluster, uint32_t log);
/* Schedules the queue, so that dispatch_advance serves it in this turn of the event loop or the next. */
void queue_touch(struct queue *queue);
/* Schedules all queues that are not idle, as queue_touch does. */
void queue_touch_all(struct cluster *cluster);
/* The queue's ticket that has the record at this offset, or NULL. */
struct ticket *queue_ticket(const struct queue *queue, uint64_t offset);
/* Ends the queue's tickets with that status, and frees the queue. */
void queue_destroy(struct queue *queue, int status);
void queue_destroy_all(struct cluster *cluster);

/* Creates a ticket in state TICKET_NEW, with the update's token and record. NULL without memory. */
struct ticket *ticket_create(struct queue *queue, const struct update *update);
/* Changes a ticket's state, and updates the lists, the window and the counts. It allocates nothing. */
void ticket_move(struct ticket *ticket, enum ticket_state next);
/* Makes the ticket's record wait in the timetable as `job`. With NULL it keeps its earlier job, or else is due at once.
 * The ticket must have no take attached, and may be freed. */
void ticket_rest(struct ticket *ticket, const struct job *job);
/* Frees a ticket. If a take is attached, sends it the status first. */
void ticket_end(struct ticket *ticket, int status);

/* ---- sessions.c ---- */

/* Makes all sessions vacant, and frees their memory. They must have no tickets. */
void sessions_reset(struct dispatch *dispatch);
void sessions_receive(struct cluster *cluster, const struct message *message, const struct session_head *head);
/* Adds an update to the session's next message, which tells the ticket's take which record it has got. */
void sessions_give(struct ticket *ticket);
/* If a take is attached to the ticket, tells it that it has ended with that status, and detaches it. */
void sessions_answer(struct ticket *ticket, int status);
/* Detaches the ticket's take, and answers it with success once the last proposed entry is applied. */
void sessions_promise(struct ticket *ticket);
/* Counts the failure or `release TIME` whose details the ticket has. It must be TICKET_OUT. */
void sessions_fail(struct ticket *ticket);
/* Applies the members' updates that were deferred until this reader's agenda was loaded. */
void sessions_replay(struct cluster *cluster, uint32_t reader);
/* Sends each member its pending updates, and renews its lease if it has asked for that. */
void sessions_send(struct cluster *cluster);
/* The periodic check: ends the sessions of silent members, and a new leader's grace period when that is over. */
void sessions_look(struct cluster *cluster);

/* ---- dispatch.c ---- */

/* Whether a majority has confirmed this leader's term lately. Asks for a new confirmation before that expires. */
bool dispatch_is_confirmed(struct cluster *cluster, uint64_t now_ms);
/* Whether workers may have records of this reader from an earlier leader, which this leader does not know of yet. */
bool dispatch_inherits(const struct cluster *cluster, const struct readers_row *row);
/* A take that has this record was refused, perhaps because a stale one was heard first. Its member may not learn of
 * that, so nothing goes out until the leases of earlier leaders are over. */
void dispatch_doubt(struct queue *queue, const struct readers_row *row, uint64_t offset);
void dispatch_look(struct cluster *cluster);

/* ---- brake.c ---- */

/* brake_admits: whether a record that has never failed may go out now. brake_note: records that one has gone out. */
bool brake_admits(struct queue *queue, enum brake_kind kind, uint64_t now_ms);
void brake_note(struct queue *queue, enum brake_kind kind, uint64_t now_ms);
/* During a suspected outage, returns the job of JOBS_FRESH that became due last; otherwise NULL. */
const struct job *brake_choose_job(struct queue *queue, uint64_t now_ms);
/* The offset of the next new record to hand out: the cursor, or during a suspected outage one near the log's end. */
uint64_t brake_choose(struct queue *queue, const struct readers_row *row);
/* Whether the limits on marks and waiting jobs allow the next new record to go out, whether it succeeds or fails. */
bool brake_has_room(struct queue *queue, const struct readers_row *row, uint64_t now_ms);

/* ---- delay.c ---- */

/* Checks that the queue's next new record is as old as the reader's delay= demands. Returns 0 if so, -EAGAIN if not, or
 * VERDICT_WAIT while the record's time is being read. */
int delay_check(struct queue *queue, uint64_t now_ms);

/* ---- settle.c ---- */

/* Proposes a control entry for a queue, at a limited rate on a full disk. False if the caller has to try again. */
bool settle_control(struct cluster *cluster, const struct control *control);
/* Ends the tickets whose entries are applied, and answers their workers. */
void settle_answer(struct cluster *cluster);

/* ---- aside.c ---- */

/* Whether retention is waiting to trim the log until some of the queue's waiting jobs have become dead letters. */
bool aside_is_awaited(struct queue *queue, const struct readers_row *row);
/* Whether a job with no attempts left is about to become a dead letter, with no error or full disk in the way. */
bool aside_is_imminent(struct queue *queue);
/* Makes dead letters of some jobs that have no attempts left, or that retention would drop. */
void aside_advance(struct queue *queue, const struct readers_row *row);
/* Emits the event and the metric for a dead letter whose entry is applied. */
void aside_done(const struct ticket *ticket);

/* ---- waiting.c ---- */

/* waiting_resume continues the listings of jobs that had to wait. waiting_finish drops them without an answer. */
void waiting_resume(struct cluster *cluster);
void waiting_finish(struct cluster *cluster);

#endif
