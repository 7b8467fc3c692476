#include "net/http/records/http_attributes.h"

#include "base/clock/clock.h"
#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/readers/readers.h"
#include "service/text/attribute_text.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define PREFIX "clog-"
#define NULL_TEXT "%null" /* stands for null; it is invalid as percent-encoding, so it is unambiguous */

/* ---- Requests ---- */

static int parse_time(const char *text, uint64_t *time_ns, struct clog_error *err)
{
	const uint64_t now_ns = clock_ns(CLOCK_REALTIME);
	const int rc = service_parse_when(text, strlen(text), now_ns, time_ns, err);
	return rc == 0 && *time_ns == 0 ? clog_error_set(err, -EINVAL, "the time must be after 1970-01-01T00:00:00Z")
	                                : rc;
}

/* Trims and percent-decodes text into *room, and advances *room. Returns false for an invalid escape. */
static bool unescape(const char *text, const char *end, char **room, struct service_bytes *bytes)
{
	char *const begin = *room;
	while (text < end && isblank((unsigned char)*text))
		text++;
	while (text < end && isblank((unsigned char)end[-1]))
		end--;
	if ((size_t)(end - text) == strlen(NULL_TEXT) && memcmp(text, NULL_TEXT, strlen(NULL_TEXT)) == 0) {
		*bytes = (struct service_bytes){0};
		return true;
	}
	for (; text < end; text += *text == '%' ? 3 : 1) {
		const int byte = *text != '%' ? (unsigned char)*text : parse_percent_escape(text, (size_t)(end - text));
		if (byte < 0)
			return false;
		*(*room)++ = (char)byte;
	}
	*bytes = (struct service_bytes){begin, (uint32_t)(*room - begin)};
	return true;
}

static int take_headers(struct service_attributes *attributes, const char *list, char **room, struct clog_error *err)
{
	for (const char *end; *(list += strspn(list, ", \t")) != '\0'; list = end) {
		struct service_bytes name, value;
		end = strchrnul(list, ',');
		const char *const equals = memchr(list, '=', (size_t)(end - list));
		if (equals == NULL || !unescape(list, equals, room, &name) || name.data == NULL ||
		    !unescape(equals + 1, end, room, &value))
			return clog_error_set(err, -EINVAL,
			                      "invalid Clog-Headers header: expected NAME=VALUE,...; write a comma as "
			                      "%%2C and a percent sign as %%25");
		if (service_attributes_add(attributes, name, value) != 0)
			return clog_error_refuse(err, REFUSAL_HEADERS_TOO_LARGE);
	}
	return 0;
}

static int take_flag(const char *name, const char *text, bool *flag, struct clog_error *err)
{
	return parse_switch(text, strlen(text), flag)
	               ? 0
	               : clog_error_set(err, -EINVAL, "invalid %s header: " PARSE_SWITCH_EXPECTED, name);
}

static int take_one(struct service_attributes *attributes, const struct http_lines *lines,
                    const struct http_header *header, char **room, struct clog_error *err)
{
	const char *const name = header->name + strlen(PREFIX), *text = header->value;
	struct clog_error cause = {0};
	int rc = 0;
	if (strcasecmp(name, "headers") == 0)
		return take_headers(attributes, text, room, err);
	if (strcasecmp(name, "null") == 0)
		rc = take_flag("Clog-Null", text, &attributes->null, err);
	else if (strcasecmp(name, "newline") == 0)
		rc = take_flag("Clog-Newline", text, &attributes->newline, err);
	else if (strcasecmp(name, "key") == 0)
		rc = unescape(text, strchr(text, '\0'), room, &attributes->key)
		             ? 0
		             : clog_error_set(
				       err, -EINVAL,
				       "invalid percent-encoding in the Clog-Key header; write a percent sign as %%25");
	else if (strcasecmp(name, "producer-time") == 0)
		rc = parse_time(text, &attributes->time_ns, &cause) == 0
		             ? 0
		             : clog_error_set(err, -EINVAL, "invalid Clog-Producer-Time header: %s", cause.text);
	else if (strcasecmp(name, "header") == 0 || strncasecmp(name, "header-", strlen("header-")) == 0)
		return clog_error_set(err, -EINVAL,
		                      "Clog-Header and Clog-Header-* are not supported; send a record's headers as "
		                      "'Clog-Headers: NAME=VALUE,...'");
	else if (strcasecmp(name, "omitted") == 0)
		return clog_error_set(err, -EINVAL,
		                      "cannot append an incomplete copy of a record (the request has a Clog-Omitted "
		                      "header); read the original as JSON and append that");
	else
		return 0;
	if (rc == 0 && http_parse_header(lines, header->name, &text) != 0)
		return clog_error_set(err, -EINVAL, "the %s header appears more than once", header->name);
	return rc;
}

