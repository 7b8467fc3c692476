/* Work queues (service/readers/queue.h) in a member. docs/internals/design.md follows a take through these files:
 *   take.c       this member's takes (take.h)        report.c   its updates about them to the leader (updates.h)
 *   sessions.c   as leader: the updates from and to each member
 *   ticket.c     as leader: tickets, its memory of takes and records (ticket.h)
 *   dispatch.c   as leader: which take gets which record, and whose turn it is, the takes' or a hold's
 *   brake.c      as leader: when no new record goes out                     delay.c   a reader's delay=
 *   agenda.c     as leader: the jobs that wait (agenda.h), in a timetable.c, with their times from retry.c
 *   intake.c     reads them from the agenda and the log                     slips.c   writes the agenda
 *   settle.c     the entries for acknowledgements and failed marks          aside.c   and for dead letters
 *   holders.c    SERVICE_FIND_HOLDERS                                       waiting.c lists and wakes jobs
 *   crews.c      how many workers each reader has (crews.h)
 *
 * Who has which record is only in the leader's memory. The catalog has what workers have done (machine/marks.h), and
 * that a reader belongs to them: its holder is READERS_WORKERS. That entry is committed before the first record goes
 * out, so a new leader knows which readers may have records in hand. For these it waits out the grace of
 * session/session.h.
 *
 * No record goes out twice at once, and none after its acknowledgement, because of three times (lease.h). A leader
 * hands out only within DISPATCH_CONFIRMED of asking a majority for its term. A member accepts a record only within
 * LEASE_AT_MEMBER of a message that the leader has answered. The leader takes a record back only after LEASE_AT_LEADER
 * of silence. A reader's timeout is measured by the worker's own member.
 *
 * Only that member can say that an attempt has failed. The leader never concludes it from silence.
 *
 * Further rules, with their reasons:
 * - The next record goes out before the last acknowledgement is synced, except with in_flight=1: only order needs
 *   the wait.
 * - While a process waits to hold the reader, takes get no new records. If it still waits after 10 s, takes resume
 *   for 10 s, then pause and resume for 20 s each, and so on. After a hold, waiting takes have priority for 1 s. So
 *   neither starves.
 * - If a dead letter cannot be read or has no room, the leader tries again each second, so nothing is dropped. On a
 *   full disk, dead letters use the reserve one at a time, and most of it only if retention waits for that record.
 * - A forward move is written as a new place, so that every version keeps the marks above it.
 * - A reader's dead-letter log cannot be removed, so the error comes at the removal and not at the next bad record.
 * - A take's token lives only in the leader's memory, so a new leader must trust the offset in a receipt. After a
 *   recovery, a restore or a recreated reader, that offset may name another record. So a receipt also has a hash of
 *   the cluster's and the reader's ids (over HTTP, in 20 bits of the token). One without it counts only if the
 *   leader knows the token, or if none of these events has happened. */
#ifndef CLOG_CLUSTER_QUEUE_QUEUES_H
#define CLOG_CLUSTER_QUEUE_QUEUES_H

#include "base/observe/limit.h"
#include "cluster/machine/readers.h"
#include "cluster/queue/updates.h"
#include "cluster/session/session.h"

#include <sys/queue.h>

struct cluster;
struct message;

/* In election timeouts. */
#define DISPATCH_CONFIRMED 2u
#define DISPATCH_SILENT 3u /* after which a member's session ends, and a hold no longer counts as waiting */
/* A hold stops the takes for this long while it waits for their records. Then they get as long a turn, and the time
 * doubles: so a stuck worker does not stop the others for good, and slow workers do not keep the hold out. */
#define DISPATCH_PATIENCE 20u
#define DISPATCH_TURN 2u /* for which takes keep a reader that a hold waits for */

/* The most updates of one member that wait for agendas to load. A take sends at most three before it gets an answer
 * (as UPDATE_HAS, UPDATE_STAYS, UPDATE_UNSEEN), and keeps its id until then or until the epoch ends. So only a faulty
 * member gets this far. The leader then demands a new epoch, which describes each take once and so loses nothing. */
#define DISPATCH_DEFERRED_MAX (4U * SERVICE_TAKES_MAX)

TAILQ_HEAD(take_list, take);
TAILQ_HEAD(ticket_list, ticket);
TAILQ_HEAD(queue_list, queue);

/* This member's takes. */
struct takes {
	struct take **slots; /* by id modulo SERVICE_TAKES_MAX */
	struct take_list all, changed, arriving;
	uint32_t count, confirming, last_id;
	struct session_member session;
	uint64_t asked_ms, looked_ms;
	bool asks;    /* the next message asks for an answer */
	bool lapsed;  /* the lease has run out while acknowledgements were under way */
	bool stalled; /* this member cannot read new records, so it asks for none */
	bool raising; /* `raise` is under way */
	struct service_command raise;
};

