/* codec: the four ways in which Kafka's producers compress a batch. */
#ifndef CLOG_NET_KAFKA_RECORDS_CODEC_H
#define CLOG_NET_KAFKA_RECORDS_CODEC_H

#include "service/attributes.h"

/* As in a batch's attributes. */
enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD };

/* Decompresses all of the input into the *size bytes at `to`, and sets *size to how many it has filled. -EMSGSIZE (they
 * are too few), -EBADMSG, -EOPNOTSUPP (no such codec), -ENOMEM. */
int codec_decompress(unsigned codec, struct service_bytes input, void *to, size_t *size);

#endif
