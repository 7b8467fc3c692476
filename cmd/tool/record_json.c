#include "cmd/tool/record_json.h"

#include "base/error/error.h"
#include "service/readers.h"

#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <jansson.h>

#define DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define WORD_SIZE_MAX 20u

static unsigned digit_of(char letter)
{
	return (unsigned)(strchr(DIGITS, letter) - DIGITS);
}

/* A line that is being read. */
struct line {
	unsigned char *free; /* where the next decoded bytes go; they are never more than the line's */
	struct service_attributes attributes;
	struct clog_error *err;
};

/* Decodes base64 with its padding, as RFC 4648 has it. */
static bool decode(struct line *line, const json_t *value, struct service_bytes *bytes)
{
	const char *const text = json_string_value(value);
	if (text == NULL)
		return false;
	const size_t size = json_string_length(value), digits = strspn(text, DIGITS);
	const size_t padding = size - digits;
	if (size % 4 != 0 || padding > 2 || strspn(text + digits, "=") != padding)
		return false;
	*bytes = (struct service_bytes){line->free, (uint32_t)(size / 4 * 3 - padding)};
	uint32_t bits = 0;
	for (size_t i = 0; i < digits; i++) {
		bits = bits << 6 | digit_of(text[i]);
		/* Each digit but the first of four completes a byte. */
		if (i % 4 != 0)
			*line->free++ = (unsigned char)(bits >> (6 - 2 * (i % 4)));
	}
	return true;
}

/* Takes the bytes that an object has in one of two fields: in base64, or as text. Without either they are null. */
static int take_bytes(struct line *line, const json_t *object, const char *name, const char *text_name,
                      struct service_bytes *bytes)
{
	const json_t *const value = json_object_get(object, name), *const text = json_object_get(object, text_name);
	*bytes = (struct service_bytes){0};
	if (value != NULL)
		return json_is_null(value) || decode(line, value, bytes)
		               ? 0
		               : clog_error_set(line->err, -EINVAL, "its %s is not in base64", name);
	if (text != NULL && !json_is_string(text))
		return clog_error_set(line->err, -EINVAL, "its %s is not a string", text_name);
	*bytes = (struct service_bytes){json_string_value(text), (uint32_t)json_string_length(text)};
	return 0;
}

static int take_headers(struct line *line, const json_t *headers)
{
	static const char form[] = "its headers are not a list of objects with a \"name\" and a \"value\"";
	if (headers != NULL && !json_is_array(headers))
		return clog_error_set(line->err, -EINVAL, form);
	for (size_t i = 0; i < json_array_size(headers); i++) {
		struct service_bytes name, value;
		const json_t *const header = json_array_get(headers, i);
		if (take_bytes(line, header, "name_base64", "name", &name) != 0 ||
		    take_bytes(line, header, "value", "text", &value) != 0)
			return clog_error_set(line->err, -EINVAL,
			                      "header %zu: its name is not a string, or its value is not in base64",
			                      i + 1);
		if (name.data == NULL)
			return clog_error_set(line->err, -EINVAL, form);
		if (service_attributes_add(&line->attributes, name, value) != 0)
			return -E2BIG;
	}
	return 0;
}

