/* batch: Kafka's record batches (message format 2), to and from clog's records. */
#ifndef CLOG_NET_KAFKA_RECORDS_BATCH_H
#define CLOG_NET_KAFKA_RECORDS_BATCH_H

#include "service/service.h"

#define BATCH_HEAD_SIZE 61u
#define BATCH_CHECKSUM_AT 17u /* its CRC32C covers all that follows it */
#define BATCH_FAULTS_MAX 64u  /* records of a refused batch that are named */

struct batch_fault {
	int32_t index; /* of the record in its batch */
	const char *flaw;
};

/* Takes batches apart, one after the other. All zeros at first. */
struct batch_unpacker {
	struct service_builder records;   /* of the last batch */
	struct service_producer producer; /* likewise; its id is 0 if it has none */
	const char *flaw;                 /* why the last batch was refused; static */
	struct batch_fault faults[BATCH_FAULTS_MAX]; /* its records that are to blame; the first gave the code */
	uint32_t fault_count;
	bool needs_keys;                  /* the owner sets it for each batch */
	size_t work;                      /* bytes decompressed, until the owner resets it */
	void *plain;                      /* SERVICE_BATCH_SIZE_MAX bytes, once a batch was compressed */
};
/* Unpacks what a Produce request has for a partition: exactly one batch. A value that does not end in a newline gets
 * the flag `newline`. Returns Kafka's error code. */
int16_t batch_unpack(struct batch_unpacker *unpacker, struct service_bytes batch);
/* The producer that a batch's head names, unchecked. Its id is 0 if there is none. */
struct service_producer batch_producer(struct service_bytes batch);
/* Frees its memory. It may be used again. */
void batch_unpacker_finish(struct batch_unpacker *unpacker);

/* Packs batches one after the other: uncompressed, and without a producer. All zeros at first; the owner frees data. */
struct batch_packer {
	unsigned char *data;
	size_t size, capacity;
	size_t most;      /* bytes that it is likely to reach once it is large. The owner may set it */
	bool append_time; /* records get the time of their append. The owner sets it while no batch is open */
	/* Of the open batch. */
	size_t begin;
	uint32_t count;
	uint64_t first_offset, last_offset;
	int64_t first_ms, latest_ms;
};
/* Adds a later record of a log to the open batch, or opens one with it. Offsets may have gaps. With append_time
 * each time has its own batch. -ENOBUFS: the packer would have more than size_max bytes, or the batch would span more
 * than 2^31 offsets. -EBADMSG (its attributes), -ENOMEM. */
int batch_pack(struct batch_packer *packer, const struct service_record *record, const void *data, size_t size_max);
/* Completes the open batch, if there is one. */
void batch_close(struct batch_packer *packer);
/* The checksum that a batch of that size, BATCH_HEAD_SIZE at least, should have. */
uint32_t batch_checksum(const unsigned char *batch, size_t size);

#endif
