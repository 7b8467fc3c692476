#include "net/http/http_json.h"

#include "base/error/error.h"
#include "net/http/http_attributes.h"
#include "net/http/http_saved.h"
#include "service/reader_text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <openssl/evp.h>

#define RECORD_FIELDS "value, key, headers, producer_time and newline"

/* A batch while it is read. */
struct reading {
	struct service_builder *batch;
	unsigned char *room; /* for the decoded bytes of one record */
	size_t used;
	struct clog_error *err;
};

/* ---- Base64 ---- */

/* Whether OpenSSL, which is lenient, may be asked: only letters of the alphabet, padded to fours. */
static bool is_base64(const char *text, size_t size)
{
	static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
	size_t padding = 0;
	if (size % 4 != 0)
		return false;
	while (padding < 2 && padding < size && text[size - 1 - padding] == '=')
		padding++;
	for (size_t i = 0; i < size - padding; i++)
		if (text[i] == '\0' || strchr(letters, text[i]) == NULL)
			return false;
	return true;
}

static int decode(const char *text, size_t size, unsigned char *bytes, size_t *decoded)
{
	unsigned char last[5];
	*decoded = 0;
	if (size == 0)
		return 0;
	if (!is_base64(text, size))
		return -EINVAL;
	int count = EVP_DecodeBlock(bytes, (const unsigned char *)text, (int)size);
	if (count < 0)
		return -EINVAL;
	size_t padding = text[size - 1] != '=' ? 0 : text[size - 2] != '=' ? 1 : 2;
	/* Bits that stand for nothing are zero, or two texts would be the same bytes. */
	EVP_EncodeBlock(last, bytes + count - 3, (int)(3 - padding));
	if (memcmp(last, text + size - 4, 4) != 0)
		return -EINVAL;
	*decoded = (size_t)count - padding;
	return 0;
}

/* ---- Records ---- */

/* No record of a text of that size needs more room. */
static int reading_init(struct reading *reading, struct service_builder *batch, size_t size, struct clog_error *err)
{
	*reading = (struct reading){.batch = batch, .room = malloc(size / 4 * 3 + 3), .err = err};
	return reading->room != NULL ? 0 : clog_error_set(err, -ENOMEM, "no memory");
}

static int refuse(const struct reading *reading, const char *sentence)
{
	return clog_error_set(reading->err, -EINVAL, "record %" PRIu32 ": %s", reading->batch->batch.count, sentence);
}

/* Takes a text in base64, or null. */
static bool take_bytes(struct reading *reading, const json_t *json, struct service_bytes *bytes)
{
	unsigned char *const to = reading->room + reading->used;
	size_t size;
	*bytes = (struct service_bytes){0};
	if (!json_is_string(json) || decode(json_string_value(json), json_string_length(json), to, &size) != 0)
		return json_is_null(json);
	*bytes = (struct service_bytes){to, (uint32_t)size};
	reading->used += size;
	return true;
}

static int take_headers(struct reading *reading, const json_t *list, struct service_attributes *attributes)
{
	static const char wanted[] = "headers is a list of {\"name\":\"TEXT\",\"value\":\"BASE64\"}";
	if (!json_is_array(list) && !json_is_null(list))
		return refuse(reading, wanted);
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *header = json_array_get(list, i), *text = json_object_get(header, "name");
		struct service_bytes name = {json_string_value(text), (uint32_t)json_string_length(text)}, value;
		if (text == NULL)
			take_bytes(reading, json_object_get(header, "name_base64"), &name);
		if (json_object_size(header) != 2 || name.data == NULL ||
		    !take_bytes(reading, json_object_get(header, "value"), &value))
			return refuse(reading, wanted);
		if (service_attributes_add(attributes, name, value) != 0)
			return clog_error_set(reading->err, -E2BIG, SERVICE_ATTRIBUTES_TOO_LARGE);
	}
	return 0;
}

static int take_time(const struct reading *reading, const json_t *json, uint64_t *time_ns)
{
	struct clog_error cause = {0};
	char digits[24];
	if (json_is_null(json))
		return 0;
	snprintf(digits, sizeof digits, "@%lld", json_integer_value(json));
	if (!json_is_string(json) && !json_is_integer(json))
		return refuse(reading, "producer_time is a text such as \"2026-12-18T09:00:00Z\", or a whole number");
	if (http_attributes_time(json_is_string(json) ? json_string_value(json) : digits, time_ns, &cause) == 0)
		return 0;
	return clog_error_set(reading->err, -EINVAL, "record %" PRIu32 ": producer_time: %s",
	                      reading->batch->batch.count, cause.text);
}

