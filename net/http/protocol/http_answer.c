/* http_answer: answers, made ready for the wire. */
#include "net/http/protocol/protocol.h"

#include "base/observe/observe.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#define FIRST_SIZE 512u /* bytes: room for most answers */

static const char *reason_of(int status)
{
	static const struct {
		int status;
		const char *reason;
	} reasons[] = {
		{200, "OK"},
		{201, "Created"},
		{202, "Accepted"},
		{204, "No Content"},
		{304, "Not Modified"},
		{400, "Bad Request"},
		{401, "Unauthorized"},
		{403, "Forbidden"},
		{404, "Not Found"},
		{405, "Method Not Allowed"},
		{408, "Request Timeout"},
		{409, "Conflict"},
		{410, "Gone"},
		{411, "Length Required"},
		{412, "Precondition Failed"},
		{413, "Content Too Large"},
		{415, "Unsupported Media Type"},
		{431, "Request Header Fields Too Large"},
		{500, "Internal Server Error"},
		{501, "Not Implemented"},
		{503, "Service Unavailable"},
		{504, "Gateway Timeout"},
		{507, "Insufficient Storage"},
	};
	for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
		if (reasons[i].status == status)
			return reasons[i].reason;
	return "Unknown";
}

static int put_raw(struct http_request *request, const void *data, size_t size)
{
	if (size > request->out_capacity - request->out_size) {
		/* A large buffer does not double, or one with the largest record would exceed SERVICE_TURN_SIZE. */
		const size_t doubled = MIN(2 * request->out_capacity, 2 * HTTP_FILL_SIZE);
		const size_t capacity = MAX(request->out_size + size + FIRST_SIZE, doubled);
		unsigned char *out = realloc(request->out, capacity);
		if (out == NULL)
			return -ENOMEM;
		request->out = out;
		request->out_capacity = capacity;
	}
	memcpy(request->out + request->out_size, data, size);
	request->out_size += size;
	return 0;
}

static int put_texts(struct http_request *request, const char *const *texts)
{
	int rc = 0;
	for (; rc == 0 && *texts != NULL; texts++)
		rc = put_raw(request, *texts, strlen(*texts));
	return rc;
}
#define PUT(request, ...) put_texts(request, (const char *const[]){__VA_ARGS__, NULL})

static const char *date_of(struct http *http)
{
	const int64_t now_s = time(NULL);
	if (now_s != http->date_s)
		http_date_write(now_s, http->date);
	http->date_s = now_s;
	return http->date;
}

/* What is in every answer: a browser shall neither guess what a record is, nor run it, nor show it elsewhere. */
static int put_head(struct http_request *request, int status, const char *type, const char *headers)
{
	assert(!request->answered);
	request->answered = true;
	request->close |= request->old || !request->whole || request->http->stopping;
	char digits[HTTP_DIGITS_SIZE];
	int rc = PUT(request, "HTTP/1.1 ", http_digits((uint64_t)status, digits), " ", reason_of(status),
	             "\r\nDate: ", date_of(request->http),
	             "\r\nServer: clog/" CLOG_VERSION "\r\nX-Content-Type-Options: nosniff\r\n"
	             "Cross-Origin-Resource-Policy: same-origin\r\n",
	             http_refresh_header(request));
	if (rc == 0 && type != NULL)
		rc = PUT(request, "Content-Type: ", type, "\r\n");
	if (rc == 0 && headers != NULL)
		rc = put_raw(request, headers, strlen(headers));
	if (rc == 0 && (headers == NULL || strstr(headers, "Content-Security-Policy:") == NULL))
		rc = PUT(request, "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'\r\n");
	if (rc == 0 && (headers == NULL || strstr(headers, "Cache-Control:") == NULL))
		rc = PUT(request, "Cache-Control: no-store\r\n");
	if (rc == 0 && request->close)
		rc = PUT(request, "Connection: close\r\n");
	return rc;
}

static void settle(struct http_request *request, int rc)
{
	if (rc != 0)
		http_answer_break(request);
	else if (request->connection != NULL)
		http_wire_wake(request->connection);
	if (request->connection != NULL && request->out_capacity > SERVICE_SHARE_SMALL_SIZE)
		http_wire_count(request->connection);
}

