#include "base/channel/private.h"

#include "base/error/error.h"
#include "base/tls/tls.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

/* ---- Ending ---- */

/* Notes that it is over; the owner is told by the loop. */
static void fail(struct channel *channel, int status, const char *sentence)
{
	if (channel->state >= STATE_FAILED)
		return;
	channel->state = STATE_FAILED;
	channel->status = status;
	snprintf(channel->sentence, sizeof channel->sentence, "%s", sentence);
	uv_read_stop((uv_stream_t *)&channel->tcp);
	channel_touch(channel);
}

static void tell_failure(struct channel *channel)
{
	if (channel->state != STATE_FAILED)
		return;
	channel->state = STATE_OVER;
	channel->ops->closed(channel->arg, channel->status, channel->sentence);
}

static void on_closed(uv_handle_t *handle)
{
	struct channel *channel = handle->data;
	struct channels *channels = channel->channels;
	free(channel->waiting);
	free(channel->chunk);
	free(channel);
	channels->open_channels--;
	channels_end(channels);
}

/* ---- Writing ---- */

static size_t pending(const struct channel *channel, const void **data)
{
	if (channel->stream != NULL)
		return tls_stream_pending(channel->stream, data);
	*data = channel->waiting == NULL ? NULL : channel->waiting + channel->begin;
	return channel->end - channel->begin;
}

static void drop_waiting(struct channel *channel)
{
	free(channel->waiting);
	channel->waiting = NULL;
	channel->begin = channel->end = channel->capacity = 0;
}

static void sent(struct channel *channel, size_t size)
{
	if (channel->stream != NULL) {
		tls_stream_sent(channel->stream, size);
		return;
	}
	channel->begin += size;
	if (channel->begin == channel->end)
		drop_waiting(channel);
}

static void seal(struct channel *channel, const void *data, size_t size)
{
	struct clog_error err = {0};
	const int rc = tls_stream_write(channel->stream, data, size, &err);
	if (rc < 0)
		fail(channel, rc, err.text);
}

/* A small record costs much more than its bytes do, so the writes of a turn share one. */
static void seal_waiting(struct channel *channel)
{
	if (channel->stream == NULL || channel->waiting == NULL)
		return;
	seal(channel, channel->waiting, channel->end);
	drop_waiting(channel);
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
		fail(channel, status, uv_strerror(status));
	channel_flush(channel);
}

/* Gives the kernel a piece that it takes when it can. */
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
	(void)shutdown(channel_socket(channel), SHUT_WR); /* it may have gone */
}

static int give(struct channel *channel)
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

/* A plain one that was accepted is open at once. */
static void tell_open(struct channel *channel)
{
	if (channel->state != STATE_SHAKING || (channel->stream != NULL && !tls_stream_ready(channel->stream)))
		return;
	channel->state = STATE_OPEN;
	channel->ops->opened(channel->arg);
}

void channel_flush(struct channel *channel)
{
	if (channel->state == STATE_CONNECTING || channel->state >= STATE_OVER)
		return;
	seal_waiting(channel);
	/* Also of one that has failed: TLS says why. */
	int rc = give(channel);
	if (rc < 0)
		fail(channel, rc, uv_strerror(rc));
	if (channel->state == STATE_FAILED) {
		tell_failure(channel);
		return;
	}
	if (channel->stream == NULL)
		tell_open(channel);
	if (channel->state == STATE_OPEN && channel->busy && channel_backlog(channel) < CHANNEL_BUSY_SIZE / 2) {
		channel->busy = false;
		channel->ops->drained(channel->arg);
	}
}

static int keep(struct channel *channel, const void *data, size_t size)
{
	if (channel->begin > 0 && channel->end + size > channel->capacity) {
		memmove(channel->waiting, channel->waiting + channel->begin, channel->end - channel->begin);
		channel->end -= channel->begin;
		channel->begin = 0;
	}
	if (channel->end + size > channel->capacity) {
		size_t capacity = 2 * (channel->end + size);
		unsigned char *waiting = realloc(channel->waiting, capacity);
		if (waiting == NULL)
			return -ENOMEM;
		channel->waiting = waiting;
		channel->capacity = capacity;
	}
	memcpy(channel->waiting + channel->end, data, size);
	channel->end += size;
	return 0;
}

void channel_write(struct channel *channel, const void *data, size_t size)
{
	if (channel->state != STATE_OPEN || channel->shut || size == 0)
		return;
	if (channel->end + size > RECORD_SIZE)
		seal_waiting(channel);
	if (channel->stream != NULL && channel->end == 0 && size >= RECORD_SIZE / 2)
		seal(channel, data, size);
	else if (keep(channel, data, size) != 0)
		fail(channel, -ENOMEM, "no memory");
	channel_touch(channel);
}

