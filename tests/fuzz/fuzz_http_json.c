/* Any bytes as the JSON body of a request. The first byte chooses what it is taken for. What is taken is within its
 * bounds. fuzz_record_json covers the records in it. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "net/http/http_json.h"
#include "service/text/reader_text.h"
#include "tests/net/http/steps.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The smallest steps give the same outcome as one step. */
static int decode_batch(bool is_array, const char *text, size_t size, struct service_builder *batch,
                        struct clog_error *err)
{
	struct service_builder again = {0};
	struct clog_error small = {0};
	unsigned steps = 0;
	const int rc = steps_batch(is_array, text, size, size + 1, &steps, batch, err);
	const int small_rc = steps_batch(is_array, text, size, 1, &steps, &again, &small);
	assert(small_rc == rc && strcmp(small.text, err->text) == 0);
	assert(rc != 0 || (again.batch.count == batch->batch.count && again.data.size == batch->data.size));
	service_builder_finish(&again);
	return rc;
}

static int decode(uint8_t kind, const char *text, size_t size, struct service_builder *batch)
{
	struct clog_error err = {0};
	uint64_t offset = 0;
	int rc = kind % 4 == 0   ? http_json_produce(text, size, batch, &err)
	         : kind % 4 == 1 ? decode_batch(true, text, size, batch, &err)
	         : kind % 4 == 2 ? decode_batch(false, text, size, batch, &err)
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
	unsigned kept;
	http_json_retention(text, size, &(struct service_retention){0}, &kept, NULL);
	const int change_rc = http_json_delivery(text, size, &again, name, &kept, NULL);
	const int rc = http_json_delivery(text, size, &delivery, name, NULL, &err);
	assert(rc != 0 || (change_rc == 0 && (kept & service_delivery_settings(&delivery)) == 0));
	free(text);
	assert(rc == 0 || (err.code == rc && err.text[0] != '\0'));
	if (rc != 0)
		return;
	service_delivery_print(&delivery, name, printed);
	assert(service_delivery_parse(&again, same, NULL, printed, &err) == 0 && strcmp(name, same) == 0);
	assert(again.in_flight <= SERVICE_IN_FLIGHT_MAX && again.attempts == delivery.attempts &&
	       again.timeout_ns == delivery.timeout_ns);
}

/* Only a body that is meant for /fail can make an attempt the last one, and none becomes another word. */
static void decode_word(const char *text, size_t size, enum service_word_kind kind)
{
	struct service_word word = {.kind = kind};
	struct clog_error err = {0};
	const int rc = http_json_word(text, size, &word, &err);
	assert(rc == 0 || (err.code == rc && err.text[0] != '\0'));
	assert(word.kind == kind || word.kind == SERVICE_WORD_RETRY);
	assert(word.pause_ns <= INT64_MAX && strlen(word.reason) < sizeof word.reason);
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
	decode_word(text, size - 1, data[0] % 2 == 0 ? SERVICE_WORD_RETRY : SERVICE_WORD_FAIL);
	if (decode(data[0], text, size - 1, &batch) == 0) {
		size_t sum = 0;
		for (uint32_t i = 0; i < batch.batch.count; i++) {
			assert(batch.batch.sizes[i] <= SERVICE_RECORD_SIZE_MAX);
			sum += batch.batch.sizes[i];
		}
		assert(batch.batch.count <= HTTP_BATCH_COUNT_MAX && batch.data.size <= HTTP_BATCH_SIZE_MAX &&
		       sum == batch.data.size);
	}
	service_builder_finish(&batch);
	free(text);
	return 0;
}
