/* http_receipt: the token that a consumer gets with records, and returns to acknowledge them. It grants no right. */
#ifndef CLOG_NET_HTTP_READERS_HTTP_RECEIPT_H
#define CLOG_NET_HTTP_READERS_HTTP_RECEIPT_H

#include <stdint.h>

#define HTTP_RECEIPT_SIZE 57 /* bytes of its text, the NUL included */

struct http_receipt {
	uint32_t reader;
	uint64_t token, grant; /* identify the consumer and its lease, as in service_hold; never 0 */
	uint64_t offset;       /* the offset after the last record delivered */
};

void http_receipt_encode(const struct http_receipt *receipt, char text[HTTP_RECEIPT_SIZE]);
/* Parses a receipt's text. Returns 0, or -EINVAL if it is malformed. */
int http_receipt_decode(struct http_receipt *receipt, const char *text);

#endif
