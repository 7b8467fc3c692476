/* batch: Kafka's record batches (message format 2), to and from clog's records. */
#ifndef CLOG_NET_KAFKA_RECORDS_BATCH_H
#define CLOG_NET_KAFKA_RECORDS_BATCH_H

#include "service/service.h"

#define BATCH_HEAD_SIZE 61u
#define BATCH_CHECKSUM_AT 17u /* the position of the CRC32C, which covers all bytes after it */
#define BATCH_FAULTS_MAX 64u  /* the most invalid records reported for one batch */

struct batch_fault {
	int32_t index; /* the record's index in its batch */
	const char *flaw;
};

/* Unpacks one batch after another. Zero it to initialize it. */
struct batch_unpacker {
	struct service_builder records;              /* the last batch's records */
	struct service_producer producer;            /* the last batch's producer; the id is 0 if it has none */
	const char *flaw;                            /* a static string that says why the last batch was refused */
	struct batch_fault faults[BATCH_FAULTS_MAX]; /* its invalid records; the first determines the error code */
	uint32_t fault_count;
	bool needs_keys; /* refuse records without a key; the owner sets it for each batch */
	size_t size_max; /* if not 0, a lower limit on the bytes of the records, decompressed; it may only fall */
	bool is_over;    /* the last batch was refused only because of that */
	void *plain;     /* the decompression buffer, or NULL */
};
/* Unpacks a partition's data from a Produce request, which must be exactly one batch. A value that does not end in a
 * newline gets the flag `newline`. Returns Kafka's error code. */
int16_t batch_unpack(struct batch_unpacker *unpacker, struct service_bytes batch);
/* The producer in a batch's header, which is not validated. The id is 0 if the batch has no producer. */
struct service_producer batch_producer(struct service_bytes batch);
/* Frees the unpacker's memory. The unpacker may be used again. */
void batch_unpacker_finish(struct batch_unpacker *unpacker);

/* Packs consecutive batches, uncompressed and without a producer. Zero it to initialize it; the owner frees `data`. */
struct batch_packer {
	unsigned char *data;
	size_t size, capacity;
	size_t most;      /* the expected size of a large result, as the owner's hint for allocation */
	bool append_time; /* use append times as timestamps; change it only while no batch is open */
	/* These describe the open batch. */
	size_t begin;
	uint32_t count;
	uint64_t first_offset, last_offset;
	int64_t first_ms, latest_ms;
};
/* Adds a record to the open batch, or opens one. Offsets must increase, but may have gaps. With append_time, each new
 * timestamp opens a batch. -ENOBUFS: the packer would have more than size_max bytes, or the batch would span more than
 * 2^31 offsets. -EBADMSG (malformed attributes), -ENOMEM. */
int batch_pack(struct batch_packer *packer, const struct service_record *record, const void *data, size_t size_max);
/* Completes the open batch, if there is one. */
void batch_close(struct batch_packer *packer);
/* Computes a batch's checksum. `size` must be at least BATCH_HEAD_SIZE. */
uint32_t batch_checksum(const unsigned char *batch, size_t size);

#endif
