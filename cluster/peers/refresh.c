/* Brings the member up to date for fresh reads (service/refresh.h): it sends the leader a MESSAGE_END, and applies the
 * log up to the entry in the answer. A leader asks itself, and so confirms its term with a majority (echo.c). */
#include "cluster/state.h"

#include <errno.h>
#include <sys/param.h>

static uint64_t patience_ms(const struct cluster *cluster)
{
	return (uint64_t)REFRESH_ELECTIONS * cluster->election_ms;
}

/* When the wait for a leader begins: since_ms, but not before a leader has had time to find this member after its
 * start. */
static uint64_t expected_ms(const struct cluster *cluster, uint64_t since_ms)
{
	const uint64_t found_ms = cluster->peers.refresh.found_ms;
	return MAX(since_ms, found_ms != 0 ? found_ms : cluster->start_ms + REFRESH_CONTACT_MS);
}

int refresh_op(struct service *service)
{
	struct cluster *cluster = (struct cluster *)service;
	/* A sole member is always up to date, unless it has yet to apply its log, as on probation. */
	if (cluster_alone(cluster))
		return reads_settled(cluster) ? SERVICE_DONE : -EHOSTUNREACH;
	if (!cluster->started || cluster->stopping || cluster->failure != 0 || cluster_detached(cluster))
		return -EHOSTUNREACH;
	if (cluster->leader == 0 &&
	    cluster_now(cluster) >= expected_ms(cluster, cluster->peers.refresh.led_ms) + patience_ms(cluster))
		return -EHOSTUNREACH;
	cluster->host->wake_soon(cluster->host);
	return SERVICE_PENDING;
}

void refresh_note_key_read(struct cluster *cluster)
{
	cluster->peers.refresh.for_keys = true;
}

/* Rate-limits requests for the log's end while nothing commits, so that a process that polls in a tight loop cannot
 * keep the whole cluster busy. After a commit, a request is always allowed.
 *
 * A program that reads many keys looks like such a loop, but it ends. So requests that the limit has allowed, and that
 * nobody has used, are saved for reads by key. In the long run a loop still gets one in each REFRESH_GAP_MS. */
static bool may_begin(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	if (cluster->commit != refresh->commit)
		return true;
	if (refresh->spent_ms < now_ms) {
		refresh->saved = MIN(refresh->saved + (now_ms - refresh->spent_ms) / REFRESH_GAP_MS, REFRESH_SAVED_MAX);
		refresh->spent_ms = now_ms;
	}
	if (refresh->spent_ms < now_ms + REFRESH_BURST * REFRESH_GAP_MS) {
		refresh->spent_ms += REFRESH_GAP_MS;
		return true;
	}
	if (refresh->for_keys && refresh->saved > 0) {
		refresh->saved--;
		return true;
	}
	refresh->due_ms = now_ms + REFRESH_GAP_MS;
	return false;
}

static void begin(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	refresh->number = request_number(cluster);
	refresh->begun_ms = now_ms;
	refresh->commit = cluster->commit;
	refresh->term = 0;
	refresh->answered = refresh->for_keys = false;
	service_round_begin(&cluster->service);
}

/* Asks each new leader for the log's end at once, and again every heartbeat: a newly elected one drops requests. */
static void ask(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	const bool here = cluster->leader == cluster->identity.id;
	if (cluster->leader == 0 || (here && !cluster_ready(cluster)) ||
	    (refresh->term == cluster->term && (here || now_ms < refresh->asked_ms + cluster->heartbeat_ms)))
		return;
	refresh->term = cluster->term;
	refresh->asked_ms = now_ms;
	struct message message = {.type = MESSAGE_END,
	                          .term = cluster->term,
	                          .request = {.number = refresh->number, .expected = MESSAGE_ANYWHERE}};
	echo_vouch(cluster, &message);
	if (here)
		echo_ask(cluster, &(struct request){.number = refresh->number, .value = REQUEST_AT_THE_END});
	else
		peer_send(cluster, cluster->leader, &message);
}

/* Whether the wait for the log's end has timed out. A member that makes progress gets longer if the leader has
 * answered, or while it catches up, because the answer may then be queued behind many entries. */
static bool is_late(const struct cluster *cluster, uint64_t now_ms)
{
	const struct refresh *refresh = &cluster->peers.refresh;
	const struct progress *progress = &cluster->members.progress;
	const bool awaited = refresh->answered || (cluster->leader != 0 && !progress_keeps_up(cluster));
	if (awaited && !progress->hung && !progress->stalled)
		return now_ms - refresh->begun_ms >= cluster->deadline_ms;
	return now_ms >= expected_ms(cluster, refresh->begun_ms) + patience_ms(cluster);
}

static bool expects_repair(const struct cluster *cluster)
{
	return cluster->peers.mend.tries < MEND_TRIES;
}

static void note_leader(struct cluster *cluster, uint64_t now_ms)
{
	struct refresh *refresh = &cluster->peers.refresh;
	struct service_rounds *rounds = &cluster_service(cluster)->rounds;
	const bool led = cluster->leader != 0 && !cluster_detached(cluster);
	if (led && refresh->found_ms == 0)
		refresh->found_ms = now_ms;
	if (led && !rounds->behind)
		refresh->led_ms = now_ms;
	/* A member that has not joined yet has no data, so it counts as lagging. */
	rounds->lagging = cluster->machine.members.count == 0 ||
	                  (led && (cluster->applied.entry < refresh->entry || !progress_keeps_up(cluster)));
}

void refresh_advance(struct cluster *cluster)
{
	struct refresh *refresh = &cluster->peers.refresh;
	struct service *service = cluster_service(cluster);
	const uint64_t now_ms = cluster_now(cluster);
	note_leader(cluster, now_ms);
	const bool applied = refresh->answered && cluster->applied.entry >= refresh->entry;
	if (service->rounds.running && applied && served_knows_ends(cluster))
		service_round_end(service, true);
	else if (service->rounds.running && (is_late(cluster, now_ms) || (applied && !expects_repair(cluster))))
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
