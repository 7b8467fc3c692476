/* codec: the four ways in which Kafka's producers compress a batch. */
#ifndef CLOG_NET_KAFKA_RECORDS_CODEC_H
#define CLOG_NET_KAFKA_RECORDS_CODEC_H

#include "service/attributes.h"

/* The codecs, numbered as in a batch's attributes. */
enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD };

/* Decompresses the whole input into the *size bytes at `to`, and sets *size to the output's size. -EMSGSIZE (the output
 * does not fit), -EBADMSG, -EOPNOTSUPP (unknown codec), -ENOMEM. */
int codec_decompress(unsigned codec, struct service_bytes input, void *to, size_t *size);

#endif
