#include "cmd/tool/record_json.h"

#include "base/error/error.h"

#include <errno.h>
#include <string.h>

#include <jansson.h>

#define DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

static unsigned digit_of(char letter)
{
	return (unsigned)(strchr(DIGITS, letter) - DIGITS);
}

/* Decodes base64 with its padding, as RFC 4648 has it. */
static int decode(const char *text, unsigned char *data, size_t capacity, uint32_t *record_size, struct clog_error *err)
{
	const size_t size = strlen(text), digits = strspn(text, DIGITS);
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

int record_json_read(const char *line, size_t size, void *data, size_t capacity, uint32_t *record_size,
                     struct clog_error *err)
{
	json_error_t wrong;
	json_t *const json = json_loadb(line, size, JSON_REJECT_DUPLICATES, &wrong);
	if (json == NULL)
		return json_error_code(&wrong) == json_error_out_of_memory
		               ? clog_error_set(err, -ENOMEM, "no memory")
		               : clog_error_set(err, -EINVAL, "it is no JSON: %s", wrong.text);
	const char *const value = json_string_value(json_object_get(json, "value"));
	const int rc = value != NULL ? decode(value, data, capacity, record_size, err)
	                             : clog_error_set(err, -EINVAL, "it has no \"value\" in base64");
	json_decref(json);
	return rc;
}
