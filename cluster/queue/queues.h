/* Work queues (service/readers/queue.h) in a member:
 *   take.c       this member's takes (take.h)        report.c   its updates about them to the leader (updates.h)
 *   sessions.c   as leader: the updates from and to each member
 *   ticket.c     as leader: tickets, its memory of takes and records (ticket.h)
 *   dispatch.c   as leader: which take gets which record, and whose turn it is, the takes' or a hold's
 *   brake.c      as leader: holding back new records                        delay.c   a reader's delay=
 *   agenda.c     as leader: the jobs that wait (agenda.h), in a timetable.c, with their times from retry.c
 *   intake.c     reads them from the agenda and the log                     slips.c   writes the agenda
 *   settle.c     the entries for acknowledgements and failed marks          aside.c   and for dead letters
 *   holders.c    SERVICE_FIND_HOLDERS                                       waiting.c lists and wakes jobs
 *   crews.c      how many workers each reader has (crews.h)
 *
 * The picture follows one take:
 *
 *   interface                 the worker's member                 the leader
 *   fs/jobs/job_take.c        take.c: a take                      a ticket
 *   net/http/readers/http_worker.c
 *   net/rpc/methods/work.c
 *
 *   1 read `take`,  service_take                   UPDATE_WANTS
 *     POST /take,  ------------->  TAKE_WAITING   -------------->  TICKET_WAITING     sessions.c
 *     or gRPC's Work                    |                               |
 *                                       v          UPDATE_GIVEN         v
 *   2                              TAKE_ARRIVING  <--------------  TICKET_OUT         dispatch.c picks the record
 *                     callback          v                               |
 *   3 the record   <-------------  TAKE_IN_HAND                         |
 *                                       |                               |
 *   4 write `ok`,  service_take_say     v                               |
 *     POST /ok,    ------------->  TAKE_ANSWERED                        |
 *     or action OK                      v           UPDATE_OK           v
 *                                 TAKE_CONFIRMING -------------->  TICKET_ACKED       sessions.c
 *                                       |                               v
 *   5                                   |                          TICKET_PROPOSED    settle.c makes a CONTROL_MARKS
 *                                       |                               |             entry, and a majority syncs it
 *                     callback          v          UPDATE_OVER          v
 *   6 `ok` returns <-------------  the take ends  <--------------  TICKET_ENDED       settle.c, once it is applied
 *
 * After an election or a lost message, each member describes all its takes again, and the leader recreates their
 * tickets.
 *
 * Only the leader's memory says which worker has which record. The catalog has the results (machine/marks.h), and
 * says that workers have the reader: its holder is READERS_WORKERS. That entry is committed before any record goes
 * out, so a new leader knows which readers may have records in hand. For these it waits out a grace period
 * (session/session.h).
 *
 * No record goes out twice at once, and none after its acknowledgement, because of three times (lease.h). A leader
 * hands out only within DISPATCH_CONFIRMED of asking a majority for its term. A member accepts a record only within
 * LEASE_AT_MEMBER of a message that the leader has answered. The leader takes a record back only after LEASE_AT_LEADER
 * of silence. A reader's timeout is measured by the worker's own member.
 *
 * Only that member can say that an attempt has failed. The leader never concludes it from silence.
 *
 * A worker that moves leaves takes with one token at several members, whose updates reach the leader in any order.
 * The last request gets the ticket, and *displaces* the other take. That request may be the stale one, so:
 * - An end that a member only presumes has no effect while a displaced take, or one that a new leader has not heard of
 *   yet, may still have a lease. In that time the worker can resume the record, as clog's own client does.
 * - A take that is only described again, in a new epoch or by a new process, does not displace the last request.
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

/* In election timeouts. The leader hands out records only for this long after a majority has confirmed its term. */
#define DISPATCH_CONFIRMED 2u
#define DISPATCH_SILENT 3u /* election timeouts of silence that end a member's session, or a hold's wait */
/* Election timeouts for which a process that wants to hold a reader stops new takes. If records are still out then, the
 * workers get as long a turn and the time doubles. So a stuck or slow worker starves neither side. */
