#include "cluster/peers/pace.h"

#include "cluster/cluster.h"

#define LATENCY_NS_MAX 10000000000u /* longer latencies are ignored: they mean that the clock jumped */
#define MIB (1U << 20)
static_assert(MIB <= CLUSTER_PIECE_SIZE, "a piece fits a message");

void pace_note(struct pace *pace, uint64_t now_ms, uint64_t latency_ns, size_t size)
{
	const double latency = (double)latency_ns;
	pace->appended += size;
	pace->busy_ms = now_ms + PACE_IDLE_MS;
	if (latency_ns > LATENCY_NS_MAX)
		return;
	if (pace->usual_ns == 0)
		pace->usual_ns = latency;
	else if (now_ms >= pace->catching_ms)
		pace->usual_ns += (latency - pace->usual_ns) / 64;
	else if (latency > 2 * pace->usual_ns)
		pace->pause_ms = pace->pause_ms * 1.25 + 0.5;
	else
		pace->pause_ms *= 0.998;
	if (pace->pause_ms > PACE_PAUSE_MS_MAX)
		pace->pause_ms = PACE_PAUSE_MS_MAX;
}

uint32_t pace_piece_size(const struct pace *pace, uint64_t now_ms)
{
	return now_ms >= pace->busy_ms ? MIB : (uint32_t)(MIB / (1 + pace->pause_ms / 2));
}

void pace_sent(struct pace *pace, struct pace_pause *pause, uint64_t now_ms, size_t size)
{
	if (size < pace_piece_size(pace, now_ms) / 4)
		return;
	pace->due_ms = pause->until_ms = now_ms + 1 + (uint64_t)(pace->pause_ms * (double)size / MIB);
	pause->until_appended = pace->appended + size / 2;
	pace->catching_ms = pause->until_ms + 10 * PACE_IDLE_MS;
}

bool pace_allows(const struct pace *pace, const struct pace_pause *pause, uint64_t now_ms)
{
	return now_ms >= pace->busy_ms || now_ms >= pause->until_ms || pace->appended >= pause->until_appended;
}
