#include "cluster/locks/lock_table.h"

#include <endian.h>

#define SALT_FACTOR UINT64_C(0x9e3779b97f4a7c15)

/* ---- States ---- */

static const uint32_t moves[ITEM_STATES] = {
	[ITEM_WAITING] = STATE(ITEM_HELD),
	[ITEM_HELD] = STATE(ITEM_CONFIRMING),
	[ITEM_CONFIRMING] = STATE(ITEM_CONFIRMING) | STATE(ITEM_HELD),
};

static void assert_invariants(const struct lock_item *item)
{
	const uint32_t *holders = item->queue->holders;
	/* No two holders of a key conflict. */
	assert(holders[SERVICE_LOCK_EXCLUSIVE] <= 1 && holders[SERVICE_LOCK_CREATION] <= 1);
	assert(holders[SERVICE_LOCK_EXCLUSIVE] == 0 || holders[SERVICE_LOCK_SHARED] == 0);
	assert(lock_item_holds(item) ? holders[item->mode] > 0 : !item->inherited);
	assert(!item->broken || (lock_item_holds(item) && item->session == NULL));
	assert(item->session == NULL || (item->session->count > 0 && item->session->end.member == item->member));
}

/* Makes every move, and maintains the counts of holders and the list of confirming items. */
static void move(struct lock_table *table, struct lock_item *item, enum lock_item_state next)
{
	if (item->state == ITEM_WAITING)
		item->queue->holders[item->mode]++;
	if (item->state == ITEM_CONFIRMING)
		TAILQ_REMOVE(&table->confirming, item, in_confirming);
	STATE_MOVE(moves, item->state, next);
	if (next == ITEM_CONFIRMING) {
		assert(TAILQ_EMPTY(&table->confirming) ||
		       TAILQ_LAST(&table->confirming, lock_items)->echo <= item->echo);
		TAILQ_INSERT_TAIL(&table->confirming, item, in_confirming);
	}
	assert_invariants(item);
}

/* ---- Items and queues ---- */

void lock_table_init(struct lock_table *table)
{
	memset(table, 0, sizeof *table);
	TAILQ_INIT(&table->all);
	TAILQ_INIT(&table->confirming);
}

void lock_table_finish(struct lock_table *table)
{
	for (struct lock_item *item = TAILQ_FIRST(&table->all), *next; item != NULL; item = next) {
		next = TAILQ_NEXT(item, link);
		lock_table_touch(table, item->queue);
		free(item);
	}
	for (struct lock_queue *queue = LIST_FIRST(&table->touched), *next; queue != NULL; queue = next) {
		next = LIST_NEXT(queue, touch);
		free(queue);
	}
	lock_table_init(table);
}

struct lock_item *lock_table_find(const struct lock_table *table, uint64_t token)
{
	struct lock_item *item = LIST_FIRST(&table->by_token[locks_bucket(token, NULL, 0)]);
	while (item != NULL && item->token != token)
		item = LIST_NEXT(item, by_token);
	return item;
}

static bool has_key(const struct lock_queue *queue, uint32_t log, struct service_bytes key)
{
	return queue->log == log && queue->key_size == key.size && memcmp(queue->key, key.data, key.size) == 0;
}

struct lock_queue *lock_table_queue(const struct lock_table *table, uint32_t log, struct service_bytes key)
{
	struct lock_queue *queue = LIST_FIRST(&table->by_key[locks_bucket(log, key.data, key.size)]);
	while (queue != NULL && !has_key(queue, log, key))
		queue = LIST_NEXT(queue, by_key);
	return queue;
}

bool lock_table_matches(const struct lock_item *item, const struct lock_row *row)
{
	return item->mode == row->mode && has_key(item->queue, row->log, row->key);
}

/* Finds or creates the queue of a row's key. NULL without memory. */
static struct lock_queue *queue_of(struct lock_table *table, const struct lock_row *row)
{
	struct lock_queue *queue = lock_table_queue(table, row->log, row->key);
	if (queue != NULL)
		return queue;
	queue = calloc(1, sizeof *queue + row->key.size);
	if (queue == NULL)
		return NULL;
	TAILQ_INIT(&queue->items);
	queue->log = row->log;
	queue->key_size = row->key.size;
	memcpy(queue->key, row->key.data, row->key.size);
	const size_t bucket = locks_bucket(row->log, row->key.data, row->key.size);
	LIST_INSERT_HEAD(&table->by_key[bucket], queue, by_key);
	return queue;
}

void lock_table_touch(struct lock_table *table, struct lock_queue *queue)
{
	if (!queue->touched)
		LIST_INSERT_HEAD(&table->touched, queue, touch);
	queue->touched = true;
}

struct lock_item *lock_table_add(struct lock_table *table, const struct lock_row *row)
{
	assert(lock_table_find(table, row->token) == NULL);
	struct lock_item *item = malloc(sizeof *item);
	struct lock_queue *queue = item != NULL ? queue_of(table, row) : NULL;
	if (queue == NULL) {
		free(item);
		return NULL;
	}
	*item = (struct lock_item){.queue = queue, .token = row->token, .mode = row->mode, .since_ns = row->since_ns};
	TAILQ_INSERT_TAIL(&table->all, item, link);
	TAILQ_INSERT_TAIL(&queue->items, item, in_queue);
	LIST_INSERT_HEAD(&table->by_token[locks_bucket(row->token, NULL, 0)], item, by_token);
	lock_table_touch(table, queue);
	return item;
}

