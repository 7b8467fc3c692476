/* http_websocket: the frames of a WebSocket (RFC 6455) that a tail needs: it speaks, and its client listens. */
#include "net/http/protocol/protocol.h"

#include "base/parse/parse.h"
#include "net/http/records/records.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <openssl/evp.h>

#define HEADER_SIZE_MAX 10u
#define MASK_SIZE 4u
#define FINAL 0x80u
#define RESERVED 0x70u
#define MASKED 0x80u

enum opcode { TEXT = 1, BINARY = 2, CLOSE = 8, PING = 9, PONG = 10 };

int http_websocket_key(const char *key, char answer[HTTP_WEBSOCKET_SIZE])
{
	static const char magic[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
	unsigned char bytes[24], digest[EVP_MAX_MD_SIZE];
	char text[64];
	unsigned size = 0;
	/* 16 bytes, and what fills up the last three of them. */
	if (strlen(key) != 24 || EVP_DecodeBlock(bytes, (const unsigned char *)key, 24) != 18 || key[21] == '=' ||
	    key[22] != '=' || key[23] != '=')
		return -EINVAL;
	snprintf(text, sizeof text, "%s%s", key, magic);
	if (!EVP_Digest(text, strlen(text), digest, &size, EVP_sha1(), NULL))
		return -EINVAL;
	EVP_EncodeBlock((unsigned char *)answer, digest, (int)size);
	return 0;
}

void http_websocket_open(struct http_request *request)
{
	char text[256], date[HTTP_DATE_SIZE];
	http_date_write(time(NULL), date);
	const int size = snprintf(
		text, sizeof text,
		"HTTP/1.1 101 Switching Protocols\r\nDate: %s\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
		"Sec-WebSocket-Accept: %s\r\n%s\r\n",
		date, request->accept_key, http_refresh_header(request));
	request->websocket = true;
	http_wire_write(request->connection, text, (size_t)size);
	http_tail_upgraded(request);
}

static void write_frame(struct http_connection *connection, enum opcode opcode, const void *data, size_t size)
{
	unsigned char header[HEADER_SIZE_MAX] = {(unsigned char)(FINAL | opcode)};
	size_t header_size = 2;
	if (size <= HTTP_CONTROL_SIZE_MAX) {
		header[1] = (unsigned char)size;
	} else if (size <= UINT16_MAX) {
		header[1] = 126;
		header_size = 4;
	} else {
		header[1] = 127;
		header_size = 10;
	}
	for (size_t i = 2; i < header_size; i++)
		header[i] = (unsigned char)((uint64_t)size >> 8 * (header_size - 1 - i));
	http_wire_write(connection, header, header_size);
	http_wire_write(connection, data, size);
}

/* ---- Closing ---- */

static const char *reason_of(unsigned code)
{
	switch (code) {
	case HTTP_CLOSE_GOING_AWAY:
		return "this member is shutting down";
	case HTTP_CLOSE_PROTOCOL:
		return "invalid WebSocket frame";
	case HTTP_CLOSE_UNSUPPORTED:
		return "this WebSocket only sends records and does not accept messages";
	case HTTP_CLOSE_TEXT:
		return "the close reason is not valid UTF-8";
	case HTTP_CLOSE_POLICY:
		return "access to the log was revoked";
	case HTTP_CLOSE_ERROR:
		return "this member cannot read the next record";
	case HTTP_CLOSE_REMOVED:
		return "the log was removed";
	default:
		return "";
	}
}

void http_websocket_close(struct http_request *request, unsigned code)
{
	char text[HTTP_CONTROL_SIZE_MAX];
	if (request->closed)
		return;
	const int size = snprintf(text, sizeof text, "%c%c%s", (char)(code >> 8), (char)code, reason_of(code));
	write_frame(request->connection, CLOSE, text, code != 0 ? (size_t)size : 0);
	/* A socket that is closed while its client still sends is reset, and what is under way to the client gets lost. */
	channel_shut(request->connection->channel);
	request->closed = true;
	request->more = NULL;
	request->deadline_ms = uv_now(request->http->loop) + HTTP_STALL_MS;
}

/* What a client's close frame is answered with: its own code, if it is one that may be sent (section 7.4). */
static unsigned answer_to(const unsigned char *text, size_t size)
{
	const unsigned code = size >= 2 ? (unsigned)text[0] << 8 | text[1] : 0;
	if (size == 0)
		return 0;
	if (size == 1 || code < 1000 || code >= 5000 || (code >= 1004 && code <= 1006) || (code >= 1015 && code < 3000))
		return HTTP_CLOSE_PROTOCOL;
	return parse_is_utf8(text + 2, size - 2) ? code : HTTP_CLOSE_TEXT;
}

/* ---- Taking ---- */

/* Whether a frame is one to be taken: 0, or why it ends the WebSocket. A control frame is whole and small. */
static unsigned judge(const unsigned char *frame)
{
	const unsigned opcode = frame[0] & ~(FINAL | RESERVED), length = frame[1] & ~MASKED;
	if ((frame[0] & RESERVED) != 0 || (frame[1] & MASKED) == 0)
		return HTTP_CLOSE_PROTOCOL;
	if (opcode == TEXT || opcode == BINARY)
		return HTTP_CLOSE_UNSUPPORTED;
	return opcode >= CLOSE && opcode <= PONG && (frame[0] & FINAL) != 0 && length <= HTTP_CONTROL_SIZE_MAX
	               ? 0
	               : HTTP_CLOSE_PROTOCOL;
}

/* Only the last ping has to be answered (section 5.5.3), so who asks and does not listen costs nothing. */
static void take_ping(struct http_request *request, const unsigned char *text, size_t size)
{
	memcpy(request->pong_text, text, size);
	request->pong_size = size;
	request->pong = true;
	http_websocket_turn(request);
}

ssize_t http_websocket_take(struct http_request *request, const char *data, size_t size)
{
	const unsigned char *frame = (const unsigned char *)data, *mask = frame + 2;
	unsigned char text[HTTP_CONTROL_SIZE_MAX];
	if (request->closed)
		return (ssize_t)size;
	if (size < 2)
		return 0;
	const unsigned code = judge(frame);
	if (code != 0) {
		http_websocket_close(request, code);
		return (ssize_t)size;
	}
	const size_t length = frame[1] & ~MASKED;
	if (size < 2 + MASK_SIZE + length)
		return 0;
	for (size_t i = 0; i < length; i++)
		text[i] = mask[MASK_SIZE + i] ^ mask[i % MASK_SIZE];
	const enum opcode opcode = frame[0] & ~FINAL;
	if (opcode == PING)
		take_ping(request, text, length);
	if (opcode == CLOSE)
		http_websocket_close(request, answer_to(text, length));
	return (ssize_t)(2 + MASK_SIZE + length);
}

/* ---- Speaking ---- */

void http_websocket_text(struct http_connection *connection, const void *data, size_t size)
{
	write_frame(connection, TEXT, data, size);
}

void http_websocket_turn(struct http_request *request)
{
	if (channel_busy(request->connection->channel) || request->closed)
		return;
	if (request->pong)
		write_frame(request->connection, PONG, request->pong_text, request->pong_size);
	if (request->ping)
		write_frame(request->connection, PING, NULL, 0);
	request->pong = request->ping = false;
}
