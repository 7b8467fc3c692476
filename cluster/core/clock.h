/* What a member makes of the time of day, which may be wrong, and may leap.
 *
 * **The time of an entry** (log_header.time_ns) is that of its leader's clock. From one entry to the next it never goes
 * back: where the clock does, times stand still. But for one case: a clock was ahead by more than an hour
 * (CLOCK_HOLD_NS), and is right again. Then times follow it, or they would stand still for as long as it was ahead. So
 * a log is a row of runs, nearly always a single one, in each of which times never go back; who looks for a time goes
 * by the last entry that is earlier. Nothing refuses an entry for its time.
 *
 * A clock that is far behind the last entry may just as well be the one that is wrong: dead batteries give years that
 * are long over. It is followed when the log allows for it, that is, when all that bears a later time can have been
 * appended since the last record that does not; or once it has been steady for long. Until then times stand still.
 *
 * **Age** is told by the clock that never goes back (age.h). The time of day counts for what was there before a start
 * alone, and not before it has been steady for long.
 *
 * **Others' clocks**: members tell each other the time. Whose clock is far from that of a majority, which agree, says
 * so, does not stand for election, and hands leadership over. Where no majority agrees nobody knows better, and all may
 * lead; and so may one with a wrong clock when the others do not come to a leader. */
#ifndef CLOG_CLUSTER_CORE_CLOCK_H
#define CLOG_CLUSTER_CORE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

struct cluster;
struct log_tail;
struct peer;

/* Clocks that differ by more than this are not both right, and one that moves by more has leapt. Far more than a
 * message is under way, and than clocks are apart that are set over the network. */
#define CLOCK_FAR_NS (60 * UINT64_C(1000000000))
/* Times stand still for at most so long. */
#define CLOCK_HOLD_NS (3600 * UINT64_C(1000000000))
/* 2023-06-10: what clog runs on is younger. A clock that shows less was never set. */
#define CLOCK_SET_NS (1686355200 * UINT64_C(1000000000))
/* For so long a clock must have been far from the others' before that counts: a process that was stopped hears old
 * messages first. */
#define CLOCK_FAR_AFTER_MS 2000u
/* Elections' times without any leader, after which one with a wrong clock stands, too. */
#define CLOCK_YIELDS 10u

struct clock {
	uint64_t now_ms, time_ns; /* both clocks when they were last looked at */
	uint64_t steady_ms;       /* since then they have gone on alike */
	uint64_t doubted_ms;      /* when the log last spoke against the clock; 0: it has not since the last leap */
	bool searches;            /* the last search of the log for that has met a record that is being looked up */
	uint64_t far_ms;          /* since when it is far from the others'; 0: it is not */
	bool far;                 /* it has been for long enough */
	int64_t ahead_s;          /* of the others', while it is far */
	uint64_t led_ms;          /* when there last was another leader */
	uint64_t hand_over_ms;    /* when to try that again */
};

/* Looks whether the clock has leapt; the first time, begins. */
void clock_look(struct cluster *cluster);
/* Whether it has been steady for as long as the time of day needs to count (CLUSTER_CLOCK_STEADY_MS). */
bool clock_steady(const struct cluster *cluster);
/* Whether it is also set, and not far from the others'. */
bool clock_is_trusted(const struct cluster *cluster);
/* The time for the entry after tail. While clock_waits, times stand still. */
uint64_t clock_stamp(struct cluster *cluster, const struct log_tail *tail);
/* Whether the clock is far behind, and the log is being searched to tell which of the two is right: records wait for
 * that. */
bool clock_waits(struct cluster *cluster);

/* Compares. A leader whose clock is far from the others' hands over. */
void clock_compare(struct cluster *cluster);
/* Whether this member leaves it to others to stand for election. */
bool clock_yields(const struct cluster *cluster);
/* Whether another member has told a time of day that is far from that one. */
bool clock_is_off(const struct cluster *cluster, const struct peer *peer, uint64_t time_ns);

#endif
