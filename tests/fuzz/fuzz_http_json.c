/* Any bytes as JSON from a client. The first byte chooses what it is taken for. What is taken is within its bounds, and is the
 * same records when it is written again. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "net/http/http_json.h"
#include "service/reader_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_again(const struct service_batch *batch)
{
	const char *data = batch->data, *attributes = batch->attributes;
	for (uint32_t i = 0; i < batch->count && i < 16; data += batch->sizes[i++]) {
		const uint32_t attributes_size = batch->attribute_sizes != NULL ? batch->attribute_sizes[i] : 0;
		const struct service_record record = {.size = batch->sizes[i],
		                                      .attributes = {attributes, attributes_size}};
		struct service_attributes decoded;
		struct service_builder again = {0};
		size_t size;
		char *text = http_json_book(&record, data, &size);
		assert(text != NULL && service_attributes_decode(&decoded, record.attributes) == 0);
		if (!decoded.null || decoded.key.data != NULL) {
			assert(http_json_produce(text, size, &again, NULL) == 0);
			assert(again.batch.count == 1 && again.data_size == record.size);
			assert(record.size == 0 || memcmp(again.batch.data, data, record.size) == 0);
			assert(again.attributes_size == attributes_size);
			assert(attributes_size == 0 ||
			       memcmp(again.batch.attributes, attributes, attributes_size) == 0);
		}
		attributes = attributes_size > 0 ? attributes + attributes_size : attributes;
		free(text);
		service_builder_finish(&again);
	}
}

static int decode(uint8_t kind, const char *text, size_t size, struct service_builder *batch)
{
	struct clog_error err = {0};
	uint64_t offset = 0;
	int rc = kind % 4 == 0   ? http_json_produce(text, size, batch, &err)
	         : kind % 4 == 1 ? http_json_list(text, size, batch, &err)
	         : kind % 4 == 2 ? http_json_lines(text, size, batch, &err)
	                         : http_json_consume(text, size, &offset, &err);
	assert(rc == 0 || rc == -EINVAL || rc == -EMSGSIZE || rc == -E2BIG);
	assert(rc == 0 || (err.code == rc && err.text[0] != '\0'));
	assert(offset <= INT64_MAX);
	return rc;
}

/* Accepted settings are the same when they are printed and read again. */
static void decode_delivery(const uint8_t *data, size_t size)
{
	struct service_delivery delivery, again;
	char name[SERVICE_LOG_NAME_SIZE], same[SERVICE_LOG_NAME_SIZE], printed[SERVICE_READER_TEXT_SIZE];
	struct clog_error err = {0};
	char *text = calloc(1, size + 1);
	assert(text != NULL);
	memcpy(text, data, size);
	const int rc = http_json_delivery(text, size, &delivery, name, &err);
	free(text);
	assert(rc == 0 || (err.code == rc && err.text[0] != '\0'));
	if (rc != 0)
		return;
	service_delivery_print(&delivery, name, printed);
	assert(service_delivery_parse(&again, same, printed, &err) == 0 && strcmp(name, same) == 0);
	assert(again.in_flight <= SERVICE_IN_FLIGHT_MAX && again.attempts == delivery.attempts &&
	       again.timeout_ns == delivery.timeout_ns);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct service_builder batch = {0};
	if (size == 0)
		return 0;
	decode_delivery(data + 1, size - 1);
	/* A copy without a NUL behind it, so that a read past the end is seen. */
	char *text = malloc(size > 1 ? size - 1 : 1);
	assert(text != NULL);
	memcpy(text, data + 1, size - 1);
	if (decode(data[0], text, size - 1, &batch) == 0) {
		size_t sum = 0;
		for (uint32_t i = 0; i < batch.batch.count; i++) {
			assert(batch.batch.sizes[i] <= SERVICE_RECORD_SIZE_MAX);
			sum += batch.batch.sizes[i];
		}
		assert(batch.batch.count <= HTTP_BATCH_COUNT_MAX && batch.data_size <= HTTP_BATCH_SIZE_MAX &&
		       sum == batch.data_size);
		write_again(&batch.batch);
	}
	service_builder_finish(&batch);
	free(text);
	return 0;
}
