#include "net/http/protocol/http_gzip.h"

#include "base/buffer/buffer.h"
#include "base/error/error.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <sys/param.h>

#define GZIP_WINDOW (16 + MAX_WBITS) /* zlib's way to ask for gzip's framing */

/* Inflates one piece of concatenated gzip streams, and returns zlib's status. */
static int inflate_piece(z_stream *stream, size_t size_max, struct buffer *plain)
{
	const size_t step = MIN(size_max + 1 - plain->size, HTTP_GZIP_STEP_SIZE);
	const uInt input = stream->avail_in, held = input - MIN(input, HTTP_GZIP_STEP_SIZE);
	if (buffer_reserve(plain, step + 1) != 0)
		return Z_MEM_ERROR;
	stream->next_out = buffer_end(plain);
	stream->avail_out = (uInt)step;
	stream->avail_in -= held;
	int status;
	do {
		status = inflate(stream, Z_NO_FLUSH);
		if (status == Z_STREAM_END && stream->avail_in + held > 0)
			status = inflateReset(stream);
	} while (status == Z_OK && stream->avail_in > 0 && stream->avail_out > 0);
	stream->avail_in += held;
	plain->size += step - stream->avail_out;
	return status;
}

int http_gzip_init(struct http_gzip *gzip, const void *data, size_t size, size_t size_max, struct clog_error *err)
{
	assert(size <= UINT_MAX);
	*gzip = (struct http_gzip){.stream = {.next_in = data, .avail_in = (uInt)size}, .size_max = size_max};
	return inflateInit2(&gzip->stream, GZIP_WINDOW) == Z_OK ? 0 : clog_error_set(err, -ENOMEM, "out of memory");
}

int http_gzip_step(struct http_gzip *gzip, struct buffer *plain, struct clog_error *err)
{
	const int status = inflate_piece(&gzip->stream, gzip->size_max, plain);
	if (status == Z_MEM_ERROR)
		return clog_error_set(err, -ENOMEM, "out of memory");
	if (plain->size > gzip->size_max)
		return clog_error_set(err, -EMSGSIZE,
		                      "the request body is too large after decompression (at most %zu bytes)",
		                      gzip->size_max);
	if (status != Z_OK && status != Z_STREAM_END)
		return clog_error_set(err, -EINVAL, "cannot decompress the request body as gzip: %s",
		                      gzip->stream.msg != NULL ? gzip->stream.msg : "unexpected end of data");
	*(char *)buffer_end(plain) = '\0';
	gzip->done = status == Z_STREAM_END;
	return 0;
}

void http_gzip_finish(struct http_gzip *gzip)
{
	inflateEnd(&gzip->stream);
}

int http_gzip_unpack(const void *data, size_t size, size_t size_max, struct buffer *plain, struct clog_error *err)
{
	struct http_gzip gzip;
	assert(plain->size == 0);
	int rc = http_gzip_init(&gzip, data, size, size_max, err);
	while (rc == 0 && !gzip.done)
		rc = http_gzip_step(&gzip, plain, err);
	http_gzip_finish(&gzip);
	return rc;
}
