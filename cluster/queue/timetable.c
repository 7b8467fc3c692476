#include "cluster/queue/timetable.h"

#include "base/search/search.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#ifndef CLOG_SIMULATED
#define LEAF_JOBS 64U
#define BRANCH_LINKS 32U
#else /* The simulator (mutant.h) has few jobs, so it needs small nodes. */
#define LEAF_JOBS 8U
#define BRANCH_LINKS 8U
#endif

/* A branch's pointer to a child. No job in the child is below `offset`, which is ignored in a branch's first link. */
struct link {
	uint64_t offset;
	struct timetable_node *node;
};

/* A node of the B+ tree. Only the root may be empty, and only during a change. */
struct timetable_node {
	uint32_t count; /* the number of jobs in a leaf, or of links in a branch */
	bool leaf;
	bool summed; /* `counts` and `due_ms`, which summarise the subtree, are up to date */
	uint32_t counts[JOB_SETS];
	int64_t due_ms[JOB_TIMED_SETS];
	union {
		struct job jobs[LEAF_JOBS];
		struct link links[BRANCH_LINKS];
	};
};
static_assert(sizeof(struct job) == 32, "a million take 32 MB");

/* ---- Nodes ---- */

static uint32_t capacity(const struct timetable_node *node)
{
	return node->leaf ? LEAF_JOBS : BRANCH_LINKS;
}

static uint64_t offset_at(const struct timetable_node *node, uint32_t i)
{
	return node->leaf ? node->jobs[i].offset : node->links[i].offset;
}

/* In a leaf, the index of the first job at or above the offset. In a branch, that of the link towards the offset. */
static uint32_t search(const struct timetable_node *node, uint64_t offset)
{
	if (node->leaf)
		return SEARCH_FIRST(i, 0, node->count, node->jobs[i].offset >= offset);
	return SEARCH_FIRST(i, 1, node->count, node->links[i].offset > offset) - 1;
}

/* Moves the jobs or links from index `first` on to index `place` of `to`, which may be `from`. Sets both counts. */
static void move_tail(struct timetable_node *to, uint32_t place, struct timetable_node *from, uint32_t first)
{
	const uint32_t count = from->count - first;
	if (from->leaf)
		memmove(to->jobs + place, from->jobs + first, count * sizeof *to->jobs);
	else
		memmove(to->links + place, from->links + first, count * sizeof *to->links);
	from->count = first;
	to->count = place + count;
	from->summed = to->summed = false;
}

static struct timetable_node *create(bool leaf)
{
	struct timetable_node *node = calloc(1, sizeof *node);
	if (node != NULL)
		node->leaf = leaf;
	return node;
}

static void destroy(struct timetable_node *node)
{
	for (uint32_t i = 0; !node->leaf && i < node->count; i++)
		destroy(node->links[i].node);
	free(node);
}

void timetable_clear(struct timetable *table)
{
	if (table->root != NULL)
		destroy(table->root);
	table->root = NULL;
	table->count = 0;
	table->end = 0;
}

/* ---- Changes ---- */

/* Splits a branch's full child. Jobs mostly come in order, so the tree's last node keeps seven eighths, not half. */
static int split(struct timetable_node *branch, uint32_t i, bool last)
{
	struct timetable_node *left = branch->links[i].node, *right = create(left->leaf);
	if (right == NULL)
		return -ENOMEM;
	move_tail(right, 0, left, last ? left->count - left->count / 8 : left->count / 2);
	move_tail(branch, i + 2, branch, i + 1);
	branch->links[i + 1] = (struct link){offset_at(right, 0), right};
	return 0;
}

/* Makes sure that the tree has a root with a free slot, by adding a level if need be. */
static int grow(struct timetable *table)
{
	if (table->root != NULL && table->root->count < capacity(table->root))
		return 0;
	struct timetable_node *root = create(table->root == NULL);
	if (root == NULL)
		return -ENOMEM;
	if (!root->leaf)
		root->links[root->count++].node = table->root;
	table->root = root;
	return 0;
}

