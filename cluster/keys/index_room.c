/* Counts the memory of a member's indexes of keys. Each index counts towards the limits, or else towards the reserve,
 * which takes the small ones for which the limits leave no room. So one large log cannot lock out all others. */
#include "cluster/state.h"

#include "base/pool/ceiling.h"

#include <assert.h>
#include <errno.h>
#include <sys/param.h>

#define KEY_WEIGHT (SERVICE_KEYS_SIZE_MAX / SERVICE_KEYS_MAX) /* the least bytes that a key takes of the reserve */

static bool counts_towards_limits(const struct index *index)
{
	return index->only.count == 0 && index->reserved.size == 0;
}

void index_room_init(struct indexes *indexes)
{
	indexes->reserve.rule = (struct pool_rule){.reserve = ceiling_part(INDEX_RESERVE_SIZE, CEILING_CACHE_PARTS)};
}

void index_room_assert(const struct indexes *indexes)
{
	size_t count = 0, size = 0;
	for (const struct index *index = LIST_FIRST(&indexes->all); index != NULL; index = LIST_NEXT(index, link)) {
		count += counts_towards_limits(index) ? index->table.count : 0;
		size += counts_towards_limits(index) ? index->table.size : 0;
	}
	assert(indexes->count == count && indexes->size == size);
}

void index_room_count(const struct index *index, bool counts)
{
	struct indexes *const indexes = &index->cluster->keys.indexes;
	if (!counts_towards_limits(index))
		return;
	indexes->count += counts ? index->table.count : -index->table.count;
	indexes->size += counts ? index->table.size : -index->table.size;
}

bool index_room_is_swept(const struct indexes *indexes)
{
	const struct index *index = LIST_FIRST(&indexes->all);
	while (index != NULL && table_is_swept(&index->table))
		index = LIST_NEXT(index, link);
	return index == NULL && table_is_swept(&indexes->garbage);
}

void index_room_sweep(struct indexes *indexes)
{
	size_t rows = TABLE_SWEEP_ROWS;
	for (struct index *index = LIST_FIRST(&indexes->all); index != NULL; index = LIST_NEXT(index, link)) {
		index_room_count(index, false);
		rows = table_sweep(&index->table, rows);
		index_room_count(index, true);
	}
	table_sweep(&indexes->garbage, rows);
}

static bool exceeds(size_t count, size_t size)
{
	return count > SERVICE_KEYS_MAX || size > MIN(SERVICE_KEYS_SIZE_MAX, ceiling_table_size());
}

bool index_room_is_exceeded(struct indexes *indexes)
{
	const struct table *const garbage = &indexes->garbage;
	while (exceeds(indexes->count + garbage->count, indexes->size + garbage->size) && !index_room_is_swept(indexes))
		index_room_sweep(indexes);
	return exceeds(indexes->count, indexes->size);
}

void index_room_report(const struct index *index)
{
	const struct indexes *const indexes = &index->cluster->keys.indexes;
	if (indexes->count <= SERVICE_KEYS_MAX && indexes->size <= SERVICE_KEYS_SIZE_MAX)
		pool_refuse_memory(NULL, -ENOBUFS);
}

/* Many principals may use one index, so the users of the reserve are the logs. */
bool index_room_enter_reserve(struct index *index)
{
	struct pool *const reserve = &index->cluster->keys.indexes.reserve;
	const struct pool_user log = {.id = index->log};
	const size_t weight = MAX(index->table.size, index->table.count * KEY_WEIGHT);
	if (!pool_allows(reserve, &log, weight))
		return false;
	index_room_count(index, false);
	pool_force(reserve, &log, &index->reserved, weight);
	return true;
}

void index_room_leave_reserve(struct index *index)
{
	if (index->reserved.size == 0)
		return;
	pool_release(&index->reserved);
	index_room_count(index, true);
}
