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
 * A leader that *adopts* what an earlier one gave out skips ahead from NEW: to OUT, or to PROPOSED if the record is
 * handled. A record that waits is a job in the timetable (agenda.h). Its ticket rests only for what the job lacks: the
 * token for a late `ok`, which brings a FAILED or RESTING one back to OUT, or a reason that no slip has. The take of a
 * FAILED one gets its answer from a new PROPOSED one. Any ticket ends with its term or its reader, and one in the
 * window also when a move, a trim, a skip or a hold overtakes it. */
#ifndef CLOG_CLUSTER_QUEUE_TICKET_H
#define CLOG_CLUSTER_QUEUE_TICKET_H

#include "base/observe/limit.h"
#include "base/state/state.h"
#include "cluster/queue/agenda.h"

enum ticket_state {
	TICKET_NEW,       /* its creator moves it on at once */
	TICKET_WAITING,   /* a take without a record */
	TICKET_OUT,       /* its take has the record */
	TICKET_ORPHANED,  /* its session has ended; the record stays out until due_ms, and a take may resume it */
	TICKET_ACKED,     /* the acknowledgement waits for the next entry */
	TICKET_DEFERRED,  /* it found no room among the marks, or no reader; the next look tries again */
	TICKET_FAILED,    /* the failed attempt, or the `release TIME`, waits for the next entry */
	TICKET_RESTING,   /* its record waits in the timetable */
	TICKET_PROPOSED,  /* `entry` has its take's word; the ticket ends when that is applied */
	TICKET_SET_ASIDE, /* the same for a dead letter */
	TICKET_ENDED,     /* ticket_end frees it */
	TICKET_STATES
};

/* A worker may have the record. */
#define TICKETS_OUT (STATE(TICKET_OUT) | STATE(TICKET_ORPHANED))
/* The record is acknowledged, but no entry says so yet. */
#define TICKETS_ACKED (STATE(TICKET_ACKED) | STATE(TICKET_DEFERRED))

struct ticket {
	TAILQ_ENTRY(ticket) link; /* in the list of its state, if that has one */
	enum ticket_state state;
	struct queue *queue;
	struct queue_session *session; /* of its take, or NULL */
	uint64_t member, epoch;        /* of its last session */
	uint32_t id, attempt;          /* these two lines and the worker are as in struct update */
	uint64_t token, offset, since_ns;
	struct service_worker worker;
	bool at_once;  /* its take does not wait for records to come */
	bool declined; /* its worker has handed the record back, and cannot acknowledge it any more */
	int status;    /* its take's answer once `entry` is applied */
	uint64_t due_ms, entry;
	/* Of its worker's word. */
	char *reason;      /* NULL: none. It stays with the record until the next word, unless a slip has it */
	uint64_t pause_ns; /* as in struct service_mark */
	bool puts_off;     /* the word is `release TIME` */
};

/* A reader that has takes or waiting jobs, or may get these (agenda_is_wanted). */
struct queue {
	TAILQ_ENTRY(queue) link, touch, revise;
	bool touched, revised; /* it is in the dispatch's list of that name */
	bool idle;             /* it has no records for its takes: only an entry can change that */
	struct cluster *cluster;
	struct service_watch watch;
	uint32_t reader, log;
	uint64_t grant;  /* under which its records are out; 0: the reader does not belong to the workers */
	uint64_t cursor; /* each unhandled record below it is in the window or the timetable */
	struct ticket_list waiting;
	struct ticket **window;   /* by offset: the tickets from TICKET_OUT to TICKET_RESTING, one for each record */
	uint32_t count, capacity; /* of the window, which has room for all tickets */
	uint32_t tickets;
	uint32_t counts[TICKET_STATES]; /* of the tickets in each state; TICKET_ENDED only grows */
	uint32_t at_once;               /* the waiting tickets that are at_once */
	uint32_t deferred;              /* updates that wait in the sessions for its agenda */
	uint64_t unknown_ms;            /* until then takes whose deferred updates were dropped may have records */
	uint64_t turn_ms, hold_ms;      /* until when it is the takes' turn, and a hold waits */
	uint64_t patience_ms;           /* for which a hold stops the takes before they get another turn */
	bool job_went_last;             /* the last record that went out came from the timetable */
	struct agenda agenda;
	struct {
		uint32_t failures;    /* first attempts that have failed in a row */
		uint64_t probe_ms;    /* a new record may go out then in spite of the brake */
		struct observe_limit event; /* of the events about the brake */
	} brake;
	struct {
		uint64_t from, again_ms; /* jobs below that offset have failed to go, and are tried again then */
		struct observe_limit event; /* of dead_letter_failed */
		/* Jobs below the end are past these limits of the log. The trim waits at `spared` since that time. */
		uint64_t end, retain_bytes, retain_ns, spared, since_ms;
	} aside;
	struct {
		uint64_t offset, time_ns; /* of the record that was looked up last; time_ns 0: none was */
		uint64_t end, end_ms;     /* the records below `end` existed at that time */
	} delay;
};

/* ---- ticket.c ---- */

/* Whether this member leads and is ready. Empties the dispatch when its term is over. */
bool queue_leads(struct cluster *cluster);
/* A reader's queue, or NULL. With a row it is created, unless memory runs out. */
struct queue *queue_find(struct cluster *cluster, uint32_t reader, const struct readers_row *row);
/* Ends the tickets that entries have overtaken: a move, a trim, a hold. Gives the machine's row; NULL if the reader is
 * being removed. */
