#include "cluster/keys/table.h"

#include "base/search/search.h"
#include "log/views.h"

#include <assert.h>
#include <sys/param.h>

static_assert(LOG_RECORD_SIZE_MAX < 1U << 20 && LOG_ATTRIBUTES_SIZE_MAX < 1U << 17, "a row holds all sizes");

/* A sorted run of the table's rows. A leaf is never empty. */
struct leaf {
	uint32_t count;
	struct table_row *rows[TABLE_LEAF_ROWS];
};

static struct leaf **leaves_of(const struct table *table)
{
	return table->leaves.data;
}

static size_t leaf_count(const struct table *table)
{
	return table->leaves.size / sizeof(void *);
}

/* The bytes that malloc uses for a row, with its header and alignment. */
static size_t row_size(uint32_t name_size)
{
	return (sizeof(struct table_row) + name_size + sizeof(size_t) + 15) & ~(size_t)15;
}

static int compare(const struct table_row *row, struct service_bytes key)
{
	const int order = key.size > 0 ? memcmp(row->name, key.data, MIN(row->name_size, key.size)) : 0;
	return order != 0 ? order : (row->name_size > key.size) - (row->name_size < key.size);
}

struct table_row *table_find(const struct table *table, struct service_bytes key, struct table_place *place)
{
	*place = (struct table_place){0};
	if (table->count == 0)
		return NULL;
	place->leaf = SEARCH_FIRST(i, 1, leaf_count(table), compare(leaves_of(table)[i]->rows[0], key) > 0) - 1;
	const struct leaf *const leaf = leaves_of(table)[place->leaf];
	place->row = SEARCH_FIRST(i, 0, leaf->count, compare(leaf->rows[i], key) >= 0);
	return place->row < leaf->count && compare(leaf->rows[place->row], key) == 0 ? leaf->rows[place->row] : NULL;
}

/* Inserts an empty leaf at that index, which the caller must fill. NULL without memory. */
static struct leaf *add_leaf(struct table *table, size_t index)
{
	struct leaf *const leaf = buffer_reserve(&table->leaves, sizeof(void *)) == 0 ? malloc(sizeof *leaf) : NULL;
	if (leaf == NULL)
		return NULL;
	memmove(leaves_of(table) + index + 1, leaves_of(table) + index, (leaf_count(table) - index) * sizeof(void *));
	leaves_of(table)[index] = leaf;
	table->leaves.size += sizeof(void *);
	table->size += sizeof *leaf;
	table->unswept += !table_is_swept(table) && index <= table->unswept;
	leaf->count = 0;
	return leaf;
}

/* Returns the leaf into which a row for *place goes. If it has to split a full leaf, it corrects place->row. */
static struct leaf *make_room(struct table *table, struct table_place *place)
{
	if (table->count == 0)
		return add_leaf(table, 0);
	struct leaf *const leaf = leaves_of(table)[place->leaf];
	if (leaf->count < TABLE_LEAF_ROWS)
		return leaf;
	struct leaf *const upper = add_leaf(table, place->leaf + 1);
	if (upper == NULL)
		return NULL;
	leaf->count = TABLE_LEAF_ROWS / 2;
	upper->count = TABLE_LEAF_ROWS - leaf->count;
	memcpy(upper->rows, leaf->rows + leaf->count, upper->count * sizeof(void *));
	if (place->row <= leaf->count)
		return leaf;
	place->row -= leaf->count;
	return upper;
}

struct table_row *table_add(struct table *table, struct service_bytes key, struct table_place place)
{
	struct table_row *const row = malloc(sizeof *row + key.size);
	struct leaf *const leaf = row != NULL ? make_room(table, &place) : NULL;
	if (leaf == NULL) {
		free(row);
		return NULL;
	}
	*row = (struct table_row){.name_size = key.size};
	if (key.size > 0)
		memcpy(row->name, key.data, key.size);
	memmove(leaf->rows + place.row + 1, leaf->rows + place.row, (leaf->count++ - place.row) * sizeof(void *));
	leaf->rows[place.row] = row;
	table->count++;
	table->size += row_size(key.size);
	return row;
}

struct table_row *table_next(const struct table *table, struct table_place *place)
{
	if (place->leaf < leaf_count(table) && place->row == leaves_of(table)[place->leaf]->count)
		*place = (struct table_place){.leaf = place->leaf + 1};
	return place->leaf < leaf_count(table) ? leaves_of(table)[place->leaf]->rows[place->row++] : NULL;
}

static void free_row(struct table *table, struct table_row *row)
{
	table->count--;
	table->size -= row_size(row->name_size);
	free(row);
}

static void remove_leaf(struct table *table, size_t index)
{
	struct leaf **const at = leaves_of(table) + index;
	free(*at);
	table->size -= sizeof **at;
	table->leaves.size -= sizeof(void *);
	table->unswept -= index < table->unswept;
	memmove(at, at + 1, (leaf_count(table) - index) * sizeof(void *));
}

void table_remove_at(struct table *table, struct table_place place)
{
	struct leaf *const leaf = leaves_of(table)[place.leaf];
	free_row(table, leaf->rows[place.row]);
	memmove(leaf->rows + place.row, leaf->rows + place.row + 1, (--leaf->count - place.row) * sizeof(void *));
	if (leaf->count == 0)
		remove_leaf(table, place.leaf);
}

void table_remove_below(struct table *table, uint64_t offset)
{
	table->floor = MAX(table->floor, offset);
	table->restarts = table_is_swept(table) ? 0 : table->restarts + 1;
	table->unswept = leaf_count(table);
}

void table_discard(struct table *table, struct table *garbage)
{
	if (table->count > 0 && buffer_add(&garbage->leaves, table->leaves.data, table->leaves.size) == 0) {
		garbage->count += table->count;
		garbage->size += table->size;
		garbage->floor = UINT64_MAX;
		garbage->unswept = leaf_count(garbage);
		table->leaves.size = 0;
	}
	table_finish(table);
}

/* Sweeps the last unswept leaf, so that emptying a table moves no others. Returns how many rows it had. */
static size_t sweep_leaf(struct table *table)
{
	struct leaf *const leaf = leaves_of(table)[--table->unswept];
	const uint32_t count = leaf->count;
	leaf->count = 0;
	for (uint32_t i = 0; i < count; i++) {
		if (table->floor == UINT64_MAX || table_is_removed(table, leaf->rows[i]))
			free_row(table, leaf->rows[i]);
		else
			leaf->rows[leaf->count++] = leaf->rows[i];
	}
	if (leaf->count == 0)
		remove_leaf(table, table->unswept);
	return count;
}

/* glibc merges small freed blocks only at the next large allocation, which takes 400 ms after a million of them. */
static void merge_freed_rows(void)
{
	void *volatile large = malloc(sizeof(struct leaf));
	free(large);
}

size_t table_sweep(struct table *table, size_t rows)
{
	size_t visited = 0;
	while (!table_is_swept(table) && visited / (table->restarts + 1) < rows)
		visited += sweep_leaf(table);
	if (visited > TABLE_LEAF_ROWS)
		merge_freed_rows();
	return rows - MIN(rows, visited);
}
