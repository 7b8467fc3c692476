#include "cluster/core/clock.h"

#include "base/observe/observe.h"
#include "cluster/state.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define DOUBT_MS 60000u /* how long to wait before checking a rejected wall clock against the log again */
#define SAMPLE_TRIES 4U /* attempts to read both clocks within one millisecond */

static uint64_t sample(struct cluster *cluster);

static uint64_t steady_ms(const struct cluster *cluster)
{
	const struct cluster_host *host = cluster->host;
	return host->clock_steady_ms != 0 ? host->clock_steady_ms : CLUSTER_CLOCK_STEADY_MS;
}

void clock_look(struct cluster *cluster)
{
	struct clock *clock = &cluster->clock;
	uint64_t now_ms = cluster_now(cluster), time_ns = cluster->host->time_ns(cluster->host);
	uint64_t expected_ns = clock->time_ns + (now_ms - clock->now_ms) * 1000000u;
	uint64_t leap_ns = time_ns > expected_ns ? time_ns - expected_ns : expected_ns - time_ns;
	bool first = clock->now_ms == 0;
	clock->now_ms = now_ms;
	clock->time_ns = time_ns;
	if (!first && leap_ns <= CLOCK_FAR_NS)
		return;
	clock->steady_ms = now_ms;
	clock->doubted_ms = 0;
	if (!first)
		observe_event(OBSERVE_WARNING, "clock_leapt", OBSERVE_NUMBER("seconds", leap_ns / 1000000000u),
		              OBSERVE_TEXT("direction", time_ns > expected_ns ? "forward" : "back"));
}

bool clock_is_trusted(const struct cluster *cluster)
{
	return clock_steady(cluster) && !cluster->clock.far && cluster->clock.time_ns >= CLOCK_SET_NS;
}

bool clock_steady(const struct cluster *cluster)
{
	return cluster_now(cluster) - cluster->clock.steady_ms >= steady_ms(cluster);
}

/* Looks up the timestamp of the record at an offset. Returns 0, VERDICT_WAIT or the read's error. */
static int clock_of_record(struct cluster *cluster, uint64_t offset, uint64_t *time_ns)
{
	struct lookup_answer found;
	const int rc = lookup(cluster, (struct lookup_question){.kind = LOG_READ_STAT, .number = offset}, &found);
	*time_ns = found.record.time_ns;
	return rc;
}

/* Whether a wall clock that is behind the log is plausible: the records dated after now_ns span no more time than has
 * passed since the last record before them. If no such record exists, they may span at most steady_ms. Also false while
 * the binary search waits for the disk, which sets clock.searches. */
static bool log_allows(struct cluster *cluster, uint64_t now_ns, const struct log_tail *tail)
{
	uint64_t low, stream, since_ns = now_ns - steady_ms(cluster) * 1000000u, later_ns = tail->time_ns, time_ns;
	log_begin(cluster->log, &low, &stream);
	uint64_t high = cluster->applied.next_offset;
	while (low < high) {
		uint64_t middle = low + (high - low) / 2;
		const int rc = clock_of_record(cluster, middle, &time_ns);
		cluster->clock.searches = rc == VERDICT_WAIT;
		if (rc != 0)
			return false;
		if (time_ns > now_ns) {
			high = middle;
			later_ns = time_ns;
		} else {
			low = middle + 1;
			since_ns = time_ns;
		}
	}
	return later_ns >= tail->time_ns || tail->time_ns - later_ns <= now_ns - since_ns + CLOCK_FAR_NS;
}

static bool is_followed(struct cluster *cluster, uint64_t now_ns, const struct log_tail *tail)
{
	struct clock *clock = &cluster->clock;
	uint64_t now_ms = cluster_now(cluster);
	clock_look(cluster);
	clock->searches = false;
	if (now_ns < CLOCK_SET_NS)
		return false;
	if (clock_steady(cluster))
		return true;
	if (clock->doubted_ms != 0 && now_ms - clock->doubted_ms < DOUBT_MS)
		return false;
	if (log_allows(cluster, now_ns, tail))
		return true;
	if (clock->searches)
		return false;
	clock->doubted_ms = now_ms;
	observe_event(OBSERVE_WARNING, "clock_behind_log",
	              OBSERVE_NUMBER("seconds", (tail->time_ns - now_ns) / 1000000000u));
	return false;
}

