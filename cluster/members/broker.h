/* Kafka's clients work only with the leader. So a leader that does not serve them hands over to a voter that does.
 *
 * That must not fight with the reasons for which a leader gives way: a full or hung disk, a wrong clock, or a stop. The
 * voter therefore has to be free of them for BROKER_STEADY election timeouts. In case it gives the leadership back all
 * the same, each hand-over doubles that time for the next one. */
#ifndef CLOG_CLUSTER_MEMBERS_BROKER_H
#define CLOG_CLUSTER_MEMBERS_BROKER_H

#include <stdint.h>

struct cluster;

#define BROKER_STEADY 4u         /* election timeouts before the first hand-over */
#define BROKER_DOUBLINGS_MAX 5u  /* of that time */
#define BROKER_FORGET_MS 600000u /* without a hand-over, after which the time is as at first */

struct broker_heir {
	uint64_t member;   /* 0: there is none, or this member does not lead */
	uint64_t since_ms; /* since when it is fit to lead */
	uint64_t tried_ms; /* when the last hand-over began */
	unsigned doublings;
};

/* Hands over, if it is time. */
void broker_look(struct cluster *cluster);

#endif