static int take_field(struct reading *reading, const char *name, const json_t *json,
                      struct service_attributes *attributes)
{
	if (strcmp(name, "value") == 0)
		return 0;
	if (strcmp(name, "key") == 0)
		return take_bytes(reading, json, &attributes->key) ? 0 : refuse(reading, "the key is not base64");
	if (strcmp(name, "headers") == 0)
		return take_headers(reading, json, attributes);
	if (strcmp(name, "producer_time") == 0)
		return take_time(reading, json, &attributes->time_ns);
	if (strcmp(name, "newline") != 0)
		return refuse(reading, "the fields of a record are " RECORD_FIELDS);
	attributes->newline = json_is_true(json);
	return json_is_boolean(json) ? 0 : refuse(reading, "newline is true or false");
}

static int add(const struct reading *reading, struct service_bytes value, const struct service_attributes *attributes)
{
	struct service_builder *batch = reading->batch;
	const uint32_t index = batch->batch.count;
	if (index >= HTTP_BATCH_COUNT_MAX)
		return clog_error_set(reading->err, -EMSGSIZE, "a batch has at most %u records", HTTP_BATCH_COUNT_MAX);
	const int rc = service_builder_add(batch, value.data, value.size, attributes);
	if (rc == -EMSGSIZE)
		return clog_error_set(reading->err, rc, "record %" PRIu32 " is larger than %u bytes", index,
		                      SERVICE_RECORD_SIZE_MAX);
	if (rc != 0)
		return clog_error_set(reading->err, rc, rc == -E2BIG ? SERVICE_ATTRIBUTES_TOO_LARGE : "no memory");
	if (batch->data_size + batch->attributes_size > HTTP_BATCH_SIZE_MAX)
		return clog_error_set(reading->err, -EMSGSIZE, "a batch has at most %u bytes", HTTP_BATCH_SIZE_MAX);
	return 0;
}

static int take_record(struct reading *reading, json_t *json)
{
	const json_t *value = json_is_object(json) ? json_object_get(json, "value") : json;
	struct service_attributes attributes;
	struct service_bytes bytes;
	const char *name;
	json_t *field;
	reading->used = 0;
	service_attributes_init(&attributes);
	attributes.null = json_is_object(json) && json_is_null(value);
	if (!json_is_string(value) && !attributes.null)
		return clog_error_set(reading->err, -EINVAL,
		                      "record %" PRIu32 " is neither \"BASE64\" nor {\"value\":\"BASE64\"}",
		                      reading->batch->batch.count);
	if (!take_bytes(reading, value, &bytes))
		return clog_error_set(reading->err, -EINVAL, "the value of record %" PRIu32 " is not base64",
		                      reading->batch->batch.count);
	json_object_foreach(json, name, field)
	{
		const int rc = take_field(reading, name, field, &attributes);
		if (rc != 0)
			return rc;
	}
	return attributes.null && attributes.newline ? refuse(reading, "a null value has no newline")
	                                             : add(reading, bytes, &attributes);
}

/* ---- Reading ---- */

/* Bounds what the parser will build, before it builds anything. */
static int bound(const char *text, size_t size, struct clog_error *err)
{
	unsigned depth = 0, values = 0;
	bool quoted = false;
	for (size_t i = 0; i < size; i++) {
		if (quoted) {
			if (text[i] == '\\')
				i++;
			else if (text[i] == '"')
				quoted = false;
			continue;
		}
		quoted = text[i] == '"';
		if ((text[i] == '[' || text[i] == '{') && ++depth > HTTP_JSON_DEPTH_MAX)
			return clog_error_set(err, -EINVAL, "JSON is nested deeper than %d at byte %zu",
			                      HTTP_JSON_DEPTH_MAX, i);
		if ((text[i] == ']' || text[i] == '}') && depth > 0)
			depth--;
		if (text[i] == ',' && ++values > HTTP_BATCH_COUNT_MAX)
			return clog_error_set(err, -EMSGSIZE, "JSON has more than %u values", HTTP_BATCH_COUNT_MAX);
	}
	return 0;
}

int http_json_parse(const char *text, size_t size, json_t **json, struct clog_error *err)
{
	struct http_saved saved;
	int rc = http_saved_take(&saved, text, size, err);
	if (rc == 0)
		rc = bound(saved.text, saved.size, err);
	if (rc == 0)
		rc = http_saved_parse(saved.text, saved.size, 0, json, err);
	http_saved_finish(&saved);
	return rc;
}

/* The value of an object's only key. NULL when it is not so. */
static json_t *only(const json_t *object, const char *key)
{
	return json_object_size(object) == 1 ? json_object_get(object, key) : NULL;
}

int http_json_produce(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	struct reading reading;
	json_t *json;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	json_t *record = only(json, "record");
	const json_t *value = json_object_get(record, "value"), *offset = json_object_get(record, "offset");
	/* Go writes null for a value that was never set, so here a tombstone needs its key. */
	const bool tombstone = json_is_null(value) && json_is_string(json_object_get(record, "key"));
	rc = reading_init(&reading, batch, size, err);
	if ((!json_is_string(value) && !tombstone) || (offset != NULL && !json_is_integer(offset)))
		rc = clog_error_set(err, -EINVAL, "wanted is {\"record\":{\"value\":\"BASE64\"}}");
	json_object_del(record, "offset");
	if (rc == 0)
		rc = take_record(&reading, record);
	free(reading.room);
	json_decref(json);
	return rc;
}

