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
	CLAIM_WAITING,   /* for the reader, or for the renewal of a lease that has lapsed */
	CLAIM_HELD,      /* its process may hand out records */
	CLAIM_EXPIRED,   /* its process was too slow for the reader's timeout, so it gives up the reader */
	CLAIM_RELEASING, /* it commits its place, and gives up the reader */
	CLAIM_STAYING,   /* it commits its place, and leaves the lease to the next claim with its token */
	CLAIM_ENDED,
};
#define CLAIM_ACTIVE (STATE(CLAIM_WAITING) | STATE(CLAIM_HELD))
#define CLAIM_RELEASED (STATE(CLAIM_RELEASING) | STATE(CLAIM_STAYING) | STATE(CLAIM_ENDED))

/* A claim's part in the request: none, a wish, a wish with its label, or the last wish of one that is not active. */
enum claim_part { CLAIM_UNSENT, CLAIM_SENT, CLAIM_SENT_LABEL, CLAIM_SENT_LAST };

/* The request goes IDLE -> SENT -> IDLE. After an error it stays FAILED until the next hold_look. */
enum claims_request { CLAIMS_IDLE, CLAIMS_SENT, CLAIMS_FAILED };

struct hold_claim {
	TAILQ_ENTRY(hold_claim) link; /* in one of the table's queues */
	struct service_hold *hold;    /* NULL once it is released */
	uint32_t reader;
	enum claim_state state;
	enum claim_part part;
	bool urgent;  /* it is in the urgent queue */
	bool noted;   /* it is in the list for review */
	bool tried;   /* it has asked since the reader became free: takes may be in the way */
	bool dormant; /* its process has been silent since a timeout, so it does not ask for the reader */
	uint64_t token, grant;
	uint64_t acknowledged; /* its place under that grant */
	uint64_t offered;      /* as much of that as is to be committed now */
	uint64_t sent;         /* the offer in the last request */
	uint64_t due_ms;       /* for the next request */
	uint64_t renewed_ms;   /* when the request that last renewed its lease was sent; 0: it has no lease */
	uint64_t label_term;   /* the leader of this term has its label */
	uint64_t given_up_ms;  /* of a released one: when its lease has run out anyway */
	uint64_t busy_ms;      /* since when it has records in hand; 0: it has none */
	uint64_t since_ns;     /* since when it holds the reader */
	uint32_t advances;     /* of its place, since it joined the list `moved` */
	struct hold_claim *next_noted, *next_in_slot, **place_in_slot, *next_moved, **place_moved;
};

TAILQ_HEAD(claims_queue, hold_claim);

struct claims {
	struct claims_queue urgent, resting; /* claims with something to ask, and the others; both by due_ms */
	struct hold_claim *noted;            /* to be reviewed */
	struct hold_claim *moved;            /* that have acknowledged since the last pause began */
	uint64_t pause_end_ms;               /* 0: places are committed at once */
	uint64_t looked_ms;
	uint64_t review_ms; /* no lease or timeout ends before */
	int status;         /* the member's, as the holds know it */
	enum claims_request request;
	uint64_t sent_ms, sent_term;
	size_t sent_count;
	struct service_command command;
	struct hold_claim *sent[READERS_PLACES_MAX];
	struct readers_place places[READERS_PLACES_MAX];
	struct hold_claim *slots[SERVICE_READER_SLOTS]; /* by reader */
	struct observe_limit warnings[SERVICE_READER_SLOTS]; /* of holder_ignores_times, for each reader */
	/* Renewals go through all claims every second. Side by side, they cost a fraction of the cache misses. */
	struct claims_queue unused;
	size_t pool_count; /* that were ever used */
	struct hold_claim pool[SERVICE_HOLDS_MAX];
};

/* Returns NULL without memory. The caller frees the table with free(). */
struct claims *claims_create(void);
/* Adds an urgent, waiting claim for the hold. There must be fewer than SERVICE_HOLDS_MAX. */
struct hold_claim *claims_add(struct claims *table, struct service_hold *hold);
/* Removes a released claim that is neither noted nor in the request. */
void claims_remove(struct claims *table, struct hold_claim *claim);
/* Gives a claim its next state, its next part, or both. Set the fields that the new state needs first. */
void claims_move(struct hold_claim *claim, enum claim_state state, enum claim_part part);
void claims_move_request(struct claims *table, enum claims_request next);
/* Puts a claim at the end of a queue. */
void claims_requeue(struct claims *table, struct hold_claim *claim, bool urgent, uint64_t due_ms);
/* The claim whose turn it is, or NULL. Renewals become due at looks only, so that they share requests. */
struct hold_claim *claims_first_due(const struct claims *table);
/* Puts claims on the list for review. */
void claims_note(struct claims *table, struct hold_claim *claim);
void claims_note_reader(struct claims *table, uint32_t reader);
void claims_note_all(struct claims *table);

#endif
