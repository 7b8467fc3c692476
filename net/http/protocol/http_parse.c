#include "net/http/protocol/http_parse.h"

#include "base/error/error.h"
#include "base/parse/parse.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#define NOT_HTTP "malformed HTTP request: expected 'METHOD /path HTTP/1.1', with the method in capitals"
#define CHUNK_DIGITS_MAX 7 /* of a size: 256 MiB, which no body has */

/* How many bytes of a token (RFC 9110, section 5.6.2) a text begins with. strspn would build a table at each call. */
static size_t token_size(const char *text)
{
	const char *at = text;
	while ((*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') ||
	       (*at != '\0' && strchr("!#$%&'*+-.^_`|~0123456789", *at) != NULL))
		at++;
	return (size_t)(at - text);
}

static bool is_capitals(const char *text)
{
	while (*text >= 'A' && *text <= 'Z')
		text++;
	return *text == '\0';
}

ssize_t http_parse_end(const char *data, size_t size, struct clog_error *err)
{
	const size_t seen = size < HTTP_HEADER_SIZE_MAX ? size : HTTP_HEADER_SIZE_MAX;
	if (size > 0 && (data[0] < 'A' || data[0] > 'Z'))
		return clog_error_set(err, -EINVAL, NOT_HTTP);
	for (const char *at = data, *end = data + seen; (at = memchr(at, '\n', (size_t)(end - at))) != NULL; at++) {
		if (at == data || at[-1] != '\r')
			return clog_error_set(err, -EINVAL, "malformed HTTP request: a line does not end with CRLF");
		if (at - data >= 3 && at[-2] == '\n')
			return at + 1 - data;
	}
	return seen < HTTP_HEADER_SIZE_MAX
	               ? 0
	               : clog_error_set(err, -EMSGSIZE, "the request headers are too large (at most %u bytes)",
	                                HTTP_HEADER_SIZE_MAX);
}

/* Ends the text at the next of a byte, and gives what is behind it; NULL when there is none. */
static char *cut(char *text, char at)
{
	char *found = strchr(text, at);
	if (found == NULL)
		return NULL;
	*found = '\0';
	return found + 1;
}

/* Bytes that may be seen. */
static bool is_target(const char *text)
{
	for (; *text != '\0'; text++)
		if (*text <= ' ' || *text > '~' || *text == '#')
			return false;
	return true;
}

/* Takes http://HOST/PATH apart: gives the path, which is there even if it was not; NULL for another target. */
static char *cut_authority(struct http_lines *lines, char *target)
{
	if (target[0] == '/')
		return target;
	if (strncasecmp(target, "http://", 7) != 0 && strncasecmp(target, "https://", 8) != 0)
		return NULL;
	char *const authority = strchr(target, '/') + 2;
	const size_t size = strcspn(authority, "/?");
	char *path = authority + size;
	if (size == 0)
		return NULL;
	/* It moves back over the two slashes: room for what ends it, and for the path's own. */
	char *const moved = memmove(authority - 2, authority, size);
	moved[size] = '\0';
	if (*path != '/')
		*--path = '/';
	lines->authority = moved;
	return path;
}

static int parse_request(struct http_lines *lines, char *line, struct clog_error *err)
{
	char *target = cut(line, ' '), *version = target != NULL ? cut(target, ' ') : NULL;
	lines->method = line;
	if (version == NULL || line[0] == '\0' || !is_capitals(line))
		return clog_error_set(err, -EINVAL, NOT_HTTP);
	lines->old = strcmp(version, "HTTP/1.0") == 0;
	if (!lines->old && strcmp(version, "HTTP/1.1") != 0)
		return clog_error_set(err, -EINVAL, "unsupported HTTP version: expected HTTP/1.1 or HTTP/1.0");
	/* What is asked of the server as a whole is asked of its root. */
	if (strcmp(line, "OPTIONS") == 0 && strcmp(target, "*") == 0)
		target[0] = '/';
	lines->path = is_target(target) ? cut_authority(lines, target) : NULL;
	if (lines->path == NULL)
		return clog_error_set(err, -EINVAL,
		                      "malformed HTTP request: the target is not a valid path; percent-encode spaces, "
		                      "'#' and non-ASCII characters");
	lines->query = cut(lines->path, '?');
	return 0;
}

static bool is_value(const char *text)
{
	for (; *text != '\0'; text++)
		if (((unsigned char)*text < ' ' && *text != '\t') || *text == 0x7f)
			return false;
	return true;
}

static int parse_header(struct http_lines *lines, char *line, struct clog_error *err)
{
	char *value = cut(line, ':');
	const size_t name_size = token_size(line);
	if (line[0] == ' ' || line[0] == '\t')
		return clog_error_set(err, -EINVAL, "multi-line (folded) headers are not supported");
	if (value == NULL || name_size == 0 || line[name_size] != '\0')
		return clog_error_set(err, -EINVAL, "malformed header name");
	if (lines->header_count == HTTP_HEADERS_MAX)
		return clog_error_set(err, -EMSGSIZE, "too many headers (at most %u)", HTTP_HEADERS_MAX);
	value += strspn(value, " \t");
	for (size_t size = strlen(value); size > 0 && (value[size - 1] == ' ' || value[size - 1] == '\t'); size--)
		value[size - 1] = '\0';
	if (!is_value(value))
		return clog_error_set(err, -EINVAL, "invalid character in a request header");
	lines->headers[lines->header_count++] = (struct http_header){line, value, name_size};
	return 0;
}

int http_parse_lines(struct http_lines *lines, char *text, size_t size, struct clog_error *err)
{
	*lines = (struct http_lines){0};
	if (memchr(text, '\0', size) != NULL)
		return clog_error_set(err, -EINVAL, "invalid character in a request header");
	int rc = 0;
	for (char *line = text, *end = text + size - 2; line < end && rc == 0;) {
		char *next = (char *)memchr(line, '\n', (size_t)(end - line)) + 1;
		next[-2] = '\0';
		rc = line == text ? parse_request(lines, line, err) : parse_header(lines, line, err);
		line = next;
	}
	return rc;
}

static bool is_named(const struct http_header *header, const char *name, size_t size)
{
	return header->name_size == size && strcasecmp(header->name, name) == 0;
}

int http_parse_header(const struct http_lines *lines, const char *name, const char **value)
{
	const size_t size = strlen(name);
	int rc = -ENOENT;
	for (size_t i = 0; i < lines->header_count; i++) {
		if (!is_named(&lines->headers[i], name, size))
			continue;
		if (rc == 0)
			return -EINVAL;
		*value = lines->headers[i].value;
		rc = 0;
	}
	return rc;
}

static bool lists(const char *list, const char *word)
{
	const size_t size = strlen(word);
	for (; *list != '\0'; list += strcspn(list, ","), list += *list == ',') {
		list += strspn(list, " \t");
		if (strncasecmp(list, word, size) == 0 && strchr(" \t,", list[size]) != NULL)
			return true;
	}
	return false;
}

bool http_parse_lists(const struct http_lines *lines, const char *name, const char *word)
{
	const size_t size = strlen(name);
	for (size_t i = 0; i < lines->header_count; i++)
		if (is_named(&lines->headers[i], name, size) && lists(lines->headers[i].value, word))
			return true;
	return false;
}

ssize_t http_parse_decode(char *text)
{
	char *const begin = text, *to = text;
	for (; *text != '\0'; text++) {
		if (*text != '%') {
			*to++ = *text;
			continue;
		}
		const int byte = parse_percent_escape(text, strnlen(text, 3));
		if (byte < 0)
			return -EINVAL;
		*to++ = (char)byte;
		text += 2;
	}
	*to = '\0';
	return to - begin;
}

/* ---- Chunks ---- */

static int pass_over(struct http_chunks *chunks, struct clog_error *err)
{
	return ++chunks->extra <= HTTP_CHUNKS_EXTRA_MAX
	               ? 0
	               : clog_error_set(err, -EINVAL, "the chunk extensions are too long (at most %u bytes in total)",
	                                HTTP_CHUNKS_EXTRA_MAX);
}

/* A byte of a chunk's size. Leading zeros do not count. */
static int take_size(struct http_chunks *chunks, char byte, struct clog_error *err)
{
	const int digit = parse_hex_digit(byte);
	if (digit >= 0 && chunks->left >> 4 * (CHUNK_DIGITS_MAX - 1) == 0) {
		chunks->left = chunks->left << 4 | (uint32_t)digit;
		return ++chunks->digits > CHUNK_DIGITS_MAX ? pass_over(chunks, err) : 0;
	}
	if (digit >= 0 || chunks->digits == 0)
		return clog_error_set(err, -EINVAL, "malformed chunked body: a chunk size is invalid or too large");
	if (byte == '\r')
		chunks->state = HTTP_CHUNK_SIZE_LF;
	else if (byte == ';')
		chunks->state = HTTP_CHUNK_EXTENSION;
	else if (byte == ' ' || byte == '\t')
		chunks->state = HTTP_CHUNK_BLANKS;
	else
		return clog_error_set(err, -EINVAL, "malformed chunked body: invalid chunk size");
	return 0;
}

/* A byte behind a chunk's size. What is in an extension is nobody's concern here, but only CR and LF end it: a reader who takes either
 * alone for its end would find other chunks. */
static int take_extension(struct http_chunks *chunks, char byte, struct clog_error *err)
{
	const bool blank = byte == ' ' || byte == '\t';
	if (chunks->state == HTTP_CHUNK_BLANKS && !blank && byte != ';')
		return clog_error_set(err, -EINVAL, "malformed chunked body: invalid chunk size");
	if (byte == '\r') {
		chunks->state = HTTP_CHUNK_SIZE_LF;
		return 0;
	}
	if (!blank && ((unsigned char)byte < ' ' || byte == 0x7f))
		return clog_error_set(err, -EINVAL, "malformed chunked body: invalid character in a chunk extension");
	if (byte == ';')
		chunks->state = HTTP_CHUNK_EXTENSION;
	return pass_over(chunks, err);
}

/* A byte that can be but one. */
static int take_mark(struct http_chunks *chunks, char byte, struct clog_error *err)
{
	const bool carriage = chunks->state == HTTP_CHUNK_CR || chunks->state == HTTP_CHUNK_LAST_CR;
	if (byte != (carriage ? '\r' : '\n'))
		return clog_error_set(err, -EINVAL,
		                      chunks->state == HTTP_CHUNK_LAST_CR
		                              ? "trailers after the last chunk are not supported"
		                              : "malformed chunked body: a chunk does not end with CRLF");
	switch (chunks->state) {
	case HTTP_CHUNK_SIZE_LF:
		chunks->state = chunks->left > 0 ? HTTP_CHUNK_DATA : HTTP_CHUNK_LAST_CR;
		chunks->digits = 0;
		break;
	case HTTP_CHUNK_LF:
		chunks->state = HTTP_CHUNK_SIZE;
		break;
	default:
		chunks->state++;
		break;
	}
	return 0;
}

ssize_t http_chunks_take(struct http_chunks *chunks, const char *data, size_t size, const char **piece,
                         size_t *piece_size, struct clog_error *err)
{
	size_t at = 0;
	*piece_size = 0;
	for (int rc = 0; at < size && chunks->state != HTTP_CHUNKS_DONE; at++) {
		if (chunks->state == HTTP_CHUNK_DATA) {
			*piece = data + at;
			*piece_size = size - at < chunks->left ? size - at : chunks->left;
			chunks->left -= (uint32_t)*piece_size;
			chunks->state = chunks->left > 0 ? HTTP_CHUNK_DATA : HTTP_CHUNK_CR;
			return (ssize_t)(at + *piece_size);
		}
		rc = chunks->state == HTTP_CHUNK_SIZE        ? take_size(chunks, data[at], err)
		     : chunks->state <= HTTP_CHUNK_EXTENSION ? take_extension(chunks, data[at], err)
		                                             : take_mark(chunks, data[at], err);
		if (rc != 0)
			return rc;
	}
	return (ssize_t)at;
}