#define DISPATCH_PATIENCE 20u
#define DISPATCH_TURN 2u /* election timeouts for which workers keep a reader that a process wants to hold */

/* The most updates of one member that wait for agendas to load. A take sends at most three before it gets an answer
 * (as UPDATE_HAS, UPDATE_STAYS, UPDATE_UNSEEN), and keeps its id until then or until the epoch ends. So only a faulty
 * member gets this far. The leader then demands a new epoch, which describes each take once and so loses nothing. */
#define DISPATCH_DEFERRED_MAX (4U * SERVICE_TAKES_MAX)
static_assert(3 * POOL_CAPACITY(SERVICE_TAKES_MAX) <= DISPATCH_DEFERRED_MAX, "also with the reserve of takes");

/* The ids of a member's takes differ modulo this number. A leader before version 0.6.0 has only SERVICE_TAKES_MAX
 * slots. So the member uses the upper half only for *extra* takes, which come while the lower half is full, and never
 * reports an extra take to such a leader. */
#define TAKE_SLOTS (2U * SERVICE_TAKES_MAX)

TAILQ_HEAD(take_list, take);
TAILQ_HEAD(ticket_list, ticket);
TAILQ_HEAD(queue_list, queue);

/* This member's takes. A take is one worker's request for a record, and lasts until the worker's answer counts. */
struct takes {
	struct take **slots; /* the takes, indexed by id modulo TAKE_SLOTS */
	struct take_list all, changed, arriving;
	struct pool pool;     /* one unit for each take */
	uint32_t extra_count; /* the takes in the upper half of `slots` */
	uint32_t confirming, last_id;
	struct session_member session;
	uint64_t asked_ms, looked_ms;
	bool asks;    /* the next report to the leader asks for an answer, which renews the lease */
	bool lapsed;  /* the lease ran out while workers' answers were unconfirmed */
	bool forgot;  /* no leader has answered since a take with a record ended at its deadline (session.h, rule 5) */
	bool stalled; /* this member cannot read new records, so it asks for none */
	bool raising; /* the command `raise`, which raises the cluster's level, is under way */
	struct service_command raise;
};

/* The leader's session with one member, and its tickets for the requests of that member's workers. */
struct queue_session {
	struct session_leader end;
	bool asked;                   /* the member waits for an answer */
	bool owed;                    /* the leader owes the member a lease renewal, once its term is confirmed */
	struct ticket **slots;        /* the tickets, indexed by the take's id modulo TAKE_SLOTS */
	uint32_t count;               /* the number of tickets in `slots` */
	struct session_rows deferred; /* the member's updates for queues whose agendas are still loading */
	uint32_t deferred_count;      /* the number of updates in `deferred`; at most DISPATCH_DEFERRED_MAX */
};

/* How a reader's attempts have ended in this term. */
struct tally {
	uint32_t reader; /* 0: unused */
	uint32_t done;
	uint32_t failed;
};

