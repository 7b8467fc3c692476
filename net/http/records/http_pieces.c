/* http_pieces: records one after the other, as an answer in pieces: a range, or a tail. */
#include "net/http/records/records.h"

#include "net/http/protocol/protocol.h"

#include <assert.h>

void http_pieces_fetched(void *arg)
{
	struct http_request *request = arg;
	if (!http_request_answered(request))
		return;
	http_pieces_fill(request);
	http_wire_wake(request->connection);
}

void http_pieces_start(struct http_request *request, uint64_t offset)
{
	request->cursor = (struct service_cursor){.service = request->http->service,
	                                          .log = request->log,
	                                          .range_size = HTTP_FILL_SIZE,
	                                          .offset = offset,
	                                          .cb = http_pieces_fetched,
	                                          .arg = request,
	                                          .share = &request->connection->share};
}

void http_pieces_fill(struct http_request *request)
{
	struct service_cursor *cursor = &request->cursor;
	/* A message of a WebSocket is one piece. */
	const size_t enough = request->websocket ? 1 : HTTP_FILL_SIZE;
	assert(!request->pending);
	for (const uint64_t first = cursor->offset; request->out_size < enough && cursor->offset < request->end;
	     cursor->offset++) {
		/* Records that add nothing, such as empty ones, would never fill the buffer. */
		if (cursor->offset >= first + HTTP_FILL_SIZE) {
			http_wire_wake(request->connection);
			break;
		}
		int rc = service_cursor_peek(cursor, request->end - cursor->offset);
		request->pending = rc == SERVICE_PENDING;
		if (rc == SERVICE_DONE)
			rc = request->put(request, &cursor->record, cursor->data);
		if (rc < 0)
			request->failed(request, rc);
		if (rc < 0 || request->pending || rc == SERVICE_CURSOR_NO_ROOM) {
			http_wire_count(request->connection);
			return;
		}
	}
	/* Frees a fetch that is used up, so that a slow or idle client does not keep it. */
	request->pending = service_cursor_peek(cursor, 0) == SERVICE_PENDING;
	http_wire_count(request->connection);
}
