/* copies: chooses the queues for a round, and takes its results back. A round gets only the few with the oldest lines,
 * so that its cost does not depend on how many wait. */
#include "fs/spool/private.h"

#include <sys/param.h>

struct queue *copies_queue(const struct round_queue *copy)
{
	return CONTAINER_OF(copy->file, struct queue, file);
}

static int begin(struct round *round, size_t count)
{
	round->queues = calloc(count + 1, sizeof *round->queues);
	return round->queues != nullptr ? 0 : -ENOMEM;
}

static struct round_queue *add(struct round *round, struct queue *queue)
{
	struct round_queue *const copy = &round->queues[round->queue_count++];
	*copy = (struct round_queue){.file = &queue->file,
	                             .extent = queue->extent,
	                             .standing = queue->standing,
	                             .is_sealed = queue->state == QUEUE_SEALED};
	queue->uses++;
	return copy;
}

static int compare(const void *one, const void *other)
{
	const uint64_t first = ((const struct round_queue *)one)->file->number;
	const uint64_t second = ((const struct round_queue *)other)->file->number;
	return (first > second) - (first < second);
}

/* For the copies from that one on: the round has left out the node, which may be nullptr, and all after it. */
static void set_limit(struct round *round, size_t first, const struct sorted_node *left_out)
{
	for (size_t i = first; i < round->queue_count; i++)
		round->queues[i].until_ns = left_out != nullptr ? left_out->major : 0;
	round->is_full = round->is_full || left_out != nullptr;
}

/* ---- Batches ---- */

static bool is_copied(const struct round *round, const struct queue *queue)
{
	return queue->round == round;
}

/* Returns false if the round has `limit` queues, or if this one is being dropped or cannot be read now. */
static bool add_to_batch(struct round *round, struct queue *queue, size_t limit)
{
	if (is_copied(round, queue))
		return true;
	if (round->queue_count == limit || queue->round != nullptr || queue->in_share.set == nullptr)
		return false;
	const struct queue *const older = shares_older(queue);
	struct round_queue *const copy = add(round, queue);
	copy->older = older != nullptr ? older->file.number : 0;
	copy->rank = queue->log->sender.is_behind ? queue->share->turn : 0;
	queue->round = round;
	return true;
}

/* The same, but first it adds the older queues of that file. */
static bool add_in_order(struct round *round, struct queue *queue, size_t limit)
{
	const struct queue *const older = shares_older(queue);
	const struct sorted_node *const last = older != nullptr ? &older->in_sealed : nullptr;
	struct sorted_node *node = last != nullptr && !is_copied(round, older) ? sorted_find(last->set, last->major)
	                                                                       : nullptr;
	for (; node != nullptr; node = node != last ? sorted_next(node) : nullptr)
		if (!add_to_batch(round, SORTED_ITEM(node, struct queue, in_sealed), limit))
			return false;
	return add_to_batch(round, queue, limit);
}

/* Once a batch has been full, users take turns: each gets all the room that it needs, starting with the one who has
 * waited longest. So one user's backlog delays another's lines by one batch. */
int copies_for_batch(struct round *round, struct spool_log *log)
{
	size_t share_count = 0;
	for (const struct share *share = shares_first(log); share != nullptr; share = shares_next(share))
		share_count += share->right == 0 && share->tally.ready_size > 0;
	const size_t each = MAX(SPOOL_STEP_MAX / MAX(share_count, 1), 1);
	if (begin(round, each * share_count) != 0)
		return -ENOMEM;
	for (const struct share *share = shares_first(log); share != nullptr; share = shares_next(share)) {
		const size_t first = round->queue_count;
		struct sorted_node *node = share->right == 0 ? sorted_first(&share->ready) : nullptr;
		while (node != nullptr && add_in_order(round, SORTED_ITEM(node, struct queue, in_share), first + each))
			node = sorted_next(node);
		set_limit(round, first, node);
	}
	qsort(round->queues, round->queue_count, sizeof *round->queues, compare);
	return 0;
}

int copies_for_repeat(struct round *round, struct spool_log *log)
{
	size_t count = 0;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != nullptr; queue = TAILQ_NEXT(queue, in_log))
		count += queue->standing.row.batch_size > 0;
	if (begin(round, count) != 0)
		return -ENOMEM;
	for (struct queue *queue = TAILQ_FIRST(&log->queues); queue != nullptr; queue = TAILQ_NEXT(queue, in_log))
		if (queue->standing.row.batch_size > 0)
			add(round, queue)->standing.damage = 0;
	return 0;
}

/* ---- Drops ---- */

int copies_for_drop(struct round *round, struct account *account)
{
	struct sorted_node *node = sorted_first(&account->droppable);
	if (begin(round, SPOOL_STEP_MAX) != 0)
		return -ENOMEM;
	for (; node != nullptr && round->queue_count < SPOOL_STEP_MAX; node = sorted_next(node)) {
		struct queue *const queue = SORTED_ITEM(node, struct queue, in_account);
		if (queue->round != nullptr)
			break;
		add(round, queue);
		queue->round = round;
	}
	set_limit(round, 0, node);
	qsort(round->queues, round->queue_count, sizeof *round->queues, compare);
	return 0;
}

/* ---- Results ---- */

void copies_take(const struct round_queue *copy)
{
	struct queue *const queue = copies_queue(copy);
	struct spool_log *const log = queue->log;
	struct progress_row row = queue->standing.row;
	const int damage = copy->standing.damage;
	if (damage != 0 && queue->standing.damage == 0)
		report_failure(log->spool, queue->file.path, "cannot read", damage);
	if (copy->hole_size > 0) {
		report_hole(queue, copy->hole_size);
		log->sender.is_dirty = true;
	}
	if (damage != 0)
		log->sender.reread_ms = MIN(log->sender.reread_ms, uv_now(log->spool->loop) + SPOOL_REST_MS);
	queue->failed_reads = damage != 0 ? queue->failed_reads + 1 : 0;
	queue->is_reread = false;
	row.next = copy->standing.row.next;
	row.sent = row.batch_size == 0 ? row.next : row.sent;
	queue->standing = copy->standing;
	queue->standing.row = row;
	queue->fresh_ns = queue->extent.time_ns;
	shares_update(queue);
}

void copies_release(struct round *round)
{
	for (size_t i = 0; i < round->queue_count; i++) {
		struct queue *const queue = copies_queue(&round->queues[i]);
		queue->round = is_copied(round, queue) ? nullptr : queue->round;
		if (queue->log != nullptr) /* a save has left it alone meanwhile */
			queue->log->sender.retire_ms = MIN(queue->log->sender.retire_ms, saving_retire_ms(queue));
		queues_drop(queue);
	}
	round->queue_count = 0;
}
