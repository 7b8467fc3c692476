/* sending: turns a call's output into DATA frames. If a client accepts large frames, large answers are written directly
 * from the output buffer, which saves two copies. */
#include "net/rpc/private.h"

#include <string.h>
#include <sys/param.h>

#define FRAME_HEAD_SIZE 9U
#define USUAL_FRAME_SIZE (16U << 10)
#define LARGE_FRAME_SIZE (CHANNEL_BUSY_SIZE + CHANNEL_CHUNK_SIZE)
/* The largest payload with which a frame still fits into one TLS record. */
#define DATA_SIZE_MAX (USUAL_FRAME_SIZE - FRAME_HEAD_SIZE)

/* Chooses the size of the next DATA frame. nghttp2 retains a buffer of the largest size ever returned, so return a
 * large one only when there is enough output to justify it. */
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
	/* Leave the last byte to the copying path below, which frees the output and ends the call. */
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
	recycler_free(call->output, &call->rpc->recycler);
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
