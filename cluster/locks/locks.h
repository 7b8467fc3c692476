/* Locks on the names of keys (service/locks.h) in a member:
 *   lock_member.c   this member's locks, and its reports to the leader
 *   lock_rows.c     the rows of those reports and of their answers (lock_rows.h)
 *   lock_leader.c   as leader: its session with each member (session/session.h), and the fence
 *   lock_table.c    as leader: the holders and waiters of each key (lock_table.h)
 *   lock_floor.c    as leader: which grants a later leader may adopt
 *   lock_list.c     SERVICE_FIND_LOCKS
 *   lock_fence.c    as leader: SERVICE_FENCE
 *   lock_break.c    as leader: SERVICE_BREAK_LOCKS
 *
 * Only the leader's memory has the holders of locks. The catalog has one number, the *floor*, which is 0 while no lock
 * exists. A leader that inherits a nonzero floor begins with a *grace*: it adopts the locks that members describe,
 * and grants none until every member has described its own, or for a whole lease.
 *
 * The fence needs no clock, because of three rules:
 *
 * 1. The leader judges a fenced batch in the step that makes it an entry.
 * 2. A holder hears of its lock only after the leader has applied all that it had proposed by then, and a majority has
 *    confirmed its term since.
 * 3. A grant is the number of a committed entry, and only one at or above the floor can be adopted. Whenever somebody
 *    may still claim a lock that has ended or moved, the leader gives the other holders a higher grant, and raises the
 *    floor to that. Until it has proposed this, it grants no lock and refuses no batch.
 *
 * Leases only decide when a holder hears that its lock is lost. A member's lease runs from the sending of a report, if
 * a majority has confirmed the leader's term after its arrival. So it ends before the leader's, and before any later
 * leader's grace.
 *
 * The first lock sets the floor, and a lease without locks clears it, so a cluster without locks has no grace. A
 * member that started less than a lease ago cannot end the grace, since its holders may still come back. A grant is
 * mixed with the cluster's id, so it is void after a restore or a recovery. A change with an unknown token waits
 * until the floor has risen, because a refusal is final and the change may also be on its way through another
 * member. A shared lock waits behind an earlier exclusive waiter, so readers cannot starve a writer. Locks never
 * raise the level: released scripts call flock on keys, and must not prevent a downgrade. */
#ifndef CLOG_CLUSTER_LOCKS_LOCKS_H
#define CLOG_CLUSTER_LOCKS_LOCKS_H

#include "base/hash/hash.h"
#include "cluster/locks/lock_rows.h"
#include "cluster/session/session.h"

#include <sys/queue.h>

struct batch;
struct cluster;
struct control;
struct message;
struct request;

/* In election timeouts. A member renews its lease once per election timeout. */
#define LOCKS_LEASE_AT_MEMBER 10U
#define LOCKS_LEASE_AT_LEADER 12U
#define LOCKS_IDLE 12U /* the leader clears the floor after this long without any lock */

#define LOCKS_KNOWS_BREAKS 4U  /* a flag of reports: the member knows LOCK_BROKEN. Version 0.5.0 does not set it */
#define LOCKS_WITH_MACHINES 1U /* as the sequence of a CONTROL_LOCKS request: the sender can read lock_row.machine */

#define LOCKS_BUCKETS 512U /* of each hash table */

/* The bucket of a log's key, or of a token with no name. Clients choose both, so the hash is keyed. */
static inline size_t locks_bucket(uint64_t number, const void *name, size_t size)
{
	return hash_name(number, name, size) % LOCKS_BUCKETS;
}

TAILQ_HEAD(lock_claims, lock_claim);
TAILQ_HEAD(lock_items, lock_item);

/* This member's locks. */
struct lock_member {
	struct lock_claims all; /* in the order in which callers asked for the locks */
	LIST_HEAD(, lock_claim) by_token[LOCKS_BUCKETS];
	struct lock_claim *next; /* the next claim of the running scan, in which callbacks may free claims */
	uint32_t count;
	struct pool pool; /* has a unit for each claim */
	uint64_t last_id; /* of the newest claim */
	bool look_due;    /* the claims need a scan in this turn, without waiting for the next periodic check */
	struct session_member session;
	uint64_t sent_ms;               /* when the last report was sent */
	struct service_command
		refresh;        /* catches up with the leader, to see if the level is really too low for locks */
	uint64_t refreshing_id; /* last_id when the running refresh began; 0: none is running */
	uint64_t refreshed_id;  /* last_id when the last successful refresh began */
};

