/* net/http/protocol/ speaks HTTP/1.1: connections (http_wire.c), parsing requests (http_parse.c), writing answers
 * (http_answer.c, http_error.c, http_status.h), conditions, origins, gzip and WebSockets.
 *
 * May use: records/records.h and records/http_tail.c, because a connection starts its tail and keeps it alive. */
#ifndef CLOG_NET_HTTP_PROTOCOL_PROTOCOL_H
#define CLOG_NET_HTTP_PROTOCOL_PROTOCOL_H

#include "base/json_out/json_out.h"
#include "net/http/private.h"

/* ---- http_wire.c ---- */

extern const struct acceptor_protocol http_wire_protocol;
/* Schedules a write because more of the answer is ready. It is sent when the socket can take it. */
void http_wire_wake(struct http_connection *connection);
/* Charges the connection's unsent data to the memory budget for answers, and throttles it if that is exceeded. */
void http_wire_count(struct http_connection *connection);
/* Queues bytes for sending on the connection. */
void http_wire_write(struct http_connection *connection, const void *data, size_t size);
/* Closes the connection once its queued bytes have been sent. */
void http_wire_leave(struct http_connection *connection);
/* Applies the connection's timeouts. This may free it. */
void http_wire_look(struct http_connection *connection, uint64_t now_ms);

/* ---- http_websocket.c ---- */

/* Computes Sec-WebSocket-Accept from a client's key. -EINVAL if the key is malformed. */
int http_websocket_key(const char *key, char answer[HTTP_WEBSOCKET_SIZE]);
/* Sends 101 Switching Protocols, and starts streaming the log's tail over the WebSocket. */
void http_websocket_open(struct http_request *request);
/* The status codes of a WebSocket's close frame (RFC 6455, section 7.4.1). */
enum http_close {
	HTTP_CLOSE_GOING_AWAY = 1001,
	HTTP_CLOSE_PROTOCOL = 1002,
	HTTP_CLOSE_UNSUPPORTED = 1003,
	HTTP_CLOSE_TEXT = 1007,
	HTTP_CLOSE_POLICY = 1008,
	HTTP_CLOSE_ERROR = 1011,
	HTTP_CLOSE_REMOVED = 4410, /* the log was removed; a private code, modelled on HTTP's 410 */
};
/* Consumes one frame and returns its size, or 0 if it is incomplete. */
ssize_t http_websocket_take(struct http_request *request, const char *data, size_t size);
/* Sends a WebSocket text message. */
void http_websocket_text(struct http_connection *connection, const void *data, size_t size);
/* Sends any pong or ping that is due, unless the connection is busy or the WebSocket has closed. */
void http_websocket_turn(struct http_request *request);
/* Sends a close frame after the data already queued, with a status code unless `code` is 0. */
void http_websocket_close(struct http_request *request, unsigned code);

/* ---- http_answer.c ---- */

/* Sends a complete answer, and frees `body`. If `body` is NULL, `size` still gives the Content-Length. `headers` is
 * NULL, or extra header lines that each end in CRLF. */
void http_answer(struct http_request *request, int status, const char *type, const char *headers, char *body,
                 size_t size);
/* Warns that the input may have been misread: in an event, and in a Clog-Warning header if the request succeeds.
 * `sentence` must be printable ASCII. */
void http_answer_warn(struct http_request *request, const char *sentence);
/* Answers with a copy of a text. */
void http_answer_text(struct http_request *request, int status, const char *type, const char *text);
/* Finishes a JSON document, and answers with it and a newline. Without memory, a GET or HEAD gets the error ENOMEM. Any
 * other request loses its connection, because an error would claim that it had no effect. */
void http_answer_json(struct http_request *request, int status, const char *headers, struct json_out *json);
/* The same with another ending than a newline. Some routes were released without any. */
void http_answer_json_with(struct http_request *request, int status, const char *headers, struct json_out *json,
                           const char *ending);
/* Returns whether the request's conditional headers let it proceed. If not, answers 304 with `headers`, or 412. */
bool http_answer_condition(struct http_request *request, const struct http_state *state, const char *headers);
/* Starts a streamed answer of unknown length. `more` is called whenever more of the body is needed. */
void http_answer_begin(struct http_request *request, int status, const char *type, const char *headers,
                       void (*more)(struct http_request *request));
/* Appends bytes to the body of a streamed answer. Returns 0 or -ENOMEM. */
int http_answer_put(struct http_request *request, const void *data, size_t size);
/* Ends a streamed answer normally. */
void http_answer_finish(struct http_request *request);
/* Aborts the answer by closing the connection. */
void http_answer_break(struct http_request *request);
/* Whether the request's Accept header lists this content type. */
bool http_answer_wanted(const struct http_request *request, const char *type);

/* ---- http_error.c ---- */

/* An error always has a name, for the header Clog-Refusal. Its status and advice come from base/error/refusals.def. */

/* For a negative errno. If `sentence` is NULL, gate_explain finds the cause; else it words the errno's usual one. */
void http_answer_error(struct http_request *request, int code, const char *sentence);
/* For a named cause. If `sentence` is NULL, uses the table's. */
void http_answer_refusal(struct http_request *request, enum refusal refusal, const char *sentence);
void http_answer_cause(struct http_request *request, const struct clog_error *cause);
/* For a command that has failed with that status. */
void http_answer_failure(struct http_request *request, const struct service_command *command, int status);

/* An error in full. Fields that are zero get what the table has for the code or the refusal; set one of those two. */
struct http_error {
	int code;
	enum refusal refusal;
	const char *sentence;
	const char *advice;
	int status;
	const char *headers; /* extra lines that each end in CRLF */
};
void http_error_send(struct http_request *request, struct http_error error);
#define HTTP_ERROR(request, ...) http_error_send(request, (struct http_error){__VA_ARGS__})

#endif