const struct readers_row *queue_refresh(struct queue *queue);
/* The reader's place; or the log's beginning, if a trim has passed the place while it did not belong to the workers. */
uint64_t queue_first_kept(const struct queue *queue, const struct readers_row *row);
/* The end of its log, as far as that is applied. */
uint64_t queue_log_end(const struct queue *queue);
/* The machine's row of its agenda, or NULL. */
const struct catalog_row *queue_agenda(const struct queue *queue);
/* Its tickets in the window that do not rest. */
uint32_t queue_busy(const struct queue *queue);
/* Whether workers have the reader, or nobody has it and it has a delivery. */
bool queue_is_worked(const struct readers_row *row);
/* A served log's name for an event; empty if it is gone. */
const char *queue_log_name(const struct cluster *cluster, uint32_t log);
/* dispatch_advance serves the queue in this turn or the next. */
void queue_touch(struct queue *queue);
/* The same for all that are not idle. */
void queue_touch_all(struct cluster *cluster);
/* The index in the window of the first ticket at or above the offset; and the ticket at the offset, or NULL. */
uint32_t queue_search(const struct queue *queue, uint64_t offset);
struct ticket *queue_ticket(const struct queue *queue, uint64_t offset);
/* Ends its tickets with that status, and frees it. */
void queue_destroy(struct queue *queue, int status);
void queue_destroy_all(struct cluster *cluster);

/* A TICKET_NEW with the update's token and record, or NULL without memory. */
struct ticket *ticket_create(struct queue *queue, const struct update *update);
/* Makes every move: checks it, and keeps the lists, the window and the counts. It needs no memory. */
void ticket_move(struct ticket *ticket, enum ticket_state next);
/* Its record goes into the timetable as that job; with NULL as it was before, or else as JOB_RETURNED. The ticket rests
 * or ends, and must have no take. */
void ticket_rest(struct ticket *ticket, const struct job *job);
/* Answers its take, if it has one, and frees it. */
void ticket_end(struct ticket *ticket, int status);

/* ---- sessions.c ---- */

/* Makes all sessions vacant, and frees their memory. They must have no tickets. */
void sessions_reset(struct dispatch *dispatch);
void sessions_receive(struct cluster *cluster, const struct message *message, const struct session_head *head);
/* Tells a ticket's take that it has its record. */
void sessions_give(struct ticket *ticket);
/* Tells a ticket's take, if it has one, that it is over, and parts the two. */
void sessions_answer(struct ticket *ticket, int status);
/* The same as sessions_answer with 0, once the last entry is applied. */
void sessions_promise(struct ticket *ticket);
/* Applies the updates that have waited for a reader's agenda. */
void sessions_replay(struct cluster *cluster, uint32_t reader);
/* Sends what there is to tell. */
void sessions_send(struct cluster *cluster);
/* Ends the sessions of silent members, and checks whether any records are left to adopt. */
void sessions_look(struct cluster *cluster);

/* ---- dispatch.c ---- */

/* Whether a majority has confirmed the term lately. Asks it again in time. */
bool dispatch_is_confirmed(struct cluster *cluster, uint64_t now_ms);
/* Whether a reader may have records out that this leader does not know of. */
bool dispatch_inherits(const struct cluster *cluster, const struct readers_row *row);
void dispatch_look(struct cluster *cluster);

/* ---- brake.c ---- */

/* Whether a record that has never failed may go out now; and notes that one does. */
bool brake_admits(struct queue *queue, uint64_t now_ms);
void brake_note(struct queue *queue, uint64_t now_ms);
/* The new record that goes out next: the one at the cursor, or a probe. */
uint64_t brake_choose(struct queue *queue, const struct readers_row *row);
/* Whether the record at the cursor will find room among the marks and the jobs, whatever becomes of it. */
bool brake_has_room(struct queue *queue, const struct readers_row *row, uint64_t now_ms);

/* ---- delay.c ---- */

/* Whether the record at the cursor is as old as the reader's delay= demands: 0, -EAGAIN, or VERDICT_WAIT until a
 * lookup is back. */
int delay_check(struct queue *queue, const struct readers_row *row, uint64_t now_ms);

/* ---- settle.c ---- */

/* Proposes a control for a queue, at a slower pace on a full disk. False if it has to be tried again. */
bool settle_control(struct cluster *cluster, const struct control *control);
/* Answers the acknowledgements that are applied. */
void settle_answer(struct cluster *cluster);

/* ---- aside.c ---- */

/* Whether retention waits for the queue's jobs to become dead letters. */
bool aside_is_awaited(struct queue *queue, const struct readers_row *row);
/* Whether a spent job is about to become a dead letter, and neither a failure nor a full disk delays that. */
bool aside_is_imminent(struct queue *queue);
/* Makes dead letters of some jobs of either kind. */
void aside_advance(struct queue *queue, const struct readers_row *row);
/* Reports a TICKET_SET_ASIDE whose entry is applied. */
void aside_done(const struct ticket *ticket);

/* ---- holders.c, waiting.c ---- */

/* Sends an answer with its rows; origin 0 is this member. */
void holders_send(struct cluster *cluster, uint64_t origin, const struct message_result *result,
                  struct session_rows *rows);
/* Goes on with the listings that wait; drops them. */
void waiting_resume(struct cluster *cluster);
void waiting_finish(struct cluster *cluster);

#endif
