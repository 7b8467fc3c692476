/* budget: bounds the memory that all clients together occupy, whatever their interface.
 *
 * Each connection or open file has a *share* of a budget, and says how much memory it holds. Before it reads records or
 * accepts a request, it asks. While memory is plentiful the answer is yes. Otherwise it waits for a *turn*, which
 * reserves room for one read:
 *
 *   - Turns go out first come, first served, and only to shares that hold next to nothing. So a client that does not
 *     take its answers gets no further ones, and no share waits in the queue while it keeps others out.
 *   - The last quarter of a budget is for turns only, so that stalled clients seldom fill it.
 *   - If they do, and no turn has gone out for SERVICE_JAM_MS, those that have not moved for that long are evicted. So
 *     are those that have not moved for SERVICE_STALL_MS while others wait, or for SERVICE_PAUSE_MS while others need
 *     turns. Without demand nobody is evicted: a slow consumer of gRPC may pause its stream for as long as it likes.
 *
 * There is no deadlock, because memory in a budget never waits for that budget: a request waits for room for its
 * answer, and an answer only for its client. Copies wait for nothing: the least recently used ones are evicted at once,
 * and are read again.
 *
 * A reader asks again when a read comes back from the disk, and drops the records if the budget has filled
 * meanwhile. So a read that waits reserves nothing, and cannot hold up cached ones; only eight wait with buffers. A
 * network client that stalls is closed, because half of an answer cannot be taken back. An open file only loses its
 * copy. */
#ifndef CLOG_SERVICE_BUDGET_H
#define CLOG_SERVICE_BUDGET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define SERVICE_ANSWERS_SIZE (72u << 20)    /* bytes that wait for network clients */
#define SERVICE_REQUESTS_SIZE (36u << 20)   /* bytes of requests whose senders can be made to wait */
#define SERVICE_COPIES_SIZE (32u << 20)     /* bytes of records that open files keep between two reads */
#define SERVICE_OVERDRAFT_SIZE (16u << 20)  /* bytes beyond a budget, for what cannot wait */
#define SERVICE_SHARE_SMALL_SIZE (4u << 10) /* bytes that count as next to nothing */
#define SERVICE_TURN_SIZE (2u << 20) /* bytes to ask for before a read: the answer with the largest record fits */
#define SERVICE_TURN_READ_SIZE                                                                                         \
	(32u << 10)                   /* bytes of records that a cursor fetches in a turn, but at least one record */
#define SERVICE_MOVE_SIZE (16u << 10) /* bytes that a client must take or send to count as moving */
#define SERVICE_TURN_MS 1000u         /* after which an unused turn lapses */
#define SERVICE_JAM_MS 2000u          /* see above */
#define SERVICE_STALL_MS 20000u       /* likewise */
#define SERVICE_PAUSE_MS 300000u      /* likewise */

/* Why an evicted connection is closed. */
#define SERVICE_EVICTED "the client stalled and was disconnected to free memory for other clients"

/* The budgets of a service. */
enum service_budget_kind { SERVICE_ANSWERS, SERVICE_REQUESTS, SERVICE_COPIES, SERVICE_BUDGETS };

/* A list of shares. */
TAILQ_HEAD(service_shares, service_share);

/* All zero at first. */
struct service_budget {
	size_t size_max; /* the kind's, unless it is set before the first share begins */
	size_t size;     /* held and reserved */
	/* Private. */
	enum service_budget_kind kind;
	struct service_shares holders; /* with memory or a turn, the least recently moved first */
	struct service_shares queue;
	size_t queue_size; /* bytes that the queue asks for */
	bool demanded;     /* somebody has needed a turn since the last look */
	uint64_t looked_ms;
	uint64_t clock_ms; /* stands still while the loop does */
	uint64_t turn_ms;  /* when the last turn went out, or the queue was empty */
};

/* What a share's owner is told. Neither call may use the budget, except that evict may lower or finish its own
 * share. */
struct service_share_ops {
	/* It has a turn, and is to ask again soon. NULL: it never asks. */
	void (*wake)(void *arg);
	/* It is to give up its memory now or soon. Returns false, and does nothing, if that memory is not waiting for
	 * its client. */
	bool (*evict)(void *arg);
};

/* In the owner's memory, and in place until service_share_finish. */
struct service_share {
	/* Private. */
	struct service_budget *budget;
	const struct service_share_ops *ops;
	void *arg;
	TAILQ_ENTRY(service_share) holder, waiter;
	size_t size, wanted_size, turn_size;
	enum { SHARE_IDLE, SHARE_DRAINING, SHARE_QUEUED } wait;
	enum { TURN_NONE, TURN_GIVEN, TURN_READING, TURN_USED } turn;
	bool listed; /* in holders */
	uint64_t moved, moved_ms, turn_ms;
};

struct service;

/* Begins a share that holds nothing. */
void service_share_init(struct service_share *share, struct service *service, enum service_budget_kind kind,
                        const struct service_share_ops *ops, void *arg);
/* Gives everything back. It may be called again, and for a share that is all zero. */
void service_share_finish(struct service_share *share);

/* Whether the owner may now begin something that takes up to size bytes. If not, wake is called when it may. */
bool service_share_ask(struct service_share *share, size_t size);
/* Whether it may use what it has read since it asked. If not, it drops that and asks again: others were faster. */
bool service_share_keep(struct service_share *share);
/* Gives back a turn that it has not asked for since wake, if it has one. */
void service_share_decline(struct service_share *share);
/* Says how many bytes it holds now, and ends a turn that it has used. Among copies it counts as a use, and evicts
 * others. */
void service_share_hold(struct service_share *share, size_t size);
/* Says how many bytes its client has taken or sent in all. */
void service_share_moved(struct service_share *share, uint64_t total);

/* Whether it has a turn: memory is short, so it should read little. */
bool service_share_has_turn(const struct service_share *share);
/* Whether there is room for size bytes that cannot wait, with the overdraft. There always is for next to nothing. */
bool service_share_fits(const struct service_share *share, size_t size);
/* Whether its budget is overdrawn: then owners should let as little as they can pile up. */
bool service_share_is_overdrawn(const struct service_share *share);

/* Ends unused turns and evicts stalled shares. Call it at least twice a second while a share may be waiting. */
void service_budget_look(struct service *service, enum service_budget_kind kind, uint64_t now_ms);

#endif
