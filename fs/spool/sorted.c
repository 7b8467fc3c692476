#include "fs/spool/sorted.h"

static uint64_t priority_of(const struct sorted_node *node)
{
	const uint64_t mixed = (uintptr_t)node * UINT64_C(0x9e3779b97f4a7c15);
	return (mixed ^ mixed >> 32) * UINT64_C(0xd6e8feb86659fd93);
}

static bool is_below(const struct sorted_node *node, uint64_t major, uint64_t minor)
{
	return node->major != major ? node->major < major : node->minor < minor;
}

static bool precedes(const struct sorted_node *one, const struct sorted_node *other)
{
	if (one->major == other->major && one->minor == other->minor)
		return (uintptr_t)one < (uintptr_t)other;
	return is_below(one, other->major, other->minor);
}

void sorted_remove(struct sorted_node *node)
{
	if (node->set == nullptr)
		return;
	struct sorted_node **link = &node->set->root;
	while (*link != node)
		link = precedes(node, *link) ? &(*link)->left : &(*link)->right;
	struct sorted_node *left = node->left;
	struct sorted_node *right = node->right;
	while (left != nullptr && right != nullptr) {
		if (priority_of(left) > priority_of(right)) {
			*link = left;
			link = &left->right;
			left = *link;
		} else {
			*link = right;
			link = &right->left;
			right = *link;
		}
	}
	*link = left != nullptr ? left : right;
	node->set = nullptr;
}

void sorted_put(struct sorted *set, struct sorted_node *node, uint64_t major, uint64_t minor)
{
	if (node->set == set && node->major == major && node->minor == minor)
		return;
	sorted_remove(node);
	*node = (struct sorted_node){.set = set, .major = major, .minor = minor};
	const uint64_t priority = priority_of(node);
	struct sorted_node **link = &set->root;
	while (*link != nullptr && priority_of(*link) > priority)
		link = precedes(node, *link) ? &(*link)->left : &(*link)->right;
	/* The subtree in its place is split into its two children. */
	struct sorted_node *rest = *link;
	struct sorted_node **left = &node->left;
	struct sorted_node **right = &node->right;
	*link = node;
	while (rest != nullptr) {
		if (precedes(rest, node)) {
			*left = rest;
			left = &rest->right;
			rest = *left;
		} else {
			*right = rest;
			right = &rest->left;
			rest = *right;
		}
	}
	*left = *right = nullptr;
}

struct sorted_node *sorted_from(const struct sorted *set, uint64_t major, uint64_t minor)
{
	struct sorted_node *found = nullptr;
	for (struct sorted_node *node = set->root; node != nullptr;) {
		const bool fits = !is_below(node, major, minor);
		found = fits ? node : found;
		node = fits ? node->left : node->right;
	}
	return found;
}

struct sorted_node *sorted_below(const struct sorted *set, uint64_t major, uint64_t minor)
{
	struct sorted_node *found = nullptr;
	for (struct sorted_node *node = set->root; node != nullptr;) {
		const bool fits = is_below(node, major, minor);
		found = fits ? node : found;
		node = fits ? node->right : node->left;
	}
	return found;
}

struct sorted_node *sorted_find(const struct sorted *set, uint64_t major)
{
	struct sorted_node *const node = sorted_from(set, major, 0);
	return node != nullptr && node->major == major ? node : nullptr;
}

struct sorted_node *sorted_next(const struct sorted_node *node)
{
	struct sorted_node *found = nullptr;
	for (struct sorted_node *other = node->set->root; other != nullptr;) {
		const bool fits = precedes(node, other);
		found = fits ? other : found;
		other = fits ? other->left : other->right;
	}
	return found;
}
