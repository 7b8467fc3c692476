/* shares: keeps the sums and orders of each user's queues, so that no decision has to go through all queues. */
#include "fs/spool/private.h"

#include "base/hash/hash.h"

#include <sys/param.h>

struct share *shares_first(const struct spool_log *log)
{
	return SORTED_ITEM(sorted_first(&log->shares), struct share, by_user);
}

struct share *shares_next(const struct share *share)
{
	return SORTED_ITEM(sorted_next(&share->by_user), struct share, by_user);
}

/* ---- Sums ---- */

/* The sign is 1, or -1 to subtract. */
static void add(struct tally *sum, const struct tally *tally, int64_t sign)
{
	const uint64_t factor = (uint64_t)sign;
	sum->unsent_size += factor * tally->unsent_size;
	sum->damaged_size += factor * tally->damaged_size;
	sum->ready_size += factor * tally->ready_size;
	sum->taken.size += factor * tally->taken.size;
	sum->taken.files += factor * tally->taken.files;
	sum->unfinished_size += factor * tally->unfinished_size;
}

static void set_tally(struct queue *queue, const struct tally *tally)
{
	struct tally *const sums[] = {&queue->share->tally, &queue->share->account->tally, &queue->log->spool->tally};
	for (size_t i = 0; i < sizeof sums / sizeof *sums; i++) {
		add(sums[i], &queue->tally, -1);
		add(sums[i], tally, 1);
	}
	queue->tally = *tally;
}

/* Only what a drop can free counts as taken, or other users would lose their lines instead. That excludes holes, and
 * lines in a batch, which may be in the log already. */
static struct tally tally_of(const struct queue *queue)
{
	const struct round_extent *const extent = &queue->extent;
	const struct progress_place *const next = &queue->standing.row.next;
	const bool is_damaged = queue->standing.damage != 0;
	struct tally tally = {.unsent_size = queues_has_lines(queue) ? queues_unsent(queue) : 0};
	tally.damaged_size = is_damaged ? tally.unsent_size : 0;
	if (queue->state == QUEUE_RETIRED || queue->is_missing || extent->size <= next->position)
		return tally;
	const uint64_t rest = extent->size - next->position;
	const uint64_t size = MIN(rest, extent->allocated + DEV_BSIZE); /* a small file may have no block */
	if (!round_has_work(extent, &queue->standing)) {
		tally.taken.size = queue->state != QUEUE_SEALED ? size : 0;
		tally.unfinished_size = queue->look.ends_line ? 0 : tally.taken.size;
		return tally;
	}
	tally.ready_size = !is_damaged || queue->is_reread ? rest : 0;
	if (is_damaged && queue->state != QUEUE_SEALED && rest < ROUND_BLIND_SIZE)
		return tally;
	tally.taken.size = size +
	                   (extent->mark_count - MIN(next->mark, extent->mark_count)) * sizeof(struct directory_mark);
	tally.taken.files = queue->state == QUEUE_SEALED;
	return tally;
}

/* ---- Shares and accounts ---- */

/* Finds or makes the share. nullptr: no memory. */
static struct share *share_of(struct spool_log *log, uint64_t user)
{
	struct sorted *const accounts = &log->spool->accounts;
	struct share *share = SORTED_ITEM(sorted_find(&log->shares, user), struct share, by_user);
	if (share != nullptr)
		return share;
	struct account *account = SORTED_ITEM(sorted_find(accounts, (uid_t)user), struct account, by_uid);
	share = calloc(1, sizeof *share);
	if (share != nullptr && account == nullptr)
		account = calloc(1, sizeof *account);
	if (share == nullptr || account == nullptr) {
		free(share);
		return nullptr;
	}
	account->uid = (uid_t)user;
	account->share_count++;
	sorted_put(accounts, &account->by_uid, account->uid, 0);
	*share = (struct share){.user = user, .account = account, .right = -EAGAIN};
	sorted_put(&log->shares, &share->by_user, user, 0);
	return share;
}

void shares_remove(struct queue *queue)
{
	struct share *const share = queue->share;
	set_tally(queue, &(struct tally){});
	sorted_remove(&queue->in_share);
	sorted_remove(&queue->in_account);
	sorted_remove(&queue->in_sealed);
	queue->share = nullptr;
	if (--share->queue_count > 0)
		return;
	sorted_remove(&share->by_user);
	if (--share->account->share_count == 0) {
		sorted_remove(&share->account->by_uid);
		free(share->account);
	}
	free(share);
}

/* ---- Orders ---- */

static uint64_t hash_of(const struct queue *queue)
{
	return hash_name(queue->user, queue->file.name, strlen(queue->file.name));
}

struct queue *shares_older(const struct queue *queue)
{
	const uint64_t hash = hash_of(queue);
	struct sorted_node *const node = sorted_below(&queue->log->sealed_queues, hash, queue->file.number);
	return node != nullptr && node->major == hash ? SORTED_ITEM(node, struct queue, in_sealed) : nullptr;
}

/* With the set nullptr, it leaves its set. */
static void place(struct sorted *set, struct sorted_node *node, uint64_t major, const struct queue *queue)
{
	if (set != nullptr)
		sorted_put(set, node, major, queue->file.number);
	else
		sorted_remove(node);
}

static void sort(struct queue *queue)
{
	const struct tally *const tally = &queue->tally;
	struct account *const account = queue->share->account;
	const bool has_work = tally->taken.size > 0 && round_has_work(&queue->extent, &queue->standing);
	/* Without memory for its new user's share, it must not be sent under the old one's right. */
	const bool is_ready = tally->ready_size > 0 && queue->share->user == queue->user;
	const bool leads = tally->taken.files > 0 && queue->failed_reads < SPOOL_READ_TRIES;
	place(is_ready ? &queue->share->ready : nullptr, &queue->in_share, queues_next_ns(queue), queue);
	place(leads ? &queue->log->sealed_queues : nullptr, &queue->in_sealed, leads ? hash_of(queue) : 0, queue);
	if (tally->unfinished_size > 0)
		place(&account->unfinished, &queue->in_account, queue->extent.time_ns, queue);
	else
		place(has_work ? &account->droppable : nullptr, &queue->in_account, queues_next_ns(queue), queue);
}

int shares_update(struct queue *queue)
{
	struct log_sender *const sender = &queue->log->sender;
	struct share *const share = queue->share != nullptr && queue->share->user == queue->user
	                                    ? nullptr
	                                    : share_of(queue->log, queue->user);
	if (share != nullptr) {
		if (queue->share != nullptr)
			shares_remove(queue);
		queue->share = share;
		share->queue_count++;
	}
	if (queue->share == nullptr)
		return -ENOMEM;
	const struct tally tally = tally_of(queue);
	set_tally(queue, &tally);
	sort(queue);
	sender->retire_ms = MIN(sender->retire_ms, saving_retire_ms(queue));
	spool_visit(queue->log, 0);
	return 0;
}
