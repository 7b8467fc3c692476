/* A member's rounds of service/refresh.h: it sends its leader a MESSAGE_END, and applies the log up to the entry in the answer.
 * A leader asks itself, and so confirms its term with a majority (echo.c). */
#include "cluster/state.h"

#include <errno.h>

static uint64_t patience_ms(const struct cluster *cluster)
{
	return (uint64_t)REFRESH_ELECTIONS * cluster->election_ms;
}

int refresh_op(struct service *service)
{
	struct cluster *cluster = (struct cluster *)service;
	/* On probation the only member does not know yet what it has committed. */
	if (cluster_alone(cluster))
		return reads_settled(cluster) ? SERVICE_DONE : -EHOSTUNREACH;
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || cluster_detached(cluster))
		return -EHOSTUNREACH;
	/* Just after a start the leader may well be there, and not have found this member yet. */
	if (cluster->leader == 0 && cluster_now(cluster) >= cluster->start_ms + patience_ms(cluster))
		return -EHOSTUNREACH;
	cluster->host->wake_soon(cluster->host);
	return SERVICE_PENDING;
}

/* A round that follows a commit is free. The others are limited, so that a process that polls in a tight loop cannot keep the
 * whole cluster busy. */
static bool may_begin(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	if (cluster->commit != refresh->commit)
		return true;
	if (refresh->spent_ms >= now_ms + REFRESH_BURST * REFRESH_GAP_MS) {
		refresh->due_ms = now_ms + REFRESH_GAP_MS;
		return false;
	}
	refresh->spent_ms = (refresh->spent_ms > now_ms ? refresh->spent_ms : now_ms) + REFRESH_GAP_MS;
	return true;
}

static void begin(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	*refresh = (struct refresh){.number = request_number(cluster),
	                            .begun_ms = now_ms,
	                            .commit = cluster->commit,
	                            .spent_ms = refresh->spent_ms};
	service_round_begin(&cluster->service);
}

/* Asks each new leader at once, and again now and then: one that has just been elected drops questions. */
static void ask(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	const bool here = cluster->leader == cluster->identity.id;
	if (cluster->leader == 0 || (here && !cluster_ready(cluster)) ||
	    (refresh->term == cluster->term && (here || now_ms < refresh->asked_ms + cluster->heartbeat_ms)))
		return;
	refresh->term = cluster->term;
	refresh->asked_ms = now_ms;
	const struct message message = {.type = MESSAGE_END,
	                                .term = cluster->term,
	                                .request = {.number = refresh->number, .expected = MESSAGE_ANYWHERE}};
	if (here)
		echo_ask(cluster, 0, refresh->number);
	else
		peer_send(cluster, cluster->leader, &message);
}

/* Once the leader has answered, a slow disk is waited for as long as the member keeps up. */
static bool is_late(const struct cluster *cluster, uint64_t now_ms)
{
	const struct refresh *refresh = &cluster->peers.refresh;
	const bool applies = refresh->answered && progress_keeps_up(cluster);
	return now_ms - refresh->begun_ms >= (applies ? cluster->deadline_ms : patience_ms(cluster));
}

void refresh_advance(struct cluster *cluster)
{
	struct refresh *refresh = &cluster->peers.refresh;
	struct service *service = cluster_service(cluster);
	const uint64_t now_ms = cluster_now(cluster);
	if (service->rounds.running && refresh->answered && cluster->applied.entry >= refresh->entry)
		service_round_end(service, true);
	else if (service->rounds.running && is_late(cluster, now_ms))
		service_round_end(service, false);
	refresh->due_ms = 0;
	const bool wanted = service_round_wanted(service, cluster_detached(cluster) ? 0 : cluster->leader);
	if (cluster->stopping || cluster->failure != 0)
		return;
	if (wanted && may_begin(cluster, now_ms))
		begin(cluster, now_ms);
	if (service->rounds.running && !refresh->answered)
		ask(cluster, now_ms);
}

bool refresh_result(struct cluster *cluster, const struct message_result *result)
{
	struct refresh *refresh = &cluster->peers.refresh;
	if (result->number != refresh->number)
		return false;
	if (!refresh->answered && result->status == 0) {
		refresh->answered = true;
		refresh->entry = result->entry;
	}
	return true;
}

void refresh_stop(struct cluster *cluster)
{
	const struct service_rounds *rounds = &cluster->service.rounds;
	if (rounds->running || rounds->next != NULL)
		service_round_end(&cluster->service, false);
}
