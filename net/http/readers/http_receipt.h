/* http_receipt: what a consumer gets with its records, and brings back to acknowledge them. It grants no right. */
#ifndef CLOG_NET_HTTP_READERS_HTTP_RECEIPT_H
#define CLOG_NET_HTTP_READERS_HTTP_RECEIPT_H

#include <stdint.h>

#define HTTP_RECEIPT_SIZE 57 /* bytes of its text, the NUL included */

struct http_receipt {
	uint32_t reader;
	uint64_t token, grant; /* as in service_hold; neither is 0 */
	uint64_t offset;       /* behind the last record */
};

void http_receipt_encode(const struct http_receipt *receipt, char text[HTTP_RECEIPT_SIZE]);
/* -EINVAL. */
int http_receipt_decode(struct http_receipt *receipt, const char *text);

#endif