void http_answer(struct http_request *request, int status, const char *type, const char *headers, char *body,
                 size_t size)
{
	char digits[HTTP_DIGITS_SIZE];
	if (status == 200 && request->method == HTTP_GET && request->connection != NULL &&
	    !service_share_fits(&request->connection->share, size)) {
		free(body);
		http_answer_error(request, service_share_refuse(&request->connection->share), NULL);
		return;
	}
	int rc = put_head(request, status, type, headers);
	if (rc == 0 && status < 300 && request->warning != NULL)
		rc = PUT(request, "Clog-Warning: ", request->warning, "\r\n");
	if (rc == 0 && status < 300 && request->id_warning != NULL)
		rc = PUT(request, "Clog-Warning: ", request->id_warning, "\r\n");
	if (rc == 0 && status != 304 && status != 204)
		rc = PUT(request, "Content-Length: ", http_digits(size, digits), "\r\n");
	if (rc == 0)
		rc = put_raw(request, "\r\n", 2);
	if (rc == 0 && body != NULL && request->method != HTTP_HEAD)
		rc = put_raw(request, body, size);
	free(body);
	settle(request, rc);
}

void http_answer_warn(struct http_request *request, const char *sentence)
{
	struct http *http = request->http;
	free(request->warning);
	request->warning = strdup(sentence);
	if (!observe_limit_allows(&http->ambiguous_limit, uv_now(http->loop), HTTP_WARNING_MS))
		return;
	observe_event(OBSERVE_WARNING, "input_ambiguous", OBSERVE_TEXT("log", http_request_log(request)),
	              OBSERVE_TEXT("reason", sentence));
}

void http_answer_text(struct http_request *request, int status, const char *type, const char *text)
{
	char *body = strdup(text);
	if (body == NULL)
		http_answer_break(request);
	else
		http_answer(request, status, type, NULL, body, strlen(body));
}

void http_answer_json_with(struct http_request *request, int status, const char *headers, struct json_out *json,
                           const char *ending)
{
	size_t size;
	char *body = json_out_finish(json, ending, &size);
	if (body != NULL)
		http_answer(request, status, "application/json", headers, body, size);
	else if (request->method == HTTP_GET || request->method == HTTP_HEAD)
		http_answer_error(request, -ENOMEM, NULL);
	else
		http_answer_break(request);
}

void http_answer_json(struct http_request *request, int status, const char *headers, struct json_out *json)
{
	http_answer_json_with(request, status, headers, json, "\n");
}

bool http_answer_condition(struct http_request *request, const struct http_state *state, const char *headers)
{
	const struct http_condition condition = {.match = request->if_match,
	                                         .none_match = request->if_none_match,
	                                         .modified_since = request->if_modified_since,
	                                         .unmodified_since = request->if_unmodified_since};
	const bool reads = request->method == HTTP_GET || request->method == HTTP_HEAD;
	const int status = request->conditional ? http_condition_judge(&condition, state, reads) : 0;
	if (status == 304)
		http_answer(request, status, NULL, headers, NULL, 0);
	else if (status != 0)
		http_answer_refusal(request, REFUSAL_PRECONDITION_FAILED, NULL);
	return status == 0;
}

void http_answer_begin(struct http_request *request, int status, const char *type, const char *headers,
                       void (*more)(struct http_request *request))
{
	request->chunked = !request->old;
	if (request->connection != NULL)
		request->connection->unmeasured = request->old;
	int rc = put_head(request, status, type, headers);
	if (rc == 0)
		rc = request->chunked ? PUT(request, "Transfer-Encoding: chunked\r\n\r\n")
		                      : put_raw(request, "\r\n", 2);
	if (request->method != HTTP_HEAD)
		request->more = more;
	settle(request, rc);
}

int http_answer_put(struct http_request *request, const void *data, size_t size)
{
	char line[24];
	int rc = 0;
	assert(request->answered);
	if (size == 0)
		return 0; /* an empty chunk would be the last */
	if (request->chunked)
		rc = put_raw(request, line, (size_t)snprintf(line, sizeof line, "%zx\r\n", size));
	if (rc == 0)
		rc = put_raw(request, data, size);
	return rc == 0 && request->chunked ? put_raw(request, "\r\n", 2) : rc;
}

void http_answer_finish(struct http_request *request)
{
	request->more = NULL;
	settle(request, request->chunked ? put_raw(request, "0\r\n\r\n", 5) : 0);
}

void http_answer_break(struct http_request *request)
{
	request->answered = true;
	request->more = NULL;
	if (request->connection == NULL)
		return;
	if (request->websocket) {
		http_websocket_close(request, HTTP_CLOSE_ERROR);
		return;
	}
	request->connection->broken = true;
	http_wire_leave(request->connection);
}

bool http_answer_wanted(const struct http_request *request, const char *type)
{
	const size_t size = strlen(type);
	for (const char *at = request->accept; *at != '\0'; at += strcspn(at, ","), at += *at == ',') {
		at += strspn(at, " \t");
		if (strncasecmp(at, type, size) == 0 && memchr("\0 \t,;", at[size], 5) != NULL)
			return true;
	}
	return false;
}
