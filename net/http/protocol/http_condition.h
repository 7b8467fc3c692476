/* http_condition: dates, and requests that depend on what there is (RFC 9110, sections 5.6.7 and 13). */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_CONDITION_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_CONDITION_H

#include <stdbool.h>
#include <stdint.h>

#define HTTP_DATE_SIZE 30 /* bytes of "Sun, 06 Nov 1994 08:49:37 GMT", the NUL included */

/* Writes a time in seconds since 1970. */
void http_date_write(int64_t time_s, char text[HTTP_DATE_SIZE]);
/* Reads one, also in the two older forms. -EINVAL. */
int http_date_read(const char *text, int64_t *time_s);

/* The headers If-Match and so on, as they were sent; NULL or empty for one that was not. */
struct http_condition {
	const char *match, *none_match;
	const char *modified_since, *unmodified_since;
};
/* What is asked for, as it is now. */
struct http_state {
	bool exists;
	const char *tag;    /* a strong one, in quotes; NULL: none */
	int64_t modified_s; /* 0: not known */
	const char *other_tag; /* of another form of the same; NULL: none */
};

/* What becomes of a request: 0, it is done; 304, the client has it already; 412, the condition does not hold. reads:
 * its method is GET or HEAD. */
int http_condition_judge(const struct http_condition *condition, const struct http_state *state, bool reads);

#endif
