#include "net/http/protocol/http_gzip.h"

#include "base/buffer/buffer.h"
#include "base/error/error.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>

#define ZLIB_CONST
#include <zlib.h>

#define GZIP_WINDOW (16 + MAX_WBITS) /* zlib's way to ask for gzip's framing */
#define STEP_SIZE (64u << 10)        /* bytes that are unpacked at once */

/* Inflates concatenated gzip streams. Returns zlib's last status; Z_OK means that the output exceeded size_max. */
static int inflate_members(z_stream *stream, size_t size_max, struct buffer *plain)
{
	int status = Z_OK;
	while (status == Z_OK && plain->size <= size_max) {
		const size_t left = size_max + 1 - plain->size, step = left < STEP_SIZE ? left : STEP_SIZE;
		if (buffer_reserve(plain, step + 1) != 0)
			return Z_MEM_ERROR;
		stream->next_out = buffer_end(plain);
		stream->avail_out = (uInt)step;
		status = inflate(stream, Z_NO_FLUSH);
		plain->size += step - stream->avail_out;
		if (status == Z_STREAM_END && stream->avail_in > 0)
			status = inflateReset(stream);
	}
	return status;
}

int http_gzip_unpack(const void *data, size_t size, size_t size_max, struct buffer *plain, struct clog_error *err)
{
	assert(size <= UINT_MAX && plain->size == 0);
	z_stream stream = {.next_in = data, .avail_in = (uInt)size};
	if (inflateInit2(&stream, GZIP_WINDOW) != Z_OK)
		return clog_error_set(err, -ENOMEM, "out of memory");
	const int status = inflate_members(&stream, size_max, plain);
	int rc = 0;
	if (status == Z_MEM_ERROR)
		rc = clog_error_set(err, -ENOMEM, "out of memory");
	else if (plain->size > size_max)
		rc = clog_error_set(err, -EMSGSIZE,
		                    "the request body is too large after decompression (at most %zu bytes)", size_max);
	else if (status != Z_STREAM_END)
		rc = clog_error_set(err, -EINVAL, "cannot decompress the request body as gzip: %s",
		                    stream.msg != NULL ? stream.msg : "unexpected end of data");
	else
		*(char *)buffer_end(plain) = '\0';
	inflateEnd(&stream);
	return rc;
}
