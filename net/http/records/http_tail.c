/* http_tail: GET /v1/tail: what is appended, as it comes, by server-sent events or a WebSocket.
 *
 * It goes at its client's pace: records are read when the ones before them have been given to the wire. */
#include "net/http/records/records.h"

#include "net/http/protocol/protocol.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int put_record(struct http_request *request, const struct service_record *record, const void *data)
{
	char before[64];
	size_t size;
	/* The time to begin at may have been in the future. */
	if (request->target.has_since && record->time_ns < request->target.since_ns)
		return 0;
	request->target.has_since = false;
	snprintf(before, sizeof before, "id: %" PRIu64 "\ndata: ", record->offset);
	char *text = http_json_record(record, data, request->websocket ? "" : before, request->websocket ? "" : "\n\n",
	                              &size);
	const int rc = text != NULL ? http_answer_put(request, text, size) : -ENOMEM;
	free(text);
	request->beat_ms = uv_now(request->http->loop);
	return rc;
}

/* Begins an event, and opens the object that has its data. */
static struct json_out begin_event(const struct http_request *request, const char *event)
{
	struct json_out json = {0};
	if (request->websocket) {
		json_out_object(&json, NULL);
		json_out_string(&json, "event", event);
	} else {
		json_out_raw(&json, "event: ");
		json_out_raw(&json, event);
		json_out_raw(&json, "\ndata: ");
	}
	json_out_object(&json, request->websocket ? "data" : NULL);
	return json;
}

static void put_event(struct http_request *request, struct json_out *json)
{
	size_t size;
	char *text = json_out_finish(json, request->websocket ? "" : "\n\n", &size);
	if (text == NULL || http_answer_put(request, text, size) != 0)
		http_answer_break(request);
	free(text);
}

static void end_removed(struct http_request *request)
{
	/* EventSource reconnects with the last id. With an offset it would resume in the middle of a new log of that name. */
	static const char id[] = "id: " HTTP_REMOVED "\n";
	if (!request->websocket && http_answer_put(request, id, sizeof id - 1) != 0) {
		http_answer_break(request);
		return;
	}
	struct json_out json = begin_event(request, HTTP_REMOVED);
	json_out_string(&json, "code", "EIDRM");
	json_out_string(&json, "message", "the log was removed");
	put_event(request, &json);
	request->close_code = HTTP_CLOSE_REMOVED;
	http_answer_finish(request);
}

static void failed(struct http_request *request, int status)
{
	struct service_log log = {0};
	if (service_log(request->http->service, request->log, &log) != 0) {
		end_removed(request);
	} else if (status == -ESTALE && service_cursor_skip(&request->cursor) > 0) {
		/* What was trimmed is told; then it goes on with what is kept. */
		struct json_out json = begin_event(request, "trimmed");
		json_out_number(&json, "first_offset", log.first_offset);
		put_event(request, &json);
	} else if (status == -EIO) {
		struct json_out json = begin_event(request, "error");
		json_out_string(&json, "code", "EIO");
		json_out_number(&json, "offset", request->cursor.offset);
		put_event(request, &json);
		request->close_code = HTTP_CLOSE_ERROR;
		http_answer_finish(request);
	} else {
		http_answer_break(request);
	}
}

static void more(struct http_request *request)
{
	struct service_log log = {0};
	/* A right that was taken away ends what it allowed. */
	if (!http_allow(request, AUTH_READ)) {
		request->close_code = HTTP_CLOSE_POLICY;
		http_answer_finish(request);
		return;
	}
	if (service_log(request->http->service, request->log, &log) != 0) {
		end_removed(request);
		return;
	}
	request->end = log.next_offset;
	http_pieces_fill(request);
}

static void appended(void *arg)
{
	struct http_request *request = arg;
	http_wire_wake(request->connection);
}

static void follow(struct http_request *request)
{
	struct service_log log = {0};
	(void)service_log(request->http->service, request->log, &log); /* more() reports a removal */
	http_pieces_start(request, request->target.has_from ? request->target.from : log.next_offset);
	request->put = put_record;
	request->failed = failed;
	request->beat_ms = uv_now(request->http->loop);
	request->watching = true;
	service_watch_log(request->http->service, &request->watch, request->log, appended, request);
}

static void send_events(struct http_request *request)
{
	/* EventSource is told how soon to come back. */
	static const char hello[] = "retry: 1000\n\n";
	if (request->method != HTTP_HEAD)
		follow(request);
	http_answer_begin(request, 200, "text/event-stream", "Cache-Control: no-store\r\nX-Accel-Buffering: no\r\n",
	                  more);
	if (request->method != HTTP_HEAD && http_answer_put(request, hello, sizeof hello - 1) != 0)
		http_answer_break(request);
}

void http_tail_run(struct http_request *request)
{
	http_since_find(request, send_events);
}

void http_tail_upgraded(struct http_request *request)
{
	request->answered = true;
	request->deadline_ms = 0;
	request->whole = true;
	request->more = more;
	follow(request);
	http_wire_wake(request->connection);
}

void http_tail_beat(struct http_request *request)
{
	if (request->pending || request->out_sent < request->out_size || request->more == NULL)
		return;
	request->beat_ms = uv_now(request->http->loop);
	if (request->websocket)
		request->ping = true;
	else if (http_answer_put(request, ":\n\n", 3) != 0)
		http_answer_break(request);
	http_wire_wake(request->connection);
}

void http_tail_stop(struct http_request *request)
{
	request->close = true;
	request->close_code = request->http->stopping ? HTTP_CLOSE_GOING_AWAY : HTTP_CLOSE_POLICY;
	if (request->more != NULL)
		request->more = http_answer_finish;
	http_wire_wake(request->connection);
}
