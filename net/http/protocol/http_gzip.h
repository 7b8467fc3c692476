/* http_gzip: compressed bodies. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H

#include <stddef.h>

struct buffer;
struct clog_error;

/* Unpacks one or more members of gzip into an empty buffer, and puts a NUL behind the bytes. It stops as soon as there
 * are more than size_max. Errors have a sentence: -EINVAL (not gzip, damaged or cut short), -EMSGSIZE, -ENOMEM. The
 * caller finishes the buffer in any case. */
int http_gzip_unpack(const void *data, size_t size, size_t size_max, struct buffer *plain, struct clog_error *err);

#endif
