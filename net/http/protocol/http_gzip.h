/* http_gzip: compressed bodies. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H

#include <stddef.h>

struct buffer;
struct clog_error;

/* Decompresses one or more concatenated gzip streams into an empty buffer, and adds a NUL. Stops as soon as the output
 * exceeds size_max. Errors come with a message: -EINVAL (not gzip, damaged or truncated), -EMSGSIZE, -ENOMEM. The
 * caller frees the buffer, even after an error. */
int http_gzip_unpack(const void *data, size_t size, size_t size_max, struct buffer *plain, struct clog_error *err);

#endif
