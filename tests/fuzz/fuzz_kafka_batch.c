/* Any bytes as a producer's batch, compressed or not. What is accepted comes out of a Fetch the same.
 *
 * The input is the batch from its flags on; what comes before them is made to fit. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "net/kafka/records/batch.h"
#include "net/kafka/schema.h"

#define FLAGS_AT (BATCH_CHECKSUM_AT + 4)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void pack_all(struct batch_packer *packer, const struct service_batch *batch)
{
	const char *value = batch->data, *attributes = batch->attributes;
	for (uint32_t i = 0; i < batch->count; i++) {
		const uint32_t attributes_size = attributes != NULL ? batch->attribute_sizes[i] : 0;
		const struct service_record record = {
			.offset = i, .size = batch->sizes[i], .attributes = {attributes, attributes_size}};
		assert(batch_pack(packer, &record, value, SIZE_MAX) == 0);
		value += record.size;
		attributes = attributes != NULL ? attributes + attributes_size : NULL;
	}
	batch_close(packer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct batch_unpacker first, second;
	struct batch_packer packed = {0}, again = {0};
	unsigned char *batch = calloc(1, FLAGS_AT + size);
	assert(batch != NULL);
	memcpy(batch + FLAGS_AT, data, size);
	size += FLAGS_AT;
	schema_store(batch + 8, 4, (int64_t)size - 12);
	batch[BATCH_CHECKSUM_AT - 1] = 2;
	schema_store(batch + BATCH_CHECKSUM_AT, 4, batch_checksum(batch, size));
	if (batch_unpack(&first, (struct service_bytes){batch, (uint32_t)size}) != 0) {
		assert(first.flaw != NULL);
		free(batch);
		return 0;
	}
	pack_all(&packed, &first.records.batch);
	/* A record without a time has one afterwards, which may push its attributes or the batch over their limits. */
	if (batch_unpack(&second, (struct service_bytes){packed.data, (uint32_t)packed.size}) == 0) {
		assert(second.records.data.size == first.records.data.size);
		assert(memcmp(second.records.batch.data, first.records.batch.data, first.records.data.size) == 0);
		pack_all(&again, &second.records.batch);
		assert(again.size == packed.size && memcmp(again.data, packed.data, packed.size) == 0);
	} else {
		assert(packed.size > SERVICE_ATTRIBUTES_SIZE_MAX / 2);
	}
	free(again.data);
	free(packed.data);
	free(batch);
	return 0;
}
