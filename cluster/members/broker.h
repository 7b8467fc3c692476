/* Kafka's clients work only with the leader. So a leader that does not serve them hands over to a voter that does.
 *
 * That must not conflict with the other reasons for handing over: a full or hung disk, a wrong clock, or a stop. So the
 * voter must have been free of these for BROKER_STEADY election timeouts. In case it hands the leadership back anyway,
 * each hand-over doubles that time for the next one. */
#ifndef CLOG_CLUSTER_MEMBERS_BROKER_H
#define CLOG_CLUSTER_MEMBERS_BROKER_H

#include <stdint.h>

struct cluster;

#define BROKER_STEADY 4u         /* election timeouts that a Kafka-serving voter must stay healthy before a hand-over */
#define BROKER_DOUBLINGS_MAX 5u  /* how often repeated hand-overs can double the wait of BROKER_STEADY */
#define BROKER_FORGET_MS 600000u /* the time without a hand-over after which the wait is reset to BROKER_STEADY */

struct broker_heir {
	uint64_t member;   /* the voter with Kafka that is to take over; 0: none, or this member does not lead */
	uint64_t since_ms; /* since when that voter has been fit to lead */
	uint64_t tried_ms; /* when the last hand-over began */
	unsigned doublings; /* how often recent hand-overs have doubled the wait before the next one */
};

/* If this leader does not serve Kafka, hands over to a voter that does and has been healthy for long enough. */
void broker_look(struct cluster *cluster);

#endif
