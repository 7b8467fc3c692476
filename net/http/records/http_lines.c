#include "net/http/records/http_lines.h"

#include "base/error/error.h"
#include "base/parse/parse.h"
#include "service/service.h"
#include "service/text/printable.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define MARK "\xef\xbb\xbf"

/* What one step works with. */
struct output {
	struct http_splitter *splitter;
	struct service_builder *batch;
	struct clog_error *err;
	const char *pause; /* the step ends here */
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
	const uint32_t number = ++output->splitter->line_count;
	if (number > HTTP_LINES_COUNT_MAX)
		return clog_error_set(output->err, -EMSGSIZE, "too many lines in the request body (at most %u)",
		                      HTTP_LINES_COUNT_MAX);
	if (size >= SERVICE_RECORD_SIZE_MAX && !output->splitter->cuts)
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
		rc = service_builder_add(output->batch, line + at, piece, output->splitter->attributes);
	}
	line[size] = behind;
	if (rc == -EMSGSIZE)
		return clog_error_set(
			output->err, rc,
			"the request is too large: its lines, with their keys and headers, exceed %u bytes",
			SERVICE_BATCH_SIZE_MAX);
	return rc == 0 ? 0
	               : clog_error_set(output->err, rc, "%s",
	                                rc == -ENOMEM ? "out of memory" : refusal_of(rc)->sentence);
}

static void move(struct http_splitter *splitter, char *to)
{
	splitter->at = splitter->scan = to;
}

static int take_line(struct output *output)
{
	struct http_splitter *const splitter = output->splitter;
	char *const line = splitter->at, *const newline = memchr(line, '\n', (size_t)(splitter->last - line));
	move(splitter, newline != NULL ? newline + 1 : splitter->last);
	return add(output, line, (size_t)((newline != NULL ? newline : splitter->last) - line));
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

enum search { FOUND, PAUSED, MALFORMED };

/* Moves splitter->scan to just after the JSON value at splitter->at. MALFORMED: it is missing or unfinished. */
static enum search find_end(struct http_splitter *splitter, const char *end, const char *pause)
{
	size_t depth = splitter->depth;
	char *at = splitter->scan;
	bool found = false;
	for (; !found && at < end && at < pause; at++) {
		const bool closes = *at == ']' || *at == '}';
		if (depth == 0 && (closes || *at == ',' || is_blank(*at))) {
			splitter->scan = at;
			splitter->depth = 0;
			return at > splitter->at ? FOUND : MALFORMED;
		}
		if (*at == '"' && (at = end_of_string(at, end)) == NULL)
			return MALFORMED;
		depth += *at == '[' || *at == '{';
		found = closes && --depth == 0;
	}
	splitter->scan = at;
	splitter->depth = depth;
	return found ? FOUND : at < end ? PAUSED : MALFORMED;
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
	memset(to, ' ', (size_t)(end - to)); /* so that the text can be split again */
	return add(output, begin, (size_t)(to - begin));
}

static int refuse_json(const struct output *output)
{
	return clog_error_set(output->err, -EINVAL,
	                      "invalid JSON in item %" PRIu32
	                      " of the body: expected JSON objects or one JSON array; send other data as text/plain",
	                      output->splitter->line_count + 1);
}

static int take_element(struct output *output)
{
	struct http_splitter *const splitter = output->splitter;
	const enum search search = find_end(splitter, splitter->last + 1, output->pause);
	if (search != FOUND)
		return search == PAUSED ? 0 : refuse_json(output);
	char *const begin = splitter->at, *const end = splitter->scan, *const next = skip_blanks(end, splitter->last);
	if (next < splitter->last && *next != ',')
		return refuse_json(output);
	move(splitter, next < splitter->last ? skip_blanks(next + 1, splitter->last) : next);
	return add_value(output, begin, end);
}

static int take_value(struct output *output)
{
	struct http_splitter *const splitter = output->splitter;
	char *const begin = splitter->at;
	const enum search search = *begin == '{' || *begin == '[' ? find_end(splitter, splitter->last, output->pause)
	                                                          : MALFORMED;
	if (search != FOUND)
		return search == PAUSED ? 0 : refuse_json(output);
	char *const end = splitter->scan;
	move(splitter, skip_blanks(end, splitter->last));
	if (splitter->line_count > 0 || *begin != '[' || splitter->at < splitter->last)
		return add_value(output, begin, end);
	splitter->form = HTTP_LINES_ELEMENTS;
	splitter->last = end - 1;
	move(splitter, skip_blanks(begin + 1, splitter->last));
	output->pause = splitter->at + MIN(splitter->step_size, (size_t)(end - splitter->at));
	return 0;
}

/* ---- Steps ---- */

int http_lines_start(struct http_splitter *splitter, char *text, size_t size, struct clog_error *err)
{
	const size_t mark = size >= strlen(MARK) && memcmp(text, MARK, strlen(MARK)) == 0 ? strlen(MARK) : 0;
	splitter->step_size = HTTP_LINES_STEP_SIZE;
	splitter->last = text + size;
	move(splitter, splitter->form == HTTP_LINES_TEXT ? text : skip_blanks(text + mark, splitter->last));
	return check_text(text, size, err);
}

int http_lines_step(struct http_splitter *splitter, struct service_builder *batch, struct clog_error *err)
{
	static int (*const takes[])(struct output * output) = {
		[HTTP_LINES_TEXT] = take_line, [HTTP_LINES_JSON] = take_value, [HTTP_LINES_ELEMENTS] = take_element};
	const size_t left = (size_t)(splitter->last + 1 - splitter->scan);
	const uint32_t pause_count = splitter->line_count + HTTP_LINES_STEP_COUNT;
	struct output output = {splitter, batch, err, splitter->scan + MIN(splitter->step_size, left)};
	int rc = 0;
	while (rc == 0 && splitter->at < splitter->last && splitter->scan < output.pause &&
	       splitter->line_count < pause_count)
		rc = takes[splitter->form](&output);
	splitter->done = splitter->at >= splitter->last;
	return rc;
}
