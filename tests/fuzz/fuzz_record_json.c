/* Any bytes as a record in JSON, in both modes. An accepted line is one record with valid attributes. That record comes
 * back unchanged from every form of the writer, in both modes. */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/error/error.h"
#include "service/record_json/record_json.h"
#include "service/service.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_same(const struct buffer *a, const struct buffer *b)
{
	return a->size == b->size && (a->size == 0 || memcmp(a->data, b->data, a->size) == 0);
}

static void write_and_read(const struct service_builder *builder, enum record_json_form form)
{
	const struct service_record record = {
		.size = (uint32_t)builder->data.size,
		.attributes = {builder->attributes.data, (uint32_t)builder->attributes.size}};
	struct record_json_output output;
	assert(record_json_write(form, &record, builder->data.data, "", "", &output) == 0);
	for (enum record_json_mode mode = RECORD_JSON_STRICT; mode <= RECORD_JSON_LENIENT; mode++) {
		struct service_builder again = {0};
		struct clog_error err = {0};
		assert(record_json_read_line(mode, output.text, output.size, &again, &err) == 0);
		/* The book's form has no time, by which the reader would know that clog has written it. */
		assert(err.text[0] == '\0' || (form == RECORD_JSON_BOOK && strstr(err.text, "plain text") != NULL));
		assert(is_same(&again.data, &builder->data) && is_same(&again.attributes, &builder->attributes));
		service_builder_finish(&again);
	}
	free(output.text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (enum record_json_mode mode = RECORD_JSON_STRICT; mode <= RECORD_JSON_LENIENT; mode++) {
		struct clog_error err = {0};
		struct service_builder builder = {0};
		struct service_attributes attributes;
		const int rc = record_json_read_line(mode, (const char *)data, size, &builder, &err);
		assert(rc == 0 || rc == -EINVAL || rc == -EMSGSIZE || rc == -E2BIG);
		assert(builder.batch.count == (rc == 0) && builder.data.size <= size);
		assert(err.code == rc && (rc == 0 || err.text[0] != '\0'));
		const struct service_bytes encoded = {builder.batch.attributes, (uint32_t)builder.attributes.size};
		assert(service_attributes_decode(&attributes, encoded) == 0);
		assert(!(attributes.null && builder.data.size > 0));
		for (enum record_json_form form = RECORD_JSON_UTF8; rc == 0 && form <= RECORD_JSON_BOOK; form++)
			write_and_read(&builder, form);
		service_builder_finish(&builder);
	}
	return 0;
}
