#include "base/json_out/json_out.h"

#include "base/parse/parse.h"

#include <assert.h>
#include <float.h>
#include <math.h>
#include <stdio.h>

#define REAL_SIZE (DBL_MAX_10_EXP + DBL_DECIMAL_DIG + 4) /* bytes of a printed double, with sign, point and NUL */
#define REPLACEMENT 0xfffdU

/* ---- The text ---- */

static inline bool has_room(struct json_out *json, size_t size)
{
	json->failed = json->failed || buffer_reserve(&json->text, size) != 0;
	return !json->failed;
}

static inline void put(struct json_out *json, const void *data, size_t size)
{
	json->failed = json->failed || buffer_add(&json->text, data, size) != 0;
}

/* Writes the comma and the key that a value needs, and then the value or its beginning. */
static inline void put_value(struct json_out *json, const char *key, const char *value, size_t size)
{
	assert((key != NULL) == (json->depth > 0 && json->closers[json->depth - 1] == '}'));
	const size_t key_size = key != NULL ? strlen(key) : 0;
	if (!has_room(json, sizeof ",\"\":" + key_size + size))
		return;
	char *at = buffer_end(&json->text);
	if (json->needs_comma)
		*at++ = ',';
	if (key != NULL) {
		*at++ = '"';
		at = mempcpy(at, key, key_size);
		*at++ = '"';
		*at++ = ':';
	}
	at = mempcpy(at, value, size);
	json->text.size = (size_t)(at - (char *)json->text.data);
	json->needs_comma = true;
}

struct json_out json_out_begin(void)
{
	struct json_out json = {0};
	json_out_object(&json, NULL);
	return json;
}

char *json_out_finish(struct json_out *json, const char *ending, size_t *size)
{
	while (json->depth > 0)
		json_out_end(json);
	put(json, ending, strlen(ending) + 1);
	if (json->failed)
		buffer_finish(&json->text);
	char *const text = json->text.data;
	*size = text != NULL ? json->text.size - 1 : 0;
	*json = (struct json_out){0};
	return text;
}

void json_out_reserve(struct json_out *json, size_t size)
{
	has_room(json, size);
}

void json_out_raw(struct json_out *json, const char *text)
{
	assert(json->depth == 0);
	put(json, text, strlen(text));
	json->needs_comma = false;
}

/* ---- Objects and arrays ---- */

static void nest(struct json_out *json, const char *key, char opener, char closer)
{
	assert(json->depth < JSON_OUT_DEPTH_MAX);
	put_value(json, key, &opener, 1);
	json->closers[json->depth++] = closer;
	json->needs_comma = false;
}

void json_out_object(struct json_out *json, const char *key)
{
	nest(json, key, '{', '}');
}

void json_out_array(struct json_out *json, const char *key)
{
	nest(json, key, '[', ']');
}

void json_out_end(struct json_out *json)
{
	assert(json->depth > 0);
	put(json, &json->closers[--json->depth], 1);
	json->needs_comma = true;
}

/* ---- Numbers and constants ---- */

void json_out_null(struct json_out *json, const char *key)
{
	put_value(json, key, "null", 4);
}

void json_out_bool(struct json_out *json, const char *key, bool value)
{
	put_value(json, key, value ? "true" : "false", value ? 4 : 5);
}

/* Avoids snprintf, which would cost more than the rest of an append's answer. */
static void put_integer(struct json_out *json, const char *key, bool negative, uint64_t magnitude)
{
	char digits[20];
	size_t first = sizeof digits;
	do
		digits[--first] = (char)('0' + magnitude % 10);
	while ((magnitude /= 10) > 0);
	if (negative)
		digits[--first] = '-';
	put_value(json, key, digits + first, sizeof digits - first);
}

void json_out_number(struct json_out *json, const char *key, uint64_t value)
{
	put_integer(json, key, false, value);
}

void json_out_signed(struct json_out *json, const char *key, int64_t value)
{
	put_integer(json, key, value < 0, value < 0 ? -(uint64_t)value : (uint64_t)value);
}

static void put_real(struct json_out *json, const char *key, double value, int precision, bool fixed)
{
	char text[REAL_SIZE] = "null";
	assert(precision <= DBL_DECIMAL_DIG);
	if (isfinite(value))
		snprintf(text, sizeof text, fixed ? "%.*f" : "%.*g", precision, value);
	put_value(json, key, text, strlen(text));
}

void json_out_decimals(struct json_out *json, const char *key, double value, int decimals)
{
	put_real(json, key, value, decimals, true);
}

void json_out_digits(struct json_out *json, const char *key, double value, int digits)
{
	put_real(json, key, value, digits, false);
}

/* ---- Strings ---- */

static void put_utf16(struct json_out *json, uint32_t unit)
{
	static const char hex[] = "0123456789ABCDEF";
	const char escape[] = {'\\', 'u', hex[unit >> 12], hex[unit >> 8 & 15], hex[unit >> 4 & 15], hex[unit & 15]};
	put(json, escape, sizeof escape);
}

/* Chooses the same escapes as jansson, which writes clog's other JSON. */
static void put_escape(struct json_out *json, uint32_t character)
{
	static const char letters[] = {
		['\b'] = 'b', ['\f'] = 'f', ['\n'] = 'n', ['\r'] = 'r', ['\t'] = 't', ['"'] = '"', ['\\'] = '\\'};
	if (character < sizeof letters && letters[character] != '\0') {
		put(json, (const char[]){'\\', letters[character]}, 2);
	} else if (character <= 0xffff) {
		put_utf16(json, character);
	} else {
		put_utf16(json, 0xd800 | (character - 0x10000) >> 10);
		put_utf16(json, 0xdc00 | (character & 0x3ff));
	}
}

/* Writes the contents of a string and its closing quote. */
static void put_contents(struct json_out *json, const unsigned char *data, size_t size)
{
	size_t copied = 0;
	for (size_t at = 0; at < size;) {
		uint32_t character = data[at];
		if (character >= ' ' && character < 0x80 && character != '"' && character != '\\') {
			at++;
			continue;
		}
		const size_t length = parse_utf8(data + at, size - at, &character);
		if (length > 1 && !json->ascii) {
			at += length;
			continue;
		}
		put(json, data + copied, at - copied);
		put_escape(json, length > 0 ? character : REPLACEMENT);
		at += length > 0 ? length : 1;
		copied = at;
	}
	if (copied < size)
		put(json, data + copied, size - copied);
	put(json, "\"", 1);
}

void json_out_bytes(struct json_out *json, const char *key, const void *data, size_t size)
{
	put_value(json, key, "\"", 1);
	put_contents(json, data, size);
}

void json_out_string(struct json_out *json, const char *key, const char *text)
{
	if (text == NULL)
		json_out_null(json, key);
	else
		json_out_bytes(json, key, text, strlen(text));
}

void json_out_more(struct json_out *json, const char *text)
{
	if (json->failed)
		return;
	json->text.size--;
	assert(*(const char *)buffer_end(&json->text) == '"');
	put_contents(json, (const unsigned char *)text, strlen(text));
}

void json_out_strings(struct json_out *json, const char *key, const char *const *texts, size_t count)
{
	json_out_array(json, key);
	for (size_t i = 0; i < count; i++)
		json_out_string(json, NULL, texts[i]);
	json_out_end(json);
}

void json_out_encoded(struct json_out *json, const char *key, const void *data, size_t size, json_out_encode_cb encode,
                      size_t room)
{
	put_value(json, key, "\"", 1);
	if (has_room(json, room + 1))
		json->text.size += encode(buffer_end(&json->text), data, size);
	put(json, "\"", 1);
}
