/* SERVICE_BREAK_LOCKS: the leader takes locks away from their holders.
 *
 * A broken item becomes an orphan that no claim can resume. It blocks its key for a whole lease, since its holder may
 * be cut off and rely on the lock until then. Two rules carry this over an election, though no entry names the lock:
 *
 * 1. The leader revokes the grant, and answers only after the higher floor is committed. So no later leader adopts it.
 * 2. A later leader's grace lasts for a whole lease. Either the holder's member still describes the lock and is
 *    refused, or it has heard of the break, and its reports are not complete (rule 5 of session/session.h).
 *
 * Members of version 0.5.0 do not keep rule 2 for their own locks, so the leader refuses to break those. */
#include "cluster/locks/lock_table.h"

#include <errno.h>

/* Returns the first holder from `item` on that has this process id, or any with 0. NULL if the queue has no more. */
static struct lock_item *holder_from(struct lock_item *item, uint64_t pid)
{
	while (item != NULL && (!lock_item_holds(item) || (pid != 0 && item->holder.pid != pid)))
		item = TAILQ_NEXT(item, in_queue);
	return item;
}

static void break_item(struct cluster *cluster, struct lock_item *item)
{
	lock_table_tell(cluster, item, LOCK_BROKEN);
	lock_table_attach(item, NULL);
	item->broken = !MUTANT(BROKEN_RESUMES);
	item->due_ms = cluster_now(cluster);
	if (!MUTANT(BROKEN_PASSES_ON))
		item->due_ms += session_lease_ms(cluster, cluster->locks.ends.kind);
	lock_floor_revoke(cluster);
}

int lock_break_take(struct cluster *cluster, const struct message *message, const struct control *control,
                    const struct request *request)
{
	struct locking *locks = &cluster->locks;
	if (lock_floor_is_hidden(cluster))
		return -EUCLEAN;
	/* A request of an earlier term may have been delayed until after the key has changed hands. */
	if (!lock_leader_leads(cluster) || message->term != locks->term || locks->breaking.count > 0)
		return -EAGAIN;
	if (locks->floor.grace) /* some holders may be unknown yet, and no key changes hands meanwhile */
		return VERDICT_WAIT;
	const struct service_bytes key = {control->key, (uint32_t)control->key_size};
	const struct lock_queue *queue = lock_table_queue(&locks->table, control->log, key);
	const uint64_t pid = control->token;
	struct lock_item *const first = queue != NULL ? holder_from(TAILQ_FIRST(&queue->items), pid) : NULL;
	if (first == NULL)
		return -ESRCH;
	for (struct lock_item *item = first; item != NULL; item = holder_from(TAILQ_NEXT(item, in_queue), pid)) {
		if (item->session == NULL || item->session->knows_breaks)
			continue;
		const struct message_result result = {
			.number = request->number, .status = -EPROTONOSUPPORT, .value = item->member};
		request_reply(cluster, request->origin, &(struct message){.result = result});
		return VERDICT_ANSWERED;
	}
	locks->breaking = (struct lock_break){.origin = request->origin, .number = request->number};
	for (struct lock_item *item = first; item != NULL; item = holder_from(TAILQ_NEXT(item, in_queue), pid)) {
		lock_list_add(&locks->breaking.rows, &locks->breaking.count, item, true);
		if (!item->broken)
			break_item(cluster, item);
	}
	cluster->host->wake_soon(cluster->host);
	return VERDICT_ANSWERED;
}

void lock_break_advance(struct cluster *cluster)
{
	struct lock_break *breaking = &cluster->locks.breaking;
	if (breaking->count == 0)
		return;
	if (breaking->entry == 0 && (lock_floor_is_high_enough(cluster) || cluster->machine.logs.lock_floor == 0))
		breaking->entry = cluster->machine.entry;
	if (breaking->entry == 0 || breaking->entry > cluster->applied.entry)
		return;
	struct lock_break done = *breaking;
	*breaking = (struct lock_break){0};
	session_reply(cluster, done.origin, &(struct message_result){.number = done.number, .value = done.count},
	              &done.rows);
	session_rows_finish(&done.rows);
}
