/* http_attributes: a record's key, headers, producer's time and flags as headers of HTTP, beside a body that is its
 * value. docs/reference/attributes.md has the syntax. */
#ifndef CLOG_NET_HTTP_RECORDS_HTTP_ATTRIBUTES_H
#define CLOG_NET_HTTP_RECORDS_HTTP_ATTRIBUTES_H

#include "net/http/protocol/http_parse.h"
#include "service/attributes.h"

/* The most bytes of Clog-Key and Clog-Headers in an answer, so that all headers fit a proxy's usual 4 KiB. */
#define HTTP_ATTRIBUTES_SHOWN_MAX 3072u
#define HTTP_ATTRIBUTES_TEXT_SIZE (HTTP_ATTRIBUTES_SHOWN_MAX + 192u)

/* Encodes the attributes that a request's headers give. The caller frees *encoded, which is NULL if there are none.
 * -EINVAL or -E2BIG with a message; -ENOMEM. */
int http_attributes_take(const struct http_lines *lines, void **encoded, uint32_t *size, struct clog_error *err);
/* Formats a record's encoded attributes as HTTP header lines. Returns 0, or -EBADMSG if they are malformed. */
int http_attributes_print(struct service_bytes encoded, char text[static HTTP_ATTRIBUTES_TEXT_SIZE]);

#endif
