/* The leader's memory of work queues; private to this folder. A *ticket* stands for a take, for a record that has been
 * out, or for both. A take's first update in an epoch finds or creates its ticket.
 *
 *   NEW --> WAITING --given--> OUT --ok--> ACKED --in an entry--> PROPOSED --applied--> ENDED
 *                               |            +<--> DEFERRED                               ^
 *                               +--failed--> FAILED --in an entry--+                      | applied
 *                               +--unseen--------------------------+--> RESTING ----> SET_ASIDE
 *                               +<--> ORPHANED --lease is over-----+         no attempt left
 *
 * A leader that *adopts* what an earlier one gave out skips ahead from NEW: to OUT, to PROPOSED if the record is
 * handled, or to RESTING if it has failed before. A RESTING ticket ends when a WAITING one gets its record. A late `ok`
 * brings a FAILED or RESTING one back to OUT. The take of a FAILED one gets its answer from a new PROPOSED one. Any
 * ticket ends with its term or its reader, and one in the window also when a move, a trim, a skip or a hold overtakes
 * it. */
#ifndef CLOG_CLUSTER_QUEUE_TICKET_H
#define CLOG_CLUSTER_QUEUE_TICKET_H

#include "base/state/state.h"
#include "cluster/state.h"

enum ticket_state {
	TICKET_NEW,       /* its creator moves it on at once */
	TICKET_WAITING,   /* a take without a record */
	TICKET_OUT,       /* its take has the record */
	TICKET_ORPHANED,  /* its session has ended; the record stays out until due_ms, and a take may resume it */
	TICKET_ACKED,     /* the acknowledgement waits for the next entry */
	TICKET_DEFERRED,  /* it found no room among the marks, or no reader; the next look tries again */
	TICKET_FAILED,    /* the failed attempt waits for the next entry */
	TICKET_RESTING,   /* a record without a take; at due_ms it comes again or is set aside */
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
	/* Of the record's last failed attempt. */
	char *reason;       /* NULL: not known */
	uint64_t pause_ns;  /* as in struct service_mark; set before the ticket fails or rests */
	uint64_t failed_ms; /* when its pause began; 0: it rests for another cause */
};

/* A reader that takes wait for or have records of. */
struct queue {
	TAILQ_ENTRY(queue) link, touch;
	bool touched;
	bool idle; /* it has no records for its takes: only an entry can change that */
	struct cluster *cluster;
	struct service_watch watch;
	uint32_t reader, log;
	uint64_t grant;  /* under which its records are out; 0: the reader does not belong to the workers */
	uint64_t cursor; /* each unhandled record below it is in the window */
	struct ticket_list waiting;
	struct ticket **window;   /* by offset: the tickets from TICKET_OUT to TICKET_RESTING, one for each record */
	uint32_t count, capacity; /* of the window, which has room for all tickets */
	uint32_t tickets;
	uint32_t counts[TICKET_STATES]; /* of the tickets in each state; TICKET_ENDED only grows */
	uint32_t at_once;               /* the waiting tickets that are at_once */
	uint64_t due_ms;                /* no record that rests is due before */
	uint64_t turn_ms, hold_ms;      /* until when it is the takes' turn, and a hold waits */
	uint64_t patience_ms;           /* for which a hold stops the takes before they get another turn */
	uint64_t complain_ms;           /* no event about a record that cannot be set aside before */
	struct {
		bool restored;      /* each record with a failed attempt has a ticket under this grant */
		bool went_last;     /* the last record that went out had failed before */
		uint32_t postponed; /* the FAILED and RESTING tickets that have a pause_ns */
		uint32_t credit;    /* new records that may go out although too many wait, since one has succeeded */
		uint64_t probe_ms;  /* one may go out then in any case */
		uint64_t first_ns, most_ns; /* the reader's retry=, by which the pauses were set */
		uint32_t attempts;          /* likewise, since no pause follows the last attempt */
	} retry;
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
/* Moves it to TICKET_RESTING, until the delay is over. */
void ticket_rest(struct ticket *ticket, uint64_t delay_ms);
/* Answers its take, if it has one, and frees it. */
void ticket_end(struct ticket *ticket, int status);

/* ---- sessions.c ---- */

void sessions_receive(struct cluster *cluster, const struct message *message, const struct updates_head *head);
/* Tells a ticket's take that it has its record. */
void sessions_give(struct ticket *ticket);
/* Tells a ticket's take, if it has one, that it is over, and parts the two. */
void sessions_answer(struct ticket *ticket, int status);
/* The same as sessions_answer with 0, once the last entry is applied. */
void sessions_promise(struct ticket *ticket);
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

/* ---- retry.c ---- */

/* Takes the details of the update that makes the ticket fail. */
void retry_note(struct ticket *ticket, const struct update *update);
/* Lets a ticket whose failed attempt is in an entry rest for its pause. */
void retry_rest(struct ticket *ticket, const struct readers_row *row);
/* Gives the failed records that have no ticket one that rests, and follows changes of the reader's retry=. False
 * without memory. */
bool retry_prepare(struct queue *queue, const struct readers_row *row);
/* When retry_prepare would let the record of a failed attempt come again. */
uint64_t retry_restored_due_ms(const struct cluster *cluster, const struct readers_row *row,
                               const struct service_mark *mark);
/* Whether the ticket's record is to be set aside. */
bool retry_is_exhausted(const struct ticket *ticket, const struct readers_row *row);
/* How many records wait for a retry and need not count as in flight. */
uint32_t retry_waiting(const struct queue *queue, const struct readers_row *row);
/* Whether a new record may go out although that makes `excess` more unhandled ones than in_flight. If so, it must. */
bool retry_admits(struct queue *queue, const struct readers_row *row, uint32_t excess, uint64_t now_ms);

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

/* Sets the record of a ticket that rests aside, now or later; the ticket may leave the window. */
void aside_begin(struct ticket *ticket);
/* Reports a TICKET_SET_ASIDE whose entry is applied. */
void aside_done(const struct ticket *ticket);

#endif