int timetable_put(struct timetable *table, const struct job *job)
{
	const struct job copy = *job; /* `job` may point into the table */
	const bool adds = timetable_find(table, copy.offset) == NULL;
	if (adds && grow(table) != 0)
		return -ENOMEM;
	struct timetable_node *node = table->root;
	for (bool last = true; !node->leaf; node = node->links[search(node, copy.offset)].node) {
		const uint32_t i = search(node, copy.offset);
		const struct timetable_node *child = node->links[i].node;
		node->summed = false;
		if (adds && child->count == capacity(child) && split(node, i, last && i + 1 == node->count) != 0)
			return -ENOMEM;
		last = last && search(node, copy.offset) + 1 == node->count;
	}
	const uint32_t i = search(node, copy.offset);
	if (adds)
		move_tail(node, i + 1, node, i);
	node->jobs[i] = copy;
	node->summed = false;
	table->count += adds;
	table->end = MAX(table->end, copy.offset + 1);
	return 0;
}

/* Merges child i with the next one if they fill at most 3/4 of a node, or one is empty. Returns whether it did. */
static bool join(struct timetable_node *branch, uint32_t i)
{
	struct timetable_node *left = branch->links[i].node, *right = branch->links[i + 1].node;
	if (left->count > 0 && right->count > 0 && left->count + right->count > capacity(left) / 4 * 3)
		return false;
	if (!right->leaf)
		right->links[0].offset = branch->links[i + 1].offset;
	move_tail(left, left->count, right, 0);
	free(right);
	move_tail(branch, i + 1, branch, i + 2);
	return true;
}

static void remove_below(struct timetable_node *node, uint64_t offset)
{
	const uint32_t i = search(node, offset);
	node->summed = false;
	if (node->leaf) {
		move_tail(node, i, node, i + 1);
		return;
	}
	remove_below(node->links[i].node, offset);
	if (node->count == 1 && node->links[0].node->count == 0)
		free(node->links[--node->count].node);
	else if ((i == 0 || !join(node, i - 1)) && i + 1 < node->count)
		join(node, i);
}

void timetable_remove(struct timetable *table, uint64_t offset)
{
	if (timetable_find(table, offset) == NULL)
		return;
	remove_below(table->root, offset);
	if (--table->count == 0)
		timetable_clear(table);
	while (table->root != NULL && !table->root->leaf && table->root->count == 1) {
		struct timetable_node *root = table->root;
		table->root = root->links[0].node;
		free(root);
	}
}

static void revise_below(struct timetable_node *node, void (*change)(struct job *job, void *arg), void *arg)
{
	node->summed = false;
	for (uint32_t i = 0; i < node->count && (!node->leaf || change != NULL); i++) {
		if (node->leaf)
			change(&node->jobs[i], arg);
		else
			revise_below(node->links[i].node, change, arg);
	}
}

void timetable_revise(struct timetable *table, void (*change)(struct job *job, void *arg), void *arg)
{
	if (table->root != NULL)
		revise_below(table->root, change, arg);
}

/* ---- Queries ---- */

const struct job *timetable_find(const struct timetable *table, uint64_t offset)
{
	const struct timetable_node *node = table->root;
	if (node == NULL || offset >= table->end)
		return NULL;
	while (!node->leaf)
		node = node->links[search(node, offset)].node;
	const uint32_t i = search(node, offset);
	return i < node->count && node->jobs[i].offset == offset ? &node->jobs[i] : NULL;
}

const struct job *timetable_first(const struct timetable *table)
{
	const struct timetable_node *node = table->root;
	while (node != NULL && !node->leaf)
		node = node->links[0].node;
	return node != NULL ? &node->jobs[0] : NULL;
}

static void add_job(const struct timetable *table, struct timetable_node *leaf, const struct job *job)
{
	int64_t due_ms;
	for (unsigned sets = table->sort(table->arg, job, &due_ms); sets != 0; sets &= sets - 1) {
		const int set = __builtin_ctz(sets);
		leaf->counts[set]++;
		if (set < JOB_TIMED_SETS)
			leaf->due_ms[set] = MIN(leaf->due_ms[set], due_ms);
	}
}

