#include "net/http/records/http_lines.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/service.h"
#include "service/text/printable.h"

#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <string.h>

#define MARK "\xef\xbb\xbf"

struct output {
	const struct service_attributes *attributes;
	struct service_builder *batch;
	struct clog_error *err;
	bool cuts;
	uint32_t line_count;
};

/* Refuses compressed or UTF-16 data, which would become unreadable records if it were split at newline bytes. */
static int check_text(const char *text, size_t size, struct clog_error *err)
{
	const char *const format = parse_compression(text, size);
	if (format != NULL)
		return clog_error_set(err, -EMEDIUMTYPE,
		                      "the request body looks like %s data, not text; send plain text, or gzipped text "
		                      "with Content-Encoding: gzip",
		                      format);
	if (parse_is_utf16(text, size))
		return clog_error_set(err, -EMEDIUMTYPE, "the request body is UTF-16; send it as UTF-8");
	return 0;
}

/* Adds a line and a newline to the batch. It overwrites line[size] with the newline temporarily, to avoid a copy. */
static int add(struct output *output, char *line, size_t size)
{
	const uint32_t number = ++output->line_count;
	if (number > HTTP_LINES_COUNT_MAX)
		return clog_error_set(output->err, -EMSGSIZE, "too many lines in the request body (at most %u)",
		                      HTTP_LINES_COUNT_MAX);
	if (size >= SERVICE_RECORD_SIZE_MAX && !output->cuts)
		return clog_error_set(output->err, -EMSGSIZE,
		                      "line %" PRIu32
		                      " is too long (at most %u bytes, including the newline); shorten it, or start "
		                      "clogd with '--long-lines split' (compacted logs never split lines)",
		                      number, SERVICE_RECORD_SIZE_MAX);
	const char behind = line[size];
	line[size] = '\n';
	int rc = 0;
	for (size_t at = 0, piece; rc == 0 && at <= size; at += piece) {
		piece = size + 1 - at;
		if (piece > SERVICE_RECORD_SIZE_MAX)
			piece = service_character_border(line + at, SERVICE_RECORD_SIZE_MAX);
		rc = service_builder_add(output->batch, line + at, piece, output->attributes);
	}
	line[size] = behind;
	if (rc == -EMSGSIZE)
		return clog_error_set(
			output->err, rc,
			"the request is too large: its lines, with their keys and headers, exceed %u bytes",
			SERVICE_BATCH_SIZE_MAX);
	return rc == 0 ? 0
	               : clog_error_set(output->err, rc, "%s",
	                                rc == -ENOMEM ? "out of memory" : service_error(rc)->message);
}

int http_lines_split(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                     struct service_builder *batch, struct clog_error *err)
{
	struct output output = {attributes, batch, err, cuts, 0};
	int rc = check_text(text, size, err);
	for (size_t at = 0, length; rc == 0 && at < size; at += length + 1) {
		const char *const newline = memchr(text + at, '\n', size - at);
		length = newline != NULL ? (size_t)(newline - text) - at : size - at;
		rc = add(&output, text + at, length);
	}
	return rc;
}

/* ---- JSON ---- */

static bool is_break(char byte)
{
	return byte == '\n' || byte == '\r';
}

static bool is_blank(char byte)
{
	return byte == ' ' || byte == '\t' || is_break(byte);
}

static char *skip_blanks(char *at, const char *end)
{
	while (at < end && is_blank(*at))
		at++;
	return at;
}

/* Returns the closing quote of the string that begins here, or NULL if its line has none. */
static char *end_of_string(char *at, const char *end)
{
	for (bool escaped = false; ++at < end && !is_break(*at); escaped = !escaped && *at == '\\')
		if (*at == '"' && !escaped)
			return at;
	return NULL;
}

/* Returns the position just after the JSON value at `begin`, or NULL if the value is missing or unfinished. */
static char *end_of_value(char *begin, const char *end)
{
	size_t depth = 0;
	for (char *at = begin; at < end; at++) {
		const bool closes = *at == ']' || *at == '}';
		if (depth == 0 && (closes || *at == ',' || is_blank(*at)))
			return at > begin ? at : NULL;
		if (*at == '"' && (at = end_of_string(at, end)) == NULL)
			return NULL;
		depth += *at == '[' || *at == '{';
		if (closes && --depth == 0)
			return at + 1;
	}
	return NULL;
}

/* Adds a JSON value as one line. Removing its line breaks is safe, because they cannot occur inside strings. */
static int add_value(struct output *output, char *begin, const char *end)
{
	char *to = begin;
	for (char *at = begin; at < end;) {
		if (is_break(*at))
			at = skip_blanks(at, end);
		else
			*to++ = *at++;
	}
	return add(output, begin, (size_t)(to - begin));
}

static int refuse_json(const struct output *output)
{
	return clog_error_set(output->err, -EINVAL,
	                      "invalid JSON in item %" PRIu32
	                      " of the body: expected JSON objects or one JSON array; send other data as text/plain",
	                      output->line_count + 1);
}

/* Adds each element of a JSON array as a line. `at` follows the opening bracket, and `last` is the closing one. */
static int add_elements(struct output *output, char *at, const char *last)
{
	for (at = skip_blanks(at, last); at < last;) {
		char *const end = end_of_value(at, last + 1);
		char *const next = end != NULL ? skip_blanks(end, last) : NULL;
		if (end == NULL || (next < last && *next != ','))
			return refuse_json(output);
		const int rc = add_value(output, at, end);
		if (rc != 0 || next >= last)
			return rc;
		at = skip_blanks(next + 1, last);
	}
	return 0;
}

int http_lines_split_json(char *text, size_t size, bool cuts, const struct service_attributes *attributes,
                          struct service_builder *batch, struct clog_error *err)
{
	struct output output = {attributes, batch, err, cuts, 0};
	const char *const last = text + size;
	const size_t mark = size >= strlen(MARK) && memcmp(text, MARK, strlen(MARK)) == 0 ? strlen(MARK) : 0;
	char *const first = skip_blanks(text + mark, last);
	int rc = check_text(text, size, err);
	for (char *at = first, *end; rc == 0 && at < last; at = skip_blanks(end, last)) {
		end = *at == '{' || *at == '[' ? end_of_value(at, last) : NULL;
		if (end == NULL)
			return refuse_json(&output);
		const bool only_array = at == first && *at == '[' && skip_blanks(end, last) == last;
		rc = only_array ? add_elements(&output, at + 1, end - 1) : add_value(&output, at, end);
	}
	return rc;
}
