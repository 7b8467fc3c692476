/* The leader's table of locks, for the files of this folder. Each key that is in use has a queue of *items*: its
 * holders and waiters, in the order in which they came. */
#ifndef CLOG_CLUSTER_LOCKS_LOCK_TABLE_H
#define CLOG_CLUSTER_LOCKS_LOCK_TABLE_H

#include "base/state/state.h"
#include "cluster/state.h"

#define LOCK_MODES (SERVICE_LOCK_CREATION + 1)

/* The holders and waiters of one key. */
struct lock_queue {
	LIST_ENTRY(lock_queue) by_key, touch;
	bool touched; /* it is in the table's list `touched` */
	struct lock_items items;
	uint32_t holders[LOCK_MODES]; /* their number in each mode */
	uint32_t log;
	uint32_t key_size;
	char key[];
};

enum lock_item_state {
	ITEM_WAITING,
	ITEM_CONFIRMING, /* it holds the lock, but rule 2 of locks.h does not yet allow the leader to say so */
	ITEM_HELD,
	ITEM_STATES
};

/* A holder or a waiter. A member's *claim* with the same token speaks for it. */
struct lock_item {
	TAILQ_ENTRY(lock_item) link, in_queue, in_confirming;
	LIST_ENTRY(lock_item) by_token;
	struct lock_queue *queue;
	uint64_t token;
	enum service_lock_mode mode;
	bool waits; /* false: a conflict ends it with LOCK_BUSY */
	enum lock_item_state state;
	uint64_t entry, echo; /* ITEM_CONFIRMING waits until this entry is applied and this echo round is won */
	uint64_t since_ns;
	struct service_worker holder;
	char machine[SERVICE_MACHINE_SIZE];
	bool broken; /* by an administrator: it is an orphan that blocks the key, and no claim can resume it */
	struct lock_session *session; /* of its claim. NULL: the item is an *orphan*, which a new claim may resume */
	uint64_t due_ms;              /* when an orphan ends */
	uint64_t member, id;          /* of its latest claim */
	/* The lock was already held when its latest claim arrived without a grant. That claim may be a delayed request,
	 * so giving it up must not end the lock. */
	bool inherited;
	uint64_t former_member, former_id; /* of the claim from which another member took the item over */
};

static inline bool lock_item_holds(const struct lock_item *item)
{
	return item->state != ITEM_WAITING;
}

/* ---- lock_leader.c ---- */

/* Returns whether this member leads. First empties the leader's state if that or the term has changed. */
bool lock_leader_leads(struct cluster *cluster);
/* As leader: whether the token names a lock on one of the log's keys that is held, and not broken. */
bool lock_leader_holds(struct cluster *cluster, uint64_t token, uint32_t log);

/* ---- lock_list.c ---- */

/* Adds an item's row to a listing and counts it. Beyond SERVICE_LOCK_ROWS_MAX it only counts. */
void lock_list_add(struct session_rows *rows, uint64_t *count, const struct lock_item *item, bool with_machine);

/* ---- lock_break.c ---- */

/* Answers the waiting SERVICE_BREAK_LOCKS, if that is due. */
void lock_break_advance(struct cluster *cluster);

/* ---- lock_table.c ---- */

void lock_table_init(struct lock_table *table);
void lock_table_finish(struct lock_table *table);
/* Returns the item with that token, or NULL. */
struct lock_item *lock_table_find(const struct lock_table *table, uint64_t token);
/* Returns the queue of a log's key, or NULL. */
struct lock_queue *lock_table_queue(const struct lock_table *table, uint32_t log, struct service_bytes key);
/* Whether the row has the item's log, key and mode. */
bool lock_table_matches(const struct lock_item *item, const struct lock_row *row);
/* Adds a waiter without a session. NULL without memory. */
struct lock_item *lock_table_add(struct lock_table *table, const struct lock_row *row);
/* Makes a waiter a holder, ahead of other waiters. False if it conflicts with a holder. */
bool lock_table_adopt(struct lock_table *table, struct lock_item *item);
void lock_table_remove(struct lock_table *table, struct lock_item *item);
/* Attaches the item to a session, or with NULL makes it an orphan. */
void lock_table_attach(struct lock_item *item, struct lock_session *session);
/* Makes the next lock_table_advance check the waiters of a queue. */
void lock_table_touch(struct lock_table *table, struct lock_queue *queue);
/* Turns the number of an entry into a grant, or a grant back into that number. */
uint64_t lock_table_salt(const struct cluster *cluster, uint64_t number);
/* Adds a row about an item to the next message of its session, if it has one. */
void lock_table_tell(const struct cluster *cluster, const struct lock_item *item, enum lock_kind kind);
/* Makes lock_table_advance send LOCK_GRANTED for a holder, as soon as rule 2 of locks.h allows. */
void lock_table_confirm(struct cluster *cluster, struct lock_item *item);
/* Grants the locks that are free, if `grants` is set. Refuses blocked locks that do not wait, and notifies holders. */
void lock_table_advance(struct cluster *cluster, bool grants);

/* ---- lock_floor.c ---- */

/* Resets the floor's state for a new term, and begins the grace if earlier leaders may have granted locks. */
void lock_floor_begin(struct cluster *cluster);
/* Whether damage may hide the real floor. */
bool lock_floor_is_hidden(const struct cluster *cluster);
/* Whether the leader may adopt a lock that has this grant. */
bool lock_floor_admits(const struct cluster *cluster, uint64_t grant);
/* Schedules a rise of the floor, so that no later leader adopts the grants that were given so far. */
void lock_floor_revoke(struct cluster *cluster);
/* Whether later leaders can adopt only the locks that are in the table, once all entries are committed. */
bool lock_floor_is_high_enough(const struct cluster *cluster);
/* Ends the grace, and gives the holders a new grant when that is due. Send those rows before lock_floor_propose, or an
 * election could come while the floor is above the grants that members know. */
void lock_floor_advance(struct cluster *cluster);
/* Proposes an entry that raises or clears the floor, if one is due. */
void lock_floor_propose(struct cluster *cluster);

#endif