static int take_time(struct line *line, const json_t *field)
{
	struct clog_error reason = {0};
	struct timespec now;
	char number[24];
	if (field == NULL || json_is_null(field))
		return 0;
	snprintf(number, sizeof number, "%" JSON_INTEGER_FORMAT, json_integer_value(field));
	const char *const text = json_is_integer(field)  ? number
	                         : json_is_string(field) ? json_string_value(field)
	                                                 : "";
	clock_gettime(CLOCK_REALTIME, &now);
	const int rc = service_parse_when(text, json_is_string(field) ? json_string_length(field) : strlen(text),
	                                  (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec,
	                                  &line->attributes.time_ns, &reason);
	return rc == 0 ? 0 : clog_error_set(line->err, rc, "its producer_time: %s", reason.text);
}

static int take_attributes(struct line *line, const json_t *json, bool null)
{
	const json_t *const newline = json_object_get(json, "newline");
	service_attributes_init(&line->attributes);
	line->attributes.null = null;
	line->attributes.newline = json_is_true(newline);
	if (newline != NULL && (!json_is_boolean(newline) || (null && line->attributes.newline)))
		return clog_error_set(line->err, -EINVAL,
		                      "its newline must be true or false, and false for a null value");
	int rc = take_bytes(line, json, "key", "key_text", &line->attributes.key);
	if (rc == 0)
		rc = take_headers(line, json_object_get(json, "headers"));
	return rc == 0 ? take_time(line, json_object_get(json, "producer_time")) : rc;
}

/* Whether a line has no offset, but fields that clog does not print. Then its attributes are the user's own fields, too. */
static bool is_foreign(const json_t *json)
{
	static const char *const names[] = {"value", "time", "key", "key_text", "producer_time", "newline"};
	size_t known = json_is_array(json_object_get(json, "headers"));
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
		known += json_object_get(json, names[i]) != NULL;
	return !json_is_integer(json_object_get(json, "offset")) && json_object_size(json) > known;
}

/* Whether a value is a plain word, such as "high", that is valid base64 by chance: of bytes that are no text. */
static bool is_word(const char *value, const void *data, size_t size)
{
	const size_t capital = value[0] >= 'A' && value[0] <= 'Z',
		     letters = capital + strspn(value + capital, LOWER_CASE);
	if (value[letters] != '\0' || letters > WORD_SIZE_MAX)
		return false;
	json_t *const text = json_stringn(data, size);
	const bool binary = text == NULL;
	json_decref(text);
	return binary;
}

static int take(struct line *line, const json_t *json, struct service_builder *batch)
{
	const json_t *const value = json_object_get(json, "value");
	bool foreign = is_foreign(json);
	const bool printed = value == NULL && json_is_string(json_object_get(json, "text")) &&
	                     json_is_integer(json_object_get(json, "offset"));
	struct service_bytes bytes;
	if (!printed && !json_is_string(value) && (foreign || !json_is_null(value)))
		return clog_error_set(line->err, -EINVAL, "it has no \"value\" in base64");
	int rc = take_bytes(line, json, "value", "text", &bytes);
	if (rc == 0 && foreign && is_word(json_string_value(value), bytes.data, bytes.size))
		return clog_error_set(line->err, -EINVAL, "its value \"%s\" looks like a word, not like base64",
		                      json_string_value(value));
	if (rc != 0)
		return rc;
	rc = take_attributes(line, foreign ? NULL : json, bytes.data == NULL);
	/* 0.2.0 took such a line, whose "key" or "headers" have a form of the user's own. */
	if (rc == -EINVAL && bytes.data != NULL && !json_is_integer(json_object_get(json, "offset"))) {
		foreign = true;
		rc = take_attributes(line, NULL, false);
	}
	if (rc == 0)
		rc = service_builder_add(batch, bytes.data, bytes.size, &line->attributes);
	if (rc == -E2BIG || rc == -ENOMEM)
		return clog_error_set(line->err, rc == -E2BIG ? -EINVAL : rc,
		                      rc == -E2BIG ? SERVICE_ATTRIBUTES_TOO_LARGE : "no memory");
	return rc == 0 && foreign ? clog_error_set(line->err, 0, "only its \"value\" is appended, decoded from base64")
	                          : rc;
}

int record_json_read(const char *line, size_t size, struct service_builder *batch, struct clog_error *err)
{
	json_error_t wrong;
	json_t *const json = json_loadb(line, size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &wrong);
	if (json == NULL)
		return json_error_code(&wrong) == json_error_out_of_memory
		               ? clog_error_set(err, -ENOMEM, "no memory")
		               : clog_error_set(err, -EINVAL, "it is no JSON: %s", wrong.text);
	unsigned char *const decoded = malloc(size);
	struct line reading;
	reading.free = decoded;
	reading.err = err;
	const int rc = decoded != NULL ? take(&reading, json, batch) : clog_error_set(err, -ENOMEM, "no memory");
	free(decoded);
	json_decref(json);
	return rc;
}
