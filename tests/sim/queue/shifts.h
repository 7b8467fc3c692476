/* shifts: how far the time by which each leader runs its jobs is ahead of true time.
 *
 * The checks judge a job's wait against true time. Only these shifts excuse an early job. */
#ifndef CLOG_TESTS_SIM_QUEUE_SHIFTS_H
#define CLOG_TESTS_SIM_QUEUE_SHIFTS_H

#include <stddef.h>
#include <stdint.h>

struct node;
struct sim;

/* A stretch of a term in which the leader's clock has made no step. */
struct shift {
	uint64_t term;
	uint64_t until_us; /* when its leader was last seen with it */
	int64_t ns;
};

struct shifts {
	struct shift *rows; /* in the order in which they began */
	size_t count;
};

/* Some of the shifts. Without any, low_ns is above high_ns. */
struct shifts_range {
	int64_t low_ns, high_ns;
};

/* Notes the shift of a member that leads in that term, or did when its step began. */
void shifts_look(struct node *node, uint64_t term);
/* The shifts that leaders have had since that time, in the terms from first_term to last_term. */
struct shifts_range shifts_since(const struct sim *sim, uint64_t us, uint64_t first_term, uint64_t last_term);
/* The latest time of day that the leader of a term has gone by; 0 if it was never seen. */
uint64_t shifts_shown_ns(const struct sim *sim, uint64_t term);
/* The true time of day at a time of the world. */
uint64_t shifts_true_ns(uint64_t us);

#endif
