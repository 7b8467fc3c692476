/* sending: how a call's output becomes DATA frames. A client that accepts large frames gets large answers straight from
 * there, which spares two copies. */
#include "net/rpc/private.h"

#include <string.h>
#include <sys/param.h>

#define FRAME_HEAD_SIZE 9U
#define USUAL_FRAME_SIZE (16U << 10)
#define LARGE_FRAME_SIZE (CHANNEL_BUSY_SIZE + CHANNEL_CHUNK_SIZE)
/* Bytes with which a frame fills one record of TLS, and needs no second one. */
#define DATA_SIZE_MAX (USUAL_FRAME_SIZE - FRAME_HEAD_SIZE)

/* nghttp2 keeps a buffer of the largest size that it was told, so that is told only when it pays. */
ssize_t call_frame_size(nghttp2_session *session, uint8_t type, int32_t stream, int32_t session_window,
                        int32_t stream_window, uint32_t size_max, void *arg)
{
	const struct connection *connection = arg;
	if (size_max == USUAL_FRAME_SIZE || connection->throttled || connection->output_size < LARGE_FRAME_SIZE / 2)
		return USUAL_FRAME_SIZE;
	return LARGE_FRAME_SIZE;
}

ssize_t call_send(nghttp2_session *session, int32_t stream, uint8_t *data, size_t capacity, uint32_t *flags,
                  nghttp2_data_source *source, void *arg)
{
	struct call *call = source->ptr;
	size_t size = call->output_end - call->output_begin;
	if (size == 0 && !call->done) {
		call->deferred = true;
		return NGHTTP2_ERR_DEFERRED;
	}
	/* The last byte takes the usual way, which frees the output and ends the call. */
	if (capacity > USUAL_FRAME_SIZE && size > USUAL_FRAME_SIZE) {
		*flags |= NGHTTP2_DATA_FLAG_NO_COPY;
		return (ssize_t)MIN(size - 1, capacity);
	}
	size = MIN(size, MIN(capacity, DATA_SIZE_MAX));
	if (size > 0)
		memcpy(data, call->output + call->output_begin, size);
	call->output_begin += size;
	call->connection->output_size -= size;
	if (call->output_begin < call->output_end)
		return (ssize_t)size;
	call->output_begin = call->output_end = 0;
	pool_free(call->output, &call->rpc->pool);
	call->connection->output_capacity -= call->output_capacity;
	call->output = NULL;
	call->output_capacity = 0;
	if (call->done) {
		*flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
		call_submit_status(call);
	}
	return (ssize_t)size;
}

int call_send_large(nghttp2_session *session, nghttp2_frame *frame, const uint8_t *head, size_t size,
                    nghttp2_data_source *source, void *arg)
{
	struct call *call = source->ptr;
	struct connection *connection = arg;
	channel_write(connection->channel, head, FRAME_HEAD_SIZE);
	channel_write(connection->channel, call->output + call->output_begin, size);
	call->output_begin += size;
	connection->output_size -= size;
	return channel_busy(connection->channel) ? NGHTTP2_ERR_PAUSE : 0;
}
