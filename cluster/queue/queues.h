/* Work queues (service/queue.h) in a member:
 *   take.c       its own takes, and what it tells the leader of them (notes.h)
 *   crew.c       as leader: the takes of each member
 *   dispatch.c   as leader: which take gets which record, and whose turn it is, the takes' or a hold's
 *   ticket.c     the leader's memory of takes and records (ticket.h)
 *   settle.c     the entries for acknowledgements and failed attempts      aside.c   and for dead letters
 *   holders.c    SERVICE_FIND_HOLDERS
 *
 * Who has which record is only in the leader's memory. The catalog has what workers have done (machine/marks.h), and that a reader
 * belongs to them: its holder is READERS_WORKERS. That entry is committed before the first record goes out, so a new leader knows
 * which readers may have records in hand. For these it waits until every member has described its takes, or for a whole lease.
 *
 * No record goes out twice at once, and none after its acknowledgement, because of three times (lease.h). A leader hands out only
 * within DISPATCH_CONFIRMED of asking a majority for its term. A member accepts a record only within LEASE_AT_MEMBER of a message
 * that the leader has answered. The leader takes a record back only after LEASE_AT_LEADER of silence. A reader's timeout is measured
 * by the worker's own member.
 *
 * Only that member can say that an attempt has failed. The leader never concludes it from silence. */
#ifndef CLOG_CLUSTER_QUEUE_QUEUES_H
#define CLOG_CLUSTER_QUEUE_QUEUES_H

#include "cluster/machine/readers.h"
#include "cluster/queue/notes.h"

#include <sys/queue.h>

struct cluster;
struct message;

/* In election timeouts. */
#define DISPATCH_CONFIRMED 2u
#define DISPATCH_SILENT                                                                                                \
	3u /* after which a member's takes get no more records, and a hold no longer counts as waiting */
/* For which a hold stops the takes while it waits for their records. Then they get as long a turn, and the time doubles: so a stuck
 * worker does not stop the others for good, and long jobs do not keep the hold out. */
#define DISPATCH_PATIENCE 20u
#define DISPATCH_TURN 2u /* for which takes keep a reader that a hold waits for */

TAILQ_HEAD(taking_list, taking);
TAILQ_HEAD(ticket_list, ticket);
TAILQ_HEAD(queue_list, queue);

/* This member's takes. */
struct takes {
	struct taking **slots; /* by id modulo SERVICE_TAKES_MAX */
	struct taking_list all, changed, arriving;
	uint32_t count, confirming, last_id;
	uint64_t term, leader, epoch; /* epoch 0: a new one is due */
	uint64_t sent, received;      /* the numbers of the last messages */
	uint64_t asked_ms, renewed_ms, looked_ms;
	bool asks;    /* the next message does */
	bool lapsed;  /* the lease has run out while acknowledgements were under way */
	bool stalled; /* this member gets no records, so it asks for none */
	bool raising; /* the command is out */
	struct service_command raise;
	struct notes notes;
};

/* A member's takes, as the leader knows them. */
struct crew {
	uint64_t member, epoch; /* epoch 0: it has to begin a new one */
	uint64_t sent, received, heard_ms;
	uint64_t stamp_ms, renewed_ms; /* its last stamp; and the last one that it was given back */
	bool complete, asked;
	bool owed;             /* its lease is to be renewed once the term is confirmed */
	struct ticket **slots; /* by id modulo SERVICE_TAKES_MAX */
	uint32_t count;
	struct notes notes;
};

/* The leader's side. It is emptied when the term ends. */
struct dispatch {
	uint64_t term, since_ms; /* term 0: this member does not lead */
	bool reclaimed;          /* the records that earlier leaders gave out are known, or their leases are over */
	struct crew crews[SERVICE_MEMBERS_MAX];
	struct queue **slots; /* by reader modulo SERVICE_READER_SLOTS */
	struct queue_list all, touched;
	struct ticket_list pending, proposed;    /* for the next entry; in one that is not applied */
	uint32_t placed;                         /* tickets with a record, each of which may need a mark */
	uint64_t full_ms;                        /* on a full disk no entry is made before */
	uint64_t confirmed_ms;                   /* a majority has confirmed the term since then; 0: not yet */
	uint64_t confirming_ms, confirming_term; /* of the question that is out; 0: none is */
	struct service_command confirm;
	struct service_read aside; /* of a record that is to be set aside, */
	uint32_t aside_reader;     /* for this reader; 0: there is none */
};

struct queues {
	struct takes takes;
	struct dispatch dispatch;
};

/* ---- take.c ---- */

void queues_init(struct cluster *cluster);
int take_op(struct service *service, struct service_take *take);
void take_ok_op(struct service *service, struct service_take *take);
void take_working_op(struct service *service, struct service_take *take);
void take_end_op(struct service *service, struct service_take *take, int how);
uint64_t take_unhandled_op(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end);
/* A MESSAGE_TAKES or its result, also from this member to itself. */
void queues_receive(struct cluster *cluster, const struct message *message);
/* Sends the notes to a member, which may be this one. */
void queues_send(struct cluster *cluster, uint64_t member, struct message *message, struct notes *notes,
                 const struct notes_head *head);
/* Hands over the records that have arrived, and tells the leader what has changed. Ends the takes of a member that stops or fails. */
void take_advance(struct cluster *cluster);
/* Time has passed. */
void queues_look(struct cluster *cluster);
/* Whether there is a reason for that. */
bool queues_busy(const struct cluster *cluster);
void queues_finish(struct cluster *cluster);

/* ---- dispatch.c ---- */

/* As leader: answers what is committed, and hands out records. */
void dispatch_advance(struct cluster *cluster);
/* A command about the reader is applied. For a CONTROL_PLACES the caller passes the first row's reader: a move has one row. */
void dispatch_follow(struct cluster *cluster, uint32_t reader);
/* As leader: whether a process may begin to hold a reader that no other one holds. If not, it gets its turn by asking again. */
bool dispatch_admits_hold(struct cluster *cluster, const struct readers_row *row);

/* ---- settle.c ---- */

/* As leader: makes an entry of the acknowledgements and failed attempts that have gathered. */
void settle_propose(struct cluster *cluster);

/* ---- holders.c ---- */

/* As leader: answers a CONTROL_HOLDERS; origin 0 is this member. */
void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, uint32_t reader);
/* Takes the rows of that answer, if the message is one. False when they are invalid. */
bool holders_result(struct cluster *cluster, const struct message *message);
/* Completes the command. */
void holders_finish(const struct cluster *cluster, struct service_command *command);

#endif