/* The leader's session with one member, and the tickets of that member's takes. */
struct queue_session {
	struct session_leader end;
	bool asked;                   /* the member waits for an answer */
	bool owed;                    /* the leader renews the lease as soon as its term is confirmed */
	struct ticket **slots;        /* by the take's id modulo SERVICE_TAKES_MAX */
	uint32_t count;               /* of the tickets in `slots` */
	struct session_rows deferred; /* the member's updates for queues whose agendas are still loading */
	uint32_t deferred_count;      /* at most DISPATCH_DEFERRED_MAX */
};

/* The leader's side. It is emptied when the term ends. */
struct dispatch {
	uint64_t term; /* 0: this member does not lead */
	bool adopted;  /* the records that earlier leaders gave out are known, or their leases are over */
	struct queue_session sessions[SERVICE_MEMBERS_MAX];
	struct session_table ends; /* of `sessions` */
	struct queue **slots; /* by reader modulo SERVICE_READER_SLOTS */
	struct queue_list all, touched, revised;
	struct ticket_list pending, proposed;    /* for the next entry; in one that is not applied */
	uint32_t in_windows;                     /* busy tickets of all queues, each of which may need a mark */
	uint32_t jobs;                           /* in the timetables of all queues */
	struct observe_limit level_event;        /* of the event that the level is too low to store a pause */
	uint64_t full_ms;                        /* on a full disk no entry is made before */
	uint64_t confirmed_ms;                   /* a majority has confirmed the term since then; 0: not yet */
	uint64_t confirming_ms, confirming_term; /* of the question that is out; 0: none is */
	struct service_command confirm;
	bool awaits_lookup;        /* some queue or listing does */
	bool awaits_intake;        /* some listing or wake does */
	bool surveys;              /* a reader without a queue may need one */
	LIST_HEAD(, feed_read) reads;
	struct listing *listings;
	struct service_read aside; /* of a record that is to be set aside, */
	struct service_read aside_key; /* and then of its key, in a compacted dead-letter log, */
	uint32_t aside_reader;     /* for this reader; 0: there is none */
};

struct queues {
	struct takes takes;
	struct dispatch dispatch;
};

/* ---- take.c ---- */

void queues_init(struct cluster *cluster);
int take_op(struct service *service, struct service_take *caller);
int take_answer_op(struct service *service, struct service_take *caller, const struct service_word *word);
void take_working_op(struct service *service, struct service_take *caller);
void take_end_op(struct service *service, struct service_take *caller, int how);
uint64_t take_unhandled_op(struct service *service, const struct service_hold *hold, uint64_t offset, uint64_t *end);
/* Delivers the records that have arrived, and tells the leader what has changed. Ends the takes of a member that
 * stops or fails. */
void take_advance(struct cluster *cluster);
/* Applies the timeouts, of takes and of tickets. */
void queues_look(struct cluster *cluster);
/* Whether queues_look has anything to watch. */
bool queues_busy(const struct cluster *cluster);
void queues_finish(struct cluster *cluster);

/* ---- report.c ---- */

extern const struct session_kind queues_session_kind;
/* Handles a MESSAGE_TAKES or a MESSAGE_TAKES_RESULT. */
void queues_receive(struct cluster *cluster, const struct message *message);

/* ---- dispatch.c ---- */

/* As leader: answers what is committed, and hands out records. */
void dispatch_advance(struct cluster *cluster);
/* A command about the reader is applied. For a CONTROL_PLACES the caller passes the first row's reader: a move has one
 * row. */
void dispatch_follow(struct cluster *cluster, uint32_t reader);
/* A CONTROL_SKIP or a redrive is proposed: takes the record from its worker, or out of its pause. */
void dispatch_skip(struct cluster *cluster, uint32_t reader, uint64_t offset);
/* A lookup is back. */
void dispatch_resume(struct cluster *cluster);
/* Whether this member leads, but no majority has confirmed that within DISPATCH_CONFIRMED. If so, it asks for that. */
bool dispatch_may_be_deposed(struct cluster *cluster);
/* As leader: whether a process may begin to hold a reader that no other one holds. If not, it gets its turn by asking
 * again. */
bool dispatch_admits_hold(struct cluster *cluster, const struct readers_row *row);

/* ---- settle.c ---- */

/* As leader: makes an entry of the acknowledgements and failed attempts that have gathered. */
void settle_propose(struct cluster *cluster);

/* ---- aside.c ---- */

/* As leader: retention is about to trim a log to the offset. Returns how far it may go now, which is less while jobs
 * that wait below that offset become dead letters. */
uint64_t aside_spares(struct cluster *cluster, const struct service_log *log, uint64_t offset);

/* ---- waiting.c ---- */

/* As leader: answers a CONTROL_WAITING or a CONTROL_FAILING, now or later; origin 0 is this member. */
void waiting_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control);
/* As leader: takes a CONTROL_WAKE. 0, a refusal, a verdict, or an error of proposing. */
int waiting_wake(struct cluster *cluster, const struct control *control, const struct readers_row *row,
                 uint64_t *value);

/* ---- holders.c ---- */

/* As leader: answers a CONTROL_HOLDERS; origin 0 is this member. */
void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control);
/* Copies the rows of that answer or of waiting_answer's, if the message is one. False when they are invalid. */
bool holders_result(struct cluster *cluster, const struct message *message);

#endif
