/* http_gzip: compressed bodies. */
#ifndef CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H
#define CLOG_NET_HTTP_PROTOCOL_HTTP_GZIP_H

#include <stddef.h>

#define ZLIB_CONST
#include <zlib.h>

struct buffer;
struct clog_error;

/* Decompresses one or more concatenated gzip streams into an empty buffer, and adds a NUL. Stops as soon as the output
 * exceeds size_max. Errors come with a message: -EINVAL (not gzip, damaged or truncated), -EMSGSIZE, -ENOMEM. The
 * caller frees the buffer, even after an error. */
int http_gzip_unpack(const void *data, size_t size, size_t size_max, struct buffer *plain, struct clog_error *err);

/* The same in steps, each of which takes and gives at most so many bytes. */
#define HTTP_GZIP_STEP_SIZE (256u << 10)
struct http_gzip {
	bool done;
	/* Private. zlib points to the stream, so it must not move. */
	z_stream stream;
	size_t size_max;
};
int http_gzip_init(struct http_gzip *gzip, const void *data, size_t size, size_t size_max, struct clog_error *err);
/* Call it with the same buffer until it fails or sets `done`. */
int http_gzip_step(struct http_gzip *gzip, struct buffer *plain, struct clog_error *err);
/* Call it after an error too. It is safe on a zeroed struct. */
void http_gzip_finish(struct http_gzip *gzip);

#endif