static const struct timetable_node *sum_up(const struct timetable *table, struct timetable_node *node)
{
	if (node->summed)
		return node;
	memset(node->counts, 0, sizeof node->counts);
	for (unsigned set = 0; set < JOB_TIMED_SETS; set++)
		node->due_ms[set] = INT64_MAX;
	for (uint32_t i = 0; node->leaf && i < node->count; i++)
		add_job(table, node, &node->jobs[i]);
	for (uint32_t i = 0; !node->leaf && i < node->count; i++) {
		const struct timetable_node *child = sum_up(table, node->links[i].node);
		for (unsigned set = 0; set < JOB_SETS; set++)
			node->counts[set] += child->counts[set];
		for (unsigned set = 0; set < JOB_TIMED_SETS; set++)
			node->due_ms[set] = MIN(node->due_ms[set], child->due_ms[set]);
	}
	node->summed = true;
	return node;
}

struct question {
	const struct timetable *table;
	unsigned sets;
	uint64_t from;
	int64_t until_ms;
};

static bool job_answers(const struct question *question, const struct job *job)
{
	int64_t due_ms;
	const unsigned sets = question->table->sort(question->table->arg, job, &due_ms) & question->sets;
	return sets >> JOB_TIMED_SETS != 0 || (sets != 0 && due_ms <= question->until_ms);
}

static bool node_answers(const struct question *question, const struct timetable_node *node)
{
	for (unsigned sets = question->sets; sets != 0; sets &= sets - 1) {
		const int set = __builtin_ctz(sets);
		if (node->counts[set] > 0 && (set >= JOB_TIMED_SETS || node->due_ms[set] <= question->until_ms))
			return true;
	}
	return false;
}

/* Finds the first matching job in a subtree. The sums prune all fruitless descents except the one towards `from`. */
static const struct job *next_below(const struct question *question, const struct timetable_node *node)
{
	const struct job *found = NULL;
	if (!node_answers(question, node))
		return NULL;
	for (uint32_t i = search(node, question->from); found == NULL && i < node->count; i++) {
		if (!node->leaf)
			found = next_below(question, node->links[i].node);
		else if (job_answers(question, &node->jobs[i]))
			found = &node->jobs[i];
	}
	return found;
}

const struct job *timetable_next(struct timetable *table, unsigned sets, uint64_t from, int64_t until_ms)
{
	const struct question question = {table, sets, from, until_ms};
	return table->root != NULL ? next_below(&question, sum_up(table, table->root)) : NULL;
}

static void find_latest(const struct question *question, const struct timetable_node *node, const struct job **latest,
                        int64_t *latest_ms)
{
	int64_t due_ms;
	for (uint32_t i = node_answers(question, node) ? 0 : node->count; i < node->count; i++) {
		if (!node->leaf) {
			find_latest(question, node->links[i].node, latest, latest_ms);
		} else if ((question->table->sort(question->table->arg, &node->jobs[i], &due_ms) & question->sets) !=
		                   0 &&
		           due_ms <= question->until_ms && due_ms >= *latest_ms) {
			*latest = &node->jobs[i];
			*latest_ms = due_ms;
		}
	}
}

const struct job *timetable_latest(struct timetable *table, enum job_set set, int64_t until_ms)
{
	const struct question question = {table, 1U << set, 0, until_ms};
	const struct job *latest = NULL;
	if (table->root != NULL)
		find_latest(&question, sum_up(table, table->root), &latest, &(int64_t){INT64_MIN});
	return latest;
}

int64_t timetable_due_ms(struct timetable *table, unsigned sets)
{
	int64_t due_ms = INT64_MAX;
	for (unsigned set = 0; table->root != NULL && set < JOB_TIMED_SETS; set++)
		if ((sets >> set & 1) != 0)
			due_ms = MIN(due_ms, sum_up(table, table->root)->due_ms[set]);
	return due_ms;
}

uint32_t timetable_count(struct timetable *table, enum job_set set)
{
	return table->root != NULL ? sum_up(table, table->root)->counts[set] : 0;
}

uint32_t timetable_rank(struct timetable *table, enum job_set set, uint64_t offset)
{
	const struct timetable_node *node = table->root;
	uint32_t rank = 0;
	int64_t due_ms;
	if (timetable_count(table, set) == 0)
		return 0;
	while (!node->leaf) {
		const uint32_t end = search(node, offset);
		for (uint32_t i = 0; i < end; i++)
			rank += node->links[i].node->counts[set];
		node = node->links[end].node;
	}
	for (uint32_t i = 0; i < node->count && node->jobs[i].offset < offset; i++)
		rank += table->sort(table->arg, &node->jobs[i], &due_ms) >> set & 1;
	return rank;
}
