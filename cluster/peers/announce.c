/* Tells followers of a commit, so that their readers need not wait for the next heartbeat.
 *
 * Every append carries the commit index, so under load no other message is needed. An announcement is a MESSAGE_RESULT
 * without a request number: it needs no reply, and all released versions take the commit from it. */
#include "cluster/state.h"

void announce_sent(struct peer *peer, const struct message *message)
{
	struct flow *flow = &peer->flow;
	uint64_t commit = 0;
	if (message->type == MESSAGE_APPEND)
		commit = message->append.commit;
	else if (message->type == MESSAGE_RESULT && message->result.entry_term != 0)
		commit = message->result.entry;
	/* A follower accepts a commit index only if it has that entry. */
	if (commit > flow->announced && commit <= flow->sent)
		flow->announced = commit;
}

/* Detects steady load: counts the entries in a row that arrived before the previous one was applied, or right after
 * that, when its writers continue. */
static void observe_load(struct cluster *cluster, uint64_t now_ms)
{
	struct announce *announce = &cluster->peers.announce;
	if (cluster->applied.entry != announce->applied) {
		announce->applied = cluster->applied.entry;
		announce->applied_ms = now_ms;
	}
	if (announce->entry <= announce->applied && now_ms >= announce->applied_ms + ANNOUNCE_LINGER_MS)
		announce->streak = 0;
	else if (cluster->machine.entry > announce->entry && announce->streak < ANNOUNCE_STREAK)
		announce->streak++;
	announce->entry = cluster->machine.entry;
}

static bool lacks_commit(const struct cluster *cluster, const struct flow *flow)
{
	return flow->placed && flow->append.term == cluster->term && flow->announced < cluster->commit &&
	       flow->sent >= cluster->commit;
}

void announce_advance(struct cluster *cluster)
{
	struct announce *announce = &cluster->peers.announce;
	announce->due_ms = 0;
	if (!cluster_leads(cluster))
		return;
	observe_load(cluster, cluster_now(cluster));
	const bool busy = announce->streak == ANNOUNCE_STREAK;
	/* Under load, wait for the uncommitted entries: their commit will cover this one. */
	if (busy && announce->entry > announce->applied)
		return;
	for (size_t i = 0; i < cluster->peers.count; i++) {
		const struct peer *peer = &cluster->peers.all[i];
		if (!lacks_commit(cluster, &peer->flow))
			continue;
		if (busy) {
			announce->due_ms = announce->applied_ms + ANNOUNCE_LINGER_MS;
			return;
		}
		struct message message = {
			.type = MESSAGE_RESULT,
			.term = cluster->term,
			.result = {.entry = cluster->commit, .entry_term = log_term(cluster->log, cluster->commit)}};
		if (message.result.entry_term != 0)
			peer_send_now(cluster, peer->id, peer_address(cluster, peer->id), &message);
	}
}
