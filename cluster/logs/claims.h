/* hold.c's table of claims, with the lists that say which of them need attention. */
#ifndef CLOG_CLUSTER_LOGS_CLAIMS_H
#define CLOG_CLUSTER_LOGS_CLAIMS_H

#include "cluster/machine/readers.h"

#include <sys/queue.h>

/* A hold, which outlives its release until the leader has heard of that. */
struct hold_claim {
	TAILQ_ENTRY(hold_claim) link; /* in one of the table's two queues */
	struct service_hold *hold;    /* NULL once it is released */
	uint32_t reader;
	bool urgent, noted; /* it is in that queue; in that list */
	bool held, stay;
	bool tried;               /* it has asked since the reader became free: takes may be in the way */
	bool out, last, labelled; /* it is in the request; to give up the reader; with its label */
	bool expired;             /* its timeout has run out, and the leader does not know yet */
	bool dormant;             /* its process has not been heard of since then */
	uint64_t token, grant;
	uint64_t acknowledged; /* under that grant */
	uint64_t offered;      /* as much of that as is to be committed now */
	uint64_t sent;         /* what that was in the last request */
	uint64_t due_ms;       /* for the next request */
	uint64_t renewed_ms; /* when the last request was sent after which it held the reader; 0: it does not hold it */
	uint64_t label_term; /* whose leader has its label */
	uint64_t given_up_ms; /* of a released one: when its lease has run out anyway; 0: the leader knows */
	uint64_t busy_ms;     /* since when it has records in hand; 0: it has none */
	uint64_t since_ns;    /* it holds the reader */
	uint32_t moves;       /* of its place, since it joined the list of those that have moved */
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
	bool out;           /* the request is */
	bool failed;        /* the last one has: the next waits for the next look */
	uint64_t sent_ms, sent_term;
	size_t sent_count;
	struct service_command command;
	struct hold_claim *sent[READERS_PLACES_MAX];
	struct readers_place places[READERS_PLACES_MAX];
	struct hold_claim *slots[SERVICE_READER_SLOTS]; /* by reader */
	/* Renewals go through all claims every second. Side by side, they cost a fraction of the cache misses. */
	struct claims_queue unused;
	size_t pool_count; /* that were ever used */
	struct hold_claim pool[SERVICE_HOLDS_MAX];
};

/* NULL without memory; free() frees it. */
struct claims *claims_create(void);
/* Adds an urgent claim for the hold. There must be fewer than SERVICE_HOLDS_MAX. */
struct hold_claim *claims_add(struct claims *table, struct service_hold *hold);
/* Removes one that is neither noted nor in the request. */
void claims_remove(struct claims *table, struct hold_claim *claim);
/* Moves one to the end of a queue. */
void claims_move(struct claims *table, struct hold_claim *claim, bool urgent, uint64_t due_ms);
/* The claim whose turn it is, or NULL. Renewals become due at looks only, so that they share requests. */
struct hold_claim *claims_first_due(const struct claims *table);
/* Puts claims on the list for review. */
void claims_note(struct claims *table, struct hold_claim *claim);
void claims_note_reader(struct claims *table, uint32_t reader);
void claims_note_all(struct claims *table);

#endif