int http_json_consume(const char *text, size_t size, uint64_t *offset, struct clog_error *err)
{
	json_t *json;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	const json_t *value = only(json, "offset");
	if (!json_is_integer(value) || json_integer_value(value) < 0)
		rc = clog_error_set(err, -EINVAL, "wanted is {\"offset\":N}, N from 0 to 2^63 - 1");
	else
		*offset = (uint64_t)json_integer_value(value);
	json_decref(json);
	return rc;
}

int http_json_list(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	struct reading reading;
	json_t *json;
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	rc = reading_init(&reading, batch, size, err);
	if (!json_is_array(json))
		rc = clog_error_set(err, -EINVAL,
		                    "wanted is a list of records, each \"BASE64\" or {\"value\":\"BASE64\"}");
	for (size_t i = 0; rc == 0 && i < json_array_size(json); i++)
		rc = take_record(&reading, json_array_get(json, i));
	free(reading.room);
	json_decref(json);
	return rc;
}

static bool is_empty(const char *line, size_t size)
{
	for (size_t i = 0; i < size; i++)
		if (memchr(" \t\r\n", line[i], 4) == NULL)
			return false;
	return true;
}

static int take_line(struct reading *reading, const char *line, size_t size)
{
	const uint32_t index = reading->batch->batch.count;
	struct clog_error cause = {0}, *err = reading->err;
	json_t *json;
	int rc = bound(line, size, err);
	if (rc != 0)
		return rc;
	const char *first = line;
	while (first < line + size && (*first == ' ' || *first == '\t'))
		first++;
	if (first < line + size && *first == '[')
		return clog_error_set(err, -EINVAL, "record %" PRIu32 " is a list: that is application/json", index);
	/* A record alone may be a text, which is no document of its own to all parsers. */
	rc = http_saved_parse(line, size, JSON_DECODE_ANY, &json, &cause);
	if (rc != 0)
		return clog_error_set(err, rc, "record %" PRIu32 ": %s", index, cause.text);
	rc = take_record(reading, json);
	json_decref(json);
	return rc;
}

int http_json_lines(const char *text, size_t size, struct service_builder *batch, struct clog_error *err)
{
	struct http_saved saved;
	struct reading reading = {0};
	int rc = http_saved_take(&saved, text, size, err);
	if (rc == 0)
		rc = reading_init(&reading, batch, size, err);
	size_t line_size;
	for (size_t at = 0; rc == 0 && at < saved.size; at += line_size) {
		const char *const line = saved.text + at;
		/* Neither of the two is ever in a text of JSON. */
		for (line_size = 0; at + line_size < saved.size && line[line_size] != '\n' && line[line_size] != '\r';)
			line_size++;
		line_size += at + line_size < saved.size;
		if (!is_empty(line, line_size))
			rc = take_line(&reading, line, line_size);
	}
	free(reading.room);
	http_saved_finish(&saved);
	return rc;
}

int http_json_delivery(const char *text, size_t size, struct service_delivery *delivery, char *dead_letter,
                       struct clog_error *err)
{
	char settings[SERVICE_READER_TEXT_SIZE], aside[SERVICE_LOG_NAME_SIZE + 64] = "";
	json_int_t in_flight = 1, timeout_ms = 0, attempts = 0;
	const char *name = "";
	json_t *json = NULL;
	if (strlen(text) != size)
		return clog_error_set(err, -EINVAL, "the body has a NUL");
	if (text[strspn(text, " \t\r\n")] != '{')
		return service_delivery_parse(delivery, dead_letter, text, err);
	int rc = http_json_parse(text, size, &json, err);
	if (rc != 0)
		return rc;
	if (json_unpack(json, "{s?I, s?I, s?I, s?s !}", "in_flight", &in_flight, "timeout_ms", &timeout_ms, "attempts",
	                &attempts, "dead_letter", &name) != 0 ||
	    strpbrk(name, " \t\r\n=") != NULL)
		rc = clog_error_set(err, -EINVAL,
		                    "the keys are in_flight, timeout_ms and attempts, which take numbers, and "
		                    "dead_letter, which takes a log's name");
	if (attempts != 0 || name[0] != '\0')
		snprintf(aside, sizeof aside, " attempts=%lld dead_letter=%.256s", attempts, name);
	snprintf(settings, sizeof settings, "in_flight=%lld timeout=%lldms%s", in_flight, timeout_ms, aside);
	json_decref(json);
	return rc != 0 ? rc : service_delivery_parse(delivery, dead_letter, settings, err);
}
