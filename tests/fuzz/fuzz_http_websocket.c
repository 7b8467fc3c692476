/* Any bytes from the client of a WebSocket, in pieces of any size. The server holds back at most one control frame,
 * writes only valid frames and none after its close, answers only a ping that it got, and answers the same however the
 * bytes are cut.
 *
 * The input: a byte for the size of the pieces, a byte whose bits say at which frames the channel is busy, and the
 * client's bytes. This file stands in for the connection. */
#include "net/http/protocol/protocol.h"
#include "net/http/records/records.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#define CLIENT_HEADER_SIZE 6u /* of a control frame, with its mask */
#define FRAME_CLOSE 0x88u
#define FRAME_PONG 0x8au

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* One run of an input. */
static struct wire {
	unsigned busy_bits;
	unsigned frames_taken;
	unsigned char ping[HTTP_CONTROL_SIZE_MAX]; /* the latest, unmasked */
	size_t ping_size;
	bool ping_unanswered;
	unsigned char header[2]; /* of the frame that is being written */
	bool in_frame;
	bool close_written;
	bool shut;
	uint64_t digest; /* of all that was written */
} wire;

static void check_close(const unsigned char *text, size_t size)
{
	wire.close_written = true;
	if (size == 0)
		return;
	assert(size >= 2);
	const unsigned code = (unsigned)text[0] << 8 | text[1];
	assert((code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) || (code >= 3000 && code <= 4999));
	json_t *reason = json_stringn((const char *)text + 2, size - 2);
	assert(reason != NULL);
	json_decref(reason);
}

void http_wire_write(struct http_connection *connection, const void *data, size_t size)
{
	const unsigned char *bytes = data;
	assert(!wire.close_written);
	for (size_t i = 0; i < size; i++)
		wire.digest = (wire.digest ^ bytes[i]) * 0x100000001b3u + 1;
	wire.in_frame = !wire.in_frame;
	if (wire.in_frame) {
		assert(size == sizeof wire.header);
		memcpy(wire.header, data, size);
		return;
	}
	assert(size == wire.header[1] && size <= HTTP_CONTROL_SIZE_MAX);
	if (wire.header[0] == FRAME_CLOSE) {
		check_close(bytes, size);
		return;
	}
	assert(wire.header[0] == FRAME_PONG && wire.ping_unanswered);
	assert(size == wire.ping_size && memcmp(data, wire.ping, size) == 0);
	wire.ping_unanswered = false;
}

bool channel_busy(struct channel *channel)
{
	return (wire.busy_bits >> wire.frames_taken % 8 & 1) != 0;
}

void channel_shut(struct channel *channel)
{
	assert(wire.close_written && !wire.shut);
	wire.shut = true;
}

/* Only the handshake calls these. */
void http_date_write(int64_t time_s, char text[HTTP_DATE_SIZE])
{
	abort();
}

const char *http_refresh_header(const struct http_request *request)
{
	abort();
}

void http_tail_upgraded(struct http_request *request)
{
	abort();
}

/* If the bytes begin with a whole and valid ping, the next pong has to repeat it. */
static void notice_ping(const uint8_t *frame, size_t size)
{
	if (wire.shut || size < CLIENT_HEADER_SIZE || frame[0] != 0x89 || frame[1] < 0x80)
		return;
	const size_t length = frame[1] - 0x80u;
	if (length > HTTP_CONTROL_SIZE_MAX || size < CLIENT_HEADER_SIZE + length)
		return;
	for (size_t i = 0; i < length; i++)
		wire.ping[i] = frame[CLIENT_HEADER_SIZE + i] ^ frame[2 + i % 4];
	wire.ping_size = length;
	wire.ping_unanswered = true;
}

/* Offers a copy of exactly these bytes, so that a sanitizer sees a read beyond them. Returns how many were taken. */
static size_t offer(struct http_request *request, const uint8_t *data, size_t size)
{
	char *copy = malloc(size);
	assert(copy != NULL);
	memcpy(copy, data, size);
	notice_ping(data, size);
	const ssize_t taken = http_websocket_take(request, copy, size);
	free(copy);
	assert(taken >= 0 && (size_t)taken <= size);
	assert(taken > 0 || size < CLIENT_HEADER_SIZE + HTTP_CONTROL_SIZE_MAX);
	wire.frames_taken += taken > 0;
	return (size_t)taken;
}

/* Returns the digest of the server's answers. */
static uint64_t converse(const uint8_t *data, size_t size, size_t piece, unsigned busy_bits)
{
	static uv_loop_t loop; /* only its time is read */
	static struct http http = {.loop = &loop};
	static struct http_connection connection;
	struct http_request request = {.http = &http, .connection = &connection, .websocket = true};
	wire = (struct wire){.busy_bits = busy_bits};
	for (size_t at = 0, arrived = 0; arrived < size;) {
		arrived = size - arrived < piece ? size : arrived + piece;
		for (size_t taken = 1; at < arrived && taken > 0; at += taken)
			taken = offer(&request, data + at, arrived - at);
	}
	wire.busy_bits = 0;
	http_websocket_turn(&request);
	assert(!wire.in_frame && wire.shut == wire.close_written && request.closed == wire.shut);
	assert(wire.shut || !wire.ping_unanswered);
	return wire.digest;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size < 3)
		return 0;
	const uint64_t whole = converse(data + 2, size - 2, size, data[1]);
	const uint64_t cut = converse(data + 2, size - 2, data[0] + 1u, data[1]);
	assert(cut == whole);
	return 0;
}
