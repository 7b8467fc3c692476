/* producer: idempotent producers. They pipeline batches to several logs, repeat them at the same or another member,
 * raise their epochs and take new ids. */
#ifndef CLOG_TESTS_SIM_PRODUCER_H
#define CLOG_TESTS_SIM_PRODUCER_H

#include "tests/sim/check.h"

#define PRODUCER_COUNT_MAX 4

struct producer {
	struct sim *sim;
	struct node *node;
	uint64_t id; /* 0: it has none yet */
	uint16_t epoch;
	unsigned fickle;   /* of 1,000 turns, in so many it takes a new id */
	uint64_t pause_us; /* between its turns, on average */
	bool asking;       /* for an id, in that life of its node */
	uint64_t life;
	struct service_command command;
	struct check_append *last[CHECK_LOGS_MAX]; /* its newest batch for each log in this epoch, or NULL */
};

/* They begin, in some of the lives with many logs. */
void producer_start(struct sim *sim);

#endif
