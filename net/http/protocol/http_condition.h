/* http_condition: HTTP dates and conditional requests (RFC 9110, sections 5.6.7 and 13). */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_CONDITION_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_CONDITION_H

#include <stdint.h>

#define HTTP_DATE_SIZE 30 /* bytes of "Sun, 06 Nov 1994 08:49:37 GMT", the NUL included */

/* Formats a time, given in seconds since 1970, as an HTTP date. */
void http_date_write(int64_t time_s, char text[HTTP_DATE_SIZE]);
/* Parses an HTTP date, including the two obsolete formats. Returns 0 or -EINVAL. */
int http_date_read(const char *text, int64_t *time_s);

/* The values of If-Match and the other conditional headers. Each is NULL or empty if it was not sent. */
struct http_condition {
	const char *match, *none_match;
	const char *modified_since, *unmodified_since;
};
/* The current state of the requested resource, against which the conditions are checked. */
struct http_state {
	bool exists;
	const char *tag;    /* its strong ETag, including the quotes, or NULL */
	int64_t modified_s; /* the time of its last change; 0 if unknown */
	const char *other_tag; /* the ETag of its other representation (JSON or raw), or NULL */
};

/* Evaluates a request's conditions. Returns 0 to proceed, 304 if the client's copy is current, or 412 if a precondition
 * fails. `reads` is true for GET and HEAD. */
int http_condition_judge(const struct http_condition *condition, const struct http_state *state, bool reads);

#endif
