#include "cmd/tool/record_json.h"

#include "base/error/error.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include <jansson.h>

#define DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
#define LOWER_CASE "abcdefghijklmnopqrstuvwxyz"
#define WORD_SIZE_MAX 20u

static unsigned digit_of(char letter)
{
	return (unsigned)(strchr(DIGITS, letter) - DIGITS);
}

/* Decodes base64 with its padding, as RFC 4648 has it. */
static int decode(const json_t *value, unsigned char *data, size_t capacity, uint32_t *record_size,
                  struct clog_error *err)
{
	const char *const text = json_string_value(value);
	const size_t size = json_string_length(value), digits = strspn(text, DIGITS);
	const size_t padding = size - digits;
	if (size % 4 != 0 || padding > 2 || strspn(text + digits, "=") != padding)
		return clog_error_set(err, -EINVAL, "its value is not in base64");
	const size_t whole = size / 4 * 3 - padding;
	if (whole > capacity)
		return -ENOBUFS;
	uint32_t bits = 0;
	size_t used = 0;
	for (size_t i = 0; i < digits; i++) {
		bits = bits << 6 | digit_of(text[i]);
		/* Each digit but the first of four completes a byte. */
		if (i % 4 != 0)
			data[used++] = (unsigned char)(bits >> (6 - 2 * (i % 4)));
	}
	*record_size = (uint32_t)whole;
	return 0;
}

/* Whether a line has no offset, but fields that clog does not print. */
static bool is_foreign(const json_t *json)
{
	const size_t known = 1u + (json_object_get(json, "time") != NULL);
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

static int take(const json_t *json, void *data, size_t capacity, uint32_t *record_size, struct clog_error *err)
{
	const json_t *const value = json_object_get(json, "value"), *const text = json_object_get(json, "text");
	if (value == NULL && json_is_string(text) && json_is_integer(json_object_get(json, "offset"))) {
		if (json_string_length(text) > capacity)
			return -ENOBUFS;
		*record_size = (uint32_t)json_string_length(text);
		memcpy(data, json_string_value(text), *record_size);
		return 0;
	}
	if (!json_is_string(value))
		return clog_error_set(err, -EINVAL, "it has no \"value\" in base64");
	const int rc = decode(value, data, capacity, record_size, err);
	if (rc != 0 || !is_foreign(json))
		return rc;
	if (is_word(json_string_value(value), data, *record_size))
		return clog_error_set(err, -EINVAL, "its value \"%s\" looks like a word, not like base64",
		                      json_string_value(value));
	return clog_error_set(err, 0, "only its \"value\" is appended, decoded from base64");
}

int record_json_read(const char *line, size_t size, void *data, size_t capacity, uint32_t *record_size,
                     struct clog_error *err)
{
	json_error_t wrong;
	json_t *const json = json_loadb(line, size, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &wrong);
	if (json == NULL)
		return json_error_code(&wrong) == json_error_out_of_memory
		               ? clog_error_set(err, -ENOMEM, "no memory")
		               : clog_error_set(err, -EINVAL, "it is no JSON: %s", wrong.text);
	const int rc = take(json, data, capacity, record_size, err);
	json_decref(json);
	return rc;
}
