/* narrow: links that carry few bytes in one direction. In their trial one large append takes most of its deadline to
 * cross the link between the leader and a follower. It must cross once, and cost no leader its term, no worker its
 * record, no holder its reader. */
#ifndef CLOG_TESTS_SIM_NARROW_H
#define CLOG_TESTS_SIM_NARROW_H

#include "tests/sim/net.h"

struct narrow {
	bool excused;  /* the leader may lose its term */
	bool on;       /* the trial is under way */
	bool snapshot; /* one follows the append over a narrow link */
	unsigned ticks;
	uint64_t term;
	bool sent[NET_NODES_MAX][NET_NODES_MAX]; /* the large append, from and to */
};

/* Makes a link narrow for a while. */
void narrow_trouble(struct sim *sim);
/* Begins the trial; it calls trial_end. */
void narrow_trial(struct sim *sim);
/* Whether the trial is under way, and no lease may end. operate/sizing.md: leases end "if records or a snapshot block"
 * the link for longer than an append's deadline. */
bool narrow_keeps_leases(const struct sim *sim);
/* The holder with that token has lost its reader to another one. */
void narrow_check_lapse(struct sim *sim, uint64_t token);
void narrow_check_sent(const struct node *from, const struct node *to, const struct message *message);

#endif
