/* net/http/protocol/ speaks HTTP/1.1: connections (http_wire.c), parsing requests (http_parse.c), writing answers
 * (http_answer.c, http_status.h), conditions, origins, gzip and WebSockets.
 *
 * May use: records/records.h and records/http_tail.c, because a connection starts its tail and keeps it alive. */
#ifndef CLOG_NET_HTTP_PROTOCOL_PROTOCOL_H
#define CLOG_NET_HTTP_PROTOCOL_PROTOCOL_H

#include "base/json_out/json_out.h"
#include "net/http/private.h"

/* ---- http_wire.c ---- */

extern const struct acceptor_protocol http_wire_protocol;
/* There is more of the answer: it is written when the wire takes it. */
void http_wire_wake(struct http_connection *connection);
/* Tells the budget what waits for its client. */
void http_wire_count(struct http_connection *connection);
/* Gives bytes to the wire. */
void http_wire_write(struct http_connection *connection, const void *data, size_t size);
/* Ends a connection once what was written has gone. */
void http_wire_leave(struct http_connection *connection);
/* Applies the connection's timeouts. This may free it. */
void http_wire_look(struct http_connection *connection, uint64_t now_ms);

/* ---- http_websocket.c ---- */

/* Computes Sec-WebSocket-Accept from a client's key. -EINVAL if the key is malformed. */
int http_websocket_key(const char *key, char answer[HTTP_WEBSOCKET_SIZE]);
/* The connection is a WebSocket from here on. */
void http_websocket_open(struct http_request *request);
/* Why one is closed (RFC 6455, section 7.4.1). */
enum http_close {
	HTTP_CLOSE_GOING_AWAY = 1001,
	HTTP_CLOSE_PROTOCOL = 1002,
	HTTP_CLOSE_UNSUPPORTED = 1003,
	HTTP_CLOSE_TEXT = 1007,
	HTTP_CLOSE_POLICY = 1008,
	HTTP_CLOSE_ERROR = 1011,
	HTTP_CLOSE_REMOVED = 4410, /* private use; after HTTP's 410 */
};
/* Consumes one frame and returns its size, or 0 if it is incomplete. */
ssize_t http_websocket_take(struct http_request *request, const char *data, size_t size);
/* Gives the wire a message. */
void http_websocket_text(struct http_connection *connection, const void *data, size_t size);
/* Gives it the pong or ping that is due, if it takes more. */
void http_websocket_turn(struct http_request *request);
/* Closes it in order, behind what was written: with a code, 0 for none. */
void http_websocket_close(struct http_request *request, unsigned code);

/* ---- http_answer.c ---- */

/* Answers with a body, which is the answer's from here on and freed; NULL for none, and then size is what it would
 * have. More headers each end with a line end; NULL for none. */
void http_answer(struct http_request *request, int status, const char *type, const char *headers, char *body,
                 size_t size);
/* Says in an event, and in the answer if that is a success, that the input may have been misread. The sentence is
 * printable ASCII. */
void http_answer_warn(struct http_request *request, const char *sentence);
/* Answers with a copy of a text. */
void http_answer_text(struct http_request *request, int status, const char *type, const char *text);
/* Finishes a JSON document, and answers with it and a newline. Without memory, a GET or HEAD gets the error ENOMEM. Any
 * other request loses its connection, because an error would claim that it had no effect. */
void http_answer_json(struct http_request *request, int status, const char *headers, struct json_out *json);
/* Answers with an error: a negative errno, and a sentence or NULL for the errno's own. */
void http_answer_error(struct http_request *request, int code, const char *sentence);
/* The same with another status than the errno's, and more headers. */
void http_answer_refusal(struct http_request *request, int status, const char *headers, int code, const char *sentence);
/* The same with advice that fits better than the errno's own. */
void http_answer_advice(struct http_request *request, int status, const char *headers, int code, const char *sentence,
                        const char *advice);
/* Answers where a request's conditions say so, by 304 with more headers or by 412, and gives false then. */
bool http_answer_condition(struct http_request *request, const struct http_state *state, const char *headers);
/* Begins an answer of unknown length; more makes the rest. */
void http_answer_begin(struct http_request *request, int status, const char *type, const char *headers,
                       void (*more)(struct http_request *request));
/* Puts a piece of it. -ENOMEM. */
int http_answer_put(struct http_request *request, const void *data, size_t size);
/* There is no more of it. */
void http_answer_finish(struct http_request *request);
/* Aborts the answer by closing the connection. */
void http_answer_break(struct http_request *request);
/* Whether the header Accept asks for a type. */
bool http_answer_wanted(const struct http_request *request, const char *type);

#endif