void channel_shut(struct channel *channel)
{
	if (channel->state != STATE_OPEN || channel->shut)
		return;
	channel->shut = true;
	seal_waiting(channel);
	if (channel->stream != NULL)
		tls_stream_close(channel->stream);
	channel_touch(channel);
}

void channel_soon(struct channel *channel)
{
	channel->soon = true;
	channel_touch(channel);
}

size_t channel_backlog(const struct channel *channel)
{
	const void *data;
	return pending(channel, &data) + channel->chunk_size + (channel->stream != NULL ? channel->end : 0);
}

bool channel_busy(struct channel *channel)
{
	if (!channel->busy)
		channel->busy = channel_backlog(channel) >= CHANNEL_BUSY_SIZE;
	return channel->busy;
}

void channel_tell_drained(struct channel *channel)
{
	channel->busy = true;
	/* What the kernel had no room for is told of when it has. */
	if (!channel->writing)
		channel_touch(channel);
}

const struct tls_identity *channel_identity(const struct channel *channel)
{
	return channel->stream == NULL ? NULL : tls_stream_peer(channel->stream);
}

/* ---- Reading ---- */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buffer)
{
	struct channel *channel = handle->data;
	*buffer = uv_buf_init((char *)channel->channels->input, CHANNEL_INPUT_SIZE);
}

static void take_plain(struct channel *channel)
{
	unsigned char *plain = channel->channels->input + CHANNEL_INPUT_SIZE;
	struct clog_error err = {0};
	while (channel->state == STATE_OPEN) {
		ssize_t size = tls_stream_read(channel->stream, plain, PLAIN_SIZE, &err);
		if (size == 0)
			return;
		if (size < 0)
			fail(channel, (int)size,
			     tls_stream_closed(channel->stream) ? "the other side closed it" : err.text);
		else
			channel->ops->bytes(channel->arg, plain, (size_t)size);
	}
}

/* What a side that accepts says to one that speaks TLS and should not, or should and does not. It need not arrive. */
static void answer_first(struct channel *channel, const unsigned char *data, size_t size)
{
	static const char alert[] = {21, 3, 3, 0, 2, 2, 70}; /* TLS, fatal: protocol_version */
	static const char https[] = "HTTP/1.1 400 Bad Request\r\nConnection: close\r\nContent-Type: text/plain\r\n\r\n"
				    "TLS is spoken here: https://\n";
	static const char plain[] = "TLS is not spoken here\n";
	const bool http = size > 3 && isupper(data[0]) && isupper(data[1]) && memcmp(data, "PRI", 3) != 0;
	const uv_buf_t answer = channel->stream == NULL ? uv_buf_init((char *)plain, sizeof plain - 1)
	                        : http                  ? uv_buf_init((char *)https, sizeof https - 1)
	                                                : uv_buf_init((char *)alert, sizeof alert);
	(void)uv_try_write((uv_stream_t *)&channel->tcp, &answer, 1);
}

/* Whether the first bytes show that both sides speak TLS, or neither. If not, it is over, and both know why. */
static bool take_first(struct channel *channel, const unsigned char *data, size_t size)
{
	const bool here = channel->stream != NULL;
	/* Nothing plain begins with the three bytes of a handshake or an alert. */
	const bool there = (data[0] == 21 || data[0] == 22) &&
	                   (here || (size > 2 && data[1] == 3 && data[2] > 0 && data[2] < 4));
	channel->heard = true;
	if (here == there)
		return true;
	if (!channel->connects)
		answer_first(channel, data, size);
	fail(channel, -EPROTO,
	     !here               ? "it speaks TLS: --tls is missing here"
	     : channel->connects ? "it does not speak TLS: --tls is set here, and not there"
	                         : "it does not speak TLS");
	return false;
}

static void take_bytes(struct channel *channel, const void *data, size_t size)
{
	struct clog_error err = {0};
	if (!channel->heard && !take_first(channel, data, size))
		return;
	if (channel->stream == NULL) {
		tell_open(channel);
		if (channel->state == STATE_OPEN)
			channel->ops->bytes(channel->arg, data, size);
		return;
	}
	int rc = tls_stream_receive(channel->stream, data, size, &err);
	if (rc < 0) {
		fail(channel, rc, err.text);
		return;
	}
	tell_open(channel);
	take_plain(channel);
}

static void end(struct channel *channel)
{
	uv_read_stop((uv_stream_t *)&channel->tcp);
	channel->ops->ended(channel->arg);
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
	struct channel *channel = stream->data;
	if (channel->state >= STATE_FAILED)
		return;
	if (size > 0)
		take_bytes(channel, buffer->base, (size_t)size);
	else if (size == UV_EOF && channel->state == STATE_OPEN && channel->stream == NULL &&
	         channel->ops->ended != NULL)
		end(channel);
	else if (size == UV_EOF)
		fail(channel, -ECONNRESET, "the other side closed it");
	else if (size < 0)
		fail(channel, (int)size, uv_strerror((int)size));
	channel_flush(channel);
}

