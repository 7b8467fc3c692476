/* A sorted list of disjoint ranges of offsets, stored as run lengths: the records that a reader's workers have
 * acknowledged.
 *
 * A *run* is a range and the gap behind it. Its bytes are the varint 2 * count + (gap != 1), and then the gap as a
 * varint unless that is 1. The last run's gap is 1. So a single missing record costs one byte if fewer than 64 records
 * lie before it, and two if fewer than 8,192 do.
 *
 * The bytes of all runs are cut into small pages, between runs. Where the cuts lie depends on the list's history, and
 * no result depends on them. A range has at most UINT32_MAX records, like a struct service_mark, so two may touch. */
#ifndef CLOG_CLUSTER_MACHINE_RANGES_H
#define CLOG_CLUSTER_MACHINE_RANGES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct input;

#define RANGES_GROWTH_MAX 11U /* bytes that one more record can add */
#define RANGES_HEAD_SIZE 4U   /* bytes that ranges_encode writes besides the list's size */

struct ranges_range {
	uint64_t offset;
	uint32_t count;
};

/* All zeros is empty. */
struct ranges {
	struct ranges_slot *slots; /* one for each page, in order */
	uint32_t page_count, capacity;
	uint32_t count;   /* ranges */
	uint32_t size;    /* bytes of the first one's offset and of their runs; 0 if there are none */
	uint64_t records; /* in them */
	uint64_t end;     /* of the last one, or 0 */
};

/* Spare pages, which several lists share. All zeros is empty. */
struct ranges_pool {
	union ranges_page *first;
	uint32_t count;
};

/* The first offset at or above this one that is in no range. `end` may be NULL; it gets the start of the next range, or
 * UINT64_MAX. */
uint64_t ranges_skip(const struct ranges *ranges, uint64_t offset, uint64_t *end);

/* A pass over a list, which must not change meanwhile. */
struct ranges_cursor {
	const struct ranges *ranges;
	uint32_t page, position;
	uint64_t offset;
};
/* Begins at the first range that ends above the offset. */
struct ranges_cursor ranges_seek(const struct ranges *ranges, uint64_t offset);
/* Gives the next range. False at the end. */
bool ranges_next(struct ranges_cursor *cursor, struct ranges_range *range);

/* Before adding so many ranges or records, the list needs room for them, and so does the pool. -ENOMEM. */
int ranges_reserve(struct ranges *ranges, uint32_t count);
int ranges_pool_reserve(struct ranges_pool *pool, uint32_t count);

/* What ranges_add would do. */
struct ranges_cost {
	int size;   /* the change in bytes */
	bool joins; /* the record becomes part of a range that exists */
};
struct ranges_cost ranges_cost(const struct ranges *ranges, uint64_t offset);
/* Adds a record that is in no range, and joins it with its neighbours. */
void ranges_add(struct ranges *ranges, struct ranges_pool *pool, uint64_t offset);
/* Adds a range at or above the list's end, and joins it with the last one only if asked to. False, with no change, if
 * that takes more than `room` bytes. */
bool ranges_append(struct ranges *ranges, struct ranges_pool *pool, struct ranges_range range, bool joins,
                   size_t room);
/* Drops the ranges that begin below the offset. It needs no memory. */
void ranges_drop_below(struct ranges *ranges, uint64_t offset);

/* Writes the size in 4 bytes; unless that is 0, the first offset in 8 bytes and the runs. Returns the end. */
unsigned char *ranges_encode(const struct ranges *ranges, unsigned char *at);
/* Decodes into an empty list, which the caller finishes even after an error: -ENOMEM, or -EBADMSG, which includes a
 * size above `room`. */
int ranges_decode(struct ranges *ranges, struct input *input, size_t room);

/* These leave the list or the pool empty. */
void ranges_finish(struct ranges *ranges);
void ranges_pool_finish(struct ranges_pool *pool);

#endif
