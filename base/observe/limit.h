/* A pause between the repeats of an event, so that a lasting problem does not flood the output. */
#ifndef CLOG_BASE_OBSERVE_LIMIT_H
#define CLOG_BASE_OBSERVE_LIMIT_H

#include <stdint.h>

/* The pause of one event. All zeros lets the next event through. */
struct observe_limit {
	uint64_t next_ms; /* the earliest time for the next event */
};

/* Returns whether the event may be sent now, and if so starts a pause of `pause_ms`. Call it after every other
 * condition of the event. `now_ms` is the caller's monotonic clock. */
static inline bool observe_limit_allows(struct observe_limit *limit, uint64_t now_ms, uint64_t pause_ms)
{
	if (now_ms < limit->next_ms)
		return false;
	limit->next_ms = now_ms + pause_ms;
	return true;
}

#endif
