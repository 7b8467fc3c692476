#include "net/http/http_saved.h"

#include "base/error/error.h"
#include "net/http/http_target.h"

#include <ctype.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#define KEY_SIZE 32                  /* bytes of a key that may be known here, its NUL included */
#define EXACT_MAX 9007199254740992.0 /* up to which each whole number has a double */

/* ---- Bytes ---- */

/* Which byte of each two of UTF-16 is the letter's: 0 or 1; -1 when it is none. */
static int letter_of(const unsigned char *text, size_t size)
{
	if (size < 2)
		return -1;
	if ((text[0] == 0xff && text[1] == 0xfe) || (text[0] != 0 && text[1] == 0))
		return 0;
	return (text[0] == 0xfe && text[1] == 0xff) || (text[0] == 0 && text[1] != 0) ? 1 : -1;
}

int http_saved_take(struct http_saved *saved, const char *text, size_t size, struct clog_error *err)
{
	const unsigned char *const bytes = (const unsigned char *)text;
	const int letter = letter_of(bytes, size);
	const size_t mark = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;
	*saved = (struct http_saved){.text = text + mark, .size = size - mark};
	if (letter < 0)
		return 0;
	if (size % 2 != 0)
		return clog_error_set(err, -EINVAL, "this is UTF-16, and its last letter is cut: send UTF-8");
	saved->made = malloc(size / 2);
	if (saved->made == NULL)
		return clog_error_set(err, -ENOMEM, "no memory");
	saved->text = saved->made;
	saved->size = 0;
	for (size_t i = bytes[0] >= 0xfe ? 2 : 0; i < size; i += 2) {
		if (bytes[i + !letter] != 0 || bytes[i + (size_t)letter] > 0x7f) {
			http_saved_finish(saved);
			return clog_error_set(err, -EINVAL,
			                      "this is UTF-16 with other letters than ASCII's: send UTF-8");
		}
		saved->made[saved->size++] = (char)bytes[i + (size_t)letter];
	}
	return 0;
}

void http_saved_finish(struct http_saved *saved)
{
	free(saved->made);
	*saved = (struct http_saved){0};
}

/* ---- Causes ---- */

/* What people write that JSON does not have, where the parser has stopped: behind the byte that it could not take. */
static const char *cause_of(const char *text, size_t size, size_t position)
{
	static const struct {
		const char *begin, *cause;
	} causes[] = {
		{"//", "JSON has no comments"},
		{"/*", "JSON has no comments"},
		{"#", "JSON has no comments"},
		{"'", "texts are in double quotes"},
		{"\xe2\x80", "texts are in straight double quotes"},
		{"```", "it is in a fence of Markdown"},
		{"}", "there may be a comma too many before it"},
		{"]", "there may be a comma too many before it"},
	};
	size_t at = position < size ? position : size;
	while (size > 0 && memchr(" \t\r\n", text[size - 1], 4) != NULL)
		size--;
	if (size == 0)
		return "it is empty";
	at = at < size ? at : size;
	/* The position is that of the last byte of what was read, or behind it. */
	for (unsigned back = 0; back < 4; back++, at--) {
		for (size_t i = 0; i < sizeof causes / sizeof causes[0]; i++)
			if (strlen(causes[i].begin) <= size - at &&
			    memcmp(text + at, causes[i].begin, strlen(causes[i].begin)) == 0)
				return causes[i].cause;
		if (at == 0)
			break;
	}
	return NULL;
}

/* ---- Keys and numbers ---- */

static bool is_number(const char *key)
{
	return strcmp(key, "offset") == 0 || strcmp(key, "bytes") == 0 || strcmp(key, "seconds") == 0;
}

/* Takes what stands for a whole number: digits in quotes, or 7.0. */
static bool take_number(const json_t *value, uint64_t *number)
{
	const double real = json_real_value(value); /* 0 for another type */
	if (json_is_string(value))
		return http_number(json_string_value(value), number) == 0;
	if (!json_is_real(value) || real < 0 || real > EXACT_MAX || real != (double)(uint64_t)real)
		return false;
	*number = (uint64_t)real;
	return true;
}

static int settle_key(json_t *object, const char *key, json_t *value, struct clog_error *err)
{
	char small[KEY_SIZE];
	uint64_t number;
	const size_t size = strlen(key);
	if (size >= sizeof small)
		return 0; /* it is not known, however it is written */
	for (size_t i = 0; i <= size; i++)
		small[i] = (char)tolower((unsigned char)key[i]);
	const bool other = strcmp(small, key) != 0;
	if (other && json_object_get(object, small) != NULL)
		return clog_error_set(err, -EINVAL, "the key \"%s\" is there twice, in other letters", small);
	const bool counts = is_number(small) && take_number(value, &number);
	if (!other && !counts)
		return 0;
	json_t *const settled = counts ? json_integer((json_int_t)number) : json_incref(value);
	if (other)
		json_object_del(object, key);
	return json_object_set_new(object, small, settled) == 0 ? 0 : clog_error_set(err, -ENOMEM, "no memory");
}

/* Nesting is bounded before. */
static int settle(json_t *json, struct clog_error *err)
{
	const char *key;
	json_t *value;
	void *next;
	size_t i;
	int rc = 0;
	json_array_foreach(json, i, value) if (rc == 0 && !json_is_string(value)) rc = settle(value, err);
	json_object_foreach_safe(json, next, key, value)
	{
		if (rc == 0 && !json_is_string(value))
			rc = settle(value, err);
		if (rc == 0)
			rc = settle_key(json, key, value, err);
	}
	return rc;
}

int http_saved_parse(const char *text, size_t size, size_t flags, json_t **json, struct clog_error *err)
{
	json_error_t error;
	*json = json_loadb(text, size, JSON_REJECT_DUPLICATES | flags, &error);
	if (*json == NULL && json_error_code(&error) == json_error_out_of_memory)
		return clog_error_set(err, -ENOMEM, "no memory");
	if (*json == NULL) {
		const char *const cause = cause_of(text, size, (size_t)error.position);
		return clog_error_set(err, -EINVAL, "this is not JSON, at byte %d%s%s: %.200s", error.position,
		                      cause != NULL ? ": " : "", cause != NULL ? cause : "", error.text);
	}
	const int rc = settle(*json, err);
	if (rc != 0) {
		json_decref(*json);
		*json = NULL;
	}
	return rc;
}