/* The leader's state for all work queues. It is emptied when the term ends. */
struct dispatch {
	uint64_t term; /* the Raft term of this state; 0: this member does not lead */
	bool adopted;  /* the records that earlier leaders gave out are known, or their leases are over */
	struct queue_session sessions[SERVICE_MEMBERS_MAX];
	struct session_table ends; /* points to the generic part of each of `sessions` */
	struct queue **slots;      /* the queues, indexed by the reader's id modulo SERVICE_READER_SLOTS */
	struct tally *tallies;     /* indexed like `slots`; they outlive idle queues */
	struct queue_list all, touched, revised;
	struct ticket_list pending, proposed;    /* tickets that need an entry; those in an unapplied one */
	uint32_t in_windows;                     /* records in progress in all queues; each may need a mark */
	uint32_t jobs;                           /* the number of waiting jobs in all queues */
	struct observe_limit level_event;        /* rate limit of the event pause_not_stored */
	uint64_t full_ms;                        /* on a full disk, the next entry waits until this time */
	uint64_t confirmed_ms;                   /* when the last successful check of the term began; 0: none */
	uint64_t confirming_ms, confirming_term; /* when and in which term `confirm` began; term 0: idle */
	struct service_command confirm;
	bool awaits_lookup; /* a queue or a listing waits for a disk read */
	bool awaits_intake; /* a listing or a wake waits for a queue to load its jobs */
	bool recheck;       /* the next tick must create queues for readers with waiting jobs */
	LIST_HEAD(, feed_read) reads;
	struct listing *listings;
	struct service_read aside;     /* reads a record that is to become a dead letter */
	struct service_read aside_key; /* looks up the letter's key, if the dead-letter log is compacted */
	uint32_t aside_reader;         /* the reader for which `aside` or `aside_key` is pending; 0: none */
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
/* Passes newly assigned records to this member's workers, and reports changed takes to the leader. Ends the takes if
 * the member stops or fails. */
void take_advance(struct cluster *cluster);
/* The periodic check of work queues: applies the timeouts of this member's takes, and those of the leader. */
void queues_look(struct cluster *cluster);
/* Whether the periodic check queues_look has to run. */
bool queues_busy(const struct cluster *cluster);
void queues_finish(struct cluster *cluster);

/* ---- report.c ---- */

extern const struct session_kind queues_session_kind;
/* Whether this member waits for the leader's first answer in its session. Only a leader that is ready answers. */
bool queues_await_leader(const struct cluster *cluster);
/* Handles a MESSAGE_TAKES or a MESSAGE_TAKES_RESULT. */
void queues_receive(struct cluster *cluster, const struct message *message);

/* ---- dispatch.c ---- */

/* As leader: answers the workers whose acknowledgements are applied, and hands out records. */
void dispatch_advance(struct cluster *cluster);
/* Call this when a command about a reader has been applied, so that its queue is served again. For a CONTROL_PLACES
 * pass the first row's reader: a command that moves a reader has only one row. */
void dispatch_follow(struct cluster *cluster, uint32_t reader);
/* Call this after proposing a skip or a redrive of a record: takes it from its worker, or drops its waiting job. */
void dispatch_skip(struct cluster *cluster, uint32_t reader, uint64_t offset);
/* Call this when a lookup is back from the disk: continues the queues and listings that waited for it. */
void dispatch_resume(struct cluster *cluster);
/* Whether this member leads, but no majority has confirmed that lately. It asks for a new confirmation if need be. */
bool dispatch_may_be_deposed(struct cluster *cluster);
/* As leader: whether the reader's workers let a process take it over as its only consumer. If not, the process gets its
 * turn by asking again. */
bool dispatch_admits_hold(struct cluster *cluster, const struct readers_row *row);

/* ---- settle.c ---- */

/* As leader: proposes entries for the workers' acknowledgements and failures that have accumulated. */
void settle_propose(struct cluster *cluster);

/* ---- aside.c ---- */

/* As leader: call this before retention trims a log to `offset`. Returns how far it may trim now. That is less while
 * waiting jobs below the offset are still being turned into dead letters. */
uint64_t aside_spares(struct cluster *cluster, const struct service_log *log, uint64_t offset);

/* ---- waiting.c ---- */

/* As leader: lists a reader's waiting or failing jobs for a member, now or later. Origin 0 is this member. */
void waiting_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control);
/* As leader: makes waiting jobs due now, and counts them in *value. 0, a refusal, a verdict, or a proposal's error. */
int waiting_wake(struct cluster *cluster, const struct control *control, const struct readers_row *row,
                 uint64_t *value);

/* ---- holders.c ---- */

/* As leader: tells a member which processes and workers have a reader's records. Origin 0 is this member. */
void holders_answer(struct cluster *cluster, uint64_t origin, uint64_t number, const struct control *control);
/* If the message answers a listing of holders or jobs, copies its rows into the command. False if they are invalid. */
bool holders_result(struct cluster *cluster, const struct message *message);

#endif
