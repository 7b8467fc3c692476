/* budget: bounds the memory that all clients together occupy, whatever their interface.
 *
 * Each connection or open file has a *share* of a budget, and reports how much memory it holds. It asks for permission
 * before it reads records or accepts a request. While memory is plentiful it gets that at once. Otherwise it waits for
 * a *turn*, which is a reservation for one read:
 *
 *   - Turns go out first come, first served, and only to shares that hold next to nothing. So a client that does not
 *     take its answers gets no further ones, and no share waits in the queue while it keeps others out.
 *   - The last quarter of a budget is for turns only, so that stalled clients seldom fill it.
 *   - If they do, and no turn has gone out for SERVICE_JAM_MS, those that have not moved for that long are evicted. So
 *     are those that have not moved for SERVICE_STALL_MS while others wait, or for SERVICE_PAUSE_MS while others need
 *     turns. Without demand nobody is evicted: a slow consumer of gRPC may pause its stream for as long as it likes.
 *
 * One principal with many connections could still keep the queue long and the overdraft full. So a principal that holds
 * little need not wait: its shares get a *loan* from a reserve, which is a pool (base/pool/pool.h). A loan is
 * permission for a turn, or for memory beyond the overdraft, and shrinks as the share drains.
 *
 * There is no deadlock, because memory in a budget never waits for that budget: a request waits for room for its
 * answer, and an answer only for its client. Copies wait for nothing: the least recently used ones are evicted at once,
 * and are read again.
 *
 * A reader asks again when a read comes back from the disk, and drops the records if the budget has filled
 * meanwhile. So a read that waits reserves nothing, and cannot hold up cached ones; only eight wait with buffers. A
 * network client that stalls is closed, because half of an answer cannot be taken back. An open file only loses its
 * copy, and reading that again fails with ESTALE if the record was trimmed meanwhile. Stalled network clients delay
 * other network readers until they are evicted, but never a mount.
 *
 * A budget shrinks to what the ceiling (base/pool/ceiling.h) leaves it, and all of the above then begins earlier.
 *
 * MEMORY in tests/docs/test_limits.py lists all of a member's pools, and adds them up for the manual. */
#ifndef CLOG_SERVICE_BUDGET_H
#define CLOG_SERVICE_BUDGET_H

#include "base/pool/pool.h"

#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#define SERVICE_ANSWERS_SIZE (72u << 20)    /* bytes that wait for network clients */
#define SERVICE_REQUESTS_SIZE (36u << 20)   /* bytes of requests whose senders can be made to wait */
#define SERVICE_COPIES_SIZE (32u << 20)     /* bytes of records that open files keep between two reads */
#define SERVICE_OVERDRAFT_SIZE (16u << 20)  /* bytes allowed beyond a budget, for work that cannot wait */
#define SERVICE_SHARE_SMALL_SIZE (4u << 10) /* a share up to this size counts as empty */
#define SERVICE_TURN_SIZE (2u << 20) /* bytes to ask for before a read: the answer with the largest record fits */
#define SERVICE_SURE_SIZE (4U << 20) /* bytes of loans that even the ceiling allows, to users that hold nothing */
#define SERVICE_TURN_READ_SIZE                                                                                         \
	(32u << 10)                   /* bytes of records that a cursor fetches in a turn, but at least one record */
#define SERVICE_MOVE_SIZE (16u << 10) /* bytes that a client must transfer to count as making progress */
#define SERVICE_TURN_MS 1000u         /* an unused memory reservation (turn) lapses after this time */
#define SERVICE_JAM_MS 2000u          /* no turn granted for this long: evict clients stalled as long */
#define SERVICE_STALL_MS 20000u       /* while others wait for memory, evict clients stalled this long */
#define SERVICE_PAUSE_MS 300000u      /* while memory is short, evict clients stalled this long */

#define SERVICE_RESERVE_PARTS 6u /* a budget's reserve is its size divided by this, and half as much for the owner */

/* Why an evicted connection is closed. */
#define SERVICE_EVICTED "the client stalled and was disconnected to free memory for other clients"

/* The budgets of a service. */
enum service_budget_kind { SERVICE_ANSWERS, SERVICE_REQUESTS, SERVICE_COPIES, SERVICE_BUDGETS };

/* A list of shares. */
TAILQ_HEAD(service_shares, service_share);

