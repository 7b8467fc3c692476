/* net/kafka/records/ has the requests that move records.
 *
 *   produce.c        Produce and InitProducerId; rewind.c lets a forgotten producer continue
 *   fetch.c          Fetch; gather.c packs its records
 *   list_offsets.c   ListOffsets
 *   batch.c          Kafka's record batches; codec.c has their compression
 *
 * May use: groups/coordinator.h and groups/coordinator_rejoin.c, for what "latest" means to a member of a group. */
#ifndef CLOG_NET_KAFKA_RECORDS_RECORDS_H
#define CLOG_NET_KAFKA_RECORDS_RECORDS_H

#include "net/kafka/private.h"

extern const struct api produce_api, produce_init_api, fetch_api, list_offsets_api;

/* ---- produce.c ---- */

void produce_resume(struct kafka *kafka);
void produce_finish(struct kafka *kafka);

#endif
