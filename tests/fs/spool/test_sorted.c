#include "fs/spool/sorted.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <cmocka.h>

constexpr size_t COUNT = 16384;
constexpr size_t FEW = 60;

static struct sorted_node nodes[COUNT];
static unsigned short seed[3];

static uint64_t below(uint64_t bound)
{
	return (uint64_t)nrand48(seed) % bound;
}

/* Orders the few nodes as a set does. */
static uint64_t key_of(uint64_t major, uint64_t minor, size_t index)
{
	return (major * FEW + minor) * FEW + index;
}

/* The first of the few nodes in the set from that key on, or the last one below it. */
static struct sorted_node *search(const struct sorted *set, uint64_t bound, bool is_below)
{
	struct sorted_node *found = nullptr;
	uint64_t best = 0;
	for (size_t i = 0; i < FEW; i++) {
		const uint64_t key = key_of(nodes[i].major, nodes[i].minor, i);
		if (nodes[i].set == set && (key < bound) == is_below &&
		    (found == nullptr || (key > best) == is_below)) {
			found = &nodes[i];
			best = key;
		}
	}
	return found;
}

static void random_changes_keep_the_order(void **)
{
	struct sorted sets[2] = {};
	for (unsigned step = 0; step < 20000; step++) {
		struct sorted *const set = &sets[below(2)];
		const size_t index = below(FEW);
		struct sorted_node *const node = &nodes[index];
		const uint64_t major = below(8);
		const uint64_t minor = below(3);
		if (below(4) == 0)
			sorted_remove(node);
		else
			sorted_put(set, node, below(8), below(3));
		struct sorted_node *const first = search(set, key_of(major, 0, 0), false);
		assert_ptr_equal(sorted_find(set, major), first != nullptr && first->major == major ? first : nullptr);
		assert_ptr_equal(sorted_from(set, major, minor), search(set, key_of(major, minor, 0), false));
		assert_ptr_equal(sorted_below(set, major, minor), search(set, key_of(major, minor, 0), true));
		if (node->set != nullptr)
			assert_ptr_equal(sorted_next(node),
			                 search(set, key_of(node->major, node->minor, index) + 1, false));
	}
	memset(nodes, 0, sizeof nodes);
}

static void rising_keys_do_not_make_it_deep(void **)
{
	struct sorted set = {};
	size_t deepest = 0;
	for (size_t i = 0; i < COUNT; i++)
		sorted_put(&set, &nodes[i], i, 0);
	for (size_t i = 0; i < COUNT; i++) {
		size_t depth = 0;
		for (const struct sorted_node *node = set.root; node != &nodes[i]; depth++)
			node = i < node->major ? node->left : node->right;
		deepest = MAX(deepest, depth);
	}
	assert_in_range(deepest, 14, 70);
}

int main(void)
{
	const char *const told = getenv("CLOG_SEED");
	const uint64_t number = told != nullptr ? strtoull(told, nullptr, 10) : 1;
	(void)printf("CLOG_SEED=%llu\n", (unsigned long long)number);
	memcpy(seed, &number, sizeof seed);
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(random_changes_keep_the_order),
		cmocka_unit_test(rising_keys_do_not_make_it_deep),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
