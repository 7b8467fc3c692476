/* http_saved: lenient parsing of JSON as people type it and as Windows saves it. It accepts any unambiguous variant,
 * and explains what is wrong with the rest. */
#ifndef CLOG_NET_HTTP_HTTP_SAVED_H
#define CLOG_NET_HTTP_HTTP_SAVED_H

#include <stddef.h>

struct clog_error;
struct json_error_t;
struct json_t;

/* A text without its byte-order mark, in UTF-8. */
struct http_saved {
	const char *text;
	size_t size;
	char *made; /* the copy converted from UTF-16, or NULL; freed by http_saved_finish */
};
/* Borrows a text and strips its byte order mark. Converts UTF-16, with or without a mark, if it holds only ASCII, which
 * is all that these request bodies need. Returns 0, or -EINVAL or -ENOMEM with a message. */
int http_saved_take(struct http_saved *saved, const char *text, size_t size, struct clog_error *err);
void http_saved_finish(struct http_saved *saved);

/* Parses JSON with the given jansson flags; the caller frees *json. Keys are case-insensitive, and "offset", "bytes"
 * and "seconds" may be quoted digits or end in .0. Returns 0, or -EINVAL or -ENOMEM with a message. */
int http_saved_parse(const char *text, size_t size, size_t flags, struct json_t **json, struct clog_error *err);
/* Its parts. The first explains jansson's error in a text. The second recursively lower-cases keys and converts loosely
 * written integers, so the nesting must be bounded. */
int http_saved_refuse(const char *text, size_t size, const struct json_error_t *error, struct clog_error *err);
int http_saved_normalize(struct json_t *json, struct clog_error *err);
/* In the top level of a parsed request, replaces the strings that stand for sizes, durations and yes or no with the
 * numbers and booleans that they mean: "bytes":"50MiB", "seconds":"7d", "pause_ms":"30s", "final":"yes". -EINVAL,
 * -ENOMEM, each with a message. */
int http_saved_convert(struct json_t *json, struct clog_error *err);

#endif
