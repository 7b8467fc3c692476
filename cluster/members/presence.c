/* Tracks which members are reachable. Each member logs one event when another is lost or comes back, and one for each
 * change of its own health. */
#include "cluster/state.h"

#include "base/observe/observe.h"
#include "cluster/members/stoppage.h"
#include "service/readers/excess.h"

#include <errno.h>
#include <string.h>

#define DIALLED_MS 2000u /* the time after startup within which the other members reconnect to this one */
#define QUEUES_MS 1000U  /* between two checks of all readers for a stopped work queue */

void presence_start(struct cluster *cluster)
{
	cluster->members.presence.looked_ms = cluster->members.probation.since_ms = cluster_now(cluster);
	cluster->members.presence.since_ms = cluster->members.presence.looked_ms + DIALLED_MS;
}

static bool is_recent(const struct cluster *cluster, uint64_t at_ms)
{
	return cluster_now(cluster) < at_ms + (uint64_t)2 * cluster->election_ms;
}

bool presence_has(const struct cluster *cluster, const struct peer *peer)
{
	if (peer != NULL && peer->lost)
		return is_recent(cluster, peer->heard_ms);
	return is_recent(cluster, cluster->members.presence.since_ms) ||
	       (peer != NULL && is_recent(cluster, peer->heard_ms));
}

static void tell_member(struct peer *peer, const struct service_member *member)
{
	peer_mark_lost(peer, !peer->lost);
	observe_event(peer->lost ? OBSERVE_WARNING : OBSERVE_INFO,
	              peer->lost ? "member_unreachable" : "member_reachable", OBSERVE_NUMBER("member", member->id),
	              OBSERVE_TEXT("name", member->name), OBSERVE_TEXT("role", service_role_name(member->role)),
	              OBSERVE_TEXT("address", member->address));
}

static void tell_health(struct cluster *cluster)
{
	struct service_state state;
	struct service_health health;
	const char *const before = cluster->members.presence.health == NULL ? "ok" : cluster->members.presence.health;
	struct service_log log;
	struct service_reader reader;
	char cause[SERVICE_EXCESS_TEXT_SIZE];
	service_state(&cluster->service, &state);
	if (state.full && service_excess_blame(&cluster->service, -ENOSPC, 0, &log, &reader))
		state.full_cause = service_excess_print(&log, &reader, cause);
	service_health(&state, &health);
	if (strcmp(health.name, before) == 0)
		return;
	cluster->members.presence.health = health.name;
	const bool well = strcmp(health.name, "ok") == 0;
	observe_event(well ? OBSERVE_INFO : OBSERVE_WARNING, "health", OBSERVE_TEXT("is", health.name),
	              OBSERVE_TEXT("was", before), OBSERVE_TEXT("reason", health.text));
}

static bool has_older_member(const struct cluster *cluster)
{
	for (size_t i = 0; i < cluster->machine.members.count; i++) {
		const struct peer *peer = peer_known(cluster, cluster->machine.members.members[i].id);
		if (peer != NULL && peer->heard_ms != 0 && peer->level < SERVICE_AGENDA_LEVEL)
			return true;
	}
	return false;
}

/* Updates the health message about a stopped work queue. It stays empty while an older member runs: a rolling upgrade
 * waits for "ok" after each member, and the raise of the level that would help can only follow the upgrade. */
static void look_at_queues(struct cluster *cluster, uint64_t now_ms)
{
	struct presence *presence = &cluster->members.presence;
	if (now_ms < presence->queues_due_ms)
		return;
	presence->queues_due_ms = now_ms + QUEUES_MS;
	stoppage_describe(&cluster->logs.served, presence->queue_fault);
	if (cluster->members.spare || has_older_member(cluster))
		presence->queue_fault[0] = '\0';
}

void presence_look(struct cluster *cluster)
{
	const uint64_t now_ms = cluster_now(cluster);
	struct presence *presence = &cluster->members.presence;
	const struct machine_members *members = &cluster->machine.members;
	/* If this process was suspended, it could hear nobody, so restart the grace period. */
	if (now_ms - presence->looked_ms >= cluster->election_ms && now_ms > presence->since_ms)
		presence->since_ms = now_ms;
	presence->looked_ms = now_ms;
	/* Report nothing while stopping, or while this member is not in its own configuration, which is then
	 * outdated. */
	if (cluster->stopping || !machine_members_has(members, cluster->identity.id))
		return;
	service_tell_members(&cluster->service);
	look_at_queues(cluster, now_ms);
	/* Report nothing until the others have had time to be heard, and to elect a leader. */
	if (is_recent(cluster, presence->since_ms))
		return;
	for (size_t i = 0; i < members->count; i++) {
		struct peer *peer = peer_find(cluster, members->members[i].id, false);
		if (peer != NULL && peer->lost == presence_has(cluster, peer))
			tell_member(peer, &members->members[i]);
	}
	tell_health(cluster);
}
