/* A table of keys, in the order of memcmp: a sorted array of leaves, each a sorted array of rows.
 *
 * It has no hash, so no choice of keys can slow it down or confuse two of them, and listings need no sorting. A key
 * takes about 48 bytes besides its own. */
#ifndef CLOG_CLUSTER_KEYS_TABLE_H
#define CLOG_CLUSTER_KEYS_TABLE_H

#include "base/buffer/buffer.h"
#include "service/attributes.h"

#define TABLE_COPY_BITS 27

struct table_row {
	uint64_t offset; /* of the key's last record */
	uint64_t time_ns;
	/* These share a word, since eight more bytes would make half of all rows 16 bytes larger. */
	uint64_t size : 20; /* of the value */
	uint64_t name_size : 17;
	uint64_t copy : TABLE_COPY_BITS; /* the low bits of the offset of that record's copy (index.h) */
	char name[];
};

/* All zeros is an empty one. */
struct table {
	struct buffer leaves; /* pointers */
	size_t count;
	size_t size; /* bytes of memory, about */
};

/* Where a key is, or would be. It is valid until the table changes. */
struct table_place {
	size_t leaf;
	uint32_t row;
};

static inline struct service_bytes table_name(const struct table_row *row)
{
	return (struct service_bytes){row->name, row->name_size};
}

/* The key's row, or NULL. Sets its place in either case. */
struct table_row *table_find(const struct table *table, struct service_bytes key, struct table_place *place);
/* Adds a row of zeros for a key that table_find has just missed. NULL without memory. */
struct table_row *table_add(struct table *table, struct service_bytes key, struct table_place place);
/* The row at a place, which moves on; NULL at the end. A place of zeros is the beginning. */
struct table_row *table_next(const struct table *table, struct table_place *place);
/* Removes the row that table_find has just found. */
void table_remove_at(struct table *table, struct table_place place);
/* Removes all rows with a lower offset. */
void table_remove_below(struct table *table, uint64_t offset);

/* Empties it, and frees its memory. */
static inline void table_finish(struct table *table)
{
	table_remove_below(table, UINT64_MAX);
	buffer_finish(&table->leaves);
}

#endif
