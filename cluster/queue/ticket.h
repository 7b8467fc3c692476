/* The leader's memory of work queues; private to this folder. */
#ifndef CLOG_CLUSTER_QUEUE_TICKET_H
#define CLOG_CLUSTER_QUEUE_TICKET_H

#include "cluster/state.h"

/* From TICKET_OUT to TICKET_RESTS a ticket is *placed*: it stands for its record in the queue's window. */
enum ticket_stage {
	TICKET_WAITS,  /* a take without a record */
	TICKET_OUT,    /* without a crew its member is silent or has restarted, and the record comes again at due_ms */
	TICKET_ACKED,  /* waits for the next entry, */
	TICKET_FAILED, /* as this one does */
	TICKET_RESTS,  /* a record without a take; at due_ms it comes again or is set aside */
	TICKET_PROPOSED, /* an acknowledgement that is answered once its entry is applied */
	TICKET_STAGES
};

/* A take, a record that has been out, or both. */
struct ticket {
	TAILQ_ENTRY(ticket) link;
	struct ticket_list *list; /* that it is in, or NULL */
	enum ticket_stage stage;
	struct queue *queue;
	struct crew *crew;      /* that hears what becomes of it, or NULL */
	uint64_t member, epoch; /* of its last crew */
	struct note note;       /* the take and its record; status is its answer once it is applied */
	uint64_t due_ms, entry;
	bool aside; /* that entry sets the record aside */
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
	struct ticket **window; /* by offset */
	uint32_t count, capacity;
	uint32_t stages[TICKET_STAGES]; /* how many tickets are in each */
	uint32_t hurried;               /* of those that wait, the ones that are at_once */
	uint64_t due_ms;                /* no record that rests is due before */
	uint64_t turn_ms, hold_ms;      /* until when it is the takes' turn, and a hold waits */
	uint64_t patience_ms;           /* for which a hold stops the takes before they get another turn */
	uint64_t complain_ms;           /* no event about a record that cannot be set aside before */
};

/* ---- ticket.c ---- */

/* Whether this member leads and is ready. Empties the dispatch when its term is over. */
bool queue_leads(struct cluster *cluster);
/* A reader's queue, or NULL. With a row it is created, unless memory runs out. */
struct queue *queue_find(struct cluster *cluster, uint32_t reader, const struct readers_row *row);
/* Ends the tickets that entries have overtaken: a move, a trim, a hold. Gives the machine's row; NULL if the reader is being removed. */
const struct readers_row *queue_refresh(struct queue *queue);
/* It is looked at in this turn or the next. */
void queue_touch(struct queue *queue);
/* The same for all that are not idle. */
void queue_touch_all(struct cluster *cluster);
/* The index in the window of the first ticket at or above the offset; and the ticket at the offset, or NULL. */
uint32_t queue_search(const struct queue *queue, uint64_t offset);
struct ticket *queue_ticket(const struct queue *queue, uint64_t offset);
/* Ends its tickets with that status, and frees it. */
void queue_destroy(struct queue *queue, int status);
void queue_destroy_all(struct cluster *cluster);

/* A ticket that waits, or NULL without memory. */
struct ticket *ticket_create(struct queue *queue, const struct note *note);
/* Gives a ticket that waits a record, which no other one has, and makes it TICKET_OUT. -ENOMEM. */
int ticket_place(struct ticket *ticket, uint64_t offset);
/* Moves it to a stage, and into that stage's list. */
void ticket_move(struct ticket *ticket, enum ticket_stage stage);
/* Leaves it in its stage, but in no list. */
void ticket_unlist(struct ticket *ticket);
/* Its record comes again after the delay. */
void ticket_rest(struct ticket *ticket, uint64_t delay_ms);
/* Answers its take, if it has one, and frees it. */
void ticket_end(struct ticket *ticket, int status);

/* ---- crew.c ---- */

void crew_receive(struct cluster *cluster, const struct message *message, const struct notes_head *head);
/* Tells a ticket's take that it has its record. */
void crew_give(struct ticket *ticket);
/* Tells a ticket's take, if it has one, that it is over, and parts the two. */
void crew_answer(struct ticket *ticket, int status);
/* Sends what there is to tell. */
void crew_send(struct cluster *cluster);
/* Gives up members that are silent, and looks whether all have reclaimed. */
void crew_look(struct cluster *cluster);

/* ---- dispatch.c ---- */

/* Whether a majority has confirmed the term lately. Asks it again in time. */
bool dispatch_is_confirmed(struct cluster *cluster, uint64_t now_ms);
void dispatch_look(struct cluster *cluster);

/* ---- settle.c ---- */

/* Proposes a control for a queue, at a slower pace on a full disk. False if it has to be tried again. */
bool settle_control(struct cluster *cluster, const struct control *control);
/* Answers the acknowledgements that are applied. */
void settle_answer(struct cluster *cluster);

/* ---- aside.c ---- */

/* Whether a record has used up its attempts. */
bool aside_is_due(const struct readers_row *row, uint64_t offset);
/* Sets the record of a ticket that rests aside, now or later; the ticket may leave the window. */
void aside_begin(struct ticket *ticket);
/* That entry is applied. */
void aside_done(const struct ticket *ticket);

#endif
