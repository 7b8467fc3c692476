/* The current counts of two histograms, for a caller that keeps their history. Continues observe.h. */
#ifndef CLOG_BASE_OBSERVE_DURATIONS_H
#define CLOG_BASE_OBSERVE_DURATIONS_H

#include <stdint.h>

#define OBSERVE_DURATION_BOUNDS 17u /* buckets that have an upper bound */

/* How many durations each bucket has got since the process started. */
struct observe_durations {
	const uint64_t *bounds_ns;                    /* the upper bounds, lowest first; static */
	uint64_t counts[OBSERVE_DURATION_BOUNDS + 1]; /* not cumulative; the last is above all bounds */
};

/* Gives the histogram clog_append_seconds. Call it on the loop's thread. */
struct observe_durations observe_append_durations(void);
/* Gives the histogram clog_sync_seconds. Call it on the loop's thread. */
struct observe_durations observe_sync_durations(void);

#endif