bool clock_waits(struct cluster *cluster)
{
	const uint64_t now_ns = cluster->host->time_ns(cluster->host);
	struct log_tail tail;
	log_tail(cluster->log, &tail);
	return tail.time_ns > now_ns + CLOCK_HOLD_NS && !is_followed(cluster, now_ns, &tail) && cluster->clock.searches;
}

uint64_t clock_stamp(struct cluster *cluster, const struct log_tail *tail)
{
	uint64_t now_ns = sample(cluster);
	if (now_ns >= tail->time_ns)
		return now_ns;
	if (tail->time_ns - now_ns <= CLOCK_HOLD_NS || MUTANT(TIMES_STAND_STILL) || !is_followed(cluster, now_ns, tail))
		return tail->time_ns;
	observe_event(OBSERVE_WARNING, "times_follow_clock",
	              OBSERVE_NUMBER("seconds_back", (tail->time_ns - now_ns) / 1000000000u));
	return now_ns;
}

/* ---- The members' clocks, compared ---- */

static uint64_t apart(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

bool clock_is_off(const struct cluster *cluster, const struct peer *peer, uint64_t time_ns)
{
	return peer->clock_ns != 0 && apart(peer->clock_ns + cluster_now(cluster) * 1000000u, time_ns) > CLOCK_FAR_NS;
}

/* Estimates the current wall-clock time of each other voter that is reachable and reports it. Returns their count. */
static size_t others(const struct cluster *cluster, uint64_t times_ns[SERVICE_MEMBERS_MAX])
{
	const struct machine_members *members = &cluster->machine.members;
	size_t count = 0;
	for (size_t i = 0; i < members->count; i++) {
		const struct service_member *member = &members->members[i];
		const struct peer *peer = peer_known(cluster, member->id);
		if (member->role == SERVICE_VOTER && peer_heard(cluster, member->id) && peer->clock_ns != 0)
			times_ns[count++] = peer->clock_ns + cluster_now(cluster) * 1000000u;
	}
	return count;
}

static size_t count_near(const uint64_t *times_ns, size_t count, uint64_t time_ns)
{
	size_t near = 0;
	for (size_t i = 0; i < count; i++)
		near += apart(times_ns[i], time_ns) <= CLOCK_FAR_NS;
	return near;
}

/* Returns the time on which a majority of the voters agrees, if now_ns is far from it; otherwise 0. */
static uint64_t majority_elsewhere(const struct cluster *cluster, uint64_t now_ns)
{
	uint64_t times_ns[SERVICE_MEMBERS_MAX];
	const size_t voters = machine_voters(&cluster->machine.members), count = others(cluster, times_ns);
	/* A clock between two others may give each a majority. Neither is wrong, or they would hand over in turns. */
	const bool votes = machine_is_voter(&cluster->machine.members, cluster->identity.id);
	if (count_near(times_ns, count, now_ns) + votes > voters / 2)
		return 0;
	for (size_t i = 0; i < count; i++)
		if (count_near(times_ns, count, times_ns[i]) > voters / 2 && apart(times_ns[i], now_ns) > CLOCK_FAR_NS)
			return times_ns[i];
	return 0;
}

/* Sets the skew by which jobs wait. The majority's time is an estimate that varies with the delay of messages, so it
 * replaces the skew only if that is far from it. */
static void choose_skew(struct cluster *cluster, uint64_t majority_ns)
{
	struct clock *clock = &cluster->clock;
	const int64_t majority_ms = (int64_t)(majority_ns / NS_PER_MS) - (int64_t)cluster_now(cluster);
	if (majority_ns == 0 || MUTANT(JOBS_BY_OWN_CLOCK))
		clock->skew_ms = clock->own_skew_ms;
	else if ((uint64_t)llabs(majority_ms - clock->skew_ms) > CLOCK_FAR_NS / NS_PER_MS)
		clock->skew_ms = majority_ms;
}

static void tell(struct clock *clock, bool far, uint64_t now_ns, uint64_t others_ns)
{
	uint64_t seconds = apart(now_ns, others_ns) / 1000000000u;
	if (far) {
		clock->ahead_s = now_ns > others_ns ? (int64_t)seconds : -(int64_t)seconds;
		if (!clock->far)
			observe_event(OBSERVE_WARNING, "clock_far", OBSERVE_NUMBER("seconds", seconds),
			              OBSERVE_TEXT("direction", now_ns > others_ns ? "ahead" : "behind"));
	} else if (clock->far) {
		clock->ahead_s = 0;
		observe_event(OBSERVE_INFO, "clock_right", OBSERVE_TEXT("by", "the others' clocks"));
	}
	clock->far = far;
}

void clock_compare(struct cluster *cluster)
{
	struct clock *clock = &cluster->clock;
	uint64_t now_ms = cluster_now(cluster), now_ns = sample(cluster);
	uint64_t others_ns = majority_elsewhere(cluster, now_ns);
	choose_skew(cluster, others_ns);
	if (others_ns == 0)
		clock->far_ms = 0;
	else if (clock->far_ms == 0)
		clock->far_ms = now_ms;
	tell(clock, others_ns != 0 && now_ms - clock->far_ms >= CLOCK_FAR_AFTER_MS, now_ns, others_ns);
	if (cluster->leader != 0 && cluster->leader != cluster->identity.id)
		clock->led_ms = now_ms;
	if (clock->far && cluster_ready(cluster) && now_ms >= clock->hand_over_ms) {
		clock->hand_over_ms = now_ms + (uint64_t)CLOCK_YIELDS * cluster->election_ms;
		members_hand_over_by_clock(cluster, others_ns);
	}
}

bool clock_yields(const struct cluster *cluster)
{
	const struct clock *clock = &cluster->clock;
	return clock->far && cluster_now(cluster) - clock->led_ms < (uint64_t)CLOCK_YIELDS * cluster->election_ms;
}

/* ---- The skew ---- */

static void note_step(struct cluster *cluster)
{
	struct clock *clock = &cluster->clock;
	if (clock->steps_term != cluster->term)
		clock->step_count = 0;
	if (clock->step_count == CLOCK_STEPS) {
		/* Merge the two oldest. The lower skew dates their entries later, so no job becomes early. */
		clock->steps[1].skew_ms = MIN(clock->steps[0].skew_ms, clock->steps[1].skew_ms);
		memmove(clock->steps, clock->steps + 1, --clock->step_count * sizeof *clock->steps);
	}
	clock->steps_term = cluster->term;
	clock->steps[clock->step_count++] = (struct clock_step){cluster->machine.entry, clock->own_skew_ms};
}

/* Returns the wall clock, and follows its step if it has made one. */
static uint64_t sample(struct cluster *cluster)
{
	struct clock *clock = &cluster->clock;
	for (unsigned tries = 1;; tries++) {
		const uint64_t now_ms = cluster_now(cluster), now_ns = cluster->host->time_ns(cluster->host);
		const int64_t skew_ms = (int64_t)(now_ns / NS_PER_MS) - (int64_t)now_ms - 1;
		if (llabs(skew_ms - clock->own_skew_ms) <= CLOCK_STEP_MS)
			return now_ns;
		/* A pause of this thread between the two readings looks like a step. */
		if (cluster_now(cluster) != now_ms && tries < SAMPLE_TRIES)
			continue;
		if (clock->own_skew_ms != 0)
			note_step(cluster);
		clock->own_skew_ms = skew_ms;
		choose_skew(cluster, majority_elsewhere(cluster, now_ns));
		return now_ns;
	}
}

int64_t clock_skew_ms(struct cluster *cluster)
{
	sample(cluster);
	return cluster->clock.skew_ms;
}

int64_t clock_proposed_ms(const struct cluster *cluster, uint64_t entry, uint64_t time_ns)
{
	const struct clock *clock = &cluster->clock;
	int64_t skew_ms = clock->own_skew_ms;
	for (size_t i = clock->steps_term == cluster->term && !MUTANT(STEPS_FORGOTTEN) ? clock->step_count : 0;
	     i > 0 && clock->steps[i - 1].entry >= entry; i--)
		skew_ms = clock->steps[i - 1].skew_ms;
	return (int64_t)((time_ns + NS_PER_MS - 1) / NS_PER_MS) - skew_ms;
}
