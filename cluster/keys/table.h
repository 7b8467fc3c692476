/* A table of keys, in the order of memcmp: a sorted array of leaves, each a sorted array of rows.
 *
 * It has no hash, so no choice of keys can slow it down or confuse two of them, and listings need no sorting. A key
 * takes about 48 bytes besides its own.
 *
 * Freeing a million rows takes too long for one turn of the event loop. So table_remove_below only marks rows as
 * *removed*, and a *sweep* frees them in steps. Until then the table still counts and returns them. */
#ifndef CLOG_CLUSTER_KEYS_TABLE_H
#define CLOG_CLUSTER_KEYS_TABLE_H

#include "base/buffer/buffer.h"
#include "service/attributes.h"

#define TABLE_COPY_BITS 27
#ifndef CLOG_SIMULATED
#define TABLE_SWEEP_ROWS 4096U /* rows that a sweep visits in one turn of the event loop */
#define TABLE_LEAF_ROWS 255U
#else /* In the simulator (mutant.h), even few keys should split leaves, and take several turns to sweep. */
#define TABLE_SWEEP_ROWS 1U
#define TABLE_LEAF_ROWS 3U
#endif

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
	size_t size;       /* about how many bytes of memory the table uses */
	uint64_t floor;    /* rows with a lower offset are removed */
	size_t unswept;    /* only the leaves below this index can have removed rows */
	unsigned restarts; /* how often a further removal has restarted the current sweep */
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
/* Marks all keys whose last record is below the offset as removed. A higher offset in its row revives a key. */
void table_remove_below(struct table *table, uint64_t offset);
/* Empties a table at once, by moving its rows to `garbage` as removed ones. That table only serves to be swept. */
void table_discard(struct table *table, struct table *garbage);
/* Visits about so many rows, in whole leaves, and frees the removed ones. Returns how many of them it has left unused.
 * Each restart of the sweep adds as many again, so that it ends however often keys are removed. */
size_t table_sweep(struct table *table, size_t rows);

/* Removes all keys, and frees the table's memory at once. */
static inline void table_finish(struct table *table)
{
	table_remove_below(table, UINT64_MAX);
	table_sweep(table, SIZE_MAX);
	buffer_finish(&table->leaves);
	*table = (struct table){0};
}

static inline bool table_is_removed(const struct table *table, const struct table_row *row)
{
	return row->offset < table->floor;
}

/* Whether the table has no removed rows. */
static inline bool table_is_swept(const struct table *table)
{
	return table->unswept == 0;
}

#endif