/* The leader's session with one member. */
struct lock_session {
	struct session_leader end;
	uint64_t echo;     /* the echo round that will confirm the term and renew the lease; 0: no renewal waits */
	uint64_t stamp_ms; /* the stamp from which that renewed lease will run */
	uint32_t count;    /* of the items that are attached to the session */
	bool knows_breaks; /* its last report had LOCKS_KNOWS_BREAKS */
};

struct lock_table {
	struct lock_items all;
	struct lock_items confirming; /* the items in ITEM_CONFIRMING, in the order in which they will leave it */
	LIST_HEAD(, lock_item) by_token[LOCKS_BUCKETS];
	LIST_HEAD(, lock_queue) by_key[LOCKS_BUCKETS];
	LIST_HEAD(, lock_queue) touched; /* the queues whose waiters the next turn must check */
};

/* The leader's state for the floor, which is the lowest grant that a later leader may adopt. */
struct lock_floor {
	bool grace;       /* this leader still adopts the locks of earlier leaders, and grants none */
	bool has_refused; /* it has refused to adopt a lock, whose holder may rely on it until the lease is over */
	uint64_t used_ms; /* when the table last had a holder or a waiter */
	uint64_t grant;   /* the entry that holders get as their grant; 0: the leader is not ready yet */
	uint64_t revoked; /* the floor has to rise above this entry */
};

/* The range of fencing tokens that this leader has reserved. */
struct lock_fences {
	uint64_t next, end; /* the tokens from `next` up to, but not including, `end` are unused */
	uint64_t entry;     /* the entry that reserves the range */
};

/* A SERVICE_BREAK_LOCKS that has taken effect in the table. Its answer waits until no later leader can undo that. */
struct lock_break {
	uint64_t count;           /* of the broken locks; 0: no answer waits */
	uint64_t origin, number;  /* as in struct request */
	uint64_t entry;           /* answer once this entry is applied; 0: the floor has not risen yet */
	struct session_rows rows; /* the broken locks */
};

struct locking {
	struct lock_member member;
	/* The leader's side. It is emptied when the term ends. */
	uint64_t term; /* 0: this member does not lead */
	struct lock_session sessions[SERVICE_MEMBERS_MAX];
	struct session_table ends; /* of `sessions` */
	struct lock_table table;
	struct lock_floor floor;
	struct lock_fences fences;
	struct lock_break breaking;
};

/* ---- lock_member.c ---- */

int lock_op(struct service *service, struct service_lock *caller);
void unlock_op(struct service *service, struct service_lock *caller, bool stay);
uint32_t lock_lease_op(struct service *service);
/* Reports this member's changed locks to the leader, and renews the lease. */
void lock_member_advance(struct cluster *cluster);
/* Ends the locks whose time is up or whose log is gone, and all of them if the member stops, fails or is removed. */
void lock_member_look(struct cluster *cluster);
/* Applies a MESSAGE_LOCKS_RESULT that lock_rows_open has checked. */
void lock_member_receive(struct cluster *cluster, const struct message *message, const struct session_head *head);
void lock_member_finish(struct cluster *cluster);

/* ---- lock_leader.c ---- */

void locking_init(struct cluster *cluster);
/* Reports this member's locks; as leader also grants locks, and answers. */
void locking_advance(struct cluster *cluster);
/* The periodic check: ends the locks whose leases are over. */
void locking_look(struct cluster *cluster);
/* Whether locking_look has to run periodically. */
bool locking_busy(const struct cluster *cluster);
void locking_finish(struct cluster *cluster);
/* Handles a MESSAGE_LOCKS or a MESSAGE_LOCKS_RESULT. */
void locking_receive(struct cluster *cluster, const struct message *message);
/* As leader: checks that the locks which a batch names are held. 0, -ENOLCK, or VERDICT_WAIT until that is known. */
int locking_judge(struct cluster *cluster, const struct batch *batch);

/* ---- lock_list.c ---- */

/* As leader: answers a CONTROL_LOCKS. */
void lock_list_answer(struct cluster *cluster, const struct request *request, uint32_t log, bool with_machines);
/* If the message answers a command that lists locks, copies its rows into that command. False if they are invalid. */
bool lock_list_result(struct cluster *cluster, const struct message *message);

/* ---- lock_fence.c and lock_break.c ---- */

/* As leader: these carry out a CONTROL_FENCE and a CONTROL_BREAK. They return a refusal, an error from proposing an
 * entry, VERDICT_IGNORE, VERDICT_WAIT, or VERDICT_ANSWERED if they see to the answer. */
int lock_fence_take(struct cluster *cluster, const struct control *control, struct request *request);
int lock_break_take(struct cluster *cluster, const struct message *message, const struct control *control,
                    const struct request *request);

#endif
