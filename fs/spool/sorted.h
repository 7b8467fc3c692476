/* sorted: a set of items in the order of two numbers. Each call takes logarithmic time, and none allocates.
 *
 * It is a treap, whose priorities come from the nodes' addresses. Items with equal keys are in the order of those. */
#ifndef CLOG_FS_SPOOL_SORTED_H
#define CLOG_FS_SPOOL_SORTED_H

#include <stddef.h>
#include <stdint.h>

/* Part of an item, which stays in place while it is in a set. All zeros is in none. The owner may read it. */
struct sorted_node {
	struct sorted_node *left;
	struct sorted_node *right;
	struct sorted *set; /* nullptr: none */
	uint64_t major;
	uint64_t minor;
};

/* All zeros is empty. It stays in place while it has items. */
struct sorted {
	struct sorted_node *root;
};

/* Gives the node these keys in that set, wherever it was before. */
void sorted_put(struct sorted *set, struct sorted_node *node, uint64_t major, uint64_t minor);
/* Takes the node out of its set, if it is in one. */
void sorted_remove(struct sorted_node *node);

/* The first node with at least these keys, the last one below them, and the first one with that major key. */
[[nodiscard]] struct sorted_node *sorted_from(const struct sorted *set, uint64_t major, uint64_t minor);
[[nodiscard]] struct sorted_node *sorted_below(const struct sorted *set, uint64_t major, uint64_t minor);
[[nodiscard]] struct sorted_node *sorted_find(const struct sorted *set, uint64_t major);
[[nodiscard]] struct sorted_node *sorted_next(const struct sorted_node *node);

[[nodiscard]] static inline struct sorted_node *sorted_first(const struct sorted *set)
{
	return sorted_from(set, 0, 0);
}

static inline void *sorted_item(struct sorted_node *node, size_t offset)
{
	return node != nullptr ? (char *)node - offset : nullptr;
}

/* The item of a node, or nullptr for nullptr. */
#define SORTED_ITEM(node, type, member) ((type *)sorted_item(node, offsetof(type, member)))

#endif
