/* A sorted list of disjoint ranges of offsets, stored as run lengths: the records that a reader's workers have
 * acknowledged.
 *
 * A *run* is a range and the gap behind it. Its bytes are the varint 2 * count + (gap != 1), and then the gap as a
 * varint unless that is 1. The last run's gap is 1. So a single missing record costs one byte if fewer than 64 records
 * lie before it, and two if fewer than 8,192 do.
 *
 * The encoded runs are stored in small pages, and no run spans two. The page boundaries depend on the list's history,
 * but affect no result. A range has at most UINT32_MAX records, like a struct service_mark, so two ranges may be
 * adjacent. */
#ifndef CLOG_CLUSTER_MACHINE_RANGES_H
#define CLOG_CLUSTER_MACHINE_RANGES_H

#include <stddef.h>
#include <stdint.h>

struct input;

#define RANGES_GROWTH_MAX 11U /* the most bytes by which adding one record grows a list */
#define RANGES_HEAD_SIZE 4U   /* bytes that ranges_encode writes in addition to ranges.size */

struct ranges_range {
	uint64_t offset;
	uint32_t count;
};

/* A zeroed struct is an empty list. */
struct ranges {
	struct ranges_slot *slots; /* one for each page, in order */
	uint32_t page_count, capacity;
	uint32_t count;   /* the number of ranges */
	uint32_t size;    /* encoded bytes: the first offset and all runs; 0 for an empty list */
	uint64_t records; /* the total number of records in the ranges */
	uint64_t end;     /* the offset after the last range, or 0 */
};

/* Preallocated pages that several lists share. A zeroed struct is an empty pool. */
struct ranges_pool {
	union ranges_page *first;
	uint32_t count;
};

/* The first offset at or above this one that is in no range. `end` may be NULL; it gets the start of the next range, or
 * UINT64_MAX. */
uint64_t ranges_skip(const struct ranges *ranges, uint64_t offset, uint64_t *end);

/* An iterator over a list. The list must not change while it is in use. */
struct ranges_cursor {
	const struct ranges *ranges;
	uint32_t page, position;
	uint64_t offset;
};
/* Returns a cursor at the first range that ends above the offset. */
struct ranges_cursor ranges_seek(const struct ranges *ranges, uint64_t offset);
/* Gives the next range. False at the end. */
bool ranges_next(struct ranges_cursor *cursor, struct ranges_range *range);

/* Call both before adding `count` ranges or records, so that adding cannot fail. They fail with -ENOMEM. */
int ranges_reserve(struct ranges *ranges, uint32_t count);
int ranges_pool_reserve(struct ranges_pool *pool, uint32_t count);

/* How ranges_add would change the list for one record. */
struct ranges_cost {
	int size;   /* the change in the list's encoded size, in bytes */
	bool joins; /* the record would extend an existing range */
};
struct ranges_cost ranges_cost(const struct ranges *ranges, uint64_t offset);
/* Adds a record that is in no range, and joins it with its neighbours. */
void ranges_add(struct ranges *ranges, struct ranges_pool *pool, uint64_t offset);
/* Adds a range at or above the list's end; with `joins`, it merges with an adjacent last range. Returns false and
 * changes nothing if the list would grow by more than `room` bytes. */
bool ranges_append(struct ranges *ranges, struct ranges_pool *pool, struct ranges_range range, bool joins,
                   size_t room);
/* Drops the ranges that begin below the offset. It allocates no memory. */
void ranges_drop_below(struct ranges *ranges, uint64_t offset);

/* Writes the list's size in 4 bytes and, unless that is 0, the first offset in 8 bytes and the runs. Returns the
 * position after them. */
unsigned char *ranges_encode(const struct ranges *ranges, unsigned char *at);
/* Decodes into an empty list, which the caller finishes even after an error: -ENOMEM, or -EBADMSG, which includes a
 * size above `room`. */
int ranges_decode(struct ranges *ranges, struct input *input, size_t room);

/* These free the memory, and leave an empty list or pool. */
void ranges_finish(struct ranges *ranges);
void ranges_pool_finish(struct ranges_pool *pool);

#endif
