/* A take at its worker's member; private to take.c and report.c. The leader's side of it is a ticket (ticket.h).
 *
 *   WAITING <--> ARRIVING --> IN_HAND --answer--> ANSWERED --sent--> CONFIRMING --new epoch--> IN_DOUBT
 *      |            |            |
 *      +------------+------------+--service_take_end, timeout--> FAILED, EXPIRED, UNSEEN, STAYING or VANISHED
 *                                        after a lease: STAYING --> UNSEEN, and VANISHED --> EXPIRED
 *
 * The leader's UPDATE_OVER ends a take in any state, so a take outlives service_take_end. A take that waits for the
 * leader also ends at its deadline, unless it waits for any record at all. A late `ok` makes a new take, which
 * begins as ANSWERED. */
#ifndef CLOG_CLUSTER_QUEUE_TAKE_H
#define CLOG_CLUSTER_QUEUE_TAKE_H

#include "base/state/state.h"
#include "cluster/queue/queues.h"

enum take_state {
	TAKE_WAITING,    /* for the leader to assign a record, or to confirm the one in the worker's receipt */
	TAKE_ARRIVING,   /* the leader has assigned a record; this member still needs a lease, or the record */
	TAKE_IN_HAND,    /* the worker has the record */
	TAKE_ANSWERED,   /* the worker has said `ok`, `release`, `retry` or `fail` */
	TAKE_CONFIRMING, /* the member has sent the worker's answer to the leader */
	TAKE_IN_DOUBT,   /* the answer was sent in an earlier epoch of the session, and may have committed */
	TAKE_FAILED,     /* this and the next four states have no caller; see enum service_take_end */
	TAKE_EXPIRED,
	TAKE_UNSEEN,
	TAKE_STAYING,
	TAKE_VANISHED,
	TAKE_STATES
};

#define UNDELIVERED (STATE(TAKE_WAITING) | STATE(TAKE_ARRIVING))
#define ANSWERED (STATE(TAKE_ANSWERED) | STATE(TAKE_CONFIRMING) | STATE(TAKE_IN_DOUBT))
#define LINGERING (STATE(TAKE_STAYING) | STATE(TAKE_VANISHED))
#define RELEASED (STATE(TAKE_FAILED) | STATE(TAKE_EXPIRED) | STATE(TAKE_UNSEEN) | LINGERING)

struct take {
	TAILQ_ENTRY(take) link, change;
	struct take_list *list; /* the list of struct takes that it is in: `changed`, `arriving`, or NULL */
	enum take_state state;
	struct service_take *caller; /* NULL after service_take_end */
	struct pool_charge charge;
	struct update update;        /* describes the take to the leader */
	bool reported;               /* the take was reported to the leader in this epoch of the session */
	uint64_t since_ms;           /* when its current timeout began */
	uint64_t delay_ms;           /* the part of the time since since_ms for which the worker is not to blame */
	uint64_t epoch;              /* the session's epoch when the worker was last heard from */
	uint64_t rest_end_ms;        /* it asks for no record before this time (readers/stranded.h); 0: no wait */
	bool late;                   /* it carries an `ok` from a worker whose earlier take had ended */
	bool simplified;             /* the leader is too old for the worker's pause, so that was left out */
	char reason[SERVICE_FAILURE_SIZE];
};

/* ---- take.c ---- */

/* Moves a take to the end of the list `changed` or `arriving`, or with NULL removes it from its list. */
void take_enlist(struct take *take, struct take_list *list);
/* Changes a take's state, and asserts that the move is allowed. All changes of state go through here. */
void take_move(struct takes *takes, struct take *take, enum take_state next);
void take_restart_timeout(struct cluster *cluster, struct take *take);
/* Ends the take for its caller, who gets the status. If the worker has a record, the take goes on in state `next`. */
void take_cancel(struct cluster *cluster, struct take *take, enum take_state next, int status);
/* Frees a take. If it still has a caller, calls that back with the status. */
void take_destroy(struct takes *takes, struct take *take, int status);
/* Ends the extra takes (see TAKE_SLOTS) if the leader's version has no slots for them. */
void take_drop_extra(struct cluster *cluster);

/* ---- report.c ---- */

/* Gives workers their assigned records once this member can read them, and reports changed takes to the leader. */
void report_advance(struct cluster *cluster);

#endif
