/* heap: finds the source of a merge whose next record comes first. It is a binary heap in the caller's array. */
#ifndef CLOG_CMD_SEARCH_HEAP_H
#define CLOG_CMD_SEARCH_HEAP_H

#include <stddef.h>
#include <stdint.h>

/* Keys are ordered by time, then by the first tie-breaker, and then by the second. */
struct heap_key {
	uint64_t time_ns;
	uint64_t ties[2];
};

struct heap_item {
	struct heap_key key;
	void *source;
};

static inline bool heap_precedes(const struct heap_key *a, const struct heap_key *b)
{
	if (a->time_ns != b->time_ns)
		return a->time_ns < b->time_ns;
	return a->ties[0] != b->ties[0] ? a->ties[0] < b->ties[0] : a->ties[1] < b->ties[1];
}

/* Restores the heap after the item at `index` has changed, if all items after it are in heap order. */
static inline void heap_sink(struct heap_item *items, size_t count, size_t index)
{
	for (size_t child; (child = 2 * index + 1) < count; index = child) {
		child += child + 1 < count && heap_precedes(&items[child + 1].key, &items[child].key);
		if (!heap_precedes(&items[child].key, &items[index].key))
			return;
		const struct heap_item item = items[index];
		items[index] = items[child];
		items[child] = item;
	}
}

/* Turns any array into a heap. The item with the first key is then items[0]. */
static inline void heap_build(struct heap_item *items, size_t count)
{
	for (size_t index = count / 2; index-- > 0;)
		heap_sink(items, count, index);
}

#endif
