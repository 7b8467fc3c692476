#include "net/http/http_saved.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "net/http/http_target.h"
#include "service/text/text.h"

#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#define KEY_SIZE 32                  /* bytes of the longest key that we recognize, including the NUL */
#define EXACT_MAX 9007199254740992.0 /* 2^53: doubles represent all integers up to here exactly */
#define SECOND_NS UINT64_C(1000000000)

/* ---- Bytes ---- */

/* Detects UTF-16. Returns the index of the ASCII byte in each pair (0 or 1), or -1 if the text is not UTF-16. */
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
		return clog_error_set(err, -EINVAL, "the request body looks like UTF-16; send it as UTF-8");
	saved->made = malloc(size / 2);
	if (saved->made == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	saved->text = saved->made;
	saved->size = 0;
	for (size_t i = bytes[0] >= 0xfe ? 2 : 0; i < size; i += 2) {
		if (bytes[i + !letter] != 0 || bytes[i + (size_t)letter] > 0x7f) {
			http_saved_finish(saved);
			return clog_error_set(err, -EINVAL, "the request body is UTF-16; send it as UTF-8");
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

/* Returns a hint at the common mistake behind a JSON syntax error at `position`, or NULL if none is recognized. */
static const char *cause_of(const char *text, size_t size, size_t position)
{
	static const struct {
		const char *begin, *cause;
	} causes[] = {
		{"//", "comments are not allowed"},
		{"/*", "comments are not allowed"},
		{"#", "comments are not allowed"},
		{"'", "strings need double quotes"},
		{"\xe2\x80", "strings need straight double quotes, not curly ones"},
		{"```", "remove the Markdown code fence"},
		{"}", "check for a trailing comma"},
		{"]", "check for a trailing comma"},
	};
	size_t at = position < size ? position : size;
	while (size > 0 && memchr(" \t\r\n", text[size - 1], 4) != NULL)
		size--;
	if (size == 0)
		return "the input is empty";
	at = at < size ? at : size;
	/* The parser reports a position at or just after the offending token, so also try the 3 bytes before. */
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

/* Converts digits in quotes, or a real such as 7.0, to an integer. Returns false for any other value. */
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

static int normalize_key(json_t *object, const char *key, json_t *value, struct clog_error *err)
{
	char small[KEY_SIZE];
	uint64_t number;
	const size_t size = strlen(key);
	if (size >= sizeof small)
		return 0; /* too long to be a known key in any letter case */
	for (size_t i = 0; i <= size; i++)
		small[i] = (char)tolower((unsigned char)key[i]);
	const bool other = strcmp(small, key) != 0;
	if (other && json_object_get(object, small) != NULL)
		return clog_error_set(err, -EINVAL, "duplicate JSON key \"%s\" (keys are case-insensitive)", small);
	const bool counts = is_number(small) && take_number(value, &number);
	if (!other && !counts)
		return 0;
	json_t *const normal = counts ? json_integer((json_int_t)number) : json_incref(value);
	if (other)
		json_object_del(object, key);
	return json_object_set_new(object, small, normal) == 0 ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

int http_saved_normalize(json_t *json, struct clog_error *err)
{
	const char *key;
	json_t *value;
	void *next;
	size_t i;
	int rc = 0;
	json_array_foreach(json, i, value)
		if (rc == 0 && !json_is_string(value))
			rc = http_saved_normalize(value, err);
	json_object_foreach_safe(json, next, key, value) {
		if (rc == 0 && !json_is_string(value))
			rc = http_saved_normalize(value, err);
		if (rc == 0)
			rc = normalize_key(json, key, value, err);
	}
	return rc;
}

int http_saved_refuse(const char *text, size_t size, const json_error_t *error, struct clog_error *err)
{
	if (json_error_code(error) == json_error_out_of_memory)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const char *const cause = cause_of(text, size, (size_t)error->position);
	return clog_error_set(err, -EINVAL, "invalid JSON at byte %d%s%s: %.200s", error->position,
	                      cause != NULL ? ": " : "", cause != NULL ? cause : "", error->text);
}

int http_saved_parse(const char *text, size_t size, size_t flags, json_t **json, struct clog_error *err)
{
	json_error_t error;
	*json = json_loadb(text, size, JSON_REJECT_DUPLICATES | flags, &error);
	if (*json == NULL)
		return http_saved_refuse(text, size, &error, err);
	const int rc = http_saved_normalize(*json, err);
	if (rc != 0) {
		json_decref(*json);
		*json = NULL;
	}
	return rc;
}

/* ---- Sizes, durations, and yes or no ---- */

static int refuse_text(const char *key, const char *reason, struct clog_error *err)
{
	return clog_error_set(err, -EINVAL, "invalid \"%.32s\": %s", key, reason);
}

/* Parses a size if `unit_ns` is 0, and else a duration in units of `unit_ns`. Bare digits are taken as they are. */
static int read_amount(const char *key, const char *text, uint64_t unit_ns, uint64_t *amount, struct clog_error *err)
{
	struct clog_error cause;
	if (http_number(text, amount) == 0)
		return 0;
	if ((unit_ns == 0 ? service_parse_bytes : service_parse_time)(text, strlen(text), amount, &cause) != 0)
		return refuse_text(key, cause.text, err);
	if (unit_ns == 0)
		return *amount <= INT64_MAX ? 0 : refuse_text(key, "the size is too large", err);
	/* Rounding could give 0, which means no limit. */
	if (*amount % unit_ns != 0)
		return refuse_text(key, unit_ns == SECOND_NS ? "expected whole seconds" : "expected whole milliseconds",
		                   err);
	*amount /= unit_ns;
	return 0;
}

static int convert(json_t *object, const char *key, const char *text, struct clog_error *err)
{
	const char *const suffix = strrchr(key, '_');
	const uint64_t unit_ns = strcmp(key, "seconds") == 0                    ? SECOND_NS
	                         : suffix != NULL && strcmp(suffix, "_ms") == 0 ? SECOND_NS / 1000
	                                                                        : 0;
	json_t *value;
	if (strcmp(key, "final") == 0 || strcmp(key, "unlabelled") == 0) {
		bool on;
		if (!parse_switch(text, strlen(text), &on))
			return refuse_text(key, PARSE_SWITCH_EXPECTED, err);
		value = json_boolean(on);
	} else if (unit_ns != 0 || strcmp(key, "bytes") == 0 || strcmp(key, "cap") == 0) {
		uint64_t amount;
		if (read_amount(key, text, unit_ns, &amount, err) != 0)
			return -EINVAL;
		value = json_integer((json_int_t)amount);
	} else {
		return 0;
	}
	return json_object_set_new(object, key, value) == 0 ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

int http_saved_convert(json_t *json, struct clog_error *err)
{
	const char *key;
	json_t *value;
	int rc = 0;
	json_object_foreach(json, key, value) {
		if (rc == 0 && json_is_string(value))
			rc = convert(json, key, json_string_value(value), err);
	}
	return rc;
}
