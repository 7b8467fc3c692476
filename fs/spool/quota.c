/* quota: a full spool drops the oldest lines of the user who has the most, one round at a time. */
#include "fs/spool/private.h"

#include "base/clock/clock.h"

#include <sys/param.h>

#define MARGIN_SIZE (64U << 20)    /* free bytes that the spool leaves, so that writes do not fail between two looks */
#define LEAST_SIZE (8U << 20)      /* that it may take, however full others have made the disk */
#define DROP_SIZE_MAX (128U << 20) /* that one round reads to count its lines */
#define USERS_MAX 64U              /* that are told apart; further ones with lines share the last place */
#define SLACK 64U                  /* a drop frees this share of the limit more than it has to */
#define SPAN 16U                   /* and may reach this share of its lines' ages past the user's other logs */

struct share {
	uid_t uid;
	uint64_t size;
};

uint64_t quota_limit(const struct spool *spool)
{
	return MIN(spool->size, MAX(spool->room, LEAST_SIZE));
}

/* What a drop could free. Lines in a batch may be in the log already, and an unfinished line would be garbled, so they
 * stay. They do not count either, or other users would lose their lines instead. */
static uint64_t cost_of(const struct queue *queue)
{
	const struct progress_place *const next = &queue->standing.row.next;
	if (!queues_has_lines(queue) || queue->standing.damage != 0 ||
	    !round_has_work(&queue->extent, &queue->standing))
		return 0;
	const uint64_t marks = queue->extent.mark_count - MIN(next->mark, queue->extent.mark_count);
	return MAX(queue->extent.size - next->position + marks * sizeof(struct directory_mark),
	           queue->state == QUEUE_SEALED ? quota_limit(queue->log->spool) / SPOOL_QUEUES_MAX : 0);
}

/* Adds up the queues, also by user. Returns the number of users. */
static size_t add_up(struct spool *spool, struct share shares[static USERS_MAX])
{
	size_t count = 0;
	spool->usage = 0;
	for (const struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool))
		for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL;
		     queue = TAILQ_NEXT(queue, in_log)) {
			size_t place = 0;
			spool->usage += cost_of(queue);
			if (cost_of(queue) == 0)
				continue;
			while (place < count && shares[place].uid != (uid_t)queue->user)
				place++;
			if (place == count && count < USERS_MAX)
				shares[count++] = (struct share){.uid = (uid_t)queue->user};
			else if (place == count && cost_of(queue) > shares[--place].size)
				shares[place] = (struct share){.uid = (uid_t)queue->user};
			if (shares[place].uid == (uid_t)queue->user)
				shares[place].size += cost_of(queue);
		}
	return count;
}

void quota_note_disk(struct spool *spool, uint64_t free_size, uint64_t disk_size)
{
	struct share shares[USERS_MAX];
	const uint64_t kept = spool->keep_free + MIN(MARGIN_SIZE, disk_size / 8);
	add_up(spool, shares);
	spool->room = spool->usage + free_size > kept ? spool->usage + free_size - kept : 0;
}

/* The time of the user's oldest line in the log that can be dropped, or UINT64_MAX. */
static uint64_t oldest_ns(const struct spool_log *log, uid_t uid)
{
	uint64_t time_ns = UINT64_MAX;
	for (const struct queue *queue = TAILQ_FIRST(&log->queues); queue != NULL; queue = TAILQ_NEXT(queue, in_log))
		if ((uid_t)queue->user == uid && cost_of(queue) > 0)
			time_ns = MIN(time_ns, queues_next_ns(queue));
	return time_ns;
}

/* Orders the drop from the log with the user's oldest line, up to about the oldest of the user's other logs. */
static void order(struct spool *spool, uid_t uid, uint64_t size)
{
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	struct spool_log *found = NULL;
	uint64_t first_ns = UINT64_MAX;
	uint64_t second_ns = UINT64_MAX;
	for (struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool)) {
		const uint64_t time_ns = oldest_ns(log, uid);
		second_ns = MIN(second_ns, MAX(first_ns, time_ns));
		found = time_ns < first_ns ? log : found;
		first_ns = MIN(first_ns, time_ns);
	}
	if (found != NULL)
		found->sender.drop = (struct round_drop){
			uid, size, MAX(second_ns, first_ns + (now_ns - MIN(now_ns, first_ns)) / SPAN)};
}

void quota_plan(struct spool *spool)
{
	struct share shares[USERS_MAX];
	const size_t count = add_up(spool, shares);
	const uint64_t limit = quota_limit(spool);
	if (spool->usage <= limit || count == 0 || spool->phase != SPOOL_RUNNING)
		return;
	for (const struct spool_log *log = TAILQ_FIRST(&spool->logs); log != NULL; log = TAILQ_NEXT(log, in_spool))
		if (log->sender.drop.size > 0)
			return;
	struct share most = {0};
	uint64_t second_size = 0;
	for (size_t i = 0; i < count; i++) {
		second_size = MAX(second_size, MIN(most.size, shares[i].size));
		most = shares[i].size > most.size ? shares[i] : most;
	}
	/* The user goes down to the next one's size. From there on, all lose alike. */
	const uint64_t excess = spool->usage - limit;
	const uint64_t size = MIN(excess, most.size - second_size + excess / count / count) + limit / SLACK;
	order(spool, most.uid, MIN(size, DROP_SIZE_MAX));
}
