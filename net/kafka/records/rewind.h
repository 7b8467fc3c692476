/* rewind: finds the oldest unacknowledged batch of a producer that the cluster has forgotten. It does no I/O, and the
 * caller passes the time.
 *
 * Clients take the success of a batch as the success of all earlier ones. So a batch in the middle of a sequence must
 * not be appended while an earlier one may be missing, and without the producer's row the cluster cannot tell
 * (-ENOKEY). The client can: after an error it goes back to its oldest unacknowledged batch, and sends all of them
 * again in order. So the listener answers with an error that clients retry, and watches the sequences that follow on
 * that connection. A batch whose sequence is not above the one before it marks such a rewind, and may be appended.
 *
 * Watching begins with the refusal, so a client sends its batch three times. Kafka's own answer, UNKNOWN_PRODUCER_ID,
 * would save that, but it stops kafkajs for good, and librdkafka too if the batch was retried before. */
#ifndef CLOG_NET_KAFKA_RECORDS_REWIND_H
#define CLOG_NET_KAFKA_RECORDS_REWIND_H

#include "service/service.h"

#define REWIND_WATCHES_MAX 1024u /* further producers or partitions get no watch until one ends */
#define REWIND_IDLE_MS 120000u   /* a watch ends after this time without a batch */

/* A batch as it arrives. */
struct rewind_batch {
	const void *connection; /* only compared, never dereferenced */
	const char *topic;
	int32_t partition;
	struct service_producer producer;
};

struct rewind_watch {
	struct rewind_batch last; /* the latest batch; owns `topic`. Its sequence is valid once `seen` is set */
	bool seen;
	uint64_t used_ms;
};

/* The active watches. Zero it to initialize it. */
struct rewind_table {
	uint32_t count;
	struct rewind_watch watches[REWIND_WATCHES_MAX];
};

/* Starts to watch the batches that follow a refused one, unless a watch exists already or the table is full. */
void rewind_watch(struct rewind_table *table, const struct rewind_batch *refused, uint64_t now_ms);
/* Must be called for every batch of a producer in the order of arrival, also for one that is about to be refused.
 * Returns whether it is known to be the producer's oldest unacknowledged batch, which ends the watch. */
bool rewind_arrive(struct rewind_table *table, const struct rewind_batch *batch, uint64_t now_ms);
/* Ends all watches. */
void rewind_finish(struct rewind_table *table);

#endif
