#include "net/kafka/records/codec.h"

#include "net/kafka/schema.h"

#define ZLIB_CONST
#include <errno.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define GZIP_WINDOW (16 + MAX_WBITS) /* zlib's way to ask for gzip's framing */
#define XERIAL_MAGIC "\x82SNAPPY"    /* the magic includes the final NUL */
#define XERIAL_HEAD_SIZE 16u

static int gunzip(struct service_bytes input, void *to, size_t *size)
{
	z_stream stream = {.next_in = input.data, .avail_in = input.size, .next_out = to, .avail_out = (uInt)*size};
	if (inflateInit2(&stream, GZIP_WINDOW) != Z_OK)
		return -ENOMEM;
	int rc = inflate(&stream, Z_FINISH);
	while (rc == Z_STREAM_END && stream.avail_in > 0 && inflateReset(&stream) == Z_OK)
		rc = inflate(&stream, Z_FINISH);
	inflateEnd(&stream);
	*size -= stream.avail_out;
	return rc == Z_STREAM_END ? 0 : rc == Z_MEM_ERROR ? -ENOMEM : stream.avail_out == 0 ? -EMSGSIZE : -EBADMSG;
}

static int unsnap_block(const void *data, size_t data_size, char *to, size_t *size)
{
	const snappy_status status = snappy_uncompress(data, data_size, to, size);
	return status == SNAPPY_OK ? 0 : status == SNAPPY_BUFFER_TOO_SMALL ? -EMSGSIZE : -EBADMSG;
}

/* Java's Snappy library writes a header, then blocks with their sizes. Other clients write one bare block. */
static int unsnap(struct service_bytes input, char *to, size_t *size)
{
	const unsigned char *const data = input.data;
	size_t filled = 0;
	if (input.size < XERIAL_HEAD_SIZE || memcmp(data, XERIAL_MAGIC, sizeof XERIAL_MAGIC) != 0)
		return unsnap_block(data, input.size, to, size);
	for (size_t at = XERIAL_HEAD_SIZE; at < input.size;) {
		const int64_t block = input.size - at >= 4 ? schema_load(data + at, 4) : -1;
		size_t room = *size - filled;
		if (block < 0 || (size_t)block > input.size - at - 4)
			return -EBADMSG;
		const int rc = unsnap_block(data + at + 4, (size_t)block, to + filled, &room);
		if (rc != 0)
			return rc;
		at += 4 + (size_t)block;
		filled += room;
	}
	*size = filled;
	return 0;
}

static int unlz4(struct service_bytes input, char *to, size_t *size)
{
	const LZ4F_decompressOptions_t options = {.stableDst = 1};
	LZ4F_dctx *context;
	size_t at = 0, filled = 0, wanted = 1, taken = 1, given = 0;
	if (LZ4F_isError(LZ4F_createDecompressionContext(&context, LZ4F_VERSION)))
		return -ENOMEM;
	while (at < input.size && taken + given > 0 && !LZ4F_isError(wanted)) {
		taken = input.size - at;
		given = *size - filled;
		wanted = LZ4F_decompress(context, to + filled, &given, (const char *)input.data + at, &taken, &options);
		at += taken;
		filled += given;
	}
	LZ4F_freeDecompressionContext(context);
	const int rc = wanted == 0 && at == input.size ? 0 : filled == *size ? -EMSGSIZE : -EBADMSG;
	*size = filled;
	return rc;
}

/* Decompresses in one call, so that zstd never allocates the window that a frame asks for. */
static int unzstd(struct service_bytes input, void *to, size_t *size)
{
	const size_t filled = ZSTD_decompress(to, *size, input.data, input.size);
	const ZSTD_ErrorCode code = ZSTD_getErrorCode(filled);
	if (code != ZSTD_error_no_error)
		return code == ZSTD_error_dstSize_tooSmall    ? -EMSGSIZE
		       : code == ZSTD_error_memory_allocation ? -ENOMEM
		                                              : -EBADMSG;
	*size = filled;
	return 0;
}

int codec_decompress(unsigned codec, struct service_bytes input, void *to, size_t *size)
{
	switch (codec) {
	case CODEC_GZIP:
		return gunzip(input, to, size);
	case CODEC_SNAPPY:
		return unsnap(input, to, size);
	case CODEC_LZ4:
		return unlz4(input, to, size);
	case CODEC_ZSTD:
		return unzstd(input, to, size);
	default:
		return -EOPNOTSUPP;
	}
}
