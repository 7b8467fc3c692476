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
	uint64_t offset; /* the offset of the key's last record */
	uint64_t time_ns;
	/* These share 64 bits, since eight more bytes would make malloc use 16 more for half of all rows. */
	uint64_t size : 20; /* the size of the value */
	uint64_t name_size : 17;
	uint64_t copy : TABLE_COPY_BITS; /* the low bits of that record's offset in the log of kept records */
	char name[];
};

/* A sorted table of keys. A zeroed struct is an empty table. */
struct table {
	struct buffer leaves; /* an array of pointers to the leaves, in the order of their keys */
	size_t count;
	size_t size; /* about how many bytes of memory the table uses */
};

/* Where a key is in a table, or would be inserted. It is valid until the table changes. */
struct table_place {
	size_t leaf;
	uint32_t row;
};

static inline struct service_bytes table_name(const struct table_row *row)
{
	return (struct service_bytes){row->name, row->name_size};
}

/* Returns the key's row, or NULL. In either case *place is where the key is, or would be inserted. */
struct table_row *table_find(const struct table *table, struct service_bytes key, struct table_place *place);
/* Inserts a zeroed row for a key, at the place where table_find has just missed it. NULL without memory. */
struct table_row *table_add(struct table *table, struct service_bytes key, struct table_place place);
/* Returns the row at *place and advances that; NULL at the table's end. A zeroed place is the first row. */
struct table_row *table_next(const struct table *table, struct table_place *place);
/* Removes the row that table_find has just found. */
void table_remove_at(struct table *table, struct table_place place);
/* Removes all keys whose last record is below the offset. */
void table_remove_below(struct table *table, uint64_t offset);

/* Removes all keys, and frees the table's memory. */
static inline void table_finish(struct table *table)
{
	table_remove_below(table, UINT64_MAX);
	buffer_finish(&table->leaves);
}

#endif
