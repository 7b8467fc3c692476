#include "cluster/clock.h"

#include "cluster/state.h"
#include "observe/observe.h"

#include <errno.h>

#define DOUBT_MS 60000u /* a clock that the log has spoken against is not held against it again before */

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
	cluster->retain.waits = false;
	if (!first)
		observe_event(OBSERVE_WARNING, "clock_leapt", OBSERVE_NUMBER("seconds", leap_ns / 1000000000u),
		              OBSERVE_TEXT("direction", time_ns > expected_ns ? "forward" : "back"));
}

bool clock_steady(const struct cluster *cluster)
{
	return cluster_now(cluster) - cluster->clock.steady_ms >= steady_ms(cluster);
}

int clock_of_record(struct cluster *cluster, uint64_t offset, uint64_t *time_ns)
{
	struct lookup_answer found;
	const int rc = lookup(cluster, (struct lookup_question){.kind = LOG_READ_STAT, .number = offset}, &found);
	*time_ns = found.record.time_ns;
	return rc;
}

/* Whether all that bears a later time can have been appended since the last record that does not. In a log that has none
 * of these, whether it took no longer than a clock needs to be steady: it was founded by a wrong one just now. False also
 * while the search waits for the disk: then `searches` is set. */
static bool log_allows(struct cluster *cluster, uint64_t now_ns, const struct log_tail *tail)
{
	uint64_t low, stream, since_ns = now_ns - steady_ms(cluster) * 1000000u, later_ns = tail->time_ns, time_ns;
	log_begin(cluster->log, &low, &stream);
	uint64_t high = cluster->applied.next_offset;
	while (low < high) {
		uint64_t middle = low + (high - low) / 2;
		const int rc = clock_of_record(cluster, middle, &time_ns);
		cluster->clock.searches = rc == -EAGAIN;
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
	uint64_t now_ns = cluster->host->time_ns(cluster->host);
	if (now_ns >= tail->time_ns)
		return now_ns;
	if (tail->time_ns - now_ns <= CLOCK_HOLD_NS || MUTANT(TIMES_STAND_STILL) || !is_followed(cluster, now_ns, tail))
		return tail->time_ns;
	observe_event(OBSERVE_WARNING, "times_follow_clock",
	              OBSERVE_NUMBER("seconds_back", (tail->time_ns - now_ns) / 1000000000u));
	return now_ns;
}
