/* A take at its worker's member; private to take.c and report.c. The leader's side of it is a ticket (ticket.h).
 *
 *   WAITING <--> ARRIVING --> IN_HAND --a word--> ANSWERED --sent--> CONFIRMING --new epoch--> IN_DOUBT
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
	TAKE_WAITING,    /* for the leader to give it a record, or the one that its receipt names */
	TAKE_ARRIVING,   /* the leader has given it one; it waits for the lease, and until it can read the record */
	TAKE_IN_HAND,    /* the worker has the record */
	TAKE_ANSWERED,   /* the worker has said `ok`, `release`, `retry` or `fail` */
	TAKE_CONFIRMING, /* the member has sent that word */
	TAKE_IN_DOUBT,   /* it did so in an earlier epoch, where the word may have been committed */
	TAKE_FAILED,     /* from here on it has no caller; enum service_take_end explains these five */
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
	struct take_list *list; /* `changed` or `arriving`, or NULL */
	enum take_state state;
	struct service_take *caller; /* NULL after service_take_end */
	struct update update;        /* describes it to the leader */
	bool reported;               /* the leader has heard of it in this epoch */
	uint64_t since_ms;           /* when its current timeout began */
	uint64_t delay_ms;           /* of the time since then, what was not the worker's */
	uint64_t epoch;              /* in which its worker was last heard of */
	uint64_t rest_end_ms;        /* it asks for no record before (readers/stranded.h); 0: it does not rest */
	bool late;                   /* it carries a late `ok` */
	bool simplified;             /* its leader is too old for the word, and has got a plain failure */
	char reason[SERVICE_FAILURE_SIZE];
};

/* ---- take.c ---- */

/* Moves it to `changed`, to `arriving`, or with NULL out of both. */
void take_enlist(struct take *take, struct take_list *list);
/* Makes every move, and checks it. */
void take_move(struct takes *takes, struct take *take, enum take_state next);
void take_restart_timeout(struct cluster *cluster, struct take *take);
/* Ends the take for its caller, who gets the status. `next` says what becomes of a record that the worker has. */
void take_cancel(struct cluster *cluster, struct take *take, enum take_state next, int status);
/* Frees it. A caller gets the status. */
void take_destroy(struct takes *takes, struct take *take, int status);

/* ---- report.c ---- */

/* Gives workers the records that this member can read by now, and tells the leader what has changed. */
void report_advance(struct cluster *cluster);

#endif
