/* The leader's table of locks, for the files of this folder. Each key that is in use has a queue of *items*: its
 * holders and waiters, in the order in which they came. */
#ifndef CLOG_CLUSTER_LOCKS_LOCK_TABLE_H
#define CLOG_CLUSTER_LOCKS_LOCK_TABLE_H

#include "base/state/state.h"
#include "cluster/state.h"

#define LOCK_MODES (SERVICE_LOCK_CREATION + 1)

struct lock_queue {
	LIST_ENTRY(lock_queue) by_key, touch;
	bool touched;
	struct lock_items items;
	uint32_t holders[LOCK_MODES];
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

struct lock_item {
	TAILQ_ENTRY(lock_item) link, in_queue, in_confirming;
	LIST_ENTRY(lock_item) by_token;
	struct lock_queue *queue;
	uint64_t token;
	enum service_lock_mode mode;
	bool waits;
	enum lock_item_state state;
	uint64_t entry, echo; /* ITEM_CONFIRMING waits until this entry is applied and this echo round is won */
	uint64_t since_ns;
	struct service_worker holder;
	/* Its claim. */
	struct lock_session *session; /* NULL: it is an orphan, whose process has ended */
	uint64_t due_ms;              /* when an orphan ends */
	uint64_t member, id;
	bool inherited; /* it was held before this claim came, which had no grant and may be a late request */
	uint64_t former_member, former_id; /* of the claim at another member that had it last */
};

static inline bool lock_item_holds(const struct lock_item *item)
{
	return item->state != ITEM_WAITING;
}

/* ---- lock_table.c ---- */

void lock_table_init(struct lock_table *table);
void lock_table_finish(struct lock_table *table);
/* Returns the item with that token, or NULL. */
struct lock_item *lock_table_find(const struct lock_table *table, uint64_t token);
/* Whether the row has the item's log, key and mode. */
bool lock_table_matches(const struct lock_item *item, const struct lock_row *row);
/* Adds a waiter without a session. NULL without memory. */
struct lock_item *lock_table_add(struct lock_table *table, const struct lock_row *row);
/* Makes a waiter a holder, ahead of other waiters. False if it conflicts with a holder. */
bool lock_table_adopt(struct lock_table *table, struct lock_item *item);
void lock_table_remove(struct lock_table *table, struct lock_item *item);
/* Gives the item to a session, or to none. */
void lock_table_attach(struct lock_item *item, struct lock_session *session);
/* Has lock_table_advance look at the waiters of a queue. */
void lock_table_touch(struct lock_table *table, struct lock_queue *queue);
/* Turns the number of an entry into a grant, or a grant back into that number. */
uint64_t lock_table_salt(const struct cluster *cluster, uint64_t number);
/* Adds a row about an item to the next message of its session, if it has one. */
void lock_table_tell(const struct cluster *cluster, const struct lock_item *item, enum lock_kind kind);
/* Has lock_table_advance tell a holder that it is one, as soon as rule 2 of locks.h allows. */
void lock_table_confirm(struct cluster *cluster, struct lock_item *item);
/* Grants the locks that are free, if `grants` is set. Refuses blocked locks that do not wait, and notifies holders. */
void lock_table_advance(struct cluster *cluster, bool grants);

/* ---- lock_floor.c ---- */

/* This member has begun to lead. */
void lock_floor_begin(struct cluster *cluster);
/* Whether damage may hide the real floor. */
bool lock_floor_is_hidden(const struct cluster *cluster);
/* Whether the leader may adopt a lock that has this grant. */
bool lock_floor_admits(const struct cluster *cluster, uint64_t grant);
/* No later leader may adopt the grants that were given so far. */
void lock_floor_revoke(struct cluster *cluster);
/* Whether no lock but those in the table can ever be adopted, once all entries are committed. */
bool lock_floor_is_settled(const struct cluster *cluster);
/* Ends the grace, and gives the holders a new grant when that is due. Send those rows before lock_floor_propose, or an
 * election could come while the floor is above the grants that members know. */
void lock_floor_advance(struct cluster *cluster);
/* Proposes the entry that is due, if any. */
void lock_floor_propose(struct cluster *cluster);

#endif
