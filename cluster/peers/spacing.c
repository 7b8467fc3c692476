/* Spreads a member's own batches over a long round trip.
 *
 * Only so many of them may be in flight: the machine keeps MACHINE_RESULTS_MAX results of a session, and a follower
 * forwards FORWARD_SENT_MAX at a time. A steady flow of small appends would use up that window in a fraction of the
 * round trip, and later ones would wait for the rest of it. So once a quarter of the window is in flight, the open
 * batch keeps growing until the remaining three quarters would last a whole round trip. */
#include "cluster/state.h"

#define NS_A_MS 1000000u

static bool is_own(const struct batch *batch)
{
	return batch->origin == 0 && batch->key == 0 && !batch->produced;
}

static bool has_own(const struct batch *batch, unsigned count)
{
	for (; batch != NULL && count > 0; batch = batch->next)
		count -= is_own(batch);
	return count == 0;
}

void spacing_note(struct cluster *cluster)
{
	struct spacing *spacing = &cluster->peers.spacing;
	const struct batch *batch = BATCH_FIRST(cluster, BATCH_DONE);
	spacing->due_ms = 0;
	if (batch == NULL || batch->proposed_ns == 0)
		return;
	/* One stall, or a jump of the clock, at most doubles the estimate. */
	const uint64_t took_ns = cluster->host->time_ns(cluster->host) - batch->proposed_ns;
	const uint64_t most_ns = 2 * spacing->round_trip_ns + NS_A_MS;
	spacing->round_trip_ns = took_ns < most_ns ? took_ns : most_ns;
	if (spacing->round_trip_ns > (uint64_t)cluster->election_ms * NS_A_MS)
		spacing->round_trip_ns = (uint64_t)cluster->election_ms * NS_A_MS;
}

bool spacing_allows(struct cluster *cluster)
{
	struct spacing *spacing = &cluster->peers.spacing;
	const struct batch *batch = BATCH_FIRST(cluster, BATCH_WAITING);
	if (batch == NULL || !is_own(batch) || spacing->round_trip_ns < SPACING_ROUND_TRIP_MS_MIN * NS_A_MS)
		return true;
	const bool leads = cluster_leads(cluster);
	const unsigned window = leads ? MACHINE_RESULTS_MAX : FORWARD_SENT_MAX;
	const uint64_t now_ns = cluster->host->time_ns(cluster->host), since_ns = now_ns - spacing->allowed_ns;
	const uint64_t gap_ns = spacing->round_trip_ns / (window - window / 4 - 1);
	const bool grows = batch->next == NULL && batch->session == 0 && batch->expected == SERVICE_ANYWHERE;
	if (grows && since_ns < gap_ns &&
	    has_own(BATCH_FIRST(cluster, leads ? BATCH_PROPOSED : BATCH_FORWARDED), window / 4)) {
		spacing->due_ms = cluster_now(cluster) + 1 + (gap_ns - since_ns - 1) / NS_A_MS;
		return false;
	}
	spacing->allowed_ns = now_ns;
	return true;
}
