/* batch: Kafka's record batches (message format 2), to and from clog's records. */
#ifndef CLOG_NET_KAFKA_BATCH_H
#define CLOG_NET_KAFKA_BATCH_H

#include "service/service.h"

#define BATCH_HEAD_SIZE 61u
#define BATCH_CHECKSUM_AT 17u /* its CRC32C covers all that follows it */

/* Takes batches apart, one after the other. All zeros at first. */
struct batch_unpacker {
	struct service_builder records;   /* of the last batch */
	struct service_producer producer; /* likewise; its id is 0 if it has none */
	const char *flaw;                 /* why the last batch was refused; static */
	size_t work;                      /* bytes decompressed, until the owner resets it */
	void *plain;                      /* SERVICE_BATCH_SIZE_MAX bytes, once a batch was compressed */
};
/* Unpacks what a Produce request has for a partition: exactly one batch. A value that does not end in a newline gets the flag
 * `newline`. Returns Kafka's error code. */
int16_t batch_unpack(struct batch_unpacker *unpacker, struct service_bytes batch);
/* The producer that a batch's head names, unchecked. Its id is 0 if there is none. */
struct service_producer batch_producer(struct service_bytes batch);
/* Frees its memory. It may be used again. */
void batch_unpacker_finish(struct batch_unpacker *unpacker);

/* Packs batches one after the other: uncompressed, and without a producer. All zeros at first; the owner frees data. */
struct batch_packer {
	unsigned char *data;
	size_t size, capacity;
	/* Of the open batch. */
	size_t begin;
	uint32_t count;
	int64_t first_ms, latest_ms;
};
/* Adds the next record of a log to the open batch, or opens one with it, unless the packer would have more than size_max bytes:
 * -ENOBUFS. -EBADMSG (its attributes), -ENOMEM. */
int batch_pack(struct batch_packer *packer, const struct service_record *record, const void *data, size_t size_max);
/* Completes the open batch, if there is one. */
void batch_close(struct batch_packer *packer);
/* The checksum that a batch of that size, BATCH_HEAD_SIZE at least, should have. */
uint32_t batch_checksum(const unsigned char *batch, size_t size);

#endif
