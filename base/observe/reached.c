/* reached: the event and the metric for refusals at a limit (base/pool/pool.h). */
#include "base/clock/clock.h"
#include "base/observe/limit.h"
#include "base/observe/metrics.h"
#include "base/pool/pool.h"

#include <string.h>

#define REACHED_POOLS_MAX 128U  /* more than the program has */
#define REACHED_PAUSE_MS 10000U /* between two events about one pool */

/* A pool gets its label at its first refusal. */
static const char *names[REACHED_POOLS_MAX];
static _Atomic uint64_t counts[REACHED_POOLS_MAX];
struct metrics_cells reached_refusals = {{{"pool", names, 0}}, counts};

static struct {
	struct observe_limit pause;
	uint64_t reported; /* the pool's count at its last event */
} events[REACHED_POOLS_MAX];

void reached_report(const struct pool_report *report)
{
	size_t *const known = &reached_refusals.labels[0].count, i = 0;
	while (i < *known && strcmp(names[i], report->rule->name) != 0)
		i++;
	if (i == REACHED_POOLS_MAX)
		return;
	if (i == *known)
		names[(*known)++] = report->rule->name;
	const uint64_t count = ++counts[i];
	if (!observe_limit_allows(&events[i].pause, clock_ns(CLOCK_MONOTONIC) / 1000000, REACHED_PAUSE_MS))
		return;
	struct observe_field fields[6] = {OBSERVE_TEXT("pool", names[i]), OBSERVE_TEXT("reason", report->rule->text),
	                                  OBSERVE_NUMBER("count", count - events[i].reported)};
	size_t field_count = 3;
	if (report->user != NULL)
		fields[field_count++] = OBSERVE_TEXT("principal", report->user);
	if (report->holder != NULL) {
		fields[field_count++] = OBSERVE_TEXT("holder", report->holder);
		fields[field_count++] = OBSERVE_NUMBER("held", report->held);
	}
	events[i].reported = count;
	observe_event_fields(OBSERVE_WARNING, "limit_reached", fields, field_count);
}
