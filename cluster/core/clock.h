/* How a member uses the wall clock, which may be wrong and may jump.
 *
 * **An entry's timestamp** (log_header.time_ns) comes from the leader's clock. If that clock goes back, entries repeat
 * the last timestamp until it has caught up. The exception is a clock that was more than an hour ahead (CLOCK_HOLD_NS)
 * and has been corrected: timestamps then follow it back, or they would be frozen for just as long. So a log is a
 * series of stretches, nearly always one, within which timestamps never decrease. A search by time uses the last entry
 * that is earlier. No entry is ever refused for its timestamp.
 *
 * A clock that is far behind the last entry may itself be wrong, as after a dead battery. Timestamps follow it only if
 * the later-dated records could all have been appended since the last record before them, or once the clock has run
 * without a jump for a long time. Until then they stay frozen.
 *
 * **Ages** come from the monotonic clock (age.h). The wall clock is used only for records from before the member's
 * start, and only after it has run without a jump for a long time.
 *
 * **Jobs wait** by the monotonic clock, but their stored times are times of day. The *skew* converts between the two.
 * It is the wall clock minus the monotonic clock, so it changes only at a *step*, when somebody sets the wall clock.
 *
 * **Members report their clocks** to each other. If a majority agrees on a time, a member whose clock is far from it
 * logs a warning, does not stand for election, and hands over leadership. Without such a majority every member may
 * lead. A member with a wrong clock also stands if the others fail to elect a leader. While it leads, its jobs wait by
 * the majority's time. */
#ifndef CLOG_CLUSTER_CORE_CLOCK_H
#define CLOG_CLUSTER_CORE_CLOCK_H

#include "base/clock/clock.h"

#include <stddef.h>
#include <stdint.h>

struct cluster;
struct log_tail;
struct peer;

/* The longest time for which entries repeat their timestamp after the wall clock went back. */
#define CLOCK_HOLD_NS (3600 * UINT64_C(1000000000))
/* How long a clock must disagree with the other members' before it counts as wrong. A process that was suspended
 * receives old messages first. */
#define CLOCK_FAR_AFTER_MS 2000u
/* Election timeouts without a leader, after which a member with a wrong clock stands for election anyway. */
#define CLOCK_YIELDS 10u
#define CLOCK_STEP_MS 100 /* a smaller step of the wall clock does not change the skew */
#define CLOCK_STEPS 8U    /* the most steps that a leader tells apart in one term */
/* A skew is rounded down by less than 2 ms. So cluster_now plus the skew plus this is never behind the wall clock. */
#define CLOCK_ROUNDING_MS 3

/* A step of this member's wall clock. */
struct clock_step {
	uint64_t entry;  /* the last entry before the step */
	int64_t skew_ms; /* the skew until then */
};

struct clock {
	uint64_t now_ms, time_ns; /* the monotonic clock and the wall clock at the last check */
	uint64_t steady_ms;       /* since when the wall clock has run without a jump */
	uint64_t doubted_ms;   /* when the log's timestamps last contradicted the clock; 0: not since its last jump */
	bool searches;         /* the check of the clock against the log's timestamps waits for a disk read */
	uint64_t far_ms;       /* since when the wall clock disagrees with the majority's; 0: it agrees */
	bool far;              /* the disagreement has lasted CLOCK_FAR_AFTER_MS */
	int64_t ahead_s;       /* how far the wall clock is ahead of the majority's; 0 unless `far` is set */
	uint64_t led_ms;       /* when another member was last seen to lead */
	uint64_t hand_over_ms; /* when a leader with a wrong clock next tries to hand over */
	int64_t own_skew_ms;   /* the skew of this member's wall clock; 0: not measured yet */
	int64_t skew_ms;       /* the same, or the skew of the majority's time if that is far from it */
	uint64_t steps_term;   /* the term in which `steps` happened */
	size_t step_count;
	struct clock_step steps[CLOCK_STEPS]; /* oldest first */
};

/* Samples both clocks, and reports a jump of the wall clock since the previous call. */
void clock_look(struct cluster *cluster);
/* Whether the wall clock has run without a jump for CLUSTER_CLOCK_STEADY_MS. */
bool clock_steady(const struct cluster *cluster);
/* Whether the wall clock has not jumped lately, shows a plausible date, and does not disagree with the majority's. */
bool clock_is_trusted(const struct cluster *cluster);
/* Returns the timestamp for the entry after `tail`. While clock_waits is true, that is the tail's own. */
uint64_t clock_stamp(struct cluster *cluster, const struct log_tail *tail);
/* Whether new records must wait, because the wall clock is far behind the last entry and a search of the log has yet to
 * show which of the two is right. */
bool clock_waits(struct cluster *cluster);

/* Returns the time of day minus cluster_now, after checking for a step. */
int64_t clock_skew_ms(struct cluster *cluster);
/* For an entry that this member has proposed in the current term: converts its timestamp to cluster_now, whatever steps
 * the wall clock has made since. The result is never too early. It is too late if timestamps were being repeated. */
int64_t clock_proposed_ms(const struct cluster *cluster, uint64_t entry, uint64_t time_ns);

/* Compares the wall clock with the other voters'. A leader whose clock is wrong hands over. */
void clock_compare(struct cluster *cluster);
/* Whether this member should not stand for election, because its wall clock is wrong. */
bool clock_yields(const struct cluster *cluster);
/* Whether the wall clock that the peer has reported is more than CLOCK_FAR_NS from time_ns. */
bool clock_is_off(const struct cluster *cluster, const struct peer *peer, uint64_t time_ns);

#endif