void lock_table_attach(struct lock_item *item, struct lock_session *session)
{
	assert(session == NULL || session->end.open);
	if (item->session != NULL)
		item->session->count--;
	if (session != NULL)
		session->count++;
	item->session = session;
	assert_invariants(item);
}

void lock_table_remove(struct lock_table *table, struct lock_item *item)
{
	lock_table_attach(item, NULL);
	lock_table_touch(table, item->queue);
	if (item->state == ITEM_CONFIRMING)
		TAILQ_REMOVE(&table->confirming, item, in_confirming);
	if (lock_item_holds(item))
		item->queue->holders[item->mode]--;
	TAILQ_REMOVE(&table->all, item, link);
	TAILQ_REMOVE(&item->queue->items, item, in_queue);
	LIST_REMOVE(item, by_token);
	free(item);
}

/* ---- Granting ---- */

/* Whether a lock of this mode conflicts with other locks on its key, given their number in each mode. */
static bool conflicts(const uint32_t counts[LOCK_MODES], enum service_lock_mode mode)
{
	for (enum service_lock_mode other = 0; other < LOCK_MODES; other++)
		if (counts[other] > 0 && service_locks_conflict(mode, other))
			return true;
	return false;
}

bool lock_table_adopt(struct lock_table *table, struct lock_item *item)
{
	assert(item->state == ITEM_WAITING);
	if (conflicts(item->queue->holders, item->mode))
		return false;
	move(table, item, ITEM_HELD);
	return true;
}

/* Mixes in the cluster's id, since entry numbers recur after a restore or a recovery. The top bit rules out 0. */
uint64_t lock_table_salt(const struct cluster *cluster, uint64_t number)
{
	return number ^ (cluster->machine.cluster * SALT_FACTOR | UINT64_C(1) << 63);
}

void lock_table_tell(const struct cluster *cluster, const struct lock_item *item, enum lock_kind kind)
{
	const struct catalog_row *const log = catalog_row(&cluster->logs.served, item->queue->log);
	const uint64_t log_end = htole64(log != NULL ? log->log.next_offset + 1 : 0);
	const struct lock_row row = {.kind = kind,
	                             .id = item->id,
	                             .token = item->token,
	                             .grant = lock_table_salt(cluster, cluster->locks.floor.grant),
	                             .since_ns = item->since_ns,
	                             .key = {&log_end, kind == LOCK_GRANTED ? sizeof log_end : 0}};
	assert(kind != LOCK_GRANTED || item->state == ITEM_HELD);
	assert(kind != LOCK_REGRANTED || lock_item_holds(item));
	assert(kind != LOCK_BUSY || !lock_item_holds(item));
	if (item->session != NULL && item->session->end.open)
		lock_rows_add(&item->session->end.rows, &row);
}

void lock_table_confirm(struct cluster *cluster, struct lock_item *item)
{
	item->entry = MUTANT(LOCK_GRANTED_EARLY) ? 0 : cluster->machine.entry;
	item->echo = echo_want(cluster);
	move(&cluster->locks.table, item, ITEM_CONFIRMING);
}

/* Grants or refuses the waiters of a key. A waiter also gives way to the waiters before it, so that shared locks cannot
 * starve an exclusive one. */
static void serve(struct cluster *cluster, struct lock_queue *queue, bool grants)
{
	uint32_t ahead[LOCK_MODES];
	memcpy(ahead, queue->holders, sizeof ahead);
	for (struct lock_item *item = TAILQ_FIRST(&queue->items), *next; item != NULL; item = next) {
		next = TAILQ_NEXT(item, in_queue);
		if (lock_item_holds(item))
			continue;
		const bool blocked = conflicts(ahead, item->mode);
		if (blocked && !item->waits) {
			lock_table_tell(cluster, item, LOCK_BUSY);
			lock_table_remove(&cluster->locks.table, item);
			continue;
		}
		ahead[item->mode]++;
		if (!blocked && grants && lock_table_adopt(&cluster->locks.table, item)) {
			item->since_ns = cluster->host->time_ns(cluster->host);
			lock_table_confirm(cluster, item);
		}
	}
}

void lock_table_advance(struct cluster *cluster, bool grants)
{
	struct lock_table *table = &cluster->locks.table;
	struct lock_queue *queue = LIST_FIRST(&table->touched);
	LIST_INIT(&table->touched);
	for (struct lock_queue *next; queue != NULL; queue = next) {
		next = LIST_NEXT(queue, touch);
		serve(cluster, queue, grants);
		queue->touched = false;
		if (TAILQ_EMPTY(&queue->items)) {
			for (enum service_lock_mode mode = 0; mode < LOCK_MODES; mode++)
				assert(queue->holders[mode] == 0);
			LIST_REMOVE(queue, by_key);
			free(queue);
		}
	}
	echo_begin(cluster);
	for (struct lock_item *item; (item = TAILQ_FIRST(&table->confirming)) != NULL;) {
		if (item->entry > cluster->applied.entry || item->echo > cluster->echo.won)
			break;
		move(table, item, ITEM_HELD);
		lock_table_tell(cluster, item, LOCK_GRANTED);
	}
}
