/* net/kafka/records/ has the requests that move records.
 *
 *   produce.c        Produce; rewind.c lets a forgotten producer continue
 *   producer.c       InitProducerId
 *   fetch.c          Fetch; gather.c packs its records
 *   list_offsets.c   ListOffsets
 *   batch.c          Kafka's record batches; codec.c has their compression, and large.c unpacks on a thread
 *
 * May use: groups/coordinator.h and groups/coordinator_rejoin.c, for what "latest" means to a member of a group. */
#ifndef CLOG_NET_KAFKA_RECORDS_RECORDS_H
#define CLOG_NET_KAFKA_RECORDS_RECORDS_H

#include "net/kafka/private.h"

extern const struct api produce_api, producer_api, fetch_api, list_offsets_api;

/* ---- produce.c ---- */

/* After an error that makes a client resend a batch, the batches that it has sent meanwhile follow a gap in the
 * sequence. Clients treat a gap as lost data, so for this long those batches get the same error instead. */
#define PRODUCE_GAP_MS 5000u

void produce_follow_leader(struct kafka *kafka);
void produce_finish(struct kafka *kafka);

/* ---- producer.c ---- */

/* Call it for a gap in a producer's sequence. Returns whether an error at the last leader may have caused the gap. */
bool producer_expect_gap(struct kafka *kafka, uint64_t producer, uint64_t now_ms);

#endif
