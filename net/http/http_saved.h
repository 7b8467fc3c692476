/* http_saved: JSON as people type it and Windows saves it. What can only mean one thing is taken; of the rest the cause
 * is told. */
#ifndef CLOG_NET_HTTP_HTTP_SAVED_H
#define CLOG_NET_HTTP_HTTP_SAVED_H

#include <stddef.h>

struct clog_error;
struct json_t;

/* A text without its byte-order mark, in UTF-8. */
struct http_saved {
	const char *text;
	size_t size;
	char *made; /* what was made for it; freed by http_saved_finish */
};
/* Takes a text, which is borrowed; UTF-16 as well, with a mark or without, as far as it is ASCII: nothing else has a
 * meaning in the bodies here. -EINVAL, -ENOMEM, each with a sentence. */
int http_saved_take(struct http_saved *saved, const char *text, size_t size, struct clog_error *err);
void http_saved_finish(struct http_saved *saved);

/* Parses a document with jansson's flags, as the caller's. Letter case of keys does not count, and an offset, bytes and
 * seconds may be texts of digits, or end with .0. -EINVAL, -ENOMEM, each with a sentence. */
int http_saved_parse(const char *text, size_t size, size_t flags, struct json_t **json, struct clog_error *err);
/* In the top level of a parsed request, replaces the strings that stand for sizes, durations and yes or no with the
 * numbers and booleans that they mean: "bytes":"50MiB", "seconds":"7d", "pause_ms":"30s", "final":"yes". -EINVAL,
 * -ENOMEM, each with a sentence. */
int http_saved_convert(struct json_t *json, struct clog_error *err);

#endif