void channel_pause(struct channel *channel, bool paused)
{
	uv_stream_t *stream = (uv_stream_t *)&channel->tcp;
	if (channel->state == STATE_OPEN)
		(void)(paused ? uv_read_stop(stream) : uv_read_start(stream, on_alloc, on_read));
}

/* ---- Beginning ---- */

int channel_begin(struct channel *channel)
{
	channel_set_options(channel);
	channel->state = STATE_SHAKING;
	channel_touch(channel);
	return uv_read_start((uv_stream_t *)&channel->tcp, on_alloc, on_read);
}

static void on_connected(uv_connect_t *connect, int status)
{
	struct channel *channel = connect->data;
	if (channel->state != STATE_CONNECTING)
		return;
	if (status == 0)
		status = channel_begin(channel);
	if (status < 0) {
		fail(channel, status, uv_strerror(status));
		tell_failure(channel);
		return;
	}
	channel_flush(channel);
}

int channel_create(struct channel **made, struct channels *channels, int family, struct tls_context *tls,
                   enum tls_side side, const struct channel_ops *ops, void *arg)
{
	struct channel *channel = calloc(1, sizeof *channel);
	if (channel == NULL)
		return -ENOMEM;
	int rc = tls == NULL ? 0 : tls_stream_create(&channel->stream, tls, side);
	if (rc == 0)
		rc = uv_tcp_init_ex(channels->loop, &channel->tcp, (unsigned)family);
	if (rc != 0) {
		tls_stream_destroy(channel->stream);
		free(channel);
		return rc;
	}
	if (tls != NULL)
		channel->tls = tls_context_ref(tls);
	channel->channels = channels;
	channel->tcp.data = channel;
	channel->ops = ops;
	channel->arg = arg;
	channels->open_channels++;
	*made = channel;
	return 0;
}

int channel_connect(struct channel **channel, struct channels *channels, const struct sockaddr *address,
                    struct tls_context *tls, const struct channel_ops *ops, void *arg)
{
	int rc = channel_create(channel, channels, address->sa_family, tls, TLS_CONNECT, ops, arg);
	if (rc != 0)
		return rc;
	(*channel)->connect.data = *channel;
	(*channel)->connects = true;
	rc = channels_admit(channels, channel_socket(*channel));
	if (rc == 0)
		rc = uv_tcp_connect(&(*channel)->connect, &(*channel)->tcp, address, on_connected);
	if (rc != 0)
		channel_destroy(*channel);
	return rc;
}

int channel_accept(struct channel **channel, struct channels *channels, uv_stream_t *listener, struct tls_context *tls,
                   enum tls_side side, const struct channel_ops *ops, void *arg)
{
	int rc = channel_create(channel, channels, AF_UNSPEC, tls, side, ops, arg);
	if (rc != 0)
		return rc;
	rc = uv_accept(listener, (uv_stream_t *)&(*channel)->tcp);
	if (rc == 0)
		rc = channels_admit(channels, channel_socket(*channel));
	if (rc == 0)
		rc = channel_begin(*channel);
	if (rc != 0)
		channel_destroy(*channel);
	return rc;
}

static void release(struct channel *channel)
{
	channel->state = STATE_DESTROYED;
	channel_untouch(channel);
	tls_stream_destroy(channel->stream);
	tls_context_unref(channel->tls);
	channel->stream = NULL;
}

void channel_destroy(struct channel *channel)
{
	if (channel == NULL || channel->state == STATE_DESTROYED)
		return;
	seal_waiting(channel);
	if (channel->state == STATE_OPEN && channel->stream != NULL)
		tls_stream_close(channel->stream);
	if (channel->state == STATE_OPEN && !channel->writing)
		give(channel);
	release(channel);
	uv_close((uv_handle_t *)&channel->tcp, on_closed);
}

/* nginx takes a reset under TLS for a close in order, but not an alert. OpenSSL sends one when what comes is no TLS: enough of it
 * to end a record that has come in part. */
static void send_alert(struct channel *channel)
{
	static const unsigned char nonsense[18u << 10];
	unsigned char dropped[1024];
	struct clog_error err = {0};
	if (tls_stream_receive(channel->stream, nonsense, sizeof nonsense, &err) != 0)
		return;
	while (tls_stream_read(channel->stream, dropped, sizeof dropped, &err) > 0)
		;
	if (!channel->writing)
		give(channel);
}

void channel_reset(struct channel *channel)
{
	seal_waiting(channel);
	const bool tls = channel->state == STATE_OPEN && channel->stream != NULL;
	if (tls)
		send_alert(channel);
	const bool told = tls && channel_backlog(channel) == 0;
	release(channel);
	/* A reset fails where there is no connection any more. */
	if (told || uv_tcp_close_reset(&channel->tcp, on_closed) != 0)
		uv_close((uv_handle_t *)&channel->tcp, on_closed);
}
