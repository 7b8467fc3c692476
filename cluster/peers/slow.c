/* Detects slow links. All messages to a member share one connection, so a lease's renewal or an answer may wait for
 * seconds behind records. The receiver can tell that from silence: records keep arriving while the sender's
 * MESSAGE_ALIVE is overdue.
 *
 * While that lasts, the sender's leases on jobs and readers do not age, for up to an append's deadline. Those on locks
 * do (locks/lock_leader.c). Also, small messages overtake records that are not yet on the connection, and a follower
 * asks whether an unanswered batch has arrived before it sends it again. Each part of a large message counts as a
 * heartbeat (receive.c). */
#include "cluster/state.h"

#include <sys/param.h>

bool slow_is_bulk(enum message_type type)
{
	return type == MESSAGE_FORWARD || type == MESSAGE_APPEND || type == MESSAGE_INSTALL ||
	       type == MESSAGE_FETCH_RESULT || type == MESSAGE_REFILL_RESULT;
}

void slow_note(struct cluster *cluster, struct peer *peer, const struct message *message, bool whole)
{
	const uint64_t now_ms = cluster_now(cluster), overdue_ms = peer->alive_ms + cluster->election_ms * 3 / 2;
	if (message->type == MESSAGE_ALIVE && whole)
		peer->alive_ms = now_ms;
	if (slow_is_bulk(message->type) && (!whole || message->size > 0) && peer->alive_ms != 0 && now_ms > overdue_ms)
		peer->slow_ms = now_ms;
	if (!whole && message->type == MESSAGE_FETCH_RESULT)
		cluster->peers.fetch_ms = now_ms;
	if (!whole && message->type == MESSAGE_REFILL_RESULT)
		cluster->peers.refill_ms = now_ms;
}

uint64_t slow_since(const struct cluster *cluster, uint64_t member, uint64_t heard_ms)
{
	uint64_t since_ms = heard_ms;
	for (size_t i = 0; i < cluster->peers.count && !MUTANT(SLOW_IS_SILENT); i++)
		if (member == 0 || cluster->peers.all[i].id == member)
			since_ms = MAX(since_ms, cluster->peers.all[i].slow_ms);
	return MIN(since_ms, heard_ms + cluster->deadline_ms);
}

bool slow_awaits_records(const struct cluster *cluster, uint64_t asked_ms, uint64_t part_ms, uint64_t wait_ms)
{
	return cluster_now(cluster) < MAX(slow_since(cluster, 0, asked_ms), part_ms) + wait_ms;
}
