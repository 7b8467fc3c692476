/* A *claim* is a member's record of one service_hold. It outlives the hold until the leader knows of the release.
 * hold.c decides when a claim moves, and claims.c checks each move.
 *
 *             granted or renewed          timeout           the leader answers
 *     WAITING <================> HELD -------------> EXPIRED ------------------> WAITING
 *        |      lapsed or lost    |                     |
 *        +------------------------+                     | service_release
 *        |    service_release     |                     |
 *        v with stay              v without             |
 *     STAYING                 RELEASING <---------------+
 *        +--------> ENDED <-------+  the leader answers
 *
 * The table drops a released claim once it has ENDED, its reader is gone, or its lease has run out anyway. */
#ifndef CLOG_CLUSTER_READERS_CLAIMS_H
#define CLOG_CLUSTER_READERS_CLAIMS_H

#include "base/observe/limit.h"
#include "base/state/state.h"
#include "cluster/machine/readers.h"

#include <sys/queue.h>

enum claim_state {
	CLAIM_WAITING,   /* it waits for the reader, or for the renewal of a lease that has lapsed */
	CLAIM_HELD,      /* its process may hand out records */
	CLAIM_EXPIRED,   /* its process was too slow for the reader's timeout, so it gives up the reader */
	CLAIM_RELEASING, /* it commits its offset, and gives up the reader */
	CLAIM_STAYING,   /* it commits its offset, and leaves the lease to the next claim with its token */
	CLAIM_ENDED,
};
#define CLAIM_ACTIVE (STATE(CLAIM_WAITING) | STATE(CLAIM_HELD))
#define CLAIM_RELEASED (STATE(CLAIM_RELEASING) | STATE(CLAIM_STAYING) | STATE(CLAIM_ENDED))

/* Whether a claim is in the pending request to the leader: no, yes, with its holder's name, or to give up its hold. */
enum claim_part { CLAIM_UNSENT, CLAIM_SENT, CLAIM_SENT_LABEL, CLAIM_SENT_LAST };

/* The state of the one request to the leader. After an error it stays FAILED until the next periodic hold_look. */
enum claims_request { CLAIMS_IDLE, CLAIMS_SENT, CLAIMS_FAILED };

struct hold_claim {
	TAILQ_ENTRY(hold_claim) link; /* in one of the lists `urgent`, `resting` and `unused` of struct claims */
	struct service_hold *hold;    /* NULL once the process has released the hold */
	struct pool_charge charge;
	uint32_t reader;
	enum claim_state state;
	enum claim_part part;
	bool urgent;  /* it is in the list `urgent`, not in `resting` */
	bool noted;   /* it is in the list `noted`, to be compared with its reader's row */
	bool tried;   /* it has asked for the reader since that became free; workers may have priority */
	bool dormant; /* its process has been silent since a timeout, so it does not ask for the reader */
	/* It gives up the reader because of a timeout, so its DROP names this member (lease.h). */
	bool timed_out;
	uint64_t token, grant;
	uint64_t acknowledged; /* the offset that its process has acknowledged under that grant */
	uint64_t offered;      /* the offset that is ready to be committed; at most `acknowledged` */
	uint64_t sent;         /* the value of `offered` in its last request to the leader */
	uint64_t due_ms;       /* when it is due to be in a request to the leader */
	uint64_t renewed_ms;   /* when the request that last renewed its lease was sent; 0: it has no lease */
	uint64_t label_term;   /* the term whose leader has been told the holder's name and pid */
	uint64_t given_up_ms;  /* once released: when the member stops trying to tell the leader */
	uint64_t busy_ms;      /* since when its process has had unacknowledged records; 0: it has none */
	uint64_t since_ns;     /* since when it has held the reader */
	uint32_t advances;     /* how often `acknowledged` has risen since the claim joined the list `moved` */
	struct hold_claim *next_noted, *next_in_slot, **place_in_slot, *next_moved, **place_moved;
};

TAILQ_HEAD(claims_queue, hold_claim);

struct claims {
	struct claims_queue urgent, resting; /* claims with news for the leader, and the others; by due_ms */
	struct hold_claim *noted;            /* a list of claims to compare with their readers' rows */
	struct hold_claim *moved;            /* a list of claims that have acknowledged in this pause */
	uint64_t pause_end_ms;               /* when offsets are next committed; 0: at once */
	uint64_t looked_ms;
	uint64_t review_ms; /* no lease or timeout ends before this time */
	int status;         /* the member's last known error for all holds, or 0 */
	enum claims_request request;
	uint64_t sent_ms, sent_term;
	size_t sent_count;
	struct service_command command;
	struct hold_claim *sent[READERS_PLACES_MAX];
	struct readers_place places[READERS_PLACES_MAX];
	struct hold_claim *slots[SERVICE_READER_SLOTS];      /* lists of claims, by the reader's id */
	struct observe_limit warnings[SERVICE_READER_SLOTS]; /* rate limits of holder_ignores_times */
	/* Claims come from `pool`, since renewals visit all of them every second and an array has few cache misses. */
	struct claims_queue unused;
	size_t pool_count; /* the number of claims in `pool` that were ever used */
	struct hold_claim pool[POOL_CAPACITY(SERVICE_HOLDS_MAX)];
};

extern const struct pool_rule claims_rule;

/* Creates an empty table of claims, or returns NULL without memory. The caller frees it with free(). */
struct claims *claims_create(void);
/* Adds a claim for the hold, waiting and due at once. Charges it to `pool`, which must allow that. */
struct hold_claim *claims_add(struct claims *table, struct service_hold *hold, struct pool *pool);
/* Removes a released claim. It must be neither in the list `noted` nor in the pending request. */
void claims_remove(struct claims *table, struct hold_claim *claim);
/* Sets a claim's state and its part in the pending request, and checks both. Set the state's other fields first. */
void claims_move(struct hold_claim *claim, enum claim_state state, enum claim_part part);
void claims_move_request(struct claims *table, enum claims_request next);
/* Moves a claim to the end of the list `urgent` or `resting`, and sets when it is next due for a request. */
void claims_requeue(struct claims *table, struct hold_claim *claim, bool urgent, uint64_t due_ms);
/* The next claim for a request to the leader, or NULL. Renewals become due only at ticks, so they share requests. */
struct hold_claim *claims_first_due(const struct claims *table);
/* Add claims to the list `noted`, so that the next turn compares them with their readers' rows. */
void claims_note(struct claims *table, struct hold_claim *claim);
void claims_note_reader(struct claims *table, uint32_t reader);
void claims_note_all(struct claims *table);

#endif