/* A limit on the memory that all clients use for one purpose. All zero at first. */
struct service_budget {
	size_t size_max; /* bytes; the kind's default, unless it is set before the first share begins */
	size_t size;     /* bytes that shares hold or have reserved */
	/* Private. */
	enum service_budget_kind kind;
	struct pool users;             /* divides `size` by user; it never refuses */
	struct pool reserve;           /* of the loans */
	bool may_lend;                 /* a queued share may qualify for a loan since the queue was last searched */
	struct service_shares holders; /* shares that hold or reserve memory, the longest stalled first */
	struct service_shares queue;
	size_t queue_size; /* bytes that the queued shares ask for, in total */
	bool demanded;     /* a share has had to wait for memory since the last periodic check */
	uint64_t looked_ms;
	uint64_t clock_ms; /* a clock that does not advance while the event loop is blocked */
	uint64_t turn_ms;  /* when memory was last granted to a queued share, or the queue was last empty */
};

/* The budget's callbacks to a share's owner. Neither may call the budget, except that evict may lower or finish its own
 * share. */
struct service_share_ops {
	/* Memory is now reserved for the share: call service_share_ask again soon. NULL if the owner never asks. */
	void (*wake)(void *arg);
	/* The owner must free the share's memory now or soon. It returns false, and does nothing, if the memory is held
	 * for another reason than a slow client. */
	bool (*evict)(void *arg);
};

/* A connection's or open file's part of a memory budget. The owner keeps it until service_share_finish. */
struct service_share {
	/* Private. */
	struct pool_user user;
	struct pool_charge charge, loan;
	struct service_budget *budget;
	const struct service_share_ops *ops;
	void *arg;
	TAILQ_ENTRY(service_share) holder, waiter;
	size_t size, wanted_size, turn_size;
	enum { SHARE_IDLE, SHARE_DRAINING, SHARE_QUEUED } wait;
	enum { TURN_NONE, TURN_GIVEN, TURN_READING, TURN_USED } turn;
	bool listed; /* it is in the budget's list `holders` */
	uint64_t moved, moved_ms, turn_ms;
};

struct service;

/* Initialises a share of the service's budget of that kind. It holds no memory yet. */
void service_share_init(struct service_share *share, struct service *service, enum service_budget_kind kind,
                        const struct service_share_ops *ops, void *arg);
/* Counts the share's memory for that user from now on. A share gets no loans before this is called. */
void service_share_assign(struct service_share *share, const struct pool_user *user);
/* Returns all of the share's memory to its budget. Safe to call twice, and on a share that is all zero. */
void service_share_finish(struct service_share *share);

/* Whether the owner may now begin work that needs up to `size` bytes. If not, ops->wake is called when it may. */
bool service_share_ask(struct service_share *share, size_t size);
/* After a read: whether the owner may keep the data. If not, the budget has filled meanwhile: drop it and ask again. */
bool service_share_keep(struct service_share *share);
/* Cancels the reservation that ops->wake has announced, unless the owner has claimed it with service_share_ask. */
void service_share_decline(struct service_share *share);
/* Reports how many bytes the share holds now, and ends a reservation that it has used. In the budget SERVICE_COPIES
 * this marks the share as recently used, and may evict other shares. */
void service_share_hold(struct service_share *share, size_t size);
/* Reports the total bytes that the share's client has received or sent. Progress protects it from eviction. */
void service_share_moved(struct service_share *share, uint64_t total);

/* Whether the share runs on a reservation (turn). Memory is short then, so its owner should read little. */
bool service_share_has_turn(const struct service_share *share);
/* Whether `size` more bytes that cannot wait fit into the budget, its overdraft or a loan. Tiny sizes always fit. */
bool service_share_fits(struct service_share *share, size_t size);
/* Call when refusing a request for lack of memory in the share's budget. Returns -EAGAIN, as pool_refuse does. */
int service_share_refuse(const struct service_share *share);
/* Whether the share's budget is over its limit. Owners should then buffer as little as they can. */
bool service_share_is_overdrawn(const struct service_share *share);

/* Expires unused reservations and evicts stalled shares. Call it at least twice a second while any may be waiting. */
void service_budget_look(struct service *service, enum service_budget_kind kind, uint64_t now_ms);

#endif
