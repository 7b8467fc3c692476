#include "cluster/state.h"

#include "base/observe/observe.h"

static bool agrees_on_time(const struct cluster *cluster, const struct peer *peer)
{
	return peer->clock_ns != 0 && !clock_is_off(cluster, peer, cluster->host->time_ns(cluster->host));
}

/* Whether the member would serve Kafka's clients as the leader, and stay the leader. */
static bool is_fit(struct cluster *cluster, const struct service_member *member)
{
	if (member->role != SERVICE_VOTER || !peer_heard(cluster, member->id))
		return false;
	const struct peer *const peer = peer_known(cluster, member->id);
	const char *const address = service_kafka_address(&cluster->service, member->id);
	return address != NULL && address[0] != '\0' && !peer->full && agrees_on_time(cluster, peer) &&
	       progress_condition_of(cluster, member, peer) == SERVICE_WELL;
}

/* Picks a fit successor for a leader without Kafka, preferring the previous choice. NULL if none is fit or needed. */
static const struct service_member *choose(struct cluster *cluster)
{
	const struct machine_members *const members = &cluster->machine.members;
	const struct service_member *chosen = NULL;
	if (!cluster_ready(cluster) || cluster->stopping || cluster->service.broker.address[0] != '\0')
		return NULL;
	for (const struct service_member *member = members->members; member < members->members + members->count;
	     member++)
		if ((chosen == NULL || member->id == cluster->members.broker.member) && is_fit(cluster, member))
			chosen = member;
	return chosen;
}

void broker_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	struct broker_heir *const heir = &cluster->members.broker;
	const struct service_member *const chosen = MUTANT(BROKER_NOT_SOUGHT) ? NULL : choose(cluster);
	if (chosen == NULL || chosen->id != heir->member) {
		heir->member = chosen != NULL ? chosen->id : 0;
		heir->since_ms = now_ms;
		return;
	}
	if (now_ms - heir->tried_ms >= BROKER_FORGET_MS)
		heir->doublings = 0;
	/* Appends stop during a transfer, so wait until the successor is stable and has nearly caught up. */
	if (now_ms - heir->since_ms < ((uint64_t)BROKER_STEADY * cluster->election_ms << heir->doublings) ||
	    core_match(cluster->core, chosen->id) + TRANSFER_LAG_MAX < cluster->commit ||
	    core_transfer(cluster->core, now_ms, chosen->id) != 0)
		return;
	observe_event(OBSERVE_WARNING, "kafka_hand_over", OBSERVE_TEXT("member", chosen->name));
	heir->since_ms = heir->tried_ms = now_ms;
	heir->doublings += heir->doublings < BROKER_DOUBLINGS_MAX;
}
