/* sending: passes written bytes through TLS and into the kernel. */
#include "base/channel/private.h"

#include "base/error/error.h"
#include "base/tls/tls.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

static size_t pending(const struct channel *channel, const void **data)
{
	if (channel->stream != NULL)
		return tls_stream_pending(channel->stream, data);
	*data = channel->waiting.data == NULL ? NULL : channel->waiting.data + channel->waiting.begin;
	return channel->waiting.end - channel->waiting.begin;
}

static void sent(struct channel *channel, size_t size)
{
	channel->sent += size;
	if (channel->stream != NULL) {
		tls_stream_sent(channel->stream, size);
		return;
	}
	channel->waiting.begin += size;
	if (framing_empty(&channel->waiting))
		framing_finish(&channel->waiting);
}

static void seal(struct channel *channel, const void *data, size_t size)
{
	struct clog_error err = {0};
	const int rc = tls_stream_write(channel->stream, data, size, &err);
	if (rc < 0)
		channel_fail(channel, rc, err.text);
}

/* Encrypts the small writes of a loop turn together, because each TLS record has a high fixed cost. */
void channel_seal(struct channel *channel)
{
	if (channel->stream == NULL || channel->waiting.data == NULL)
		return;
	seal(channel, channel->waiting.data, channel->waiting.end);
	framing_finish(&channel->waiting);
}

static void on_written(uv_write_t *write, int status)
{
	struct channel *channel = write->data;
	channel->writing = false;
	free(channel->chunk);
	channel->chunk = NULL;
	channel->chunk_size = 0;
	if (channel->state == STATE_DESTROYED)
		return;
	if (status < 0)
		channel_fail(channel, status, uv_strerror(status));
	if (channel->channels->paced)
		channel_touch(channel);
	else
		channel_flush(channel);
}

/* Copies the next pending bytes into a chunk for uv_write, which sends it once the socket has room. */
static int write_chunk(struct channel *channel)
{
	const void *data;
	size_t size = pending(channel, &data);
	size = size < CHANNEL_CHUNK_SIZE ? size : CHANNEL_CHUNK_SIZE;
	channel->chunk = malloc(size);
	if (channel->chunk == NULL)
		return -ENOMEM;
	channel->chunk_size = size;
	memcpy(channel->chunk, data, channel->chunk_size);
	sent(channel, channel->chunk_size);
	uv_buf_t buffer = uv_buf_init((char *)channel->chunk, (unsigned)channel->chunk_size);
	channel->write.data = channel;
	int rc = uv_write(&channel->write, (uv_stream_t *)&channel->tcp, &buffer, 1, on_written);
	channel->writing = rc == 0;
	return rc;
}

static void tell_shut(struct channel *channel)
{
	if (!channel->shut || channel->told)
		return;
	channel->told = true;
	(void)shutdown(channel_socket(channel), SHUT_WR); /* the peer may have disconnected */
}

int channel_give(struct channel *channel)
{
	while (!channel->writing) {
		const void *data;
		size_t size = pending(channel, &data);
		if (size == 0) {
			tell_shut(channel);
			return 0;
		}
		uv_buf_t buffer = uv_buf_init((char *)data, size > INT32_MAX ? INT32_MAX : (unsigned)size);
		int rc = uv_try_write((uv_stream_t *)&channel->tcp, &buffer, 1);
		if (rc == UV_EAGAIN || (rc >= 0 && (size_t)rc < size)) {
			sent(channel, rc > 0 ? (size_t)rc : 0);
			rc = write_chunk(channel);
		} else if (rc > 0) {
			sent(channel, (size_t)rc);
		}
		if (rc < 0)
			return rc;
	}
	return 0;
}

static void write_slice(struct channel *channel, const void *data, size_t size)
{
	if (channel->waiting.end + size > RECORD_SIZE)
		channel_seal(channel);
	if (channel->stream != NULL && channel->waiting.end == 0 && size >= RECORD_SIZE / 2)
		seal(channel, data, size);
	else if (framing_add(&channel->waiting, data, size) != 0)
		channel_fail(channel, -ENOMEM, "out of memory");
}

/* Sends a large backlog before the loop's flush, so that the peer can work on it while we produce more, and the kernel
 * copies it while it is in the CPU cache. */
static void give_early(struct channel *channel)
{
	const size_t backlog = channel_backlog(channel);
	if (backlog < SLICE_SIZE || channel->state != STATE_OPEN)
		return;
	const int rc = channel_give(channel);
	if (rc < 0)
		channel_fail(channel, rc, uv_strerror(rc));
	channel->early_size += backlog - channel_backlog(channel);
}

/* Without TLS, writes a large piece straight from the caller's buffer. Returns how many bytes the kernel took. After an
 * error the caller queues the rest, and the next flush reports that error. */
static size_t give_directly(struct channel *channel, const void *data, size_t size)
{
	if (channel->stream != NULL || size < SLICE_SIZE || channel->writing || channel->state != STATE_OPEN ||
	    channel->shut)
		return 0;
	const void *before;
	const size_t waiting = pending(channel, &before);
	const uv_buf_t buffers[] = {uv_buf_init((char *)before, (unsigned)waiting),
	                            uv_buf_init((char *)data, (unsigned)MIN(size, INT32_MAX / 2))};
	const int rc = waiting < SLICE_SIZE ? uv_try_write((uv_stream_t *)&channel->tcp, buffers, 2) : 0;
	const size_t given = rc > 0 ? (size_t)rc : 0, early = MIN(given, waiting);
	sent(channel, early);
	channel->sent += given - early;
	channel->early_size += given;
	channel_touch(channel);
	return given - early;
}

void channel_write(struct channel *channel, const void *data, size_t size)
{
	size_t at = give_directly(channel, data, size);
	for (; at < size && channel->state == STATE_OPEN && !channel->shut; at += SLICE_SIZE) {
		write_slice(channel, (const char *)data + at, MIN(size - at, SLICE_SIZE));
		give_early(channel);
		channel_touch(channel);
	}
}

void channel_shut(struct channel *channel)
{
	if (channel->state != STATE_OPEN || channel->shut)
		return;
	channel->shut = true;
	channel_seal(channel);
	if (channel->stream != NULL)
		tls_stream_close(channel->stream);
	channel_touch(channel);
}

size_t channel_backlog(const struct channel *channel)
{
	const void *data;
	return pending(channel, &data) + channel->chunk_size + (channel->stream != NULL ? channel->waiting.end : 0);
}

size_t channel_memory(const struct channel *channel, size_t more)
{
	const size_t size = channel->waiting.capacity +
	                    (channel->stream != NULL ? tls_stream_memory(channel->stream) : 0) + channel->chunk_size;
	const size_t most = MIN(channel_backlog(channel) + more, CHANNEL_BUSY_SIZE + CHANNEL_CHUNK_SIZE);
	return more > 0 ? MAX(size, 2 * most) : size; /* buffers grow by doubling */
}

uint64_t channel_sent(const struct channel *channel)
{
	return channel->sent;
}

void channel_throttle(struct channel *channel, bool throttled)
{
	channel->throttled = throttled;
}

size_t channel_busy_size(const struct channel *channel)
{
	return channel->throttled ? CHANNEL_THROTTLED_SIZE : CHANNEL_BUSY_SIZE;
}

/* Bytes sent since the last flush count too; otherwise a fast reader could keep the loop writing for ever. */
bool channel_busy(struct channel *channel)
{
	if (channel->state >= STATE_FAILED)
		return true;
	if (!channel->busy && channel_backlog(channel) + channel->early_size >= channel_busy_size(channel))
		channel_tell_drained(channel);
	return channel->busy;
}