int http_attributes_take(const struct http_lines *lines, void **encoded, uint32_t *size, struct clog_error *err)
{
	char bytes[HTTP_HEADER_SIZE_MAX], *room = bytes;
	struct service_attributes attributes;
	int rc = 0;
	*encoded = NULL;
	*size = 0;
	service_attributes_init(&attributes);
	for (size_t i = 0; rc == 0 && i < lines->header_count; i++)
		if (strncasecmp(lines->headers[i].name, PREFIX, strlen(PREFIX)) == 0)
			rc = take_one(&attributes, lines, &lines->headers[i], &room, err);
	if (rc == 0 && attributes.null && attributes.newline)
		rc = clog_error_set(err, -EINVAL, "Clog-Null and Clog-Newline cannot both be true");
	/* This cannot fail: the limit on a request's headers is below the limit on a record's attributes. */
	const int encoded_size = rc == 0 ? service_attributes_size(&attributes) : 0;
	if (encoded_size <= 0)
		return rc;
	*encoded = malloc((size_t)encoded_size);
	if (*encoded == NULL)
		return clog_error_set(err, -ENOMEM, "out of memory");
	service_attributes_encode(&attributes, *encoded);
	*size = (uint32_t)encoded_size;
	return 0;
}

/* ---- Answers ---- */

/* Writes `before` and then the percent-encoded bytes, and advances *at. Returns false if they do not fit. */
static bool put(char **at, const char *end, const char *before, struct service_bytes bytes)
{
	if (end - *at <= (ptrdiff_t)(strlen(before) + strlen(NULL_TEXT)))
		return false;
	*at = stpcpy(stpcpy(*at, before), bytes.data == NULL ? NULL_TEXT : "");
	const int size = service_escape(bytes, *at, (size_t)(end - *at));
	*at += size >= 0 ? size : 0;
	return size >= 0;
}

int http_attributes_print(struct service_bytes encoded, char text[static HTTP_ATTRIBUTES_TEXT_SIZE])
{
	const char *const end = text + HTTP_ATTRIBUTES_SHOWN_MAX;
	struct service_attributes attributes;
	char time[SERVICE_TIME_TEXT_SIZE], *at = text;
	if (service_attributes_decode(&attributes, encoded) != 0)
		return -EBADMSG;
	const bool key_fits = attributes.key.data == NULL || put(&at, end, "Clog-Key: ", attributes.key);
	at = key_fits && at > text ? stpcpy(at, "\r\n") : text;
	char *const list = at;
	bool headers_fit = true;
	for (uint32_t i = 0; headers_fit && i < attributes.header_count; i++)
		headers_fit = put(&at, end, i == 0 ? "Clog-Headers: " : ", ", attributes.headers[i].name) &&
		              put(&at, end, "=", attributes.headers[i].value);
	at = headers_fit && at > list ? stpcpy(at, "\r\n") : list;
	if (!key_fits || !headers_fit)
		at = stpcpy(at, headers_fit ? "Clog-Omitted: key\r\n"
		                : key_fits  ? "Clog-Omitted: headers\r\n"
		                            : "Clog-Omitted: key, headers\r\n");
	if (attributes.time_ns != 0) {
		service_time_print(attributes.time_ns, time);
		at = stpcpy(stpcpy(stpcpy(at, "Clog-Producer-Time: "), time), "\r\n");
	}
	stpcpy(at, attributes.null ? "Clog-Null: true\r\n" : attributes.newline ? "Clog-Newline: true\r\n" : "");
	return 0;
}
